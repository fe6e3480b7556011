//! Decides when a held topic opens for producers, and derives its status from its configuration and its ends.

use std::time::Duration;

use ottla_vocabulary::Offset;

use super::{Hold, Stage, TopicStatus};
use crate::identical::{Delay, decide_cut_over};

/// How long a source must not grow. A request that was admitted before the fence may wait seconds for a slow disk, and
/// without a fence, a mistaken confirmation gets the chance to show.
const QUIET_MIN: Duration = Duration::from_secs(5);

/// The ends of a source topic as they were first read after the request and its fence, and the time since then.
pub type Earlier<'a> = (&'a [Offset], Duration);

/// The next step of a cut-over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Store the ends, and then open the topic.
    Open,
    /// Keep the request.
    Wait(Delay),
    /// Turn the request down: the source has grown, and a disproved confirmation must not take effect later.
    Lapse,
}

impl TopicStatus {
    /// Takes over the ends of a forced release. If that was interrupted, the mirror has copied on and knows later ones.
    pub fn note_forced(&mut self, forced: &[i64]) {
        if self.stage == Stage::Held && self.ends.iter().sum::<i64>() < forced.iter().sum::<i64>() {
            self.ends = forced.to_vec();
        }
    }

    /// Ties a confirmation to the last survey, because the source could not be read when it was given.
    pub fn backdate_confirmation(&mut self) {
        if self.stage == Stage::Held && self.confirmed_total.is_none() {
            self.confirmed_total = Some(self.ends.iter().sum::<i64>() + self.lag);
        }
    }

    /// Returns whether the source has grown since the confirmation. The first reading after it is remembered.
    pub fn check_growth(&mut self, source: &[Offset]) -> bool {
        let total: i64 = source.iter().map(|end| end.0).sum();
        *self.confirmed_total.get_or_insert(total) < total
    }
}

/// Decides whether a topic may be fenced. Its copy must have reached the `goal`, which is the source's last stable offsets
/// after the request. That shows that the copy advances, even if producers keep it behind the source's current ends.
///
/// # Errors
/// If a fence might leave producers with neither cluster.
pub fn decide_fence(goal: &[Offset], source: &[Offset], target: &[Offset]) -> Result<(), Delay> {
    if source.len() != target.len() {
        return Err(Delay::Partitions(source.len(), target.len()));
    }
    let has_arrived =
        |index: usize| (*goal.get(index).unwrap_or(&source[index])..=source[index]).contains(&target[index]);
    let behind = (0..source.len()).find(|index| !has_arrived(*index));
    behind.map_or(Ok(()), |index| Err(Delay::Behind(index, source[index], target[index])))
}

/// Decides on a topic with this mark, given the ends of its partitions. Silence alone never opens it.
pub fn decide_request(hold: Hold, (earlier, age): Earlier<'_>, source: &[Offset], target: &[Offset]) -> Verdict {
    match decide_cut_over(earlier, source, target) {
        _ if hold == Hold::Wait => Verdict::Wait(Delay::Busy),
        _ if hold == Hold::Confirm && earlier != source => Verdict::Lapse,
        Ok(()) if QUIET_MIN <= age => Verdict::Open,
        Ok(()) => Verdict::Wait(Delay::Busy),
        Err(delay) => Verdict::Wait(delay),
    }
}

/// Returns the status of a topic that the target has. The target's ends must have been read before `imports`, so that
/// they include no record of its producers. Ends that could not be read are `None`.
pub fn decide_status(
    known: Option<&TopicStatus>,
    imports: bool,
    source: Option<&[Offset]>,
    target: Option<&[Offset]>,
) -> TopicStatus {
    let mut status = known.cloned().unwrap_or_default();
    if imports {
        if let Some(target) = target {
            // The broker that reports the import may not have heard of the cut-over yet.
            let limit = |index: usize| source.and_then(|ends| ends.get(index)).map_or(i64::MAX, |end| end.0);
            status.ends = target.iter().enumerate().map(|(index, end)| end.0.min(limit(index))).collect();
        }
        let lag = source.map_or(status.lag, |source| beyond(source, &status.ends));
        TopicStatus { stage: Stage::Held, lag, late: 0, ..status }
    } else if known.is_some_and(|known| known.stage != Stage::Conflict) {
        let late = source.map_or(status.late, |source| beyond(source, &status.ends));
        TopicStatus { stage: Stage::Moved, lag: 0, late, confirmed_total: None, delay: None, refusal: None, ..status }
    } else {
        TopicStatus { stage: Stage::Conflict, ..status }
    }
}

/// Counts the source's offsets after the copied ones.
fn beyond(source: &[Offset], copied: &[i64]) -> i64 {
    source.iter().enumerate().map(|(index, end)| (end.0 - copied.get(index).copied().unwrap_or(0)).max(0)).sum()
}
