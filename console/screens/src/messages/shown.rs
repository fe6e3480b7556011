//! Messages as the page gets them. Keys and values are text that the page never parses, so numbers stay exact.

use ottla_console_cluster::{Exact, Time};
use ottla_search::{Format, Lookup, Match, Part, Side, hex};
use serde::Serialize;
use ts_rs::TS;

/// The text of a key or a value in a row. It is longer than any column.
const PREVIEW_BYTES_MAX: usize = 240;
/// The text before the word that was searched for, if a row begins in the middle of a value.
const CONTEXT_BYTES: usize = 16;
/// The bytes that are shown in hexadecimal. All can be downloaded.
const HEX_BYTES_MAX: usize = 2048;

/// A message in a list.
#[derive(Clone, Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
#[ts(rename = "MessageRow")]
pub(super) struct Row {
    partition: i32,
    offset: Exact,
    /// `null` if the producer has set none.
    pub(super) time: Option<Time>,
    /// The beginning of the key; `null` if it is null.
    key: Option<String>,
    /// The beginning of the value, or the part that was searched for; `null` if it is null.
    value: Option<String>,
    /// The value could not be decoded.
    is_failed: bool,
    /// Its topic, if several are followed.
    pub(super) topic: Option<String>,
}

/// The key, the value or a header's value of an open message.
#[derive(Clone, Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct Piece {
    format: Format,
    text: String,
    /// The text is only the beginning.
    is_cut: bool,
    is_json: bool,
    /// Why it is not shown in the format that it seems to have.
    failure: Option<String>,
    /// A mask applies, so its bytes are not available.
    is_masked: bool,
    /// Its size in bytes; `null` if it is null or masked.
    size: Option<usize>,
    /// Its first bytes in hexadecimal.
    hex: String,
    /// The Avro type or the Protobuf message.
    pub(super) type_name: Option<String>,
    pub(super) schema: Option<PieceSchema>,
    #[serde(skip)]
    pub(super) schema_id: Option<Lookup>,
}

/// The schema that a key or a value names.
#[derive(Clone, Debug, Serialize, TS)]
pub(super) struct PieceSchema {
    pub(super) id: String,
    /// `null` if the registry does not have it, or does not answer.
    pub(super) text: Option<String>,
    /// A subject of this topic that has it, and the version there.
    pub(super) subject: Option<(String, i32)>,
}

impl Row {
    /// Returns the row of a message. If `wanted` occurs in its value, the row shows that part.
    pub(super) fn new(found: &Match<'_>, wanted: Option<&str>) -> Result<Row, Lookup> {
        let Match { partition, record, decoder, .. } = *found;
        let (key, value) = (decoder.part(record, Side::Key)?, decoder.part(record, Side::Value)?);
        Ok(Row {
            partition,
            offset: record.offset.into(),
            time: time_of(found),
            key: preview(&key, None),
            value: preview(&value, wanted),
            is_failed: value.failure.is_some(),
            topic: None,
        })
    }
}

impl Piece {
    pub(super) fn new(part: Part<'_>, bytes_max: usize) -> Piece {
        let (text, is_cut) = part.beginning(bytes_max);
        let raw = part.raw.unwrap_or_default();
        Piece {
            format: part.format,
            text,
            is_cut,
            is_json: part.is_json(),
            is_masked: part.is_masked(),
            size: part.raw.map(<[u8]>::len),
            hex: hex(&raw[..raw.len().min(HEX_BYTES_MAX).min(bytes_max)]),
            schema: None,
            schema_id: part.schema,
            failure: part.failure,
            type_name: part.type_name,
        }
    }
}

pub(super) fn time_of(found: &Match<'_>) -> Option<Time> {
    (0 <= found.record.timestamp.0).then(|| found.record.timestamp.into())
}

fn preview(part: &Part<'_>, wanted: Option<&str>) -> Option<String> {
    let around = wanted.filter(|_| part.format != Format::Hex).and_then(|wanted| {
        let text = part.text();
        let start = text.find(wanted).filter(|place| 2 * CONTEXT_BYTES < *place)? - CONTEXT_BYTES;
        let rest = &text[text.floor_char_boundary(start)..];
        Some(format!("…{}", &rest[..rest.floor_char_boundary(PREVIEW_BYTES_MAX)]))
    });
    (part.format != Format::Null).then(|| around.unwrap_or_else(|| part.beginning(PREVIEW_BYTES_MAX).0))
}
