//! Kafka: a cluster, as every release of Strimzi from 0.8 to 1.2 described it.
//!
//! Its definition has four versions, and must fit into the annotation of a client-side apply. So the large sections that
//! describe pods which Ottla does not run are `shallow`, and so is the older of the two fields for affinity.

mod authority;
mod cluster;
mod cruise_control;
mod entity_operator;
mod exporter;
mod listeners;
mod listeners_by_kind;
mod obsolete;
mod status;
mod tenant;

use std::sync::LazyLock;

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

pub use self::authority::*;
pub use self::cluster::*;
pub use self::cruise_control::*;
pub use self::entity_operator::*;
pub use self::exporter::*;
pub use self::listeners::*;
pub use self::listeners_by_kind::*;
pub use self::obsolete::*;
pub use self::status::*;
pub use self::tenant::*;
use crate::schema::derive::{loose, shallow};

/// The desired state of the cluster.
#[derive(CustomResource, JsonSchema, Clone, Debug, Default, PartialEq)]
#[kube(group = "kafka.strimzi.io", version = "v1", kind = "Kafka", shortname = "k", namespaced)]
#[kube(doc = "A cluster.", status = "KafkaStatus")]
#[kube(derive = "Default", derive = "PartialEq", attr = "cfg_attr(true, serde(default))")]
#[kube(schema = "disabled", crates(kube_core = "kube_core"))]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KafkaSpec {
    /// the brokers and controllers
    #[schemars(required)]
    pub kafka: Option<Box<ClusterSpec>>,
    /// no effect: no ZooKeeper is run
    #[schemars(transform = shallow)]
    pub zookeeper: Option<Box<ZooKeeper>>,
    /// turns on the management of topics and users, which needs no pod
    pub entity_operator: Option<Box<EntityOperator>>,
    /// the oldest form of entityOperator.topicOperator
    pub topic_operator: Option<Box<StandaloneTopicOperator>>,
    /// other namespaces that may keep topics and users in this cluster
    #[schemars(transform = loose)]
    pub tenants: Option<Vec<Tenant>>,
    /// the authority for the certificates of the nodes
    pub cluster_ca: Option<Authority>,
    /// the authority for the certificates of users
    pub clients_ca: Option<Authority>,
    /// when certificates are renewed, optional healing runs and, on request, nodes are upgraded: Quartz cron
    /// expressions in UTC
    pub maintenance_time_windows: Option<Vec<String>>,
    /// makes the brokers serve Kafka Exporter's metrics of topics and groups
    pub kafka_exporter: Option<Box<KafkaExporter>>,
    /// settings of the operator's balancer, which needs no pod
    pub cruise_control: Option<Box<CruiseControl>>,
    /// no effect: the brokers serve their metrics to Prometheus
    #[schemars(transform = shallow)]
    pub jmx_trans: Option<JmxTrans>,
}

/// The resources that an entity operator manages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entities {
    Topics,
    Users,
}

impl Entities {
    /// Returns their name in messages.
    pub const fn noun(self) -> &'static str {
        match self {
            Entities::Topics => "topics",
            Entities::Users => "users",
        }
    }

    /// Returns the name of their section in `spec.entityOperator`.
    pub const fn section(self) -> &'static str {
        match self {
            Entities::Topics => "topicOperator",
            Entities::Users => "userOperator",
        }
    }
}

impl KafkaSpec {
    /// Returns the namespace whose topics or users a cluster in the namespace `own` asks to serve, or `None` if it manages none.
    /// The oldest manifests have `topicOperator` at the top of the spec.
    pub fn watched_namespace<'a>(&'a self, entities: Entities, own: &'a str) -> Option<&'a str> {
        let operators = self.entity_operator.as_ref();
        let watched = match entities {
            Entities::Users => &operators?.user_operator.as_ref()?.watched_namespace,
            Entities::Topics => match operators.and_then(|operators| operators.topic_operator.as_ref()) {
                Some(operator) => &operator.watched_namespace,
                None => &self.topic_operator.as_ref()?.watched_namespace,
            },
        };
        Some(watched.as_deref().unwrap_or(own))
    }

    /// Returns `spec.kafka`, which is empty if the resource lacks it.
    pub fn cluster(&self) -> &ClusterSpec {
        static EMPTY: LazyLock<ClusterSpec> = LazyLock::new(ClusterSpec::default);
        self.kafka.as_deref().unwrap_or(&EMPTY)
    }
}
