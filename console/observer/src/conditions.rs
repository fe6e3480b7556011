//! Reads what the operator waits for from the status of a Kafka resource.

use ottla_advice::Seen;
use ottla_advice::cluster::{Condition, Progress};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::seen;

/// Returns the conditions that say that the operator has not finished.
pub fn conditions(status: &Value) -> Vec<Seen<Condition>> {
    let all = status["conditions"].as_array().into_iter().flatten().filter(|one| one["status"] == "True");
    let is_stalled = all.clone().any(|one| one["type"] == "Stalled");
    let unfinished = all.filter_map(|one| {
        let text = |field: &str| one[field].as_str().unwrap_or_default().to_owned();
        let progress = match one["type"].as_str()? {
            "NotReady" if is_stalled => Progress::Blocked,
            "RestartPending" if one["reason"] == "Settling" => Progress::Working,
            "NotReady" | "RestartPending" => Progress::Waiting,
            "Restarting" | "Scaling" | "UpdatingCertificates" => Progress::Working,
            _ => return None,
        };
        let since = text("lastTransitionTime").parse::<jiff::Timestamp>().ok().map(|at| Timestamp(at.as_millisecond()));
        Some(seen(Condition { kind: text("type"), reason: text("reason"), message: text("message"), progress, since }))
    });
    unfinished.collect()
}
