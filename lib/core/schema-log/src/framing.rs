//! How a key or a value names its schema: in its first bytes or in a header, as Confluent's or Apicurio's serializers do.
//!
//! The broker's validation, the console and the command line all read ids here, so they agree on a record's schema. The
//! data itself is read in `ottla-formats`.

use std::fmt;

use ottla_records::Header;
use ottla_records::varint::read_varint;

use crate::schema::Guid;

/// The key or the value of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Side {
    /// The key.
    Key,
    /// The value.
    Value,
}

/// The name of a schema in a registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SchemaId {
    /// An id, which is unique only within a context.
    Number(i64),
    /// A GUID.
    Guid(Guid),
}

/// The schema that a key or a value names, and the place of its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Framing<'b> {
    /// The schema.
    pub id: SchemaId,
    /// True if the id comes from an Apicurio header. Confluent's deserializers ignore those headers.
    pub is_apicurio: bool,
    /// The header with the id; `None` if the id precedes the data.
    pub header: Option<Header<'b>>,
    /// The bytes that follow the id in its header or prefix. For Protobuf they begin with the message indexes.
    pub after_id: &'b [u8],
    /// The key or the value without its prefix.
    pub data: &'b [u8],
}

/// The name of a header that should hold a schema id, but holds something else. Deserializers fail on such a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InvalidHeader(pub &'static str);

impl Side {
    /// Returns `key` or `value`.
    pub fn name(self) -> &'static str {
        match self {
            Side::Key => "key",
            Side::Value => "value",
        }
    }

    /// Returns the subject that serializers use for this side of a topic by default.
    pub fn subject(self, topic: &str) -> String {
        format!("{topic}-{}", self.name())
    }

    /// Returns the name of a header if it is one of those that hold this side's schema id.
    pub fn id_header(self, name: &[u8]) -> Option<&'static str> {
        self.id_headers().into_iter().find(|known| known.as_bytes() == name)
    }

    /// Returns Confluent's header, and then Apicurio's.
    fn id_headers(self) -> [&'static str; 3] {
        match self {
            Side::Key => ["__key_schema_id", "apicurio.key.contentId", "apicurio.key.globalId"],
            Side::Value => ["__value_schema_id", "apicurio.value.contentId", "apicurio.value.globalId"],
        }
    }
}

impl<'b> Framing<'b> {
    /// Finds the schema id of a key or a value: in Confluent's header, in Apicurio's, or in its first bytes.
    ///
    /// Only a vendor's last header counts, because serializers append theirs to those of a forwarded record. A null
    /// header names no schema.
    ///
    /// # Errors
    /// If Confluent's header holds no id.
    pub fn read(
        bytes: &'b [u8],
        side: Side,
        headers: impl IntoIterator<Item = Header<'b>>,
    ) -> Result<Option<Framing<'b>>, InvalidHeader> {
        let [confluent_name, ..] = side.id_headers();
        let (mut confluent, mut apicurio) = (None, None);
        for header in headers {
            match side.id_header(header.key) {
                Some(name) if name == confluent_name => confluent = Some(header),
                Some(_) => apicurio = Some(header),
                None => {}
            }
        }
        if let Some(value) = confluent.and_then(|header| header.value) {
            let (id, after_id) = read_id(value).ok_or(InvalidHeader(confluent_name))?;
            return Ok(Some(Framing { id, is_apicurio: false, header: confluent, after_id, data: bytes }));
        }
        if let Some(number) = apicurio.and_then(|header| header.value?.try_into().ok()) {
            let id = SchemaId::Number(i64::from_be_bytes(number));
            return Ok(Some(Framing { id, is_apicurio: true, header: apicurio, after_id: &[], data: bytes }));
        }
        Ok(Framing::read_prefix(bytes))
    }

    /// Finds a schema id in the first bytes of a key or a value.
    pub fn read_prefix(bytes: &'b [u8]) -> Option<Framing<'b>> {
        let (id, data) = read_id(bytes)?;
        Some(Framing { id, is_apicurio: false, header: None, after_id: data, data })
    }

    /// Reads a prefix with the id 0 as the start of one of Apicurio's ids of eight bytes; `None` if it is not.
    ///
    /// No registry assigns the id 0, and small numbers begin like it. Only a caller that knows all schemas, as a broker
    /// does, can tell whether one was imported with that id.
    pub fn with_long_id(self) -> Option<Framing<'b>> {
        if self.header.is_some() || self.id != SchemaId::Number(0) {
            return Some(self);
        }
        let (id, data) = self.data.split_first_chunk().map(|(id, data)| (i32::from_be_bytes(*id), data))?;
        (0 < id).then_some(Framing { id: SchemaId::Number(id.into()), after_id: data, data, ..self })
    }
}

impl fmt::Display for SchemaId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SchemaId::Number(id) => id.fmt(formatter),
            SchemaId::Guid(guid) => guid.fmt(formatter),
        }
    }
}

/// Returns the path to a Protobuf message in its file, and the bytes after it. A count of 0 stands for the path `[0]`.
pub fn read_message_indexes(mut bytes: &[u8]) -> Option<(Vec<usize>, &[u8])> {
    let mut next = || {
        let (number, taken) = read_varint(bytes)?;
        bytes = &bytes[taken..];
        usize::try_from(number).ok()
    };
    let count = next()?;
    let indexes = if count == 0 { vec![0] } else { (0..count).map(|_| next()).collect::<Option<_>>()? };
    Some((indexes, bytes))
}

/// Reads the byte 0 and an id, or the byte 1 and a GUID. Also returns the bytes after them.
fn read_id(bytes: &[u8]) -> Option<(SchemaId, &[u8])> {
    match bytes.split_first()? {
        (0, rest) => {
            let (id, rest) = rest.split_first_chunk().map(|(id, rest)| (i32::from_be_bytes(*id), rest))?;
            (0 <= id).then_some((SchemaId::Number(id.into()), rest))
        }
        (1, rest) => rest.split_first_chunk().map(|(guid, rest)| (SchemaId::Guid(Guid(*guid)), rest)),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
