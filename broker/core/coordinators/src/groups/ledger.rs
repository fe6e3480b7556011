//! Charges the memory of a shard's groups to the principals that created them.
//!
//! Growth is reserved before it happens. Everything else, such as expiry, is found by counting the groups again.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_replicas::partition::Partition;
use ottla_vocabulary::{Duration, GroupId, Instant, Principal};
use ottla_waiting::{Charge, Lease, Priority};
use ottla_wire::ErrorCode;

use super::GroupShard;
use crate::pool::{Pool, Share};

/// How long a group keeps memory that it no longer uses, so that members which restart find their room again.
const KEEP_TIME: Duration = Duration::from_secs(120);

/// The accounts of one shard. There are none without a memory limit.
#[derive(Debug)]
pub(super) struct Ledger {
    pool: Arc<Pool>,
    pub(super) share: Share,
    accounts: BTreeMap<GroupId, Box<Account>>,
    /// The total, if there are no accounts.
    unlimited: Charge,
    /// When unused memory is released next.
    pub(super) due: Option<Instant>,
}

/// A request that may make a group grow.
pub(super) struct Claim {
    pub(super) group: GroupId,
    pub(super) client: Option<Principal>,
    pub(super) priority: Priority,
    /// The growth that none of its records shows.
    pub(super) bytes: usize,
}

#[derive(Debug)]
struct Account {
    lease: Lease,
    counted_bytes: usize,
    /// The last count, plus all growth since.
    used_bytes: usize,
    release_at: Option<Instant>,
}

impl Account {
    fn count(&mut self, shard: &GroupShard, group: &GroupId) {
        self.counted_bytes = shard.bytes_of(group);
        self.used_bytes = self.counted_bytes;
    }
}

impl Ledger {
    pub(super) fn new(pool: &Arc<Pool>) -> Ledger {
        Ledger {
            pool: Arc::clone(pool),
            share: pool.share(),
            accounts: BTreeMap::new(),
            unlimited: pool.charge(),
            due: None,
        }
    }

    pub(super) fn is_limited(&self) -> bool {
        self.pool.is_limited()
    }

    pub(super) fn owner(&self, group: &GroupId) -> Option<&Principal> {
        self.accounts.get(group)?.lease.user()
    }

    pub(super) fn set_owner(&mut self, group: &GroupId, owner: &Principal) {
        if self.owner(group) != Some(owner) {
            let mut lease = self.pool.lease(Some(owner));
            let account = self.account(group);
            lease.resize(account.lease.bytes());
            account.lease = lease;
        }
    }

    /// Reserves memory for a request and `record_bytes` more. A group without an owner becomes the client's.
    pub(super) fn reserve(
        &mut self,
        shard: &GroupShard,
        claim: &Claim,
        record_bytes: usize,
        now: Instant,
    ) -> Result<(), ErrorCode> {
        if let Some(client) = claim.client.as_ref().filter(|_| self.owner(&claim.group).is_none()) {
            self.set_owner(&claim.group, client);
        }
        let growth = claim.bytes + record_bytes;
        if growth == 0 {
            return Ok(());
        }
        let pool = Arc::clone(&self.pool);
        let account = self.account(&claim.group);
        let wanted = account.used_bytes + growth;
        // A count visits the whole group. Unless memory is short, it waits until the estimate has risen by a sixteenth.
        let is_outdated = account.counted_bytes + account.counted_bytes / 16 < wanted;
        let is_short = pool.room(&account.lease, Priority::Creation) < growth;
        if account.lease.bytes() < wanted && (is_outdated || is_short) {
            account.count(shard, &claim.group);
        }
        if !pool.grow(&mut account.lease, account.used_bytes + growth, claim.priority, now) {
            // Unlike COORDINATOR_LOAD_IN_PROGRESS, Java retries this in SyncGroup too.
            return Err(ErrorCode::CoordinatorNotAvailable);
        }
        account.used_bytes += growth;
        if account.used_bytes == account.lease.bytes() {
            account.release_at = None;
        }
        Ok(())
    }

    /// Closes the account of a request that has left no group behind.
    pub(super) fn settle(&mut self, shard: &GroupShard, claim: Option<&Claim>) {
        if let Some(claim) = claim.filter(|claim| !shard.has_group(&claim.group)) {
            self.accounts.remove(&claim.group);
        }
    }

    /// Closes the accounts of deleted groups.
    pub(super) fn prune(&mut self, shard: &GroupShard) {
        self.accounts.retain(|group, _| shard.has_group(group));
    }

    /// Counts all groups, and updates the shard's share of the budget.
    pub(super) fn count(&mut self, shard: &GroupShard, partition: &Partition, now: Instant) {
        let Some(share_bytes) = self.pool.share_bytes(partition) else {
            return self.unlimited.resize(shard.group_ids().map(|group| shard.bytes_of(group) as u64).sum());
        };
        self.prune(shard);
        self.due = None;
        for group in shard.group_ids() {
            let account = self.account(group);
            account.count(shard, group);
            if account.lease.bytes() <= account.used_bytes || *account.release_at.get_or_insert(now + KEEP_TIME) <= now
            {
                account.lease.resize(account.used_bytes);
                account.release_at = None;
            }
            if account.release_at.is_some() {
                self.due = Some(now + KEEP_TIME);
            }
        }
        self.share.resize(share_bytes);
    }

    fn account(&mut self, group: &GroupId) -> &mut Account {
        let open =
            || Box::new(Account { lease: self.pool.lease(None), counted_bytes: 0, used_bytes: 0, release_at: None });
        self.accounts.entry(group.clone()).or_insert_with(open)
    }
}
