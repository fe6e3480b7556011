//! The order in which partitions take their turns at [`super::upkeep`].
//!
//! Each disk has its own queue and workers, so one that hangs holds up no other. A partition gets a turn in every
//! interval, and further ones while it has a backlog. Those that are written faster than they are copied go first.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_tiering::Run;
use ottla_vocabulary::Duration;
use ottla_waiting::Disk;
use parking_lot::Mutex;

use super::{RETRY, Tier, Tiered};
use crate::table::Table;

/// One of this many turns goes to a partition that is not behind, so that its retention and its backlog advance too.
const TURNS_PER_OTHER: u64 = 4;

/// The partitions of a disk that wait for a turn.
#[derive(Default)]
struct Queue {
    behind: VecDeque<Tiered>,
    others: VecDeque<Tiered>,
    turns: u64,
    workers: usize,
    workers_max: usize,
}

impl Tier {
    pub(super) async fn keep_queueing(self: Arc<Self>, table: Arc<Table>, interval: Duration) {
        let mut queues = BTreeMap::<Disk, Arc<Mutex<Queue>>>::new();
        loop {
            // Until then, the image may be from before a topic's tiering was enabled.
            while !self.env.view.is_registered(&self.env.view.image()) {
                self.env.disks.sleep(interval.min(RETRY)).await;
            }
            let mut by_disk = BTreeMap::<Disk, Vec<Tiered>>::new();
            for tiered in table.all().iter().filter_map(Tiered::of) {
                self.remember(tiered.remote.topic, &tiered.partition.name.topic);
                by_disk.entry(tiered.partition.disk()).or_default().push(tiered);
            }
            let copies_max = self.config(|config| config.copies_max).min(self.chunks_max() / self.chunks_at_once());
            let workers_max = (copies_max / by_disk.len().max(1)).max(1);
            for (disk, partitions) in by_disk {
                let queue = queues.entry(disk).or_default();
                let waiting = std::mem::take(&mut queue.lock().others);
                let new = partitions.into_iter().filter(|one| !one.remote.has_turn.swap(true, Ordering::AcqRel));
                waiting.into_iter().chain(new).for_each(|one| one.enqueue(queue));
                let missing = queue.lock().add_workers(workers_max);
                for _ in 0..missing {
                    self.env.spawn(Arc::clone(&self).take_turns(Arc::clone(queue)));
                }
            }
            self.env.disks.sleep(interval).await;
        }
    }

    async fn take_turns(self: Arc<Self>, queue: Arc<Mutex<Queue>>) {
        let next = || queue.lock().pop();
        while let Some(tiered) = next() {
            let _turn = Arc::clone(&self.turns);
            let now = self.env.now();
            let log_end = tiered.partition.status().log_end;
            if tiered.take_turn(self.env.wall_clock.is_trusted(now).then_some(now.wall)).await {
                tiered.enqueue(&queue);
            } else {
                *tiered.remote.paced_end.lock() = Some(log_end);
                tiered.remote.has_turn.store(false, Ordering::Release);
            }
        }
    }
}

impl Queue {
    /// Returns how many workers the caller must start.
    fn add_workers(&mut self, workers_max: usize) -> usize {
        let missing = workers_max.saturating_sub(self.workers).min(self.behind.len() + self.others.len());
        self.workers += missing;
        self.workers_max = workers_max;
        missing
    }

    /// Returns a worker's next partition, or `None` if the worker must end.
    fn pop(&mut self) -> Option<Tiered> {
        if self.workers_max < self.workers || (self.behind.is_empty() && self.others.is_empty()) {
            self.workers -= 1;
            return None;
        }
        self.turns += 1;
        let is_for_others = self.behind.is_empty() || self.turns.is_multiple_of(TURNS_PER_OTHER);
        self.others.pop_front_if(|_| is_for_others).or_else(|| self.behind.pop_front())
    }
}

impl Tiered {
    /// Joins a queue. Its lock has no rank, so no other may be taken under it.
    fn enqueue(self, queue: &Mutex<Queue>) {
        let log_end = self.partition.status().log_end;
        let is_behind = *self.remote.paced_end.lock().get_or_insert(log_end) < log_end;
        if is_behind { queue.lock().behind.push_back(self) } else { queue.lock().others.push_back(self) }
    }

    /// Sets a copy off against the records that were written since the partition last kept pace.
    pub(super) fn on_copied(&self, run: Run) {
        let log_end = self.partition.status().log_end;
        if let Some(end) = self.remote.paced_end.lock().as_mut().filter(|end| **end < log_end) {
            end.0 = end.0.saturating_add(run.end.0 - run.base.0);
        }
    }
}
