//! Writes the conditions of all statuses. [`Status`] reads them.
//!
//! A condition is built without a time, and gets one from [`dated`] when it becomes part of a status.
//! `docs/run/gitops.md` shows how Flux and Argo CD judge each form of "not ready".

use ottla_crds::raw::RawResource;
use ottla_crds::{CommonStatus, Condition, Marker, Part, Status};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::finding::{Finding, Subject};
use crate::time::{self, text_of};

/// The condition of a resource that stays unready until a user changes something.
pub const STALLED: &str = "Stalled";
/// The condition of a resource that is on its way to being ready.
pub const RECONCILING: &str = "Reconciling";
/// The condition of a resource whose reconciliation a user has paused.
pub const PAUSED: &str = "ReconciliationPaused";

/// The cause that keeps a resource from being ready.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trouble {
    /// The reason of the condition.
    pub reason: &'static str,
    /// The cause and the remedy.
    pub message: String,
    /// The way in which it ends.
    pub outlook: Outlook,
}

/// The way in which a [`Trouble`] ends. The worst comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outlook {
    /// A user has to change something.
    Stalled,
    /// Something has failed, and may recover by itself.
    Passing,
    /// Nothing has failed, and the resource only needs time.
    Underway,
}

impl Trouble {
    /// Returns a problem that only a user can solve.
    pub fn stalled(reason: &'static str, message: String) -> Trouble {
        Trouble { reason, message, outlook: Outlook::Stalled }
    }

    /// Returns a failure that may end by itself.
    pub fn passing(reason: &'static str, message: String) -> Trouble {
        Trouble { reason, message, outlook: Outlook::Passing }
    }

    /// Returns the state of a resource that only needs time.
    pub fn underway(reason: &'static str, message: String) -> Trouble {
        Trouble { reason, message, outlook: Outlook::Underway }
    }

    /// Joins refusals into one problem, with the reason of the first. Returns `None` if there are none.
    pub fn of_refusals<'a>(refusals: impl IntoIterator<Item = &'a Finding>) -> Option<Trouble> {
        let refusals = Vec::from_iter(refusals);
        let messages = Vec::from_iter(refusals.iter().map(|refusal| refusal.message.as_str()));
        Some(Trouble::stalled(refusals.first()?.reason.name(), messages.join("; ")))
    }

    /// Returns whether nothing has failed.
    pub fn is_underway(&self) -> bool {
        self.outlook == Outlook::Underway
    }
}

/// Returns the conditions that say whether a resource is ready.
pub fn readiness(trouble: Option<&Trouble>) -> Vec<Condition> {
    match trouble {
        None => vec![ready()],
        Some(Trouble { reason, message, outlook: Outlook::Underway }) => underway(reason, message),
        Some(Trouble { reason, message, outlook }) => unready(*outlook == Outlook::Stalled, reason, message),
    }
}

/// Returns the condition of a resource that is ready.
pub fn ready() -> Condition {
    Condition::new("Ready", "True")
}

/// Returns the condition of a resource that is paused.
pub fn paused() -> Condition {
    Condition::new(PAUSED, "True")
}

/// Returns a condition with the status `True`, `False` or `Unknown`.
pub fn with_status(kind: &str, status: &str, reason: &str, message: &str) -> Condition {
    Condition { reason: Some(reason.to_owned()), message: Some(message.to_owned()), ..Condition::new(kind, status) }
}

/// Returns a condition that is true.
pub fn holding(kind: &str, reason: &str, message: &str) -> Condition {
    with_status(kind, "True", reason, message)
}

/// Returns a warning.
pub fn warning(reason: &str, message: &str) -> Condition {
    holding("Warning", reason, message)
}

/// Returns a condition for each distinct warning about `subject`.
pub fn warnings(warnings: &[Finding], subject: &Subject) -> Vec<Condition> {
    let mut conditions = Vec::new();
    for finding in warnings.iter().filter(|finding| finding.subject == *subject) {
        let condition = warning(finding.reason.name(), &finding.message);
        if !conditions.contains(&condition) {
            conditions.push(condition);
        }
    }
    conditions
}

/// Returns the conditions of a resource that is not ready. Strimzi's tools read `NotReady=True`, and the column `Ready`
/// needs `Ready=False`.
pub fn unready(is_stalled: bool, reason: &str, message: &str) -> Vec<Condition> {
    let ready = with_status("Ready", "False", reason, message);
    vec![holding("NotReady", reason, message), for_kstatus(is_stalled, reason, message), ready]
}

/// Returns the conditions of a resource, other than a Kafka, that only needs time.
///
/// Strimzi sets `NotReady=True` on other kinds only after a failure. Argo CD therefore shows it as degraded whatever
/// its reason, which fails a sync.
pub fn underway(reason: &str, message: &str) -> Vec<Condition> {
    let ready = with_status("Ready", "False", reason, message);
    vec![with_status("NotReady", "Unknown", reason, message), for_kstatus(false, reason, message), ready]
}

/// Returns the condition from which kstatus, and so Flux, learns that a resource is not ready.
pub fn for_kstatus(is_stalled: bool, reason: &str, message: &str) -> Condition {
    holding(if is_stalled { STALLED } else { RECONCILING }, reason, message)
}

/// Returns the time of a condition's last change.
pub fn since(condition: &Condition) -> Option<Timestamp> {
    time::parse(condition.last_transition_time.as_deref()?)
}

/// Sets `lastTransitionTime` on conditions. One that is among the `old` ones with the same status, reason and message
/// keeps its time, so that an unchanged status needs no write.
pub fn dated(mut conditions: Vec<Condition>, old: &[Condition], now: Timestamp) -> Vec<Condition> {
    for new in &mut conditions {
        let is_same = |old: &&Condition| {
            old.type_ == new.type_ && old.status == new.status && old.reason == new.reason && old.message == new.message
        };
        let before = old.iter().find(is_same).and_then(|before| before.last_transition_time.clone());
        new.last_transition_time = Some(before.unwrap_or_else(|| text_of(now)));
    }
    conditions
}

/// Appends conditions to those of a planned status.
pub fn append(
    planned: &mut impl Status,
    conditions: impl IntoIterator<Item = Condition>,
    old: &[Condition],
    now: Timestamp,
) {
    let all = planned.conditions().iter().cloned().chain(conditions).collect();
    planned.set_conditions(dated(all, old, now));
}

/// Returns the status of a resource with new conditions, and with its current generation marked as observed.
pub fn observed<K: Marker>(resource: &RawResource<K>, conditions: Vec<Condition>, now: Timestamp) -> K::Status {
    let mut status = K::Status::clone(&resource.status);
    status.set_conditions(dated(conditions, resource.status.conditions(), now));
    status.set_observed_generation(resource.metadata.generation.unwrap_or(0));
    status
}

/// Like [`observed`], but encoded for writing.
pub fn with_conditions<K: Marker>(resource: &RawResource<K>, conditions: Vec<Condition>, now: Timestamp) -> Value {
    observed(resource, conditions, now).encode_over(resource.status.json())
}

/// Marks a status as not ready, in the form used by clusters, pools and users. Topics have only `Ready=False`.
pub fn not_ready(planned: &Value, old: &Value, reason: &str, message: &str, now: Timestamp) -> Value {
    let mut status = CommonStatus::decode(planned);
    let others = status.conditions().iter();
    let others = others.filter(|other| !["Ready", "NotReady", STALLED, RECONCILING].contains(&other.kind()));
    let conditions = unready(true, reason, message).into_iter().chain(others.cloned()).collect();
    status.set_conditions(dated(conditions, CommonStatus::decode(old).conditions(), now));
    status.encode_over(planned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_condition_keeps_its_time_until_anything_in_it_changes() {
        let old = dated(vec![warning("A", "one"), warning("A", "two")], &[], Timestamp(0));
        let mut status = CommonStatus { conditions: Some(vec![warning("A", "two")]), observed_generation: None };
        let changed = [warning("A", "three"), warning("B", "one"), with_status("Warning", "False", "A", "one")];
        append(&mut status, changed, &old, Timestamp(5_999));
        let times = Vec::from_iter(status.conditions().iter().map(|condition| since(condition).unwrap().0));
        assert_eq!(times, [0, 5_000, 5_000, 5_000]);
    }
}
