//! The decisions of a mirror with identical offsets: where a partition continues, and when a topic is cut over.
//!
//! The end of the target is the position, so nothing is compared before the cut-over. The stored cursor only proves that
//! the target's records came from this source, and the last records of a killed task stand in for what it had not saved.
//! A partition has a single run from offset 0, which includes the gaps.
//! [Translation](crate::translation) therefore leaves an offset unchanged, unless the target has not reached it.

use std::ops::Range;

use ottla_records::{BatchError, BatchView, Decompressor};
use ottla_vocabulary::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};

use crate::batches::records;
use crate::offsets::Stored;
use crate::progress::{Cursor, Progress};
use crate::recovery::{Logs, content};
use crate::runs::Run;
use crate::settings::CUT_OVER;

/// The topic configuration key with which an Ottla topic keeps the offsets of batches, and rejects producers.
pub const IMPORT: &str = "ottla.import";

/// What is known about a partition in addition to its [`Logs`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Standing {
    /// Whether the target topic has [`IMPORT`].
    pub imports: bool,
    /// Whether the user has asked to cut the topic over.
    pub is_cut_over: bool,
    /// The end of the source.
    pub source_end: Offset,
    /// The offset from which the source has lost records that were fetched.
    pub truncated: Option<Offset>,
}

/// Why a partition cannot have identical offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Obstacle {
    /// The target topic is an ordinary one.
    #[error(
        "identical offsets need an Ottla topic with {IMPORT}=true; set that if the topic is empty, or add the topic \
         to {CUT_OVER} if producers have moved to it"
    )]
    NotImporting,
    /// The target has records of another origin.
    #[error(
        "it has records that this mirror has not copied from the current source topic; delete the target topic to \
         have it copied again"
    )]
    Foreign,
    /// The source has lost records that the target has.
    #[error("the source has lost its records from offset {0} on; delete the target topic to have it copied again")]
    Diverged(Offset),
    /// A stored offset without a cursor would leave the source's history out of a new copy.
    #[error(
        "it is empty, but the connector's stored offset would skip the source's records before offset {0}; reset the \
         connector's offsets"
    )]
    SkipsHistory(Offset),
    /// The source has grown after the cut-over.
    #[error(
        "the topic was cut over, and the source's records from offset {0} on were not copied; stop their producer, \
         send them to the target again, and exclude the topic from the mirror"
    )]
    LeftBehind(Offset),
}

/// Decides where a partition continues. The unused `producer` is needed only if identical offsets are turned off later.
///
/// # Errors
/// If copying on would give the two clusters different records at one offset.
pub fn decide_start(
    stored: Stored,
    logs: Logs,
    standing: Standing,
    producer: ProducerId,
) -> Result<Progress, Obstacle> {
    let known = match stored {
        Stored::Cursor(cursor) if cursor.ids.agree(logs.ids) && cursor.run.source == cursor.run.target => {
            Some(cursor.target_end)
        }
        Stored::Position(position) => Some(position),
        Stored::Cursor(_) | Stored::Nothing => None,
    };
    let begin = |position, target_end: Offset| {
        let run = Run { source: Offset::ZERO, target: Offset::ZERO, count: target_end.0 };
        let (ids, epoch, sequence) = (logs.ids, ProducerEpoch(0), Sequence(0));
        let source_epoch = match stored {
            Stored::Cursor(cursor) if known.is_some() && standing.imports && cursor.position == position => {
                cursor.source_epoch
            }
            _ => LeaderEpoch::NONE,
        };
        Progress::begin(Cursor {
            ids,
            position,
            source_epoch,
            target_end,
            producer,
            epoch,
            sequence,
            page: 0,
            run,
            needs_audit: false,
            examined: Offset::ZERO,
            missed: None,
        })
    };
    if !standing.imports {
        // The end of the target now belongs to its producers. The source is only watched for late records.
        return match known.unwrap_or(Offset::ZERO) {
            _ if !standing.is_cut_over => Err(Obstacle::NotImporting),
            end if end < standing.source_end => Err(Obstacle::LeftBehind(end)),
            end => Ok(begin(end, end)),
        };
    }
    if known.is_none() && Offset::ZERO < logs.target_end {
        return Err(Obstacle::Foreign);
    }
    let common = standing.truncated.unwrap_or(standing.source_end);
    if common < logs.target_end {
        return Err(Obstacle::Diverged(common));
    }
    // A user can skip records by altering the connector's offsets.
    let asked = if let Stored::Position(position) = stored { position.min(standing.source_end) } else { Offset::ZERO };
    if logs.target_end == Offset::ZERO && logs.source_start < asked {
        return Err(Obstacle::SkipsHistory(asked)); // Java's MirrorMaker leaves such offsets behind
    }
    let next = logs.target_end.max(asked);
    let mut progress = begin(next.max(logs.source_start), logs.target_end);
    // A new copy starts wherever its source does.
    if Offset::ZERO < logs.target_end {
        progress.miss(next..logs.source_start);
    } else if let (Stored::Cursor(cursor), Some(Offset::ZERO)) = (stored, known) {
        progress.miss(cursor.position..logs.source_start);
    }
    Ok(progress)
}

/// The records in some offsets of a log. After a cut-over, the end of the target belongs to its producers, so only a
/// comparison shows how far a killed task has copied beyond its cursor.
#[derive(Debug)]
pub struct Excerpt {
    offsets: Range<Offset>,
    records: Vec<(Offset, Timestamp, u64)>,
}

impl Excerpt {
    /// The number of records after which no further batch is needed.
    const RECORDS_ENOUGH: usize = 10_000;

    /// Starts with no records.
    pub fn new(offsets: Range<Offset>) -> Excerpt {
        Excerpt { offsets, records: Vec::new() }
    }

    /// Adds the next batch, and returns whether there is room for another.
    ///
    /// # Errors
    /// If the batch is corrupt.
    pub fn add(&mut self, batch: &BatchView<'_>, decompressor: &mut Decompressor) -> Result<bool, BatchError> {
        for record in records(batch, decompressor)? {
            let record = record?;
            if self.offsets.contains(&record.offset) {
                self.records.push((record.offset, record.timestamp, content(&record)));
            }
        }
        Ok(self.records.len() < Self::RECORDS_ENOUGH)
    }

    /// Returns the offset of the first record.
    pub fn first(&self) -> Option<Offset> {
        self.records.first().map(|record| record.0)
    }

    /// Returns the first offset whose record differs from the one at the same place in another excerpt.
    pub fn first_difference(&self, other: &Excerpt) -> Option<Offset> {
        let shift = other.offsets.start.0 - self.offsets.start.0;
        let differs = |(offset, _, content): &&(Offset, Timestamp, u64)| {
            let found = other.records.binary_search_by_key(&Offset(offset.0 + shift), |record| record.0);
            found.is_ok_and(|index| other.records[index].2 != *content)
        };
        self.records.iter().find(differs).map(|record| record.0)
    }

    /// Returns an offset up to which two logs are equal. It is the start of the excerpts only if the logs differ there.
    pub fn equal_until(&self, other: &Excerpt) -> Offset {
        let equal = self.records.iter().zip(&other.records).take_while(|(one, other)| one == other);
        let first = |excerpt: &Excerpt| excerpt.first().unwrap_or(excerpt.offsets.end);
        equal.last().map_or(first(self).min(first(other)), |(record, _)| record.0.next())
    }
}

/// Why a topic is not cut over yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Delay {
    /// The source has not been seen idle.
    #[error("waiting until the source gets no more records; stop its producers")]
    Busy,
    /// The topics have different numbers of partitions.
    #[error("it has {0} partitions on the source and {1} on the target; wait for the mirror, or add the missing ones")]
    Partitions(usize, usize),
    /// A partition has different ends.
    #[error(
        "partition {0} ends at offset {1} on the source and at {2} on the target; wait until the mirror has caught \
         up and open transactions have ended"
    )]
    Behind(usize, Offset, Offset),
}

/// Decides whether producers may write to a target topic, given the ends of its partitions: on the source a while ago,
/// on the source now, and on the target.
///
/// # Errors
/// If records might be left behind.
pub fn decide_cut_over(earlier: &[Offset], source: &[Offset], target: &[Offset]) -> Result<(), Delay> {
    if earlier != source {
        return Err(Delay::Busy);
    }
    if source.len() != target.len() {
        return Err(Delay::Partitions(source.len(), target.len()));
    }
    let different = source.iter().zip(target).position(|(source, target)| source != target);
    different.map_or(Ok(()), |index| Err(Delay::Behind(index, source[index], target[index])))
}
