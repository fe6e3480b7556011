//! The coordinators of one internal topic on this node, by partition.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_replicas::partition::Partition;
use ottla_vocabulary::{Offset, PartitionIndex};
use ottla_waiting::{BoxFuture, Disks, Lock, all, ranks};

use crate::hosted::{Coordinator, Hosted, LargeLoads, Limits, LoadState};
use crate::metrics::{CoordinatorMetrics, CoordinatorTimers};

/// The maximum number of concurrent operations for one request, which may name very many groups or transactions.
const CONCURRENCY_MAX: usize = 100;

/// Starts and stops coordinators as leadership comes and goes.
#[derive(Debug)]
pub(crate) struct Host<S: Hosted> {
    pub(crate) context: Arc<S::Context>,
    pub(crate) limits: Limits,
    pub(crate) disks: Disks,
    large_loads: Arc<LargeLoads>,
    pub(crate) timers: Arc<CoordinatorTimers>,
    table: Lock<BTreeMap<PartitionIndex, Arc<Coordinator<S>>>>,
}

impl<S: Hosted> Host<S> {
    pub(crate) fn new(context: S::Context, limits: Limits, disks: Disks) -> Host<S> {
        let large_loads = Arc::new(LargeLoads::new(ranks::PUBLISHED_STATE, BTreeSet::new(), Offset::ZERO));
        Host {
            context: Arc::new(context),
            limits,
            disks,
            large_loads,
            timers: Arc::default(),
            table: Lock::new(ranks::TABLE, BTreeMap::new()),
        }
    }

    /// Starts the coordinator of a partition that this node leads. A new leader epoch changes nothing unless another
    /// broker led in between.
    pub(crate) fn lead(&self, partition: &Arc<Partition>) {
        let (index, led_since) = (partition.index(), partition.led_since());
        if self.at(index).is_some_and(|one| Arc::ptr_eq(&one.partition, partition) && one.led_since == led_since) {
            return;
        }
        self.resign(index);
        let coordinator = Arc::new(Coordinator::new(self, Arc::clone(partition), led_since));
        self.table.with(|table| table.insert(index, Arc::clone(&coordinator)));
        self.disks.runtime().spawn(Box::pin(coordinator.run(Arc::clone(&self.large_loads))));
    }

    /// Stops the coordinator of a partition, and fails the requests that wait for it.
    pub(crate) fn resign(&self, index: PartitionIndex) {
        let removed = self.table.with(|table| table.remove(&index));
        if let Some(coordinator) = removed {
            tracing::info!(partition = %coordinator.partition.name, "unloading the coordinator");
            coordinator.resign();
        }
    }

    pub(crate) fn at(&self, index: PartitionIndex) -> Option<Arc<Coordinator<S>>> {
        self.table.with(|table| table.get(&index).cloned())
    }

    pub(crate) fn metrics(&self) -> CoordinatorMetrics {
        let all = self.every();
        let count = |(name, state)| (name, all.iter().filter(|one| one.load_state() == state).count());
        let states = [("loading", LoadState::Reading), ("active", LoadState::Complete), ("failed", LoadState::Failed)];
        let queued = Arc::strong_count(&self.timers.queued) - 1;
        CoordinatorMetrics { partitions: states.map(count), queued, timers: Arc::clone(&self.timers) }
    }

    pub(crate) fn every(&self) -> Vec<Arc<Coordinator<S>>> {
        self.table.with(|table| table.values().cloned().collect())
    }
}

/// Awaits many futures with bounded concurrency, and returns their results in order.
pub(crate) async fn some_at_a_time<T>(mut questions: impl Iterator<Item = BoxFuture<T>>) -> Vec<T> {
    let mut replies = Vec::with_capacity(questions.size_hint().0);
    loop {
        let some: Vec<_> = questions.by_ref().take(CONCURRENCY_MAX).collect();
        if some.is_empty() {
            return replies;
        }
        replies.extend(all(some).await);
    }
}
