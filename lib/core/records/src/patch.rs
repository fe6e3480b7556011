//! The header fields that a broker sets when it appends a batch. They are changed in a copy of the header, so the
//! records are not moved.

use ottla_vocabulary::{LeaderEpoch, Offset, Timestamp};

use crate::batch::{BatchHeader, HEADER_BYTES, PARTITION_LEADER_EPOCH, TimestampType};

/// Sets the base offset and the leader epoch. The checksum does not cover them.
pub fn place(header: &mut [u8; HEADER_BYTES], base_offset: Offset, epoch: LeaderEpoch) {
    header[..8].copy_from_slice(&base_offset.0.to_be_bytes());
    header[PARTITION_LEADER_EPOCH..PARTITION_LEADER_EPOCH + 4].copy_from_slice(&epoch.0.to_be_bytes());
}

/// Sets the timestamp type and the max timestamp. Recomputes the checksum if either changes.
pub fn stamp(header: &mut BatchHeader, records: &[u8], timestamp_type: TimestampType, max_timestamp: Timestamp) {
    let attributes = header.attributes.with_timestamp_type(timestamp_type);
    if header.attributes == attributes && header.max_timestamp == max_timestamp {
        return;
    }
    header.attributes = attributes;
    header.max_timestamp = max_timestamp;
    header.seal(records);
}
