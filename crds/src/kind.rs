//! The kinds of custom resources, each with its schema and the rest of its CustomResourceDefinition: names, versions,
//! columns and subresources.
//!
//! Every API version that any Strimzi release served is served, all with the same schema. So any manifest applies
//! unchanged, and can be read in any version without losing a field. No conversion or webhook is needed.
//! `docs/decisions` has the reasoning.

use std::sync::LazyLock;

use serde_json::{Value, json};

use crate::notation;
use crate::schema::Schema;

/// The group of all kinds but KafkaAccess.
pub const GROUP: &str = "kafka.strimzi.io";

/// The version of [`GROUP`] that is stored, and that the operator reads and writes.
pub const STORED_VERSION: &str = "v1";

/// Annotation of the definitions: the release that they belong to. Strimzi's have none.
pub const RELEASE: &str = "ottla.io/release";

/// A kind of resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// A cluster.
    Kafka,
    /// A group of similar nodes in a cluster.
    KafkaNodePool,
    /// A topic.
    KafkaTopic,
    /// A user.
    KafkaUser,
    /// The connection details of an application.
    KafkaAccess,
}

impl Kind {
    /// All kinds, in the order of their files.
    pub const ALL: [Kind; 5] = [Kind::Kafka, Kind::KafkaNodePool, Kind::KafkaTopic, Kind::KafkaUser, Kind::KafkaAccess];

    /// The kinds whose definitions the operator requires.
    pub const REQUIRED: [Kind; 4] = [Kind::Kafka, Kind::KafkaNodePool, Kind::KafkaTopic, Kind::KafkaUser];

    /// Returns the name used in manifests.
    pub const fn name(self) -> &'static str {
        match self {
            Kind::Kafka => "Kafka",
            Kind::KafkaNodePool => "KafkaNodePool",
            Kind::KafkaTopic => "KafkaTopic",
            Kind::KafkaUser => "KafkaUser",
            Kind::KafkaAccess => "KafkaAccess",
        }
    }

    /// Returns the plural used in URLs.
    pub const fn plural(self) -> &'static str {
        match self {
            Kind::Kafka => "kafkas",
            Kind::KafkaNodePool => "kafkanodepools",
            Kind::KafkaTopic => "kafkatopics",
            Kind::KafkaUser => "kafkausers",
            Kind::KafkaAccess => "kafkaaccesses",
        }
    }

    /// Returns the API group.
    pub const fn group(self) -> &'static str {
        match self {
            Kind::KafkaAccess => "access.strimzi.io",
            _ => GROUP,
        }
    }

    /// Returns the stored version, which is the newest.
    pub const fn stored_version(self) -> &'static str {
        self.versions()[0]
    }

    /// Returns the group and the stored version, as in `apiVersion`.
    pub const fn api_version(self) -> &'static str {
        match self {
            Kind::KafkaAccess => "access.strimzi.io/v1alpha1",
            _ => "kafka.strimzi.io/v1",
        }
    }

    /// Returns every version ever served, newest first. Pools were added in 2023, when v1beta2 was the only one.
    pub const fn versions(self) -> &'static [&'static str] {
        match self {
            Kind::KafkaNodePool => &["v1", "v1beta2"],
            Kind::KafkaAccess => &["v1alpha1"],
            Kind::Kafka | Kind::KafkaTopic | Kind::KafkaUser => &["v1", "v1beta2", "v1beta1", "v1alpha1"],
        }
    }

    /// Parses the name of a kind.
    pub fn from_name(name: &str) -> Option<Kind> {
        Kind::ALL.into_iter().find(|kind| kind.name() == name)
    }

    /// Returns the schema of the kind's `spec` and `status`.
    pub fn schema(self) -> &'static Schema {
        &SCHEMAS[self as usize]
    }

    /// Returns the CustomResourceDefinition.
    pub fn definition(self) -> Value {
        let singular = self.name().to_lowercase();
        let schema = self.open_api_schema();
        let versions: Vec<Value> = self.versions().iter().map(|version| self.version(version, &schema)).collect();
        json!({
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": {
                "name": format!("{}.{}", self.plural(), self.group()),
                "labels": {"app": "strimzi", "strimzi.io/crd-install": "true"},
                "annotations": {RELEASE: env!("CARGO_PKG_VERSION")},
            },
            "spec": {
                "group": self.group(),
                "scope": "Namespaced",
                "names": {
                    "kind": self.name(),
                    "listKind": format!("{}List", self.name()),
                    "singular": singular,
                    "plural": self.plural(),
                    "shortNames": [self.short_name()],
                    "categories": ["strimzi"],
                },
                "conversion": {"strategy": "None"},
                "versions": versions,
            },
        })
    }

    /// Returns the CustomResourceDefinition as stored in `yaml/`.
    pub fn to_yaml(self) -> String {
        let body = serde_yaml::to_string(&self.definition()).expect("a tree of plain values is YAML");
        format!("# Generated from crds/schema by `cargo xtask crds`; do not edit.\n{body}")
    }

    fn version(self, version: &str, schema: &Value) -> Value {
        let mut subresources = json!({"status": {}});
        if self == Kind::KafkaNodePool {
            subresources["scale"] = json!({
                "specReplicasPath": ".spec.replicas",
                "statusReplicasPath": ".status.replicas",
                "labelSelectorPath": ".status.labelSelector",
            });
        }
        json!({
            "name": version,
            "served": true,
            "storage": version == self.stored_version(),
            "subresources": subresources,
            "additionalPrinterColumns": self.columns(),
            "schema": {"openAPIV3Schema": schema},
        })
    }

    fn open_api_schema(self) -> Value {
        let mut schema = self.schema().to_open_api();
        schema["properties"]["apiVersion"] = json!({"type": "string"});
        schema["properties"]["kind"] = json!({"type": "string"});
        schema["properties"]["metadata"] = json!({"type": "object"});
        schema
    }

    const fn short_name(self) -> &'static str {
        match self {
            Kind::Kafka => "k",
            Kind::KafkaNodePool => "knp",
            Kind::KafkaTopic => "kt",
            Kind::KafkaUser => "ku",
            Kind::KafkaAccess => "ka",
        }
    }

    fn columns(self) -> Vec<Value> {
        let column = |name: &str, kind: &str, path: &str, description: &str| json!({"name": name, "type": kind, "jsonPath": path, "description": description});
        let condition = |kind: &str| format!(".status.conditions[?(@.type==\"{kind}\")].status");
        let cluster =
            || column("Cluster", "string", ".metadata.labels.strimzi\\.io/cluster", "The cluster that this belongs to");
        let ready = || column("Ready", "string", &condition("Ready"), "Whether the resource is ready");
        // The API server adds the age column only if no other column is defined.
        let age = column("Age", "date", ".metadata.creationTimestamp", "Time since the resource was created");
        let mut columns = match self {
            Kind::Kafka => vec![
                ready(),
                column("Phase", "string", ".status.phase", "What the cluster is doing"),
                column("Brokers", "string", ".status.readyBrokers", "Number of brokers that are ready, and of all"),
                column("Warnings", "string", &condition("Warning"), "Whether the status has warnings"),
                column("Kafka version", "string", ".status.kafkaVersion", "Version of Kafka that the brokers speak"),
                column("Metadata version", "string", ".status.kafkaMetadataVersion", "Version of the metadata log"),
            ],
            Kind::KafkaNodePool => vec![
                column("Desired replicas", "integer", ".spec.replicas", "Number of nodes wanted"),
                column("Roles", "string", ".status.roles", "What the nodes do"),
                column("NodeIds", "string", ".status.nodeIds", "Ids of the nodes"),
            ],
            Kind::KafkaTopic => vec![
                cluster(),
                column("Partitions", "integer", ".spec.partitions", "Number of partitions wanted"),
                column("Replication factor", "integer", ".spec.replicas", "Desired number of replicas"),
                ready(),
            ],
            Kind::KafkaUser => vec![
                cluster(),
                column("Authentication", "string", ".spec.authentication.type", "How the user authenticates"),
                column("Authorization", "string", ".spec.authorization.type", "How the user is authorized"),
                ready(),
            ],
            Kind::KafkaAccess => vec![
                column("Listener", "string", ".spec.kafka.listener", "The listener that is asked for"),
                column("Cluster", "string", ".spec.kafka.name", "The cluster to connect to"),
                column("User", "string", ".spec.user.name", "The user to connect as"),
                ready(),
            ],
        };
        columns.push(age);
        columns
    }
}

static SCHEMAS: LazyLock<[Schema; Kind::ALL.len()]> = LazyLock::new(|| {
    let mut kinds = notation::parse(&[
        include_str!("../schema/shapes.schema"),
        include_str!("../schema/listeners.schema"),
        include_str!("../schema/kafka.schema"),
        include_str!("../schema/node_pool.schema"),
        include_str!("../schema/topic.schema"),
        include_str!("../schema/user.schema"),
        include_str!("../schema/access.schema"),
    ])
    .expect("the schema files are part of the program, and every test reads them");
    Kind::ALL.map(|kind| kinds.remove(kind.name()).expect("each kind has a schema file"))
});
