//! Reads for fetches that wait for a thread of the partition's disk.
//!
//! The fetch owns its read, and the partition holds only a weak reference and queues one job at a time. However often
//! clients give up and retry while a disk hangs, the memory used is proportional to the fetches that still wait.

use std::collections::VecDeque;
use std::fmt;
use std::sync::{Arc, Weak};

use ottla_commit_log::Prefetch;
use ottla_vocabulary::{Duration, Instant};
use ottla_waiting::{Account, BoxFuture, Disks, Inbox, Work};
use parking_lot::Mutex;

use super::{Fetched, Isolation, Partition, PartitionRequest, Scope};

/// The reads of one partition, oldest first. Exactly one job is on its way to the disk unless this is empty.
pub(super) type QueuedReads = VecDeque<Weak<QueuedRead>>;

/// A call of [`Partition::fetch`] that runs later. Dropping it cancels the read.
#[derive(Debug)]
pub(crate) struct QueuedRead {
    asked: PartitionRequest,
    scope: Scope,
    bytes_max: u32,
    /// If this is false, the byte limit may make the read find nothing although there are records.
    pub(crate) at_least_one: bool,
    /// The inbox and the key that announce the result.
    notify: (Arc<Inbox>, u32),
    account: Option<Account>,
    queued_at: Instant,
    result: Mutex<Option<(Fetched, Duration)>>,
    loading: Loading,
}

/// The job that loads the records of a read. Dropping it cancels the job, unless that has started.
#[derive(Default)]
struct Loading(Mutex<Option<BoxFuture<()>>>);

impl fmt::Debug for Loading {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Loading")
    }
}

impl QueuedRead {
    /// Takes the result and the time that it has waited for the disk, if the read has finished.
    pub(crate) fn take(&self) -> Option<(Fetched, Duration)> {
        self.result.lock().take()
    }

    /// Reads now if the records are cached, and otherwise on a thread that no append or cached read waits for.
    fn start(self: Arc<Self>, partition: Arc<Partition>, disks: &Disks) {
        let Some(prefetch) = partition.uncached(&self.asked, self.bytes_max, self.at_least_one) else {
            return self.run(&partition, disks);
        };
        let (read, later) = (Arc::downgrade(&self), disks.clone());
        let work = if self.scope.isolation == Isolation::Replicate { Work::Replicate } else { Work::Read };
        let loading = disks.run_cancellable(partition.disk(), work, move || {
            prefetch.load();
            if let Some(read) = read.upgrade() {
                read.run(&partition, &later);
            }
        });
        *self.loading.0.lock() = Some(loading);
    }

    fn run(&self, partition: &Partition, disks: &Disks) {
        let start = disks.runtime().now().instant;
        let fetched = partition.fetch(&self.asked, self.scope, self.bytes_max, self.at_least_one);
        *self.result.lock() = Some((fetched, disks.runtime().now().instant.since(self.queued_at)));
        self.notify.0.put(self.notify.1);
        if let Some(account) = &self.account {
            account.charge(start);
        }
    }
}

impl Partition {
    /// Returns the prefetch for a read whose lookups are not in the page cache.
    pub(crate) fn uncached(&self, asked: &PartitionRequest, bytes_max: u32, at_least_one: bool) -> Option<Prefetch> {
        if bytes_max == 0 && !at_least_one {
            return None;
        }
        let prefetch = self.with_log(|log| log.prefetch(asked.offset, bytes_max.min(asked.bytes_max)))?;
        prefetch.filter(|prefetch| !prefetch.is_cached())
    }

    /// Runs [`Partition::fetch`] on a disk thread once the log is open, and then puts the key into the inbox.
    pub(crate) fn fetch_later(
        self: &Arc<Self>,
        disks: &Disks,
        asked: PartitionRequest,
        scope: Scope,
        bytes_max: u32,
        at_least_one: bool,
        notify: (Arc<Inbox>, u32),
    ) -> Arc<QueuedRead> {
        let (account, result, loading) = (Account::current(), Mutex::new(None), Loading::default());
        let queued_at = disks.runtime().now().instant;
        let read =
            Arc::new(QueuedRead { asked, scope, bytes_max, at_least_one, notify, account, queued_at, result, loading });
        let is_first = self.queued_reads.with(|reads| {
            let is_first = reads.is_empty();
            if reads.len() == reads.capacity() {
                reads.retain(|read| 0 < read.strong_count());
                reads.reserve(reads.len()); // so that the cost of the scan is amortized
            }
            reads.push_back(Arc::downgrade(&read));
            is_first
        });
        if is_first {
            let (this, later) = (Arc::clone(self), disks.clone());
            disks.runtime().spawn(Box::pin(async move {
                this.opened().await;
                this.queue_next_read(&later);
            }));
        }
        read
    }

    /// Queues a job for the oldest read. Each job queues the next, so the partitions of a disk take turns.
    fn queue_next_read(self: &Arc<Self>, disks: &Disks) {
        let (this, later) = (Arc::clone(self), disks.clone());
        disks.queue(self.disk(), Work::Serve, move || {
            let (read, has_more) = this.queued_reads.with(|reads| {
                let read = std::iter::from_fn(|| reads.pop_front()).find_map(|read| read.upgrade());
                if reads.is_empty() {
                    reads.shrink_to_fit();
                }
                (read, !reads.is_empty())
            });
            if has_more {
                this.queue_next_read(&later);
            }
            if let Some(read) = read {
                read.start(this, &later);
            }
        });
    }
}
