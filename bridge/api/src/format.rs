//! The three embedded formats: how the keys and values of records are written in JSON bodies.

use std::io::Write;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use ottla_records::owned::{Header, NewRecord, Record};
use ottla_vocabulary::Timestamp;

use crate::failure::{Failure, excerpt};
use crate::json::{Json, Kind, write_string};

pub(crate) const BINARY: &str = "application/vnd.kafka.binary.v2+json";
pub(crate) const JSON: &str = "application/vnd.kafka.json.v2+json";
pub(crate) const TEXT: &str = "application/vnd.kafka.text.v2+json";

/// Decodes what Java's decoder accepts.
const LENIENT: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    GeneralPurposeConfig::new()
        .with_decode_padding_mode(DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true),
);

/// How keys and values are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// As strings in base64.
    Binary,
    /// As JSON values, which are stored as compact text.
    Json,
    /// As strings, which are stored in UTF-8.
    Text,
}

impl Format {
    /// Returns the media type of bodies with such records.
    pub fn media_type(self) -> &'static str {
        match self {
            Format::Binary => BINARY,
            Format::Json => JSON,
            Format::Text => TEXT,
        }
    }

    /// Reads a record whose shape has been checked. The error continues a sentence that begins with the record's place.
    pub(crate) fn read(self, json: Json<'_>, has_tombstones: bool) -> Result<NewRecord, String> {
        let mut record = NewRecord::default();
        for (name, member) in json.members() {
            let in_member = |why| format!("{name}: {why}; got {}", excerpt(member.text()));
            let number = || member.integer().filter(|number| 0 <= *number).ok_or("must not be negative");
            let is_tombstone = member.kind() == Kind::Null && (has_tombstones || self != Format::Json);
            match &*name {
                "key" => record.key = Some(self.decode(member).map_err(in_member)?),
                "value" if is_tombstone => record.value = None,
                "value" => record.value = Some(self.decode(member).map_err(in_member)?),
                "partition" => record.partition = Some(number().map_err(in_member)? as i32),
                "timestamp" => record.timestamp = Some(Timestamp(number().map_err(in_member)?)),
                _ => record.headers = member.items().map(read_header).collect(),
            }
        }
        Ok(record)
    }

    pub(crate) fn decode(self, json: Json<'_>) -> Result<Vec<u8>, &'static str> {
        match self {
            Format::Binary => {
                json.string().and_then(|text| LENIENT.decode(&*text).ok()).ok_or("must be a string in base64")
            }
            Format::Text => json.string().map(|text| text.into_owned().into()).ok_or("must be a string"),
            Format::Json => {
                let mut bytes = Vec::with_capacity(json.text().len());
                json.write_compact(&mut bytes);
                Ok(bytes)
            }
        }
    }

    /// Appends a record as a JSON object.
    pub(crate) fn write(self, record: &Record, out: &mut Vec<u8>) -> Result<(), Failure> {
        out.extend(b"{\"topic\":");
        write_string(&record.topic, out);
        for (name, bytes) in [("key", &record.key), ("value", &record.value)] {
            // Writing to a vector cannot fail.
            let _ = write!(out, ",\"{name}\":");
            self.encode(bytes.as_deref(), out).map_err(|why| {
                let remedy = "seek past the record, or read it with a consumer of the format binary";
                Failure::new(406, format!("the {name} of {} is not JSON ({why}); {remedy}", place(record)))
            })?;
        }
        let Record { partition, offset, timestamp, .. } = record;
        let _ = write!(out, ",\"partition\":{partition},\"offset\":{},\"timestamp\":{}", offset.0, timestamp.0);
        for (index, Header { name, value }) in record.headers.iter().enumerate() {
            out.extend(if index == 0 { ",\"headers\":[{\"key\":" } else { "},{\"key\":" }.as_bytes());
            write_string(&String::from_utf8_lossy(name), out);
            out.extend(b",\"value\":");
            write_base64(value.as_deref(), out);
        }
        out.extend(if record.headers.is_empty() { "}" } else { "}]}" }.as_bytes());
        Ok(())
    }

    fn encode(self, bytes: Option<&[u8]>, out: &mut Vec<u8>) -> Result<(), String> {
        match (self, bytes) {
            (Format::Binary, _) => write_base64(bytes, out),
            (Format::Text, Some(bytes)) => write_string(&String::from_utf8_lossy(bytes), out),
            (Format::Json, Some(bytes)) if !bytes.is_empty() => Json::parse(bytes)?.write_compact(out),
            (Format::Text | Format::Json, _) => out.extend(b"null"),
        }
        Ok(())
    }
}

/// Names a record for a message.
pub(crate) fn place(record: &Record) -> String {
    format!("offset {} in partition {} of topic {}", record.offset.0, record.partition, record.topic)
}

/// Reads a header, whose value is in base64 or null.
fn read_header(json: Json<'_>) -> Header {
    let name = json.get("key").and_then(Json::string).unwrap_or_default();
    let value = json.get("value").and_then(|value| Format::Binary.decode(value).ok());
    Header { name: name.into_owned().into(), value }
}

fn write_base64(bytes: Option<&[u8]>, out: &mut Vec<u8>) {
    match bytes {
        Some(bytes) => {
            out.push(b'"');
            out.extend(STANDARD.encode(bytes).as_bytes());
            out.push(b'"');
        }
        None => out.extend(b"null"),
    }
}
