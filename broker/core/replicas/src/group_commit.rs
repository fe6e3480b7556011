//! Makes the records of many partitions durable with one write and one sync of their directory's journal.
//!
//! One job commits whatever is queued, without a timer, until nothing is left. Once the journal is half full, a task
//! flushes the logs that have records in it, and frees their pages. Nothing waits for room: a partition that the journal
//! does not take flushes its own log. So does one whose log stays locked, as in a roll, or all others would wait for it.
//!
//! Pages are also freed when they are old, and are then erased. So no deletion of records has to think of the journal.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use ottla_commit_log::FileError;
use ottla_commit_log::journal::Journal;
use ottla_vocabulary::Duration;
use ottla_waiting::{Disks, Lock, Work, ranks, wake_together};

use crate::directory::Directory;
use crate::partition::{Partition, SyncStep};

/// A write takes no further partition at this size, which bounds its buffer.
const WRITE_BYTES_MAX: usize = 1 << 20;

/// From this use of the journal on, logs are flushed to free it.
const FREE_FROM_PERCENT: u64 = 50;
/// The pause after each of those flushes, so that they leave most of the disk's requests to the journal.
const FLUSH_PAUSE: Duration = Duration::from_millis(10);
/// From this use on, there are no pauses.
const HURRY_FROM_PERCENT: u64 = 75;
/// The pause after a failed flush. Each attempt logs an error.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// A journal without a commit for this long confirms its last one.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);
/// A page is erased after one to two of these intervals. A shorter one would cost each busy log more syncs.
const ERASE_INTERVAL: Duration = Duration::from_secs(30);

/// The journal of a log directory, and the partitions that use it.
#[derive(Debug)]
pub(crate) struct GroupCommit {
    journal: Arc<Journal>,
    state: Lock<State>,
    is_closing: AtomicBool,
}

#[derive(Debug, Default)]
struct State {
    /// The partitions that wait for a commit, each at most once.
    queued: Vec<Weak<Partition>>,
    is_committing: bool,
    /// The partitions with commits since the last freeing began, by lease.
    unflushed: BTreeMap<u64, Weak<Partition>>,
    is_freeing: bool,
    /// The pages below this number are old, and are freed even if the journal has room.
    old_end: u64,
}

impl GroupCommit {
    pub(crate) fn new(journal: Arc<Journal>) -> Arc<GroupCommit> {
        let state = Lock::new(ranks::TABLE, State::default());
        Arc::new(GroupCommit { journal, state, is_closing: AtomicBool::new(false) })
    }

    /// Queues a partition whose sync has begun. [`Partition::end_sync`] follows.
    pub(crate) fn queue(self: &Arc<Self>, disks: &Disks, directory: &Arc<Directory>, partition: &Arc<Partition>) {
        self.begin_committing(disks, directory, Some(partition));
    }

    /// Confirms the last commit of an idle journal, and erases old pages, until the task is dropped.
    pub(crate) async fn maintain(self: &Arc<Self>, disks: &Disks, directory: &Arc<Directory>) {
        let (mut seen, mut confirmed) = (0, 0);
        let (mut old_end, mut next_old_end) = (0, 0);
        let mut interval_end = disks.runtime().now().instant + ERASE_INTERVAL;
        loop {
            disks.sleep(IDLE_INTERVAL).await;
            if self.has_ended(directory) {
                continue;
            }
            let written = self.journal.written();
            let is_idle = std::mem::replace(&mut seen, written) == written;
            if is_idle && confirmed < written && self.write(disks, directory, Journal::confirm).await.is_some() {
                confirmed = written;
            }
            let now = disks.runtime().now().instant;
            if interval_end <= now {
                interval_end = now + ERASE_INTERVAL;
                old_end = std::mem::replace(&mut next_old_end, written);
            }
            if self.journal.freed() < old_end {
                self.state.with(|state| state.old_end = old_end);
                self.begin_committing(disks, directory, None);
            }
            while self.write(disks, directory, move |journal| journal.erase(old_end)).await == Some(true) {
                disks.sleep(FLUSH_PAUSE).await;
            }
        }
    }

    /// Starts the job that commits, unless it is running.
    fn begin_committing(
        self: &Arc<Self>,
        disks: &Disks,
        directory: &Arc<Directory>,
        partition: Option<&Arc<Partition>>,
    ) {
        let is_committing = self.state.with(|state| {
            state.queued.extend(partition.map(Arc::downgrade));
            std::mem::replace(&mut state.is_committing, true)
        });
        if !is_committing {
            let this = Arc::clone(self);
            let later = disks.clone();
            let directory = Arc::clone(directory);
            disks.queue(directory.disk, Work::Sync, move || this.commit_queued(&later, &directory));
        }
    }

    /// Stops freeing pages. A log that is being closed looks like a deleted one, but still needs its records.
    pub(crate) fn begin_close(&self) {
        self.is_closing.store(true, Ordering::SeqCst);
    }

    fn commit_queued(self: &Arc<Self>, disks: &Disks, directory: &Arc<Directory>) {
        self.begin_freeing(disks, directory);
        loop {
            let queued = self.state.with(|state| {
                state.is_committing = !state.queued.is_empty();
                std::mem::take(&mut state.queued)
            });
            if queued.is_empty() {
                return;
            }
            let mut partitions = queued.iter().filter_map(Weak::upgrade).peekable();
            while partitions.peek().is_some() {
                self.commit(disks, directory, &mut partitions);
                self.begin_freeing(disks, directory);
            }
        }
    }

    /// Commits as many partitions as fit in one write.
    fn commit(&self, disks: &Disks, directory: &Directory, partitions: &mut impl Iterator<Item = Arc<Partition>>) {
        let mut pages = self.journal.begin();
        let mut copies = Vec::new();
        while pages.bytes() < WRITE_BYTES_MAX
            && let Some(partition) = partitions.next()
        {
            match partition.copy_to_journal(directory, &self.journal, &mut pages) {
                SyncStep::Commit(copied) => copies.push((partition, copied)),
                SyncStep::Flush => partition.queue_flush(disks),
                SyncStep::End => partition.end_sync(disks, true),
            }
        }
        if copies.is_empty() {
            return;
        }
        if let Err(error) = directory.time_sync(|| self.journal.commit(pages)) {
            report(disks, directory, &error);
            copies.iter().for_each(|(partition, _)| partition.queue_flush(disks));
            return;
        }
        let leases = copies.iter().map(|(partition, copied)| (copied.lease, Arc::downgrade(partition)));
        self.state.with(|state| state.unflushed.extend(leases));
        // A request that waits for many of these partitions is woken once.
        wake_together(|| {
            for (partition, copied) in copies {
                partition.on_journaled(disks, copied);
            }
        });
    }

    /// Starts to free all pages, if that is due. It runs between commits, so the partitions match the pages.
    fn begin_freeing(self: &Arc<Self>, disks: &Disks, directory: &Arc<Directory>) {
        let unflushed = self.state.with(|state| {
            let is_needed = FREE_FROM_PERCENT <= self.journal.used_percent() || self.journal.freed() < state.old_end;
            let is_due = is_needed && !state.is_freeing;
            state.is_freeing |= is_due;
            is_due.then(|| std::mem::take(&mut state.unflushed))
        });
        let Some(unflushed) = unflushed else { return };
        let partitions = unflushed.into_values().collect();
        let freeing = Arc::clone(self).free(disks.clone(), Arc::clone(directory), partitions, self.journal.written());
        disks.runtime().spawn(Box::pin(freeing));
    }

    /// Flushes these partitions one after the other, and frees the pages up to `written`.
    async fn free(
        self: Arc<Self>,
        disks: Disks,
        directory: Arc<Directory>,
        mut partitions: Vec<Weak<Partition>>,
        written: u64,
    ) {
        while let Some(partition) = partitions.pop() {
            let flushed = Weak::clone(&partition);
            let place = directory.place;
            // A move to another directory has synced the whole log there.
            let flush =
                move || flushed.upgrade().is_none_or(|one| one.directory().place != place || one.sync_all().is_ok());
            let is_flushed = disks.later(directory.disk, Work::Sync, flush).await;
            if self.has_ended(&directory) {
                return;
            }
            if !is_flushed {
                partitions.push(partition);
                disks.sleep(RETRY_PAUSE).await;
            } else if self.journal.used_percent() < HURRY_FROM_PERCENT {
                disks.sleep(FLUSH_PAUSE).await;
            }
        }
        while self.write(&disks, &directory, move |journal| journal.free(written)).await.is_none() {
            if self.has_ended(&directory) {
                return;
            }
            disks.sleep(RETRY_PAUSE).await;
        }
        self.state.with(|state| state.is_freeing = false);
    }

    /// Runs a write to the journal on a thread of its disk. Returns `None` if it has failed.
    async fn write<T: Send + 'static>(
        &self,
        disks: &Disks,
        directory: &Directory,
        write: impl FnOnce(&Journal) -> Result<T, FileError> + Send + 'static,
    ) -> Option<T> {
        let journal = Arc::clone(&self.journal);
        let outcome = disks.later(directory.disk, Work::Sync, move || write(&journal)).await;
        if let Err(error) = &outcome
            && !self.has_ended(directory)
        {
            report(disks, directory, error);
        }
        outcome.ok()
    }

    fn has_ended(&self, directory: &Directory) -> bool {
        self.is_closing.load(Ordering::SeqCst) || directory.failure().is_some()
    }
}

fn report(disks: &Disks, directory: &Directory, error: &FileError) {
    directory.health.refusals.write(disks.runtime().now().instant, |omitted_before| {
        tracing::error!(omitted_before, "commit the journal: {error}");
    });
    directory.health.on_refusal(error);
}
