//! The decisions of two mirrors that copy one partition in opposite directions.
//!
//! Each log has *originals*, which producers wrote, and *copies* of the other log's originals. A mirror copies only
//! originals, so nothing goes in a circle. It knows the [`Copies`] in its source from the runs topic of the *opposite*
//! mirror, which is in the same cluster. Those runs, read backwards, also start the [`Walk`] that translates an offset.
//!
//! Source and target are those of the mirror that asks, except within the opposite mirror's own runs and ids.

mod arrival;
mod claim;
mod copies;
mod receipt;
mod walk;

use ottla_vocabulary::{Offset, ProducerId, TopicId};

use crate::identical::IMPORT;
use crate::kind::PartitionName;
use crate::offsets::Stored;
use crate::progress::{Cursor, Progress};
use crate::recovery::{Logs, begin_run};
use crate::runs::{TopicIds, is_same_topic};
use crate::settings::{COPY_LATE, FAILBACK};
use crate::translation::Pages;
pub use arrival::Arrival;
pub use claim::Claim;
pub use copies::{Copies, Lookout};
pub use receipt::Receipt;
pub use walk::Walk;

/// Why a partition is not copied: doing so would lose or duplicate records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// Nothing says which records the two logs have in common.
    #[error(
        "both clusters have records, and no runs of an opposite mirror say which of them are copies; give both mirrors \
         the same two aliases, or delete the target topic to have it copied again, or set the connector's offsets"
    )]
    Unrelated,
    /// A log no longer has what the runs describe.
    #[error(
        "one of the clusters has lost records that were mirrored between them; in the cluster that applications do not use, \
         save any records that the other lacks, and delete the topic to have it copied again"
    )]
    Lost,
    /// See [`Copies::echoes`].
    #[error("the opposite mirror copies these records back, so that they arrive twice; add {FAILBACK} to it")]
    Unpaired,
    /// See [`Arrival`].
    #[error(
        "the topic is compacted, and each cluster has records that were written before the other's had arrived; if the \
         source has the newer values, add the topic to {COPY_LATE}; otherwise add it in the opposite mirror, and once \
         that has caught up and applications have left the target, delete its topic to have it copied again"
    )]
    Late,
    /// The opposite mirror writes without a producer id, and may still do so.
    #[error("the source topic still has {IMPORT}=true, so it gets only copies; stop this connector until the failover")]
    SourceImports,
    /// An identical copy cannot be written to the target.
    #[error("identical offsets need {IMPORT}=true on the topic; stop its producers, and then set that")]
    TargetIsOpen,
    /// The offsets that an identical copy needs are taken.
    #[error(
        "it differs from the source from offset {0} on, so offsets cannot stay identical; have them translated instead, \
         or save those records and delete the target topic to have it copied again"
    )]
    Forked(Offset),
}

/// Starts a partition that has no cursor, and returns `None` for any other. The records that the
/// target already has count as originals, so that no translation passes them unchecked. The exception is a position
/// from Java's MirrorMaker, whose target has only copies unless it `is_original` or has an opposite mirror.
///
/// # Errors
/// If the source's records may be copies of the target's, but no opposite mirror says so.
pub fn decide_first_start(
    stored: Stored,
    (logs, source_end): (Logs, Offset),
    (copies, is_original): (Option<&Copies>, bool),
    producer: ProducerId,
) -> Result<Option<Progress>, Refusal> {
    let have_records = logs.source_start < source_end && Offset::ZERO < logs.target_end;
    let is_unrelated = have_records && copies.is_none_or(|copies| Some(logs.source_start) < copies.predecessor_end);
    let position = match stored {
        Stored::Cursor(cursor) if is_same_topic(cursor.ids.target, logs.ids.target) => return Ok(None),
        Stored::Nothing | Stored::Cursor(_) if is_unrelated => return Err(Refusal::Unrelated),
        Stored::Nothing => None,
        Stored::Position(position) if is_original || copies.is_some() => Some(position),
        Stored::Position(_) | Stored::Cursor(_) => return Ok(None),
    };
    Ok(Some(begin_run(position, logs.target_end.0, logs, producer).after_gap(Offset::ZERO)))
}

/// Returns the first source offset that a partition without a stored position should have copied, if any is known. That is
/// the first original since this mirror has `awaited` the topic's first record, or since the opposite mirror has started.
/// Otherwise the copy is new, and starts wherever its source does.
pub fn first_due(awaited: Option<TopicId>, ids: TopicIds, copies: Option<&Copies>) -> Option<Offset> {
    let is_awaited = awaited.is_some_and(|topic| is_same_topic(topic, ids.source));
    match copies {
        Some(copies) if copies.began_empty || !is_awaited => Some(copies.first_original),
        _ => is_awaited.then_some(Offset::ZERO),
    }
}

/// Moves a cursor's end of the target past the originals whose copies precede its next record in the source. No earlier task
/// can have written that record before them, and an idle mirror would otherwise search all of them for its tail.
pub fn narrow_tail(stored: Stored, logs: Logs, opposite: &Pages, partition: &PartitionName) -> Stored {
    let Stored::Cursor(cursor) = stored else { return stored };
    let copies = Copies::find(opposite, partition, logs.ids).filter(|_| cursor.ids.agree(logs.ids));
    let next = copies.map(|copies| copies.skip(cursor.position));
    let passed = next.and_then(|next| opposite.mirrored_before(partition, logs.ids.reversed(), next));
    let target_end = passed.unwrap_or(Offset::ZERO).min(logs.target_end).max(cursor.target_end);
    Stored::Cursor(Cursor { target_end, ..cursor })
}

/// Returns the offset up to which two logs are known to be identical, if the opposite mirror has copied more recently than
/// this one. The rest of the target must be compared before a mirror with identical offsets continues at its end.
pub fn identical_before_turn(stored: Stored, logs: Logs, copies: &Copies) -> Option<Offset> {
    let own = match stored {
        Stored::Cursor(cursor) if cursor.ids.agree(logs.ids) && cursor.run.source == cursor.run.target => {
            cursor.target_end
        }
        Stored::Position(_) => return None,
        Stored::Cursor(_) | Stored::Nothing => Offset::ZERO,
    };
    (own < copies.last.source_end()).then(|| copies.identical_end().unwrap_or(own))
}

/// Returns whether a target partition may have records from `log_start` on in another order than its source. That is so if a
/// copy follows one of the target's originals, but precedes it in the source.
pub fn is_reordered(
    (source, target): (&PartitionName, &PartitionName),
    ids: TopicIds,
    (own, opposite): (&Pages, &Pages),
    log_start: Offset,
) -> bool {
    let returned = || opposite.runs(source, ids.reversed()).filter(|run| 0 < run.count);
    let returned_end = returned().map(|run| run.source_end()).max().unwrap_or(Offset::ZERO);
    if log_start < returned_end && (own.is_thinned(target, ids) || opposite.is_thinned(source, ids.reversed())) {
        return true;
    }
    let is_overtaken = |original: Offset, copy| own.has_copy_from_before(target, ids, original.max(log_start), copy);
    // An original that was not returned yet will follow all records of the source.
    returned().any(|run| is_overtaken(run.source, run.target))
        || own
            .foreign(target, ids)
            .any(|range| returned_end <= range.start && is_overtaken(range.start, Offset(i64::MAX)))
}
