//! Share sessions: the partitions that each member fetches from this broker. A session ends with its connection.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use ottla_vocabulary::{PartitionIndex, TopicId};
use ottla_wire::ErrorCode;

/// The epoch of a request that opens a session.
pub const OPEN: i32 = 0;
/// The epoch of a request that closes one.
pub const CLOSE: i32 = -1;

/// The most partitions in one session, and in all of them. Sessions may name partitions that do not exist yet.
const PARTITIONS_MAX: usize = 20_000;
const ALL_PARTITIONS_MAX: usize = 1_000_000;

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
    requests: u64,
}

#[derive(Debug)]
struct Session {
    connection: Connection,
    /// The epoch that the next request must have.
    epoch: i32,
    places: BTreeSet<Place>,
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
    /// Opens a session without partitions, in place of the member's previous one. Call [`Sessions::update`] next.
    ///
    /// # Errors
    /// When there are `sessions_max` sessions of other members.
    pub fn open(&mut self, member: &Member, connection: Connection, sessions_max: usize) -> Result<(), ErrorCode> {
        self.close(member);
        if sessions_max <= self.sessions.len() {
            return Err(ErrorCode::ShareSessionLimitReached);
        }
        self.sessions.insert(
            member.clone(),
            Session { connection, epoch: 1, places: BTreeSet::new(), fetches: 0, latest_fetch: 0 },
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
        let session = self.sessions.get_mut(member).ok_or(ErrorCode::ShareSessionNotFound)?;
        let mut added: Vec<Place> = named.iter().copied().filter(|place| !session.places.contains(place)).collect();
        if PARTITIONS_MAX < session.places.len() + added.len() || ALL_PARTITIONS_MAX < self.partitions + added.len() {
            return Err(ErrorCode::ShareSessionLimitReached);
        }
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
        self.partitions -= self.sessions.remove(member).map_or(0, |session| session.places.len());
    }

    /// Ends the sessions that were opened over a connection, and returns their members.
    pub fn on_closed(&mut self, connection: &Connection) -> Vec<Member> {
        let ended = self.sessions.extract_if(.., |_, session| session.connection == *connection);
        ended.inspect(|(_, session)| self.partitions -= session.places.len()).map(|(member, _)| member).collect()
    }

    /// Returns the number of sessions, and the number of their partitions.
    pub fn counts(&self) -> (usize, usize) {
        (self.sessions.len(), self.partitions)
    }
}
