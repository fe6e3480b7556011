//! Share sessions: the partitions that each member fetches from this broker. A session ends with its connection.
//!
//! One user may fill all the room while nobody else needs it. Another user then takes room from whoever has the most,
//! until their shares are equal.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use ottla_vocabulary::{PartitionIndex, Principal, TopicId};
use ottla_waiting::Tally;
use ottla_wire::ErrorCode;

/// The epoch of a request that opens a session.
pub const OPEN: i32 = 0;
/// The epoch of a request that closes one.
pub const CLOSE: i32 = -1;

/// The most partitions in one session, and in all of them. Sessions may name partitions that do not exist yet.
const PARTITIONS_MAX: usize = 20_000;
const ALL_PARTITIONS_MAX: usize = 1_000_000;

/// The memory of a session without its names, and that of one of its partitions while a fetch waits.
const SESSION_BYTES: usize = 1024;
const PARTITION_BYTES: usize = 300;

/// A partition as a share session names it.
pub type Place = (TopicId, PartitionIndex);

/// A connection: the address of the client, and the name of the listener.
pub type Connection = (SocketAddr, String);

/// A member of a share group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Member {
    /// The group's id.
    pub group: Arc<str>,
    /// The member's id.
    pub id: Arc<str>,
}

/// The sessions of one broker.
#[derive(Debug, Default)]
pub struct Sessions {
    sessions: BTreeMap<Member, Session>,
    partitions: usize,
    /// The memory of all sessions without their partitions.
    fixed_bytes: usize,
    bytes_max: Option<usize>,
    requests: u64,
    /// The members whose sessions have made room for another user's, until their locks are released.
    evicted: Vec<Member>,
}

#[derive(Debug)]
struct Session {
    connection: Connection,
    user: Principal,
    /// The epoch that the next request must have.
    epoch: i32,
    places: BTreeSet<Place>,
    fixed_bytes: usize,
    fetches: usize,
    latest_fetch: u64,
}

/// The partitions that a fetch reads.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Turn {
    /// All partitions of the session. Each fetch starts with another one, so that none starves.
    pub places: Vec<Place>,
    /// The partitions that this fetch added to the session.
    pub added: Vec<Place>,
    /// Identifies the fetch for [`Sessions::is_latest`].
    pub number: u64,
}

impl Sessions {
    /// Creates an empty set of sessions with a memory budget.
    pub fn new(bytes_max: usize) -> Sessions {
        Sessions { bytes_max: Some(bytes_max), ..Sessions::default() }
    }

    /// Opens a session without partitions, in place of the member's previous one. Call [`Sessions::update`] next.
    ///
    /// # Errors
    /// When there are `sessions_max` sessions of other members or memory is short, and the user has its share.
    pub fn open(
        &mut self,
        member: &Member,
        user: &Principal,
        connection: Connection,
        sessions_max: usize,
    ) -> Result<(), ErrorCode> {
        self.close(member);
        if sessions_max <= self.sessions.len() {
            self.evict(user, 1, 1, |_| 1)?;
        }
        let fixed_bytes = SESSION_BYTES + 2 * (member.group.len() + member.id.len());
        self.make_room(user, fixed_bytes)?;
        self.fixed_bytes += fixed_bytes;
        self.sessions.insert(
            member.clone(),
            Session {
                connection,
                user: user.clone(),
                epoch: 1,
                places: BTreeSet::new(),
                fixed_bytes,
                fetches: 0,
                latest_fetch: 0,
            },
        );
        Ok(())
    }

    /// Checks the epoch of a request in an open session, and moves to the next one.
    ///
    /// # Errors
    /// When there is no session, or the epoch is neither the expected one nor [`CLOSE`].
    pub fn advance(&mut self, member: &Member, epoch: i32) -> Result<(), ErrorCode> {
        if epoch == OPEN {
            return Err(ErrorCode::InvalidShareSessionEpoch);
        }
        let session = self.sessions.get_mut(member).ok_or(ErrorCode::ShareSessionNotFound)?;
        if epoch != CLOSE && epoch != session.epoch {
            return Err(ErrorCode::InvalidShareSessionEpoch);
        }
        session.epoch = session.epoch.checked_add(1).unwrap_or(1);
        Ok(())
    }

    /// Adds and removes the partitions that a fetch names.
    ///
    /// # Errors
    /// When there is no session, or there would be too many partitions.
    pub fn update(&mut self, member: &Member, named: &[Place], forgotten: &[Place]) -> Result<Turn, ErrorCode> {
        let session = self.sessions.get(member).ok_or(ErrorCode::ShareSessionNotFound)?;
        let mut added: Vec<Place> = named.iter().copied().filter(|place| !session.places.contains(place)).collect();
        if PARTITIONS_MAX < session.places.len() + added.len() {
            return Err(ErrorCode::ShareSessionLimitReached);
        }
        while let missing @ 1.. = (self.partitions + added.len()).saturating_sub(ALL_PARTITIONS_MAX) {
            let user = self.sessions[member].user.clone();
            self.evict(&user, added.len(), missing, |session| session.places.len())?;
        }
        self.make_room(&self.sessions[member].user.clone(), added.len() * PARTITION_BYTES)?;
        let session = self.sessions.get_mut(member).expect("only the sessions of other users are evicted");
        self.partitions -= session.places.len();
        session.places.extend(&added);
        for place in forgotten {
            session.places.remove(place);
        }
        added.retain(|place| session.places.contains(place));
        self.partitions += session.places.len();
        self.requests += 1;
        let mut places: Vec<Place> = session.places.iter().copied().collect();
        // The epoch would not do, because acknowledgements between the fetches advance it too.
        let first = session.fetches % places.len().max(1);
        places.rotate_left(first);
        (session.latest_fetch, session.fetches) = (self.requests, session.fetches.wrapping_add(1));
        Ok(Turn { places, added, number: self.requests })
    }

    /// Returns the members whose sessions were evicted since the last call. The caller releases their locks.
    pub fn take_evicted(&mut self) -> Vec<Member> {
        std::mem::take(&mut self.evicted)
    }

    /// Returns whether a fetch is the latest of an open session. Nobody is likely to read the response to any other.
    pub fn is_latest(&self, member: &Member, turn: u64) -> bool {
        self.sessions.get(member).is_some_and(|session| session.latest_fetch == turn)
    }

    /// Returns the topics of a session.
    pub fn topics(&self, member: &Member) -> BTreeSet<TopicId> {
        self.sessions.get(member).into_iter().flat_map(|session| &session.places).map(|(topic, _)| *topic).collect()
    }

    /// Ends a session.
    pub fn close(&mut self, member: &Member) {
        if let Some(session) = self.sessions.remove(member) {
            self.partitions -= session.places.len();
            self.fixed_bytes -= session.fixed_bytes;
        }
    }

    /// Ends the sessions that were opened over a connection, and returns their members.
    pub fn on_closed(&mut self, connection: &Connection) -> Vec<Member> {
        let ended = self.sessions.iter().filter(|(_, session)| session.connection == *connection);
        let ended: Vec<Member> = ended.map(|(member, _)| member.clone()).collect();
        ended.iter().for_each(|member| self.close(member));
        ended
    }

    /// Returns the number of sessions, and the number of their partitions.
    pub fn counts(&self) -> (usize, usize) {
        (self.sessions.len(), self.partitions)
    }

    /// Returns an estimate of the memory.
    pub fn bytes(&self) -> usize {
        self.fixed_bytes + self.partitions * PARTITION_BYTES
    }

    fn make_room(&mut self, user: &Principal, bytes: usize) -> Result<(), ErrorCode> {
        while let missing @ 1.. = (self.bytes() + bytes).saturating_sub(self.bytes_max.unwrap_or(usize::MAX)) {
            self.evict(user, bytes, missing, |session| session.fixed_bytes + session.places.len() * PARTITION_BYTES)?;
        }
        Ok(())
    }

    /// Ends a session of the [donor](Tally::donor) of a resource. Its largest session goes first, and among equal ones the
    /// one that has not fetched for the longest time.
    fn evict(
        &mut self,
        user: &Principal,
        wanted: usize,
        missing: usize,
        size: fn(&Session) -> usize,
    ) -> Result<(), ErrorCode> {
        let mut tally = Tally::default();
        self.sessions.values().for_each(|session| tally.add(&session.user, size(session)));
        let donor = tally.donor(&user, wanted, missing).copied();
        let candidates = self.sessions.iter().filter(|(_, session)| Some(&session.user) == donor);
        let largest = candidates.max_by_key(|(_, session)| (size(session), Reverse(session.latest_fetch)));
        let victim = largest.ok_or(ErrorCode::ShareSessionLimitReached)?.0.clone();
        self.close(&victim);
        self.evicted.push(victim);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sessions_stay_within_their_memory() {
        let mut sessions = Sessions::new(10_000);
        let connection: Connection = (([127, 0, 0, 1], 1).into(), String::new());
        let mut open = |user: &str, id: usize| {
            let member = Member { group: user.into(), id: id.to_string().into() };
            sessions.open(&member, &Principal::new("User", user), connection.clone(), 100).is_ok()
        };
        assert_eq!((0..100).filter(|id| open("eve", *id)).count(), 9);
        assert!(open("ann", 0));
        assert_eq!(sessions.on_closed(&connection).len(), 9);
        assert_eq!(sessions.bytes(), 0);
    }

    #[test]
    fn a_user_that_fills_all_sessions_with_partitions_makes_room_for_another() {
        let mut sessions = Sessions::default();
        let places: Vec<Place> =
            (0..PARTITIONS_MAX as i32).map(|index| (TopicId::default(), PartitionIndex(index))).collect();
        let mut fetch = |user: &str, id: usize, count: usize| {
            let member = Member { group: user.into(), id: id.to_string().into() };
            sessions.open(&member, &Principal::new("User", user), (([127, 0, 0, 1], 1).into(), String::new()), 100)?;
            sessions.update(&member, &places[..count], &[]).map(drop)
        };
        (0..ALL_PARTITIONS_MAX / PARTITIONS_MAX).for_each(|id| fetch("eve", id, PARTITIONS_MAX).unwrap());
        assert_eq!(fetch("eve", 99, 1), Err(ErrorCode::ShareSessionLimitReached));
        assert_eq!(fetch("ann", 0, 1), Ok(()));
        assert_eq!(sessions.take_evicted(), [Member { group: "eve".into(), id: "0".into() }]);
    }
}
