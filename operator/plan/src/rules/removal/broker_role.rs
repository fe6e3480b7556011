//! Takes the broker role from a pool whose nodes stay as controllers.
//!
//! Its brokers are cordoned and emptied like leaving ones. Then the pool loses the role, its pods restart, and the
//! brokers are unregistered. Until that last step, the role returns whenever one of the nodes has a replica, which a
//! broker without a cordon can get at any time. No annotation skips this check.

use std::collections::BTreeMap;

use ottla_model::finding::Findings;
use ottla_model::view::Pod;
use ottla_model::{ObjectKind, names};
use ottla_vocabulary::Timestamp;

use super::{Departure, INTERVAL_MS, Removal};
use crate::access::{self, Access};
use crate::model::{Node, Nodes, Pool, Spec};
use crate::plan::{Action, Wait};
use crate::question::Members;
use crate::rules::{Pass, Steps};

/// Annotation of a pool's ConfigMap, until its brokers are unregistered.
pub(crate) const DROPPING: &str = "ottla.io/dropping-broker-role";

/// Decides the next steps of the pools that drop the role, and whether they still have it.
pub(super) fn decide(pass: &Pass<'_>, spec: &Spec, mut nodes: Nodes, findings: &mut Findings) -> (Nodes, Steps) {
    let Pass { inquiry, world, now, .. } = *pass;
    let leaving = nodes.with_pools().filter(|(pool, _)| pool.drops_broker_role);
    let leaving: BTreeMap<_, _> = leaving.map(|(_, node)| (node.id, node.pod.clone())).collect();
    let Some(first) = leaving.values().next() else { return (nodes, Steps::default()) };
    let mut removal = Removal::resume(&leaving, world);
    let access = access::to_cluster(&spec.name, &spec.namespace, inquiry);
    match (inquiry.assignments(access.clone()), inquiry.members(access.clone())) {
        (Some(Ok(assignments)), Some(Ok(members))) => {
            let departure = Departure {
                nodes: &nodes,
                leaving: &leaving,
                deleted: &BTreeMap::new(),
                assignments,
                members,
                access: &access,
                world,
                stay_controllers: true,
            };
            let needed = departure.drain(&mut removal, findings);
            let is_up = |node: &Node| departure.is_up(node.id);
            let has_successor = nodes.staying_brokers().any(is_up);
            for pool in nodes.pools.iter_mut().filter(|pool| pool.drops_broker_role) {
                let was_broker = pool.is_broker;
                pool.is_broker =
                    pool.nodes.iter().any(|node| needed.contains(&node.id)) || (was_broker && !has_successor);
                if !was_broker && !pool.is_broker {
                    let steps = unregister(pass, pool, members, &access);
                    pool.drops_broker_role = !steps.actions.is_empty() || !steps.waits.is_empty();
                    removal.steps.append(steps);
                }
            }
            let awaited = || Wait::BrokerRole(first.clone(), "a broker of another pool runs".to_owned());
            removal.steps.waits.extend((!has_successor).then(awaited));
        }
        (Some(Err(why)), _) | (_, Some(Err(why))) => {
            let what = format!("the brokers say which partitions it holds: {why}");
            removal.steps.waits.push(Wait::BrokerRole(first.clone(), what));
            let pods = nodes.with_pools().filter(|(pool, _)| !pool.is_broker).map(|(_, node)| node.pod.clone());
            let serves = |name: &String| world.pod(name).is_some_and(|pod| pod.is_broker() && pod.is_ready());
            nodes.possibly_occupied = pods.filter(serves).collect();
        }
        _ => {}
    }
    let Removal { draining, cordoned, mut steps } = removal;
    nodes.draining.extend(draining);
    nodes.cordoned.extend(cordoned);
    steps.again_at = (!steps.waits.is_empty()).then(|| Timestamp(now.0 + INTERVAL_MS));
    (nodes, steps)
}

/// Unregisters the brokers of a pool once none of its pods has the role.
fn unregister(pass: &Pass<'_>, pool: &Pool, members: &Members, access: &Access) -> Steps {
    if let Some(node) = pool.nodes.iter().find(|node| pass.world.pod(&node.pod).is_some_and(Pod::is_broker)) {
        let waits = vec![Wait::BrokerRole(node.pod.clone(), "it has restarted".to_owned())];
        return Steps { waits, ..Steps::default() };
    }
    let registered = pool.nodes.iter().filter(|node| members.brokers.iter().any(|broker| broker.id == node.id));
    let mut steps = Steps::default();
    for node in registered {
        steps.waits.push(Wait::BrokerRole(node.pod.clone(), "it is unregistered".to_owned()));
        steps.actions.push(Action::Unregister {
            pod: node.pod.clone(),
            access: access.clone(),
            node: node.id,
            config: ObjectKind::ConfigMap.named(names::pool_config(pass.kafka.name(), &pool.name)),
            stays_controller: true,
        });
    }
    steps
}
