//! The records of `__share_group_state`, in Kafka's format.

use ottla_vocabulary::{GroupId, LeaderEpoch, Offset, PartitionIndex, Timestamp, TopicId};
use ottla_wire::{
    ShareRecordKey, ShareRecordValue, ShareSnapshotKey, ShareSnapshotValue, ShareUpdateKey, ShareUpdateValue, Union,
    WireError,
};

use crate::state::{ShareKey, ShareState};

/// One record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The share partition.
    pub key: ShareKey,
    /// Its change.
    pub change: Change,
}

/// The change of a share partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// Replaces the state, which makes all earlier records of the share partition obsolete.
    Snapshot(Snapshot),
    /// Is merged into the state.
    Update {
        /// The epoch of the preceding snapshot.
        snapshot_epoch: i32,
        /// The change. The record has no state epoch, so that is 0.
        state: ShareState,
    },
    /// Deletes the state.
    Tombstone,
}

/// The complete state of a share partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    /// The number of earlier snapshots.
    pub epoch: i32,
    /// The state.
    pub state: ShareState,
    /// The start offset that the last initialization or reset asked for.
    pub initial_offset: Offset,
    /// When a request last caused a snapshot.
    pub created: Timestamp,
    /// When this snapshot was written.
    pub written: Timestamp,
}

impl Record {
    /// Serializes the key and the value.
    ///
    /// # Errors
    /// If the group id is too long to encode.
    pub fn to_bytes(&self) -> Result<(Vec<u8>, Option<Vec<u8>>), WireError> {
        let (group_id, topic_id, partition) =
            (self.key.group.as_str().into(), self.key.topic_id.0, self.key.partition.0);
        let key: ShareRecordKey<'_> = match self.change {
            Change::Update { .. } => ShareUpdateKey { group_id, topic_id, partition }.into(),
            Change::Snapshot(_) | Change::Tombstone => ShareSnapshotKey { group_id, topic_id, partition }.into(),
        };
        let value = match &self.change {
            Change::Snapshot(Snapshot { epoch, state, initial_offset, created, written }) => {
                ShareRecordValue::from(ShareSnapshotValue {
                    snapshot_epoch: *epoch,
                    state_epoch: state.state_epoch,
                    leader_epoch: state.leader_epoch.0,
                    start_offset: state.start_offset.0,
                    delivery_complete_count: state.delivery_complete_count,
                    create_timestamp: created.0,
                    write_timestamp: written.0,
                    log_epoch: state.log_epoch.0,
                    initial_offset: initial_offset.0,
                    state_batches: state.batches.iter().map(Into::into).collect(),
                })
            }
            Change::Update { snapshot_epoch, state } => ShareRecordValue::from(ShareUpdateValue {
                snapshot_epoch: *snapshot_epoch,
                log_epoch: state.log_epoch.0,
                leader_epoch: state.leader_epoch.0,
                start_offset: state.start_offset.0,
                delivery_complete_count: state.delivery_complete_count,
                state_batches: state.batches.iter().map(Into::into).collect(),
            }),
            Change::Tombstone => return Ok((key.to_bytes()?, None)),
        };
        Ok((key.to_bytes()?, Some(value.to_bytes(0)?)))
    }

    /// Parses a record. Like Kafka, skips types from a newer release by returning `None`.
    ///
    /// # Errors
    /// If the record is corrupt.
    pub fn from_bytes(key: &[u8], value: Option<&[u8]>) -> Result<Option<Record>, WireError> {
        let key = match ShareRecordKey::from_bytes(key) {
            Err(WireError::UnknownKey { .. }) => return Ok(None),
            other => other?,
        };
        let change = match value.map(|value| ShareRecordValue::from_bytes(key.kind(), value)).transpose()? {
            Some(ShareRecordValue::ShareSnapshot(value)) => Change::Snapshot(Snapshot {
                epoch: value.snapshot_epoch,
                state: ShareState {
                    state_epoch: value.state_epoch,
                    log_epoch: LeaderEpoch(value.log_epoch),
                    leader_epoch: LeaderEpoch(value.leader_epoch),
                    start_offset: Offset(value.start_offset),
                    delivery_complete_count: value.delivery_complete_count,
                    batches: value.state_batches.iter().map(Into::into).collect(),
                },
                initial_offset: Offset(value.initial_offset),
                created: Timestamp(value.create_timestamp),
                written: Timestamp(value.write_timestamp),
            }),
            Some(ShareRecordValue::ShareUpdate(value)) => Change::Update {
                snapshot_epoch: value.snapshot_epoch,
                state: ShareState {
                    state_epoch: 0,
                    log_epoch: LeaderEpoch(value.log_epoch),
                    leader_epoch: LeaderEpoch(value.leader_epoch),
                    start_offset: Offset(value.start_offset),
                    delivery_complete_count: value.delivery_complete_count,
                    batches: value.state_batches.iter().map(Into::into).collect(),
                },
            },
            None => Change::Tombstone,
        };
        let (ShareRecordKey::ShareSnapshot(ShareSnapshotKey { group_id, topic_id, partition })
        | ShareRecordKey::ShareUpdate(ShareUpdateKey { group_id, topic_id, partition })) = key;
        let key = ShareKey {
            group: GroupId::new(&group_id),
            topic_id: TopicId(topic_id),
            partition: PartitionIndex(partition),
        };
        Ok(Some(Record { key, change }))
    }
}
