//! The metrics that Kafka has for each share group and each of its partitions. They last as long as their queues.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_delivery::Acquired;
use ottla_vocabulary::{Instant, PartitionIndex, TopicName};
use ottla_waiting::Timer;

use crate::queues::{Group, Queues};

/// The most queues with meters. Clients choose their groups, and each queue adds up to 38 series and 4 KiB.
const METERED_MAX: usize = 500;

/// The measurements of a group's fetches.
#[derive(Debug, Default)]
pub struct GroupMeters {
    /// The percentage of a fetch's partitions that were ready: loaded, and below their limit of records in flight.
    pub ready_percent: Timer,
    /// The time until the first one was ready.
    pub until_ready: Timer,
}

/// The measurements of one queue.
#[derive(Debug, Default)]
pub struct QueueMeters {
    /// The meters that the queues of its group share.
    pub group: Arc<GroupMeters>,
    /// The number of locks that have expired.
    pub expired: AtomicU64,
    /// The number of records in each acquired range.
    pub batch_records: Timer,
    /// The time that a fetch takes to find and acquire records. Kafka holds its fetch lock meanwhile.
    pub acquiring: Timer,
    /// That time, in percent of the time since the previous acquisition.
    pub acquiring_percent: Timer,
    /// The end of the previous acquisition, as the nanoseconds of an [`Instant`]; 0 before the first.
    acquired_nanos: AtomicU64,
    _place: Arc<()>,
}

/// The current state of a queue that has meters.
#[derive(Debug)]
pub struct MeteredQueue {
    /// The group's id.
    pub group: Arc<str>,
    /// The topic.
    pub topic: TopicName,
    /// The partition.
    pub index: PartitionIndex,
    /// The number of offsets in flight.
    pub records: i64,
    /// The number of ranges with equal state among them.
    pub runs: usize,
    /// The meters.
    pub meters: Arc<QueueMeters>,
}

impl QueueMeters {
    pub(crate) fn on_acquired(&self, acquired: &[Acquired], began: Instant, now: Instant) {
        for one in acquired.iter().filter(|one| one.deliveries == 1) {
            self.batch_records.record_value((one.offsets.end - one.offsets.start) as u64, now);
        }
        self.acquiring.record(began, now);
        let previous = self.acquired_nanos.swap(now.nanos, Ordering::Relaxed);
        let idle = if previous == 0 { 0 } else { began.nanos.saturating_sub(previous) };
        let busy = now.nanos.saturating_sub(began.nanos).max(1);
        self.acquiring_percent.record_value(100 * busy / (busy + idle), now);
    }
}

impl Queues {
    /// Returns the loaded queues that have meters, ordered by group.
    pub fn metered(&self) -> Vec<MeteredQueue> {
        let image = self.view.image();
        let metered = self.all().into_iter().filter_map(|queue| {
            let meters = queue.meters.clone()?;
            // The queue of a deleted topic lingers, and would double the series of a new topic with that name.
            let topic = image.topics.get(queue.place.0)?.name.clone();
            queue.check().ok()?;
            let (records, runs) = queue.state.read(|state| {
                state.is_loaded.then(|| (state.window.end().0 - state.window.start().0, state.window.runs_in_flight()))
            })?;
            Some(MeteredQueue { group: Arc::clone(&queue.group), topic, index: queue.place.1, records, runs, meters })
        });
        metered.collect()
    }

    /// Creates the meters of a new queue, unless there are too many.
    pub(crate) fn new_meters(&self, siblings: Option<&Group>) -> Option<Arc<QueueMeters>> {
        if METERED_MAX < Arc::strong_count(&self.metered_places) {
            return None;
        }
        let sibling = siblings.and_then(|queues| queues.values().find_map(|queue| queue.meters.as_ref()));
        let group = sibling.map(|meters| Arc::clone(&meters.group)).unwrap_or_default();
        Some(Arc::new(QueueMeters { group, _place: Arc::clone(&self.metered_places), ..QueueMeters::default() }))
    }
}
