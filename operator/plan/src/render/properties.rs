//! `server.properties` of a node: the user's configuration, and what the operator sets itself. The text is Kafka's own
//! format; the fingerprint of it with the node's id and pod left open tells whether the nodes of a pool must be restarted.

use std::collections::BTreeMap;
use std::fmt::Write;

use ottla_config::ottla::{RESERVED_PRINCIPALS, UNBOUND_NODES};
use ottla_config::providers::Providers;
use ottla_vocabulary::NodeId;
use serde_json::Value;

use super::security;
use crate::addresses;
use crate::ground;
use crate::hosts;
use crate::model::{Address, Cluster, Listener, ListenerType, Node, Pool};
use crate::names;
use crate::reconfigure;

/// The controllers that a node asks at its start.
const BOOTSTRAP: &str = "controller.quorum.bootstrap.servers";
/// The only controller, where its metadata log does not say who votes.
const VOTERS: &str = "controller.quorum.voters";
/// The protocol that nodes speak among each other.
const AMONG_NODES: &str = "SSL";
/// What nodes tell others of their listeners.
const ADVERTISED: &str = "advertised.listeners";
/// Stands for the address of a node in what is compared.
const ADDRESS: &str = "{address}";
/// Stands for the node's id in what is compared.
const NODE_ID: &str = "{nodeId}";
/// Stands for the node's pod in what is compared.
const NODE_POD: &str = "{nodePodName}";

/// The configuration of one node.
pub(crate) fn of_node(cluster: &Cluster, pool: &Pool, node: &Node) -> String {
    write_properties(&entries(cluster, pool, &node.id.to_string(), &node.pod))
}

/// The configuration with the node left open: equal texts need no restart. Where controllers are found first is no part of it, since a
/// node that runs knows them from the metadata log, and neither is what brokers take up while they run. Addresses that single brokers have
/// for clients are compared by themselves (see `reconfigure`).
pub(super) fn of_any_node(cluster: &Cluster, pool: &Pool) -> String {
    let mut entries = entries(cluster, pool, NODE_ID, NODE_POD);
    entries.remove(BOOTSTRAP);
    entries.remove(VOTERS);
    // It never changes, and a node that started without it is too old to know it.
    entries.remove(UNBOUND_NODES);
    entries.remove(RESERVED_PRINCIPALS);
    // They change with the number of brokers, and matter to topics that are made later. `copies` sees to those without a restart.
    cluster.derived.iter().for_each(|key| drop(entries.remove(key)));
    let users = cluster.config.keys().cloned().chain(cluster.listener_settings().into_keys());
    // A placeholder without a value stops a start. That must show in a rolling restart, and not when pods are evicted.
    let providers = Providers::read(&cluster.config.iter().collect()).unwrap_or_default();
    let has_placeholder = |key: &str| cluster.config.get(key).is_some_and(|value| providers.is_used_in(value));
    let unread = users.filter(|key| reconfigure::is_without_restart(key) && !has_placeholder(key));
    unread.for_each(|key| drop(entries.remove(&key)));
    write_properties(&entries)
}

fn entries(cluster: &Cluster, pool: &Pool, id: &str, pod: &str) -> BTreeMap<String, String> {
    let mut entries = cluster.config.clone();
    let mut set = |key: &str, value: String| drop(entries.insert(key.to_owned(), value));
    let roles: Vec<&str> = [("broker", pool.is_broker), ("controller", pool.is_controller)]
        .into_iter()
        .filter_map(|(role, has)| has.then_some(role))
        .collect();
    set("node.id", id.to_owned());
    set("process.roles", roles.join(","));
    set("controller.listener.names", names::listener("controlplane", names::CONTROL_PLANE_PORT));
    set("inter.broker.listener.name", names::listener("replication", names::REPLICATION_PORT));
    // Nodes that start may find nobody else who votes.
    let departing = cluster.departing.iter().filter(|node| node.is_controller);
    let departing = departing.map(|node| control_plane(cluster, &node.pod));
    set(BOOTSTRAP, controllers(cluster).chain(departing).collect::<Vec<_>>().join(","));
    if pool.is_controller {
        // The founder begins alone.
        set("controller.quorum.auto.join.enable", "true".to_owned());
    }
    if pool.is_controller && cluster.founding.has_static_voter {
        set(VOTERS, format!("{id}@{}", control_plane(cluster, pod)));
    }
    let sockets = sockets(cluster, pool, id, pod);
    let listing = |part: fn(&Socket) -> String| sockets.iter().map(part).collect::<Vec<_>>().join(",");
    set("listeners", listing(|socket| format!("{}://{}:{}", socket.name, socket.bind, socket.port)));
    set(ADVERTISED, listing(|socket| format!("{}://{}", socket.name, socket.advertised)));
    // Nodes of one role connect to the listener of the other without having it.
    let inner = [("controlplane", names::CONTROL_PLANE_PORT), ("replication", names::REPLICATION_PORT)];
    let inner = inner.map(|(name, port)| names::listener(name, port));
    let foreign = inner.iter().filter(|name| !sockets.iter().any(|socket| socket.name == **name));
    let foreign = foreign.map(|name| format!("{name}:{AMONG_NODES}"));
    let served = sockets.iter().map(|socket| format!("{}:{}", socket.name, socket.protocol));
    set("listener.security.protocol.map", foreign.chain(served).collect::<Vec<_>>().join(","));
    let among_nodes = inner.iter().flat_map(|name| security::among_nodes(&cluster.ground, name, pod));
    let for_clients = cluster.listeners.iter().filter(|_| pool.is_broker);
    let for_clients = for_clients.flat_map(|listener| security::for_clients(&cluster.ground, listener, pod));
    among_nodes.chain(for_clients).chain(cluster.listener_settings()).for_each(|(key, value)| set(&key, value));
    let authorization = cluster
        .authorization
        .iter()
        .flat_map(|rules| security::authorization(&cluster.ground, &cluster.name, rules, pod));
    authorization.for_each(|(key, value)| set(&key, value));
    set(RESERVED_PRINCIPALS, security::own_principals(&cluster.name).join(";"));
    set(UNBOUND_NODES, security::unbound_nodes(&cluster.name));
    let directory = |place: usize| cluster.ground.log_directory(pod, pool.storage.volumes[place].id, id);
    let directories: Vec<String> = (0..pool.storage.volumes.len()).map(directory).collect();
    set("log.dirs", directories.join(","));
    set("metadata.log.dir", directory(pool.storage.metadata));
    entries
}

/// A listener of a node as its configuration writes it.
struct Socket {
    name: String,
    bind: String,
    port: u16,
    advertised: String,
    protocol: &'static str,
}

fn sockets(cluster: &Cluster, pool: &Pool, id: &str, pod: &str) -> Vec<Socket> {
    let [among_nodes, for_clients] = cluster.ground.bind();
    let inner = |name: &str, port: u16| Socket {
        name: names::listener(name, port),
        bind: among_nodes.clone(),
        port: cluster.ground.port(pod, port),
        advertised: address(cluster, pod, port),
        protocol: AMONG_NODES,
    };
    let mut sockets = Vec::new();
    if pool.is_controller {
        sockets.push(inner("controlplane", names::CONTROL_PLANE_PORT));
    }
    if pool.is_broker {
        sockets.push(inner("replication", names::REPLICATION_PORT));
        // One that has no address yet would only mislead clients.
        sockets.extend(cluster.listeners.iter().filter_map(|listener| {
            Some(Socket {
                name: listener.identifier(),
                bind: for_clients.clone(),
                port: cluster.ground.port(pod, listener.port),
                advertised: advertised(cluster, listener, id, pod)?,
                protocol: listener.protocol(),
            })
        }));
    }
    sockets
}

/// What clients of a listener are told of a node.
fn advertised(cluster: &Cluster, listener: &Listener, id: &str, pod: &str) -> Option<String> {
    let port = cluster.ground.port(pod, listener.port);
    if let Some(machine) = cluster.ground.machine() {
        return Some(format!("{}:{port}", ground::as_host(machine.host)));
    }
    if listener.kind != ListenerType::Internal {
        // No part of what nodes have in common.
        return if id == NODE_ID { Some(ADDRESS.to_owned()) } else { listener.addresses.get(pod).map(addresses::text) };
    }
    let own = id.parse().ok().and_then(|id| listener.advertised.get(&NodeId(id))).cloned().unwrap_or_default();
    let host = own.host.unwrap_or_else(|| addresses::pod_host(cluster, listener, pod));
    Some(addresses::text(&Address { host, port: own.port.unwrap_or(port) }))
}

/// `advertised.listeners` as a broker that runs ought to have it, with the host of its machine where that is told to clients; nothing while
/// its pod does not know that host.
pub(crate) fn advertised_by(cluster: &Cluster, pool: &Pool, node: &Node, running: &Value) -> Option<String> {
    let told = sockets(cluster, pool, &node.id.to_string(), &node.pod).into_iter().map(|socket| {
        let Socket { name, mut advertised, .. } = socket;
        if advertised.starts_with(':') {
            let listener = cluster.listeners.iter().find(|listener| listener.identifier() == name)?;
            advertised.insert_str(0, &ground::host_text(hosts::of_pod(listener, running)?));
        }
        Some(format!("{name}://{advertised}"))
    });
    Some(told.collect::<Option<Vec<_>>>()?.join(","))
}

/// The addresses of all controllers.
fn controllers(cluster: &Cluster) -> impl Iterator<Item = String> {
    let pools = cluster.pools.iter().filter(|pool| pool.is_controller);
    pools.flat_map(|pool| &pool.nodes).map(|node| control_plane(cluster, &node.pod))
}

/// The address of a controller.
fn control_plane(cluster: &Cluster, pod: &str) -> String {
    address(cluster, pod, names::CONTROL_PLANE_PORT)
}

/// The address by which other nodes reach one.
fn address(cluster: &Cluster, pod: &str, port: u16) -> String {
    let host = cluster.ground.host(&cluster.name, &cluster.namespace, pod);
    format!("{host}:{}", cluster.ground.port(pod, port))
}

/// Writes the format that Java's `Properties` reads.
fn write_properties(entries: &BTreeMap<String, String>) -> String {
    let mut text = String::new();
    for (key, value) in entries {
        escape(key, true, &mut text);
        text.push('=');
        escape(value, false, &mut text);
        text.push('\n');
    }
    text
}

fn escape(part: &str, is_key: bool, text: &mut String) {
    for (place, letter) in part.chars().enumerate() {
        match letter {
            '\\' => text.push_str("\\\\"),
            '\n' => text.push_str("\\n"),
            '\r' => text.push_str("\\r"),
            '\t' => text.push_str("\\t"),
            '\u{c}' => text.push_str("\\f"),
            // A value's first blank would be skipped; a key ends at a blank, a colon or an equals sign.
            ' ' if is_key || place == 0 => text.push_str("\\ "),
            ':' | '=' if is_key => {
                text.push('\\');
                text.push(letter);
            }
            '#' | '!' if is_key && place == 0 => {
                text.push('\\');
                text.push(letter);
            }
            ' '..='~' => text.push(letter),
            other => {
                let mut units = [0; 2];
                for unit in other.encode_utf16(&mut units) {
                    let _ = write!(text, "\\u{unit:04x}");
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read_back() {
        let entries = BTreeMap::from(
            [
                ("a.b", "1"),
                ("k:e=y #", " lead"),
                ("#c", "back\\slash\nline\ttab"),
                ("ü", "snow☃ and 🦀"),
                ("empty", ""),
            ]
            .map(|(key, value)| (key.to_owned(), value.to_owned())),
        );
        let text = write_properties(&entries);
        assert!(text.is_ascii());
        let read = ottla_config::Properties::parse(&text).unwrap();
        let read: BTreeMap<String, String> =
            read.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
        assert_eq!(read, entries);
    }
}
