//! Moves a partition to another log directory: a copy replicates the log like a follower, and then replaces it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::producer_state::ProducerState;
use ottla_commit_log::{AppendError, FileError, Log, LogCopy, ReadError, ReadLimits, Replaced, Span};
use ottla_vocabulary::{LeaderEpoch, Now, Offset, Uuid};

use super::read::end_of_epoch;
use super::replicate::divergence_point;
use super::{LogState, Partition, Phase};
use crate::directory::Directory;

/// The next step that brings a copy closer to the log.
#[derive(Debug)]
pub(crate) enum Lacking<R> {
    /// The copy is up to date.
    Nothing,
    /// Append these records.
    Records(R),
    /// Truncate, because an epoch ends earlier in the log.
    Cut(LeaderEpoch, Offset),
    /// Restart at the end of this state, because the copy has nothing in common with the log.
    Start(ProducerState),
}

/// Why a relocation failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NotRelocated {
    #[error("its log was closed")]
    Closed,
    #[error("a part of its log is missing")]
    Incomplete,
    #[error(transparent)]
    Storage(#[from] FileError),
    #[error(transparent)]
    Unreadable(#[from] ReadError),
    #[error(transparent)]
    Unwritable(#[from] AppendError),
}

/// Returns the next step for a copy that ends at `end` with a record of `epoch`.
fn lacking(
    state: &mut LogState,
    (epoch, end): (LeaderEpoch, Offset),
    bytes_max: u32,
) -> Result<Lacking<Span>, ReadError> {
    let log = &mut state.log;
    let restart = |log: &mut Log| log.producers_at_start().map(Lacking::Start);
    // The log no longer has the epochs that would show whether these records have diverged.
    let is_deleted = epoch != LeaderEpoch::NONE && end == log.log_start();
    if std::mem::take(&mut state.is_copy_stale) || is_deleted {
        return restart(log);
    }
    if epoch != LeaderEpoch::NONE {
        match end_of_epoch(log, epoch, LeaderEpoch(i32::MAX)) {
            Some((known, known_end)) if known < epoch || known_end < end => return Ok(Lacking::Cut(known, known_end)),
            Some(_) => {}
            None => return restart(log),
        }
    }
    if !(log.log_start()..=log.log_end()).contains(&end) {
        return restart(log);
    }
    let limits = ReadLimits { upper_bound: log.log_end(), bytes_max, at_least_one: true };
    Ok(log.read(end, limits)?.map_or(Lacking::Nothing, Lacking::Records))
}

impl Lacking<Span> {
    fn read(self) -> Result<Lacking<Vec<u8>>, FileError> {
        Ok(match self {
            Lacking::Nothing => Lacking::Nothing,
            Lacking::Records(span) => Lacking::Records(span.read()?),
            Lacking::Cut(epoch, end) => Lacking::Cut(epoch, end),
            Lacking::Start(start) => Lacking::Start(start),
        })
    }
}

/// Returns the last epoch and the end offset of a copy, for [`Partition::lacking`].
pub(crate) fn end_of(copy: &Log) -> (LeaderEpoch, Offset) {
    (copy.epochs().latest().map_or(LeaderEpoch::NONE, |latest| latest.epoch), copy.log_end())
}

/// Applies a step to a copy.
pub(crate) fn follow(copy: &mut LogCopy, lacking: &Lacking<Vec<u8>>, now: Now) -> Result<(), AppendError> {
    match lacking {
        Lacking::Nothing => {}
        Lacking::Records(records) => copy.append(records, now)?,
        Lacking::Cut(epoch, end) => {
            let end = divergence_point(&copy.log, (*epoch, *end));
            copy.log.truncate_unchecked(end, now)?;
        }
        Lacking::Start(producers) => copy.log.reset_to_producers(producers.clone(), now)?,
    }
    Ok(())
}

impl Partition {
    /// Reads the next step for a copy. May block on the disk.
    pub(crate) fn lacking(&self, end: (LeaderEpoch, Offset), bytes_max: u32) -> Result<Lacking<Vec<u8>>, NotRelocated> {
        let found = self.log.with(|slot| {
            let state = slot.as_mut()?;
            // A pass could remove a tombstone whose older value is in the copy already. No pass begins during a move.
            state.log.interrupt_compaction();
            Some(lacking(state, end, bytes_max))
        });
        Ok(found.ok_or(NotRelocated::Closed)??.read()?)
    }

    /// Adds a new replica to the count of its directory.
    pub(crate) fn count(&self) {
        let directory = self.directory.load_full();
        directory.replica_count.fetch_add(1, Ordering::Relaxed);
        self.counted_in.store(Some(directory));
    }

    /// Removes a deleted replica from the count of its directory.
    pub(crate) fn uncount(&self) {
        if let Some(directory) = self.counted_in.swap(None) {
            directory.replica_count.fetch_sub(1, Ordering::Relaxed);
        }
    }

    /// Replaces the log with its copy in another directory. Writes are blocked while the remainder is copied, so that
    /// should be small. The syncs take 4 ms on an idle SSD and 36 ms on a saturated one.
    pub(crate) fn relocate(
        &self,
        mut copy: LogCopy,
        to: &Arc<Directory>,
        unique: Uuid,
        now: Now,
    ) -> Result<Replaced, NotRelocated> {
        let (replaced, woken) = self.log.with(|slot| {
            // A deleted partition keeps its log until the disk thread gets to it.
            let state = slot.as_mut().filter(|_| self.status().phase != Phase::Closed).ok_or(NotRelocated::Closed)?;
            if let Some(failure) = state.log.failure() {
                return Err(NotRelocated::Storage(failure.clone()));
            }
            let bytes_max = state.log.settings().segment_bytes;
            loop {
                match lacking(state, end_of(&copy.log), bytes_max)?.read()? {
                    Lacking::Nothing => break,
                    lacking => follow(&mut copy, &lacking, now)?,
                }
            }
            if copy.log.log_end() != state.log.log_end() {
                return Err(NotRelocated::Incomplete);
            }
            let replaced = copy.replace(&mut state.log, unique, now)?;
            self.directory.store(Arc::clone(to));
            // A deletion in the meantime has taken it out of the counts.
            if let Some(from) = self.counted_in.rcu(|from| from.as_ref().map(|_| Arc::clone(to))) {
                from.replica_count.fetch_sub(1, Ordering::Relaxed);
                to.replica_count.fetch_add(1, Ordering::Relaxed);
            }
            self.entries.forget();
            (state.unsynced_since, state.rolled) = (None, false);
            Ok((replaced, self.show_cut(state).1))
        })?;
        drop(woken);
        Ok(replaced)
    }
}

impl NotRelocated {
    /// Returns the I/O error, if that is the cause.
    pub(crate) fn refusal(&self) -> Option<&FileError> {
        match self {
            NotRelocated::Storage(error)
            | NotRelocated::Unreadable(ReadError::Storage(error))
            | NotRelocated::Unwritable(AppendError::Storage(error)) => Some(error),
            _ => None,
        }
    }
}
