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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sentence_names_a_running_group_first_and_admits_what_is_not_known() {
        let group = |id, seconds_behind, has_members| Standing { id, seconds_behind, is_uncertain: false, has_members };
        let (well, unknown) = (group("well", Some(4.0), true), group("unknown", None, true));
        let (slow, left) = (group("slow", Some(252.0), true), group("left", Some(9e5), false));
        let cases: [(&[Standing<'_>], &str); 7] = [
            (&[], "No group reads from this cluster yet."),
            (&[well], "Group well keeps up."),
            (&[well, group("idle", Some(0.0), false)], "All 2 groups keep up."),
            (&[well, unknown], "No group is known to be behind, but the delay of 1 group is not known."),
            (&[well, well, slow], "Group slow is about 4 min behind. The others keep up."),
            (&[unknown, left], "Group left is about 10 days behind and has no members."),
            (&[left, slow, well], "2 of 3 groups are behind. Group slow is about 4 min behind."),
        ];
        for (groups, expected) in cases {
            assert_eq!(summarize(groups, true), expected);
        }
        assert_eq!(summarize(&[well], false), "No group is known to be behind, but not all could be checked.");
        assert_eq!(
            summarize(&[Standing { is_uncertain: true, ..slow }], true),
            "Group slow may be about 4 min behind."
        );
    }
}
