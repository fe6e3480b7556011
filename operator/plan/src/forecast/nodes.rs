//! Predicts which pods start, restart and stop, and which volumes go.
//!
//! A plan keeps nodes, volumes and roles until the brokers have emptied them. Here they are dropped at once, and the pods
//! are compared with the templates of that final state.

use std::collections::BTreeSet;

use ottla_crds::raw::Kafka;
use ottla_model::finding::Findings;
use ottla_model::view::{Meta, StatefulSet};
use ottla_model::{ObjectKind, fingerprint, names};
use ottla_vocabulary::NodeId;
use serde_json::json;

use super::{Effects, Kind, title};
use crate::hibernation::Scaling;
use crate::model::{Cluster, Node, Pool, VolumeSource};
use crate::plan::{Action, Plan};
use crate::rules::{Pass, reconfigure, remove_volume, resources, roll};
use crate::world::World;
use crate::{render, running, validate};

/// The final state of the nodes.
pub(super) struct Outlook {
    pub(super) cluster: Cluster,
    /// The nodes that stop being brokers.
    pub(super) leaving: BTreeSet<NodeId>,
    /// The log directories that staying brokers lose.
    pub(super) directories: BTreeSet<(NodeId, String)>,
    /// The nodes that lose an ephemeral volume in a restart.
    pub(super) erased: BTreeSet<NodeId>,
}

/// Returns what the deletion of a Kafka takes along.
pub fn predict_deletion(kafka: &Kafka, world: &World) -> Effects {
    let mut effects = Effects::default();
    effects.add(
        Kind::Delete,
        title(kafka),
        "the cluster stops, and its records remain only on the volumes that are kept",
    );
    for (name, _) in world.pods_of(kafka.name()) {
        effects.add(Kind::Stop, format!("pod {name}"), "its Kafka is deleted");
    }
    for (name, claim) in world.claims().filter(|(_, claim)| claim.has_our_labels(kafka.name())) {
        // One machine has no garbage collector.
        let is_owned = claim.is_owned_by(kafka.metadata.uid.as_deref().unwrap_or_default());
        add_volume(name, is_owned && world.platform.machine().is_none(), "its Kafka is deleted", &mut effects);
    }
    effects
}

/// Returns whether a plan renders the pod templates that the StatefulSets have. If that of the present resources does not,
/// its rules or settings are not those of the running operator, or the operator is behind.
pub fn reproduces_templates(plan: &Plan, world: &World) -> bool {
    let revision = |set| StatefulSet::of(set).template().annotation(names::REVISION);
    plan.objects.iter().all(|object| world.get(&object.key).is_none_or(|set| revision(set) == revision(&object.body)))
}

/// Predicts for the nodes. Returns `None` if the operator leaves them as they are, or only stops or wakes them.
pub(super) fn predict(pass: &Pass<'_>, plan: &Plan, effects: &mut Effects) -> Option<Outlook> {
    effects.add_status(pass.kafka, &plan.status);
    if plan.upkeep.is_none() || !plan.refusals.is_empty() {
        predict_suspended(pass, plan, effects);
        return None;
    }
    for pool in pass.pools {
        effects.add_status(*pool, plan.pool_statuses.get(pool.name()).unwrap_or_default());
    }
    let unreported = &mut Findings::default();
    let mut cluster = running::decide(pass, validate::validate(pass).0?, unreported).0.cluster;
    let (settings, _) = reconfigure::decide(pass, &cluster, unreported);
    let (mut leaving, mut directories) = (BTreeSet::new(), BTreeSet::new());
    let of_pools =
        cluster.nodes.pools.iter().flat_map(|pool| &pool.nodes[pool.wanted..]).map(|node| (node.id, &node.pod));
    for (id, pod) in of_pools.chain(cluster.nodes.departing.iter().map(|node| (node.id, &node.pod))) {
        leaving.insert(id);
        effects.add(Kind::Stop, format!("pod {pod}"), format!("node {id} leaves the cluster"));
        for (name, _) in pass.world.claims().filter(|(name, _)| names::is_claim_of(name, pod)) {
            add_volume(name, goes(name, &cluster, plan, pass.world), "its node leaves", effects);
        }
    }
    for pool in &mut cluster.nodes.pools {
        remove_volume::take_leaving(pool, pass.world);
        pool.is_broker &= !pool.drops_broker_role;
        leaving.extend(pool.nodes.iter().filter(|_| pool.drops_broker_role).map(|node| node.id));
    }
    for (pool, node) in staying(&cluster) {
        let Some(pod) = pass.world.pod(&node.pod) else {
            effects.add(Kind::Start, format!("pod {}", node.pod), format!("node {} joins the cluster", node.id));
            continue;
        };
        for volume in render::volumes_of(pod).into_iter().filter(|id| !pool.storage.ids().contains(id)) {
            let path = cluster.platform.log_directory(&node.pod, volume, &node.id.to_string());
            directories.extend(pool.is_broker.then_some((node.id, path)));
            let name = names::claim(&names::volume(volume), &node.pod);
            if pass.world.claim(&name).is_some() {
                add_volume(&name, goes(&name, &cluster, plan, pass.world), "its pool no longer has it", effects);
            }
        }
    }
    let erased = predict_restarts(pass, &cluster, &settings, effects);
    Some(Outlook { cluster, leaving, directories, erased })
}

fn predict_suspended(pass: &Pass<'_>, plan: &Plan, effects: &mut Effects) {
    let scales = |is_meant: fn(&Scaling) -> bool| {
        plan.actions.iter().any(|action| matches!(action, Action::Scale { scaling, .. } if is_meant(scaling)))
    };
    if scales(|scaling| matches!(scaling, Scaling::Hibernate(_))) {
        for (name, _) in pass.world.pods_of(pass.kafka.name()) {
            effects.add(Kind::Stop, format!("pod {name}"), "the cluster hibernates");
        }
    } else if plan.refusals.is_empty() {
        let phase = plan.status["phase"].as_str().unwrap_or_default();
        let why = format!("its phase is {phase}, so changes to its nodes take effect later");
        // This concerns only a commit that changes these resources.
        let cause = fingerprint::of_value(&json!([pass.kafka, pass.pools]));
        effects.add_caused(Kind::Unchecked, title(pass.kafka), why, &cause);
    }
}

/// Adds the restarts, and returns the nodes that lose an ephemeral volume by them.
fn predict_restarts(
    pass: &Pass<'_>,
    cluster: &Cluster,
    settings: &reconfigure::Restarts,
    effects: &mut Effects,
) -> BTreeSet<NodeId> {
    let render = |pool| render::stateful_set(cluster, pool, &names::Keys::new(), pass.world, pass.settings, pass.now);
    let (sets, origins): (Vec<_>, Vec<_>) = cluster.nodes.pools.iter().map(render).unzip();
    let (resizes, _) = resources::decide(pass, cluster, &sets);
    let mut erased = BTreeSet::new();
    for ((pool, set), origin) in cluster.nodes.pools.iter().zip(&sets).zip(&origins) {
        for node in pool.nodes[..pool.wanted].iter().filter(|node| !resizes.begun.contains(&node.pod)) {
            let Some(pod) = pass.world.pod(&node.pod) else { continue };
            let (mut changes, mut keys) = (origin.missed_by(pod), settings.get(&node.pod).cloned());
            if pool.is_broker && !cluster.listeners.awaited.is_empty() {
                // The brokers restart once the listener has its addresses.
                keys.get_or_insert_default().insert("listeners".to_owned());
            }
            changes.keys.extend(keys.iter().flatten().cloned());
            let reasons = roll::named_reasons(&set.body, pod, keys.is_some(), changes);
            if reasons.is_empty() {
                continue;
            }
            let (subject, why) = (format!("pod {}", node.pod), Vec::from_iter(reasons.iter().map(ToString::to_string)));
            effects.add_caused(Kind::Restart, subject.clone(), why.join("; "), &origin.revision);
            // On one machine, such a volume survives.
            let mut sources = pool.storage.volumes.iter().map(|volume| &volume.source);
            if cluster.platform.machine().is_none() && sources.any(|one| matches!(one, VolumeSource::Ephemeral { .. }))
            {
                erased.insert(node.id);
                if pool.is_controller && cluster.nodes.controller_count() == 1 {
                    let why = "its restart erases the ephemeral volume of the only controller, with all topics";
                    effects.add_caused(Kind::Delete, subject, why.to_owned(), &origin.revision);
                }
            }
        }
    }
    erased
}

fn staying(cluster: &Cluster) -> impl Iterator<Item = (&Pool, &Node)> {
    cluster.nodes.pools.iter().flat_map(|pool| pool.nodes[..pool.wanted].iter().map(move |node| (pool, node)))
}

/// Returns whether a claim is deleted once it is unused. The same commit may change `deleteClaim`.
fn goes(claim: &str, cluster: &Cluster, plan: &Plan, world: &World) -> bool {
    let key = ObjectKind::PersistentVolumeClaim.named(claim);
    let planned = plan.objects.iter().find(|object| object.key == key).map(|object| &object.body);
    planned.or(world.get(&key)).is_some_and(|body| cluster.owns(Meta::of(body)))
}

fn add_volume(claim: &str, goes: bool, why: &str, effects: &mut Effects) {
    match goes {
        true => effects.add(Kind::Delete, format!("volume {claim}"), format!("{why}, and deleteClaim is set")),
        false => effects.add(Kind::Keep, format!("volume {claim}"), format!("{why}, but the claim stays")),
    }
}
