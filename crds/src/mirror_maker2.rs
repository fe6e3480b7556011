//! KafkaMirrorMaker2: workers that copy topics from other clusters.
//!
//! `target` and `source` replaced `connectCluster`, `clusters`, `sourceCluster` and `targetCluster` in Strimzi 0.49.

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use crate::Condition;
use crate::connector::{AutoRestartStatus, ConnectorSpec};
use crate::shared::{
    ClientAuthentication, ClientTls, ConnectorPlugin, ExternalConfiguration, FreeObject, JmxOptions, Rack,
    WorkerTemplate, Workers,
};

/// The desired state of the mirror.
#[derive(CustomResource, JsonSchema, Clone, Debug, Default, PartialEq)]
#[kube(group = "kafka.strimzi.io", version = "v1", kind = "KafkaMirrorMaker2", shortname = "kmm2", namespaced)]
#[kube(doc = "Workers that copy topics from other clusters.", status = "MirrorStatus")]
#[kube(derive = "Default", derive = "PartialEq", attr = "cfg_attr(true, serde(default))")]
#[kube(schema = "disabled", crates(kube_core = "kube_core"))]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaMirrorMaker2Spec {
    #[serde(flatten)]
    pub workers: Workers,
    /// the cluster that is written to, which also stores the state of the workers
    pub target: Option<TargetCluster>,
    /// alias of the target among `clusters`, in versions before v1
    pub connect_cluster: Option<String>,
    /// the target and the sources, in versions before v1
    pub clusters: Option<Vec<MirroredCluster>>,
    /// one entry for each source
    pub mirrors: Option<Vec<Mirror>>,
    /// opens the JMX port 9999 of a Java worker
    pub jmx_options: Option<JmxOptions>,
    /// how a worker learns its rack, so that it reads from the nearest replica
    pub rack: Option<Rack>,
    /// no effect: the operator tells the workers their racks
    pub client_rack_init_image: Option<String>,
    /// Secrets and ConfigMaps for connectors, as environment variables or files
    pub external_configuration: Option<ExternalConfiguration>,
    /// templates for the generated objects
    pub template: Option<Box<MirrorTemplate>>,
}

impl KafkaMirrorMaker2Spec {
    /// Returns the cluster that is written to: `target`, or else the entry of `clusters` that `connectCluster` names.
    pub fn target_cluster(&self) -> Option<&MirroredCluster> {
        let listed = || self.clusters.iter().flatten().find(|cluster| cluster.alias == self.connect_cluster);
        self.target.as_ref().map(|target| &target.cluster).or_else(listed)
    }
}

/// The value of [`KafkaMirrorMaker2Spec::target`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TargetCluster {
    #[serde(flatten)]
    pub cluster: MirroredCluster,
    /// group of the workers, which no other mirror or Connect cluster may use
    #[schemars(required)]
    pub group_id: Option<String>,
    /// topic for the configuration of connectors
    #[schemars(required)]
    pub config_storage_topic: Option<String>,
    /// topic for the mirrored positions
    #[schemars(required)]
    pub offset_storage_topic: Option<String>,
    /// topic for the status of connectors
    #[schemars(required)]
    pub status_storage_topic: Option<String>,
}

/// An element of [`KafkaMirrorMaker2Spec::mirrors`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Mirror {
    /// the cluster that is read from
    pub source: Option<MirroredCluster>,
    /// alias of the source among `clusters`, in versions before v1
    pub source_cluster: Option<String>,
    /// alias of the target, in versions before v1
    pub target_cluster: Option<String>,
    /// regular expressions for the topics to copy, separated by commas
    pub topics_pattern: Option<String>,
    /// regular expressions for the topics to leave out
    pub topics_exclude_pattern: Option<String>,
    /// the older name of topicsExcludePattern
    pub topics_blacklist_pattern: Option<String>,
    /// regular expressions for the groups whose offsets are translated
    pub groups_pattern: Option<String>,
    /// regular expressions for the groups to leave out
    pub groups_exclude_pattern: Option<String>,
    /// the older name of groupsExcludePattern
    pub groups_blacklist_pattern: Option<String>,
    /// copies records, topic configuration and ACLs
    pub source_connector: Option<ConnectorSpec>,
    /// translates the offsets of consumer groups
    pub checkpoint_connector: Option<ConnectorSpec>,
    /// writes to the topic heartbeats
    pub heartbeat_connector: Option<ConnectorSpec>,
}

/// The value of [`KafkaMirrorMaker2Spec::template`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MirrorTemplate {
    #[serde(flatten)]
    pub workers: WorkerTemplate,
    /// no effect: mirrors build no image
    pub build_pod: Option<FreeObject>,
    /// no effect: mirrors build no image
    pub build_container: Option<FreeObject>,
}

/// A cluster that a mirror reads or writes.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MirroredCluster {
    /// name of the cluster in the names of topics and connectors
    #[schemars(required, pattern(r"^[a-zA-Z0-9\._\-]{1,100}$"))]
    pub alias: Option<String>,
    /// addresses of the brokers, separated by commas
    #[schemars(required)]
    pub bootstrap_servers: Option<String>,
    /// TLS for connections to the brokers; `tls: {}` trusts the public certificate authorities
    pub tls: Option<ClientTls>,
    /// how the pods authenticate to the brokers
    pub authentication: Option<Box<ClientAuthentication>>,
    /// configuration of the workers for a target, and TLS and SASL settings for a source, by Kafka's own keys
    pub config: Option<FreeObject>,
}

/// The observed state of the mirror.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MirrorStatus {
    /// the state and any warnings, as in Kubernetes
    pub conditions: Option<Vec<Condition>>,
    /// the generation of the spec that this status describes
    pub observed_generation: Option<i64>,
    /// native or java
    pub runtime: Option<String>,
    /// address of the REST API
    pub url: Option<String>,
    /// number of workers
    pub replicas: Option<i64>,
    /// selects the pods, for autoscalers
    pub label_selector: Option<String>,
    /// the status of each connector as the REST API reports it
    pub connectors: Option<Vec<FreeObject>>,
    /// the automatic restarts of each connector
    pub auto_restart_statuses: Option<Vec<AutoRestartStatus>>,
    /// refused configurations, and requests for offsets that wait
    pub deferred: Option<Vec<FreeObject>>,
    /// the group, the storage topics and the connectors that the workers use
    pub applied: Option<FreeObject>,
    /// the installed connectors
    pub connector_plugins: Option<Vec<ConnectorPlugin>>,
}
