//! Warns when the loss of one rack or one machine would stop a cluster that has the nodes to survive it.
//!
//! Spreading is only a preference of the scheduler, which knows only the zones that have machines. A zonal volume then
//! makes the first placement permanent.

use std::collections::BTreeMap;

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::Pod;
use ottla_vocabulary::NodeId;

use crate::access;
use crate::model::{Cluster, Pool, Rack};
use crate::question::Inquiry;
use crate::rules::{Pass, Steps, racks};

/// The rack or machine of each node, or `None` while it is unknown.
type Places<'a> = Vec<Option<&'a str>>;

/// Adds the warnings. Returns the steps that label controllers with their racks, so that no later plan has to read their
/// machines.
pub(crate) fn decide(pass: &Pass<'_>, cluster: &Cluster, findings: &mut Findings) -> Steps {
    let inquiry = pass.inquiry;
    if cluster.platform.machine().is_some() {
        return Steps::default();
    }
    let brokers = nodes(cluster, inquiry, |pool| pool.is_broker);
    let controllers = nodes(cluster, inquiry, |pool| pool.is_controller);
    let mut warn = |reason, what: String, remedy: &str| {
        let message = format!("{what}, so its loss stops the cluster; {remedy}");
        findings.warn(&Subject::Kafka, reason, message);
    };

    let machines = |nodes: &[_]| places(nodes, |_, pod| pod.machine());
    let remedy = "spread the pods with template.pod.topologySpreadConstraints";
    if let Some(machine) = shared_by_majority(&machines(&controllers)) {
        warn(Reason::QuorumOnOneMachine, format!("at least half of the controllers run on node {machine}"), remedy);
    }
    if let Some(machine) = shared_by_all(&machines(&brokers)) {
        warn(Reason::SingleMachine, format!("all brokers run on node {machine}"), remedy);
    }

    let racks = |nodes: &[_]| places(nodes, |id, pod| rack_of(cluster, id, pod, inquiry));
    if let Some(rack) = shared_by_majority(&racks(&controllers)) {
        warn(
            Reason::QuorumInOneZone,
            format!("at least half of the controllers are in rack {rack}"),
            "spread them over three racks",
        );
    }
    if let Some(rack) = shared_by_all(&racks(&brokers)) {
        warn(Reason::SingleZone, format!("all brokers are in rack {rack}"), "move some to other racks");
    }

    let Some(Rack::Label(key)) = &cluster.rack else { return Steps::default() };
    let others = cluster.nodes.pools.iter().filter(|pool| !pool.is_broker).flat_map(|pool| &pool.nodes);
    let label = |name: &str| racks::decide_label(name, inquiry.world.pod(name)?, key, inquiry)?.ok();
    Steps::of(others.filter_map(|node| label(&node.pod)))
}

/// Returns the wanted nodes of some pools, with their pods.
fn nodes<'a>(cluster: &Cluster, inquiry: &Inquiry<'a>, has_role: fn(&Pool) -> bool) -> Vec<(NodeId, Option<Pod<'a>>)> {
    let nodes = cluster.nodes.pools.iter().filter(|pool| has_role(pool)).flat_map(|pool| &pool.nodes[..pool.wanted]);
    nodes.map(|node| (node.id, inquiry.world.pod(&node.pod))).collect()
}

fn places<'a>(nodes: &[(NodeId, Option<Pod<'a>>)], place: impl Fn(NodeId, Pod<'a>) -> Option<&'a str>) -> Places<'a> {
    nodes.iter().map(|(id, pod)| place(*id, (*pod)?)).collect()
}

fn rack_of<'a>(cluster: &Cluster, id: NodeId, pod: Pod<'a>, inquiry: &Inquiry<'a>) -> Option<&'a str> {
    match cluster.rack.as_ref()? {
        Rack::Label(key) => pod.label(key),
        // Only the broker knows the value of its variable.
        Rack::Variable(_) if pod.is_ready() => {
            let members = inquiry.members(access::to_cluster(&cluster.name, &cluster.namespace, inquiry))?.ok()?;
            members.brokers.iter().find(|broker| broker.id == id)?.rack.as_deref()
        }
        Rack::Variable(_) => None,
    }
}

/// Returns the place of all nodes, if there are several.
fn shared_by_all<'a>(places: &Places<'a>) -> Option<&'a str> {
    let (first, others) = places.split_first()?;
    first.filter(|_| !others.is_empty() && others.iter().all(|other| other == first))
}

/// Returns a place without which no majority remains. Fewer than three nodes have none to spare anywhere.
fn shared_by_majority<'a>(places: &Places<'a>) -> Option<&'a str> {
    let mut counts = BTreeMap::<&str, usize>::new();
    places.iter().flatten().for_each(|place| *counts.entry(place).or_default() += 1);
    let is_needed = |count: usize| 3 <= places.len() && places.len() - count <= places.len() / 2;
    counts.into_iter().find(|(_, count)| is_needed(*count)).map(|(place, _)| place)
}
