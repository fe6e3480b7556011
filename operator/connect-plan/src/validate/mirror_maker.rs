//! Reads the role of a KafkaMirrorMaker. Kafka 4.0 removed its program, so it runs as a mirror that keeps the names of
//! topics and, like the original, copies nothing but records.

use ottla_crds::Kind;
use ottla_crds::raw::WorkerResource;
use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason};
use serde_json::json;

use super::mirror_connectors::{self, Ends, IDENTITY_POLICY, SOURCE};
use super::{Role, WORKERS, connection, required, settings};
use crate::model::{AutoRestart, Connector, Properties, Source, State, StorageTopics};

const SOURCE_ALIAS: &str = "source";
const TARGET_ALIAS: &str = "target";

/// The settings that limit the source connector to what the original did. They also keep it from needing more rights.
const ONLY_RECORDS: [(&str, &str); 5] = [
    ("replication.policy.class", IDENTITY_POLICY),
    ("sync.topic.acls.enabled", "false"),
    ("sync.topic.configs.enabled", "false"),
    ("emit.offset-syncs.enabled", "false"),
    ("heartbeats.replication.enabled", "false"),
];

/// Reads the producer as the target, and the consumer as the only source.
pub(super) fn read(resource: &WorkerResource, spec: &Place<'_>, replicas: i32, findings: &mut Findings) -> Role {
    let (consumer, producer) = (spec.field("consumer"), spec.field("producer"));
    // The original had no state on the target, so the names are ours. Mirrors do not copy topics that are named like this.
    let id = format!("{}.{}", resource.namespace(), resource.name());
    let topic = |purpose: &str| format!("mm2-{purpose}.{id}.internal");
    let mut role = Role {
        replicas,
        connection: connection::read(&producer, findings),
        group_id: format!("mm2.{id}"),
        topics: StorageTopics { config: topic("configs"), offset: topic("offsets"), status: topic("status") },
        config: worker_config(&consumer, &producer, findings),
        sources: Vec::new(),
        connectors: Vec::new(),
    };
    let source = Source { alias: SOURCE_ALIAS.to_owned(), connection: connection::read(&consumer, findings) };
    let config = connector_config(spec, replicas, findings);
    warn_of_successor(spec, &role, &config, findings);
    let ends = Ends {
        source: &source,
        source_config: &Properties::new(),
        target_alias: TARGET_ALIAS,
        target: &role,
        other_target: None,
    };
    let name = ends.connector_name(SOURCE);
    let mut connector = Connector {
        name: name.clone(),
        config,
        state: State::Running,
        // The original exited after an error, and Kubernetes restarted it.
        auto_restart: Some(AutoRestart::default()),
        list_offsets_to: None,
        alter_offsets_from: None,
    };
    connector.config.extend([("name".to_owned(), name), ("connector.class".to_owned(), SOURCE.to_owned())]);
    mirror_connectors::complete(&mut connector, &ends);
    role.connectors.push(connector);
    role.sources.push(source);
    role
}

/// Warns that Apache's worker does not continue where the original stopped.
pub(super) fn warn_of_java(spec: &Place<'_>, runtime_reason: &str, findings: &mut Findings) {
    let message = format!(
        "{} has no effect: only the native mirror starts at the group's committed offsets, and Apache's worker starts at \
         auto.offset.reset (earliest by default) in partitions that it has not copied yet; {runtime_reason}",
        spec.field("consumer").field("groupId").path()
    );
    findings.warn(WORKERS, Reason::UnsupportedFields, message);
}

/// Returns the worker settings. The worker's producer writes the records, and its offsets replace the group's.
fn worker_config(consumer: &Place<'_>, producer: &Place<'_>, findings: &mut Findings) -> Properties {
    let mut config = Properties::new();
    for (key, value) in client_config(producer, findings) {
        // TLS settings must also apply to the worker's other clients.
        if key.starts_with("ssl.") {
            config.insert(key.clone(), value.clone());
        }
        config.insert(format!("producer.{key}"), value);
    }
    let interval = consumer.field("offsetCommitInterval");
    match interval.whole() {
        Some(ms) if 0 < ms => drop(config.insert("offset.flush.interval.ms".to_owned(), ms.to_string())),
        Some(ms) => {
            let message = format!("{} must be above 0 (got {ms}); the default is used", interval.path());
            findings.warn(WORKERS, Reason::UnsupportedFields, message);
        }
        None => {}
    }
    let abort = producer.field("abortOnSendFailure");
    if abort.flag() == Some(false) {
        let message = format!(
            "{} has no effect: the mirror never skips a record that the target rejects, and reports the error instead",
            abort.path()
        );
        findings.warn(WORKERS, Reason::UnsupportedFields, message);
    }
    config
}

fn connector_config(spec: &Place<'_>, replicas: i32, findings: &mut Findings) -> Properties {
    let consumer = spec.field("consumer");
    let mut config: Properties =
        ONLY_RECORDS.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
    let (include, older) = (spec.field("include"), spec.field("whitelist"));
    let topics = if include.is_present() || !older.is_present() { include } else { older };
    config.insert(
        "topics".to_owned(),
        required(&topics, "give a regular expression for the topics to copy", WORKERS, findings),
    );
    let group = required(&consumer.field("groupId"), "the mirror starts at this group's offsets", WORKERS, findings);
    config.insert(ottla_mirroring::START_FROM_GROUP.to_owned(), group);
    if let Some(streams) = consumer.field("numStreams").whole() {
        let tasks = streams.saturating_mul(replicas.max(1).into()).min(i32::MAX.into());
        config.insert("tasks.max".to_owned(), tasks.to_string());
    }
    for (key, value) in client_config(&consumer, findings) {
        let prefix = if key.starts_with("ssl.") { "source.cluster" } else { "source.consumer" };
        config.insert(format!("{prefix}.{key}"), value);
    }
    config
}

fn client_config(section: &Place<'_>, findings: &mut Findings) -> Properties {
    let forbidden = |key: &str| match key {
        "group.id" => Some("use the field groupId"),
        "interceptor.classes" => Some("interceptors are reserved for spec.tracing"),
        key => settings::of_connection(key),
    };
    settings::read(&section.field("config"), forbidden, WORKERS, findings)
}

/// Shows the KafkaMirrorMaker2 that continues where this resource stops: it has the same group, topics and connector.
fn warn_of_successor(spec: &Place<'_>, role: &Role, config: &Properties, findings: &mut Findings) {
    let cluster = |alias: &str, section: &str| {
        let mut cluster = json!({"alias": alias});
        for field in ["bootstrapServers", "tls", "authentication"] {
            if let Some(value) = spec.field(section).field(field).peek() {
                cluster[field] = value.clone();
            }
        }
        cluster
    };
    let mut target = cluster(TARGET_ALIAS, "producer");
    target["groupId"] = json!(role.group_id);
    for (field, topic) in
        ["configStorageTopic", "offsetStorageTopic", "statusStorageTopic"].into_iter().zip(role.topics.all())
    {
        target[field] = json!(topic);
    }
    if !role.config.is_empty() {
        target["config"] = json!(role.config);
    }
    let connector = json!({"config": config, "autoRestart": {"enabled": true}});
    let mirror = json!({"source": cluster(SOURCE_ALIAS, "consumer"), "sourceConnector": connector});
    let current = json!({"replicas": role.replicas, "target": target, "mirrors": [mirror]});
    let message = format!(
        "KafkaMirrorMaker runs as a KafkaMirrorMaker2 that keeps topic names, and needs access to the group {} and to its \
         three storage topics on the target. The current form is apiVersion: {}, kind: KafkaMirrorMaker2, spec: {current}",
        role.group_id,
        Kind::KafkaMirrorMaker2.api_version(),
    );
    findings.warn(WORKERS, Reason::DeprecatedObjects, message);
}
