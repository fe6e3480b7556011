//! The metrics of all coordinators of a node. They can be read at any time, also while a coordinator waits for its disk.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_vocabulary::{Duration, Instant};

use crate::consumer::change::Change;
use crate::events::GroupLogLimit;
use crate::record::Record;
use crate::shard::Shard;
use crate::{consumer, group, share, streams};

/// How long the gauges may lag. Counting visits every member of the shard; Kafka does it once a minute.
const COUNT_DELAY: Duration = Duration::from_secs(2);

const CLASSIC_STATES: [group::State; 4] =
    [group::State::Empty, group::State::PreparingRebalance, group::State::CompletingRebalance, group::State::Stable];
const CONSUMER_STATES: [consumer::State; 4] =
    [consumer::State::Empty, consumer::State::Assigning, consumer::State::Reconciling, consumer::State::Stable];

/// The indexes of the gauges: classic groups, consumer groups, offsets, share groups and streams groups. Groups have
/// one for each state. That of `NotReady` stays 0 for consumer groups, which never have that state.
const CONSUMER: usize = CLASSIC_STATES.len();
const OFFSETS: usize = CONSUMER + consumer::State::ALL.len();
const SHARE: usize = OFFSETS + 1;
const STREAMS: usize = SHARE + 2;
const GAUGES: usize = STREAMS + streams::State::ALL.len();

/// An event that coordinators count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// An offset was committed.
    OffsetCommit,
    /// An offset expired.
    OffsetExpiration,
    /// An offset was deleted on request, with its group, or with its topic.
    OffsetDeletion,
    /// A classic group completed a rebalance.
    ClassicRebalance,
    /// A share group entered a new epoch.
    ShareRebalance,
    /// A streams group entered a new epoch.
    StreamsRebalance,
    /// A consumer group entered a new epoch.
    ConsumerRebalance,
}

/// The sums over all shards that report here.
#[derive(Debug, Default)]
pub struct Meters {
    gauges: [AtomicU64; GAUGES],
    events: [AtomicU64; Event::ConsumerRebalance as usize + 1],
}

impl Meters {
    /// Returns the number of classic groups in each state.
    pub fn classic_groups(&self) -> [(group::State, u64); 4] {
        CLASSIC_STATES.map(|state| (state, self.gauges[state as usize].load(Ordering::Relaxed)))
    }

    /// Returns the number of consumer groups in each state.
    pub fn consumer_groups(&self) -> [(consumer::State, u64); 4] {
        CONSUMER_STATES.map(|state| (state, self.gauges[CONSUMER + state as usize].load(Ordering::Relaxed)))
    }

    /// Returns the number of share groups in each state.
    pub fn share_groups(&self) -> [(&'static str, u64); 2] {
        [("Stable", SHARE), ("Empty", SHARE + 1)]
            .map(|(state, gauge)| (state, self.gauges[gauge].load(Ordering::Relaxed)))
    }

    /// Returns the number of streams groups in each state.
    pub fn streams_groups(&self) -> [(&'static str, u64); 5] {
        streams::State::ALL.map(|state| (state.as_str(), self.gauges[STREAMS + state as usize].load(Ordering::Relaxed)))
    }

    /// Returns the number of committed offsets.
    pub fn offsets(&self) -> u64 {
        self.gauges[OFFSETS].load(Ordering::Relaxed)
    }

    /// Returns how often an event has occurred.
    pub fn count(&self, event: Event) -> u64 {
        self.events[event as usize].load(Ordering::Relaxed)
    }
}

/// One shard's share of the meters. Dropping it takes the shard's groups out of the gauges.
#[derive(Debug, Default)]
pub(crate) struct Reporter {
    /// `None` if nobody reads the metrics.
    meters: Option<Arc<Meters>>,
    reported: [u64; GAUGES],
    /// When the groups are counted next. An idle shard is not counted.
    pub(crate) due: Option<Instant>,
}

impl Reporter {
    pub(crate) fn add(&self, event: Event, count: usize) {
        if let Some(meters) = self.meters.as_ref().filter(|_| 0 < count) {
            meters.events[event as usize].fetch_add(count as u64, Ordering::Relaxed);
        }
    }

    /// Counts the events that appended records stand for.
    pub(crate) fn add_records(&self, records: &[Record], are_expired: bool) {
        let count = |is_one: fn(&&Record) -> bool| records.iter().filter(is_one).count();
        let removal = if are_expired { Event::OffsetExpiration } else { Event::OffsetDeletion };
        self.add(Event::OffsetCommit, count(|record| matches!(record, Record::Offset { committed: Some(_), .. })));
        self.add(removal, count(|record| matches!(record, Record::Offset { committed: None, .. })));
        let epochs = count(|record| matches!(record, Record::Consumer { change: Change::Epoch(Some(_)), .. }));
        self.add(Event::ConsumerRebalance, epochs.min(1));
        let epochs =
            count(|record| matches!(record, Record::Share { change: share::change::Change::Epoch(Some(_)), .. }));
        self.add(Event::ShareRebalance, epochs);
        let epochs =
            count(|record| matches!(record, Record::Streams { change: streams::change::Change::Epoch(Some(_)), .. }));
        self.add(Event::StreamsRebalance, epochs);
    }

    /// Notes that the groups may have changed.
    pub(crate) fn touch(&mut self, now: Instant) {
        if self.meters.is_some() {
            self.due.get_or_insert(now + COUNT_DELAY);
        }
    }

    fn report(&mut self, counts: [u64; GAUGES]) {
        let gauges = self.meters.iter().flat_map(|meters| &meters.gauges);
        for ((gauge, new), old) in gauges.zip(counts).zip(self.reported) {
            gauge.fetch_add(new.wrapping_sub(old), Ordering::Relaxed);
        }
        (self.reported, self.due) = (counts, None);
    }
}

impl Drop for Reporter {
    fn drop(&mut self) {
        self.report([0; GAUGES]);
    }
}

impl<To> Shard<To> {
    /// Makes a new shard report its metrics, and share its limit on log lines with others.
    pub fn report_to(&mut self, meters: Arc<Meters>, log_limit: Arc<GroupLogLimit>) {
        self.reporter.meters = Some(meters);
        self.events.limit = log_limit;
    }

    /// Returns whether the groups may have changed, and it is time to count them again.
    pub fn is_count_due(&self, now: Instant) -> bool {
        self.reporter.due.is_some_and(|due| due <= now)
    }

    pub(crate) fn count_groups(&mut self) {
        let mut counts = [0; GAUGES];
        self.groups.values().for_each(|group| counts[group.state as usize] += 1);
        counts[group::State::Empty as usize] += self.simple_groups().count() as u64;
        self.consumers.values().for_each(|group| counts[CONSUMER + group.state() as usize] += 1);
        self.shares.values().for_each(|group| counts[SHARE + usize::from(group.stored.is_empty())] += 1);
        self.streams.values().for_each(|group| counts[STREAMS + group.state() as usize] += 1);
        counts[OFFSETS] = self.offsets.values().map(|offsets| offsets.len() as u64).sum();
        self.reporter.report(counts);
    }
}
