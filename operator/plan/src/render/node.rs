//! Describes a node for running without Kubernetes: files, directories and options. Its state is reported back in the
//! form of pods and claims, so that all rules work the same in both cases.

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use ottla_model::names::{self, Keys};
use ottla_model::time::text_of;
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKind};
use ottla_vocabulary::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::pod::config_of;
use crate::model::{Cluster, Node, Pool, Rack, VolumeSource};
use crate::platform;
use crate::world::World;

/// A node that should run as a local process.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct WantedNode {
    /// The name that its pod would have.
    pub pod: String,
    /// Its cluster.
    pub cluster: String,
    /// The StatefulSet that it would belong to. Its nodes are kept running while that exists.
    pub stateful_set: String,
    /// Its `server.properties`.
    pub configuration: String,
    /// The rules that name its metrics, for the file [`crate::rules::metrics::RULES_FILE`] beside that one.
    #[serde(default)]
    pub metrics_rules: Option<String>,
    /// Its key and trusted certificates, by file name.
    pub certificates: BTreeMap<String, ByteString>,
    /// The directory in which the configuration expects them.
    pub certificates_folder: String,
    /// The options for formatting its disks before each start.
    pub format: Vec<String>,
    /// Its command-line options.
    pub options: Vec<String>,
    /// Its environment variables.
    pub environment: Keys,
    /// Its volumes.
    pub volumes: Vec<WantedVolume>,
    /// The address of its health and readiness endpoints.
    pub health: String,
    /// The settings of its liveness probe.
    pub liveness: Liveness,
    /// The label that names its rack, if it needs one.
    rack_label: Option<String>,
    /// Its pod, as Kubernetes would create it.
    document: Value,
}

/// A data directory of a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct WantedVolume {
    /// Its path.
    pub folder: String,
    /// The name and document of the equivalent claim, if the volume is persistent.
    pub claim: Option<(String, Value)>,
}

/// The settings of a liveness probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Liveness {
    /// The seconds between two probes.
    pub period_s: u64,
    /// The timeout of a probe, in seconds.
    pub timeout_s: u64,
    /// The number of failed probes after which the node is killed.
    pub failures_max: u64,
}

/// The observed state of a node that runs as a process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeState {
    /// Whether its disks were formatted.
    pub is_formatted: bool,
    /// Whether it is ready.
    pub is_ready: bool,
    /// When `is_ready` last changed.
    pub since: Timestamp,
    /// The reason why it is not running, if any.
    pub trouble: Option<String>,
}

/// Returns the nodes that should run now.
pub(crate) fn nodes(cluster: &Cluster, objects: &[Object], world: &World) -> Vec<WantedNode> {
    let of_pool = |pool: &Pool| {
        let nodes = pool.nodes.iter().take(pool.started);
        nodes.filter_map(|node| wanted(cluster, pool, node, objects, world)).collect::<Vec<_>>()
    };
    cluster.nodes.pools.iter().flat_map(of_pool).collect()
}

fn wanted(cluster: &Cluster, pool: &Pool, node: &Node, objects: &[Object], world: &World) -> Option<WantedNode> {
    let find = |kind: ObjectKind, name: String| {
        let key = kind.named(name);
        objects.iter().find(|object| object.key == key).map(|object| &object.body)
    };
    let config = &find(ObjectKind::ConfigMap, names::pool_config(&cluster.name, &pool.name))?["data"];
    let set = &find(ObjectKind::StatefulSet, names::pool(&cluster.name, &pool.name))?["spec"];
    let secret = find(ObjectKind::Secret, names::pool_certificates(&cluster.name, &pool.name))?;
    let mut certificates: BTreeMap<String, ByteString> =
        serde_json::from_value(secret["data"].clone()).unwrap_or_default();
    // A node must not get the keys of other nodes.
    let others = pool.nodes.iter().filter(|other| other.pod != node.pod);
    others.for_each(|other| drop(certificates.remove(&names::keystore(&other.pod))));
    // A running node may be restarted, and keeps the volumes that it was created with.
    let running = world.pod(&node.pod).and_then(|pod| config_of(pod, &node.pod));
    let file = running.unwrap_or_else(|| names::pod_config(&node.pod, &pool.storage_now.ids()));
    let quorum = config[names::QUORUM_KEY].as_str()?.to_owned();
    let format = ["--cluster-id".to_owned(), cluster.cluster_id.to_string(), quorum, "--ignore-formatted".to_owned()];
    let environment = pool.templates.container.environment.iter();
    let environment: Keys =
        environment.filter_map(|variable| Some((variable.name.clone(), variable.value.clone()?))).collect();
    let mut options = Vec::new();
    if let Some(Rack::Variable(name)) = cluster.rack.as_ref().filter(|_| pool.is_broker)
        && let Some(rack) = environment.get(name)
    {
        options = vec!["--override".to_owned(), format!("broker.rack={rack}")];
    }
    let rack_label = match &cluster.rack {
        Some(Rack::Label(key)) if pool.is_broker => Some(key.clone()),
        _ => None,
    };
    let laid = &cluster.probes.liveness;
    let number = |laid: Option<i32>, ours: u64| laid.and_then(|laid| u64::try_from(laid).ok()).unwrap_or(ours);
    Some(WantedNode {
        pod: node.pod.clone(),
        cluster: cluster.name.clone(),
        stateful_set: names::pool(&cluster.name, &pool.name),
        configuration: config[&file].as_str()?.to_owned(),
        metrics_rules: cluster.metrics_rules.clone(),
        certificates,
        certificates_folder: cluster.platform.certificates(&node.pod),
        format: format.into(),
        options,
        environment,
        volumes: volumes(cluster, pool, node, &set["volumeClaimTemplates"]),
        health: format!("{}:{}", platform::LOOPBACK, cluster.platform.port(&node.pod, names::METRICS_PORT)),
        liveness: Liveness {
            period_s: number(laid.period_seconds, 10),
            timeout_s: number(laid.timeout_seconds, 5),
            failures_max: number(laid.failure_threshold, 3),
        },
        rack_label,
        document: document(pool, node, &set["template"]),
    })
}

fn volumes(cluster: &Cluster, pool: &Pool, node: &Node, templates: &Value) -> Vec<WantedVolume> {
    let volumes = pool.storage_now.volumes.iter().map(|volume| {
        let name = names::volume(volume.id);
        let template = templates.as_array().into_iter().flatten().find(|template| template["metadata"]["name"] == name);
        let claim = template.map(|template| {
            let name = names::claim(&name, &node.pod);
            let mut claim = template.clone();
            claim["metadata"]["name"] = json!(name);
            claim["spec"]["volumeName"] = json!(name);
            (name, claim)
        });
        WantedVolume { folder: cluster.platform.volume(&node.pod, volume.id), claim }
    });
    volumes.collect()
}

/// Returns the pod that a StatefulSet would create. Each pod gets a machine of its own name, so that it can have its
/// own rack.
fn document(pool: &Pool, node: &Node, template: &Value) -> Value {
    let mut pod = template.clone();
    pod["metadata"]["name"] = json!(node.pod);
    pod["spec"]["nodeName"] = json!(node.pod);
    let is_claim = |source: &VolumeSource| matches!(source, VolumeSource::Claim { .. });
    let claimed = pool.storage_now.volumes.iter().filter(|volume| is_claim(&volume.source)).map(|volume| {
        let name = names::volume(volume.id);
        json!({"name": name, "persistentVolumeClaim": {"claimName": names::claim(&name, &node.pod)}})
    });
    if let Some(volumes) = pod["spec"]["volumes"].as_array_mut() {
        volumes.extend(claimed);
    }
    pod
}

impl WantedNode {
    /// Returns its pod as the plan sees it right after creation.
    pub fn pod(&self) -> Object {
        Object { key: ObjectKind::Pod.named(&self.pod), body: self.document.clone() }
    }

    /// Returns the rack from the pod's label, which is empty until the label is set. Returns `None` if the node needs
    /// no rack.
    pub fn rack(&self, pod: &Value) -> Option<String> {
        let label = self.rack_label.as_deref()?;
        Some(Meta::of(pod).label(label).unwrap_or_default().to_owned())
    }
}

impl NodeState {
    /// Returns the equivalent pod status.
    pub fn status(&self) -> Value {
        let is_ready = if self.is_ready { "True" } else { "False" };
        let since = text_of(self.since);
        let mut status = json!({"conditions": [{"type": "Ready", "status": is_ready, "lastTransitionTime": since}]});
        if self.is_formatted {
            let state = json!({"terminated": {"exitCode": 0}});
            status["initContainerStatuses"] = json!([{"name": names::INIT_CONTAINER, "state": state}]);
        }
        if let Some(trouble) = &self.trouble {
            let state = json!({"waiting": {"message": trouble}});
            status["containerStatuses"] = json!([{"name": names::CONTAINER, "state": state}]);
        }
        status
    }
}
