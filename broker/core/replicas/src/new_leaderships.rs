//! Shortens the fetches of followers after this broker has begun to lead a partition.
//!
//! A follower can add a partition only to its next fetch, so a produce with acks=all would wait until the fetch in
//! flight expires. Ending that one fetch is not enough, because the follower may learn of the partition later than its
//! leader, and must open the log first.

use ottla_metadata::Delta;
use ottla_metadata::image::Partition as Described;
use ottla_vocabulary::{Duration, Instant, Offset};

use crate::replicas::Replicas;

/// How long fetches stay short. That normally covers a follower's metadata lag, opening its logs, and its backoff
/// after an error.
const PERIOD: Duration = Duration::from_secs(1);

/// The longest wait of a fetch during that period. A shorter one would cost more empty fetches.
const WAIT_MAX: Duration = Duration::from_millis(50);

impl Replicas {
    /// Notes the leader epochs that begin on this broker. Call it after the image is published, or the next fetch of a
    /// follower could still be refused.
    pub fn on_published(&self, delta: &Delta) {
        let own = self.env.node_id();
        let leads = |partition: &Described| partition.leader == Some(own) && 1 < partition.replicas.len();
        let created = delta.created.iter().flat_map(|topic| topic.partitions.values());
        let changed = delta.partitions.iter();
        let elected =
            changed.filter(|one| one.before.as_ref().is_none_or(|old| old.leader_epoch != one.now.leader_epoch));
        if created.chain(elected.map(|one| &one.now)).any(|partition| leads(partition)) {
            let now = self.env.now().instant;
            drop(self.last_elected.update_and_wake(|latest| *latest = Some(now)).1);
        }
    }

    /// Completes when a follower's fetch that arrived at `began` should be answered, even without records.
    pub async fn follower_should_refetch(&self, began: Instant) {
        self.last_elected.until(Offset::ZERO, |latest, _| latest.filter(|at| began < *at + PERIOD)).await;
        self.env.disks.runtime().sleep_until(began + WAIT_MAX).await;
    }
}
