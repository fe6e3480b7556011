//! Reads the error with which a node has exited from the termination message of its container.

use k8s_openapi::jiff::{SignedDuration, Timestamp};
use ottla_model::names;
use serde_json::Value;

/// The remedy that a broker names when a log directory is not formatted.
const FORMAT: &str = "`ottla-broker format`";

/// A younger pod is not replaced, so that one whose format never works is not replaced in a tight loop.
const AGE_MIN: SignedDuration = SignedDuration::from_secs(60);

/// Returns whether a node cannot start until its init container runs again, which needs a new pod.
pub(super) fn needs_format(pod: &Value) -> bool {
    let Some((error, exit)) = last_error(pod) else { return false };
    let time = |value: &Value| value.as_str()?.parse::<Timestamp>().ok();
    let times = time(&pod["metadata"]["creationTimestamp"]).zip(time(&exit["finishedAt"]));
    error.contains(FORMAT) && times.is_some_and(|(created, ended)| AGE_MIN <= ended.duration_since(created))
}

/// Adds the node's error, if it has one, to Kubernetes' reason why a pod is not ready.
pub(super) fn explain(pod: &Value, reason: String) -> String {
    match last_error(pod) {
        Some((error, _)) => format!("{reason}; it exited with: {error}"),
        None => reason,
    }
}

/// Returns the message and the status of the last exit of a node that waits for its next start.
fn last_error(pod: &Value) -> Option<(&str, &Value)> {
    let containers = pod["status"]["containerStatuses"].as_array()?;
    let node = containers.iter().find(|one| one["name"] == names::CONTAINER && one["state"]["waiting"].is_object())?;
    let exit = &node["lastState"]["terminated"];
    Some((exit["message"].as_str()?, exit))
}
