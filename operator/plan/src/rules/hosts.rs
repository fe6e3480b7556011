//! Annotates pods with an address of their machine, which brokers advertise on node port listeners. Brokers have no
//! access to the API server, so they wait briefly for the annotation; see `render/host.rs`.

use std::collections::{BTreeMap, BTreeSet};

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use ottla_model::view::Pod;

use crate::model::{Listener, ListenerType, Listeners, Node, Nodes};
use crate::plan::Action;
use crate::question::Inquiry;
use crate::render;
use crate::rules::{Pass, Steps};
use crate::world::World;

/// Kubernetes' node address types, ordered by how widely they are reachable.
const TYPES: [&str; 5] = ["ExternalDNS", "ExternalIP", "InternalDNS", "InternalIP", "Hostname"];

/// Returns the annotation that holds the advertised address for a listener.
pub(crate) fn annotation(listener: &Listener) -> String {
    match &listener.exposure.machine_address {
        Some(kind) => format!("{}-{}", names::MACHINE_ADDRESS, kind.to_lowercase()),
        None => names::MACHINE_ADDRESS.to_owned(),
    }
}

/// Annotates the pods that wait for an address.
pub(crate) fn decide(pass: &Pass<'_>, findings: &mut Findings) -> Steps {
    let (cluster, inquiry) = (pass.kafka.name(), pass.inquiry);
    let mut actions = Vec::new();
    for (name, pod) in inquiry.world.pods_of(cluster).filter(|(_, pod)| !pod.is_terminating()) {
        let awaited: Vec<&str> = render::awaited_hosts(pod).filter(|key| pod.annotation(key).is_none()).collect();
        let Some(machine) = pod.machine() else { continue };
        match of_machine(machine, &awaited, inquiry) {
            None => {}
            Some(Ok(found)) => {
                let annotations = found.into_iter().map(|(key, address)| (key, Some(address))).collect();
                actions.push(Action::Relabel { pod: name.to_owned(), labels: BTreeMap::new(), annotations });
            }
            Some(Err(why)) => {
                let message = format!("node port listeners of pod {name} can only advertise the pod's host IP: {why}");
                findings.warn(&Subject::Kafka, Reason::ListenerIncomplete, message);
            }
        }
    }
    Steps::of(actions)
}

/// Returns a machine's address for each annotation, or why one is unknown. Returns `None` while the question is open, and
/// without annotations.
pub(crate) fn of_machine(machine: &str, keys: &[&str], inquiry: &Inquiry<'_>) -> Option<Result<names::Keys, String>> {
    keys.first()?;
    Some(match inquiry.machine_addresses(machine)? {
        Ok(addresses) => {
            let found = keys.iter().map(|key| Some(((*key).to_owned(), choose(key, addresses)?)));
            found.collect::<Option<_>>().ok_or_else(|| format!("node {machine} has no address"))
        }
        Err(why) => Err(format!("node {machine} cannot be read: {why}")),
    })
}

/// Returns the address of the type that an annotation names, or else the first available one.
pub fn choose(annotation: &str, addresses: &BTreeMap<String, String>) -> Option<String> {
    let preferred = annotation.strip_prefix(names::MACHINE_ADDRESS).unwrap_or_default().trim_start_matches('-');
    let own = TYPES.iter().find(|kind| kind.eq_ignore_ascii_case(preferred));
    own.into_iter().chain(&TYPES).find_map(|kind| addresses.get(*kind)).cloned()
}

/// Returns the address that a pod was given for a listener.
pub(crate) fn of_pod<'a>(listener: &Listener, pod: Pod<'a>) -> Option<&'a str> {
    pod.annotation(&annotation(listener))
}

/// Returns whether any broker has yet to get its address.
pub(crate) fn is_awaited(nodes: &Nodes, listeners: &Listeners, world: &World) -> bool {
    let is_advertised = |listener: &Listener, node: &Node| {
        listener.advertised.get(&node.id).is_some_and(|announced| announced.host.is_some())
            || world.pod(&node.pod).is_some_and(|pod| of_pod(listener, pod).is_some())
    };
    let mut of_ports = listeners.open.iter().filter(|listener| listener.kind == ListenerType::NodePort);
    of_ports.any(|listener| nodes.brokers().any(|node| !is_advertised(listener, node)))
}

/// Returns the addresses that the pods of a cluster were given for a listener.
pub(crate) fn known(cluster: &str, listener: &Listener, world: &World) -> BTreeSet<String> {
    let pods = world.pods_of(cluster);
    pods.filter_map(|(_, pod)| of_pod(listener, pod).map(str::to_owned)).collect()
}
