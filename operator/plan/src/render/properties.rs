//! Renders a node's `server.properties` from the user's configuration and the operator's own settings. The same text
//! with placeholders for the node's id and pod is fingerprinted to decide whether a pool needs a restart.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use ottla_config::Properties;
use ottla_config::broker::shared_quotas;
use ottla_config::ottla::{RESERVED_PRINCIPALS, UNBOUND_NODES};
use ottla_config::providers::Providers;
use ottla_model::names;
use ottla_model::view::Pod;
use ottla_vocabulary::NodeId;

use super::{key_password, security};
use crate::model::{Address, Cluster, Listener, ListenerType, Node, Pool};
use crate::platform;
use crate::rules::{addresses, client_zones, hosts, reconfigure};

/// The controllers that a node contacts at startup.
const BOOTSTRAP: &str = "controller.quorum.bootstrap.servers";
/// The static voters, for a metadata log that lists no voters.
const VOTERS: &str = "controller.quorum.voters";
/// The security protocol between nodes.
const AMONG_NODES: &str = "SSL";
/// The addresses that a node advertises.
const ADVERTISED: &str = "advertised.listeners";
/// The placeholder for a node's address in the fingerprinted text.
const ADDRESS: &str = "{address}";
/// The placeholder for a node's id in the fingerprinted text.
const NODE_ID: &str = "{nodeId}";
/// The placeholder for a node's pod in the fingerprinted text.
const NODE_POD: &str = "{nodePodName}";
/// Our own keys that a node reads from its file only at startup. They are not in the key table, so nothing sends them.
const OWN_STARTUP_KEYS: [&str; 12] = [
    ottla_config::audit::ACCESS,
    ottla_config::audit::ENABLE,
    ottla_config::audit::RETENTION_BYTES,
    ottla_config::audit::RETENTION_MS,
    ottla_config::ottla::JOURNAL_BYTES,
    ottla_config::memory::LIMIT,
    ottla_config::schema_validation::MODE,
    ottla_config::schema_validation::TOPIC,
    ottla_config::trash::RETENTION,
    ottla_config::trash::USED_PERCENT_MAX,
    "ottla.max.connection.creation.rate.per.ip",
    "ottla.move.rate.min",
];

/// Renders the configuration of one node.
pub(crate) fn of_node(cluster: &Cluster, pool: &Pool, node: &Node) -> String {
    let mut entries = entries(cluster, pool, &node.id.to_string(), &node.pod);
    key_password::declare(cluster, pool, &mut entries);
    write_properties(&entries)
}

/// Renders the configuration that all nodes of a pool share. If this text is unchanged, no restart is needed.
///
/// It omits the bootstrap controllers, which a running node learns from the metadata log, and dynamic settings.
/// Per-broker advertised addresses are compared separately; see `reconfigure`.
pub(super) fn of_any_node(cluster: &Cluster, pool: &Pool) -> String {
    let mut entries = entries(cluster, pool, NODE_ID, NODE_POD);
    entries.remove(BOOTSTRAP);
    entries.remove(VOTERS);
    // These never change.
    entries.remove(UNBOUND_NODES);
    entries.remove(RESERVED_PRINCIPALS);
    // Most of these change with the number of brokers, and affect only topics created later. `copies` handles those
    // without a restart.
    cluster.derived.iter().for_each(|key| drop(entries.remove(key)));
    let users = cluster.config.keys().cloned().chain(cluster.listener_settings().into_keys());
    // An unresolved placeholder prevents a start. That must surface during a rolling restart, not when pods are
    // evicted.
    let providers = Providers::read(&cluster.config.iter().collect()).unwrap_or_default();
    let has_placeholder = |key: &str| cluster.config.get(key).is_some_and(|value| providers.is_used_in(value));
    let is_read = |key: &str| is_read_at_startup(cluster, pool, key);
    let unread = users.filter(|key| (!is_read(key) || cluster.release.wanted.ignores(key)) && !has_placeholder(key));
    unread.for_each(|key| drop(entries.remove(&key)));
    write_properties(&entries)
}

/// Returns the keys that need a restart, and in which a node's `old` file differs from its wanted one.
pub(super) fn changed_keys(cluster: &Cluster, pool: &Pool, node: &Node, old: &str) -> Option<BTreeSet<String>> {
    let parse = |text: &str| Properties::parse(text).ok();
    let (old, new) = (parse(old)?, parse(&of_node(cluster, pool, node))?);
    let fingerprinted = parse(&of_any_node(cluster, pool))?;
    let changed = fingerprinted.iter().map(|(key, _)| key).filter(|key| old.get(key) != new.get(key));
    let removed = old.iter().map(|(key, _)| key).filter(|key| !new.contains(key) && ![BOOTSTRAP, VOTERS].contains(key));
    Some(changed.chain(removed.filter(|key| is_read_at_startup(cluster, pool, key))).map(str::to_owned).collect())
}

/// Returns whether a pool's nodes read a user's setting only at startup.
fn is_read_at_startup(cluster: &Cluster, pool: &Pool, key: &str) -> bool {
    !reconfigure::is_without_restart(key)
        || OWN_STARTUP_KEYS.contains(&key)
        // Only controllers apply these rules.
        || (pool.is_controller && key.starts_with(ottla_config::topic_policy::PREFIX))
        || (cluster.config.contains_key(shared_quotas::ENABLE) && shared_quotas::is_known(key))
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
    quorum(cluster, pool, id, pod).into_iter().for_each(|(key, value)| set(key, value));
    let sockets = sockets(cluster, pool, id, pod);
    let listing = |part: fn(&Socket) -> String| sockets.iter().map(part).collect::<Vec<_>>().join(",");
    set("listeners", listing(|socket| format!("{}://{}:{}", socket.name, socket.bind, socket.port)));
    set(ADVERTISED, listing(|socket| format!("{}://{}", socket.name, socket.advertised)));
    // A node with one role connects to the other role's listener without serving it.
    let inner = [("controlplane", names::CONTROL_PLANE_PORT), ("replication", names::REPLICATION_PORT)];
    let inner = inner.map(|(name, port)| names::listener(name, port));
    let foreign = inner.iter().filter(|name| !sockets.iter().any(|socket| socket.name == **name));
    let foreign = foreign.map(|name| format!("{name}:{AMONG_NODES}"));
    let served = sockets.iter().map(|socket| format!("{}:{}", socket.name, socket.protocol));
    set("listener.security.protocol.map", foreign.chain(served).collect::<Vec<_>>().join(","));
    let among_nodes = inner.iter().flat_map(|name| security::among_nodes(&cluster.platform, name, pod));
    let for_clients = cluster.served_listeners().filter(|_| pool.is_broker);
    let for_clients = for_clients.flat_map(|listener| security::for_clients(&cluster.platform, listener, pod));
    among_nodes.chain(for_clients).chain(cluster.listener_settings()).for_each(|(key, value)| set(&key, value));
    let authorization = cluster
        .listeners
        .authorization
        .iter()
        .flat_map(|rules| security::authorization(&cluster.platform, &cluster.name, rules, pod));
    authorization.chain(crate::rules::console::token_settings(cluster, pod)).for_each(|(key, value)| set(&key, value));
    set(RESERVED_PRINCIPALS, security::own_principals(&cluster.name).join(";"));
    set(UNBOUND_NODES, security::unbound_nodes(&cluster.name));
    let directory = |place: usize| cluster.platform.log_directory(pod, pool.storage.volumes[place].id, id);
    let directories: Vec<String> = (0..pool.storage.volumes.len()).map(directory).collect();
    set("log.dirs", directories.join(","));
    set("metadata.log.dir", directory(pool.storage.metadata));
    client_zones::translate(cluster, |name| sockets.iter().any(|socket| socket.name == name), entries)
}

/// Returns the settings by which a node finds the controllers. A leader that has both static voters and bootstrap servers
/// writes the voters into the metadata log.
fn quorum(cluster: &Cluster, pool: &Pool, id: &str, pod: &str) -> Vec<(&'static str, String)> {
    let founding = &cluster.founding;
    let own =
        || (pool.is_controller && founding.has_static_voter).then(|| format!("{id}@{}", control_plane(cluster, pod)));
    let mut entries = Vec::from_iter(founding.inherited_voters.clone().or_else(own).map(|voters| (VOTERS, voters)));
    if founding.stays_static {
        return entries;
    }
    // Controllers of a deleted pool may be the only voters that a starting node can find.
    let departing = cluster.nodes.departing.iter().filter(|node| node.is_controller);
    let departing = departing.map(|node| control_plane(cluster, &node.pod));
    entries.push((BOOTSTRAP, controllers(cluster).chain(departing).collect::<Vec<_>>().join(",")));
    if pool.is_controller {
        // The founder starts as the only voter, and the others add themselves.
        entries.push(("controller.quorum.auto.join.enable", "true".to_owned()));
    }
    entries
}

/// A listener as it appears in a node's configuration.
struct Socket {
    name: String,
    bind: String,
    port: u16,
    advertised: String,
    protocol: &'static str,
}

fn sockets(cluster: &Cluster, pool: &Pool, id: &str, pod: &str) -> Vec<Socket> {
    let [among_nodes, for_clients] = cluster.platform.bind();
    let inner = |name: &str, port: u16| Socket {
        name: names::listener(name, port),
        bind: among_nodes.clone(),
        port: cluster.platform.port(pod, port),
        advertised: address(cluster, pod, port),
        protocol: AMONG_NODES,
    };
    let mut sockets = Vec::new();
    if pool.is_controller {
        sockets.push(inner("controlplane", names::CONTROL_PLANE_PORT));
    }
    if pool.is_broker {
        sockets.push(inner("replication", names::REPLICATION_PORT));
        // A listener without an address yet is left out, because it would mislead clients.
        sockets.extend(cluster.served_listeners().filter_map(|listener| {
            Some(Socket {
                name: listener.identifier(),
                bind: for_clients.clone(),
                port: cluster.platform.port(pod, listener.port),
                advertised: advertised(cluster, listener, id, pod)?,
                protocol: listener.protocol(),
            })
        }));
    }
    sockets
}

/// Returns the address that a node advertises for a listener.
fn advertised(cluster: &Cluster, listener: &Listener, id: &str, pod: &str) -> Option<String> {
    let port = cluster.platform.port(pod, listener.port);
    if let Some(machine) = cluster.platform.machine() {
        return Some(format!("{}:{port}", platform::as_host(machine.host)));
    }
    if listener.kind != ListenerType::Internal {
        // The address is specific to each node, so the shared text has a placeholder.
        return if id == NODE_ID { Some(ADDRESS.to_owned()) } else { listener.addresses.get(pod).map(addresses::text) };
    }
    let own = id.parse().ok().and_then(|id| listener.advertised.get(&NodeId(id))).cloned().unwrap_or_default();
    let host = own.host.unwrap_or_else(|| addresses::pod_host(cluster, listener, pod));
    Some(addresses::text(&Address { host, port: own.port.unwrap_or(port) }))
}

/// Returns the wanted `advertised.listeners` of a running broker, with its machine's address filled in for node ports.
/// Returns `None` until the pod is annotated with that address.
pub(crate) fn advertised_by(cluster: &Cluster, pool: &Pool, node: &Node, running: Pod<'_>) -> Option<String> {
    let announced = sockets(cluster, pool, &node.id.to_string(), &node.pod).into_iter().map(|socket| {
        let Socket { name, mut advertised, .. } = socket;
        if advertised.starts_with(':') {
            let listener = cluster.listeners.open.iter().find(|listener| listener.identifier() == name)?;
            advertised.insert_str(0, &platform::host_text(hosts::of_pod(listener, running)?));
        }
        Some(format!("{name}://{advertised}"))
    });
    Some(announced.collect::<Option<Vec<_>>>()?.join(","))
}

/// Returns the addresses of all controllers.
fn controllers(cluster: &Cluster) -> impl Iterator<Item = String> {
    let pools = cluster.nodes.pools.iter().filter(|pool| pool.is_controller);
    pools.flat_map(|pool| &pool.nodes).map(|node| control_plane(cluster, &node.pod))
}

/// Returns the address of a controller.
fn control_plane(cluster: &Cluster, pod: &str) -> String {
    address(cluster, pod, names::CONTROL_PLANE_PORT)
}

/// Returns the address by which other nodes reach a node.
fn address(cluster: &Cluster, pod: &str, port: u16) -> String {
    let host = cluster.platform.host(&cluster.name, &cluster.namespace, pod);
    format!("{host}:{}", cluster.platform.port(pod, port))
}

/// Writes the format that Java's `Properties` reads.
pub fn write_properties(entries: &BTreeMap<String, String>) -> String {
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
            // A leading space in a value would be skipped. A key ends at a space, a colon or an equals sign.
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
