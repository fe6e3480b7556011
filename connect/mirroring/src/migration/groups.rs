//! Decides which groups are held, and which offsets they get on the target.

use std::collections::BTreeMap;

use ottla_vocabulary::Offset;

use super::Stage;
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
    /// The group stays held. Only the mirror's own commits move backwards.
    Follow,
    /// The owner releases the group. Commits of unknown origin move backwards too.
    Release,
    /// A member waits. All commits within the copied records move backwards.
    Join,
}

/// Why a group without members is not handed over yet.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Delay {
    /// The copy lacks records that the group has read.
    #[error("waiting until the copy of partition {1} of topic {0} has reached offset {2}")]
    Behind(String, i32, Offset),
    /// A share group may have acknowledged records after its start offset, which Kafka does not tell.
    #[error(
        "the share group has not finished partition {1} of topic {0} from offset {2} on; let it finish on the source, \
         or accept repeated records with `ottla migrate release --confirm`"
    )]
    Unfinished(String, i32, Offset),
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

/// Returns the commits with which a group continues. `spans` has all partitions of the group's mirrored topics.
///
/// # Errors
/// If the group would read records again.
pub fn decide_hand_over(
    source: &Commits,
    spans: &BTreeMap<PartitionName, Span>,
    limits: &BTreeMap<PartitionName, Limit>,
    must_be_finished: bool,
) -> Result<Commits, Delay> {
    let mut commits = Commits::new();
    for (name, span) in spans {
        // Without a commit, a member that starts at the latest offset would skip the first records on the target.
        let at_end = (span.start == span.end).then(|| (span.end, String::new()));
        let Some((offset, metadata)) = source.get(name).cloned().or(at_end) else { continue };
        let offset = offset.min(span.end);
        if must_be_finished && offset.max(span.start) < span.end {
            return Err(Delay::Unfinished(name.0.clone(), name.1, offset));
        }
        if !limits.get(name).is_some_and(|limit| limit.admits(offset)) {
            return Err(Delay::Behind(name.0.clone(), name.1, offset));
        }
        commits.insert(name.clone(), (offset, metadata));
    }
    Ok(commits)
}

/// Returns the commits that the mirror sets on the target, including those that it already has. `written` is the union
/// of this process's earlier results.
pub fn plan_commits(
    source: &Commits,
    (target, written): (&Commits, &Commits),
    limits: &BTreeMap<PartitionName, Limit>,
    occasion: Occasion,
) -> Commits {
    let planned = source.iter().filter_map(|(name, (offset, metadata))| {
        let end = limits.get(name)?.end;
        let offset = end.min(*offset);
        let rewinds = occasion == Occasion::Join || (occasion == Occasion::Release && !written.contains_key(name));
        let replaces = target.get(name).is_none_or(|current| {
            current.0 <= offset || written.get(name) == Some(current) || (rewinds && current.0 <= end)
        });
        replaces.then(|| (name.clone(), (offset, metadata.clone())))
    });
    planned.collect()
}
