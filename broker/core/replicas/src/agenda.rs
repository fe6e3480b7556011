//! Lists the partitions that periodic work must visit, so that idle partitions cost nothing.
//!
//! A partition puts itself on its directory's agenda when it changes. A task takes its list, and puts those partitions
//! back that it must see again.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use ottla_vocabulary::TopicId;
use ottla_waiting::blocking;
use parking_lot::Mutex;

use crate::partition::Partition;

/// A kind of periodic work.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Chore {
    /// Checking which followers are in sync.
    InSync,
    /// Checking whether the log needs a sync.
    Sync,
    /// Checkpointing the high watermark.
    HighWatermark,
    /// Sampling the load.
    Load,
    /// Recovering a log that has failed.
    Repair,
    /// Unlinking the files of removed segments.
    Unlink,
}

const CHORES: usize = Chore::Unlink as usize + 1;

/// Visiting this many partitions takes about 0.1 ms.
const QUICK_VISIT_MAX: usize = 256;

type Entry = (TopicId, Weak<Partition>);

/// The lists of one log directory.
#[derive(Debug, Default)]
pub(crate) struct Agenda([Mutex<Vec<Entry>>; CHORES]);

/// A partition's entries in the agenda.
#[derive(Debug, Default)]
pub(crate) struct Entries {
    partition: OnceLock<Entry>,
    is_listed: [AtomicBool; CHORES],
}

impl Agenda {
    /// Takes the partitions of a chore. One that changes from now on is listed again.
    pub(crate) fn take(&self, chore: Chore) -> Vec<(TopicId, Arc<Partition>)> {
        let listed = std::mem::take(&mut *self.0[chore as usize].lock());
        let partitions = listed.iter().filter_map(|(topic, partition)| Some((*topic, partition.upgrade()?)));
        partitions.inspect(|(_, one)| one.entries.is_listed[chore as usize].store(false, Ordering::SeqCst)).collect()
    }
}

impl Entries {
    /// Forgets the entries after the partition has moved, because its former directory may never take them.
    pub(crate) fn forget(&self) {
        self.is_listed.iter().for_each(|is_listed| is_listed.store(false, Ordering::SeqCst));
    }
}

impl Partition {
    /// Lets a new partition list itself.
    pub(crate) fn join_agenda(self: &Arc<Self>, topic: TopicId) {
        self.entries.partition.get_or_init(|| (topic, Arc::downgrade(self)));
    }

    /// Lists the partition for a chore. Call it after the change that the chore must see.
    pub(crate) fn schedule(&self, chore: Chore) {
        let is_listed = &self.entries.is_listed[chore as usize];
        if !is_listed.load(Ordering::SeqCst) && !is_listed.swap(true, Ordering::SeqCst) {
            self.directory().agenda.0[chore as usize].lock().extend(self.entries.partition.get().cloned());
        }
    }

    /// Lists the partition for every chore that a healthy log needs.
    pub(crate) fn schedule_all(&self) {
        [Chore::InSync, Chore::Sync, Chore::HighWatermark, Chore::Load]
            .into_iter()
            .for_each(|chore| self.schedule(chore));
    }
}

/// Calls a function that visits partitions. If they are many, no request waits for it.
pub(crate) fn visit<P, T>(partitions: Vec<P>, act: impl FnOnce(Vec<P>) -> T) -> T {
    if partitions.len() <= QUICK_VISIT_MAX { act(partitions) } else { blocking(|| act(partitions)) }
}
