//! The invariants of a group: each partition has one owner, and only owners commit offsets.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::Instant;

use super::member::{Member, Protocol};
use super::{GroupTally, Partitions};
use crate::broken;
use crate::model::Kept;
use crate::random::Random;

/// How many former owners are remembered. The latest ones are the likeliest to be mistaken for the owner.
const STALE_MAX: usize = 8;

/// A member's right to commit offsets for a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Claim {
    pub(super) partition: i32,
    pub(super) member: String,
    pub(super) instance: Option<String>,
    /// The generation or member epoch.
    pub(super) epoch: i32,
}

/// The history of the partitions.
#[derive(Debug, Default)]
pub(super) struct Ownership {
    /// The last owner of each partition.
    last: BTreeMap<i32, (Claim, Protocol)>,
    /// The claims of former owners, whose partitions another member has taken since.
    stale: Vec<Claim>,
    /// The claims that members made before their epochs started over.
    rewound: Vec<Claim>,
    /// The last offset used. Each commit has a higher offset than all before it.
    offsets: i64,
    /// The partitions and offsets that owners have tried to commit.
    tried: BTreeSet<(i32, i64)>,
    acknowledged: BTreeMap<i32, i64>,
}

impl Ownership {
    /// Checks and records the partitions of a member that has just acted. `before` has those of its lease until then.
    pub(super) fn observe(
        &mut self,
        members: &[Member],
        index: usize,
        before: &Partitions,
        now: Instant,
        tally: &mut GroupTally,
    ) -> Kept {
        let member = &members[index];
        for partition in member.lease.partitions.difference(before).copied() {
            let mut others = members.iter().filter(|other| other.name != member.name);
            if let Some(other) = others.find(|other| other.lease.partitions.contains(&partition)) {
                broken!("partition {partition} was given to {member:?} while {other:?} owns it");
            }
            tracing::info!(ms = now.as_millis(), partition, ?member, "takes");
            match member.protocol {
                Protocol::Classic => tally.taken_by_classic += 1,
                Protocol::Consumer => tally.taken_by_consumer += 1,
            }
            let former = self.last.insert(partition, (member.claim(partition), member.protocol));
            if let Some((claim, protocol)) = former.filter(|(claim, _)| claim.member != member.id) {
                tally.migrated += u64::from(protocol != member.protocol);
                self.stale.insert(0, claim);
                self.stale.truncate(STALE_MAX);
            }
        }
        Ok(())
    }

    pub(super) fn any_stale(&self, random: &mut Random) -> Option<Claim> {
        self.stale.get(random.index(self.stale.len().max(1))).cloned()
    }

    /// Records that a classic member has rejoined with a lower epoch after its session expired.
    ///
    /// As in Kafka, the epochs start over when an empty group changes its protocol, and a consumer group admits a classic
    /// member under its old id.
    pub(super) fn rewind(&mut self, member: &str) {
        let claims = self.last.values().map(|(claim, _)| claim).chain(&self.stale);
        self.rewound.extend(claims.filter(|claim| claim.member == member).cloned());
    }

    /// Returns whether a member may have reached the epoch of its claim for the second time. No coordinator can tell
    /// such a claim from a current one.
    pub(super) fn may_be_reissued(&self, claim: &Claim, members: &[Member], now: Instant) -> bool {
        let Some(member) = members.iter().find(|member| member.id == claim.member) else { return false };
        // If all sessions have expired, the epochs may have started over although no response has shown it yet.
        let may_be_unaware = member.is_joining() && members.iter().all(|member| member.is_expired(now));
        may_be_unaware || (self.rewound.contains(claim) && member.claim(claim.partition) == *claim)
    }

    pub(super) fn next_offset(&mut self) -> i64 {
        self.offsets += 1;
        self.offsets
    }

    /// Returns the offset that the owner of a partition commits next.
    pub(super) fn try_commit(&mut self, partition: i32) -> i64 {
        let offset = self.next_offset();
        self.tried.insert((partition, offset));
        offset
    }

    pub(super) fn acknowledge(&mut self, partition: i32, offset: i64) {
        let known = self.acknowledged.entry(partition).or_default();
        *known = offset.max(*known);
    }

    /// Checks an offset returned by the coordinator; −1 means that there is none.
    pub(super) fn check_offset(&self, partition: i32, offset: i64) -> Kept {
        let acknowledged = self.acknowledged.get(&partition).copied().unwrap_or(-1);
        if offset < acknowledged {
            broken!("the offset of partition {partition} went back from {acknowledged} to {offset}");
        }
        if offset != -1 && !self.tried.contains(&(partition, offset)) {
            broken!("partition {partition} has offset {offset}, which none of its owners committed");
        }
        Ok(())
    }
}
