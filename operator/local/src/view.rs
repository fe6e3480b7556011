//! The snapshot that other commands read during and after a run: resources with their statuses, and nodes. It contains
//! no keys.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;

use ottla_crds::raw::{
    Kafka, KafkaAccess, KafkaConnector, KafkaNodePool, KafkaRebalance, KafkaTopic, KafkaUser, SchemaResource,
    ServerResource, WorkerResource,
};
use serde::{Deserialize, Serialize};

use crate::manifests::{Scope, Sources};

/// A snapshot of the clusters in a state folder.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct View {
    /// The id of the process that wrote the view; 0 once it has shut down.
    pub process: u32,
    /// The clusters.
    pub kafkas: Vec<Kafka>,
    /// Their pools.
    pub pools: Vec<KafkaNodePool>,
    /// Their topics.
    pub topics: Vec<KafkaTopic>,
    /// Their users.
    #[serde(default)]
    pub users: Vec<KafkaUser>,
    /// The KafkaAccess resources.
    #[serde(default)]
    pub accesses: Vec<KafkaAccess>,
    /// The KafkaRebalances, including generated ones.
    #[serde(default)]
    pub rebalances: Vec<KafkaRebalance>,
    /// The resources that run Connect workers.
    #[serde(default)]
    pub workers: Vec<WorkerResource>,
    /// The KafkaConnectors.
    #[serde(default)]
    pub connectors: Vec<KafkaConnector>,
    /// The bridges and registries.
    #[serde(default)]
    pub servers: Vec<ServerResource>,
    /// The Schemas.
    #[serde(default)]
    pub schemas: Vec<SchemaResource>,
    /// The nodes of all clusters, the workers and the servers.
    pub nodes: Vec<Node>,
    /// Problems that belong to no resource's status, such as an unreadable file.
    pub complaints: Vec<String>,
    /// The file and the line of the fault of each resource that is not ready, by [`crate::manifests::title`].
    #[serde(default)]
    pub places: BTreeMap<String, String>,
    /// True while topics or users wait for their brokers to answer. Their statuses may then be outdated.
    #[serde(default)]
    pub is_behind: bool,
    /// The steps that remain until the manifests are in effect. A cluster stays `Ready` while it grows or restarts.
    #[serde(default)]
    pub pending: Vec<String>,
    /// The absolute paths of the manifests.
    #[serde(default)]
    pub files: Vec<String>,
    /// The rules for reading them.
    #[serde(default)]
    pub scope: Scope,
    /// The [`Sources::fingerprint`] of those files when they were last read.
    #[serde(default)]
    pub fingerprint: String,
    /// The address at which clients reach the nodes.
    #[serde(default)]
    pub host: Option<IpAddr>,
    /// The racks that were assigned to nodes.
    #[serde(default)]
    pub racks: BTreeMap<String, String>,
}

/// A node, a Connect worker or an HTTP server that runs as a process.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Node {
    /// The namespace of its cluster.
    pub namespace: String,
    /// Its cluster.
    pub cluster: String,
    /// The name that its pod would have.
    pub name: String,
    /// `controller`, `broker` or both; or `worker` or `server`.
    pub roles: Vec<String>,
    /// Whether it is ready.
    pub is_ready: bool,
    /// When `is_ready` last changed, in milliseconds of Unix time.
    pub since: i64,
    /// Why the node is not running, if it is not.
    pub trouble: Option<String>,
    /// The lengthy step that precedes its start, such as a download.
    #[serde(default)]
    pub activity: Option<String>,
    /// The address of its health and metrics endpoint, or of a worker's REST API.
    pub health: String,
    /// The path of its log.
    pub log: String,
}

impl View {
    /// Returns the sources of the run.
    pub fn sources(&self) -> Sources {
        Sources { paths: self.files.iter().map(PathBuf::from).collect(), scope: self.scope.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_view_of_an_earlier_release_names_its_sources() {
        let text = r#"{"process":0,"kafkas":[],"pools":[],"topics":[],"nodes":[],"complaints":[],"files":["/a.yaml"]}"#;
        let view: View = serde_json::from_str(text).unwrap();
        assert_eq!(view.sources(), Sources::new(&[PathBuf::from("/a.yaml")], None));
    }
}
