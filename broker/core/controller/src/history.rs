//! Stops a node whose leader lacks metadata that the node knows to be committed.
//!
//! That happens when controllers start on empty or older disks under the same cluster id. Following such a leader would
//! destroy what may be the last copy of the metadata, and turn the partitions into strays. Raft's own comparison misses
//! it, because a second history uses the same epochs and offsets again. There are four signs:
//!
//! - The leader does not have our last committed batch, which each series of fetches first asks for.
//! - The leader asks for a truncation of committed records.
//! - The leader's snapshot ends before our committed records, or has nothing in common with them.
//! - The leader stays in an epoch that is older than a committed record.

use ottla_config::BrokerConfig;
use ottla_metadata::{Image, SnapshotId};
use ottla_peers::network::Address;
use ottla_quorum::EpochState;
use ottla_records::{BatchHeader, batches};
use ottla_vocabulary::{Duration, Instant, Offset};
use ottla_wire::Records;
use ottla_wire::fetch_response::PartitionData;

use crate::{Controller, MetadataLogError, evidence};

/// The most that the time between two responses of an outdated leader counts. It may have been frozen meanwhile.
const GAP_MAX: Duration = Duration::from_secs(1);

/// A leader whose epoch is older than a committed record.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OutdatedLeader {
    epoch_state: EpochState,
    last_seen: Instant,
    /// How long it was seen to lead.
    seen_for: Duration,
}

/// The result of asking a leader for our last committed batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comparison {
    /// The leader has the batch, or has replaced it by a snapshot.
    Passed,
    /// The leader has another history.
    Failed,
    /// The response shows neither.
    Repeat,
}

/// Judges a leader's response to a fetch of the batch `own`.
pub(crate) fn compare(own: &BatchHeader, response: &PartitionData<'_>) -> Comparison {
    let first = match response.records {
        Some(Records::Bytes(bytes)) => batches(bytes).next().and_then(Result::ok),
        _ => None,
    };
    match first {
        Some(batch) if batch.header() == own => Comparison::Passed,
        Some(_) => Comparison::Failed,
        None if 0 < response.snapshot_id.end_offset => Comparison::Passed,
        None if 0 <= response.diverging_epoch.epoch => Comparison::Failed,
        None if (0..=own.base_offset.0).contains(&response.high_watermark) => Comparison::Failed,
        None => Comparison::Repeat,
    }
}

impl Controller {
    /// Returns the batch that the next fetch must ask for, unless the leader was compared since the last interruption. A
    /// leader that lost its disk can return in the same epoch.
    pub(crate) fn batch_to_compare(&mut self, config: &BrokerConfig, now: Instant) -> Option<BatchHeader> {
        if self.followed_at.is_some_and(|at| now.since(at) < config.quorum.fetch_timeout) {
            return None;
        }
        let read = self.log.last_committed_batch();
        read.inspect_err(|error| tracing::warn!("cannot compare the metadata log with the leader's: {error}")).ok()?
    }

    /// Checks that a leader's snapshot may replace this node's log.
    pub(crate) fn check_snapshot(&mut self, id: SnapshotId, bytes: &[u8]) -> Result<(), MetadataLogError> {
        let committed = self.log.committed();
        if id.end < committed.offset || id.epoch < committed.epoch {
            return Err(self.diverge());
        }
        let own = self.replay_until(committed.offset)?;
        if own.image().topics.is_empty() {
            return Ok(());
        }
        let read = ottla_metadata::snapshot::read_snapshot(id, bytes);
        let (leaders, _) = read.map_err(|error| MetadataLogError::Damaged(id.file_name().into(), error.to_string()))?;
        if are_related(own.image(), leaders.image()) { Ok(()) } else { Err(self.diverge()) }
    }

    /// Handles the response of a node that does not know our epoch. A deposed leader resigns soon, because no majority
    /// fetches from it. A leader that goes on belongs to another history.
    pub(crate) fn on_older_epoch(
        &mut self,
        config: &BrokerConfig,
        from: &Address,
        epoch_state: EpochState,
        now: Instant,
    ) {
        let is_at =
            |leader| [self.address_of(leader), self.reported_address(leader)].iter().flatten().any(|at| at == from);
        if self.log.committed().epoch <= epoch_state.epoch || !epoch_state.leader.is_some_and(is_at) {
            return;
        }
        let known = self.outdated_leader.filter(|known| known.epoch_state == epoch_state);
        let seen_for = known.map_or(Duration::ZERO, |known| known.seen_for + now.since(known.last_seen).min(GAP_MAX));
        self.outdated_leader = Some(OutdatedLeader { epoch_state, last_seen: now, seen_for });
        // A deposed leader leaves its epoch within one and a half fetch timeouts and two election timeouts.
        if (config.quorum.fetch_timeout + config.quorum.election_timeout) * 3 < seen_for {
            self.diverge();
        }
    }

    /// Stops this controller, because its leader lacks committed records. Returns the reason.
    pub(crate) fn diverge(&mut self) -> MetadataLogError {
        if let Err(error) = self.log.evidence.mark(evidence::DIVERGED) {
            tracing::error!("cannot mark the metadata log as diverged: {error}");
        }
        let error = MetadataLogError::Diverged(self.log.committed().offset);
        self.fail(&error.to_string());
        error
    }

    /// Explains once why a controller with a new log refuses its vote.
    pub(crate) fn explain_abstention(&mut self) {
        let awaited: Vec<i32> = self.quorum.awaited_voters(&self.log).iter().map(|voter| voter.0).collect();
        if !awaited.is_empty() && !std::mem::replace(&mut self.has_explained_abstention, true) {
            tracing::warn!(
                "this controller started with an empty disk in an existing cluster, and does not vote until the controllers \
                 {awaited:?} run, because only they may have the latest metadata; if their disks are lost too, start them \
                 with empty ones"
            );
        }
    }

    /// Refuses to cut committed records off.
    pub(crate) fn check_truncation(&mut self, end: Offset) -> Result<(), MetadataLogError> {
        if end < self.log.committed().offset { Err(self.diverge()) } else { Ok(()) }
    }
}

/// Returns whether two images share a random id: that of a topic, or that of a registered process. A running broker
/// registers with any leader, so its epoch must match too.
fn are_related(own: &Image, other: &Image) -> bool {
    let (brokers, controllers) = (&other.cluster.brokers, &other.cluster.controllers);
    own.topics.iter().any(|topic| other.topics.get(topic.id).is_some())
        || own.cluster.brokers.values().any(|own| {
            brokers.get(&own.id).is_some_and(|other| (own.incarnation, own.epoch) == (other.incarnation, other.epoch))
        })
        || own
            .cluster
            .controllers
            .values()
            .any(|own| controllers.get(&own.id).is_some_and(|other| own.incarnation == other.incarnation))
}
