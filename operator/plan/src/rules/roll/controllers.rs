//! Lets controllers restart while brokers are down. A broker depends on the controllers to become ready, so their old
//! configuration may be what keeps it down.

use ottla_model::view::Pod;
use ottla_vocabulary::Timestamp;

use super::RECOVERY_MS;
use crate::access;
use crate::model::{Cluster, Pool};
use crate::plan::Wait;
use crate::question::{Answer, Inquiry, Members, Question};
use crate::world::World;

/// Returns whether the controllers may be the cause of a wait: it is for a broker without a vote that has been unready for
/// longer than a start takes.
pub(super) fn may_cause(cluster: &Cluster, wait: &Wait, world: &World, now: Timestamp) -> bool {
    let Wait::PodReady(name, _) = wait else { return false };
    let mut brokers = cluster.nodes.pools.iter().filter(|pool| !pool.is_controller).flat_map(|pool| &pool.nodes);
    brokers.any(|node| node.pod == *name)
        && world.pod(name).is_some_and(|pod| pod.down_since().0 + RECOVERY_MS <= now.0)
}

/// Returns the state of the quorum, or the error. The controllers themselves are asked if no broker is ready. Returns
/// `None` while the question is open.
pub(super) fn quorum<'a>(cluster: &Cluster, inquiry: &Inquiry<'a>) -> Option<Result<&'a Members, &'a str>> {
    let (name, namespace, world) = (&cluster.name, &cluster.namespace, inquiry.world);
    let ready = |has_role: fn(&Pool) -> bool| {
        let nodes = cluster.nodes.pools.iter().filter(|pool| has_role(pool)).flat_map(|pool| &pool.nodes);
        Vec::from_iter(nodes.filter(|node| world.pod(&node.pod).is_some_and(Pod::is_ready)))
    };
    let controllers = ready(|pool| pool.is_controller);
    if controllers.is_empty() || !ready(|pool| pool.is_broker).is_empty() {
        return inquiry.members(access::to_cluster(name, namespace, inquiry));
    }
    let all = access::to_controllers(name, namespace, controllers.iter().map(|node| node.pod.as_str()), inquiry)?;
    let Answer::Members(answer) = inquiry.answer(Question::Quorum(all))? else { return None };
    Some(answer.as_ref().map_err(String::as_str))
}
