//! Decides which groups are held, and which offsets they get on the target.

use std::collections::BTreeMap;

use ottla_vocabulary::Offset;
use serde::{Deserialize, Serialize};

use super::{GroupStatus, Stage};
use crate::PartitionName;

/// A group's offsets with their metadata.
pub type Commits = BTreeMap<PartitionName, (Offset, String)>;

/// The highest offset that a group may get in a partition's copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limit {
    /// The end of the copied records. A commit beyond it would skip the records of the target's producers.
    pub end: Offset,
    /// Whether the topic has moved, so that nothing more will be copied.
    pub is_final: bool,
}

/// The offsets of a partition on the source.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    /// The log start offset.
    pub start: Offset,
    /// The log end offset.
    pub end: Offset,
}

/// Why commits are copied. It determines whether they replace later ones, which a reader without members may have made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Occasion {
    /// No member waits. A commit moves backwards only if the source's has.
    Follow,
    /// A member waits. All commits within the copied records move backwards.
    Join,
}

/// The owner's word that a group's old instances have stopped for good. Only that moves a group without a fence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Confirmation {
    /// The source's commits have not been read since.
    Given,
    /// It is valid while the source's commits have this sum.
    Total(i64),
    /// The source has had a member or a commit since, so it must not take effect later.
    Lapsed,
}

/// Why a group without members is not handed over yet.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Delay {
    /// The copy lacks records that the group has read, or will restore its state from.
    #[error("waiting until the copy of partition {1} of topic {0} has reached offset {2}")]
    Behind(String, i32, Offset),
    /// A share group may have acknowledged records after its start offset, which Kafka does not tell.
    #[error("the share group has not finished partition {1} of topic {0} from offset {2} on")]
    Unfinished(String, i32, Offset),
}

impl GroupStatus {
    /// Returns whether it has a confirmation that nothing has disproved.
    pub fn is_confirmed(&self) -> bool {
        matches!(self.confirmation, Some(Confirmation::Given | Confirmation::Total(_)))
    }

    /// Ends a confirmation if the source's commits have changed. The first reading after it is remembered.
    pub fn check_commits(&mut self, source: &Commits) {
        let total = Confirmation::Total(source.values().map(|(offset, _)| offset.0).fold(0, i64::wrapping_add));
        if let Some(known) = &mut self.confirmation {
            *known = if *known == Confirmation::Given || *known == total { total } else { Confirmation::Lapsed };
        }
    }

    /// Records the source's members. Any member ends a confirmation.
    pub fn note_members(&mut self, members: Vec<String>) {
        if !members.is_empty() && self.confirmation.is_some() {
            self.confirmation = Some(Confirmation::Lapsed);
        }
        self.members = members;
    }

    /// Records the result of [`plan_commits`], once the target has it.
    pub fn note_written(&mut self, commits: &Commits) {
        for ((topic, number), (offset, _)) in commits {
            let Ok(index) = usize::try_from(*number) else { continue };
            let offsets = self.written.entry(topic.clone()).or_default();
            offsets.resize(offsets.len().max(index + 1), -1);
            offsets[index] = offset.0;
        }
    }
}

impl Limit {
    /// Returns whether the copy has all the records before an offset that it will ever get.
    pub fn admits(self, offset: Offset) -> bool {
        self.is_final || offset <= self.end
    }
}

/// Returns the stage to store for a selected group, and whether it should have a mark. A group is stored as held only
/// once its mark has been read, so a held group without one has been released.
pub fn decide_hold(known: Option<Stage>, is_marked: bool, runs_on_target: bool) -> (Option<Stage>, bool) {
    match known {
        Some(Stage::Held) if is_marked => (known, true),
        Some(Stage::Held | Stage::Moved) => (Some(Stage::Moved), false),
        _ if runs_on_target => (Some(Stage::Conflict), false),
        _ => (is_marked.then_some(Stage::Held), true),
    }
}

/// Returns the command that releases this group alone. Clients choose ids, so the pattern is escaped for shells too.
pub fn release_command(id: &str, flag: &str) -> String {
    let escape = |(index, character): (usize, char)| match character {
        'a'..='z' | 'A'..='Z' | '0'..='9' | '_' => character.to_string(),
        '-' if 0 < index => character.to_string(),
        '.' => r"\.".to_owned(),
        _ => format!(r"\x{{{:x}}}", u32::from(character)),
    };
    format!("ottla migrate release --group '{}' {flag}", String::from_iter(id.char_indices().map(escape)))
}

/// Returns whether a topic is named like one that Kafka Streams creates for a group. The last two endings are those of
/// foreign-key joins.
pub fn is_internal_topic(group: &str, topic: &str) -> bool {
    const ENDINGS: [&str; 4] = ["-changelog", "-repartition", "-registration-topic", "-response-topic"];
    topic.strip_prefix(group).is_some_and(|rest| {
        rest.starts_with("-KTABLE-FK-JOIN-") || (rest.starts_with('-') && ENDINGS.iter().any(|end| rest.ends_with(end)))
    })
}

/// Returns the commits with which a group continues. `spans` has all partitions of the group's mirrored topics.
///
/// # Errors
/// If the group would read records again. [`Delay::Behind`] takes precedence, because the remedy for an unfinished share
/// group is safe only once its start offsets can be copied.
pub fn decide_hand_over(
    source: &Commits,
    spans: &BTreeMap<PartitionName, Span>,
    limits: &BTreeMap<PartitionName, Limit>,
    must_be_finished: bool,
) -> Result<Commits, Delay> {
    let mut commits = Commits::new();
    let mut unfinished = None;
    for (name, span) in spans {
        // Without a commit, a member that starts at the latest offset would skip the first records on the target.
        let at_end = (span.start == span.end).then(|| (span.end, String::new()));
        let Some((offset, metadata)) = source.get(name).cloned().or(at_end) else { continue };
        let offset = offset.min(span.end);
        if must_be_finished && offset.max(span.start) < span.end {
            unfinished.get_or_insert_with(|| Delay::Unfinished(name.0.clone(), name.1, offset));
        }
        if !limits.get(name).is_some_and(|limit| limit.admits(offset)) {
            return Err(Delay::Behind(name.0.clone(), name.1, offset));
        }
        commits.insert(name.clone(), (offset, metadata));
    }
    unfinished.map_or(Ok(commits), Err)
}

/// Returns the commits that the mirror sets on the target, including those that it already has.
pub fn plan_commits(
    source: &Commits,
    (target, group): (&Commits, &GroupStatus),
    limits: &BTreeMap<PartitionName, Limit>,
    occasion: Occasion,
) -> Commits {
    let planned = source.iter().filter_map(|(name, (offset, metadata))| {
        let end = limits.get(name)?.end;
        let offset = end.min(*offset);
        let written = group.written.get(&name.0).and_then(|all| all.get(name.1 as usize)).copied().map(Offset);
        // A killed mirror may have written later commits than it has stored.
        let rewinds = occasion == Occasion::Join || written.is_some_and(|written| offset < written);
        let replaces = target
            .get(name)
            .is_none_or(|current| current.0 <= offset || written == Some(current.0) || (rewinds && current.0 <= end));
        replaces.then(|| (name.clone(), (offset, metadata.clone())))
    });
    planned.collect()
}
