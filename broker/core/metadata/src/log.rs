//! Encodes metadata records into batches, and replays batches into the state.
//!
//! Control records of the quorum are reported to the caller, which also does all I/O.

use ottla_audit::Author;
use ottla_records::{BatchBuilder, BatchError, BatchOptions, BatchView, BuildError, ControlRecordType, Decompressor};
use ottla_replicated::Machine;
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset, Timestamp};
use ottla_wire::voters_record::{Endpoint, KRaftVersionFeature, Voter};
use ottla_wire::{KRaftVersionRecord, LeaderChangeMessage, Message, MetadataRecord, VotersRecord, WireError};

use crate::author::encode_author;
use crate::image::MetadataVersion;
use crate::replay::{Metadata, ReplayError};
use crate::versions::record_version;

/// The maximum batch size of the metadata log, as in Kafka. A single decision normally stays far below it.
pub const BATCH_BYTES_MAX: usize = 8 << 20;

/// A control record of the quorum.
#[derive(Clone, Debug, PartialEq)]
pub enum Control {
    /// An epoch begins under this leader.
    LeaderChange(NodeId),
    /// The quorum's feature level.
    KRaftVersion(i16),
    /// The voter set from this offset on.
    Voters(VotersRecord<'static>),
    /// The start of a snapshot, with the timestamp of the last record that it covers.
    SnapshotHeader(Timestamp),
    /// The end of a complete snapshot.
    SnapshotFooter,
}

/// Why the metadata log cannot be replayed.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// A batch is corrupt.
    #[error(transparent)]
    Batch(#[from] BatchError),
    /// A record cannot be decoded.
    #[error("the record at offset {offset} is not one of the metadata log: {error}")]
    Record {
        /// The record's offset.
        offset: Offset,
        /// The decoding error.
        error: WireError,
    },
    /// A record contradicts those before it.
    #[error(transparent)]
    Replay(#[from] ReplayError),
}

/// Why the records of a decision cannot be encoded.
#[derive(Debug, thiserror::Error)]
pub enum EncodeError {
    /// The batch is too large for the format.
    #[error(transparent)]
    Batch(#[from] BuildError),
    /// A record has a value that its version cannot hold.
    #[error("encode a metadata record: {0}")]
    Record(WireError),
}

/// Encodes the records of a decision as a batch that starts at `base`.
///
/// # Errors
/// When a record or the batch does not fit the format. The caller must check [`BATCH_BYTES_MAX`].
pub fn encode_batch(
    records: &[MetadataRecord<'_>],
    finalized: MetadataVersion,
    base: Offset,
    epoch: LeaderEpoch,
    now: Timestamp,
) -> Result<Vec<u8>, EncodeError> {
    encode_batch_by(None, records, finalized, base, epoch, now)
}

/// Like [`encode_batch`]. An author takes one more offset, after the records.
///
/// # Errors
/// As [`encode_batch`].
pub fn encode_batch_by(
    author: Option<&Author>,
    records: &[MetadataRecord<'_>],
    finalized: MetadataVersion,
    base: Offset,
    epoch: LeaderEpoch,
    now: Timestamp,
) -> Result<Vec<u8>, EncodeError> {
    let mut builder = BatchBuilder::new(options(base, epoch, false));
    for record in records {
        let value = record.to_bytes(record_version(record, finalized)).map_err(EncodeError::Record)?;
        builder.push(now, None, Some(&value), &[]);
    }
    if let Some(author) = author {
        builder.push(now, None, Some(&encode_author(author)), &[]);
    }
    Ok(builder.finish()?)
}

/// Encodes the control batch that starts a leader's epoch: the leader change and, with `write_voters`, kraft.version 1
/// and the voter set.
///
/// # Errors
/// When the batch is too large for the format.
pub fn encode_epoch_start(
    leader: NodeId,
    voters: &[NodeId],
    granting: &[NodeId],
    write_voters: Option<&VotersRecord<'_>>,
    base: Offset,
    epoch: LeaderEpoch,
    now: Timestamp,
) -> Result<Vec<u8>, BuildError> {
    use ottla_wire::leader_change_message::Voter as Named;
    let named = |nodes: &[NodeId]| {
        nodes.iter().map(|node| Named { voter_id: node.0, ..Named::default() }).collect::<Vec<_>>().into()
    };
    let change = LeaderChangeMessage {
        version: 0,
        leader_id: leader.0,
        voters: named(voters),
        granting_voters: named(granting),
    };
    let mut builder = BatchBuilder::new(options(base, epoch, true));
    push_control(&mut builder, now, ControlRecordType::LeaderChange, &change);
    if let Some(voters) = write_voters {
        push_control(
            &mut builder,
            now,
            ControlRecordType::KraftVersion,
            &KRaftVersionRecord { version: 0, k_raft_version: 1 },
        );
        push_control(&mut builder, now, ControlRecordType::KraftVoters, voters);
    }
    builder.finish()
}

/// Encodes the control batch that changes the voter set. The first voter set of a log also sets kraft.version 1.
///
/// # Errors
/// When the batch is too large for the format.
pub fn encode_voters(
    voters: &VotersRecord<'_>,
    is_first: bool,
    base: Offset,
    epoch: LeaderEpoch,
    now: Timestamp,
) -> Result<Vec<u8>, BuildError> {
    let mut builder = BatchBuilder::new(options(base, epoch, true));
    if is_first {
        let version = KRaftVersionRecord { version: 0, k_raft_version: 1 };
        push_control(&mut builder, now, ControlRecordType::KraftVersion, &version);
    }
    push_control(&mut builder, now, ControlRecordType::KraftVoters, voters);
    builder.finish()
}

/// Checks the CRC of a batch from the log and replays it. Control records are passed to `on_control`.
///
/// The batch is applied atomically, because its records are one decision. The clone that this needs shares everything
/// that the batch does not change.
///
/// # Errors
/// When the batch is corrupt or contradicts the state. The state is then unchanged, and `on_control` was not called.
pub fn replay_batch(
    metadata: &mut Metadata,
    batch: &BatchView<'_>,
    decompressor: &mut Decompressor,
    on_control: &mut dyn FnMut(Offset, Control),
) -> Result<(), LogError> {
    let mut after = metadata.clone();
    let mut controls = Vec::new();
    replay_records(&mut after, batch, decompressor, &mut |offset, control| controls.push((offset, control)))?;
    *metadata = after;
    for (offset, control) in controls {
        on_control(offset, control);
    }
    Ok(())
}

/// Replays a batch non-atomically, for a caller that discards the state on failure.
pub(crate) fn replay_records(
    metadata: &mut Metadata,
    batch: &BatchView<'_>,
    decompressor: &mut Decompressor,
    on_control: &mut dyn FnMut(Offset, Control),
) -> Result<(), LogError> {
    batch.check_crc()?;
    let header = *batch.header();
    if header.attributes.is_control() {
        read_controls(batch, decompressor, on_control)?;
    } else {
        for record in batch.records(decompressor, BATCH_BYTES_MAX)? {
            let record = record?;
            let offset = record.offset;
            let value = MetadataRecord::from_bytes(record.value.unwrap_or_default());
            metadata.replay(offset, &value.map_err(|error| LogError::Record { offset, error })?)?;
        }
    }
    metadata.advance(header.next_offset(), header.partition_leader_epoch);
    Ok(())
}

/// Passes the control records of a batch to `on_control`. Does nothing for a data batch.
///
/// # Errors
/// When a record is corrupt. Those before it were already reported.
pub fn read_controls(
    batch: &BatchView<'_>,
    decompressor: &mut Decompressor,
    on_control: &mut dyn FnMut(Offset, Control),
) -> Result<(), LogError> {
    if !batch.header().attributes.is_control() {
        return Ok(());
    }
    for record in batch.records(decompressor, BATCH_BYTES_MAX)? {
        let record = record?;
        let offset = record.offset;
        let kind = ControlRecordType::of(&record);
        let control = kind.map(|kind| read_control(kind, record.value.unwrap_or_default())).transpose();
        if let Some(control) = control.map_err(|error| LogError::Record { offset, error })?.flatten() {
            on_control(offset, control);
        }
    }
    Ok(())
}

pub(crate) fn options(base: Offset, epoch: LeaderEpoch, is_control: bool) -> BatchOptions {
    BatchOptions { base_offset: base, partition_leader_epoch: epoch, is_control, ..BatchOptions::default() }
}

pub(crate) fn push_control<'a>(
    builder: &mut BatchBuilder,
    now: Timestamp,
    kind: ControlRecordType,
    message: &impl Message<'a>,
) {
    let value = message.to_bytes(0).expect("every control record has a version 0");
    builder.push(now, Some(&kind.key()), Some(&value), &[]);
}

/// Decodes a control record. Returns `None` for types that do not concern the quorum.
fn read_control(kind: ControlRecordType, value: &[u8]) -> Result<Option<Control>, WireError> {
    use ottla_wire::SnapshotHeaderRecord;
    Ok(Some(match kind {
        ControlRecordType::LeaderChange => {
            Control::LeaderChange(NodeId(LeaderChangeMessage::from_bytes(value, 0)?.leader_id))
        }
        ControlRecordType::KraftVersion => {
            Control::KRaftVersion(KRaftVersionRecord::from_bytes(value, 0)?.k_raft_version)
        }
        ControlRecordType::KraftVoters => Control::Voters(owned_voters(&VotersRecord::from_bytes(value, 0)?)),
        ControlRecordType::SnapshotHeader => {
            let header = SnapshotHeaderRecord::from_bytes(value, 0)?;
            Control::SnapshotHeader(Timestamp(header.last_contained_log_timestamp))
        }
        ControlRecordType::SnapshotFooter => Control::SnapshotFooter,
        ControlRecordType::Abort | ControlRecordType::Commit | ControlRecordType::Unknown(_) => return Ok(None),
    }))
}

fn owned_voters(record: &VotersRecord<'_>) -> VotersRecord<'static> {
    let endpoint = |endpoint: Endpoint<'_>| Endpoint {
        name: endpoint.name.into_owned().into(),
        host: endpoint.host.into_owned().into(),
        port: endpoint.port,
    };
    let voter = |voter: Voter<'_>| Voter {
        voter_id: voter.voter_id,
        voter_directory_id: voter.voter_directory_id,
        endpoints: voter.endpoints.iter().map(endpoint).collect(),
        k_raft_version_feature: KRaftVersionFeature {
            min_supported_version: voter.k_raft_version_feature.min_supported_version,
            max_supported_version: voter.k_raft_version_feature.max_supported_version,
        },
    };
    VotersRecord { version: record.version, voters: record.voters.iter().map(voter).collect() }
}
