//! Measures tiered storage. As in Kafka, only the leader reports on a partition's segments.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::Log;

use super::{Failure, Tier, Tiered};
use crate::counts::RemoteCount;
use crate::metrics::{RemoteSegments, TieredMetrics};
use crate::table::Table;

impl Tier {
    /// Returns the metrics of tiered storage, without waiting for a disk or the store.
    pub(crate) fn metrics(&self, table: &Table) -> TieredMetrics {
        let mut topics = BTreeMap::new();
        for tiered in table.all().iter().filter(|partition| partition.is_leader()).filter_map(Tiered::of) {
            tiered.add_segments(topics.entry(tiered.partition.name.topic.clone()).or_default());
        }
        let now = self.env.now().instant;
        let idle = |busy: usize, all: usize| (1.0 - busy as f64 / all as f64).max(0.0);
        let (loads, queued_reads) = self.cache.lock().loads();
        TieredMetrics {
            queued_reads,
            readers_idle: idle(loads, self.config(|config| config.reads_max)),
            copiers_idle: idle(Arc::strong_count(&self.turns) - 1, self.config(|config| config.copies_max)),
            copied_bytes: self.copying.bytes(),
            fetched_bytes: self.fetching.bytes(),
            failures: self.failures.load(Ordering::Relaxed),
            topics,
            copy_throttles: self.copy_throttles.read(now),
            fetch_throttles: self.fetch_throttles.read(now),
            reads: self.reads.read(now),
        }
    }
}

impl Tiered {
    pub(super) fn count(&self, count: RemoteCount, more: u64) {
        self.partition.counts.add_remote(count, more);
    }

    pub(super) fn count_failure(&self, count: RemoteCount, failure: &Failure) {
        self.count(count, failure.is_fault().into());
    }

    pub(super) fn measure_copy_lag(&self, log: &Log) {
        let copies = self.partition.is_leader() && !self.partition.settings.load().tiering.is_copy_disabled;
        let from = copies.then(|| self.partition.first_unstored(log)).flatten();
        *self.remote.copy_lag.lock() = from.map(|from| log.sealed_after(from)).unwrap_or_default();
    }

    fn add_segments(&self, topic: &mut RemoteSegments) {
        let add = |sum: &mut (u64, u64), more: (u64, u64)| *sum = (sum.0 + more.0, sum.1.saturating_add(more.1));
        let log_start = self.partition.status().log_start;
        add(&mut topic.to_copy, *self.remote.copy_lag.lock());
        for segment in self.remote.catalog().segments() {
            add(&mut topic.stored, (1, segment.bytes));
            if segment.run.end <= log_start {
                add(&mut topic.to_delete, (1, segment.bytes));
            }
        }
    }
}
