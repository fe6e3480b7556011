//! The name and the durable state of a share partition.

use ottla_vocabulary::{GroupId, LeaderEpoch, Offset, PartitionIndex, TopicId};
use ottla_wire::{
    read_share_group_state_response, share_snapshot_value, share_update_value, write_share_group_state_request,
};

/// The name of a share partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ShareKey {
    /// The share group.
    pub group: GroupId,
    /// The topic.
    pub topic_id: TopicId,
    /// The partition.
    pub partition: PartitionIndex,
}

/// The state of a share partition, or a change to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareState {
    /// The group epoch in which the state was initialized or last reset.
    pub state_epoch: i32,
    /// The epoch of the partition's leader.
    pub leader_epoch: LeaderEpoch,
    /// The leader epoch of the log that the offsets refer to. [`LeaderEpoch::NONE`] if Apache Kafka wrote the state last.
    pub log_epoch: LeaderEpoch,
    /// The offset below which all records are finished, or [`Offset::NONE`] until a leader has chosen it.
    pub start_offset: Offset,
    /// The number of finished records from the start offset on, or −1 if it is unknown.
    pub delivery_complete_count: i32,
    /// The records from the start offset on that have a state. Stored batches are sorted and do not overlap.
    pub batches: Vec<StateBatch>,
}

/// Consecutive records with the same state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateBatch {
    /// The first offset.
    pub first: Offset,
    /// The last offset, inclusive.
    pub last: Offset,
    /// Kafka's number of the delivery state: 0 available, 2 acknowledged, 3 archiving, 4 archived.
    pub state: i8,
    /// How often the records were delivered.
    pub delivery_count: i16,
}

impl ShareKey {
    /// Parses the key of a FindCoordinator request. The group id may contain colons.
    pub fn parse(text: &str) -> Option<ShareKey> {
        let mut parts = text.rsplitn(3, ':');
        let partition = PartitionIndex(parts.next()?.parse().ok()?);
        let topic_id = TopicId(parts.next()?.parse().ok()?);
        let group = GroupId::new(parts.next().filter(|group| !group.trim().is_empty())?);
        Some(ShareKey { group, topic_id, partition })
    }
}

/// The hash of this text selects the partition of `__share_group_state`, so it is part of the on-disk format.
impl core::fmt::Display for ShareKey {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "{}:{}:{}", self.group, self.topic_id.0, self.partition.0)
    }
}

impl ShareState {
    /// The state that Kafka reports for a share partition that was never initialized.
    pub const UNSET: ShareState = ShareState {
        state_epoch: 0,
        leader_epoch: LeaderEpoch(0),
        log_epoch: LeaderEpoch::NONE,
        start_offset: Offset::NONE,
        delivery_complete_count: -1,
        batches: Vec::new(),
    };

    /// Returns the offset from which no record has a state.
    pub fn end(&self) -> Offset {
        self.batches.iter().map(|batch| Offset(batch.last.0.saturating_add(1))).fold(self.start_offset, Offset::max)
    }

    /// Forgets the records from an offset on. The next write corrects the count of finished records.
    pub fn truncate(&mut self, end: Offset) {
        (self.start_offset, self.delivery_complete_count) = (self.start_offset.min(end), 0);
        self.batches.retain(|batch| batch.first < end);
        self.batches.iter_mut().for_each(|batch| batch.last = batch.last.min(Offset(end.0 - 1)));
    }
}

/// Each of Kafka's schemas declares its own copy of a state batch.
macro_rules! convert_batches {
    ($($schema:ident),*) => {$(
        impl From<$schema::StateBatch> for StateBatch {
            fn from(batch: $schema::StateBatch) -> StateBatch {
                let (first, last) = (Offset(batch.first_offset), Offset(batch.last_offset));
                StateBatch { first, last, state: batch.delivery_state, delivery_count: batch.delivery_count }
            }
        }

        impl From<&StateBatch> for $schema::StateBatch {
            fn from(&StateBatch { first, last, state, delivery_count }: &StateBatch) -> Self {
                Self { first_offset: first.0, last_offset: last.0, delivery_state: state, delivery_count }
            }
        }
    )*};
}

convert_batches!(
    read_share_group_state_response,
    write_share_group_state_request,
    share_snapshot_value,
    share_update_value
);
