//! Keeps the retention of a cluster whose Kafka is recreated on its claims, and omits a key that the earlier one had set.
//!
//! The values must be in the files with which the brokers start, so the claims record them. The pools' ConfigMaps record
//! those that this resource has inherited. It keeps each until it sets the key itself.

use std::collections::BTreeSet;

use ottla_config::{audit, trash};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use ottla_model::view::Meta;

use crate::model::{Cluster, Node, Nodes, Pool, Spec};
use crate::rules::Pass;
use crate::rules::reconfigure::{self, Settings};
use crate::topics::omitted;
use crate::world::World;

/// Annotation of claims: the settings of the cluster that decide how much topics keep.
pub(crate) const RECORD: &str = "ottla.io/retention";
/// Annotation of a pool's ConfigMap: those of them that an earlier Kafka has set.
pub(crate) const INHERITED: &str = "ottla.io/inherited-retention";

/// The keys of brokers that decide how long the trash and internal topics keep records. They are inherited with any value.
const OTHER_KEYS: [&str; 4] =
    ["offsets.retention.minutes", audit::RETENTION_BYTES, audit::RETENTION_MS, trash::RETENTION];
const RETENTION_MS: &str = "log.retention.ms";
/// The synonyms of [`RETENTION_MS`], with their units in milliseconds.
const COARSE: [(&str, i64); 2] = [("log.retention.hours", 3_600_000), ("log.retention.minutes", 60_000)];

/// Adds the inherited settings to the configuration, and the record to the claims. Also returns those settings.
pub(crate) fn decide(
    pass: &Pass<'_>,
    mut spec: Spec,
    mut nodes: Nodes,
    findings: &mut Findings,
) -> (Spec, Nodes, Settings) {
    let of_claims = of_claims(&nodes, pass.world);
    let configs = pass.world.config_maps_of(&spec.name).map(|(_, config)| *config);
    let own = Vec::from_iter(configs.filter(|config| spec.owns(*config) && config.label(names::POOL_NAME).is_some()));
    let mut inherited = match own.is_empty() {
        true => of_claims.clone().unwrap_or_default(),
        false => own.into_iter().filter_map(|config| recorded(config, INHERITED)).flatten().collect(),
    };
    let mut record = spec.draft.config.clone();
    record.retain(|key, _| decides_retention(key) && !spec.derived.contains(key));
    inherited.retain(|key, value| is_omitted(key, &record) && is_needed(key, value, &record));
    if !inherited.is_empty() {
        let message = format!(
            "spec.kafka.config omits {}, which the cluster keeps from the earlier Kafka on its claims, because the defaults may \
             delete records; add the values that you want",
            Vec::from_iter(inherited.iter().map(|(key, value)| format!("{key}={value}"))).join(", ")
        );
        findings.warn(&Subject::Kafka, Reason::Configuration, message);
    }
    spec.derived.retain(|key| !inherited.contains_key(key));
    spec.draft.config.extend(inherited.clone());
    record.extend(inherited.clone());
    // An empty record overrides one that a recovery has written, which apply cannot remove.
    if !record.is_empty() || of_claims.is_some() {
        for pool in &mut nodes.pools {
            pool.templates.claim.annotations.insert(RECORD.to_owned(), reconfigure::text(&record));
        }
    }
    (spec, nodes, inherited)
}

/// Returns the keys that a pool's brokers are checked for after each start. A key of retention that the spec has dropped is
/// reset only once, because a later value is an administrator's.
pub(crate) fn keys_to_check(cluster: &Cluster, pool: &Pool, world: &World) -> BTreeSet<String> {
    let configs = || world.config_maps_of(&cluster.name).map(|(_, config)| config);
    let is_pending = |key: &str| {
        let lists = |text: &str| text.contains(&format!("\"{key}\""));
        if world.pool_config(&cluster.name, &pool.name).is_some() {
            let configured = |node: &Node| world.pod(&node.pod).and_then(|pod| pod.annotation(names::CONFIGURED));
            pool.nodes.iter().any(|node| configured(node).is_none_or(lists))
        } else if configs().any(|config| config.label(names::POOL_NAME).is_some()) {
            configs().any(|config| config.annotation(names::SET_AT_RUN_TIME).is_some_and(lists))
        } else {
            // Without a record, the value may be one that topics need.
            !is_omitted(key, &cluster.config)
                || of_claims(&cluster.nodes, world).is_some_and(|record| record.contains_key(key))
        }
    };
    let mut keys = reconfigure::keys_set(cluster, pool, world);
    let count = keys.len();
    keys.retain(|key| {
        !decides_retention(key) || cluster.config.contains_key(key) || (pool.is_broker && is_pending(key))
    });
    if keys.len() < count {
        // A reset leaves the default in the metadata log, and brokers are checked only while some key is recorded.
        keys.insert(reconfigure::ALWAYS_SET.to_owned());
    }
    keys
}

/// Returns whether a broker's key decides how much topics keep, and `config` has it in no unit.
fn is_omitted(key: &str, config: &Settings) -> bool {
    decides_retention(key) && !config.keys().any(|given| in_unit(given).0 == in_unit(key).0)
}

fn decides_retention(key: &str) -> bool {
    OTHER_KEYS.contains(&key) || omitted::is_inherited_retention(in_unit(key).0)
}

/// Returns whether topics could keep less without a setting, by the rule for adopted clusters and KafkaTopics.
fn is_needed(key: &str, value: &str, config: &Settings) -> bool {
    let (name, unit) = in_unit(key);
    let scaled = value.trim().parse::<i64>().map_or(value.to_owned(), |count| count.saturating_mul(unit).to_string());
    OTHER_KEYS.contains(&key) || omitted::is_needed_by_topics(name, &scaled, config)
}

/// Returns the finest synonym of a key, and the factor that converts values to it.
fn in_unit(key: &str) -> (&str, i64) {
    COARSE.into_iter().find(|(name, _)| *name == key).map_or((key, 1), |(_, unit_ms)| (RETENTION_MS, unit_ms))
}

/// Returns the record of the first node that has one. The claims of removed nodes have outdated records.
fn of_claims(nodes: &Nodes, world: &World) -> Option<Settings> {
    nodes.iter().find_map(|node| {
        let mut claims =
            world.claims().filter(|(name, claim)| names::is_claim_of(name, &node.pod) && !claim.is_terminating());
        claims.find_map(|(_, claim)| recorded(*claim, RECORD))
    })
}

/// Returns the settings in an annotation. Other keys are ignored, because whoever may annotate a claim may not configure brokers.
fn recorded(object: Meta<'_>, annotation: &str) -> Option<Settings> {
    let mut settings: Settings = serde_json::from_str(object.annotation(annotation)?).ok()?;
    settings.retain(|key, _| decides_retention(key));
    Some(settings)
}
