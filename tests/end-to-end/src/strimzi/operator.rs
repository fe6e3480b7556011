//! Plays the two controllers of Strimzi that matter to an adoption. One creates the pods of StrimziPodSets, also during
//! a pause. The other acknowledges a pause, and answers any foreign status of the Kafka resource with its own.

use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::followers::Followers;
use super::objects::{create, kubectl, name_of, references_to, set_status};
use super::{PAUSE, is_ready};
use crate::kubernetes::kubernetes;
use crate::load;
use crate::repeater::Repeater;

/// The time between two reconciliations.
const INTERVAL: Duration = Duration::from_secs(1);

/// Starts reconciling. `ready` is the status of the Kafka resource once all pods are ready.
pub(super) fn start(namespace: String, ready: Value, mut followers: Followers) -> Repeater {
    Repeater::start(INTERVAL, move || {
        reconcile(&namespace, &ready, &mut followers).context("act as Strimzi's operator")
    })
}

fn reconcile(namespace: &str, ready: &Value, followers: &mut Followers) -> Result<()> {
    let kinds = "kafka,kafkabridge,kafkaconnect,kafkamirrormaker2,pod,strimzipodset";
    let objects = kubernetes().reader().list(namespace, kinds, "")?;
    let of_kind = |kind: &'static str| objects.iter().filter(move |object| object["kind"] == kind);
    let pods = Vec::from_iter(of_kind("Pod"));
    for resource in ["KafkaBridge", "KafkaConnect", "KafkaMirrorMaker2"].into_iter().flat_map(of_kind) {
        followers.reconcile(namespace, resource, &pods)?;
    }
    let mut are_ready = false;
    for set in of_kind("StrimziPodSet").filter(|set| set["metadata"]["deletionTimestamp"].is_null()) {
        let is_of_nodes = set["metadata"]["labels"]["strimzi.io/kind"] == "Kafka";
        are_ready |= reconcile_pods(namespace, set, &pods)? && is_of_nodes;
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

/// Creates the missing pods, claims orphans, and returns whether all are ready. A pod that differs from its entry stays.
fn reconcile_pods(namespace: &str, set: &Value, pods: &[&Value]) -> Result<bool> {
    let entries = set["spec"]["pods"].as_array().context("a StrimziPodSet has pods")?;
    let mut ready = 0;
    for entry in entries {
        if let Some(pod) = pods.iter().find(|pod| pod["metadata"]["name"] == entry["metadata"]["name"]) {
            ready += usize::from(is_ready(pod));
            if pod["metadata"]["ownerReferences"].is_null() {
                let patch = json!({"metadata": {"ownerReferences": references_to(set)}}).to_string();
                kubectl(namespace, &["patch", &name_of(pod), "--type=merge", "--patch", &patch], &[])?;
            }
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
