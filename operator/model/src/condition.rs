//! Writes the conditions of all statuses. [`Status`] reads them.
//!
//! A condition is built without a time, and gets one from [`dated`] when it becomes part of a status.
//! `docs/run/gitops.md` shows how Flux and Argo CD judge each form of "not ready".

use ottla_crds::CustomResource;
use ottla_crds::resource::Marker;
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

use crate::finding::{Finding, Subject};
use crate::time::text_of;
use crate::view::{Condition, Status};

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
pub fn readiness(trouble: Option<&Trouble>) -> Vec<Value> {
    match trouble {
        None => vec![ready()],
        Some(Trouble { reason, message, outlook: Outlook::Underway }) => underway(reason, message),
        Some(Trouble { reason, message, outlook }) => unready(*outlook == Outlook::Stalled, reason, message),
    }
}

/// Returns the condition of a resource that is ready.
pub fn ready() -> Value {
    json!({"type": "Ready", "status": "True"})
}

/// Returns the condition of a resource that is paused.
pub fn paused() -> Value {
    json!({"type": PAUSED, "status": "True"})
}

/// Returns a condition with the status `True`, `False` or `Unknown`.
pub fn with_status(kind: &str, status: &str, reason: &str, message: &str) -> Value {
    json!({"type": kind, "status": status, "reason": reason, "message": message})
}

/// Returns a condition that is true.
pub fn holding(kind: &str, reason: &str, message: &str) -> Value {
    with_status(kind, "True", reason, message)
}

/// Returns a warning.
pub fn warning(reason: &str, message: &str) -> Value {
    holding("Warning", reason, message)
}

/// Returns a condition for each distinct warning about `subject`.
pub fn warnings(warnings: &[Finding], subject: &Subject) -> Vec<Value> {
    let mut conditions = Vec::new();
    for finding in warnings.iter().filter(|finding| finding.subject == *subject) {
        let condition = warning(finding.reason.name(), &finding.message);
        if !conditions.contains(&condition) {
            conditions.push(condition);
        }
    }
    conditions
}

/// Returns the conditions of a resource that is not ready. Strimzi uses `NotReady=True` rather than `Ready=False`.
pub fn unready(is_stalled: bool, reason: &str, message: &str) -> Vec<Value> {
    vec![holding("NotReady", reason, message), for_kstatus(is_stalled, reason, message)]
}

/// Returns the conditions of a resource, other than a Kafka, that only needs time.
///
/// Strimzi sets `NotReady=True` on other kinds only after a failure. Argo CD therefore shows it as degraded whatever
/// its reason, which fails a sync.
pub fn underway(reason: &str, message: &str) -> Vec<Value> {
    vec![with_status("NotReady", "Unknown", reason, message), for_kstatus(false, reason, message)]
}

/// Returns the condition from which kstatus, and so Flux, learns that a resource is not ready.
pub fn for_kstatus(is_stalled: bool, reason: &str, message: &str) -> Value {
    holding(if is_stalled { STALLED } else { RECONCILING }, reason, message)
}

/// Sets `lastTransitionTime` on conditions. One that the `old` status has with the same status, reason and message
/// keeps its time, so that an unchanged status needs no write.
pub fn dated(conditions: Vec<Value>, old: &Value, now: Timestamp) -> Value {
    let now = text_of(now);
    let same = |old: &Value, new: &Value| {
        ["type", "status", "reason", "message"].iter().all(|field| old[*field] == new[*field])
    };
    let date = |mut condition: Value| {
        let before = old["conditions"].as_array().into_iter().flatten().find(|old| same(old, &condition));
        let before = before.and_then(|before| before["lastTransitionTime"].as_str());
        condition["lastTransitionTime"] = json!(before.unwrap_or(&now));
        condition
    };
    Value::Array(conditions.into_iter().map(date).collect())
}

/// Appends conditions to those of a planned status.
pub fn append(planned: &mut Value, conditions: impl IntoIterator<Item = Value>, old: &Value, now: Timestamp) {
    let all = Status::of(planned).conditions().map(Condition::to_value).chain(conditions).collect();
    planned["conditions"] = dated(all, old, now);
}

/// Returns the status of a resource with new conditions, and with its current generation marked as observed.
pub fn with_conditions<K: Marker>(resource: &CustomResource<K>, conditions: Vec<Value>, now: Timestamp) -> Value {
    let mut status = resource.status.as_object().cloned().unwrap_or_default();
    status.insert("conditions".to_owned(), dated(conditions, &resource.status, now));
    status.insert("observedGeneration".to_owned(), json!(resource.metadata.generation.unwrap_or(0)));
    Value::Object(status)
}

/// Marks a status as not ready, in the form used by clusters, pools and users. Topics use `Ready=False` instead.
pub fn not_ready(planned: &Value, old: &Value, reason: &str, message: &str, now: Timestamp) -> Value {
    let others = Status::of(planned).conditions();
    let others = others.filter(|other| !["Ready", "NotReady", STALLED, RECONCILING].contains(&other.kind()));
    let conditions = unready(true, reason, message).into_iter().chain(others.map(Condition::to_value)).collect();
    let mut status = planned.clone();
    status["conditions"] = dated(conditions, old, now);
    status
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_condition_keeps_its_time_until_anything_in_it_changes() {
        let old =
            json!({"conditions": dated(vec![warning("A", "one"), warning("A", "two")], &Value::Null, Timestamp(0))});
        let mut status = json!({"conditions": [warning("A", "two")]});
        let changed = [warning("A", "three"), warning("B", "one"), with_status("Warning", "False", "A", "one")];
        append(&mut status, changed, &old, Timestamp(5_999));
        let times = Vec::from_iter(Status::of(&status).conditions().map(|condition| condition.since().unwrap().0));
        assert_eq!(times, [0, 5_000, 5_000, 5_000]);
    }
}
