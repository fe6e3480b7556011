//! Reads the role of a KafkaMirrorMaker2: with `target` and `source` sections, or with the list `clusters` that older
//! versions refer to by alias. Strimzi 0.49 to 0.51 accepted any mix of both, and so does this file.

use ottla_plan::document::Place;
use ottla_plan::finding::{Findings, Reason};

use super::mirror_connectors::{self, CHECKPOINT, Ends, HEARTBEAT, IDENTITY_POLICY, SOURCE};
use super::{Role, WORKERS, connection, connector, settings};
use crate::model::{Connector, Properties, Source};

/// The fields of a mirror with patterns, their names before Strimzi 0.24, and their settings.
const PATTERNS: [(&str, Option<&str>, &str); 4] = [
    ("topicsPattern", None, "topics"),
    ("topicsExcludePattern", Some("topicsBlacklistPattern"), "topics.exclude"),
    ("groupsPattern", None, "groups"),
    ("groupsExcludePattern", Some("groupsBlacklistPattern"), "groups.exclude"),
];

/// The settings in which the connectors of one mirror must agree. Otherwise the checkpoint connector looks for topics
/// that do not exist, and silently translates nothing.
const SHARED: [&str; 4] = [
    "replication.policy.class",
    "replication.policy.separator",
    "replication.policy.internal.topic.separator.enabled",
    "offset-syncs.topic.location",
];

/// The policy that Strimzi shipped before Kafka had its own. No current distribution has the class.
const STRIMZI_IDENTITY_POLICY: &str = "io.strimzi.kafka.connect.mirror.IdentityReplicationPolicy";

/// Reads the target, the sources and the connectors. Returns `None`, after a refusal, if there is no target.
pub(super) fn read(spec: &Place<'_>, replicas: i32, findings: &mut Findings) -> Option<Role> {
    check_aliases(&spec.field("clusters"), findings);
    let target = cluster(&spec.field("target"), &spec.field("connectCluster"), spec, findings)?;
    let target_alias = target.field("alias").text().unwrap_or_default();
    let (group_id, topics, config) = settings::of_workers(&target, "mirrormaker2-cluster", findings);
    let connection = connection::read(&target, findings);
    let mut role = Role { replicas, connection, group_id, topics, config, sources: Vec::new(), connectors: Vec::new() };
    for mirror in spec.field("mirrors").enter().elements() {
        if !has_target(&mirror.field("targetCluster"), target_alias, findings) {
            continue;
        }
        let Some(place) = cluster(&mirror.field("source"), &mirror.field("sourceCluster"), spec, findings) else {
            continue;
        };
        let alias = place.field("alias").text().unwrap_or_default();
        if alias == target_alias || role.sources.iter().any(|source| source.alias == alias) {
            let rule = format!(
                "must have a source whose alias differs from those of the target and of the other mirrors (got \
                 {alias:?}); for more topics of one source, separate the patterns in topicsPattern with commas"
            );
            findings.refuse(WORKERS, mirror.path(), rule);
            continue;
        }
        let source = Source { alias: alias.to_owned(), connection: connection::read(&place, findings) };
        let source_config = source_config(&place.field("config"), findings);
        let ends = Ends { source: &source, source_config: &source_config, target_alias, target: &role };
        let connectors = connectors(&mirror, &ends, findings);
        role.connectors.extend(connectors);
        role.sources.push(source);
    }
    Some(role)
}

fn check_aliases(clusters: &Place<'_>, findings: &mut Findings) {
    let aliases: Vec<Place<'_>> = clusters.enter().elements().iter().map(|cluster| cluster.field("alias")).collect();
    for (index, alias) in aliases.iter().enumerate() {
        if let Some(earlier) = aliases[..index].iter().find(|earlier| earlier.peek() == alias.peek()) {
            findings.refuse(WORKERS, alias.path(), format!("must be unique, but equals {}", earlier.path()));
        }
    }
}

/// Returns the section of a cluster: `own` if it is present, and otherwise the entry of `clusters` that `alias` names.
fn cluster<'a>(own: &Place<'a>, alias: &Place<'a>, spec: &Place<'a>, findings: &mut Findings) -> Option<Place<'a>> {
    if own.is_present() {
        return Some(own.clone());
    }
    let Some(name) = alias.text() else {
        findings.refuse(WORKERS, own.path(), "is missing: give the alias and the bootstrapServers of the cluster");
        return None;
    };
    let mut clusters = spec.field("clusters").elements().into_iter();
    let found = clusters.find(|cluster| cluster.field("alias").peek() == alias.peek());
    if found.is_none() {
        findings.refuse(
            WORKERS,
            alias.path(),
            format!("must be the alias of an entry of spec.clusters (got {name:?})"),
        );
    }
    found
}

/// Returns whether a mirror writes to the workers' own cluster. Strimzi allowed others until 0.40, but the records
/// went to the workers' cluster all the same.
fn has_target(place: &Place<'_>, target_alias: &str, findings: &mut Findings) -> bool {
    let Some(other) = place.text().filter(|alias| *alias != target_alias) else { return true };
    let rule = format!(
        "must be {target_alias:?}, because workers write only to the cluster that stores their state (got {other:?}); \
         move this mirror to a KafkaMirrorMaker2 of its own"
    );
    findings.refuse(WORKERS, place.path(), rule);
    false
}

/// Reads the settings of a source. Strimzi passes all of them on, and manifests rely on that for SASL.
fn source_config(place: &Place<'_>, findings: &mut Findings) -> Properties {
    let forbidden = |key: &str| {
        (!settings::SECURITY.iter().any(|prefix| key.starts_with(prefix))).then_some(
            "MirrorMaker takes only TLS and SASL settings from a source; put client settings in the config of a \
             connector, with the prefix source.consumer. or source.admin.",
        )
    };
    settings::read(place, forbidden, WORKERS, findings)
}

fn connectors(mirror: &Place<'_>, ends: &Ends<'_>, findings: &mut Findings) -> Vec<Connector> {
    let mut patterns = Properties::new();
    for (field, older, key) in PATTERNS {
        let pattern = mirror.field(field).text().or_else(|| mirror.field(older?).text());
        patterns.extend(pattern.map(|pattern| (key.to_owned(), pattern.to_owned())));
    }
    let mut connectors: Vec<Connector> = Vec::new();
    for (field, class) in
        [("sourceConnector", SOURCE), ("checkpointConnector", CHECKPOINT), ("heartbeatConnector", HEARTBEAT)]
    {
        let place = mirror.field(field);
        if !place.is_present() {
            continue;
        }
        let mut connector = connector::read(&place, &ends.connector_name(class), class, WORKERS, findings);
        convert_removed(&mut connector.config);
        connector.config.extend(patterns.clone());
        if let Some(source) = connectors.first().filter(|first| first.class() == SOURCE) {
            align(&mut connector.config, &source.config, &place.field("config"), findings);
        }
        mirror_connectors::complete(&mut connector, ends);
        connectors.push(connector);
    }
    if connectors.is_empty() {
        let message = format!("{} has no effect without a connector: add sourceConnector: {{}}", mirror.path());
        findings.warn(WORKERS, Reason::UnsupportedFields, message);
    }
    connectors
}

/// Replaces a class and settings that no longer exist with their successors. Kafka 4 would ignore a blacklist, and copy
/// what it lists.
fn convert_removed(config: &mut Properties) {
    for subject in ["topics", "groups", "config.properties"] {
        if let Some(patterns) = config.remove(&format!("{subject}.blacklist")) {
            config.entry(format!("{subject}.exclude")).or_insert(patterns);
        }
    }
    if let Some(class) = config.get_mut("replication.policy.class").filter(|class| *class == STRIMZI_IDENTITY_POLICY) {
        IDENTITY_POLICY.clone_into(class);
    }
}

/// Gives a connector the [`SHARED`] settings of the source connector, and warns where it has others of its own.
fn align(config: &mut Properties, source: &Properties, place: &Place<'_>, findings: &mut Findings) {
    for key in SHARED {
        match (config.get(key), source.get(key)) {
            (None, Some(value)) => drop(config.insert(key.to_owned(), value.clone())),
            (Some(own), value) if Some(own) != value => {
                let value = value.map_or("not set", String::as_str);
                let message = format!(
                    "{} should be the same as for the sourceConnector, where it is {value} (got {own}); connectors that \
                     differ in it do not find each other's topics",
                    place.field(key).path()
                );
                findings.warn(WORKERS, Reason::Configuration, message);
            }
            _ => {}
        }
    }
}
