//! Asks the balancer which partitions move, and finds those that lose their last replica.
//!
//! The balancer plans again before each batch, and by the load at that time. So the targets are only its present choice.

use std::collections::BTreeSet;

use ottla_balance::{Broker, Bytes, Mode, Obstacle, Request, World};
use ottla_vocabulary::NodeId;

use super::nodes::Outlook;
use super::{Effects, Kind, topics};
use crate::upkeep::{self, INTERNAL_TOPICS};

/// Predicts the moves for replication factors, scale-downs, removed volumes and `autoRebalance`.
pub(super) fn predict(present: &World, nodes: Option<&Outlook>, topics: &topics::Changes, effects: &mut Effects) {
    let mut world = present.clone();
    world.partitions.retain(|partition| !topics.deleted.contains(partition.name.topic.as_str()));
    let mut request = Request { replication_factors: topics.factors.clone(), ..Request::new(Mode::ReplicationFactor) };
    let Some(Outlook { cluster, leaving, directories, erased }) = nodes else {
        return add_moves(&mut world, &request, "spec.replicas changes", effects);
    };
    let staying = BTreeSet::from_iter(cluster.nodes.staying_brokers().map(|node| node.id));
    let joining = BTreeSet::from_iter(staying.iter().copied().filter(|id| world.broker(*id).is_none()));
    world.brokers.extend(joining.iter().copied().map(Broker::new));
    let abandoned = if cluster.skips_scale_down_check { leaving.clone() } else { BTreeSet::new() };
    for partition in &world.partitions {
        let brokers = Vec::from_iter(partition.replicas.iter().map(|replica| replica.broker));
        let subject = || format!("partition {}", partition.name);
        if brokers.iter().all(|id| abandoned.contains(id)) {
            effects.add(Kind::Delete, subject(), "all its brokers leave, and the scale-down check is skipped");
        } else if brokers.iter().any(|id| abandoned.contains(id)) {
            effects.add(Kind::Warning, subject(), "loses a replica, because the scale-down check is skipped");
        } else if matches!(brokers[..], [only] if erased.contains(&only)) {
            effects.add(
                Kind::Delete,
                subject(),
                "its only replica is on a pod with an ephemeral volume, which restarts",
            );
        }
    }
    let mut why = "spec.replicas changes";
    let drained = BTreeSet::from_iter(leaving.difference(&abandoned).copied().filter(|id| world.broker(*id).is_some()));
    if !drained.is_empty() {
        let wide = world.partitions.iter().filter(|partition| staying.len() < partition.target().count());
        let internal = wide.map(|one| &one.name.topic).filter(|topic| INTERNAL_TOPICS.contains(&topic.as_str()));
        request.replication_factors.extend(internal.map(|topic| (topic.clone(), staying.len().max(1))));
        (request.mode, why) = (Mode::RemoveBrokers(drained), "brokers leave");
    }
    add_moves(&mut world, &request, why, effects);
    world.brokers.retain(|broker| !leaving.contains(&broker.id) || abandoned.contains(&broker.id));
    if !directories.is_empty() {
        add_moves(&mut world, &Request::new(Mode::RemoveDisks(directories.clone())), "a volume is removed", effects);
    }
    if !joining.is_empty() && cluster.draft.upkeep.modes.contains_key(&upkeep::Mode::AddBrokers) {
        let balancing = &cluster.draft.balancing;
        let request = Request {
            goals: balancing.default_goals,
            limits: balancing.limits,
            ..Request::new(Mode::AddBrokers(joining))
        };
        add_moves(&mut world, &request, "autoRebalance fills new brokers", effects);
    }
}

/// Adds the moves and the obstacles of a request, and completes the moves in `world`.
fn add_moves(world: &mut World, request: &Request, why: &str, effects: &mut Effects) {
    if request.mode == Mode::ReplicationFactor && request.replication_factors.is_empty() {
        return;
    }
    let plan = match ottla_balance::plan(world, request) {
        Ok(plan) => plan,
        Err(error) => {
            return effects.add(Kind::Unchecked, "partitions", format!("{why}, and no move can be planned: {error}"));
        }
    };
    let list = |ids: &[NodeId]| Vec::from_iter(ids.iter().map(NodeId::to_string)).join(",");
    for one in &plan.moves {
        let detail = match one.from == one.to {
            true => format!("{why}: copies {} to another volume", Bytes(one.directory_bytes)),
            false => format!("{why}: from {} to {}, copies {}", list(&one.from), list(&one.to), Bytes(one.bytes)),
        };
        effects.add(Kind::Move, format!("partition {}", one.partition), detail);
    }
    for obstacle in &plan.obstacles {
        if let Obstacle::Partition { partition, .. } = obstacle {
            effects.add(Kind::Refuse, format!("partition {partition}"), obstacle.to_string());
        }
    }
    world.complete(&plan.moves);
}
