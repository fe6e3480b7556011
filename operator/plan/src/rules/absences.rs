//! Nodes that stay down although their volumes exist. `lost_disks` handles those whose volumes are gone.
//!
//! A broker that has no replicas left holds up nothing. The other cases need a person, because the operator cannot tell
//! whether a volume is worthless. It warns and names the remedy. The [status](crate::status) reports lost machines.

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use ottla_model::view::Pod;
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};

use crate::model::{Node, Nodes, Spec};
use crate::rules::{Pass, Steps, roll};
use crate::upkeep::{self, Broker, EMPTIED_KEY, Upkeep, WARNINGS_KEY};
use crate::world::World;

/// Lists the brokers for healing, marks those that are overdue or emptied, and warns of the nodes that need a person.
///
/// The waits are for emptied brokers that are also controllers. They keep the cluster from being ready, because the
/// quorum misses their votes. They hold up no restart, which checks the quorum itself.
pub(crate) fn decide(pass: &Pass<'_>, spec: &Spec, nodes: &Nodes, findings: &mut Findings) -> (Upkeep, Steps) {
    let Pass { world, now, .. } = *pass;
    let mut upkeep = list_brokers(spec, nodes, world, findings);
    let listed = upkeep::entry(&upkeep, EMPTIED_KEY, world).unwrap_or_default();
    let pod_of = |node: &Node| world.pod(&node.pod);
    let controllers = nodes.pools.iter().filter(|pool| pool.is_controller).flat_map(|pool| &pool.nodes);
    let has_quorum = nodes.controller_count() < 2 * controllers.filter_map(pod_of).filter(|pod| pod.is_up()).count();
    let (mut waits, mut warnings) = (Vec::new(), Vec::new());
    for (pool, node) in nodes.with_pools() {
        let (name, pod) = (&node.pod, pod_of(node));
        if pod.is_some_and(Pod::is_up) {
            continue;
        }
        // A local node has no times until its first status.
        let since = pod.filter(|pod| !pod.is_ready()).map(Pod::down_since).filter(|since| 0 < since.0);
        let is_overdue = since.is_some_and(|since| since.0 + upkeep.graces.broker_ms <= now.0);
        let is_emptied = listed.as_array().is_some_and(|ids| ids.contains(&json!(node.id.0)));
        if let Some(broker) = upkeep.brokers.get_mut(&node.id) {
            (broker.is_overdue, broker.is_emptied) = (is_overdue, is_emptied);
        }
        let remedy =
            format!("Repair it, or give it new disks with the annotation {}=true", names::DELETE_POD_AND_CLAIMS);
        if is_emptied {
            warnings.push(format!("pod {name} is down, and its broker has no replicas. {remedy}"));
        } else if is_overdue && pool.is_controller && has_quorum {
            warnings.push(format!("pod {name} has long been down, and the quorum misses its controller. {remedy}"));
        }
        if is_emptied && pool.is_controller {
            waits.extend(roll::outage(name, world));
        }
    }
    warnings.into_iter().for_each(|message| findings.warn(&Subject::Kafka, Reason::Healing, message));
    (upkeep, Steps { waits, ..Steps::default() })
}

/// Lists the brokers of a cluster, and repeats the warnings of healing.
fn list_brokers(spec: &Spec, nodes: &Nodes, world: &World, findings: &mut Findings) -> Upkeep {
    let pools = nodes.pools.iter().filter(|pool| pool.may_serve_clients());
    let of_pools = pools.flat_map(|pool| {
        let staying = if pool.drops_broker_role { 0 } else { pool.wanted };
        pool.nodes.iter().enumerate().map(move |(place, node)| (node.id, &node.pod, staying <= place))
    });
    let departing = nodes.departing.iter().filter(|node| node.is_broker).map(|node| (node.id, &node.pod, true));
    let broker = |(id, pod, is_leaving): (NodeId, &String, bool)| {
        let is_ready = world.pod(pod).is_some_and(Pod::is_up);
        (id, Broker { pod: pod.clone(), is_ready, is_leaving, ..Broker::default() })
    };
    let warnings = upkeep::entry(&spec.draft.upkeep, WARNINGS_KEY, world).unwrap_or_default();
    for message in warnings.as_array().into_iter().flatten().filter_map(Value::as_str) {
        findings.warn(&Subject::Kafka, Reason::Healing, message.to_owned());
    }
    Upkeep {
        brokers: of_pools.chain(departing).map(broker).collect(),
        draining: nodes.draining.clone(),
        cordoned: nodes.cordoned.clone(),
        maintenance: spec.maintenance.clone(),
        shares_disk: spec.platform.machine().is_some(),
        ..spec.draft.upkeep.clone()
    }
}
