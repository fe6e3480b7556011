//! Decodes and masks a key, a value or a header. All that the console shows or filters has passed through here.
//!
//! The format is chosen for each message: Kafka's own records, a schema id, JSON, text, MessagePack, or else bytes. A
//! failure is no error: the bytes are shown with the reason.

use std::borrow::Cow;
use std::fmt::Write;

use ottla_formats::{Codec, Value};
use ottla_records::Record;
use ottla_schema_log::framing::{InvalidHeader, read_message_indexes};
use ottla_schema_log::{Framing, SchemaId, Side};
use ottla_wire::{
    GroupRecordKey, GroupRecordValue, ShareRecordKey, ShareRecordValue, TransactionRecordKey, TransactionRecordValue,
    Union, WireError,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::mask::{HIDDEN, Masks};
use crate::message_pack;
use crate::schemas::{Lookup, Schemas};

/// The longest JSON that is parsed. Its tree takes up to 30 times as much memory.
const JSON_BYTES_MAX: usize = 2 << 20;

/// The members of the object that stands for a key with further bytes. No field of an Avro record has such a name.
pub(crate) const SUFFIXED: [&str; 2] = ["@key", "@suffix"];

const OFFSETS_TOPIC: &str = "__consumer_offsets";
const SHARE_TOPIC: &str = "__share_group_state";
const TRANSACTIONS_TOPIC: &str = "__transaction_state";

/// A format of keys and values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename = "Encoding", rename_all = "kebab-case")]
pub enum Format {
    /// There are none.
    Null,
    /// UTF-8.
    Text,
    /// JSON without a schema.
    Json,
    /// Avro, with a schema id.
    Avro,
    /// Protobuf, with a schema id.
    Protobuf,
    /// JSON, with a schema id.
    JsonSchema,
    /// MessagePack.
    MessagePack,
    /// Four bytes, as Java's `IntegerSerializer` writes them.
    Int32,
    /// Eight bytes, as Java's `LongSerializer` writes them.
    Int64,
    /// A record of one of Kafka's own topics.
    Kafka,
    /// Bytes, shown in hexadecimal.
    Hex,
}

/// Decodes the messages of one topic.
#[derive(Debug)]
pub struct Decoder {
    topic: String,
    /// The masks of the topic.
    pub masks: Masks,
    /// The format of values that the visitor has chosen.
    chosen: Option<Format>,
    /// The schemas. The shell adds each one that decoding asks for.
    pub schemas: Schemas,
}

/// A decoded key or value.
#[derive(Debug)]
pub struct Part<'b> {
    /// Its format.
    pub format: Format,
    /// The schema that it names.
    pub schema: Option<Lookup>,
    /// True if a prefix or a header announces a schema, even with an unreadable id.
    pub is_framed: bool,
    /// Its Avro type or Protobuf message.
    pub type_name: Option<String>,
    /// Why it is not shown in the format that it seems to have.
    pub failure: Option<String>,
    /// Its bytes, unless it is null or they could reveal something that is masked.
    pub raw: Option<&'b [u8]>,
    pub(crate) content: Content<'b>,
    /// The bytes after an Avro key in hexadecimal, such as the window that Kafka Streams appends.
    pub(crate) suffix: Option<String>,
}

#[derive(Debug)]
pub(crate) enum Content<'b> {
    Null,
    Text(Cow<'b, str>),
    /// A value, and the JSON that it was parsed from.
    Tree(Value, Option<&'b str>),
    Bytes(&'b [u8]),
}

/// A decoded header.
#[derive(Debug)]
pub struct HeaderPart<'b> {
    /// Its name.
    pub name: Cow<'b, str>,
    /// Its value.
    pub value: Part<'b>,
}

impl From<ottla_formats::Format> for Format {
    fn from(format: ottla_formats::Format) -> Format {
        match format {
            ottla_formats::Format::Avro => Format::Avro,
            ottla_formats::Format::Json => Format::JsonSchema,
            ottla_formats::Format::Protobuf => Format::Protobuf,
        }
    }
}

impl Decoder {
    /// Creates a decoder. `chosen` overrules the format of values, except under a mask, which it could get around.
    pub fn new(topic: &str, masks: Masks, chosen: Option<Format>) -> Decoder {
        let chosen = chosen.filter(|_| masks.is_empty());
        Decoder { topic: topic.to_owned(), masks, chosen, schemas: Schemas::default() }
    }

    /// Decodes the key or the value of a record.
    ///
    /// # Errors
    /// The schema that must be added first.
    pub fn part<'b>(&self, record: &Record<'b>, side: Side) -> Result<Part<'b>, Lookup> {
        let Some(bytes) = bytes_of(record, side) else { return Ok(Part::new(Format::Null, Content::Null, None)) };
        let part = match (self.chosen.filter(|_| side == Side::Value), self.framing(record, side, bytes)) {
            (Some(format), _) => as_format(bytes, format),
            _ if self.is_internal() => self.as_internal(record, side, bytes),
            (_, Ok(Some(framing))) => self.with_schema(bytes, &framing, side)?,
            (_, Ok(None)) => detect(bytes, side),
            (_, Err(InvalidHeader(name))) => {
                Part { is_framed: true, ..Part::failed(bytes, format!("Its header {name} holds no schema id.")) }
            }
        };
        Ok(self.masked(part, side))
    }

    /// Decodes the headers of a record.
    pub fn headers<'b>(&self, record: &Record<'b>) -> impl Iterator<Item = HeaderPart<'b>> + use<'_, 'b> {
        let decode = |header: ottla_records::Header<'b>| {
            let name = String::from_utf8_lossy(header.key);
            let mut value = match header.value {
                None => Part::new(Format::Null, Content::Null, None),
                Some(bytes) => as_format(bytes, if as_text(bytes).is_some() { Format::Text } else { Format::Hex }),
            };
            if let Some(method) = self.masks.of_header(&name).filter(|_| header.value.is_some()) {
                value = value.replaced(|text| self.masks.disguise(method, text));
            }
            HeaderPart { name, value }
        };
        record.headers.iter().map(decode)
    }

    /// Returns the bytes of a key or a value if they are what would be shown, so that they can be searched as they are.
    pub(crate) fn plain<'b>(&self, record: &Record<'b>, side: Side) -> Option<&'b [u8]> {
        let bytes = bytes_of(record, side).unwrap_or_default();
        let is_decoded = !self.masks.is_empty()
            || self.is_internal()
            || (side == Side::Value
                && self.chosen.is_some_and(|format| ![Format::Text, Format::Json].contains(&format)))
            || (side == Side::Key && [4, 8].contains(&bytes.len()) && as_text(bytes).is_none())
            || message_pack::begins_container(bytes)
            || !matches!(self.framing(record, side, bytes), Ok(None));
        (!is_decoded).then_some(bytes)
    }

    fn framing<'b>(
        &self,
        record: &Record<'b>,
        side: Side,
        bytes: &'b [u8],
    ) -> Result<Option<Framing<'b>>, InvalidHeader> {
        let is_meant = |framing: &Framing<'_>| {
            framing.header.is_some() || !self.schemas.is_coincidence(Lookup { side, id: framing.id })
        };
        Ok(Framing::read(bytes, side, record.headers.iter())?.and_then(Framing::with_long_id).filter(is_meant))
    }

    fn is_internal(&self) -> bool {
        self.topic == OFFSETS_TOPIC || self.topic == SHARE_TOPIC || self.topic == TRANSACTIONS_TOPIC
    }

    fn as_internal<'b>(&self, record: &Record<'b>, side: Side, bytes: &'b [u8]) -> Part<'b> {
        let describe = || -> Result<String, WireError> {
            let key = record.key.unwrap_or_default();
            Ok(match (&self.topic[..], side) {
                (SHARE_TOPIC, Side::Key) => format!("{:?}", ShareRecordKey::from_bytes(key)?),
                (SHARE_TOPIC, Side::Value) => {
                    format!("{:?}", ShareRecordValue::from_bytes(ShareRecordKey::from_bytes(key)?.kind(), bytes)?)
                }
                (OFFSETS_TOPIC, Side::Key) => format!("{:?}", GroupRecordKey::from_bytes(key)?),
                (_, Side::Key) => format!("{:?}", TransactionRecordKey::from_bytes(key)?),
                (OFFSETS_TOPIC, Side::Value) => {
                    format!("{:?}", GroupRecordValue::from_bytes(GroupRecordKey::from_bytes(key)?.kind(), bytes)?)
                }
                (_, Side::Value) => {
                    let kind = TransactionRecordKey::from_bytes(key)?.kind();
                    format!("{:?}", TransactionRecordValue::from_bytes(kind, bytes)?)
                }
            })
        };
        match describe() {
            Ok(text) => Part::new(Format::Kafka, Content::Text(text.into()), Some(bytes)),
            Err(error) => Part::failed(bytes, format!("This is no record that Ottla knows: {error}.")),
        }
    }

    fn with_schema<'b>(&self, bytes: &'b [u8], framing: &Framing<'b>, side: Side) -> Result<Part<'b>, Lookup> {
        let (id, lookup) = (framing.id, Lookup { side, id: framing.id });
        let json = || Some(detect(framing.data, Side::Value)).filter(|part| part.format == Format::Json);
        let part = match self.schemas.get(lookup).ok_or(lookup)? {
            // JSON can be read without its schema, and is shown from its own text.
            Ok((Format::JsonSchema, _)) | Err(_) if let Some(part) = json() => {
                Part { format: Format::JsonSchema, ..part }
            }
            Err(reason) => Part::failed(bytes, format!("Schema {id} is not available: {reason}.")),
            Ok((format, codec)) => as_datum(framing, *format, codec, side, &self.masks)
                .unwrap_or_else(|error| Part::failed(bytes, format!("The bytes do not fit schema {id}: {error}."))),
        };
        // A large number begins like a schema id, but an id in a header is no coincidence.
        let is_misfit = part.failure.is_some() || part.suffix.is_some();
        if is_misfit && side == Side::Key && bytes.len() == 8 && framing.header.is_none() {
            return Ok(as_format(bytes, Format::Int64));
        }
        Ok(Part { schema: Some(lookup), is_framed: true, raw: Some(bytes), ..part })
    }

    fn masked<'b>(&self, part: Part<'b>, side: Side) -> Part<'b> {
        // Fields come first, because the last four characters of the whole may belong to one.
        let part = self.masked_fields(part, side);
        match self.masks.of_whole(side) {
            Some(method) => part.replaced(|text| self.masks.disguise(method, text)),
            None => part,
        }
    }

    fn masked_fields<'b>(&self, mut part: Part<'b>, side: Side) -> Part<'b> {
        let has_names = |value: &Value| match value {
            Value::Array(items) => items.iter().all(|item| matches!(item, Value::Object(_))),
            other => matches!(other, Value::Object(_)),
        };
        if !self.masks.has_fields() {
            return part;
        }
        // No schema says what these bytes are, so they may hold a masked field.
        if part.suffix.is_some() {
            (part.suffix, part.raw) = (Some(HIDDEN.to_owned()), None);
        }
        // If the registry has failed, such a key may still have a schema with a masked field.
        let prefix = part.raw.and_then(Framing::read_prefix).filter(|_| !part.is_framed);
        let has_unknown_guid = matches!(prefix, Some(Framing { id: SchemaId::Guid(_), .. }));
        match &mut part.content {
            // A composite key, such as `["shop", {"card": 1}]`, is shown, so its fields must be masked too.
            Content::Tree(value, source)
                if has_names(value) || (side == Side::Key && matches!(value, Value::Array(_))) =>
            {
                self.masks.apply(value, &mut Vec::new());
                (*source, part.raw) = (None, None);
                part
            }
            _ if side == Side::Key && part.failure.is_none() && !has_unknown_guid => part,
            // The masked field may be anywhere in it. The decoder's own reason would quote it.
            _ => {
                let failure = "It is hidden, because this topic has a mask and no fields can be read from it.";
                Part { failure: Some(failure.to_owned()), ..part.replaced(|_| HIDDEN.to_owned()) }
            }
        }
    }
}

impl<'b> Part<'b> {
    /// Returns the text to show: JSON with exact numbers, text, or bytes in hexadecimal.
    pub fn text(&self) -> Cow<'_, str> {
        match &self.content {
            Content::Null => "".into(),
            Content::Text(text) => text.as_ref().into(),
            Content::Tree(_, Some(source)) => (*source).into(),
            Content::Tree(value, None) => self.json(value).into(),
            Content::Bytes(bytes) => hex(bytes).into(),
        }
    }

    /// Returns at most this many bytes of the text, and whether it is longer.
    pub fn beginning(&self, bytes_max: usize) -> (String, bool) {
        let text = match self.content {
            Content::Bytes(bytes) => hex(&bytes[..bytes.len().min(bytes_max / 3 + 2)]).into(),
            _ => self.text(),
        };
        (text[..text.floor_char_boundary(bytes_max)].to_owned(), bytes_max < text.len())
    }

    /// Returns the text in one line, if it is JSON.
    pub fn compact_json(&self) -> Option<String> {
        match &self.content {
            Content::Tree(value, _) => Some(self.json(value)),
            _ => None,
        }
    }

    /// Returns whether the text is JSON.
    pub fn is_json(&self) -> bool {
        matches!(self.content, Content::Tree(..))
    }

    /// Returns whether a mask applies to it.
    pub fn is_masked(&self) -> bool {
        self.raw.is_none() && self.format != Format::Null
    }

    fn new(format: Format, content: Content<'b>, raw: Option<&'b [u8]>) -> Part<'b> {
        Part { format, content, raw, schema: None, is_framed: false, type_name: None, failure: None, suffix: None }
    }

    fn failed(bytes: &'b [u8], reason: String) -> Part<'b> {
        Part { failure: Some(reason), ..Part::new(Format::Hex, Content::Bytes(bytes), Some(bytes)) }
    }

    /// Returns the content as JSON. It includes a key's suffix, because keys that differ must not look the same.
    fn json(&self, value: &Value) -> String {
        let [key_name, suffix_name] = SUFFIXED;
        match &self.suffix {
            Some(suffix) => format!(r#"{{"{key_name}":{},"{suffix_name}":"{suffix}"}}"#, value.to_json()),
            None => value.to_json(),
        }
    }

    fn replaced(self, replace: impl Fn(&str) -> String) -> Part<'b> {
        let text = match &self.content {
            Content::Tree(Value::String(text), _) => replace(text),
            _ => replace(&self.text()),
        };
        Part::new(Format::Text, Content::Text(text.into()), None)
    }
}

/// Returns bytes in hexadecimal, separated by spaces.
pub fn hex(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(3 * bytes.len());
    for byte in bytes {
        write!(text, "{byte:02x} ").expect("a string accepts all text");
    }
    text.pop();
    text
}

fn bytes_of<'b>(record: &Record<'b>, side: Side) -> Option<&'b [u8]> {
    if side == Side::Key { record.key } else { record.value }
}

/// Decodes data with its schema, or returns why it does not fit.
fn as_datum<'b>(
    framing: &Framing<'b>,
    format: Format,
    codec: &Codec,
    side: Side,
    masks: &Masks,
) -> Result<Part<'b>, String> {
    let decode = |bytes: &[u8]| codec.decode_with_fields(bytes, &|name| masks.has_step(name));
    let Framing { after_id, data, .. } = *framing;
    let decoded = if format == Format::Protobuf && framing.header.is_some() && !after_id.is_empty() {
        let (_, rest) = read_message_indexes(after_id).ok_or("the message indexes in its header are invalid")?;
        decode(&[&after_id[..after_id.len() - rest.len()], data].concat())
    } else {
        decode(data)
    };
    let datum = decoded.map_err(|error| error.to_string())?;
    let suffix = match (datum.unread, side) {
        (0, _) => None,
        (count, Side::Key) => Some(hex(&data[data.len() - count..]).replace(' ', "")),
        // Nothing appends to a value, so it was most likely written with another schema.
        (count, Side::Value) => return Err(format!("{count} bytes follow the end of the data")),
    };
    let type_name = datum.type_name.map(str::to_owned);
    Ok(Part { type_name, suffix, ..Part::new(format, Content::Tree(datum.value, None), None) })
}

/// Returns bytes as text, unless they have control characters that no text has.
fn as_text(bytes: &[u8]) -> Option<&str> {
    let is_binary = |byte: &u8| *byte < b' ' && !matches!(byte, b'\t' | b'\n' | b'\r' | 0x1b);
    str::from_utf8(bytes).ok().filter(|_| !bytes.iter().any(is_binary))
}

fn detect(bytes: &[u8], side: Side) -> Part<'_> {
    let first = bytes.trim_ascii_start().first();
    if matches!(first, Some(b'{' | b'[')) {
        let part = as_format(bytes, Format::Json);
        // A line of a log may begin with a bracket, and the first byte of a number may be either.
        if part.failure.is_none() || (first == Some(&b'{') && part.format == Format::Text) {
            return part;
        }
    }
    let format = match bytes.len() {
        _ if as_text(bytes).is_some() => Format::Text,
        4 if side == Side::Key => Format::Int32,
        8 if side == Side::Key => Format::Int64,
        _ if let Some(value) = message_pack::begins_container(bytes).then(|| message_pack::decode(bytes)).flatten() => {
            return Part::new(Format::MessagePack, Content::Tree(value, None), Some(bytes));
        }
        _ => Format::Hex,
    };
    as_format(bytes, format)
}

fn as_format(bytes: &[u8], format: Format) -> Part<'_> {
    let tree = |value: Option<Value>, rule: &str| value.map(|value| Content::Tree(value, None)).ok_or(rule.to_owned());
    let content = match (format, str::from_utf8(bytes)) {
        (Format::Text, Ok(text)) => Ok(Content::Text(text.into())),
        (Format::Text, Err(_)) => Ok(Content::Text(String::from_utf8_lossy(bytes))),
        (Format::Json, Ok(text)) => {
            let failure = match text.len() {
                ..=JSON_BYTES_MAX => match Value::parse(text) {
                    Ok(value) => return Part::new(format, Content::Tree(value, Some(text)), Some(bytes)),
                    Err(error) => format!(
                        "It cannot be read as JSON: {}.",
                        error.to_string().trim_start_matches("invalid JSON: ")
                    ),
                },
                _ => "It is shown as text, because JSON is only parsed up to 2 MiB.".to_owned(),
            };
            return Part { failure: Some(failure), ..as_format(bytes, Format::Text) };
        }
        (Format::Json, Err(_)) => Err("UTF-8".to_owned()),
        (Format::MessagePack, _) => tree(message_pack::decode(bytes), "MessagePack"),
        (Format::Int32, _) => tree(bytes.try_into().ok().map(i32::from_be_bytes).map(Value::integer), "4 bytes long"),
        (Format::Int64, _) => tree(bytes.try_into().ok().map(i64::from_be_bytes).map(Value::integer), "8 bytes long"),
        _ => return Part::new(Format::Hex, Content::Bytes(bytes), Some(bytes)),
    };
    match content {
        Ok(content) => Part::new(format, content, Some(bytes)),
        Err(rule) => Part::failed(bytes, format!("It is shown as bytes, because it is not {rule}.")),
    }
}
