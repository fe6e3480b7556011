//! Decides whether an appended batch is committed, and lets one request watch the commits of many.

use std::sync::Arc;

use ottla_vocabulary::{LeaderEpoch, Offset};
use ottla_waiting::{Inbox, Ticket};
use ottla_wire::ErrorCode;

use super::{Appended, Partition, PartitionStatus, Phase};

/// A batch that waits for its commit. Dropping it cancels the wait.
#[derive(Debug)]
pub(crate) struct CommitWatch {
    partition: Arc<Partition>,
    pub(crate) appended: Appended,
    ticket: Option<Ticket>,
}

impl CommitWatch {
    pub(crate) fn new(partition: Arc<Partition>, appended: Appended) -> CommitWatch {
        CommitWatch { partition, appended, ticket: None }
    }

    /// Returns the result of [`Partition::committed`] if it is known. Otherwise call this again once `key` is in `inbox`.
    pub(crate) fn check(&mut self, inbox: &Arc<Inbox>, key: u32) -> Option<Result<(), ErrorCode>> {
        let Appended { last_offset, led_since, .. } = self.appended;
        let decide = |status: &PartitionStatus, mark| status.decide_commit(mark, last_offset, led_since);
        let found = self.partition.status.test_or_watch(last_offset, inbox, key, decide);
        self.ticket = found.err();
        found.ok()
    }
}

impl Drop for CommitWatch {
    fn drop(&mut self) {
        if let Some(ticket) = self.ticket {
            self.partition.status.unwatch(ticket);
        }
    }
}

impl PartitionStatus {
    /// Returns `None` while an offset may still be committed in the leadership that began in `led_since`.
    pub(super) fn decide_commit(
        &self,
        high_watermark: Offset,
        last_offset: Offset,
        led_since: LeaderEpoch,
    ) -> Option<Result<(), ErrorCode>> {
        if !self.role.is_leader || self.role.led_since != led_since {
            Some(Err(ErrorCode::NotLeaderOrFollower))
        } else if last_offset < high_watermark {
            Some(Ok(()))
        } else if self.has_failed {
            Some(Err(ErrorCode::KafkaStorageError))
        } else {
            (self.phase != Phase::Open).then_some(Err(ErrorCode::NotLeaderOrFollower))
        }
    }
}
