//! Normalizes statuses for comparison, by hiding the values that differ between runs or drivers.

use serde_json::{Value, json};

/// Part of the warning, only on local clusters, about fields that only Kubernetes honours.
const OF_PROCESSES: &str = "without effect, because the nodes are processes";
/// The figures of a Kafka, which depend on the time and on elections.
const FIGURES: [&str; 5] =
    ["offlinePartitions", "underReplicatedPartitions", "quorumLeader", "clusterCaExpiry", "clientsCaExpiry"];
/// The placeholder for a hidden value.
const ANY: &str = "…";

/// Returns a status with its addresses, ids and times hidden, and without the fields and conditions that only one driver has.
#[must_use]
pub fn comparable(status: &Value) -> Value {
    let mut status = status.clone();
    for id in ["clusterId", "topicId", "url", "bootstrapServers"] {
        hide(&mut status, id);
    }
    if let Some(conditions) = status["conditions"].as_array_mut() {
        conditions.retain(|condition| !condition["message"].as_str().unwrap_or_default().contains(OF_PROCESSES));
        conditions.retain(|condition| condition["type"] != "EvictionsBlocked" && !is_of_placement(condition));
        conditions.iter_mut().for_each(|condition| hide(condition, "lastTransitionTime"));
    }
    if let Some(automatic) = status.get_mut("autoRebalance") {
        hide(automatic, "lastTransitionTime");
    }
    for listener in status["listeners"].as_array_mut().into_iter().flatten() {
        hide(listener, "addresses");
        hide(listener, "bootstrapServers");
        hide(listener, "certificates");
    }
    if let Some(fields) = status.as_object_mut() {
        // Local processes are those of the running `ottla`, and have no release of their own.
        fields.retain(|name, value| !value.is_null() && name != "release" && !FIGURES.contains(&name.as_str()));
    }
    status
}

/// Returns whether a condition depends on the machines that the scheduler has chosen.
fn is_of_placement(condition: &Value) -> bool {
    ["SingleZone", "SingleMachine", "QuorumInOneZone", "QuorumOnOneMachine"]
        .iter()
        .any(|reason| condition["reason"] == *reason)
}

fn hide(object: &mut Value, field: &str) {
    if let Some(value) = object.get_mut(field) {
        *value = json!(ANY);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_may_differ_is_hidden() {
        let warning = json!({"type": "Warning", "message": format!("spec.storage: {OF_PROCESSES} of this machine")});
        let status = json!({
            "clusterId": "a",
            "phase": "Ready",
            "release": "1.0.0",
            "conditions": [{"type": "Ready", "lastTransitionTime": "now"}, warning],
            "listeners": [{"name": "plain", "addresses": [], "bootstrapServers": "b", "certificates": ["c"]}],
        });
        let expected = json!({
            "clusterId": ANY,
            "phase": "Ready",
            "conditions": [{"type": "Ready", "lastTransitionTime": ANY}],
            "listeners": [{"name": "plain", "addresses": ANY, "bootstrapServers": ANY, "certificates": ANY}],
        });
        assert_eq!(comparable(&status), expected);
    }
}
