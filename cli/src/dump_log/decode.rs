//! Prints batches and records, one per line, as `name: value` pairs or as JSON. Records of internal topics are decoded.

use std::io::Write;
use std::path::Path;

use ottla_records::{BatchView, ControlRecordType, EndTransactionMarker, Record};
use ottla_vocabulary::Offset;
use ottla_wire::{
    GroupRecordKey, GroupRecordValue, MetadataRecord, ShareRecordKey, ShareRecordValue, TransactionRecordKey,
    TransactionRecordValue, Union, WireError,
};
use serde_json::{Value, json};

use crate::output::{self, Output, cell};
use crate::values::shown;

/// Which levels of detail are printed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Detail {
    pub(super) batches: bool,
    pub(super) records: bool,
}

/// Writes the lines of a dump.
pub(super) struct Printer<W> {
    writer: W,
    detail: Detail,
    output: Output,
    /// The topic of the current file, derived from the name of its folder.
    topic: String,
}

impl<W: Write> Printer<W> {
    pub(super) fn new(writer: W, detail: Detail, output: Output) -> Printer<W> {
        Printer { writer, detail, output, topic: String::new() }
    }

    /// Begins the next file.
    pub(super) fn begin(&mut self, path: &Path) -> std::io::Result<()> {
        let path = std::path::absolute(path)?;
        let folder = path.parent().and_then(Path::file_name).unwrap_or_default().to_string_lossy();
        self.topic = folder.rsplit_once('-').map_or("", |(topic, _)| topic).to_owned();
        if !(self.detail.batches || self.detail.records) {
            return Ok(());
        }
        self.line("", vec![("file", json!(path.display().to_string()))])
    }

    /// Prints the header of the batch at a position, which ends with the offset `last`.
    pub(super) fn batch(&mut self, batch: &BatchView<'_>, position: u64, last: Offset) -> std::io::Result<()> {
        if !self.detail.batches {
            return Ok(());
        }
        let (header, attributes) = (batch.header(), batch.header().attributes);
        let fields = vec![
            ("baseOffset", json!(header.base_offset.0)),
            ("lastOffset", json!(last.0)),
            ("count", json!(header.records_count)),
            ("position", json!(position)),
            ("size", json!(batch.bytes().len())),
            ("codec", json!(attributes.codec().ok().map(|codec| codec.name()))),
            ("maxTimestamp", shown(header.max_timestamp)),
            ("timestampType", json!(format!("{:?}", attributes.timestamp_type()))),
            ("leaderEpoch", json!(header.partition_leader_epoch.0)),
            ("producerId", json!(header.producer_id.0)),
            ("producerEpoch", json!(header.producer_epoch.0)),
            ("baseSequence", json!(header.base_sequence.0)),
            ("transactional", json!(attributes.is_transactional())),
            ("control", json!(attributes.is_control())),
            ("deleteHorizon", json!(header.delete_horizon().map(shown))),
            ("valid", json!(batch.check_crc().is_ok())),
        ];
        self.line("", fields)
    }

    /// Prints a record.
    pub(super) fn record(&mut self, record: &Record<'_>, is_control: bool) -> std::io::Result<()> {
        if !self.detail.records {
            return Ok(());
        }
        let mut fields = vec![("offset", json!(record.offset.0)), ("timestamp", shown(record.timestamp))];
        if let Some(kind) = ControlRecordType::of(record).filter(|_| is_control) {
            fields.push(("control", json!(format!("{kind:?}"))));
            let is_marker = matches!(kind, ControlRecordType::Abort | ControlRecordType::Commit);
            let marker = record.value.filter(|_| is_marker).and_then(EndTransactionMarker::parse);
            fields.extend(marker.map(|marker| ("coordinatorEpoch", json!(marker.coordinator_epoch))));
        } else {
            // A record of a newer release is shown as bytes.
            let raw = || (output::bytes(record.key), output::bytes(record.value));
            let (key, value) = decoded(&self.topic, record).ok().flatten().unwrap_or_else(raw);
            let headers = record.headers.iter();
            let headers =
                headers.map(|one| json!({"key": output::bytes(Some(one.key)), "value": output::bytes(one.value)}));
            fields.extend((!record.headers.is_empty()).then(|| ("headers", headers.collect())));
            fields.extend([("key", key), ("value", value)]);
        }
        self.line(if self.detail.batches { "| " } else { "" }, fields)
    }

    /// Writes out what is buffered, so that a problem is reported after the lines before it.
    pub(super) fn flush(&mut self) -> std::io::Result<()> {
        self.writer.flush()
    }

    fn line(&mut self, prefix: &str, fields: Vec<(&str, Value)>) -> std::io::Result<()> {
        if self.output.is_json() {
            return writeln!(self.writer, "{}", crate::print::escaped(&Value::from_iter(fields).to_string()));
        }
        let fields: Vec<String> = fields.iter().map(|(name, value)| format!("{name}: {}", cell(value))).collect();
        writeln!(self.writer, "{prefix}{}", fields.join(" "))
    }
}

/// Decodes the key and value of a record of an internal topic. Returns `None` for other topics.
fn decoded(topic: &str, record: &Record<'_>) -> Result<Option<(Value, Value)>, WireError> {
    fn text(decoded: Option<impl std::fmt::Debug>) -> Value {
        json!(decoded.map(|decoded| format!("{decoded:?}")))
    }
    let key = record.key.unwrap_or_default();
    Ok(match topic {
        "__cluster_metadata" => Some((Value::Null, text(record.value.map(MetadataRecord::from_bytes).transpose()?))),
        "__consumer_offsets" => {
            let key = GroupRecordKey::from_bytes(key)?;
            let value = record.value.map(|value| GroupRecordValue::from_bytes(key.kind(), value)).transpose()?;
            Some((text(Some(key)), text(value)))
        }
        "__transaction_state" => {
            let key = TransactionRecordKey::from_bytes(key)?;
            let value = record.value.map(|value| TransactionRecordValue::from_bytes(key.kind(), value)).transpose()?;
            Some((text(Some(key)), text(value)))
        }
        "__share_group_state" => {
            let key = ShareRecordKey::from_bytes(key)?;
            let value = record.value.map(|value| ShareRecordValue::from_bytes(key.kind(), value)).transpose()?;
            Some((text(Some(key)), text(value)))
        }
        _ => None,
    })
}
