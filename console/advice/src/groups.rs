//! The first sentence of the list of groups. For the causes of one group's lag, see [`crate::group`].

use crate::group::BEHIND;
use crate::words::{count, duration, subject};

/// One group in the list.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Standing<'a> {
    /// The group's id.
    pub id: &'a str,
    /// How long its oldest unread record has waited; `None` if that is not known.
    pub seconds_behind: Option<f64>,
    /// True if that record is in a partition without a commit, where the group may have skipped it.
    pub is_uncertain: bool,
    /// True if it has members.
    pub has_members: bool,
}

/// Says how many groups are behind, and names the one that matters most: a running group before an abandoned one.
/// `is_complete` is false if groups may be missing, or the figures are old.
pub fn summarize(groups: &[Standing<'_>], is_complete: bool) -> String {
    let seconds = |one: &Standing<'_>| one.seconds_behind.unwrap_or(0.0);
    let behind = groups.iter().filter(|one| BEHIND <= seconds(one));
    let worst = behind.clone().max_by(|a, b| a.has_members.cmp(&b.has_members).then(seconds(a).total_cmp(&seconds(b))));
    let unknown = groups.iter().filter(|one| one.seconds_behind.is_none()).count();
    let Some(worst) = worst else {
        return match (groups, unknown) {
            _ if !is_complete => "No group is known to be behind, but not all could be checked.".to_owned(),
            ([], _) => "No group reads from this cluster yet.".to_owned(),
            ([only], 0) => format!("Group {} keeps up.", only.id),
            (_, 0) => format!("All {} groups keep up.", groups.len()),
            _ => format!("No group is known to be behind, but the delay of {} is not known.", count(unknown, "group")),
        };
    };
    // The list's times are estimates. A group's own page has the exact one.
    let unit = [86_400.0, 3600.0, 60.0].into_iter().find(|unit| 2.0 * unit <= seconds(worst)).unwrap_or(5.0);
    let state = format!(
        "{} {} about {} behind{}",
        worst.id,
        if worst.is_uncertain { "may be" } else { "is" },
        duration((seconds(worst) / unit).round() * unit),
        if worst.has_members { "" } else { " and has no members" }
    );
    match behind.count() {
        1 if groups.len() == 1 || 0 < unknown || !is_complete => format!("Group {state}."),
        1 => format!("Group {state}. The {} up.", if groups.len() == 2 { "other one keeps" } else { "others keep" }),
        many => format!("{many} of {} behind. Group {state}.", subject(groups.len(), "group", ["is", "are"])),
    }
}
