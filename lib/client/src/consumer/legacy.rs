//! Converts the message formats 0 and 1, which topics from before Kafka 0.11 may still hold, into record batches.

use ottla_records::{
    BatchBuilder, BatchError, BatchOptions, BatchView, Compression, Decompressor, PREFIX_BYTES, TimestampType, batches,
    stored_batches,
};

/// The maximum decompressed size of one message.
const MESSAGE_BYTES_MAX: usize = 32 << 20;
/// The uncompressed size after which the remaining messages are left for the next fetch.
const CONVERTED_BYTES_MAX: usize = 4 << 20;

/// Replaces the old messages in fetched bytes by batches, up to the first that cannot be converted. Compaction leaves
/// old messages between batches.
pub fn upgrade(bytes: &mut Vec<u8>) {
    if !batches(bytes).any(|batch| matches!(batch, Err(BatchError::Legacy { .. }))) {
        return;
    }
    if matches!(BatchView::parse_stored(bytes), Err(BatchError::Partial { .. })) {
        // Without its format version, it is recognized as cut off.
        return bytes.truncate(PREFIX_BYTES);
    }
    let (mut upgraded, mut plain_bytes, mut decompressor) = (Vec::new(), 0, Decompressor::new());
    for stored in stored_batches(bytes).map_while(Result::ok) {
        if !stored.is_legacy() {
            upgraded.extend_from_slice(stored.bytes());
            continue;
        }
        let Some(builder) = convert(&stored, &mut decompressor) else { break };
        plain_bytes += builder.bytes();
        let Ok(batch) = builder.finish() else { break };
        upgraded.extend(batch);
        if CONVERTED_BYTES_MAX <= plain_bytes {
            break;
        }
    }
    if !upgraded.is_empty() {
        *bytes = upgraded;
    }
}

fn convert(message: &BatchView<'_>, decompressor: &mut Decompressor) -> Option<BatchBuilder> {
    let header = message.header();
    let has_append_time = header.attributes.timestamp_type() == TimestampType::LogAppendTime;
    let mut builder = BatchBuilder::new(BatchOptions {
        base_offset: header.base_offset,
        compression: Compression::new(header.attributes.codec().ok()?),
        append_time: has_append_time.then_some(header.max_timestamp),
        ..BatchOptions::default()
    });
    for record in message.records(decompressor, MESSAGE_BYTES_MAX).ok()? {
        builder.push_record(&record.ok()?).ok()?;
    }
    Some(builder)
}
