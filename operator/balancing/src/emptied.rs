//! Keeps new topics off the brokers and volumes that a user's KafkaRebalance empties.
//!
//! The list of them is a setting of the brokers, so it needs no other memory, and outlasts the resource. A cordon would
//! also keep healing and later rebalances away, and nothing would say when to lift it.

use ottla_balance::{BrokerState, Mode, World};
use ottla_crds::raw::KafkaRebalance;
use ottla_plan::cruise_control::Emptied;
use ottla_vocabulary::NodeId;

use crate::Cluster;
use crate::rebalance::Rebalance;

/// Returns the places that new replicas should avoid: those that are being emptied, and those of `present` that are
/// still empty.
pub fn decide_emptied(cluster: &Cluster, rebalances: &[KafkaRebalance], world: &World, present: &Emptied) -> Emptied {
    let mut places = present.0.clone();
    places.retain(|(broker, path)| stays_empty(*broker, path.as_deref(), world));
    for resource in rebalances.iter().filter(|one| cluster.serves(one) && crate::is_active(one)) {
        let rebalance = Rebalance::read(resource, cluster);
        let spec = rebalance.spec().filter(|spec| rebalance.wants_to_run() && !spec.is_generated);
        match spec.map(|spec| &spec.request.mode) {
            Some(Mode::RemoveBrokers(brokers)) => places.extend(brokers.iter().map(|id| (*id, None))),
            Some(Mode::RemoveDisks(disks)) => places.extend(disks.iter().map(|(id, path)| (*id, Some(path.clone())))),
            _ => {}
        }
    }
    Emptied(places)
}

/// Returns whether a broker or its directory has no replicas and stays in the cluster. One that leaves is forgotten,
/// because a new one may get its id or its path.
fn stays_empty(id: NodeId, path: Option<&str>, world: &World) -> bool {
    let Some(broker) = world.broker(id).filter(|broker| broker.state != BrokerState::Leaving) else { return false };
    let mut replicas = world.partitions.iter().filter_map(|partition| partition.replica(id));
    let Some(path) = path else { return replicas.next().is_none() };
    match broker.directory_index(path) {
        Some(index) => replicas.all(|replica| replica.directory != Some(index)),
        // A broker that is down or silent reports no directories.
        None => broker.directories.is_empty(),
    }
}
