//! Decides which controller may found the cluster, that is, format its disk as the only voter of a new metadata log.
//! This happens once in the life of a cluster: a controller that lost its disk and did it again would create a second
//! cluster next to the first.
//!
//! At each start, a pod reads the permission from its pool's ConfigMap. The permission is written before the first pod
//! exists, and withdrawn once that pod has used it. Until the withdrawal is stored, no other node starts and the
//! cluster is not reported as ready. A lost ConfigMap is reconstructed from the claims, which record whether they hold
//! a metadata log.
//!
//! Several ephemeral controllers keep the log as long as one of their pods lives. If all pods are lost at once, no old
//! log remains to conflict with a new one, so the cluster is founded again, empty. A single ephemeral controller keeps
//! the permission while it is alone. When its pool is deleted, the permission is withdrawn before the replacement nodes
//! start.

pub(crate) mod isolation;

use std::collections::BTreeSet;

use ottla_crds::raw::Kafka;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::{Claim, ConfigMap, Meta, Pod};
use ottla_model::{ObjectKind, names};
use serde_json::Value;

use crate::adoption;
use crate::model::{Founding, Node, Nodes, Pool, Volume, VolumeSource};
use crate::plan::{Action, Wait};
use crate::render;
use crate::rules::{Pass, Steps};
use crate::validate;
use crate::world::World;

/// Replaces the claim's uid in the record if the volume has no claim.
const NO_CLAIM: &str = "ephemeral";
/// The prefix of the record of an ephemeral cluster. The uids of the pods that have the metadata log follow it.
const PODS: &str = "pods:";
/// The value of [`names::FOUNDED`] until the first start on a volume from Strimzi.
const BY_STRIMZI: &str = "by-strimzi";

/// Decides whether the cluster is founded, and on which claim. Also limits how many nodes of each pool run now.
pub(crate) fn decide(kafka: &Kafka, pools: &mut [Pool], world: &World, findings: &mut Findings) -> Founding {
    let controllers = pools.iter().filter(|pool| pool.is_controller);
    let controllers: Vec<(&Pool, &Node)> =
        controllers.flat_map(|pool| pool.nodes.iter().map(move |node| (pool, node))).collect();
    let Some((pool, node)) = find_founder(kafka.name(), &controllers, world) else { return Founding::default() };
    let founder = node.pod.clone();
    let claims = controllers.iter().filter_map(|(pool, node)| metadata_claim(pool, node));
    let find = |name: String| (world.claim(&name), name);
    let claims: Vec<(Option<Claim<'_>>, String)> = claims.map(find).collect();
    let has_disks = pools.iter().any(has_disk);
    let inherited = inherited(kafka, pools, world);
    check_storage(has_disks, claims.len() == controllers.len(), inherited.as_deref(), findings);
    if controllers.len() == 1 && claims.is_empty() && departing(kafka, pools, world).is_empty() {
        // Its metadata is lost with its pod, so a new log cannot conflict with an old one.
        return Founding { is_allowed: true, is_alone: true, founder, ..Founding::default() };
    }
    if !has_disks {
        return decide_without_disks(kafka, pools, &founder, world, findings);
    }
    if 1 < controllers.len() && claims.iter().any(|(claim, _)| claim.is_some_and(is_of_strimzi)) {
        require_adoption(kafka, findings);
    }
    let present: Vec<Claim<'_>> = claims.iter().filter_map(|(claim, _)| *claim).collect();
    let staying: Vec<Claim<'_>> = present.iter().copied().filter(|claim| !claim.is_terminating()).collect();
    let config = world.pool_config(kafka.name(), &pool.name);
    let config = config.filter(|config| config.has_our_labels(kafka.name()));
    let recorded = config.and_then(|config| record(kafka, config, &present)).or_else(|| inherited.clone());
    let disk = metadata_claim(pool, node).and_then(|name| find(name).0);
    let pod = world.pod(&founder);
    // The pods of a cluster that has run keep their volumes, even if its claims were deleted with its record.
    let is_running = kafka.status.has_been_ready() && pod.is_some_and(has_formatted);
    let is_old =
        recorded.is_none() && (is_running || has_old_log(kafka.name(), &founder, &staying, config.is_some(), world));
    let is_forced = kafka.annotation(names::FOUND_ANEW) == Some("true");
    let has_founded = pod.is_some_and(has_formatted) && !disk.is_some_and(|it| it.is_terminating());
    let founded_on = match &recorded {
        // Other voters have joined and may leave later. The founder is ready, so it has the log too.
        Some(_) if (1 < controllers.len() || inherited.is_some()) && pod.is_some_and(Pod::is_ready) => {
            disk.filter(|disk| !disk.is_terminating()).map(|disk| disk.uid().to_owned()).or(recorded.clone())
        }
        // In a larger pool, the founder may have formatted its disk before it got the permission.
        Some(recorded) if !(is_forced && has_founded && pool.nodes.len() == 1) => Some(recorded.clone()),
        _ => (has_founded || is_old).then(|| staying.first().map_or(NO_CLAIM, |claim| claim.uid()).to_owned()),
    };
    let has_log = disk.is_some_and(|disk| !disk.is_terminating() && founded_on.as_deref() == Some(disk.uid()));
    let (may_force, must_run_alone) = match is_forced {
        true => force(kafka.name(), pool, has_log, world, findings),
        false => (false, false),
    };
    if let (Some(founded_on), [(Some(claim), name)], false) = (&founded_on, claims.as_slice(), is_forced)
        && controllers.len() == 1
        && inherited.is_none()
        && founded_on != claim.uid()
    {
        warn_of_lost_metadata(name, &founder, findings);
    }
    // The first start writes the voter into the log.
    let has_static_voter =
        controllers.len() == 1 && !is_forced && disk.is_some_and(is_of_strimzi) && !pod.is_some_and(Pod::is_ready);
    let must_stop = founded_on.is_none() && !isolation::is_alone(kafka.name(), pool, world);
    start_others(kafka.name(), pools, &founder, recorded.is_some() || is_old, world);
    let is_allowed = (founded_on.is_none() && !must_stop) || may_force;
    Founding { is_allowed, must_run_alone, must_stop, founder, founded_on, has_static_voter, ..of_adoption(kafka) }
}

/// Refuses ephemeral controllers for a cluster whose data outlives their pods.
fn check_storage(has_disks: bool, have_controllers_disks: bool, inherited: Option<&str>, findings: &mut Findings) {
    let message = if has_disks && !have_controllers_disks {
        "brokers have persistent storage, but the cluster's metadata would be lost with a controller's pod: give every \
         controller storage of type persistent-claim"
    } else if !has_disks && inherited.is_some_and(|record| !record.starts_with(PODS) && record != NO_CLAIM) {
        "a pool that was deleted keeps the cluster's metadata on claims, and ephemeral nodes cannot take its place: give \
         every controller storage of type persistent-claim, or create that pool again"
    } else {
        return;
    };
    findings.refuse_as(&Subject::Kafka, Reason::InvalidResource, message.to_owned());
}

/// Warns of [`names::FOUND_ANEW`]. Returns whether it takes effect now, and whether the other nodes of the founder's pool
/// must stop for that. It has no effect beside a working quorum, which an empty controller joins instead. A forgotten
/// annotation stops no node while the founder still `has_log`, because the quorum could then never return.
fn force(cluster: &str, pool: &Pool, has_log: bool, world: &World, findings: &mut Findings) -> (bool, bool) {
    let mut ready = world.pods_of(cluster).filter(|(_, pod)| pod.is_controller() && pod.is_ready());
    let (may_force, must_run_alone) = match pool.nodes.as_slice() {
        [only] => (ready.all(|(name, _)| name == only.pod), false),
        _ if has_log || ready.next().is_some() => (false, false),
        _ => (isolation::is_alone(cluster, pool, world), true),
    };
    let advice = match (must_run_alone, may_force) {
        (false, _) => "remove it as soon as the cluster was founded anew".to_owned(),
        (true, false) => format!("the pool {} is stopping all nodes but its first, which alone may do so", pool.name),
        (true, true) => format!(
            "delete the claims of the pool {} and its only pod now, and remove the annotation when that pod is ready",
            pool.name
        ),
    };
    let message = format!(
        "the annotation {} lets the controller begin with an empty cluster whenever its disk is lost: {advice}",
        names::FOUND_ANEW
    );
    findings.warn(&Subject::Kafka, Reason::KafkaStorage, message);
    (may_force, must_run_alone)
}

/// Returns the voters that an adoption has recorded.
fn of_adoption(kafka: &Kafka) -> Founding {
    let inherited_voters = kafka.annotation(adoption::VOTERS).map(str::to_owned);
    let stays_static = inherited_voters.is_some() && kafka.annotation(adoption::STAGE) == Some(adoption::MIXED);
    Founding { inherited_voters, stays_static, ..Founding::default() }
}

/// Refuses the claims of several of Strimzi's controllers outside an adoption, which alone knows their voters.
fn require_adoption(kafka: &Kafka, findings: &mut Findings) {
    if kafka.annotation(adoption::STAGE).is_none() {
        let message = "several controllers of Strimzi can be taken over only while they run: start them with Strimzi, and set \
                       the annotation ottla.io/adopt";
        findings.refuse_as(&Subject::Kafka, Reason::NotSupported, message.to_owned());
    }
}

/// Starts no further node while a deleted pool may found the cluster. If the pod of that pool were recreated after others have
/// joined it, it would lead a second quorum.
pub(crate) fn await_withdrawal(kafka: &Kafka, pools: &mut [Pool], world: &World) {
    if deleted_configs(kafka, pools, world).into_iter().any(permits_founding) {
        for pool in pools {
            pool.started = pool.started.min(running(kafka.name(), pool, world));
        }
    }
}

/// Withdraws the permission from deleted pools. Their configurations are held until their nodes have left, and are not
/// rendered.
pub(crate) fn withdraw(pass: &Pass<'_>, removal: &Steps) -> Steps {
    let world = pass.world;
    let configs = removal
        .held
        .iter()
        .filter(|key| key.kind == ObjectKind::ConfigMap)
        .filter_map(|key| world.config_map(&key.name));
    let apply =
        |config: ConfigMap<'_>| Action::Apply(render::without_founding(config.body(), founded_by_pod(config, world)));
    Steps::of(configs.filter(|config| permits_founding(*config)).map(apply))
}

/// Returns whether the pods of a pool may format their disks as the only voter.
pub(crate) fn permits_founding(config: ConfigMap<'_>) -> bool {
    config.entry(names::QUORUM_KEY) == Some(names::STANDALONE)
}

/// Returns the controller that founds or founded the cluster. A pool that is added later must not found a second one.
fn find_founder<'a>(
    cluster: &str,
    controllers: &[(&'a Pool, &'a Node)],
    world: &World,
) -> Option<(&'a Pool, &'a Node)> {
    let config = |pool: &Pool| world.pool_config(cluster, &pool.name);
    let has_record =
        |(pool, _): &&(&Pool, &Node)| config(pool).is_some_and(|config| config.annotation(names::FOUNDED_ON).is_some());
    let is_configured = |(pool, _): &&(&Pool, &Node)| config(pool).is_some();
    let is_permitted = |(pool, _): &&(&Pool, &Node)| config(pool).is_some_and(permits_founding);
    // A founder may have formatted its disk before that was recorded.
    let has_claim = |(pool, _): &&(&Pool, &Node)| {
        pool.nodes.iter().filter_map(|node| metadata_claim(pool, node)).any(|name| world.claim(&name).is_some())
    };
    let rank = |one: &&(&Pool, &Node)| (!has_record(one), !is_permitted(one), !has_claim(one), !is_configured(one));
    let firsts = controllers.iter().filter(|(pool, node)| pool.nodes.first() == Some(*node));
    firsts.min_by_key(rank).copied()
}

/// Returns whether a pool has a claim.
pub(crate) fn has_disk(pool: &Pool) -> bool {
    pool.storage.volumes.iter().any(is_claim)
}

/// Returns whether a volume outlives its pod.
pub(crate) fn is_claim(volume: &Volume) -> bool {
    matches!(volume.source, VolumeSource::Claim { .. })
}

/// Does the work of [`decide`] for several ephemeral controllers.
fn decide_without_disks(
    kafka: &Kafka,
    pools: &mut [Pool],
    founder: &str,
    world: &World,
    findings: &mut Findings,
) -> Founding {
    let controllers = pools.iter().filter(|pool| pool.is_controller).flat_map(|pool| &pool.nodes);
    let departing = departing(kafka, pools, world);
    let pods = controllers.filter_map(|node| Some((node.pod.as_str(), world.pod(&node.pod)?)));
    let pods: Vec<(&str, Pod<'_>)> = pods.chain(departing.iter().copied()).collect();
    let is_of_founder =
        |config: &ConfigMap<'_>| validate::configured_pods(*config).iter().any(|(pod, _)| pod == founder);
    let config = world.config_maps_of(kafka.name()).map(|(_, config)| config).find(is_of_founder);
    let annotated = |key: &str| config.and_then(|config| config.annotation(key));
    // The record of a deleted pool is no longer updated, so it counts only while one of its pods lives.
    let inherited = inherited(kafka, pools, world).filter(|record| pods.iter().any(|(_, pod)| is_listed(record, *pod)));
    let recorded = annotated(names::FOUNDED_ON).or(inherited.as_deref());
    let present = pods.iter().find(|(pod, _)| *pod == founder).map(|(_, pod)| *pod);
    let outdated = annotated(names::OUTDATED_FOUNDER);
    let has_founded = |pod: &Pod<'_>| has_formatted(*pod) && Some(pod.uid()) != outdated;
    let has_log = |pod: Pod<'_>| match recorded {
        // A ready controller has joined the others and has the log too.
        _ if pod.is_ready() => true,
        Some(record) => is_listed(record, pod) || inherited.as_deref().is_some_and(|record| is_listed(record, pod)),
        None => present.filter(has_founded).is_some_and(|founder| founder.uid() == pod.uid()),
    };
    let (with_log, without): (Vec<_>, Vec<_>) = pods.iter().partition(|(_, pod)| has_log(*pod));
    let holders: BTreeSet<&str> = with_log.iter().map(|(_, pod)| pod.uid()).collect();
    let count = pods.len();
    let has_been_ready = kafka.status.has_been_ready();
    // Nodes that replace a pool have not lost the log: they have yet to fetch it.
    let is_minority = departing.is_empty() && !holders.is_empty() && holders.len() * 2 <= count;
    if has_been_ready && is_minority && !without.is_empty() {
        let names: Vec<&str> = with_log.iter().map(|(pod, _)| *pod).collect();
        let message = format!(
            "most controllers have lost their metadata at once, and the rest cannot form a quorum: to begin with an empty cluster, \
             delete the pods {}",
            names.join(", ")
        );
        findings.warn(&Subject::Kafka, Reason::KafkaStorage, message);
    }
    // On one machine, ephemeral volumes outlive restarts, so no node formats its own again.
    let must_run_alone = holders.is_empty() && world.platform.machine().is_none();
    let mut of_founder = pools.iter().filter(|pool| pool.nodes.iter().any(|node| node.pod == founder));
    // The old record stays until the other pods of the founder's pool have stopped.
    let is_early =
        must_run_alone && recorded.is_some() && !of_founder.all(|pool| isolation::is_alone(kafka.name(), pool, world));
    let outdated = match recorded {
        _ if !holders.is_empty() || is_early => None,
        // The current founder pod has formatted its disk to join an existing quorum.
        Some(_) => present.map(|pod| pod.uid().to_owned()),
        None => outdated.map(str::to_owned),
    };
    start_others(kafka.name(), pools, founder, recorded.is_some(), world);
    if pools.iter().filter(|pool| pool.is_controller).map(|pool| pool.nodes.len()).sum::<usize>() == 2 {
        let message =
            "two controllers without claims lose the cluster when one of them restarts: use one, three or more";
        findings.warn(&Subject::Kafka, Reason::KafkaStorage, message.to_owned());
    }
    let founded_on = match is_early {
        true => recorded.map(str::to_owned),
        false => (!holders.is_empty()).then(|| format!("{PODS}{}", Vec::from_iter(holders).join(","))),
    };
    let is_allowed = founded_on.is_none();
    Founding { is_allowed, must_run_alone, founder: founder.to_owned(), founded_on, outdated, ..Founding::default() }
}

/// Returns whether the record of an ephemeral cluster lists this pod.
fn is_listed(record: &str, pod: Pod<'_>) -> bool {
    record.strip_prefix(PODS).unwrap_or(record).split(',').any(|uid| uid == pod.uid())
}

/// Returns the uid in the record of an ephemeral cluster, if it lists exactly one pod.
pub(crate) fn only_holder(record: &str) -> Option<&str> {
    record.strip_prefix(PODS).filter(|uids| !uids.contains(','))
}

/// Returns the value of [`names::FOUNDED`] for a claim with a metadata log. It is needed if the ConfigMap is lost.
pub(crate) fn mark(founding: &Founding) -> &'static str {
    match founding.founded_on {
        _ if founding.has_static_voter => BY_STRIMZI,
        Some(_) => "true",
        None => "false",
    }
}

/// Returns whether the controllers' `claims` hold a metadata log, although no ConfigMap records a founding.
fn has_old_log(cluster: &str, founder: &str, claims: &[Claim<'_>], is_configured: bool, world: &World) -> bool {
    let mut all = world.claims().filter(|(_, claim)| claim.label(names::CLUSTER) == Some(cluster));
    let is_founder_alone = all.all(|(name, _)| names::is_claim_of(name, founder));
    claims.iter().any(|claim| match claim.annotation(names::FOUNDED) {
        Some("true") => true,
        Some("false") => false,
        // The Kafka was deleted before any plan saw this claim, so it may be empty. A formatted disk ignores the permission.
        None if is_founder_alone && claim.has_our_labels(cluster) && claim.annotation(names::NODE_ID).is_none() => {
            false
        }
        _ => !is_configured,
    })
}

fn is_of_strimzi(claim: Claim<'_>) -> bool {
    claim.is_strimzis() || claim.annotation(names::FOUNDED) == Some(BY_STRIMZI)
}

/// Returns the uid of the claim on which the cluster was founded. Returns `None` if the ConfigMap is left over from a
/// deleted resource of the same name whose claims are being deleted, because that was a different cluster.
fn record(kafka: &Kafka, config: ConfigMap<'_>, claims: &[Claim<'_>]) -> Option<String> {
    let owner = kafka.metadata.uid.as_deref().unwrap_or_default();
    let founded_on = config.annotation(names::FOUNDED_ON)?;
    let is_of_another =
        |object: &Meta<'_>| object.body()["metadata"]["ownerReferences"].is_array() && !object.is_owned_by(owner);
    let goes = |claim: &Claim<'_>| claim.is_terminating() && (is_of_another(&config) || is_of_another(claim));
    let is_lost = founded_on != NO_CLAIM && is_of_another(&config) && claims.is_empty();
    (!is_lost && !claims.iter().any(|claim| claim.uid() == founded_on && goes(claim))).then(|| founded_on.to_owned())
}

/// Returns the founding record from the ConfigMap of a deleted or empty pool. Other nodes take over the metadata log
/// before the nodes of that pool leave.
///
/// A single ephemeral controller keeps no record. Once its pod has started a log, that pod serves as the record.
fn inherited(kafka: &Kafka, pools: &[Pool], world: &World) -> Option<String> {
    let deleted = deleted_configs(kafka, pools, world);
    let recorded = deleted.iter().find_map(|config| config.annotation(names::FOUNDED_ON));
    recorded.map(str::to_owned).or_else(|| deleted.iter().find_map(|config| founded_by_pod(*config, world)))
}

/// Returns a record that lists the pod which has used the permission in `config`, if there is one.
fn founded_by_pod(config: ConfigMap<'_>, world: &World) -> Option<String> {
    let (_, pod) = controllers_of(config, world).into_iter().find(|(_, pod)| has_formatted(*pod))?;
    permits_founding(config).then(|| format!("{PODS}{}", pod.uid()))
}

/// Returns the pods of controllers whose pool was deleted, with their names.
fn departing<'a>(kafka: &Kafka, pools: &[Pool], world: &'a World) -> Vec<(&'a str, Pod<'a>)> {
    deleted_configs(kafka, pools, world).into_iter().flat_map(|config| controllers_of(config, world)).collect()
}

/// Returns the ConfigMaps of pools that were deleted or have no nodes left.
fn deleted_configs<'a>(kafka: &Kafka, pools: &[Pool], world: &'a World) -> Vec<ConfigMap<'a>> {
    let owner = kafka.metadata.uid.as_deref().unwrap_or_default();
    let configs = world.config_maps_of(kafka.name()).map(|(_, config)| config);
    let deleted = configs.filter(|config| {
        let pool = config.label(names::POOL_NAME);
        let is_empty = |present: &Pool| present.nodes.is_empty() || Some(present.name.as_str()) != pool;
        config.is_owned_by(owner) && pools.iter().all(is_empty)
    });
    deleted.collect()
}

/// Returns the controller pods that a pool's ConfigMap lists, with their names.
fn controllers_of<'a>(config: ConfigMap<'_>, world: &'a World) -> Vec<(&'a str, Pod<'a>)> {
    let configured = validate::configured_pods(config);
    let pods = world.pods().filter(|(name, _)| configured.iter().any(|(pod, _)| pod == name));
    pods.filter(|(_, pod)| pod.is_controller()).collect()
}

fn warn_of_lost_metadata(claim: &str, founder: &str, findings: &mut Findings) {
    let message = format!(
        "the claim {claim} is not the one on which the cluster was founded, and the cluster's metadata went with that one: the \
         controller waits instead of founding another cluster under the same id. To begin with an empty cluster, set the \
         annotation {}: \"true\" on this resource, then delete the claim and the pod {founder}",
        names::FOUND_ANEW
    );
    findings.warn(&Subject::Kafka, Reason::KafkaStorage, message);
}

/// Holds back all nodes but the founder until the founding is recorded. Never stops a running node.
fn start_others(cluster: &str, pools: &mut [Pool], founder: &str, is_recorded: bool, world: &World) {
    for pool in pools.iter_mut().filter(|_| !is_recorded) {
        let running = running(cluster, pool, world);
        let of_founding = usize::from(pool.nodes.iter().any(|node| node.pod == founder));
        pool.started = running.max(of_founding).min(pool.nodes.len());
    }
}

/// Starts no new node for whose address or certificate the steps wait, and none after it. Never stops a running node.
pub(crate) fn hold_back(pass: &Pass<'_>, mut nodes: Nodes, steps: &Steps) -> Nodes {
    let is_awaited = |node: &Node| {
        steps.waits.iter().any(|wait| matches!(wait, Wait::Address(pod, _) | Wait::Issued(pod, _) if *pod == node.pod))
    };
    for pool in &mut nodes.pools {
        let running = running(pass.kafka.name(), pool, pass.world);
        if let Some(place) = pool.nodes.iter().skip(running).position(is_awaited) {
            pool.started = pool.started.min(running + place);
        }
    }
    nodes
}

/// Returns how many nodes of a pool have been started, counting from the first.
pub(crate) fn running(cluster: &str, pool: &Pool, world: &World) -> usize {
    let name = names::pool(cluster, &pool.name);
    match world.stateful_set(&name) {
        Some(set) => {
            let made = validate::pods_made((&name, set));
            // A stopped node that is wanted again can precede running ones.
            let last = pool.nodes.iter().rposition(|node| made.iter().any(|(pod, _)| *pod == node.pod));
            made.len().max(last.map_or(0, |last| last + 1))
        }
        // The StatefulSet is being recreated, and its pods are still running.
        None => {
            let last = pool.nodes.iter().rposition(|node| world.pod(&node.pod).is_some());
            last.map_or(0, |last| last + 1)
        }
    }
}

/// Returns the claim that holds a controller's metadata log, or `None` if the log is ephemeral.
pub(crate) fn metadata_claim(pool: &Pool, node: &Node) -> Option<String> {
    let volume = &pool.storage.volumes[pool.storage.metadata];
    is_claim(volume).then(|| names::claim(&names::volume(volume.id), &node.pod))
}

/// Returns whether the init container has finished formatting.
fn has_formatted(pod: Pod<'_>) -> bool {
    let is_done = |one: &Value| one["name"] == names::INIT_CONTAINER && one["state"]["terminated"]["exitCode"] == 0;
    pod.init_containers().any(is_done) || pod.is_ready()
}
