//! Divides a memory budget among principals, for state that cannot be evicted.
//!
//! A principal may hold a multiple of what remains free. So the heaviest one is refused first, and always leaves room for
//! lighter ones. Each loaded shard brings a share of the budget into the pool, and all shards draw on the sum. The rest is
//! kept for the shards that this broker may have to take over.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_config::memory::{LIMIT, PARTS, Part};
use ottla_groups::memory::Need;
use ottla_peers::ClusterView;
use ottla_replicas::partition::Partition;
use ottla_vocabulary::{Duration, Instant, Principal};
use ottla_waiting::{Charge, Lock, Usage, ranks};

/// The pause between warnings. Refused clients retry several times a second.
const WARNING_INTERVAL: Duration = Duration::from_secs(30);

/// The number of shards that is assumed until the metadata shows their topic: Kafka's default.
const SHARDS_DEFAULT: usize = 50;

/// A budget, and the memory that each principal holds of it.
#[derive(Debug)]
pub struct Pool {
    view: Arc<ClusterView>,
    part: Part,
    /// `None` without a memory limit.
    budget: Option<u64>,
    /// The sum over all [`Share`]s.
    shares: Arc<Usage>,
    /// The least memory that was leased since the shares last changed. The pool had no chance to refuse it.
    inherited: Arc<AtomicU64>,
    /// The sums over all [`Lease`]s, and over those of each owner.
    leased: Arc<Usage>,
    owners: Lock<BTreeMap<Option<Principal>, Arc<Usage>>>,
    warning_due: Lock<Instant>,
}

/// A shard's contribution to a pool.
#[derive(Debug)]
pub(crate) struct Share {
    bytes: u64,
    charge: Charge,
    inherited: Arc<AtomicU64>,
}

/// Memory that a principal holds until this is dropped.
#[derive(Debug)]
pub struct Lease {
    owner: Option<Principal>,
    owned: Arc<Usage>,
    bytes: usize,
    /// The charges to the owner, the pool and the part.
    charges: [Charge; 3],
}

impl Pool {
    /// Creates a pool for a percentage of a part's budget.
    pub fn new(view: &Arc<ClusterView>, part: Part, percent: u64) -> Pool {
        let budget = view.config().memory_budget(part);
        Pool {
            view: Arc::clone(view),
            part,
            budget: (budget < u64::MAX).then(|| budget / 100 * percent),
            shares: Arc::default(),
            inherited: Arc::default(),
            leased: Arc::default(),
            owners: Lock::new(ranks::PUBLISHED_STATE, BTreeMap::new()),
            warning_due: Lock::new(ranks::PUBLISHED_STATE, Instant::default()),
        }
    }

    /// Returns an empty lease. `None` stands for all unknown owners.
    pub fn lease(&self, owner: Option<&Principal>) -> Lease {
        let find = |owners: &mut BTreeMap<Option<Principal>, Arc<Usage>>| {
            let owner = owner.cloned();
            if !owners.contains_key(&owner) {
                owners.retain(|_, owned| 1 < Arc::strong_count(owned));
            }
            // All leases of an owner share one copy of its name.
            let entry = owners.entry(owner);
            (entry.key().clone(), Arc::clone(entry.or_default()))
        };
        let (owner, owned) = if self.is_limited() { self.owners.with(find) } else { (None, Arc::default()) };
        let charges = [owned.charge(0), self.leased.charge(0), self.charge()];
        Lease { owner, owned, bytes: 0, charges }
    }

    /// Raises a lease to at least `bytes` if its owner may hold that much, and returns whether it may.
    pub fn grow(&self, lease: &mut Lease, bytes: usize, need: Need, now: Instant) -> bool {
        let before = lease.bytes;
        if bytes <= before {
            return true;
        }
        self.inherited.fetch_min(self.leased.bytes(), Ordering::Relaxed);
        // Charging first keeps two threads from taking the same room.
        lease.resize(bytes);
        let is_allowed = self.room(lease, need).is_some();
        if !is_allowed {
            lease.resize(before);
            self.on_refused(lease.owner(), now);
        }
        is_allowed
    }

    /// Returns how many more bytes the owner of a lease may hold for a need, or `None` if it holds too many.
    pub fn room(&self, lease: &Lease, need: Need) -> Option<usize> {
        let Some(budget) = self.budget else { return Some(usize::MAX) };
        // A sole principal gets 67, 86 and 96 percent.
        let multiple = match need {
            Need::Creation => 2,
            Need::Growth => 6,
            Need::Upkeep => 24,
        };
        let owned = lease.owned.bytes();
        let surplus = self.free_bytes(budget, owned).saturating_mul(multiple).checked_sub(owned)?;
        Some((surplus / (multiple + 1)) as usize)
    }

    /// Returns whether the node has a memory limit.
    pub fn is_limited(&self) -> bool {
        self.budget.is_some()
    }

    /// Returns whether this pool and the rest of its part together hold more than the part's budget.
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
        let budget = self.budget?;
        let image = self.view.image();
        let most = image.topics.by_name(&shard.name.topic).and_then(|topic| {
            let hosted = |broker| topic.partitions.values().filter(|one| one.replicas.contains(broker)).count();
            topic.partition(shard.index())?.replicas.iter().map(hosted).max()
        });
        Some(budget / most.unwrap_or(SHARDS_DEFAULT) as u64)
    }

    /// Counts a refusal, and logs some.
    pub(crate) fn on_refused(&self, owner: Option<&Principal>, now: Instant) {
        self.view.usage(self.part).count_refusal();
        if self.warning_due.with(|due| (*due <= now).then(|| *due = now + WARNING_INTERVAL)).is_some() {
            let part = PARTS[self.part as usize].1;
            tracing::warn!(
                principal = ?owner.map(Principal::to_string).unwrap_or_default(),
                "refusing requests that need more memory for {part}, because the principal has used up its share; \
                 use fewer {part}, or raise the brokers' memory limit ({LIMIT})",
            );
        }
    }

    /// Returns the free memory for a principal that holds `owned` bytes.
    fn free_bytes(&self, budget: u64, owned: u64) -> u64 {
        let usual = match self.shares.bytes() {
            0 => budget, // a pool without shards
            // A broker that is still loading, or leads few shards, gets as much as one of three equal replicas.
            shares => shares.max(budget / 3),
        };
        let leased = self.leased.bytes();
        let inherited = self.inherited.load(Ordering::Relaxed).min(leased);
        // Inherited state needs some room to keep working.
        let capacity = if inherited <= usual / 10 * 9 { usual } else { inherited + inherited / 4 };
        // Without this bound, a flood would gain that room again with every load.
        let owned_max = (3 * usual).min(2 * budget);
        capacity.saturating_sub(leased).min(owned_max.saturating_sub(owned))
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

impl Lease {
    /// Changes the size unconditionally.
    pub fn resize(&mut self, bytes: usize) {
        self.bytes = bytes;
        self.charges.iter_mut().for_each(|charge| charge.resize(bytes as u64));
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn owner(&self) -> Option<&Principal> {
        self.owner.as_ref()
    }
}
