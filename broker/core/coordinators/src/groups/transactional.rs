//! Transactional offset commits: group coordinators write pending offsets, and the markers that commit or abort them.

use std::sync::Arc;

use ottla_groups::Reply;
use ottla_groups::request::OffsetCommit;
use ottla_replicas::partition::{Admission, Marker, Partition};
use ottla_transactions::{Outcome, Producer};
use ottla_vocabulary::PartitionIndex;
use ottla_wire::ErrorCode;

use super::{GroupCoordinators, encode};

impl GroupCoordinators {
    /// Returns a partition of `__consumer_offsets` whose groups are coordinated here.
    pub(crate) fn partition(&self, index: PartitionIndex) -> Option<Arc<Partition>> {
        self.host.at(index).map(|coordinator| Arc::clone(&coordinator.partition))
    }

    /// Writes offsets that take effect when the producer's transaction commits.
    pub(crate) async fn commit_in_transaction(
        &self,
        index: PartitionIndex,
        producer: Producer,
        admission: Admission,
        commit: OffsetCommit,
    ) -> Result<Reply, ErrorCode> {
        let coordinator = self.host.at(index).ok_or(ErrorCode::NotCoordinator)?;
        let committed = coordinator.submit(move |shard, journal, to| {
            let decision = shard.decide_commit(journal.now, commit);
            if !decision.records.is_empty() {
                let records = decision.records.iter().map(encode);
                if let Err(code) = journal.append_in_transaction(records, producer, admission) {
                    return journal.reply(to, Err(code));
                }
            }
            decision.records.into_iter().for_each(|record| shard.replay_pending(producer.id, record));
            journal.reply(to, Ok(Reply::OffsetCommit(decision.reply)));
        });
        committed.await?
    }

    /// Writes a marker to a partition of `__consumer_offsets`. The errors are those of any other partition.
    pub(crate) async fn write_marker(&self, index: PartitionIndex, marker: Marker) -> Result<(), ErrorCode> {
        let coordinator = self.host.at(index).ok_or(ErrorCode::NotLeaderOrFollower)?;
        let written = coordinator.submit(move |shard, journal, to| {
            let appended = journal.append_marker(marker);
            if appended.is_ok() {
                shard.replay_marker(marker.producer.id, marker.outcome == Outcome::Commit);
            }
            journal.reply(to, appended);
        });
        written.await.unwrap_or(Err(ErrorCode::NotLeaderOrFollower))
    }
}
