//! The connectors of one mirror, configured as for MirrorMaker 2. Both runtimes get the same settings.

use serde_json::{Value, json};

use crate::Brokers;
use crate::rest::with;

/// A mirror of the topics and groups whose names start with its name.
#[derive(Clone, Debug)]
pub struct Mirror {
    /// The prefix of its topics and groups.
    pub name: String,
    /// The source cluster's `bootstrap.servers`.
    pub source: String,
    /// The target cluster's `bootstrap.servers`.
    pub target: String,
}

impl Mirror {
    /// Describes a mirror. Its aliases contain its name, so it shares no internal topic with another mirror.
    pub fn new(name: &str, source: &Brokers, target: &Brokers) -> Mirror {
        Mirror { name: name.to_owned(), source: source.bootstrap(), target: target.bootstrap() }
    }

    /// Returns the aliases of the source and the target.
    pub fn aliases(&self) -> [String; 2] {
        ["from", "to"].map(|side| format!("{side}-{}", self.name))
    }

    /// Returns the name that a source topic has on the target.
    pub fn remote(&self, topic: &str) -> String {
        format!("{}.{topic}", self.aliases()[0])
    }

    /// Returns the name and the settings of the connector that copies records.
    pub fn source_connector(&self, tasks: usize) -> (String, Value) {
        let own = json!({
            "tasks.max": tasks.to_string(),
            "replication.factor": "-1",
            "offset-syncs.topic.replication.factor": "-1",
            "refresh.topics.interval.seconds": "1",
            "consumer.isolation.level": "read_committed",
        });
        self.connector("MirrorSourceConnector", &own)
    }

    /// Returns the name and the settings of the connector that translates offsets.
    pub fn checkpoint_connector(&self) -> (String, Value) {
        let own = json!({
            "groups": format!("{}.*", self.name),
            "checkpoints.topic.replication.factor": "-1",
            "refresh.groups.interval.seconds": "1",
            "emit.checkpoints.interval.seconds": "1",
            "sync.group.offsets.enabled": "true",
            "sync.group.offsets.interval.seconds": "1",
        });
        self.connector("MirrorCheckpointConnector", &own)
    }

    fn connector(&self, class: &str, own: &Value) -> (String, Value) {
        let [source, target] = self.aliases();
        let shared = json!({
            "connector.class": format!("org.apache.kafka.connect.mirror.{class}"),
            "source.cluster.alias": source,
            "target.cluster.alias": target,
            "source.cluster.bootstrap.servers": self.source,
            "target.cluster.bootstrap.servers": self.target,
            "key.converter": "org.apache.kafka.connect.converters.ByteArrayConverter",
            "value.converter": "org.apache.kafka.connect.converters.ByteArrayConverter",
            "header.converter": "org.apache.kafka.connect.converters.ByteArrayConverter",
            "topics": format!("{}.*", self.name),
        });
        (format!("{source}->{target}.{class}"), with(shared, own))
    }
}
