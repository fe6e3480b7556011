//! The cache of fetch sessions, with Kafka's eviction rules.
//!
//! A request takes its session out of the cache and returns it when it ends for any reason, so no session is locked
//! during a disk read. As in Kafka, the cache has several shards, and a new session competes only within one.

mod eviction;
mod kept;

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use ottla_vocabulary::{Instant, Map, NodeId, Offset, Principal, TopicId};
use ottla_waiting::{Charge, Lock, Usage, ranks};
use ottla_wire::ErrorCode;
use parking_lot::Mutex;

use self::eviction::{Candidates, Consumers};
pub use self::kept::LastFetch;
use self::kept::LastFetches;
use crate::fetch_session::Session;
pub use crate::fetch_session::{Limits, PartitionAnswer, Progress};
use crate::partition::{PartitionRequest, Place, TopicKey};
use crate::replicas::Replicas;

/// A cache gets a shard for each of these many slots. Smaller shards would refuse sessions while others have room.
const SHARD_SLOTS_MIN: usize = 125;
const SHARDS_MAX: usize = 64;

/// The memory of a partition in a session between two fetches.
const PLACE_BYTES: u64 = 400;
/// A session itself takes as much memory as this many partitions.
const SESSION_PLACES: usize = 5;
/// The places of all sessions, whatever the budget.
const PLACES_MAX: usize = 500_000;
/// Followers' sessions may exceed the budget by this factor. Without a session, each of their fetches would take more.
const FOLLOWERS_FACTOR: usize = 3;

/// The fields of a request that identify its session.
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

    /// Returns true if the request continues a session.
    pub fn is_incremental(self) -> bool {
        !matches!(self.epoch, FINAL_EPOCH | INITIAL_EPOCH)
    }

    /// Returns true if the request neither has a session nor asks for one.
    pub fn is_sessionless(self) -> bool {
        self.id == 0 && self.epoch == FINAL_EPOCH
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

/// The client that a session belongs to. A session caches authorization results and its id is easy to guess, so it is
/// invisible to other clients.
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

/// A session in use by a request. Dropping it returns it to the cache.
#[derive(Debug)]
pub struct BorrowedSession {
    sessions: Arc<FetchSessions>,
    /// The session's id; 0 for one that ends with this request.
    pub id: i32,
    /// The response contains only changed partitions.
    is_incremental: bool,
    /// Counts the request among the waiting ones.
    waiting: Option<Arc<()>>,
    session: Session,
    /// The connection that keeps a session without an id.
    keeper: Option<Arc<LastFetch>>,
}

impl BorrowedSession {
    /// Returns whether the session has no partitions.
    pub fn is_empty(&self) -> bool {
        self.session.weight() == 0
    }

    /// Returns the request for a partition, which an earlier fetch of the session may have made.
    pub fn asked(&self, place: &Place) -> Option<&PartitionRequest> {
        self.session.asked(place)
    }

    /// Reads the partitions that may have new data. `resolve` looks up and authorizes a topic; its results are cached
    /// until `metadata_end` changes. `near` lists the nodes near a consumer, if replica selection applies.
    pub fn read(
        &mut self,
        replicas: &Replicas,
        metadata_end: Offset,
        limits: Limits,
        near: &[NodeId],
        resolve: impl Fn(&Place) -> Result<TopicId, ErrorCode>,
    ) -> Progress {
        let find = |place: &Place| replicas.get(resolve(place)?, place.partition);
        self.session.look_up(metadata_end, find);
        self.session.read(replicas, limits, near, find)
    }

    /// Makes the next read look up and authorize the partitions that the request lists.
    pub fn forget_lookups(&mut self) {
        self.session.forget_lookups();
    }

    /// Completes when another read may end the fetch, given the progress of the last one. The request counts as waiting
    /// from now on.
    pub async fn changed(&mut self, replicas: &Replicas, limits: Limits, mut progress: Progress) {
        self.waiting.get_or_insert_with(|| Arc::clone(&self.sessions.waiting));
        loop {
            self.session.changed().await;
            if !self.session.gather(replicas, limits, &mut progress) {
                return;
            }
        }
    }

    /// Discards the read results, because the client is throttled. A session created by this request is closed, because
    /// its client never gets the initial full response.
    pub fn withhold(&mut self) {
        self.session.withhold();
        if !self.is_incremental {
            let id = std::mem::take(&mut self.id);
            drop(self.sessions.shard(id).with(|table| table.end(id)));
        }
    }

    /// Builds the response, with all partitions or only the changed ones, and records it as sent.
    pub fn answer(&mut self, replicas: &Replicas) -> Vec<PartitionAnswer> {
        self.session.answer(self.is_incremental, replicas)
    }
}

impl Drop for BorrowedSession {
    fn drop(&mut self) {
        if self.id == 0 && self.keeper.is_none() {
            return;
        }
        let session = std::mem::take(&mut self.session);
        if let Some(keeper) = &self.keeper {
            self.sessions.last_fetches.keep(keeper, session);
            return;
        }
        let unplaced = self.sessions.shard(self.id).with(|table| match table.slots.get_mut(&self.id) {
            Some(slot) => slot.session.replace(session),
            None => Some(session),
        });
        drop(unplaced); // outside the table's lock, because removing its watches takes others
    }
}

/// All sessions of a broker.
#[derive(Debug)]
pub struct FetchSessions {
    /// A session's id selects its shard. Their number is a power of two, so that this holds when ids wrap around.
    shards: Vec<Lock<Table>>,
    /// The number of requests for a new session, which go to the shards in turn.
    requested: AtomicUsize,
    /// Each waiting fetch has a clone. They are futures, which cannot be enumerated.
    waiting: Arc<()>,
    last_fetches: LastFetches,
}

#[derive(Debug)]
struct Table {
    slots: Map<i32, Slot>,
    slots_max: usize,
    places_max: usize,
    /// The [`places_for`] the sessions of all shards.
    places: Arc<AtomicUsize>,
    /// No other lock is taken while it is locked.
    consumers: Arc<Mutex<Consumers>>,
    usage: Arc<Usage>,
    next_id: i32,
    id_step: i32,
    candidates: Candidates,
    evicted: u64,
}

#[derive(Debug)]
struct Slot {
    owner: Owner,
    kind: SessionKind,
    epoch: i32,
    /// `None` while a request is using it.
    session: Option<Session>,
    charge: Charge,
}

impl FetchSessions {
    /// Creates an empty cache. `first_id` is random, so that a session from before a restart is not mistaken for a new
    /// one.
    ///
    /// Kafka limits only the slots, so a client could keep its largest request in each. Beyond `bytes_max`, clients are served
    /// without a session.
    pub fn new(slots_max: usize, usage: &Arc<Usage>, bytes_max: u64, first_id: i32) -> FetchSessions {
        let (count, places) = (1 << (slots_max / SHARD_SLOTS_MIN).clamp(1, SHARDS_MAX).ilog2(), Arc::default());
        let consumers = Arc::default();
        let table = |index: usize| Table {
            slots: Map::default(),
            slots_max: (slots_max + index) / count,
            places_max: PLACES_MAX.min((bytes_max / PLACE_BYTES) as usize),
            places: Arc::clone(&places),
            consumers: Arc::clone(&consumers),
            usage: Arc::clone(usage),
            next_id: (first_id.max(1) as usize / count * count + index) as i32,
            id_step: count as i32,
            candidates: Candidates::default(),
            evicted: 0,
        };
        let shards = (0..count).map(|index| Lock::new(ranks::TABLE, table(index))).collect();
        let last_fetches = LastFetches::new(usage);
        FetchSessions { shards, requested: AtomicUsize::new(0), waiting: Arc::default(), last_fetches }
    }

    fn shard(&self, id: i32) -> &Lock<Table> {
        &self.shards[id as usize % self.shards.len()]
    }

    /// Returns the number of waiting fetches.
    pub fn waiting(&self) -> usize {
        Arc::strong_count(&self.waiting) - 1
    }

    /// Returns the numbers of sessions, of their partitions, and of evictions.
    pub fn metrics(&self) -> (usize, usize, u64) {
        self.shards.iter().fold((0, 0, 0), |(sessions, partitions, evicted), shard| {
            shard.with(|table| {
                (sessions + table.slots.len(), partitions + table.candidates.partitions(), evicted + table.evicted)
            })
        })
    }

    /// Makes a session authorize its partitions again at the next read, and returns their topics. This is for rights that change
    /// without a change of the metadata.
    pub fn forget_rights(&self, owner: &Owner, id: i32) -> Vec<TopicKey> {
        self.shard(id).with(|table| Some(table.slot(owner, id)?.session.as_mut()?.forget_rights())).unwrap_or_default()
    }

    /// Begins or continues a session: adds the partitions that are asked for, and removes the forgotten ones.
    ///
    /// # Errors
    /// When the session does not exist or the request has the wrong epoch.
    pub fn begin(
        self: &Arc<Self>,
        now: Instant,
        owner: &Owner,
        fields: SessionFields,
        kind: SessionKind,
        asked: Vec<PartitionRequest>,
        forgotten: &[Place],
    ) -> Result<BorrowedSession, ErrorCode> {
        let borrowed = |id, is_incremental, session| {
            self.last_fetches.give_way();
            let sessions = Arc::clone(self);
            BorrowedSession { sessions, id, is_incremental, waiting: None, session, keeper: None }
        };
        if !fields.is_incremental() {
            let session = Session::new(asked);
            if fields.id != 0 {
                let end = |table: &mut Table| table.slot(owner, fields.id).is_some().then(|| table.end(fields.id));
                drop(self.shard(fields.id).with(end));
            }
            if !fields.is_initial() {
                return Ok(borrowed(0, false, session));
            }
            return Ok(borrowed(self.create(now, owner, kind, session.weight()), false, session));
        }
        let mut session = self.shard(fields.id).with(|table| table.take(now, owner, fields, kind.by_id))?;
        asked.into_iter().for_each(|asked| _ = session.put(asked));
        forgotten.iter().for_each(|place| session.remove(place));
        let is_kept = self.shard(fields.id).with(|table| table.resize(fields.id, session.weight()))?;
        Ok(borrowed(if is_kept { fields.id } else { 0 }, is_kept, session))
    }

    /// Returns the id of a new session, or 0. Where Kafka's rules find no room, the heaviest user's sessions yield.
    fn create(&self, now: Instant, owner: &Owner, kind: SessionKind, places: usize) -> i32 {
        let mut shard = &self.shards[self.requested.fetch_add(1, Ordering::Relaxed) % self.shards.len()];
        loop {
            let (_evicted, id, yielding) = shard.with(|table| {
                let (evicted, id) = table.create(now, owner, kind, places);
                let lacks_room = id == 0 && 0 < places;
                (evicted, id, if lacks_room { table.choose_yielding(owner, places_for(places)) } else { None })
            });
            let Some(yielding) = yielding else { return id };
            shard = self.shard(yielding);
            drop(shard.with(|table| {
                table.evicted += 1;
                table.end(yielding)
            }));
        }
    }
}

/// Returns the memory of a session in units of [`PLACE_BYTES`]. A session without partitions is not kept.
fn places_for(partitions: usize) -> usize {
    if partitions == 0 { 0 } else { SESSION_PLACES + partitions }
}

impl Table {
    fn places(&self) -> usize {
        self.places.load(Ordering::Relaxed)
    }

    fn places_max_for(&self, kind: SessionKind) -> usize {
        if kind.is_follower { PLACES_MAX.min(FOLLOWERS_FACTOR * self.places_max) } else { self.places_max }
    }

    /// Chooses a session of another user, in any shard, for one that has found no room here.
    fn choose_yielding(&self, owner: &Owner, places: usize) -> Option<i32> {
        let missing = (self.places() + places).saturating_sub(self.places_max);
        if 0 < missing {
            self.usage.count_refusal();
        }
        self.consumers.lock().choose(&owner.principal, places, missing)
    }

    /// Counts a change in the number of a session's partitions.
    fn count(&mut self, id: i32, before: usize, after: usize) {
        let Some(slot) = self.slots.get_mut(&id) else { return };
        let [before, after] = [before, after].map(places_for);
        slot.charge.resize(after as u64 * PLACE_BYTES);
        self.places.fetch_add(after.wrapping_sub(before), Ordering::Relaxed);
        if !slot.kind.is_follower {
            self.consumers.lock().resize(&slot.owner.principal, id, before, after);
        }
    }

    fn slot(&mut self, owner: &Owner, id: i32) -> Option<&mut Slot> {
        self.slots.get_mut(&id).filter(|slot| slot.owner == *owner)
    }

    fn take(&mut self, now: Instant, owner: &Owner, fields: SessionFields, by_id: bool) -> Result<Session, ErrorCode> {
        let slot = self.slot(owner, fields.id).ok_or(ErrorCode::FetchSessionIdNotFound)?;
        if slot.epoch != fields.epoch {
            return Err(ErrorCode::InvalidFetchSessionEpoch);
        }
        if slot.kind.by_id != by_id {
            return Err(ErrorCode::FetchSessionTopicIdError);
        }
        // A session has one request at a time. A concurrent request is treated like one with a wrong epoch.
        let session = slot.session.take().ok_or(ErrorCode::InvalidFetchSessionEpoch)?;
        slot.epoch = if slot.epoch == i32::MAX { 1 } else { slot.epoch + 1 };
        self.candidates.on_used(fields.id, now);
        Ok(session)
    }

    /// Returns whether the session is kept, which an empty one is not. Fails if it has become too large.
    fn resize(&mut self, id: i32, places: usize) -> Result<bool, ErrorCode> {
        let Some(before) = self.candidates.resize(id, places) else { return Ok(false) };
        if before != places {
            self.count(id, before, places);
        }
        if before < places && self.places_max_for(self.slots[&id].kind) < self.places() {
            self.end(id);
            self.evicted += 1;
            // The client starts over, and is served without a session if there is still no room.
            return Err(ErrorCode::FetchSessionIdNotFound);
        }
        if places == 0 {
            self.end(id);
        }
        Ok(0 < places)
    }

    /// Creates a slot. Returns the evicted sessions and the new id, which is 0 if there is no room.
    fn create(&mut self, now: Instant, owner: &Owner, kind: SessionKind, partitions: usize) -> (Vec<Session>, i32) {
        let (mut evicted, places) = (Vec::new(), places_for(partitions));
        if places == 0 || self.slots_max == 0 || self.places_max_for(kind) < places {
            return (evicted, 0);
        }
        while self.slots_max <= self.slots.len() || self.places_max < self.places() + places {
            let Some(id) = self.candidates.choose(now, (kind.is_follower, partitions)) else { break };
            evicted.extend(self.end(id));
            self.evicted += 1;
        }
        if self.slots_max <= self.slots.len() || self.places_max_for(kind) < self.places() + places {
            return (evicted, 0);
        }
        let id = self.draw_id();
        self.candidates.add(id, (kind.is_follower, partitions), now);
        self.slots
            .insert(id, Slot { owner: owner.clone(), kind, epoch: 1, session: None, charge: self.usage.charge(0) });
        self.count(id, 0, partitions);
        (evicted, id)
    }

    /// Returns an unused id. Ids are not reused soon, so the client of an evicted session cannot mistake another
    /// session for its own.
    fn draw_id(&mut self) -> i32 {
        loop {
            let id = self.next_id;
            self.next_id = id.wrapping_add(self.id_step) & i32::MAX;
            if id != 0 && !self.slots.contains_key(&id) {
                return id;
            }
        }
    }

    fn end(&mut self, id: i32) -> Option<Session> {
        let places = self.candidates.remove(id);
        self.count(id, places, 0);
        self.slots.remove(&id)?.session
    }
}

#[cfg(test)]
mod tests;
