//! Plays the two controllers of Strimzi that matter to an adoption. One creates the pods of StrimziPodSets, also during
//! a pause. The other acknowledges a pause, and answers any foreign status of the Kafka resource with its own.

use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::objects::{create, name_of, references_to, set_status};
use super::{PAUSE, followers, is_ready};
use crate::kubernetes::kubernetes;
use crate::load;
use crate::repeater::Repeater;

/// The time between two reconciliations.
const INTERVAL: Duration = Duration::from_secs(1);

/// Starts reconciling. `ready` is the status of the Kafka resource once all pods are ready, and `followers` are the
/// objects of the mirror and the bridge.
pub(super) fn start(namespace: String, ready: Value, followers: Vec<Value>) -> Repeater {
    Repeater::start(INTERVAL, move || reconcile(&namespace, &ready, &followers).context("act as Strimzi's operator"))
}

fn reconcile(namespace: &str, ready: &Value, followers: &[Value]) -> Result<()> {
    let objects = kubernetes().reader().list(namespace, "kafka,kafkabridge,kafkamirrormaker2,pod,strimzipodset", "")?;
    let of_kind = |kind: &'static str| objects.iter().filter(move |object| object["kind"] == kind);
    for resource in of_kind("KafkaBridge").chain(of_kind("KafkaMirrorMaker2")) {
        followers::reconcile(namespace, resource, followers)?;
    }
    let mut are_ready = false;
    for set in of_kind("StrimziPodSet").filter(|set| set["metadata"]["deletionTimestamp"].is_null()) {
        let is_of_nodes = set["metadata"]["labels"]["strimzi.io/kind"] == "Kafka";
        are_ready |= reconcile_pods(namespace, set, &Vec::from_iter(of_kind("Pod")))? && is_of_nodes;
    }
    let kafka = of_kind("Kafka").next().context("find the Kafka resource")?;
    let status = if kafka["metadata"]["annotations"][PAUSE] == "true" {
        // The listeners and the versions disappear during a pause.
        json!({
            "clusterId": ready["clusterId"],
            "clusterSecurity": ready["clusterSecurity"],
            "conditions": [{"type": "ReconciliationPaused", "status": "True"}],
            "observedGeneration": ready["observedGeneration"],
        })
    } else if are_ready {
        ready.clone()
    } else {
        return Ok(());
    };
    if kafka["status"] == status { Ok(()) } else { set_status(namespace, &load::kafka(), &status) }
}

/// Creates the missing pods, and returns whether all are ready. A pod that differs from its entry is left alone.
fn reconcile_pods(namespace: &str, set: &Value, pods: &[&Value]) -> Result<bool> {
    let entries = set["spec"]["pods"].as_array().context("a StrimziPodSet has pods")?;
    let mut ready = 0;
    for entry in entries {
        if let Some(pod) = pods.iter().find(|pod| pod["metadata"]["name"] == entry["metadata"]["name"]) {
            ready += usize::from(is_ready(pod));
        } else {
            let mut pod = entry.clone();
            pod["metadata"]["ownerReferences"] = references_to(set);
            create(namespace, &[pod])?;
        }
    }
    let status =
        json!({"observedGeneration": set["metadata"]["generation"], "pods": entries.len(), "readyPods": ready});
    if set["status"] != status {
        set_status(namespace, &name_of(set), &status)?;
    }
    Ok(ready == entries.len())
}
