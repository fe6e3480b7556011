//! Transactional offset commits: group coordinators write pending offsets, and the markers that commit or abort them.

use std::sync::Arc;

use ottla_groups::Reply;
use ottla_groups::request::OffsetCommit;
use ottla_replicas::partition::{Marker, Partition, Verification};
use ottla_transactions::{Outcome, Producer};
use ottla_vocabulary::{PartitionIndex, Principal};
use ottla_wire::ErrorCode;

use super::{Claim, GroupCoordinators, ends_member};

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
        verification: Verification,
        commit: OffsetCommit,
        client: Principal,
    ) -> Result<Reply, ErrorCode> {
        let coordinator = self.host.at(index).ok_or(ErrorCode::NotCoordinator)?;
        let committed = Arc::clone(&coordinator).submit(move |hosted, writer, to| {
            hosted.observe_lag(writer);
            let claim = hosted.ledger.is_limited().then(|| Claim {
                group: commit.who.group.clone(),
                client: Some(client),
                priority: hosted.shard.priority_of_commit(&commit),
                bytes: 0,
            });
            let decision = hosted.shard.decide_commit(writer.now, commit);
            if !decision.records.is_empty() {
                let reserved = hosted.reserve(writer, claim.as_ref(), &decision.records, true);
                let append =
                    |()| writer.append_in_transaction(hosted.encode(&decision.records), producer, verification);
                if let Err(code) = reserved.and_then(append) {
                    hosted.ledger.settle(&hosted.shard, claim.as_ref());
                    return writer.reply(to, Err(code));
                }
            }
            decision.records.into_iter().for_each(|record| hosted.shard.replay_pending(producer.id, record));
            writer.reply(to, Ok(Reply::OffsetCommit(decision.reply)));
        });
        let reply = committed.await??;
        if ends_member(&reply) {
            coordinator.confirm_leadership().await?;
        }
        Ok(reply)
    }

    /// Writes a marker to a partition of `__consumer_offsets`. The errors are those of any other partition.
    pub(crate) async fn write_marker(&self, index: PartitionIndex, marker: Marker) -> Result<(), ErrorCode> {
        let coordinator = self.host.at(index).ok_or(ErrorCode::NotLeaderOrFollower)?;
        let written = coordinator.submit(move |hosted, writer, to| {
            let appended = writer.append_marker(marker);
            if appended.is_ok() {
                hosted.shard.replay_marker(marker.producer.id, marker.outcome == Outcome::Commit);
            }
            writer.reply(to, appended);
        });
        written.await.unwrap_or(Err(ErrorCode::NotLeaderOrFollower))
    }
}
