//! The CustomResourceDefinition of a kind: its schema, versions, columns and subresources.
//!
//! Every API version that any Strimzi release served is served, all with the same schema. So any manifest applies
//! unchanged, and can be read in any version without losing a field. No conversion or webhook is needed.
//! docs/internals/design/planning.md has the reasoning.

use serde_json::{Value, json};

use crate::Kind;

/// Annotation of the definitions: the release that they belong to. Strimzi's have none.
pub const RELEASE: &str = "ottla.io/release";

/// The JSONPath of the annotation that marks a KafkaRebalance as a template.
const TEMPLATE_PATH: &str = ".metadata.annotations.strimzi\\.io/rebalance-template";

impl Kind {
    /// Returns the status that the API server shows until an operator writes one. Flux takes a resource without
    /// `observedGeneration` for ready.
    pub fn unseen_status(self) -> Value {
        match self {
            // Strimzi may run with these definitions, and fails on a rebalance that has a status but no state.
            Kind::KafkaRebalance => {
                json!({"observedGeneration": -1, "conditions": [{"type": "New", "status": "True"}]})
            }
            // Strimzi assumes that any status of these kinds has these lists.
            Kind::KafkaNodePool => json!({"observedGeneration": -1, "roles": []}),
            Kind::KafkaConnector => json!({"observedGeneration": -1, "conditions": []}),
            _ => json!({"observedGeneration": -1}),
        }
    }

    /// Returns the CustomResourceDefinition.
    pub fn definition(self) -> Value {
        self.definition_storing(self.stored_version())
    }

    /// Returns the CustomResourceDefinition as stored in `yaml/`.
    pub fn to_yaml(self) -> String {
        let body = self.to_yaml_storing(self.stored_version());
        format!("# Generated from crds/src by `cargo xtask crds`; do not edit.\n{body}")
    }

    /// Returns the CustomResourceDefinition as YAML, with one of [`Kind::versions`] as the stored version.
    pub fn to_yaml_storing(self, stored: &str) -> String {
        serde_yaml::to_string(&self.definition_storing(stored)).expect("a tree of plain values is YAML")
    }

    fn definition_storing(self, stored: &str) -> Value {
        let singular = self.name().to_lowercase();
        let versions: Vec<Value> = self.versions().iter().map(|version| self.version(version, stored)).collect();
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

    fn version(self, version: &str, stored: &str) -> Value {
        let mut subresources = json!({"status": {}});
        if let Some(field) = self.scaled_field() {
            subresources["scale"] = json!({
                "specReplicasPath": format!(".spec.{field}"),
                "statusReplicasPath": format!(".status.{field}"),
                "labelSelectorPath": ".status.labelSelector",
            });
        }
        json!({
            "name": version,
            "served": true,
            "storage": version == stored,
            "subresources": subresources,
            "additionalPrinterColumns": self.columns(),
            "schema": {"openAPIV3Schema": self.open_api_schema(version)},
        })
    }

    /// Returns the field of the spec and the status that `kubectl scale` and autoscalers use.
    fn scaled_field(self) -> Option<&'static str> {
        match self {
            Kind::KafkaConnector => Some("tasksMax"),
            kind => (kind == Kind::KafkaNodePool || kind.runs_clients()).then_some("replicas"),
        }
    }

    /// Returns the schema of a version. Descriptions in every version would exceed the limit of a client-side apply.
    fn open_api_schema(self, version: &str) -> Value {
        let is_described = version == self.stored_version();
        let mut schema = if is_described { self.schema().to_open_api() } else { self.schema().to_bare_open_api() };
        schema["properties"]["status"]["default"] = self.unseen_status();
        schema["properties"]["apiVersion"] = json!({"type": "string"});
        schema["properties"]["kind"] = json!({"type": "string"});
        schema["properties"]["metadata"] = json!({"type": "object"});
        schema
    }

    // A table of the columns of each kind.
    fn columns(self) -> Vec<Value> {
        let condition = |kind: &str| format!(".status.conditions[?(@.type==\"{kind}\")].status");
        let cluster =
            || column("Cluster", "string", ".metadata.labels.strimzi\\.io/cluster", "The cluster that this belongs to");
        let ready = || column("Ready", "string", &condition("Ready"), "Whether the resource is ready");
        let warnings = || column("Warnings", "string", &condition("Warning"), "Whether the status has warnings");
        let workers = || column("Desired replicas", "integer", ".spec.replicas", "Desired number of workers");
        let servers = || column("Desired replicas", "integer", ".spec.replicas", "Desired number of servers");
        let runtime = || column("Runtime", "string", ".status.runtime", "Whether the native or the Java worker runs");
        let state = || column("Status", "string", ".status.conditions[*].type", "The state of the rebalance");
        let wide = |mut column: Value| {
            column["priority"] = json!(1);
            column
        };
        // The API server adds the age column only if no other column is defined.
        let age = column("Age", "date", ".metadata.creationTimestamp", "Time since the resource was created");
        let mut columns = match self {
            Kind::Kafka => vec![
                ready(),
                column("Phase", "string", ".status.phase", "What the cluster is doing"),
                column("Brokers", "string", ".status.readyBrokers", "Number of brokers that are ready, and of all"),
                warnings(),
                column("Kafka version", "string", ".status.kafkaVersion", "Version of Kafka that the brokers speak"),
                column("Metadata version", "string", ".status.kafkaMetadataVersion", "Version of the metadata log"),
                wide(column("Offline", "integer", ".status.offlinePartitions", "Partitions without a leader")),
                wide(column("Under-replicated", "integer", ".status.underReplicatedPartitions", "Partitions that lag")),
                wide(column("Quorum leader", "integer", ".status.quorumLeader", "The active controller")),
                // A column of the type `date` cannot show a time in the future.
                wide(column("Cluster CA expiry", "string", ".status.clusterCaExpiry", "When that CA expires")),
                wide(column("Clients CA expiry", "string", ".status.clientsCaExpiry", "When that CA expires")),
            ],
            Kind::KafkaNodePool => vec![
                column("Desired replicas", "integer", ".spec.replicas", "Number of nodes wanted"),
                column("Roles", "string", ".status.roles", "What the nodes do"),
                column("NodeIds", "string", ".status.nodeIds", "Ids of the nodes"),
                cluster(),
                ready(),
                warnings(),
            ],
            Kind::KafkaTopic => vec![
                cluster(),
                column("Partitions", "integer", ".status.partitions", "Number of partitions that the topic has"),
                column("Replication factor", "integer", ".spec.replicas", "Desired number of replicas"),
                ready(),
                wide(column("Desired partitions", "integer", ".spec.partitions", "Number of partitions wanted")),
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
            Kind::KafkaConnect | Kind::KafkaConnectS2I => vec![workers(), ready()],
            Kind::KafkaConnector => vec![
                cluster(),
                column("Connector class", "string", ".spec.class", "Java class of the connector"),
                column("Max Tasks", "integer", ".spec.tasksMax", "Maximum number of tasks"),
                ready(),
            ],
            Kind::KafkaMirrorMaker2 => vec![workers(), ready(), runtime()],
            Kind::KafkaMirrorMaker => vec![
                workers(),
                wide(column("Consumer Bootstrap Servers", "string", ".spec.consumer.bootstrapServers", "The source")),
                wide(column("Producer Bootstrap Servers", "string", ".spec.producer.bootstrapServers", "The target")),
                ready(),
                runtime(),
            ],
            Kind::KafkaRebalance => {
                vec![cluster(), column("Template", "string", TEMPLATE_PATH, "Whether it is a template"), state()]
            }
            Kind::KafkaBridge => {
                vec![
                    servers(),
                    wide(column("Bootstrap Servers", "string", ".spec.bootstrapServers", "The brokers")),
                    ready(),
                ]
            }
            Kind::SchemaRegistry => {
                vec![cluster(), servers(), ready(), column("URL", "string", ".status.url", "Address of the API")]
            }
            Kind::Schema => vec![
                column("Registry", "string", ".spec.registry", "The registry that stores the schema"),
                column("Subject", "string", ".status.subject", "The subject of the schema"),
                column("Version", "integer", ".status.version", "Its version in the subject"),
                column("Id", "integer", ".status.id", "Its id"),
                ready(),
            ],
        };
        columns.push(age);
        columns
    }
}

fn column(name: &str, kind: &str, path: &str, description: &str) -> Value {
    json!({"name": name, "type": kind, "jsonPath": path, "description": description})
}
