//! Applies dynamic settings to running brokers. A restart interrupts clients and erases ephemeral storage, so it is
//! reserved for settings that Kafka reads only at startup. The key table in `ottla-config` says which those are.
//!
//! A pod is annotated with the settings that it started with, and with those that it was given since. If they differ
//! from the wanted ones, the broker is asked for its current values and sent the difference. A dynamic change stays in
//! the metadata log and would override the configuration file of a later start, so those keys are recorded and checked
//! after each start. The claims have a copy of the record, for a Kafka that is recreated on them.
//!
//! The operator may stop between a change and its annotation, and the spec may be reverted meanwhile. So the annotation
//! first marks the keys as [`CHANGING`], which makes any later plan ask the broker again.

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::key::{Default, Key, Support, Update};
use ottla_config::{catalogue, diskless, layers, providers};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::{Meta, Pod};
use ottla_model::{ObjectKind, names};
use ottla_vocabulary::Timestamp;

use crate::access::{self, Access};
use crate::model::{Cluster, Departing, Node, Pool, Spec};
use crate::plan::{Action, Scope};
use crate::question::{Inquiry, Setting};
use crate::render;
use crate::rules::{Pass, Steps, client_zones, remove_volume};
use crate::topics::omitted;
use crate::validate;
use crate::world::World;

/// Settings by key.
pub(crate) type Settings = BTreeMap<String, String>;

/// The pods that need a restart, each with the keys that its broker cannot change while it runs.
pub(crate) type Restarts = BTreeMap<String, BTreeSet<String>>;

/// The retry interval for brokers that did not answer: short enough for a user who waits for a setting, but not every
/// pass.
const SILENCE_MS: i64 = 30_000;

/// The recorded value of a key while it is sent to a broker. It equals no wanted value.
const CHANGING: &str = "(changing)";

/// The steps that update the settings of running brokers, and the pods that need a restart after all.
#[derive(Default)]
struct Changes {
    steps: Steps,
    restarts: Restarts,
}

/// Returns whether a change of this key needs no restart, because brokers apply it dynamically or ignore it.
pub fn is_without_restart(key: &str) -> bool {
    // The keys of the authorizer, tiered storage and listeners' zones are read at startup. They are not in the key table.
    !ottla_config::broker::authorization::is_known(key)
        && !providers::is_declaration(key)
        && !client_zones::LISTENER_KEYS.contains(&key)
        && !key.starts_with(ottla_config::broker::tiered::PREFIX)
        && row(key).is_none_or(|row| row.update != Update::ReadOnly || !matches!(row.support, Support::By(_)))
}

/// Returns whether a change of this key is sent to running brokers.
pub(crate) fn is_changeable(key: &str) -> bool {
    !providers::is_declaration(key)
        && row(key).is_some_and(|row| row.update != Update::ReadOnly && matches!(row.support, Support::By(_)))
}

/// Returns the dynamic settings of a cluster.
pub(crate) fn changeable(cluster: &Cluster) -> Settings {
    let of_listeners = cluster.listener_settings().into_iter();
    let all = cluster.config.clone().into_iter().chain(of_listeners);
    all.filter(|(key, _)| is_changeable(key) && !cluster.release.wanted.ignores(key)).collect()
}

/// Adds a broker's own settings to those of the cluster: its cordoned directories and its advertised listeners.
fn of_node(cluster: &Cluster, of_cluster: &Settings, pool: &Pool, node: &Node, pod: Pod<'_>) -> Settings {
    let mut settings = of_cluster.clone();
    let cordoned = match cluster.nodes.cordoned.contains(&node.id) {
        true => Some(ALL_DIRECTORIES.to_owned()),
        false => remove_volume::cordoned(cluster, pool, node, pod).filter(|_| pool.is_broker),
    };
    settings.extend(cordoned.map(|directories| (CORDONED.to_owned(), directories)));
    let was_checked = in_force(pod).is_some_and(|present| present.contains_key(ADVERTISED));
    if pool.is_broker && (was_checked || cluster.has_own_addresses()) {
        let advertised = render::advertised_by(cluster, pool, node, pod);
        settings.extend(advertised.map(|text| (ADVERTISED.to_owned(), text)));
    }
    settings
}

/// A broker reads this key only at startup. It is compared per broker, so that a change of one broker's address does
/// not restart the others.
const ADVERTISED: &str = "advertised.listeners";

/// The log directories of a broker that get no new replicas.
const CORDONED: &str = "cordoned.log.dirs";
/// The value of [`CORDONED`] for a broker that is leaving.
const ALL_DIRECTORIES: &str = "*";

/// Every metadata log sets this key from the beginning (KIP-966), which overrides the configuration file of later
/// starts.
pub(crate) const ALWAYS_SET: &str = "min.insync.replicas";

/// The placeholder for the unknown keys that Strimzi has set, recorded until each broker of the pool has been checked. Strimzi
/// removes every dynamic setting that its spec omits, so none of them is an administrator's.
const ANY_KEY: &str = "*";

/// Returns the keys that were ever changed at run time, including those that this plan changes.
pub(crate) fn keys_set(cluster: &Cluster, pool: &Pool, world: &World) -> BTreeSet<String> {
    let of_cluster = changeable(cluster);
    let mut keys = remembered(cluster, pool, world);
    let is_new = world.pool_config(&cluster.name, &pool.name).is_none();
    if is_new && !cluster.founding.is_due() {
        keys.insert(ALWAYS_SET.to_owned()); // the cluster was founded under another configuration
        // Cluster-wide values outlive the pools under which they were set.
        let kinds = [ObjectKind::ConfigMap, ObjectKind::PersistentVolumeClaim];
        let records = kinds.into_iter().flat_map(|kind| world.of_kind(kind)).map(|(_, body)| Meta::of(body));
        keys.extend(records.filter(|body| body.has_our_labels(&cluster.name)).flat_map(recorded_keys));
        keys.remove(ANY_KEY); // a claim that no node uses keeps it forever
        let mut claims = world.claims();
        let is_of_pool = |claim: &str| pool.nodes.iter().any(|node| names::is_claim_of(claim, &node.pod));
        if claims.any(|(name, claim)| claim.is_strimzis() && is_of_pool(name)) {
            keys.insert(ANY_KEY.to_owned());
        }
    }
    let is_checked = |node: &Node| world.pod(&node.pod).is_some_and(|pod| pod.annotation(names::CONFIGURED).is_some());
    if !pool.is_broker || pool.nodes.iter().all(is_checked) {
        keys.remove(ANY_KEY);
    }
    if !cluster.nodes.cordoned.is_empty() || may_return_cordoned(cluster, pool, world) {
        // The setting outlives its broker, and any pool may use that broker's id again.
        keys.insert(CORDONED.to_owned());
    }
    for node in &pool.nodes {
        let pod = world.pod(&node.pod);
        if let Some((pod, present)) = pod.and_then(|pod| Some((pod, in_force(pod)?))) {
            let wanted = of_node(cluster, &of_cluster, pool, node, pod);
            let has_changed = |key: &&String| *key != ADVERTISED && wanted.get(*key) != present.get(*key);
            keys.extend(wanted.keys().chain(present.keys()).filter(has_changed).cloned());
        }
    }
    keys
}

/// Returns whether the brokers of a pool may have been cordoned while it was deleted. Only the other pools have recorded
/// that, and a recreated Kafka may lack their records.
fn may_return_cordoned(spec: &Spec, pool: &Pool, world: &World) -> bool {
    let is_own =
        |claim: Meta<'_>| claim.has_our_labels(&spec.name) && claim.label(names::POOL_NAME) == Some(&pool.name);
    world.config_maps_of(&spec.name).any(|(_, config)| recorded_keys(*config).contains(CORDONED))
        || (world.pool_config(&spec.name, &pool.name).is_none() && world.claims().any(|(_, claim)| is_own(*claim)))
}

/// Decides which settings to send to running brokers. Also returns the pods that need a restart after all.
pub(crate) fn decide(pass: &Pass<'_>, cluster: &Cluster, findings: &mut Findings) -> (Restarts, Steps) {
    let inquiry = pass.inquiry;
    let mut changes = Changes::default();
    let of_cluster = changeable(cluster);
    for pool in cluster.nodes.pools.iter().filter(|pool| pool.is_broker) {
        let remembered = remembered(cluster, pool, inquiry.world);
        for node in &pool.nodes {
            let pod = inquiry.world.pod(&node.pod);
            let Some(pod) = pod.filter(|pod| pod.is_up()) else { continue };
            let Some(present) = in_force(pod) else { continue };
            let wanted = of_node(cluster, &of_cluster, pool, node, pod);
            let is_checked = remembered.is_empty() || annotated(pod, names::CONFIGURED).is_some();
            if present == wanted && is_checked {
                continue;
            }
            let keys: BTreeSet<String> = wanted.keys().chain(present.keys()).chain(&remembered).cloned().collect();
            let asked = if keys.contains(ANY_KEY) { BTreeSet::new() } else { keys.clone() };
            let access = access::to_node(&cluster.name, &cluster.namespace, &node.pod, inquiry);
            match inquiry.settings(node.id, access.clone(), asked) {
                None => {}
                Some(Ok(found)) => {
                    let (mut known, others) = found.clone().into_iter().partition(|(key, _)| keys.contains(key));
                    add_undescribed(&keys, &mut known);
                    changes.steps.actions.extend(remove_leftovers(cluster, node, &access, &others));
                    send_settings(node, pod, &access, &wanted, &known, &mut changes);
                }
                Some(Err(why)) => {
                    changes.steps.again_at = Some(Timestamp(pass.now.0 + SILENCE_MS));
                    if present != wanted {
                        let message = format!(
                            "the broker of pod {} has not taken up the latest spec.kafka.config yet, because the operator does \
                             not reach it: {why}",
                            node.pod
                        );
                        findings.warn(&Subject::Kafka, Reason::Configuration, message);
                    }
                }
            }
        }
    }
    for node in cluster.nodes.departing.iter().filter(|node| cluster.nodes.cordoned.contains(&node.id)) {
        cordon(cluster, node, inquiry, &mut changes);
    }
    (changes.restarts, changes.steps)
}

/// Returns whether a pod's broker was told to take no new replicas, or `None` if the pod records no settings.
pub(crate) fn is_cordoned(pod: Pod<'_>) -> Option<bool> {
    Some(in_force(pod)?.get(CORDONED).is_some_and(|directories| directories == ALL_DIRECTORIES))
}

/// Returns whether a pod's broker may be cordoned. A new pod inherits the setting from an earlier broker with its id, until
/// its settings have been checked.
pub(crate) fn may_be_cordoned(spec: &Spec, pool: &Pool, pod: Pod<'_>, world: &World) -> bool {
    let is_unchecked = in_force(pod).is_some() && annotated(pod, names::CONFIGURED).is_none();
    let is_set = |directories: &String| [ALL_DIRECTORIES, CHANGING].contains(&directories.as_str());
    in_force(pod).is_some_and(|present| present.get(CORDONED).is_some_and(is_set))
        || (is_unchecked && remembered(spec, pool, world).contains(CORDONED))
}

/// Cordons a broker of a deleted pool, whose other settings stay as they are.
fn cordon(cluster: &Cluster, node: &Departing, inquiry: &Inquiry<'_>, changes: &mut Changes) {
    let pod = inquiry.world.pod(&node.pod);
    let Some(pod) = pod.filter(|pod| pod.is_up() && is_cordoned(*pod) == Some(false)) else { return };
    let mut wanted = in_force(pod).unwrap_or_default();
    wanted.insert(CORDONED.to_owned(), ALL_DIRECTORIES.to_owned());
    let access = access::to_node(&cluster.name, &cluster.namespace, &node.pod, inquiry);
    let settings = [(CORDONED.to_owned(), Some(ALL_DIRECTORIES.to_owned()))].into();
    changes.steps.actions.extend(configure((&node.pod, pod), &access, [(Scope::Broker(node.id), settings)], &wanted));
}

/// Adds the defaults of those `keys` that a broker describes only when they are set.
fn add_undescribed(keys: &BTreeSet<String>, found: &mut BTreeMap<String, Setting>) {
    for row in keys.iter().filter_map(|key| diskless::key(key)) {
        let default = Setting { value: row.default.text().map(str::to_owned), is_dynamic: false, is_per_broker: false };
        found.entry(row.name.to_owned()).or_insert(default);
    }
}

/// Removes the dynamic values among `found` that a spec could have set, unless topics could then keep less.
fn remove_leftovers(cluster: &Cluster, node: &Node, access: &Access, found: &BTreeMap<String, Setting>) -> Vec<Action> {
    let is_of_spec = |key: &str| {
        is_changeable(key) && !catalogue::is_dynamic_only(key) && !validate::is_forbidden(key, &cluster.listeners.open)
    };
    let is_needed = |key: &str, setting: &Setting| {
        setting.value.as_ref().is_some_and(|value| omitted::is_needed_by_topics(key, value, &cluster.config))
    };
    let leftovers =
        || found.iter().filter(|(key, setting)| setting.is_dynamic && is_of_spec(key) && !is_needed(key, setting));
    let of_broker = leftovers().filter(|(_, setting)| setting.is_per_broker).map(|(key, _)| key);
    // A value for one broker may hide one for all, which is removed unseen unless it decides retention.
    let is_known = |key: &str, setting: &Setting| !setting.is_per_broker || !omitted::is_inherited_retention(key);
    let of_cluster =
        leftovers().filter(|(key, setting)| is_of_cluster(key) && is_known(key, setting)).map(|(key, _)| key);
    let scopes = [(Scope::Broker(node.id), Vec::from_iter(of_broker)), (Scope::Cluster, of_cluster.collect())];
    let removal = |(scope, keys): (Scope, Vec<&String>)| {
        let settings = keys.into_iter().map(|key| (key.clone(), None)).collect();
        Action::Configure { pod: node.pod.clone(), access: access.clone(), scope, settings }
    };
    scopes.into_iter().filter(|(_, keys)| !keys.is_empty()).map(removal).collect()
}

/// Sends a broker the settings that differ from the wanted values.
fn send_settings(
    node: &Node,
    pod: Pod<'_>,
    access: &Access,
    wanted: &Settings,
    found: &BTreeMap<String, Setting>,
    changes: &mut Changes,
) {
    let started_with = annotated(pod, names::STARTED_WITH).unwrap_or_default();
    let (mut of_cluster, mut of_broker) = (BTreeMap::new(), BTreeMap::new());
    for (name, setting) in found {
        let Some(row) = row(name) else { continue };
        let target = wanted.get(name).map(String::as_str).or(row.default.text());
        if is_same(row, target, setting.value.as_deref()) {
            continue;
        }
        let is_unset = target.is_none() && (!setting.is_dynamic || started_with.contains_key(name));
        if is_unset || name == ADVERTISED {
            // No value means "unset", so only a restart without the setting can restore that state.
            changes.restarts.entry(node.pod.clone()).or_default().insert(name.clone());
        }
        let is_of_cluster = is_of_cluster(name);
        if is_of_cluster && setting.is_per_broker {
            // Strimzi and administrators set values for single brokers, which would hide the cluster-wide change.
            of_broker.insert(name.clone(), None);
        }
        let change = if is_of_cluster { &mut of_cluster } else { &mut of_broker };
        change.insert(name.clone(), target.map(str::to_owned));
    }
    if !changes.restarts.contains_key(&node.pod) {
        let scopes = [(Scope::Cluster, of_cluster), (Scope::Broker(node.id), of_broker)];
        changes.steps.actions.extend(configure((&node.pod, pod), access, scopes, wanted));
    }
}

/// Returns the actions that send changes to a pod's broker, and record that it then has the `wanted` settings.
fn configure(
    (name, pod): (&str, Pod<'_>),
    access: &Access,
    scopes: impl IntoIterator<Item = (Scope, BTreeMap<String, Option<String>>)>,
    wanted: &Settings,
) -> Vec<Action> {
    let record = |settings: &Settings| Action::Annotate {
        key: ObjectKind::Pod.named(name),
        annotation: names::CONFIGURED,
        value: Some(text(settings)),
    };
    let (present, mut actions) = (in_force(pod).unwrap_or_default(), Vec::new());
    let mut marked = present.clone();
    for (scope, settings) in scopes.into_iter().filter(|(_, settings)| !settings.is_empty()) {
        marked.extend(settings.keys().map(|key| (key.clone(), CHANGING.to_owned())));
        actions.push(Action::Configure { pod: name.to_owned(), access: access.clone(), scope, settings });
    }
    (marked != present).then(|| record(&marked)).into_iter().chain(actions).chain([record(wanted)]).collect()
}

/// Returns the current settings of a pod's broker, according to its annotations.
fn in_force(pod: Pod<'_>) -> Option<Settings> {
    annotated(pod, names::CONFIGURED).or_else(|| annotated(pod, names::STARTED_WITH))
}

fn annotated(pod: Pod<'_>, annotation: &str) -> Option<Settings> {
    serde_json::from_str(pod.annotation(annotation)?).ok()
}

/// Serializes settings for an annotation.
pub(crate) fn text(settings: &Settings) -> String {
    serde_json::to_string(settings).expect("a map of texts is plain JSON")
}

fn remembered(spec: &Spec, pool: &Pool, world: &World) -> BTreeSet<String> {
    let config = world.pool_config(&spec.name, &pool.name);
    config.map(|config| recorded_keys(*config)).unwrap_or_default()
}

fn recorded_keys(object: Meta<'_>) -> BTreeSet<String> {
    let text = object.annotation(names::SET_AT_RUN_TIME);
    text.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
}

fn row(key: &str) -> Option<&'static Key> {
    catalogue::broker_key(layers::listener_key(key).map_or(key, |(_, base)| base)).or_else(|| diskless::key(key))
}

/// Returns whether the operator sets a key for all brokers at once.
fn is_of_cluster(key: &str) -> bool {
    layers::listener_key(key).is_none() && row(key).is_some_and(|row| row.update == Update::ClusterWide)
}

/// Returns whether two strings are the same value of a key.
fn is_same(row: &Key, one: Option<&str>, other: Option<&str>) -> bool {
    match (one, other) {
        (Some(one), Some(other)) => {
            one == other || matches!((row.parse(one), row.parse(other)), (Ok(one), Ok(other)) if one == other)
        }
        (None, None) => true,
        // Brokers may describe a key without a default as an empty string.
        (None, Some(text)) | (Some(text), None) => text.is_empty() && row.default == Default::Null,
    }
}
