//! Sizes the [`Budget`] of a coordinator's state.
//!
//! Each loaded shard brings a share of the memory into the pool, and all shards draw on the sum. The rest is kept for the
//! shards that this broker may have to take over.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_config::memory::{LIMIT, PARTS, Part};
use ottla_peers::ClusterView;
use ottla_replicas::partition::Partition;
use ottla_vocabulary::{Instant, Principal};
use ottla_waiting::{Budget, Charge, Lease, LogLimit, Priority, Usage};

/// The number of shards that is assumed until the metadata shows their topic: Kafka's default.
const SHARDS_DEFAULT: usize = 50;

/// The memory that the shards of one kind of coordinator share.
#[derive(Debug)]
pub struct Pool {
    view: Arc<ClusterView>,
    part: Part,
    /// `None` without a memory limit.
    bytes_max: Option<u64>,
    /// The sum over all [`Share`]s.
    shares: Arc<Usage>,
    /// The least memory that was leased since the shares last changed. The pool had no chance to refuse it.
    inherited: Arc<AtomicU64>,
    /// The sum over all [`Lease`]s.
    leased: Arc<Usage>,
    budget: Budget,
    warnings: LogLimit<1>,
}

/// A shard's contribution to a pool.
#[derive(Debug)]
pub(crate) struct Share {
    bytes: u64,
    charge: Charge,
    inherited: Arc<AtomicU64>,
}

impl Pool {
    /// Creates a pool for a percentage of a part's budget.
    pub fn new(view: &Arc<ClusterView>, part: Part, percent: u64) -> Pool {
        let part_bytes = view.config().memory_budget(part);
        let leased = Arc::default();
        Pool {
            view: Arc::clone(view),
            part,
            bytes_max: if part_bytes < u64::MAX { Some(part_bytes / 100 * percent) } else { None },
            shares: Arc::default(),
            inherited: Arc::default(),
            budget: Budget::counting_in(&[Arc::clone(&leased), Arc::clone(view.usage(part))]),
            leased,
            warnings: LogLimit::default(),
        }
    }

    /// Returns an empty lease. Without a memory limit, users are not told apart.
    pub fn lease(&self, user: Option<&Principal>) -> Lease {
        self.budget.lease(if self.is_limited() { user } else { None })
    }

    /// Raises a lease to at least `bytes` if its user may have that much, and returns whether it may.
    pub fn grow(&self, lease: &mut Lease, bytes: usize, priority: Priority, now: Instant) -> bool {
        if bytes <= lease.bytes() {
            return true;
        }
        self.inherited.fetch_min(self.leased.bytes(), Ordering::Relaxed);
        let is_allowed = lease.try_grow(bytes, priority, |lease| self.free_bytes(lease));
        if !is_allowed {
            self.on_refused(lease.user(), now);
        }
        is_allowed
    }

    /// Returns how many more bytes the user of a lease may have at this priority.
    pub fn room(&self, lease: &Lease, priority: Priority) -> usize {
        priority.room(lease.user_bytes(), self.free_bytes(lease)) as usize
    }

    /// Returns whether the node has a memory limit.
    pub fn is_limited(&self) -> bool {
        self.bytes_max.is_some()
    }

    /// Returns whether this pool and the rest of its part together use more than the part's budget.
    pub fn is_part_exceeded(&self) -> bool {
        self.view.config().memory_budget(self.part) < self.view.usage(self.part).bytes()
    }

    /// Returns an empty charge for memory that counts in the metrics, but has no lease.
    pub(crate) fn charge(&self) -> Charge {
        self.view.usage(self.part).charge(0)
    }

    /// Returns an empty share.
    pub(crate) fn share(&self) -> Share {
        Share { bytes: 0, charge: self.shares.charge(0), inherited: Arc::clone(&self.inherited) }
    }

    /// Returns a shard's share of the budget, such that each of its replicas could lead all the shards that it hosts.
    pub(crate) fn share_bytes(&self, shard: &Partition) -> Option<u64> {
        let bytes_max = self.bytes_max?;
        let image = self.view.image();
        let most = image.topics.by_name(&shard.name.topic).and_then(|topic| {
            let hosted = |broker| topic.partitions.values().filter(|one| one.replicas.contains(broker)).count();
            topic.partition(shard.index())?.replicas.iter().map(hosted).max()
        });
        Some(bytes_max / most.unwrap_or(SHARDS_DEFAULT) as u64)
    }

    /// Counts a refusal, and logs some.
    pub(crate) fn on_refused(&self, user: Option<&Principal>, now: Instant) {
        self.view.usage(self.part).count_refusal();
        self.warnings.write(now, |omitted_before| {
            let part = PARTS[self.part as usize].1;
            tracing::warn!(
                principal = ?user.map(Principal::to_string).unwrap_or_default(),
                omitted_before,
                "refusing requests that need more memory for {part}, because the principal has used up its share; \
                 use fewer {part}, or raise the brokers' memory limit ({LIMIT})",
            );
        });
    }

    /// Returns the memory that is free for the user of a lease.
    fn free_bytes(&self, lease: &Lease) -> u64 {
        let Some(bytes_max) = self.bytes_max else { return u64::MAX };
        let usual = match self.shares.bytes() {
            0 => bytes_max, // a pool without shards
            // A broker that is still loading, or leads few shards, gets as much as one of three equal replicas.
            shares => shares.max(bytes_max / 3),
        };
        let leased = self.leased.bytes();
        let inherited = self.inherited.load(Ordering::Relaxed).min(leased);
        // Inherited state needs some room to keep working.
        let capacity = if inherited <= usual / 10 * 9 { usual } else { inherited + inherited / 4 };
        // Without this bound, a flood would gain that room again with every load.
        let user_max = (3 * usual).min(2 * bytes_max);
        capacity.saturating_sub(leased).min(user_max.saturating_sub(lease.user_bytes()))
    }
}

impl Share {
    /// Changes the size. Call it after the shard's state has been leased.
    pub(crate) fn resize(&mut self, bytes: u64) {
        if std::mem::replace(&mut self.bytes, bytes) != bytes {
            self.charge.resize(bytes);
            self.inherit();
        }
    }

    /// Treats all current leases of the pool as inherited.
    pub(crate) fn inherit(&self) {
        self.inherited.store(u64::MAX, Ordering::Relaxed);
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.resize(0);
    }
}
