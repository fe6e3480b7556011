//! Reads the error with which a node has exited from the termination message of its container.

use ottla_model::names;
use ottla_model::time::time_of;
use ottla_model::view::Pod;
use serde_json::Value;

/// The remedy that a broker names when a log directory is not formatted.
const FORMAT: &str = "`ottla-broker format`";

/// A younger pod is not replaced, so that one whose format never works is not replaced in a tight loop.
const AGE_MS_MIN: i64 = 60_000;

/// Returns whether a node cannot start until its init container runs again, which needs a new pod.
pub(super) fn needs_format(pod: Pod<'_>) -> bool {
    let Some((error, exit)) = last_error(pod) else { return false };
    let times = pod.created().zip(time_of(&exit["finishedAt"]));
    error.contains(FORMAT) && times.is_some_and(|(created, ended)| created.0 + AGE_MS_MIN <= ended.0)
}

/// Adds the node's error, if it has one, to Kubernetes' reason why a pod is not ready.
pub(crate) fn explain(pod: Pod<'_>, reason: String) -> String {
    match last_error(pod) {
        Some((error, _)) => format!("{reason}; it exited with: {error}"),
        None => reason,
    }
}

/// Returns the message and the status of the last exit of a node that waits for its next start.
fn last_error(pod: Pod<'_>) -> Option<(&str, &Value)> {
    let node = pod.containers().find(|one| one["name"] == names::CONTAINER && one["state"]["waiting"].is_object())?;
    let exit = &node["lastState"]["terminated"];
    Some((exit["message"].as_str()?, exit))
}
