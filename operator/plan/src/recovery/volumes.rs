//! Finds the PersistentVolumes that may belong to a cluster, and renders the claims and pods through which they are read.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::PodSpec;
use ottla_model::names;
use ottla_model::view::Meta;
use serde_json::{Value, json};

use crate::parts;
use crate::settings::Settings;
use crate::surroundings;

/// Label of the temporary claims and pods of a recovery: the name of the cluster.
pub const RECOVERING: &str = "ottla.io/recovering";
/// Where a reader has its volume.
pub const READER_PATH: &str = "/volume";
/// A reader that an interrupted recovery has left behind ends after this time, and frees its volume.
const READER_SECONDS_MAX: i64 = 3600;

/// A PersistentVolume whose last claim had the name of one of the cluster's. Only its contents can tell for sure.
#[derive(Clone, Debug)]
pub struct Candidate<'a> {
    /// The name of that claim.
    pub claim: &'a str,
    /// The name of the volume.
    pub name: &'a str,
    /// The volume.
    pub volume: &'a Value,
    /// Whether the claim still exists.
    pub is_claimed: bool,
}

/// The settings of the pods that read volumes.
#[derive(Clone, Debug, Default)]
pub struct ReaderSettings {
    /// The operator's settings for the pods of brokers.
    pub operator: Settings,
    /// The Kubernetes nodes.
    pub machines: Vec<Value>,
    /// The user that the nodes ran as, if their template chose one.
    pub user: Option<u32>,
}

/// Returns the candidates among all `volumes`, sorted by claim. `claims` are those of the namespace.
///
/// # Errors
/// If there is no candidate, a claim has several, or another claim has taken the name.
pub fn find<'a>(
    cluster: &str,
    namespace: &str,
    volumes: &'a [Value],
    claims: &[Value],
) -> Result<Vec<Candidate<'a>>, String> {
    let mut found: BTreeMap<&str, Candidate<'_>> = BTreeMap::new();
    for volume in volumes.iter().filter(|volume| volume["spec"]["claimRef"]["namespace"] == namespace) {
        let (name, claim) = (text(&volume["metadata"]["name"]), text(&volume["spec"]["claimRef"]["name"]));
        let present = claims.iter().find(|present| present["metadata"]["name"] == claim);
        let owner = present.and_then(|present| Meta::of(present).label(names::CLUSTER));
        if !is_named_after(cluster, claim) || owner.is_some_and(|owner| owner != cluster) {
            continue;
        }
        if present.is_some_and(|body| Meta::of(body).is_terminating()) || Meta::of(volume).is_terminating() {
            return Err(format!("claim {claim} or its volume {name} is being deleted; try again when that has ended"));
        }
        if present.is_some_and(|present| present["spec"]["volumeName"] != name) {
            return Err(format!(
                "claim {claim} exists, and no longer uses volume {name}; to keep the claim, add --skip {name}; to use that \
                 volume instead, delete the claim"
            ));
        }
        if let Some(other) = found.insert(claim, Candidate { claim, name, volume, is_claimed: present.is_some() }) {
            let [first, second] = [other.volume, volume].map(|one| text(&one["metadata"]["creationTimestamp"]));
            return Err(format!(
                "claim {claim} has had several volumes: {} since {first}, and {name} since {second}; leave one out with --skip",
                other.name
            ));
        }
    }
    if found.is_empty() {
        return Err(format!(
            "no PersistentVolume was claimed by a Kafka {cluster} in the namespace {namespace}; `kubectl get pv` lists the \
             volumes with their last claims"
        ));
    }
    Ok(found.into_values().collect())
}

impl Candidate<'_> {
    /// Returns the merge patch that reserves the volume for a new claim of the old name. The volume is retained from then
    /// on, so that deleting a temporary claim cannot delete data.
    pub fn reservation(&self) -> Value {
        let claim = json!({"uid": null, "resourceVersion": null});
        json!({
            "metadata": {"uid": Meta::of(self.volume).uid()},
            "spec": {"persistentVolumeReclaimPolicy": "Retain", "claimRef": claim},
        })
    }

    /// Renders its temporary claim. That lacks the cluster's labels, so the operator starts no node on it.
    pub fn render_claim(&self, cluster: &str) -> Value {
        let volume = &self.volume["spec"];
        json!({
            "apiVersion": "v1",
            "kind": "PersistentVolumeClaim",
            "metadata": {"name": self.claim, "labels": {RECOVERING: cluster}},
            "spec": {
                "volumeName": self.name,
                "accessModes": volume["accessModes"],
                // An empty name means no class, and an absent one the default class.
                "storageClassName": text(&volume["storageClassName"]),
                "volumeAttributesClassName": volume["volumeAttributesClassName"],
                "resources": {"requests": {"storage": volume["capacity"]["storage"]}},
            },
        })
    }

    /// Returns the name of its reader.
    pub fn reader(&self) -> String {
        format!("read-{}", self.claim)
    }

    /// Renders its reader: a pod that mounts the volume and waits. It prints nothing, because logs are collected and a
    /// record may contain passwords.
    pub fn render_reader(&self, cluster: &str, reading: &ReaderSettings) -> Value {
        let settings = &reading.operator;
        let laid = PodSpec {
            active_deadline_seconds: Some(READER_SECONDS_MAX),
            automount_service_account_token: Some(false),
            termination_grace_period_seconds: Some(1),
            node_selector: settings.architecture.as_ref().map(|name| names::keys([(surroundings::ARCHITECTURE, name)])),
            ..PodSpec::default()
        };
        let mut spec = json!(parts::pod_spec(&laid, settings));
        if let Some(user) = reading.user {
            spec["securityContext"]["runAsUser"] = json!(user);
            spec["securityContext"]["fsGroup"] = Value::Null;
        }
        // A volume may be tied to a machine that is reserved for brokers. Kubernetes' own taints mark unusable machines.
        let taints = reading.machines.iter().filter_map(|machine| machine["spec"]["taints"].as_array()).flatten();
        let keys: BTreeSet<&str> = taints.map(|taint| text(&taint["key"])).collect();
        let tolerated = keys.into_iter().filter(|key| !key.starts_with("node.kubernetes.io/"));
        spec["tolerations"] = tolerated.map(|key| json!({"key": key, "operator": "Exists"})).collect();
        spec["volumes"] = json!([{"name": "data", "persistentVolumeClaim": {"claimName": self.claim}}]);
        spec["containers"] = json!([{
            "name": names::CONTAINER,
            "image": settings.image,
            "imagePullPolicy": settings.image_pull_policy,
            "args": ["volume", "--hold", READER_PATH],
            // A namespace with a quota rejects containers without these.
            "resources": {"requests": {"cpu": "10m", "memory": "32Mi"}, "limits": {"cpu": "1", "memory": "128Mi"}},
            "securityContext": parts::container_security(),
            "volumeMounts": [parts::mount("data", READER_PATH, true)],
        }]);
        let metadata = json!({"name": self.reader(), "labels": {RECOVERING: cluster}});
        json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
    }
}

/// Returns whether a claim has a name like `data-0-<cluster>-<pool>-3`.
fn is_named_after(cluster: &str, claim: &str) -> bool {
    let Some((_, rest)) = claim.split_once(&format!("-{cluster}-")) else { return false };
    let has_ordinal = rest.rsplit_once('-').is_some_and(|(_, ordinal)| ordinal.parse::<u32>().is_ok());
    has_ordinal && names::is_claim_of(claim, &format!("{cluster}-{rest}"))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
