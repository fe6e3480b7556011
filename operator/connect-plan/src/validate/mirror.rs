//! Reads the role of a KafkaMirrorMaker2: with `target` and `source` sections, or with the list `clusters` that older
//! versions refer to by alias. Strimzi 0.49 to 0.51 accepted any mix of both, and so does this file.

use ottla_mirroring::settings::is_migration;
use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason};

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
const SHARED: [&str; 5] = [
    ottla_mirroring::FAILBACK,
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
    // The `config` of each connector.
    let mut places = Vec::new();
    for mirror in spec.field("mirrors").enter().elements() {
        let alias = mirror.field("targetCluster");
        let mut other_target = None;
        if alias.text().is_some_and(|alias| alias != target_alias) {
            let Some(place) = second_entry(&alias, &target, spec, findings) else { continue };
            other_target = Some(add_cluster(&place, &mut role, findings));
        }
        let Some(place) = cluster(&mirror.field("source"), &mirror.field("sourceCluster"), spec, findings) else {
            continue;
        };
        let (source, source_config) = add_cluster(&place, &mut role, findings);
        let ends = Ends {
            source: &source,
            source_config: &source_config,
            target_alias: alias.text().unwrap_or(target_alias),
            target: &role,
            other_target: other_target.as_ref().map(|(other, config)| (&other.connection, config)),
        };
        for (connector, place) in connectors(&mirror, &ends, findings) {
            if role.connectors.iter().any(|earlier| earlier.name == connector.name) {
                let rule = format!(
                    "must not be the second connector {}, which would replace the first and stop its copying; for more \
                     topics of one source, separate the patterns in topicsPattern with commas",
                    connector.name
                );
                findings.refuse(WORKERS, place.path(), rule);
                continue;
            }
            role.connectors.push(connector);
            places.push(place.field("config"));
        }
    }
    align_all(&mut role.connectors, &places, findings);
    Some(role)
}

/// Reads a cluster other than the workers' entry, with its settings, and lists it once in the role.
fn add_cluster(place: &Place<'_>, role: &mut Role, findings: &mut Findings) -> (Source, Properties) {
    let alias = place.field("alias").text().unwrap_or_default();
    let source = Source { alias: alias.to_owned(), connection: connection::read(place, findings) };
    let new = &source.connection;
    match role.sources.iter().find(|known| known.alias == alias).map(|known| &known.connection) {
        None => role.sources.push(source.clone()),
        // The files with trusted certificates are named after the alias.
        Some(known)
            if known.bootstrap_servers == new.bootstrap_servers
                && known.trusted() == new.trusted()
                && known.trusted_for_oauth() == new.trusted_for_oauth() => {}
        Some(_) => {
            let rule = format!(
                "must name one cluster, with the same bootstrapServers and trusted certificates in all mirrors, because \
                 topics and offsets are stored under it (got {alias:?} for two); choose another alias"
            );
            findings.refuse(WORKERS, place.field("alias").path(), rule);
        }
    }
    (source, source_config(&place.field("config"), findings))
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

/// Returns the entry of `clusters` that names the workers' cluster by a second alias. Strimzi allowed other clusters until
/// 0.40, but the records went to the workers' cluster all the same.
fn second_entry<'a>(
    alias: &Place<'a>,
    target: &Place<'a>,
    spec: &Place<'a>,
    findings: &mut Findings,
) -> Option<Place<'a>> {
    let is_same = |cluster: &Place<'a>| {
        cluster.field("alias").peek() == alias.peek()
            && cluster.field("bootstrapServers").peek() == target.field("bootstrapServers").peek()
    };
    let found = spec.field("clusters").elements().into_iter().find(is_same);
    if found.is_none() {
        let rule = format!(
            "must be {:?} or an alias with the same bootstrapServers, because workers write only to the cluster that \
             stores their state (got {:?}); move this mirror to a KafkaMirrorMaker2 of its own",
            target.field("alias").text().unwrap_or_default(),
            alias.text().unwrap_or_default()
        );
        findings.refuse(WORKERS, alias.path(), rule);
    }
    found
}

/// Reads the settings of a source. Strimzi passes all of them on, and manifests rely on that for SASL.
fn source_config(place: &Place<'_>, findings: &mut Findings) -> Properties {
    let forbidden = |key: &str| {
        (!settings::SECURITY.iter().any(|prefix| key.starts_with(prefix))).then_some(
            "MirrorMaker takes only TLS and SASL settings from this cluster; put client settings in the config of a \
             connector, with the prefix source.consumer. or source.admin.",
        )
    };
    settings::read(place, forbidden, WORKERS, findings)
}

/// Returns the connectors of one mirror, each with its section.
fn connectors<'a>(mirror: &Place<'a>, ends: &Ends<'_>, findings: &mut Findings) -> Vec<(Connector, Place<'a>)> {
    let mut patterns = Properties::new();
    for (field, older, key) in PATTERNS {
        let pattern = mirror.field(field).text().or_else(|| mirror.field(older?).text());
        patterns.extend(pattern.map(|pattern| (key.to_owned(), pattern.to_owned())));
    }
    let mut connectors = Vec::new();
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
        let keeps_names = is_migration(&connector.config)
            || connector.config.get("replication.policy.class").is_some_and(|policy| policy == IDENTITY_POLICY);
        if class == SOURCE && keeps_names && ends.source.alias == ends.target_alias {
            let message = format!(
                "{} copies nothing, because its source has the alias of its target (got {:?}); give the source another",
                place.path(),
                ends.target_alias
            );
            findings.warn(WORKERS, Reason::Configuration, message);
        }
        mirror_connectors::complete(&mut connector, ends);
        connectors.push((connector, place));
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

/// Aligns each connector with the source connector between the same aliases, which another mirror may list. `places` has the
/// `config` of each.
fn align_all(connectors: &mut [Connector], places: &[Place<'_>], findings: &mut Findings) {
    let aliases = |connector: &Connector| connector.name.rsplit_once('.').map(|(aliases, _)| aliases.to_owned());
    let sources: Vec<Connector> = connectors.iter().filter(|one| one.class() == SOURCE).cloned().collect();
    for (connector, place) in connectors.iter_mut().zip(places) {
        if let Some(source) = sources.iter().find(|source| aliases(source) == aliases(connector)) {
            if connector.class() != SOURCE && (is_migration(&source.config) || is_migration(&connector.config)) {
                let message = format!(
                    "the connector {} must not run beside a migration, whose sourceConnector also moves the groups; remove it",
                    connector.name
                );
                findings.refuse_as(WORKERS, Reason::InvalidResource, message);
            }
            align(&mut connector.config, &source.config, place, findings);
            // It decides whether the groups of sink connectors are copied.
            let identical = source.config.get_key_value(ottla_mirroring::IDENTICAL_OFFSETS);
            if let Some((key, value)) = identical.filter(|_| connector.class() == CHECKPOINT) {
                connector.config.entry(key.clone()).or_insert_with(|| value.clone());
            }
        }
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
