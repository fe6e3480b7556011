//! Sums up the cuts of a topic's partitions, for the previews of the console and of the command line.

use ottla_advice::topics::change::{Loss, Retention};
use ottla_client::admin::retention::{Cut, Cuts, Limits};
use ottla_vocabulary::Offset;

/// Returns the limits whose cuts a preview needs, or `None` if a change shortens none.
pub fn shortened(before: Retention, after: Option<Retention>) -> Option<Limits> {
    let after = after.filter(|after| after.is_shorter_than(before))?;
    Some(Limits { time: after.time, bytes: after.bytes, is_tiered: before.is_tiered })
}

/// Returns the loss of some cuts, out of `wanted` partitions. Each commit has its group and its partition.
pub fn of_cuts<'a>(cuts: &Cuts, wanted: usize, commits: impl Iterator<Item = (&'a str, i32, Offset)>) -> Loss {
    let sum = |part: fn(&Cut) -> i64| cuts.values().map(|cut| part(cut).max(0) as u64).fold(0, u64::saturating_add);
    let unread = commits.filter(|(_, number, at)| cuts.get(number).is_some_and(|cut| at.0.max(cut.start) < cut.soon));
    let mut unread_by: Vec<String> = unread.map(|(group, ..)| group.to_owned()).collect();
    unread_by.dedup();
    let losing = || cuts.values().filter(|cut| 0 < cut.offsets());
    Loss {
        now: sum(|cut| cut.kept.saturating_sub(cut.start)),
        bytes: losing().try_fold(0, |sum: u64, cut| sum.checked_add(cut.bytes?)),
        soon: sum(|cut| cut.soon.saturating_sub(cut.kept)),
        overdue: sum(|cut| cut.overdue.saturating_sub(cut.soon)),
        is_bound: losing().any(|cut| cut.is_bound),
        emptied: cuts.values().filter(|cut| cut.is_open()).count(),
        unmeasured: wanted - cuts.len(),
        unread_by,
    }
}
