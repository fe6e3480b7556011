//! Completes the configuration of MirrorMaker's connectors: the two clusters under the keys that Strimzi renders, and
//! our defaults where Kafka's own are a trap. The user's settings always take precedence.

use ottla_mirroring::Kind;
use ottla_mirroring::worker::REPLICAS_VARIABLE;

use super::{Role, settings};
use crate::model::{Connection, Connector, Metrics, Properties, Source};
use crate::{client, names};

/// The class of the connector that copies records.
pub(super) const SOURCE: &str = Kind::Source.class();
/// The class of the connector that translates offsets.
pub(super) const CHECKPOINT: &str = Kind::Checkpoint.class();
/// The class of the connector that writes heartbeats.
pub(super) const HEARTBEAT: &str = Kind::Heartbeat.class();
/// The replication policy that keeps the names of topics.
pub(super) const IDENTITY_POLICY: &str = "org.apache.kafka.connect.mirror.IdentityReplicationPolicy";

const TRACING: &str = "io.opentelemetry.instrumentation.kafkaclients.v2_6";
const REPORTER: &str = "io.strimzi.kafka.metrics.prometheus.ClientMetricsReporter";

/// The default number of source tasks for each worker. Kafka's default of one task in all leaves every worker but one
/// idle. Each Java task has a producer with a buffer of 32 MiB, so many more would need a larger heap.
const TASKS_PER_WORKER: i32 = 2;

/// The two clusters of a mirror.
pub(super) struct Ends<'a> {
    pub(super) source: &'a Source,
    /// The user's TLS and SASL settings for the source.
    pub(super) source_config: &'a Properties,
    pub(super) target_alias: &'a str,
    pub(super) target: &'a Role,
    /// The connection and the settings of the target, if the mirror names it by another alias than the workers.
    pub(super) other_target: Option<(&'a Connection, &'a Properties)>,
}

impl Ends<'_> {
    /// Returns the name of the connector of this class. Offsets are stored under it, so it must be Strimzi's.
    pub(super) fn connector_name(&self, class: &str) -> String {
        let simple = class.rsplit('.').next().unwrap_or(class);
        format!("{}->{}.{simple}", self.source.alias, self.target_alias)
    }
}

/// Adds the clusters and the defaults to a connector's configuration.
pub(super) fn complete(connector: &mut Connector, ends: &Ends<'_>) {
    let mut config = defaults(connector, ends.target.replicas);
    let (source, target) = (ends.source, ends.target);
    let (to_target, target_config) = match ends.other_target {
        Some((connection, config)) => (client::properties(connection, Some(ends.target_alias)), config),
        None => (client::properties(&target.connection, None), &target.config),
    };
    let sides = [
        (
            "source",
            source.alias.as_str(),
            client::properties(&source.connection, Some(&source.alias)),
            ends.source_config,
        ),
        ("target", ends.target_alias, to_target, target_config),
    ];
    for (side, alias, properties, own) in sides {
        // MirrorMaker ignores all other settings under these prefixes, such as those of the workers.
        let own = own.iter().filter(|(key, _)| settings::SECURITY.iter().any(|prefix| key.starts_with(prefix)));
        config.insert(format!("{side}.cluster.alias"), alias.to_owned());
        config
            .extend(properties.iter().chain(own).map(|(key, value)| (format!("{side}.cluster.{key}"), value.clone())));
    }
    config.append(&mut connector.config);
    connector.config = config;
}

/// Adapts the defaults to Java's MirrorMaker. Only its launcher can count the target's brokers.
pub(super) fn adapt_to_java(connectors: &mut [Connector]) {
    for Connector { config, .. } in connectors {
        let mut keys =
            vec!["replication.factor", "checkpoints.topic.replication.factor", "heartbeats.topic.replication.factor"];
        if config.get("offset-syncs.topic.location").is_some_and(|side| side.trim() == "target") {
            keys.push("offset-syncs.topic.replication.factor");
        }
        for key in keys {
            if let Some(factor) = config.get_mut(key).filter(|factor| factor.trim() == "-1") {
                *factor = format!("${{strimzienv:{REPLICAS_VARIABLE}}}");
            }
        }
    }
}

/// Adds the settings for racks, tracing and Strimzi's metrics reporter. MirrorMaker creates its own consumers, which do
/// not inherit them from the worker.
pub(super) fn add_instruments(
    connectors: &mut [Connector],
    has_rack: bool,
    has_tracing: bool,
    metrics: Option<&Metrics>,
) {
    for Connector { config, .. } in connectors {
        if has_rack {
            config.entry("consumer.client.rack".to_owned()).or_insert_with(|| names::RACK.to_owned());
        }
        if has_tracing {
            add_class(config, "consumer.interceptor.classes", &format!("{TRACING}.TracingConsumerInterceptor"));
            add_class(config, "producer.interceptor.classes", &format!("{TRACING}.TracingProducerInterceptor"));
        }
        if let Some(Metrics::Reporter { .. }) = metrics {
            add_class(config, "metric.reporters", REPORTER);
            // The worker's own reporter serves these metrics too.
            config.insert("prometheus.metrics.reporter.listener.enable".to_owned(), "false".to_owned());
        }
    }
}

/// Returns our defaults. Kafka's replication factors of 2 and 3 fail on small clusters, whereas the workers fit -1 to
/// the cluster.
fn defaults(connector: &Connector, replicas: i32) -> Properties {
    let tasks = (replicas.max(1) * TASKS_PER_WORKER).to_string();
    let mut defaults = match connector.class() {
        SOURCE => vec![
            ("tasks.max", tasks.as_str()),
            ("replication.factor", "-1"),
            ("offset-syncs.topic.replication.factor", "-1"),
        ],
        CHECKPOINT => vec![("tasks.max", "1"), ("checkpoints.topic.replication.factor", "-1")],
        _ => vec![("tasks.max", "1"), ("heartbeats.topic.replication.factor", "-1")],
    };
    // With Kafka's default, the records of aborted transactions become ordinary records on the target.
    if connector.class() == SOURCE && !connector.config.contains_key("consumer.isolation.level") {
        defaults.push(("source.consumer.isolation.level", "read_committed"));
    }
    defaults.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}

/// Adds a class to a list of classes, unless the list has it.
fn add_class(config: &mut Properties, key: &str, class: &str) {
    let list = config.entry(key.to_owned()).or_default();
    if !list.contains(class) {
        *list = if list.is_empty() { class.to_owned() } else { format!("{list},{class}") };
    }
}
