//! Chooses the version of each record according to the cluster's metadata.version, so that every node can read it.

use ottla_wire::MetadataRecord;

use crate::image::MetadataVersion;

/// Returns the version to write a record in under this metadata.version.
pub fn record_version(record: &MetadataRecord<'_>, finalized: MetadataVersion) -> i16 {
    match record {
        MetadataRecord::RegisterBroker(_) => match finalized {
            _ if finalized.has_cordoned_directories() => 4,
            _ if finalized.has_directories() => 3,
            _ if MetadataVersion(8) <= finalized => 2, // adds the flag for ZooKeeper migration
            _ => 1,
        },
        MetadataRecord::Partition(_) | MetadataRecord::PartitionChange(_) => match finalized {
            _ if finalized.has_elr() => 2,
            _ if finalized.has_directories() => 1,
            _ => 0,
        },
        // The lowest version that has the fields in use, as in Kafka's controller.
        MetadataRecord::BrokerRegistrationChange(change) => match change {
            _ if change.cordoned_log_dirs.is_some() => 3,
            _ if !change.log_dirs.is_empty() => 2,
            _ if change.in_controlled_shutdown != 0 => 1,
            _ => 0,
        },
        _ => 0,
    }
}

/// Encodes the value of a record that was already in the log, for a snapshot.
///
/// # Panics
/// When the record uses a field that its version lacks. Decisions use only fields that the finalized metadata.version
/// allows.
pub fn record_bytes(record: &MetadataRecord<'_>, finalized: MetadataVersion) -> Vec<u8> {
    record.to_bytes(record_version(record, finalized)).expect("a decision says what the finalized version has room for")
}
