//! Reads what the operator waits for from the status of a Kafka resource.

use ottla_advice::Seen;
use ottla_advice::cluster::{Condition, Progress};
use ottla_crds::{CommonStatus, Part, Status};
use ottla_model::condition::{STALLED, since};
use serde_json::Value;

use crate::seen;

/// Returns the conditions that say that the operator has not finished.
pub fn conditions(status: &Value) -> Vec<Seen<Condition>> {
    let status = CommonStatus::decode(status);
    let unfinished = status.conditions().iter().filter(|one| one.is_true()).filter_map(|one| {
        let progress = match one.kind() {
            "NotReady" if status.holds(STALLED) => Progress::Blocked,
            "RestartPending" if one.reason() == "Settling" => Progress::Working,
            "UpgradePending" if one.reason() == "CheckFailed" => Progress::Blocked,
            "UpgradePending" if matches!(one.reason(), "Upgrading" | "Checking") => Progress::Working,
            "NotReady" | "RestartPending" => Progress::Waiting,
            "Restarting" | "Scaling" | "UpdatingCertificates" => Progress::Working,
            _ => return None,
        };
        let [kind, reason, message] = [one.kind(), one.reason(), one.message().unwrap_or_default()].map(str::to_owned);
        Some(seen(Condition { kind, reason, message, progress, since: since(one) }))
    });
    unfinished.collect()
}
