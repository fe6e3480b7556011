//! Fetch sessions (KIP-227): a client names its partitions once and afterwards only what changes, and is answered only
//! with what changed.
//!
//! [`Session`] is one client's partitions. It reads those that may have something new and watches the others, so a fetch
//! costs what changed and not what it names. Between requests, `fetch_sessions` keeps it.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use ottla_commit_log::{Files, SpanOf};
use ottla_vocabulary::{NodeId, Offset, TopicName};
use ottla_waiting::{Account, Disk, Disks, Inbox, Work};
use ottla_wire::ErrorCode;
use parking_lot::Mutex;

use crate::partition::{Fetched, Follower, Partition, PartitionRequest, Place, Read, Scope, TopicKey, Watch};
use crate::replicas::Replicas;

/// One answer brings records of no more partitions than this: each span keeps its file open until a client, however slow,
/// has taken it. Those that are left out come first in the next answer of a session, as where a limit of bytes leaves out.
const SPANS_MAX: usize = 256;

/// The partitions that one client reads.
#[derive(Debug)]
pub(crate) struct Session<F: Files> {
    positions: BTreeMap<u32, Position<F>>,
    keys: BTreeMap<Place, u32>,
    next_key: u32,
    weight: usize,
    /// What may have something new, in the order in which it is read. One that gave records comes last, so that a busy
    /// partition starves no other. May hold keys of partitions that were removed.
    to_read: VecDeque<u32>,
    inbox: Arc<Inbox>,
    /// Keys of partitions whose news go with the next answer and are no reason for one.
    quiet: Arc<Inbox>,
    /// Up to where the metadata went when the partitions were looked up. Topics and permissions change with it.
    looked_up_at: Offset,
    /// The replica for which they were.
    follower: Option<NodeId>,
}

/// One partition of a session.
#[derive(Debug)]
struct Position<F: Files> {
    asked: PartitionRequest,
    /// The partition, or why it is not read. `None` until it is looked up.
    partition: Option<Result<Arc<Partition<F>>, ErrorCode>>,
    is_queued: bool,
    /// The registration at the partition, if it is watched.
    watch: Option<Watch>,
    /// A second one, of a replica: it learns what is committed, too.
    watch_committed: Option<Watch>,
    /// A read on a thread of the disk, whose result appears here.
    reading: Option<Reading<F>>,
    /// What was read since the last answer.
    found: Option<Found<F>>,
    /// The high watermark and the start of the log that the client knows.
    told: Option<(Offset, Offset)>,
    /// The high watermark at the first read. If nobody knows what a replica was told, only what is committed later is news.
    first_high_watermark: Option<Offset>,
}

type Reading<F> = Arc<Mutex<Option<Fetched<F>>>>;
type Found<F> = (Read, Option<(Disk, SpanOf<F>)>);

/// What an answer says of one partition.
#[derive(Debug)]
pub struct PartitionAnswer<F: Files> {
    /// The partition as the request named it.
    pub place: Place,
    /// What was read of it.
    pub read: Read,
    /// The records, and the disk on which they lie.
    pub span: Option<(Disk, SpanOf<F>)>,
}

/// Limits of one fetch.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// What is read, and from which replicas.
    pub scope: Scope,
    /// The most bytes that all partitions may give.
    pub bytes_max: u32,
    /// The replica that reads, when it is one.
    pub follower: Option<Follower>,
    /// Whether a replica's fetch ends as soon as more is committed than the replica was told. Consumers read from followers only up
    /// to there.
    pub tells_committed: bool,
}

/// What a session has for an answer.
#[derive(Clone, Copy, Debug, Default)]
pub struct Progress {
    /// The length of the records in bytes.
    pub bytes: u64,
    spans: usize,
    /// The answer must go out at once, however few bytes there are.
    pub is_urgent: bool,
    /// A thread of a disk is reading, and its result will come.
    pub is_reading: bool,
}

impl<F: Files> Session<F> {
    pub(crate) fn new(asked: Vec<PartitionRequest>) -> Session<F> {
        let mut session = Session {
            positions: BTreeMap::new(),
            keys: BTreeMap::new(),
            next_key: 0,
            weight: 0,
            to_read: VecDeque::new(),
            inbox: Arc::default(),
            quiet: Arc::default(),
            looked_up_at: Offset::NONE,
            follower: None,
        };
        asked.into_iter().for_each(|asked| session.put(asked));
        session
    }

    /// How much the session holds: its partitions, and more for names that no topic can have.
    pub(crate) fn weight(&self) -> usize {
        self.weight
    }

    /// The partitions, in the order in which they were first named.
    #[cfg(test)]
    pub(crate) fn places(&self) -> impl Iterator<Item = &Place> {
        self.positions.values().map(|position| &position.asked.place)
    }

    /// Adds a partition, or changes what is wanted of it.
    pub(crate) fn put(&mut self, asked: PartitionRequest) {
        let key = match self.keys.get(&asked.place) {
            Some(key) => *key,
            None => {
                self.next_key += 1;
                self.weight += weight(&asked.place);
                self.keys.insert(asked.place.clone(), self.next_key);
                self.next_key
            }
        };
        let mut former = self.positions.remove(&key);
        former.iter_mut().for_each(Position::unwatch);
        // One that is queued keeps its turn: the queue is never searched, or a long frame would cost its square.
        if !former.as_ref().is_some_and(|former| former.is_queued) {
            self.to_read.push_back(key);
        }
        // A replica that has heard of another leader epoch may have dropped the last answer.
        let former = former.filter(|former| former.asked.current_epoch == asked.current_epoch);
        let told = former.and_then(|former| former.told);
        let position = Position {
            asked,
            partition: None,
            is_queued: true,
            watch: None,
            watch_committed: None,
            reading: None,
            found: None,
            told,
            first_high_watermark: None,
        };
        self.positions.insert(key, position);
    }

    /// Removes a partition. Its key stays in the queue, where reading skips it, until most keys there are such.
    pub(crate) fn remove(&mut self, place: &Place) {
        let Some(key) = self.keys.remove(place) else { return };
        self.weight -= weight(place);
        if let Some(mut position) = self.positions.remove(&key) {
            position.unwatch();
        }
        if 2 * self.positions.len() < self.to_read.len() {
            self.to_read.retain(|key| self.positions.contains_key(key));
        }
    }

    /// Completes when one of the partitions may have something new.
    pub(crate) fn changed(&self) -> impl Future<Output = ()> + Send + use<F> {
        let inbox = Arc::clone(&self.inbox);
        async move { inbox.changed().await }
    }

    /// Makes the next read look all partitions up again, and returns their topics.
    pub(crate) fn forget_rights(&mut self) -> Vec<TopicKey> {
        self.looked_up_at = Offset::NONE;
        let mut topics: Vec<&TopicKey> = self.keys.keys().map(|place| &place.topic).collect();
        topics.dedup();
        topics.into_iter().cloned().collect()
    }

    /// Looks all partitions up again if the metadata has changed since.
    pub(crate) fn look_up(
        &mut self,
        metadata_end: Offset,
        find: impl Fn(&Place) -> Result<Arc<Partition<F>>, ErrorCode>,
    ) {
        if std::mem::replace(&mut self.looked_up_at, metadata_end) == metadata_end {
            return;
        }
        for (key, position) in &mut self.positions {
            let Some(former) = &position.partition else { continue };
            let found = find(&position.asked.place);
            let is_same = match (former, &found) {
                (Ok(former), Ok(found)) => Arc::ptr_eq(former, found),
                (Err(former), Err(found)) => former == found,
                _ => false,
            };
            if !is_same {
                position.let_go();
                position.partition = Some(found);
                if !std::mem::replace(&mut position.is_queued, true) {
                    self.to_read.push_back(*key);
                }
            }
        }
    }

    /// Reads what may have something new. `find` looks a partition up for whoever asks. `near` are the nodes from which a consumer
    /// should read rather than from a leader that is none of them. `is_throttled` is whether replicas that are not in sync get nothing of
    /// throttled partitions now.
    pub(crate) fn read(
        &mut self,
        disks: &Disks,
        limits: Limits,
        near: &[NodeId],
        is_throttled: bool,
        find: impl Fn(&Place) -> Result<Arc<Partition<F>>, ErrorCode>,
    ) -> Progress {
        let follower = limits.follower.map(|follower| follower.node);
        if std::mem::replace(&mut self.follower, follower) != follower {
            // Others may read other things.
            for (key, position) in &mut self.positions {
                position.let_go();
                if !std::mem::replace(&mut position.is_queued, true) {
                    self.to_read.push_back(*key);
                }
            }
        }
        for key in self.inbox.take().into_iter().chain(self.quiet.take()) {
            if let Some(position) = self.positions.get_mut(&key) {
                position.unwatch(); // only one of two registrations has ended by itself
                if !std::mem::replace(&mut position.is_queued, true) {
                    self.to_read.push_back(key);
                }
            }
        }
        let mut progress = Progress::default();
        let of_committed = if limits.tells_committed { &self.inbox } else { &self.quiet };
        let mut gave = Vec::new();
        for _ in 0..self.to_read.len() {
            let Some(key) = self.to_read.pop_front() else { break };
            let Some(position) = self.positions.get_mut(&key) else { continue };
            if SPANS_MAX <= progress.spans {
                progress.is_urgent = true;
                self.to_read.push_front(key);
                break;
            }
            let before = progress.bytes;
            let stays = position.read(
                disks,
                (limits, near, is_throttled),
                &find,
                &mut progress,
                (&self.inbox, of_committed, key),
            );
            position.is_queued = stays;
            match stays {
                true if before < progress.bytes => gave.push(key),
                true => self.to_read.push_back(key),
                false => {}
            }
        }
        self.to_read.extend(gave);
        progress
    }

    /// Drops what was read instead of answering with it. The next read finds it again.
    pub(crate) fn withhold(&mut self) {
        for (key, position) in &mut self.positions {
            if position.found.take().is_some() && !std::mem::replace(&mut position.is_queued, true) {
                self.to_read.push_back(*key);
            }
        }
    }

    /// The answer: all partitions, or only those that have news. The client knows it from then on.
    pub(crate) fn answer(&mut self, is_incremental: bool, replicas: &Replicas<F>) -> Vec<PartitionAnswer<F>> {
        let mut answers = Vec::new();
        let mut throttled_bytes = 0;
        for position in self.positions.values_mut() {
            let found = position.found.take();
            if found.is_none() && is_incremental {
                continue;
            }
            let is_of_follower = self.follower.is_some();
            let (read, span) = found.unwrap_or_else(|| (position.unread(is_of_follower), None));
            let has_error = read.code != ErrorCode::None;
            let must_tell = has_error || 0 < read.length || read.diverging.is_some() || read.preferred.is_some();
            let marks = (read.high_watermark, read.log_start);
            if is_incremental && !must_tell && position.told == Some(marks) {
                continue;
            }
            // After an error everything is told again. A replica that has to cut its log back takes nothing else of an answer.
            position.told = (!has_error && read.diverging.is_none()).then_some(marks);
            let partition = position.partition.as_ref().and_then(|found| found.as_ref().ok());
            match partition {
                // What replicas copy is no bytes out.
                Some(partition) if !has_error && is_of_follower => {
                    partition.counts.fetched(0);
                    let is_throttled = partition.settings.load().throttled_to_followers.contains(partition.index());
                    throttled_bytes += if is_throttled { u64::from(read.length) } else { 0 };
                }
                Some(partition) if !has_error => partition.counts.fetched(u64::from(read.length)),
                Some(partition) => partition.counts.fetch_failed(),
                None => replicas.other_counts.fetch_failed(),
            }
            answers.push(PartitionAnswer { place: position.asked.place.clone(), read, span });
        }
        replicas.throttles.leader.on_copied(throttled_bytes, replicas.disks.runtime().now().instant);
        answers
    }
}

/// What a partition counts for. A client may send names of 32 KiB.
fn weight(place: &Place) -> usize {
    match &place.topic {
        TopicKey::Id(_) => 1,
        TopicKey::Name(name) => 1 + name.len() / (1 + TopicName::LENGTH_MAX),
    }
}

impl<F: Files> Drop for Session<F> {
    fn drop(&mut self) {
        self.positions.values_mut().for_each(Position::unwatch);
    }
}

impl<F: Files> Position<F> {
    fn unwatch(&mut self) {
        let watches = [self.watch.take(), self.watch_committed.take()];
        if let Some(Ok(partition)) = &self.partition {
            watches.into_iter().flatten().for_each(|watch| partition.unwatch(watch));
        }
    }

    /// Forgets the partition; the next read looks it up again.
    fn let_go(&mut self) {
        self.unwatch();
        (self.partition, self.reading) = (None, None);
    }

    /// Reads the partition; answers whether it is to be read again for the same request, as it has records.
    fn read(
        &mut self,
        disks: &Disks,
        (limits, near, is_throttled): (Limits, &[NodeId], bool),
        find: impl Fn(&Place) -> Result<Arc<Partition<F>>, ErrorCode>,
        progress: &mut Progress,
        (inbox, of_committed, key): (&Arc<Inbox>, &Arc<Inbox>, u32),
    ) -> bool {
        self.found = None;
        let found = self.partition.get_or_insert_with(|| find(&self.asked.place)).clone();
        let partition = match found {
            Ok(partition) => partition,
            Err(code) => {
                progress.is_urgent = true;
                self.let_go();
                // Kafka says of a partition that it did not look into that it has no aborted transactions.
                self.found = Some((Read { aborted: Some(Vec::new()), ..Read::failed(code) }, None));
                return true;
            }
        };
        if let Some(preferred) = partition.nearest(near, &self.asked) {
            progress.is_urgent = true;
            self.found = Some((Read { preferred: Some(preferred), ..partition.unread() }, None));
            return true;
        }
        let must_wait = |follower: Follower| {
            is_throttled
                && partition.settings.load().throttled_to_followers.contains(partition.index())
                && !partition.has_in_sync(follower.node)
        };
        let must_wait = limits.follower.is_some_and(must_wait);
        let left = u32::try_from(u64::from(limits.bytes_max).saturating_sub(progress.bytes)).unwrap_or(u32::MAX);
        let left = if must_wait { 0 } else { left };
        // The first batch that is found goes out whatever its size, or a large one would stop its reader for ever.
        let at_least_one = progress.bytes == 0 && !must_wait;
        let Some(fetched) = self.fetch(disks, &partition, limits.scope, left, at_least_one, (inbox, key)) else {
            progress.is_reading = true;
            return true; // the inbox tells when there is a result
        };
        let Fetched { mut read, span, seen } = fetched;
        if read.code != ErrorCode::None {
            progress.is_urgent = true;
            self.let_go();
            self.found = Some((read, None));
            return true;
        }
        if self.watch.is_none() {
            self.watch = Some(partition.watch(limits.scope.isolation, seen, inbox, key));
        }
        if let Some(follower) = limits.follower.filter(|_| read.diverging.is_none()) {
            let is_news = self.on_follower(disks, &partition, follower, &mut read, (of_committed, key));
            progress.is_urgent |= limits.tells_committed && is_news;
        }
        let length = u64::from(read.length);
        if 0 < progress.bytes && u64::from(limits.bytes_max) < progress.bytes + length {
            progress.is_urgent = true;
            return true; // it was read before it was known how much the others have
        }
        let has_records = self.asked.offset < partition.upper_bound(&read, limits.scope.isolation);
        // Spans are whole batches of one segment, so a full answer may have fewer bytes than the reader waits for. Waiting would
        // only delay the records that did not fit.
        let is_cut_short = span.as_ref().map_or(has_records && 0 < progress.bytes, |span| span.has_more);
        progress.is_urgent |= read.diverging.is_some() || (is_cut_short && !must_wait);
        progress.bytes += length;
        progress.spans += usize::from(span.is_some());
        self.found = Some((read, span.map(|span| (partition.disk(), span))));
        has_records || must_wait
    }

    /// Notes how far a follower is, which may raise the high watermark of `read`. Returns whether that is news to the follower.
    fn on_follower(
        &mut self,
        disks: &Disks,
        partition: &Arc<Partition<F>>,
        follower: Follower,
        read: &mut Read,
        (inbox, key): (&Arc<Inbox>, u32),
    ) -> bool {
        let first = *self.first_high_watermark.get_or_insert(read.high_watermark);
        let told = self.told.map_or(first, |(high_watermark, _)| high_watermark);
        let seen = partition.on_follower(disks, follower, &self.asked);
        read.high_watermark = seen.mark;
        if self.watch_committed.is_none() {
            self.watch_committed = Some(partition.watch_committed(seen, inbox, key));
        }
        told < read.high_watermark
    }

    /// The result of reading, or `None` while a thread of the disk reads.
    fn fetch(
        &mut self,
        disks: &Disks,
        partition: &Arc<Partition<F>>,
        scope: Scope,
        bytes_max: u32,
        at_least_one: bool,
        (inbox, key): (&Arc<Inbox>, u32),
    ) -> Option<Fetched<F>> {
        if let Some(reading) = &self.reading {
            let fetched = reading.lock().take()?;
            self.reading = None;
            return Some(fetched);
        }
        let asked = &self.asked;
        let idle = partition.idle(asked, scope);
        let fetched = idle.or_else(|| partition.now(disks, |one| one.fetch(asked, scope, bytes_max, at_least_one)));
        if fetched.is_none() {
            let place = Reading::<F>::default();
            self.reading = Some(Arc::clone(&place));
            let (partition, asked, inbox) = (Arc::clone(partition), self.asked.clone(), Arc::clone(inbox));
            let (disks, runtime) = (disks.clone(), Arc::clone(disks.runtime()));
            let account = Account::current();
            runtime.spawn(Box::pin(async move {
                partition.opened().await;
                let disk = partition.disk();
                let read = move || {
                    *place.lock() = Some(partition.fetch(&asked, scope, bytes_max, at_least_one));
                    inbox.put(key);
                };
                Account::within(account.as_ref(), || disks.queue(disk, Work::Serve, read));
            }));
        }
        fetched
    }

    /// What is told of a partition that was not read, or not in time.
    fn unread(&self, is_of_follower: bool) -> Read {
        match &self.partition {
            // Nobody has looked where this follower's log parts from the leader's. It would take for committed what it has up to the
            // high watermark.
            Some(Ok(partition)) if is_of_follower => {
                let read = partition.unread();
                Read { high_watermark: read.high_watermark.min(self.asked.log_start), ..read }
            }
            Some(Ok(partition)) => partition.unread(),
            Some(Err(code)) => Read::failed(*code),
            None => Read::failed(ErrorCode::NotLeaderOrFollower),
        }
    }
}
