//! Adds the id, roles, listeners and voters that the variables leave out.
//!
//! A node that is given no quorum becomes its own controller. That covers both a container without variables and a broker
//! that was written for ZooKeeper.

use anyhow::{Result, bail};
use ottla_config::layers::listener_key;
use ottla_config::{Endpoint, HostPort, Properties, SecurityProtocol, Voter};

use super::set_default;
use crate::declared::{self, CONTROLLER_NAMES, PROTOCOLS, endpoints, list};
use crate::settings::{ONE_REPLICA, QUICK_RESTART};

const ROLES: &str = "process.roles";
const LISTENERS: &str = "listeners";
const ADVERTISED: &str = "advertised.listeners";
const VOTERS: &str = "controller.quorum.voters";
const SERVERS: &str = "controller.quorum.bootstrap.servers";
const AUTHORIZER: &str = "authorizer.class.name";
const ZOOKEEPER_AUTHORIZERS: [&str; 2] =
    ["kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer"];
const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
/// The first port to try for a controller that only its own broker uses.
const OWN_CONTROLLER_PORT: u16 = 29093;

/// Completes the settings.
///
/// # Errors
/// If they are those of one of several brokers, and name no quorum.
pub(super) fn complete(properties: &mut Properties, is_bitnami: bool, warnings: &mut Vec<String>) -> Result<()> {
    for key in [ROLES, LISTENERS, ADVERTISED, VOTERS, SERVERS, CONTROLLER_NAMES, PROTOCOLS, "log.dirs"] {
        if list(properties, key).is_empty() {
            properties.remove(key);
        }
    }
    let had_zookeeper = remove_zookeeper(properties, warnings);
    let has_quorum = has_quorum(properties);
    let voters: Vec<Voter> = list(properties, VOTERS).into_iter().filter_map(|text| Voter::parse(text).ok()).collect();
    let id = node_id(properties, &voters);
    let own = voters.iter().find(|voter| Some(voter.id.0) == id);
    if had_zookeeper {
        let instead =
            if has_quorum { "the controllers keep the metadata" } else { "this node is a cluster of its own" };
        warnings.push(format!("the settings for ZooKeeper have no effect: {instead}"));
    }
    if had_zookeeper && !has_quorum && !properties.contains(ROLES) {
        check_alone(properties, id)?;
    }
    set_default(properties, ROLES, if has_quorum && own.is_none() { "broker" } else { "broker,controller" });
    let roles = list(properties, ROLES);
    let (is_broker, is_controller) = (roles.contains(&"broker"), roles.contains(&"controller"));
    let is_alone = is_broker && is_controller && !has_quorum;
    // A controller listener that is named but missing from given listeners is a mistake, which is reported later.
    let may_add = !properties.contains(LISTENERS) || !properties.contains(CONTROLLER_NAMES);
    if is_broker {
        add_broker_listeners(properties, is_bitnami);
    }
    set_default(properties, CONTROLLER_NAMES, "CONTROLLER");
    let name = declared::controller(properties).unwrap_or_default();
    let listener = |properties: &Properties| endpoints(properties, LISTENERS).into_iter().find(|one| one.name == name);
    if is_controller && may_add && listener(properties).is_none() {
        let taken: Vec<u16> = endpoints(properties, LISTENERS).iter().map(|listener| listener.port).collect();
        let free = (OWN_CONTROLLER_PORT..u16::MAX).find(|port| !taken.contains(port)).unwrap_or(OWN_CONTROLLER_PORT);
        let address = match own {
            Some(own) => format!(":{}", own.address.port),
            None if is_alone => format!("127.0.0.1:{free}"),
            None => ":9093".to_owned(),
        };
        append(properties, LISTENERS, &format!("{name}://{address}"));
    }
    let is_private = listener(properties).is_some_and(|listener| listener.host == "127.0.0.1");
    secure_controller(properties, &name, is_private);
    if is_alone && let (Some(id), Some(Endpoint { host, port, .. })) = (id, listener(properties)) {
        let host = if ["", "0.0.0.0", "::"].contains(&host.as_str()) { "localhost" } else { host.as_str() };
        properties.set(VOTERS, format!("{id}@{}", HostPort { host: host.to_owned(), port }));
    }
    // Only a quorum of nodes with both roles tells how many brokers there are.
    let has_three_brokers = is_broker && is_controller && 3 <= voters.len().max(list(properties, SERVERS).len());
    let has_one_replica = is_alone || (is_bitnami && !has_three_brokers);
    let defaults = ONE_REPLICA.iter().filter(|_| has_one_replica).chain(QUICK_RESTART.iter().filter(|_| is_alone));
    for (key, value) in defaults {
        set_default(properties, key, *value);
    }
    Ok(())
}

/// Returns whether the settings name controllers.
pub(super) fn has_quorum(properties: &Properties) -> bool {
    [VOTERS, SERVERS].into_iter().any(|key| !list(properties, key).is_empty())
}

/// Removes the keys for ZooKeeper, and replaces its authorizer. Returns whether a key named its address.
fn remove_zookeeper(properties: &mut Properties, warnings: &mut Vec<String>) -> bool {
    if list(properties, AUTHORIZER).iter().any(|class| ZOOKEEPER_AUTHORIZERS.contains(class)) {
        warnings.push(format!("{AUTHORIZER}: the authorizer for ZooKeeper is replaced by {STANDARD_AUTHORIZER}"));
        properties.set(AUTHORIZER, STANDARD_AUTHORIZER);
    }
    let had_zookeeper = !list(properties, "zookeeper.connect").is_empty();
    *properties = properties.iter().filter(|(key, _)| !key.starts_with("zookeeper.")).collect();
    had_zookeeper
}

/// Returns the node's id, and sets it if there is only one that the node can have.
fn node_id(properties: &mut Properties, voters: &[Voter]) -> Option<i32> {
    // This value asked ZooKeeper for an id.
    if list(properties, "broker.id") == ["-1"] {
        properties.remove("broker.id");
    }
    if let Some(given) = properties.get("node.id").or_else(|| properties.get("broker.id")) {
        return given.trim().parse().ok();
    }
    let id = match voters {
        [] if !properties.contains(SERVERS) => 1,
        [only] if list(properties, ROLES).contains(&"controller") => only.id.0,
        _ => return None,
    };
    properties.set("node.id", id.to_string());
    Some(id)
}

/// Refuses a broker that seems to have shared its ZooKeeper with others. Each of them would found a separate cluster.
fn check_alone(properties: &Properties, id: Option<i32>) -> Result<()> {
    let counts_replicas = |key: &str| {
        !key.starts_with("confluent.") && (key.ends_with("replication.factor") || key == "min.insync.replicas")
    };
    let is_several = |value: &str| value.trim().parse::<i32>().is_ok_and(|count| 1 < count);
    let sign = match properties.iter().find(|(key, value)| counts_replicas(key) && is_several(value)) {
        Some((key, value)) => format!("{key} is {value}"),
        // The first broker is usually 0, 1, 101 or 1001.
        None => match id.filter(|id| 1 < id % 100) {
            Some(id) => format!("its id is {id}"),
            None => return Ok(()),
        },
    };
    bail!(
        "zookeeper.connect: brokers cannot find each other through ZooKeeper, and this one seems to be one of several, \
         because {sign}. Give all of them the same KAFKA_CONTROLLER_QUORUM_VOTERS, such as 1@kafka-1:29093 with the id and \
         host of one broker and a free port. If a broker has already started alone, name only that one, or empty its \
         volume first. If this is the only broker, set KAFKA_PROCESS_ROLES=broker,controller"
    )
}

fn add_broker_listeners(properties: &mut Properties, is_bitnami: bool) {
    if !properties.contains(ADVERTISED)
        && let Some(host) = properties.remove("advertised.host.name")
    {
        let port = properties.remove("advertised.port").unwrap_or_else(|| "9092".to_owned());
        properties.set(ADVERTISED, format!("PLAINTEXT://{}:{}", host.trim(), port.trim()));
        set_default(properties, LISTENERS, "PLAINTEXT://:9092");
    }
    if !properties.contains(LISTENERS) && !is_bitnami {
        set_default(properties, ADVERTISED, "PLAINTEXT://localhost:9092");
        for Endpoint { name, port, .. } in endpoints(properties, ADVERTISED) {
            append(properties, LISTENERS, &format!("{name}://:{port}"));
        }
    }
    set_default(properties, LISTENERS, "PLAINTEXT://:9092");
    let has = |name: &str| endpoints(properties, LISTENERS).iter().any(|listener| listener.name == name);
    if is_bitnami && has("INTERNAL") && !has("PLAINTEXT") && !properties.contains("security.inter.broker.protocol") {
        set_default(properties, "inter.broker.listener.name", "INTERNAL");
    }
}

/// Gives a controller listener without a protocol the security of the listener between brokers, so that it is no more open
/// and nodes have the same principal there. A listener that no other host can reach needs that only for an authorizer.
fn secure_controller(properties: &mut Properties, listener: &str, is_private: bool) {
    let model = declared::inter_broker(properties);
    let (None, Some(inherited)) = (declared::protocol(properties, listener), declared::protocol(properties, &model))
    else {
        return;
    };
    let is_needed = !is_private || !list(properties, AUTHORIZER).is_empty();
    let protocol = if is_needed { inherited } else { SecurityProtocol::Plaintext };
    set_default(properties, PROTOCOLS, SecurityProtocol::ALL.map(|one| format!("{0}:{0}", one.name())).join(","));
    append(properties, PROTOCOLS, &format!("{listener}:{}", protocol.name()));
    if protocol == SecurityProtocol::Plaintext {
        return;
    }
    let own = |key: &str| format!("listener.name.{}.{key}", listener.to_lowercase());
    if protocol.uses_sasl()
        && let Some(mechanism) = properties.get("sasl.mechanism.inter.broker.protocol").map(str::to_owned)
    {
        set_default(properties, &own("sasl.enabled.mechanisms"), &mechanism);
        set_default(properties, "sasl.mechanism.controller.protocol", mechanism);
    }
    if protocol.uses_tls() && is_private {
        set_default(properties, &own("ssl.endpoint.identification.algorithm"), "");
    }
    for (name, value) in properties.clone().iter() {
        if let Some((_, key)) = listener_key(name).filter(|(name, _)| name.eq_ignore_ascii_case(&model)) {
            set_default(properties, &own(key), value);
        }
    }
}

fn append(properties: &mut Properties, key: &str, entry: &str) {
    let entries = [list(properties, key), vec![entry]].concat().join(",");
    properties.set(key, entries);
}
