//! A source task's entries in Connect's offset topic.
//!
//! Java stores the offset of the last mirrored record. The native mirror adds its [`Cursor`] in a field that Java
//! ignores, and drops when it writes the entry. So a cursor is present only if the native mirror was the last writer.

use ottla_vocabulary::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, TopicId};
use serde_json::{Value, json};

use crate::kind::{Kind, PartitionName};
use crate::missed::Missed;
use crate::progress::Cursor;
use crate::runs::{Run, TopicIds};

/// The field that holds the cursor.
const CURSOR: &str = "ottla";
/// The field that holds [`Cursor::source_epoch`]. Readers that do not know it still accept the cursor.
const SOURCE_EPOCH: &str = "ottlaEpoch";
/// The field that is present if [`Cursor::needs_audit`].
const AUDIT: &str = "ottlaAudit";
/// The field that holds [`Cursor::examined`].
const EXAMINED: &str = "ottlaExamined";
/// The field that holds [`Cursor::missed`].
const MISSED: &str = "ottlaMissed";
/// The field of an entry without a cursor that holds the id of the source topic. See [`awaiting_offset`].
const AWAITED: &str = "ottlaAwaited";
/// The first word of an encoded cursor.
const VERSION: &str = "1";

/// What is known about a partition when a task starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stored {
    /// The partition has never been mirrored, or its offset was reset.
    Nothing,
    /// The next offset to read, as Java or a user has set it.
    Position(Offset),
    /// The complete state of an earlier native task.
    Cursor(Cursor),
}

impl Stored {
    /// Returns the next offset to read, if one is stored.
    pub fn position(&self) -> Option<Offset> {
        match self {
            Stored::Nothing => None,
            Stored::Position(position) => Some(*position),
            Stored::Cursor(cursor) => Some(cursor.position),
        }
    }
}

/// Returns Connect's source partition for a partition of the cluster with this alias, with the keys in Java's order.
pub fn source_partition(alias: &str, (topic, partition): &PartitionName) -> Value {
    json!({"cluster": alias, "partition": partition, "topic": topic})
}

/// Returns the partition that one of Connect's source partitions names, if it belongs to the cluster with this alias.
pub fn partition_name(alias: &str, partition: &Value) -> Option<PartitionName> {
    let name = (partition["topic"].as_str()?.to_owned(), i32::try_from(partition["partition"].as_i64()?).ok()?);
    (partition["cluster"] == alias).then_some(name)
}

/// Returns Connect's source offset for a cursor.
pub fn source_offset(cursor: &Cursor) -> Value {
    let Cursor { ids, position, source_epoch, target_end, producer, epoch, sequence, page, run, .. } = cursor;
    let numbers = [
        position.0,
        target_end.0,
        producer.0,
        epoch.0.into(),
        sequence.0.into(),
        *page,
        run.source.0,
        run.target.0,
        run.count,
    ];
    let numbers = numbers.map(|number| number.to_string()).join(" ");
    let text = format!("{VERSION} {} {} {numbers}", ids.source, ids.target);
    let mut offset = json!({"offset": position.0 - 1, CURSOR: text});
    if *source_epoch != LeaderEpoch::NONE {
        offset[SOURCE_EPOCH] = json!(source_epoch.0);
    }
    if cursor.needs_audit {
        offset[AUDIT] = json!(true);
    }
    if cursor.examined != Offset::ZERO {
        offset[EXAMINED] = json!(cursor.examined.0);
    }
    if let Some(missed) = cursor.missed {
        offset[MISSED] = json!(missed.to_string());
    }
    offset
}

/// Returns Connect's source offset for a partition that waits for the first record of a source topic, and has no cursor.
/// A failback decides where it starts only when that record arrives, so this entry counts as [`Stored::Nothing`].
pub fn awaiting_offset(topic: TopicId) -> Value {
    json!({"offset": -1, AWAITED: topic.to_string()})
}

/// Returns the source topic of an [`awaiting_offset`].
pub fn awaited_topic(offset: &Value) -> Option<TopicId> {
    offset[AWAITED].as_str()?.parse().ok().map(TopicId)
}

/// Interprets Connect's source offset. A cursor is ignored if a user has changed the offset next to it.
pub fn stored(offset: &Value) -> Stored {
    let Some(position) = offset["offset"].as_i64().map(|last| Offset(last.saturating_add(1))) else {
        return Stored::Nothing;
    };
    match offset[CURSOR].as_str().and_then(parse_cursor) {
        Some(cursor) if cursor.position == position => {
            let epoch = offset[SOURCE_EPOCH].as_u64().and_then(|epoch| i32::try_from(epoch).ok());
            let source_epoch = epoch.map_or(LeaderEpoch::NONE, LeaderEpoch);
            Stored::Cursor(Cursor {
                source_epoch,
                needs_audit: offset[AUDIT] == true,
                examined: offset[EXAMINED].as_i64().map_or(Offset::ZERO, Offset),
                missed: offset[MISSED].as_str().and_then(Missed::parse),
                ..cursor
            })
        }
        _ if position <= Offset::ZERO => Stored::Nothing,
        _ => Stored::Position(position),
    }
}

/// Checks an entry that a user wants to store, by Java's rules. Any entry may be deleted.
///
/// # Errors
/// Names the missing or invalid field.
pub fn validate(kind: Kind, partition: &Value, offset: Option<&Value>) -> Result<(), String> {
    let Some(offset) = offset.filter(|offset| !offset.is_null()) else { return Ok(()) };
    let strings = match kind {
        Kind::Source => ["cluster", "topic"],
        Kind::Checkpoint => ["group", "topic"],
        Kind::Heartbeat => ["sourceClusterAlias", "targetClusterAlias"],
    };
    if let Some(key) = strings.into_iter().find(|key| !partition[key].is_string()) {
        return Err(format!("source partition {partition} must have a string under the key '{key}'"));
    }
    let is_number = partition["partition"].as_u64().is_some_and(|number| i32::try_from(number).is_ok());
    if kind != Kind::Heartbeat && !is_number {
        return Err(format!("source partition {partition} must have a partition number under the key 'partition'"));
    }
    match (kind, offset["offset"].as_i64()) {
        (Kind::Source, Some(0..)) | (_, Some(0)) => Ok(()),
        // The listed entry of an empty partition may be sent back.
        (Kind::Source, Some(-1)) if matches!(stored(offset), Stored::Cursor(_)) || awaited_topic(offset).is_some() => {
            Ok(())
        }
        (Kind::Source, _) => {
            Err(format!("source offset {offset} must have a non-negative integer under the key 'offset'"))
        }
        _ => Err(format!("source offset {offset} must have the value 0 under the key 'offset'")),
    }
}

fn parse_cursor(text: &str) -> Option<Cursor> {
    let mut words = text.strip_prefix(VERSION)?.strip_prefix(' ')?.split(' ');
    let mut id = || words.next()?.parse().ok().map(TopicId);
    let ids = TopicIds { source: id()?, target: id()? };
    // The bound keeps sums of these numbers from overflowing.
    let number = |word: &str| word.parse().ok().filter(|number| (0..1 << 61).contains(number));
    let numbers: Vec<i64> = words.map(number).collect::<Option<_>>()?;
    let [position, target_end, producer, epoch, sequence, page, source, target, count] = numbers.try_into().ok()?;
    Some(Cursor {
        ids,
        position: Offset(position),
        source_epoch: LeaderEpoch::NONE,
        target_end: Offset(target_end),
        producer: ProducerId(producer),
        epoch: ProducerEpoch(epoch.try_into().ok()?),
        sequence: Sequence(sequence.try_into().ok()?),
        page,
        run: Run { source: Offset(source), target: Offset(target), count },
        needs_audit: false,
        examined: Offset::ZERO,
        missed: None,
    })
}
