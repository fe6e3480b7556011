//! The first sentence of the list of groups. For the causes of one group's lag, see [`crate::group`].

use crate::group::BEHIND;
use crate::words::{count, duration, subject};

/// One group in the list.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Standing<'a> {
    /// The group's id.
    pub id: &'a str,
    /// The records that it has not committed; `None` if that is not known.
    pub lag: Option<u64>,
    /// How long the oldest of them has waited; `None` if that is not known.
    pub seconds_behind: Option<f64>,
    /// True if it has members.
    pub has_members: bool,
}

impl Standing<'_> {
    /// Returns whether a record has waited longer than the pause between two commits explains.
    pub fn is_behind(&self) -> bool {
        self.seconds_behind.is_some_and(|seconds| BEHIND <= seconds)
    }
}

/// Says how many groups are behind, and names the one that matters most: a running group before an abandoned one.
pub fn summarize(groups: &[Standing<'_>]) -> String {
    let behind = groups.iter().filter(|one| one.is_behind());
    let seconds = |one: &Standing<'_>| one.seconds_behind.unwrap_or(0.0);
    let worst = behind.clone().max_by(|a, b| a.has_members.cmp(&b.has_members).then(seconds(a).total_cmp(&seconds(b))));
    let unknown = groups.iter().filter(|one| one.lag != Some(0) && one.seconds_behind.is_none()).count();
    let Some(worst) = worst else {
        return match (groups, unknown) {
            ([], _) => "No group reads from this cluster yet.".to_owned(),
            ([only], 0) => format!("Group {} keeps up.", only.id),
            (_, 0) => format!("All {} groups keep up.", groups.len()),
            _ => format!("No group is known to be behind, but the delay of {} is not known.", count(unknown, "group")),
        };
    };
    // The list's times are estimates. A group's own page has the exact one.
    let unit = [86_400.0, 3600.0, 60.0].into_iter().find(|unit| 2.0 * unit <= seconds(worst)).unwrap_or(5.0);
    let state = format!(
        "{} is about {} behind{}",
        worst.id,
        duration((seconds(worst) / unit).round() * unit),
        if worst.has_members { "" } else { " and has no members" }
    );
    match behind.count() {
        1 if groups.len() == 1 || 0 < unknown => format!("Group {state}."),
        1 => format!("Group {state}. The {} up.", if groups.len() == 2 { "other one keeps" } else { "others keep" }),
        many => format!("{many} of {} behind. Group {state}.", subject(groups.len(), "group", ["is", "are"])),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sentence_names_a_running_group_first_and_admits_what_is_not_known() {
        let group = |id, lag, seconds_behind, has_members| Standing { id, lag: Some(lag), seconds_behind, has_members };
        let (well, unknown) = (group("well", 30, Some(4.0), true), group("unknown", 9, None, true));
        let (slow, left) = (group("slow", 900, Some(252.0), true), group("left", 5, Some(9e5), false));
        let cases: [(&[Standing<'_>], &str); 7] = [
            (&[], "No group reads from this cluster yet."),
            (&[well], "Group well keeps up."),
            (&[well, group("idle", 0, None, false)], "All 2 groups keep up."),
            (&[well, unknown], "No group is known to be behind, but the delay of 1 group is not known."),
            (&[well, well, slow], "Group slow is about 4 min behind. The others keep up."),
            (&[unknown, left], "Group left is about 10 days behind and has no members."),
            (&[left, slow, well], "2 of 3 groups are behind. Group slow is about 4 min behind."),
        ];
        for (groups, expected) in cases {
            assert_eq!(summarize(groups), expected);
        }
    }
}
