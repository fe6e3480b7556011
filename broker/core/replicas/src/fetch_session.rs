//! Fetch sessions (KIP-227): a client lists its partitions once, and later requests and responses carry only changes.
//!
//! A [`Session`] holds one client's partitions. It reads those that may have new data and watches the others, so the
//! cost of a fetch depends on the number of changed partitions. `fetch_sessions` stores it between requests.

mod gather;
mod pointed;
mod position;
mod renew;
mod throttled;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use ottla_commit_log::{SegmentPosition, Span};
use ottla_vocabulary::{Duration, NodeId, Offset, TopicName};
use ottla_waiting::{Disk, Inbox};
use ottla_wire::ErrorCode;

use crate::partition::{Follower, Partition, PartitionRequest, Place, QueuedRead, Read, Scope, TopicKey, Watch};
use crate::replicas::Replicas;

/// The maximum number of partitions with records in one response. Each span keeps its file open until the client has
/// received it, however slow the client is. Partitions that are left out come first in the session's next response, as
/// with the byte limit. Followers are exempt: they are few, and producers wait for all their partitions.
const SPANS_MAX: usize = 256;

/// The partitions that one client reads.
#[derive(Debug, Default)]
pub(crate) struct Session {
    /// Boxed, because keys only grow, which leaves the nodes half empty.
    positions: BTreeMap<u32, Box<Position>>,
    keys: BTreeMap<Place, u32>,
    next_key: u32,
    weight: usize,
    /// The partitions that may have new data, in read order. One that returned records moves to the back, so that a
    /// busy partition cannot starve the others. May contain keys of removed partitions.
    to_read: VecDeque<u32>,
    /// The partitions that were read since the last response.
    was_read: BTreeSet<u32>,
    inbox: Arc<Inbox>,
    /// Keys of partitions whose changes are included in the next response but do not trigger one.
    quiet: Arc<Inbox>,
    /// The metadata offset at which the partitions were looked up. Topics and permissions may change when it does.
    looked_up_at: Option<Offset>,
    /// The follower for which they were looked up.
    follower: Option<Follower>,
    /// The scope of the last read.
    scope: Option<Scope>,
    /// The keys in the order of the next full response. It is empty if they simply ascend.
    order: Vec<u32>,
}

/// One partition of a session.
#[derive(Debug)]
struct Position {
    asked: PartitionRequest,
    /// The partition, or why it cannot be read. `None` until it is looked up.
    partition: Option<Result<Arc<Partition>, ErrorCode>>,
    is_queued: bool,
    /// The last read found records that wait for their parcel.
    is_held: bool,
    /// The watch on the partition, if there is one.
    watch: Option<Watch>,
    /// A follower's second watch, on the high watermark.
    watch_committed: Option<Watch>,
    /// The read that waits for a disk thread, or runs on one.
    reading: Option<Arc<QueuedRead>>,
    /// The time that the last such read took, until records are sent.
    waited: Duration,
    /// The read result since the last response.
    found: Option<Box<Found>>,
    /// This partition's part of [`Progress::bytes`].
    counted_bytes: u32,
    /// The position of the requested offset, if a fetch that gathers bytes has found it.
    start: Option<SegmentPosition>,
    /// The high watermark and log start offset last sent to the client.
    last_sent: Option<(Offset, Offset)>,
    /// The high watermark at the first read. If it is unknown what a follower was last sent, only later commits count
    /// as a change.
    first_high_watermark: Option<Offset>,
}

type Found = (Read, Option<(Disk, Span)>);

/// The response for one partition.
#[derive(Debug)]
pub struct PartitionAnswer {
    /// The partition as the request named it.
    pub place: Place,
    /// The result of the read.
    pub read: Read,
    /// The records, and the disk that holds them.
    pub span: Option<(Disk, Span)>,
}

/// Limits of one fetch.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Which records are read, and from which replicas.
    pub scope: Scope,
    /// The byte limit for all partitions together.
    pub bytes_max: u32,
    /// The number of bytes at which the response is sent without further waiting.
    pub bytes_min: u64,
    /// Set if the reader is a follower.
    pub follower: Option<Follower>,
    /// Whether a follower's fetch returns as soon as the high watermark advances. Consumers that read from followers
    /// see records only up to it.
    pub reports_committed: bool,
    /// Whether a follower downloads the records of diskless topics from the store.
    pub accepts_pointers: bool,
    /// The request has `IncludeRemovals`. For a follower without it, the leader checks for missed tombstones itself.
    pub reports_removals: bool,
}

/// A summary of the data that a session has collected for a response.
#[derive(Clone, Copy, Debug, Default)]
pub struct Progress {
    /// The length of the records in bytes.
    pub bytes: u64,
    /// The length of the records that a follower will download.
    pointed_bytes: u64,
    spans: usize,
    /// The limits of the reads that wait for each disk. Disks whose numbers differ by a multiple of 16 share an entry.
    queued_bytes: [u32; 16],
    /// The response must be sent immediately, regardless of its size.
    pub is_urgent: bool,
    /// A read is running on a disk thread.
    pub is_reading: bool,
    /// A throttle holds records back for this long.
    pub pause: Option<Duration>,
}

impl Session {
    pub(crate) fn new(asked: Vec<PartitionRequest>) -> Session {
        let mut session = Session::default();
        asked.into_iter().for_each(|asked| _ = session.put(asked));
        session
    }

    /// Returns the size of the session: its number of partitions, plus a penalty for overlong topic names.
    pub(crate) fn weight(&self) -> usize {
        self.weight
    }

    /// Returns the partitions in the order in which they were added.
    #[cfg(test)]
    pub(crate) fn places(&self) -> impl Iterator<Item = &Place> {
        self.positions.values().map(|position| &position.asked.place)
    }

    /// Returns the request for a partition.
    pub(crate) fn asked(&self, place: &Place) -> Option<&PartitionRequest> {
        Some(&self.positions.get(self.keys.get(place)?)?.asked)
    }

    /// Adds a partition or updates its request, and returns its key.
    pub(crate) fn put(&mut self, asked: PartitionRequest) -> u32 {
        if let Some(&key) = self.keys.get(&asked.place)
            && let Some(position) = self.positions.get_mut(&key)
        {
            // A queued partition keeps its position. Searching the queue would make a large request quadratic.
            if !position.is_queued {
                self.to_read.push_back(key);
            }
            position.update(asked);
            return key;
        }
        self.next_key += 1;
        self.weight += weight(&asked.place);
        self.keys.insert(asked.place.clone(), self.next_key);
        self.positions.insert(self.next_key, Box::new(Position::new(asked)));
        self.to_read.push_back(self.next_key);
        self.next_key
    }

    /// Makes the next read look up at least the partitions that were put since the last one.
    pub(crate) fn forget_lookups(&mut self) {
        for key in &self.to_read {
            if let Some(position) = self.positions.get_mut(key).filter(|position| position.reading.is_none()) {
                position.let_go();
            }
        }
    }

    /// Removes a partition. Its key stays in the queue, where reads skip it, until most keys there are stale.
    pub(crate) fn remove(&mut self, place: &Place) {
        let Some(key) = self.keys.remove(place) else { return };
        self.weight -= weight(place);
        self.was_read.remove(&key);
        if let Some(mut position) = self.positions.remove(&key) {
            position.unwatch();
        }
        if 2 * self.positions.len() < self.to_read.len() {
            self.to_read.retain(|key| self.positions.contains_key(key));
        }
    }

    /// Completes when one of the partitions may have new data.
    pub(crate) fn changed(&self) -> impl Future<Output = ()> + Send + use<> {
        let inbox = Arc::clone(&self.inbox);
        async move { inbox.changed().await }
    }

    /// Makes the next read look all partitions up again, and returns their topics.
    pub(crate) fn forget_rights(&mut self) -> Vec<TopicKey> {
        self.looked_up_at = None;
        let mut topics: Vec<&TopicKey> = self.keys.keys().map(|place| &place.topic).collect();
        topics.dedup();
        topics.into_iter().cloned().collect()
    }

    /// Looks all partitions up again if the metadata has changed since.
    pub(crate) fn look_up(&mut self, metadata_end: Offset, find: impl Fn(&Place) -> Result<Arc<Partition>, ErrorCode>) {
        if self.looked_up_at.replace(metadata_end) == Some(metadata_end) {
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
                position.enqueue(*key, &mut self.to_read);
            }
        }
    }

    /// Reads the partitions that may have new data. `find` looks up and authorizes a partition. `near` lists the nodes
    /// that a consumer should prefer over the leader.
    pub(crate) fn read(
        &mut self,
        replicas: &Replicas,
        limits: Limits,
        near: &[NodeId],
        find: impl Fn(&Place) -> Result<Arc<Partition>, ErrorCode>,
    ) -> Progress {
        if std::mem::replace(&mut self.follower, limits.follower) != limits.follower {
            // A different reader may be entitled to different data. And a follower with a new broker epoch can rejoin
            // the ISR of a partition only after a read has reported that epoch, even if the partition is idle.
            for (key, position) in &mut self.positions {
                position.let_go();
                position.enqueue(*key, &mut self.to_read);
            }
        }
        // The first read for an incremental response must not visit the rest of a long queue, and need not.
        let is_full = self.scope.replace(limits.scope).is_none() || !self.order.is_empty();
        let may_list_others = is_full || !self.was_read.is_empty();
        self.queue_changed();
        let mut progress = Progress::default();
        let of_committed = if limits.reports_committed { &self.inbox } else { &self.quiet };
        let mut gave = Vec::new();
        for left in (1..=self.to_read.len()).rev() {
            let Some(key) = self.to_read.pop_front() else { break };
            let Some(position) = self.positions.get_mut(&key) else { continue };
            if SPANS_MAX <= progress.spans && limits.follower.is_none() {
                progress.is_urgent = true;
                self.to_read.push_front(key);
                if may_list_others {
                    self.leave_out(left, &find);
                }
                break;
            }
            let before = progress.bytes + progress.pointed_bytes;
            let stays = position.read(replicas, (limits, near), &find, &mut progress, (&self.inbox, of_committed, key));
            self.was_read.insert(key);
            position.is_queued = stays;
            match stays {
                true if before < progress.bytes + progress.pointed_bytes => gave.push(key),
                true => self.to_read.push_back(key),
                false => {}
            }
        }
        self.to_read.extend(gave);
        if 0 < progress.pointed_bytes {
            self.read_held(replicas, limits, &mut progress);
        }
        progress
    }

    /// Queues the partitions whose watches have fired.
    fn queue_changed(&mut self) {
        for key in self.inbox.take().into_iter().chain(self.quiet.take()) {
            if let Some(position) = self.positions.get_mut(&key) {
                position.unwatch(); // only one of the two watches has fired
                position.enqueue(key, &mut self.to_read);
            }
        }
    }

    /// Prepares the first partitions of the queue for a response that has no room for their records. A full response
    /// still lists their offsets.
    fn leave_out(&mut self, count: usize, find: impl Fn(&Place) -> Result<Arc<Partition>, ErrorCode>) {
        for key in self.to_read.iter().take(count) {
            let Some(position) = self.positions.get_mut(key) else { continue };
            position.found = None;
            if position.partition.is_none() {
                position.partition = Some(find(&position.asked.place));
            }
        }
    }

    /// Discards the read results instead of sending them. The next read finds the same data.
    pub(crate) fn withhold(&mut self) {
        // These partitions moved to the back when they were read, but have not had their turn.
        let has_span =
            |key: &u32| matches!(self.positions.get(key).and_then(|one| one.found.as_deref()), Some((_, Some(_))));
        self.to_read.make_contiguous().sort_by_key(|key| !has_span(key));
        for key in std::mem::take(&mut self.was_read) {
            let Some(position) = self.positions.get_mut(&key) else { continue };
            if position.found.take().is_some() {
                position.enqueue(key, &mut self.to_read);
            }
        }
    }

    /// Builds the response, with all partitions or only the changed ones, and records it as sent.
    pub(crate) fn answer(&mut self, is_incremental: bool, replicas: &Replicas) -> Vec<PartitionAnswer> {
        let was_read = std::mem::take(&mut self.was_read);
        let mut keys = std::mem::take(&mut self.order);
        if is_incremental {
            keys.extend(was_read);
        } else if keys.is_empty() {
            keys.extend(self.positions.keys());
        }
        let mut answers = Vec::with_capacity(keys.len());
        let mut waited = None;
        for key in keys {
            let Some(position) = self.positions.get_mut(&key) else { continue };
            let found = position.found.take();
            if found.is_none() && is_incremental {
                continue;
            }
            let is_of_follower = self.follower.is_some();
            let found = found.map(|found| *found).or_else(|| Some((position.still_idle(self.scope?)?, None)));
            if found.is_none() {
                position.enqueue(key, &mut self.to_read);
            }
            let (read, span) = found.unwrap_or_else(|| (position.unread(is_of_follower), None));
            let has_error = read.code != ErrorCode::None;
            let has_records = 0 < read.length || !read.pointers.is_empty();
            let must_send = has_error || has_records || read.diverging.is_some() || read.preferred.is_some();
            let marks = (read.high_watermark, read.log_start);
            let lacks_start = is_of_follower && (Offset::ZERO..read.log_start).contains(&position.asked.log_start);
            if is_incremental && !must_send && !lacks_start && position.last_sent == Some(marks) {
                continue;
            }
            // After an error everything is sent again. A follower that must truncate ignores the rest of the response.
            position.last_sent = (!has_error && read.diverging.is_none()).then_some(marks);
            if !is_of_follower && 0 < read.length {
                waited = waited.max(Some(std::mem::take(&mut position.waited)));
            }
            let partition = position.partition.as_ref().and_then(|found| found.as_ref().ok());
            match partition {
                Some(partition) if !has_error => replicas.on_sent(partition, self.follower, u64::from(read.length)),
                Some(partition) => partition.counts.fetch_failed(read.code),
                None => replicas.other_counts.fetch_failed(read.code),
            }
            answers.push(PartitionAnswer { place: position.asked.place.clone(), read, span });
        }
        if let Some(waited) = waited {
            replicas.moves.reads.record(waited);
        }
        answers
    }
}

impl Position {
    /// Adds its key to the end of the queue, unless it is queued.
    fn enqueue(&mut self, key: u32, to_read: &mut VecDeque<u32>) {
        if !std::mem::replace(&mut self.is_queued, true) {
            to_read.push_back(key);
        }
    }
}

/// Returns the weight of a partition. A client may send topic names of 32 KiB.
fn weight(place: &Place) -> usize {
    match &place.topic {
        TopicKey::Id(_) => 1,
        TopicKey::Name(name) => 1 + name.len() / (1 + TopicName::LENGTH_MAX),
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        self.positions.values_mut().for_each(|position| position.unwatch());
    }
}
