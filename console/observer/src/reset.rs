//! The preview of moving a group's offsets, for the console and `ottla groups reset-offsets`.

use std::collections::{BTreeMap, BTreeSet};

use ottla_advice::{PartitionName, Severity, count};
use ottla_client::admin::reset::Reset;
use ottla_client::{Admin, ClientError};

/// Returns the id of each partition's topic, as text. A topic that does not exist has none.
///
/// # Errors
/// If no broker answers.
pub async fn topic_ids(
    admin: &mut Admin,
    partitions: impl Iterator<Item = &PartitionName>,
) -> Result<BTreeMap<String, String>, ClientError> {
    let names = Vec::from_iter(partitions.map(|name| name.0.as_str()).collect::<BTreeSet<_>>());
    let topics = admin.topics_named(&names).await?.into_values().flatten();
    Ok(topics.map(|topic| (topic.name, topic.id.to_string())).collect())
}

/// Returns the offsets that a reset skips, or repeats if negative. Some may hold no message, because of transactions or
/// compaction. Those before the log's start do not count. Without a valid old offset, the group may have read nothing.
pub fn shift(reset: &Reset) -> i64 {
    reset.new.0 - reset.old.filter(|old| *old <= reset.end).map_or(reset.start, |old| old.max(reset.start)).0
}

/// Says what these resets do, and the deletion of so many offsets.
pub fn consequences(resets: &[Reset], deleted: usize) -> Vec<(Severity, String)> {
    let total = |sign: i64| {
        let shifts = resets.iter().map(shift).filter(|shift| shift.signum() == sign);
        shifts.fold(0_usize, |sum, shift| sum.saturating_add(shift.unsigned_abs() as usize))
    };
    let new = resets.iter().filter(|one| one.old.is_none()).count();
    let clamped = resets.iter().filter(|one| one.is_clamped).count();
    let texts = [
        (total(1), Severity::Look, "message", "The group skips up to {}."),
        (total(-1), Severity::Look, "message", "The group reads up to {} again."),
        (new, Severity::Note, "partition", "The group gets an offset in {} where it has none."),
        (
            deleted,
            Severity::Look,
            "partition",
            "The group loses its offset in {}, where auto.offset.reset then decides.",
        ),
        (clamped, Severity::Note, "partition", "In {}, the offset is out of range, so the nearer end is used."),
    ];
    let texts = texts.into_iter().filter(|(number, ..)| 0 < *number);
    texts.map(|(number, severity, noun, text)| (severity, text.replace("{}", &count(number, noun)))).collect()
}
