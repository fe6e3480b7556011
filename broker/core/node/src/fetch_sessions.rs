//! The fetch sessions between requests, within Kafka's rules of who gives way when there are too many.
//!
//! A request takes its session out and puts it back when it ends, however it ends, so no session is locked while a disk is
//! read.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use ottla_commit_log::Files;
use ottla_vocabulary::{Duration, Instant, Map, NodeId, Offset, Principal, TopicId};
use ottla_waiting::Lock;
use ottla_wire::ErrorCode;

use crate::fetch_session::Session;
pub use crate::fetch_session::{Limits, PartitionAnswer, Progress};
use crate::partition::{PartitionRequest, Place, TopicKey};
use crate::ranks;
use crate::replicas::Replicas;

/// Kafka's `max.incremental.fetch.session.cache.slots` has its own bound for what a slot may hold; without one, a client
/// could keep its largest frame in each of a thousand slots. Past this sum, clients are served without a session.
const PLACES_MAX: usize = 500_000;

/// How long Kafka keeps a fetch session that nobody uses (`min.incremental.fetch.session.eviction.ms`).
const EVICTION: Duration = Duration::from_secs(120);

/// Which session a request continues, by its two fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionFields {
    /// The session's id.
    pub id: i32,
    /// The number of the request in the session: 0 begins one, −1 ends it.
    pub epoch: i32,
}

impl SessionFields {
    /// Returns true if the request asks for a new session.
    pub fn is_initial(self) -> bool {
        self.epoch == INITIAL_EPOCH
    }
}

/// The properties that a session gets from its first request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionKind {
    /// Whether topics are named by their ids. Later requests must do the same.
    pub by_id: bool,
    /// True if an authorized follower creates the session. Ignored in later requests.
    pub is_follower: bool,
}

/// The client that a session belongs to. A session remembers which partitions its owner may read, and its id is easy to guess, so
/// it does not exist for anybody else.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owner {
    /// The client's principal.
    pub principal: Principal,
    /// The client's address.
    pub host: IpAddr,
    /// Whether the client uses a listener between nodes, where it may have more rights.
    pub is_between_nodes: bool,
    /// The node ids in the client's certificate.
    pub node_ids: Arc<[NodeId]>,
}

const FINAL_EPOCH: i32 = -1;
const INITIAL_EPOCH: i32 = 0;

/// A session while a request has it. It goes back when this is dropped.
#[derive(Debug)]
pub struct BorrowedSession<F: Files> {
    sessions: Arc<FetchSessions<F>>,
    /// The session's id; 0 for one that ends with this request.
    pub id: i32,
    /// Only what changed is answered.
    is_incremental: bool,
    is_waiting: bool,
    session: Session<F>,
}

impl<F: Files> BorrowedSession<F> {
    /// Whether the session names no partition.
    pub fn is_empty(&self) -> bool {
        self.session.weight() == 0
    }

    /// Reads the partitions that may have something new. `resolve` finds the topic of a partition for whoever asks; what it
    /// finds is kept until the end of the metadata changes. `near` are the nodes near a consumer, if that matters.
    pub fn read(
        &mut self,
        replicas: &Replicas<F>,
        metadata_end: Offset,
        limits: Limits,
        near: &[NodeId],
        resolve: impl Fn(&Place) -> Result<TopicId, ErrorCode>,
    ) -> Progress {
        let find = |place: &Place| replicas.get(resolve(place)?, place.partition);
        self.session.look_up(metadata_end, find);
        let is_throttled =
            limits.follower.is_some() && replicas.throttles.leader.is_exceeded(replicas.disks.runtime().now().instant);
        self.session.read(&replicas.disks, limits, near, is_throttled, find)
    }

    /// Completes when one of the partitions may have something new. The request counts as waiting from now on.
    pub fn changed(&mut self) -> impl Future<Output = ()> + Send + use<F> {
        if !std::mem::replace(&mut self.is_waiting, true) {
            self.sessions.waiting.fetch_add(1, Ordering::Relaxed);
        }
        self.session.changed()
    }

    /// Gives up what was read, because the client is throttled. A session that this request would have begun ends: its client
    /// never gets the first, full answer.
    pub fn withhold(&mut self) {
        self.session.withhold();
        if !self.is_incremental {
            let id = std::mem::take(&mut self.id);
            drop(self.sessions.table.with(|table| table.end(id)));
        }
    }

    /// The answer: all partitions, or in a session that goes on those with news. The client knows it from then on.
    pub fn answer(&mut self, replicas: &Replicas<F>) -> Vec<PartitionAnswer<F>> {
        self.session.answer(self.is_incremental, replicas)
    }
}

impl<F: Files> Drop for BorrowedSession<F> {
    fn drop(&mut self) {
        if self.is_waiting {
            self.sessions.waiting.fetch_sub(1, Ordering::Relaxed);
        }
        let session = std::mem::replace(&mut self.session, Session::new(Vec::new()));
        let unplaced = self.sessions.table.with(|table| match table.slots.get_mut(&self.id) {
            Some(slot) => slot.session.replace(session),
            None => Some(session),
        });
        drop(unplaced); // which ends its registrations, and so takes other locks
    }
}

/// All sessions of a broker.
#[derive(Debug)]
pub struct FetchSessions<F: Files> {
    table: Lock<Table<F>>,
    /// Fetches that wait now. Futures cannot be listed, so they are counted.
    waiting: AtomicUsize,
}

#[derive(Debug)]
struct Table<F: Files> {
    slots: Map<i32, Slot<F>>,
    slots_max: usize,
    places_max: usize,
    places: usize,
    next_id: i32,
    evicted: u64,
}

#[derive(Debug)]
struct Slot<F: Files> {
    owner: Owner,
    kind: SessionKind,
    epoch: i32,
    created: Instant,
    used: Instant,
    places: usize,
    /// Absent while a request has it.
    session: Option<Session<F>>,
}

impl<F: Files> FetchSessions<F> {
    /// `first_id` is random, so that a session of before a restart is not taken for one of after it.
    pub(crate) fn new(slots_max: usize, first_id: i32) -> FetchSessions<F> {
        let table = Table {
            slots: Map::default(),
            slots_max,
            places_max: PLACES_MAX,
            places: 0,
            next_id: first_id.max(1),
            evicted: 0,
        };
        FetchSessions { table: Lock::new(ranks::TABLE, table), waiting: AtomicUsize::new(0) }
    }

    /// Number of fetches that wait now.
    pub(crate) fn waiting(&self) -> usize {
        self.waiting.load(Ordering::Relaxed)
    }

    /// How many sessions there are, how many partitions they hold, and how many gave way.
    pub(crate) fn measure(&self) -> (usize, usize, u64) {
        self.table.with(|table| (table.slots.len(), table.places, table.evicted))
    }

    /// Makes a session authorize its partitions again at the next read, and returns their topics. This is for rights that change
    /// without a change of the metadata.
    pub fn forget_rights(&self, owner: &Owner, id: i32) -> Vec<TopicKey> {
        self.table.with(|table| Some(table.slot(owner, id)?.session.as_mut()?.forget_rights())).unwrap_or_default()
    }

    /// Begins or continues a session: adds the partitions that are asked for, and removes the forgotten ones.
    ///
    /// # Errors
    /// When there is no such session, or the request is not the next one in it.
    pub fn begin(
        self: &Arc<Self>,
        now: Instant,
        owner: &Owner,
        fields: SessionFields,
        kind: SessionKind,
        asked: Vec<PartitionRequest>,
        forgotten: &[Place],
    ) -> Result<BorrowedSession<F>, ErrorCode> {
        let borrowed = |id, is_incremental, session| {
            let sessions = Arc::clone(self);
            BorrowedSession { sessions, id, is_incremental, is_waiting: false, session }
        };
        if matches!(fields.epoch, FINAL_EPOCH | INITIAL_EPOCH) {
            let session = Session::new(asked);
            let (ended, id) = self.table.with(|table| {
                let ended = if table.slot(owner, fields.id).is_some() { table.end(fields.id) } else { None };
                let places = session.weight();
                (ended, if fields.is_initial() { table.create(now, owner, kind, places) } else { (Vec::new(), 0) })
            });
            drop(ended);
            let (evicted, id) = id;
            drop(evicted);
            return Ok(borrowed(id, false, session));
        }
        let mut session = self.table.with(|table| table.take(now, owner, fields, kind.by_id))?;
        asked.into_iter().for_each(|asked| session.put(asked));
        forgotten.iter().for_each(|place| session.remove(place));
        let is_kept = self.table.with(|table| table.resize(fields.id, session.weight()));
        match is_kept {
            Resized::Kept => Ok(borrowed(fields.id, true, session)),
            Resized::Empty => Ok(borrowed(0, false, session)),
            // The client begins anew and is then served without a session, if there is still no room.
            Resized::TooLarge => Err(ErrorCode::FetchSessionIdNotFound),
        }
    }
}

/// What became of a session whose size changed.
enum Resized {
    Kept,
    Empty,
    TooLarge,
}

impl<F: Files> Table<F> {
    fn slot(&mut self, owner: &Owner, id: i32) -> Option<&mut Slot<F>> {
        self.slots.get_mut(&id).filter(|slot| slot.owner == *owner)
    }

    fn take(
        &mut self,
        now: Instant,
        owner: &Owner,
        fields: SessionFields,
        by_id: bool,
    ) -> Result<Session<F>, ErrorCode> {
        let slot = self.slot(owner, fields.id).ok_or(ErrorCode::FetchSessionIdNotFound)?;
        if slot.epoch != fields.epoch {
            return Err(ErrorCode::InvalidFetchSessionEpoch);
        }
        if slot.kind.by_id != by_id {
            return Err(ErrorCode::FetchSessionTopicIdError);
        }
        // A client has one request of a session at a time; another is as lost as one of a wrong epoch.
        let session = slot.session.take().ok_or(ErrorCode::InvalidFetchSessionEpoch)?;
        slot.used = now;
        slot.epoch = if slot.epoch == i32::MAX { 1 } else { slot.epoch + 1 };
        Ok(session)
    }

    fn resize(&mut self, id: i32, places: usize) -> Resized {
        let Some(slot) = self.slots.get_mut(&id) else { return Resized::Empty };
        let before = std::mem::replace(&mut slot.places, places);
        self.places = self.places - before + places;
        if before < places && self.places_max < self.places {
            self.end(id);
            self.evicted += 1;
            return Resized::TooLarge;
        }
        if places == 0 {
            self.end(id);
            return Resized::Empty;
        }
        Resized::Kept
    }

    /// A place for a new session, and the sessions that gave way to it. The id is 0 when there is no place.
    fn create(&mut self, now: Instant, owner: &Owner, kind: SessionKind, places: usize) -> (Vec<Session<F>>, i32) {
        let mut evicted = Vec::new();
        if places == 0 || self.slots_max == 0 || self.places_max < places {
            return (evicted, 0);
        }
        while self.slots_max <= self.slots.len() || self.places_max < self.places + places {
            let Some(id) = self.who_gives_way(now, kind.is_follower, places) else { return (evicted, 0) };
            evicted.extend(self.end(id));
            self.evicted += 1;
        }
        let id = self.draw_id();
        self.places += places;
        self.slots
            .insert(id, Slot { owner: owner.clone(), kind, epoch: 1, created: now, used: now, places, session: None });
        (evicted, id)
    }

    /// No id is used again soon: the client of a session that gave way must not take another's for its own.
    fn draw_id(&mut self) -> i32 {
        loop {
            let id = self.next_id;
            self.next_id = if id == i32::MAX { 1 } else { id + 1 };
            if !self.slots.contains_key(&id) {
                return id;
            }
        }
    }

    /// Kafka's rules: one that was not used for the eviction time gives way to any; one that has lived that long gives
    /// way to a larger one. A consumer's always gives way to a follower's, and a follower's that is in use never to a consumer's.
    fn who_gives_way(&self, now: Instant, is_follower: bool, places: usize) -> Option<i32> {
        let unused = self.slots.iter().min_by_key(|(id, slot)| (slot.used, **id));
        let unused = unused.filter(|(_, slot)| EVICTION < now.since(slot.used));
        let rank = |slot: &Slot<F>| (slot.kind.is_follower, slot.places);
        let may_go = |slot: &Slot<F>| EVICTION < now.since(slot.created) || (is_follower && !slot.kind.is_follower);
        let lesser = || {
            let candidates = self.slots.iter().filter(|(_, slot)| may_go(slot));
            let least = candidates.min_by_key(|(id, slot)| (rank(slot), **id));
            least.filter(|(_, slot)| rank(slot) < (is_follower, places))
        };
        unused.or_else(lesser).map(|(id, _)| *id)
    }

    fn end(&mut self, id: i32) -> Option<Session<F>> {
        let slot = self.slots.remove(&id)?;
        self.places -= slot.places;
        slot.session
    }
}

#[cfg(test)]
mod tests;
