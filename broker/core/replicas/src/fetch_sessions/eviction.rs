//! Chooses the session to evict, by Kafka's rules or else from the heaviest user. A client that gets no session asks again
//! in every fetch, so a refusal must be cheap.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{Duration, Instant, Principal};
use ottla_waiting::Tally;

/// How long Kafka keeps an unused fetch session (`min.incremental.fetch.session.eviction.ms`).
const EVICTION: Duration = Duration::from_secs(120);

/// The claim of a session to its slot: whether it is a follower's, and its number of partitions.
type Rank = (bool, usize);

/// The sessions of one shard, in the orders in which they are evicted.
#[derive(Debug, Default)]
pub(super) struct Candidates {
    sessions: BTreeMap<i32, Candidate>,
    by_use: BTreeSet<(Instant, i32)>,
    by_rank: BTreeSet<(Rank, i32)>,
    /// Each session is in one of these two: by creation time until the eviction time has passed, and then by rank.
    young: BTreeSet<(Instant, i32)>,
    old: BTreeSet<(Rank, i32)>,
}

#[derive(Debug)]
struct Candidate {
    rank: Rank,
    created: Instant,
    used: Instant,
}

impl Candidates {
    pub(super) fn add(&mut self, id: i32, rank: Rank, now: Instant) {
        self.insert(id, Candidate { rank, created: now, used: now });
    }

    pub(super) fn on_used(&mut self, id: i32, now: Instant) {
        let Some(session) = self.sessions.get_mut(&id) else { return };
        self.by_use.remove(&(std::mem::replace(&mut session.used, now), id));
        self.by_use.insert((now, id));
    }

    pub(super) fn partitions(&self) -> usize {
        self.sessions.values().map(|session| session.rank.1).sum()
    }

    /// Sets a session's number of partitions, and returns the previous one.
    pub(super) fn resize(&mut self, id: i32, places: usize) -> Option<usize> {
        let Candidate { rank: (is_follower, before), created, used } = *self.sessions.get(&id)?;
        if before != places {
            self.remove(id);
            self.insert(id, Candidate { rank: (is_follower, places), created, used });
        }
        Some(before)
    }

    /// Removes a session, and returns its number of partitions.
    pub(super) fn remove(&mut self, id: i32) -> usize {
        let Some(Candidate { rank, created, used }) = self.sessions.remove(&id) else { return 0 };
        self.by_use.remove(&(used, id));
        self.by_rank.remove(&(rank, id));
        self.young.remove(&(created, id));
        self.old.remove(&(rank, id));
        rank.1
    }

    /// Chooses the session that yields to a new one. One that has been idle for the eviction time yields to any session,
    /// and one that is that old yields to a larger one. A consumer's session always yields to a follower's, and an active
    /// follower's never to a consumer's.
    pub(super) fn choose(&mut self, now: Instant, rank @ (is_follower, _): Rank) -> Option<i32> {
        let expired = |times: &BTreeSet<(Instant, i32)>| {
            times.first().filter(|(at, _)| EVICTION < now.since(*at)).map(|(_, id)| *id)
        };
        while let Some(id) = expired(&self.young) {
            self.young.pop_first();
            self.old.insert((self.sessions[&id].rank, id));
        }
        let consumer = self.by_rank.first().filter(|((is_of_follower, _), _)| is_follower && !is_of_follower);
        let lesser = consumer.or(self.old.first().filter(|(least, _)| *least < rank));
        expired(&self.by_use).or(lesser.map(|(_, id)| *id))
    }

    fn insert(&mut self, id: i32, session: Candidate) {
        self.by_use.insert((session.used, id));
        self.by_rank.insert((session.rank, id));
        self.young.insert((session.created, id));
        self.sessions.insert(id, session);
    }
}

/// The sessions of consumers in all shards, by user.
#[derive(Debug, Default)]
pub(super) struct Consumers {
    ids: BTreeSet<(Principal, i32)>,
    slots: Tally<Principal>,
    places: Tally<Principal>,
}

impl Consumers {
    /// Changes a session's number of places, which is 0 before it begins and after it ends.
    pub(super) fn resize(&mut self, user: &Principal, id: i32, before: usize, after: usize) {
        self.places.replace(user.clone(), before, after);
        self.slots.replace(user.clone(), before.min(1), after.min(1));
        if after == 0 {
            self.ids.remove(&(user.clone(), id));
        } else {
            self.ids.insert((user.clone(), id));
        }
    }

    /// Chooses another user's session that yields to a new one. If no places are missing, the new one lacks a slot.
    pub(super) fn choose(&self, user: &Principal, places: usize, missing: usize) -> Option<i32> {
        let donor =
            if missing == 0 { self.slots.donor(user, 1, 1)? } else { self.places.donor(user, places, missing)? };
        self.ids.range(..=(donor.clone(), i32::MAX)).next_back().map(|(_, id)| *id)
    }
}
