//! Counts the sessions of each user in all shards, so that one user cannot keep out the others.

use std::collections::BTreeMap;

use ottla_vocabulary::Principal;
use parking_lot::Mutex;

use super::Slot;

/// The sessions of consumers, by user. No other lock is taken while it is locked.
#[derive(Debug, Default)]
pub(super) struct Shares(Mutex<BTreeMap<Principal, Share>>);

#[derive(Debug, Default)]
struct Share {
    /// The number of partitions in each session.
    sessions: BTreeMap<i32, usize>,
    /// Their sum.
    places: usize,
}

/// The resource that a new session lacks.
#[derive(Clone, Copy, Debug)]
pub(super) enum Shortage {
    Slot,
    Places { wanted: usize, missing: usize },
}

impl Shares {
    /// Records the number of a session's partitions, which is 0 when it has ended.
    pub(super) fn set(&self, slot: &Slot, id: i32, places: usize) {
        if slot.kind.is_follower {
            return;
        }
        let mut shares = self.0.lock();
        let share = shares.entry(slot.owner.principal.clone()).or_default();
        let before = if places == 0 { share.sessions.remove(&id) } else { share.sessions.insert(id, places) };
        share.places = share.places + places - before.unwrap_or(0);
        if share.sessions.is_empty() {
            shares.remove(&slot.owner.principal);
        }
    }

    /// Chooses a session of the heaviest user, unless the two users would only change places and evict each other in turn.
    pub(super) fn choose(&self, principal: &Principal, shortage: Shortage) -> Option<i32> {
        let weight = |share: &Share| match shortage {
            Shortage::Slot => share.sessions.len(),
            Shortage::Places { .. } => share.places,
        };
        let lead_min = match shortage {
            Shortage::Slot => 2,
            Shortage::Places { wanted, missing } => wanted + missing,
        };
        let shares = self.0.lock();
        let heaviest = shares.values().max_by_key(|share| weight(share))?;
        let yields = shares.get(principal).map_or(0, weight) + lead_min <= weight(heaviest);
        heaviest.sessions.keys().next_back().copied().filter(|_| yields)
    }
}
