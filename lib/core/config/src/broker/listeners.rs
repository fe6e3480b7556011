//! The listeners of a node, and the addresses that it advertises.
//!
//! This module parses the keys; `rules` checks them against the node's roles.

use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::endpoint::{Endpoint, SecurityProtocol};
use crate::error::ConfigError;
use crate::values::Values;

const PROTOCOLS: &str = "listener.security.protocol.map";

/// The listeners of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listeners {
    /// `listeners`, in order.
    pub all: Vec<Listener>,
    /// `controller.listener.names`, in order. A broker connects to the controllers through the first.
    pub controller_names: Vec<String>,
    /// `inter.broker.listener.name`, or the listener named like `security.inter.broker.protocol`.
    pub inter_broker: String,
    /// The addresses advertised to brokers and clients: `advertised.listeners`, or else `listeners`, without the
    /// controller listeners. An empty host stands for the machine's name, which only the shell knows.
    pub advertised_broker: Vec<Listener>,
    /// The addresses advertised to voters, in the order of `controller.listener.names`. An empty host means the same as
    /// above.
    pub advertised_controller: Vec<Listener>,
    /// `listener.security.protocol.map`, including implied entries.
    pub protocols: BTreeMap<String, SecurityProtocol>,
}

/// One listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listener {
    /// Name, host and port.
    pub endpoint: Endpoint,
    /// The security protocol.
    pub protocol: SecurityProtocol,
}

impl Listeners {
    /// Returns the listeners that clients and brokers connect to.
    pub fn broker(&self) -> impl Iterator<Item = &Listener> {
        self.all.iter().filter(|listener| !self.is_controller(&listener.endpoint.name))
    }

    /// Returns the listeners through which brokers and voters connect to this controller.
    pub fn controller(&self) -> impl Iterator<Item = &Listener> {
        self.all.iter().filter(|listener| self.is_controller(&listener.endpoint.name))
    }

    /// Returns whether a listener is one of `controller.listener.names`.
    pub fn is_controller(&self, name: &str) -> bool {
        self.controller_names.iter().any(|one| one == name)
    }

    /// Returns whether a listener can only be changed in the node's file, because it is advertised to other nodes or
    /// clients.
    pub fn is_fixed(&self, name: &str) -> bool {
        self.is_controller(name) || self.advertised_broker.iter().any(|listener| listener.endpoint.name == name)
    }

    /// Advertises the listeners that have no host under the machine's name, as Kafka does.
    pub fn advertise_machine(&mut self, name: &str) {
        let advertised = self.advertised_broker.iter_mut().chain(&mut self.advertised_controller);
        for listener in advertised.filter(|listener| listener.endpoint.host.is_empty()) {
            name.clone_into(&mut listener.endpoint.host);
        }
    }

    /// Checks that listeners are only added and removed.
    ///
    /// # Errors
    /// If a remaining listener changes its protocol or address.
    pub fn check_change(&self, changed: &Listeners) -> Result<(), ConfigError> {
        for before in &self.all {
            let name = &before.endpoint.name;
            let (key, what) = match changed.all.iter().find(|after| after.endpoint.name == *name) {
                Some(after) if after.protocol != before.protocol => (PROTOCOLS, "Security protocol"),
                Some(after) if after.endpoint != before.endpoint => ("listeners", "The address"),
                _ => continue,
            };
            let advice = if self.is_fixed(name) {
                "change the node's file and restart it"
            } else {
                "remove it and add it again"
            };
            return Err(ConfigError::new(
                key,
                format!("{what} cannot be updated for existing listener {name}; {advice}"),
            ));
        }
        Ok(())
    }

    /// Checks that dynamic settings change neither the fixed listeners nor the protocol of a controller listener.
    pub(super) fn check_fixed(&self, changed: &Listeners) -> Result<(), ConfigError> {
        let mut fixed = self.clone();
        fixed.all.retain(|listener| self.is_fixed(&listener.endpoint.name));
        fixed.check_change(changed)?;
        if let Some(removed) = fixed.all.iter().find(|listener| !changed.all.contains(listener)) {
            let message = format!("Listener {} cannot be removed, because it is advertised", removed.endpoint.name);
            return Err(ConfigError::new("listeners", message));
        }
        let mut controllers = self.controller_names.iter().map(|name| name.to_uppercase());
        controllers.find(|name| self.protocols.get(name) != changed.protocols.get(name)).map_or(Ok(()), |name| {
            Err(ConfigError::new(
                PROTOCOLS,
                format!("Security protocol cannot be updated for controller listener {name}"),
            ))
        })
    }

    pub(super) fn read(values: &Values) -> Result<Listeners, Vec<ConfigError>> {
        let one = |problem| vec![problem];
        let controller_names = values.list("controller.listener.names");
        let protocols = protocols(values, &controller_names).map_err(one)?;
        let all = read_list(values, "listeners", &protocols, true).map_err(one)?;
        let advertised = if values.is_set("advertised.listeners") {
            Some(read_list(values, "advertised.listeners", &protocols, false).map_err(one)?)
        } else {
            None
        };
        let is_controller = |listener: &Listener| controller_names.contains(&listener.endpoint.name);
        let advertised_broker = advertised.as_ref().unwrap_or(&all);
        let advertised_broker = advertised_broker.iter().filter(|one| !is_controller(one)).cloned().collect();
        let advertised_controller = controller_names
            .iter()
            .filter_map(|name| {
                let announced = advertised.iter().flatten().find(|one| one.endpoint.name == name.to_uppercase());
                announced
                    .cloned()
                    .or_else(|| all.iter().find(|one| one.endpoint.name == *name).map(advertised_to_voters))
            })
            .collect();
        let inter_broker = inter_broker(values, &protocols).map_err(one)?;
        Ok(Listeners { all, controller_names, inter_broker, advertised_broker, advertised_controller, protocols })
    }
}

/// Returns how a controller listener is advertised by default: at its own address, with the machine's name in place of
/// 0.0.0.0.
fn advertised_to_voters(listener: &Listener) -> Listener {
    let mut advertised = listener.clone();
    if advertised.endpoint.host == "0.0.0.0" {
        advertised.endpoint.host.clear();
    }
    advertised
}

fn protocols(values: &Values, controller_names: &[String]) -> Result<BTreeMap<String, SecurityProtocol>, ConfigError> {
    const KEY: &str = PROTOCOLS;
    let mut map = BTreeMap::new();
    for entry in values.text(KEY).unwrap_or_default().split(',').filter(|entry| !entry.trim().is_empty()) {
        let Some((name, protocol)) = entry.rsplit_once(':') else {
            let message = format!(
                "Error parsing configuration property '{KEY}': {} is not of the form name:protocol",
                entry.trim()
            );
            return Err(ConfigError::new(KEY, message));
        };
        let Some(protocol) = SecurityProtocol::named(protocol.trim()) else {
            let message = format!("Invalid security protocol `{}` defined in {KEY}", protocol.trim());
            let mut problem = ConfigError::new(KEY, message);
            problem.allowed = Some("PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL".to_owned());
            return Err(problem);
        };
        map.insert(name.trim().to_uppercase(), protocol);
    }
    if values.is_set(KEY) {
        return Ok(map);
    }
    // Without an explicit map, controller listeners default to PLAINTEXT, unless some listener is named after a secure
    // protocol.
    let secure = |name: &str| SecurityProtocol::named(name).is_some_and(|one| one != SecurityProtocol::Plaintext);
    let listeners = values.list("listeners");
    let any_secure = controller_names.iter().any(|name| secure(name))
        || listeners.iter().any(|text| secure(text.split(':').next().unwrap_or_default()));
    if !any_secure {
        for name in controller_names {
            map.entry(name.clone()).or_insert(SecurityProtocol::Plaintext);
        }
    }
    Ok(map)
}

fn read_list(
    values: &Values,
    key: &str,
    protocols: &BTreeMap<String, SecurityProtocol>,
    distinct_ports: bool,
) -> Result<Vec<Listener>, ConfigError> {
    let texts = values.list(key);
    let shown = format!("[{}]", texts.join(", "));
    let refuse = |why: String| ConfigError::new(key, format!("Error creating broker listeners from '{shown}': {why}"));
    let mut listeners: Vec<Listener> = Vec::new();
    for text in &texts {
        let endpoint = Endpoint::parse(text).map_err(&refuse)?;
        let Some(&protocol) = protocols.get(&endpoint.name) else {
            return Err(refuse(format!("No security protocol defined for listener {}", endpoint.name)));
        };
        if listeners.iter().any(|other| other.endpoint.name == endpoint.name) {
            return Err(refuse(format!("Each listener must have a different name, listeners: {shown}")));
        }
        listeners.push(Listener { endpoint, protocol });
    }
    if distinct_ports {
        check_ports(&listeners, &shown).map_err(refuse)?;
    }
    Ok(listeners)
}

/// Checks for port conflicts. Two listeners may share a port only if one has an IPv4 and the other an IPv6 address.
/// Port 0 never conflicts.
fn check_ports(listeners: &[Listener], shown: &str) -> Result<(), String> {
    let mut by_port: BTreeMap<u16, Vec<&str>> = BTreeMap::new();
    for listener in listeners.iter().filter(|listener| listener.endpoint.port != 0) {
        by_port.entry(listener.endpoint.port).or_default().push(&listener.endpoint.host);
    }
    for (port, hosts) in by_port.iter().filter(|(_, hosts)| 1 < hosts.len()) {
        let addresses: Vec<IpAddr> = hosts.iter().filter_map(|host| host.parse().ok()).collect();
        let others = hosts.len() - addresses.len();
        if 1 < others {
            return Err(format!("Each listener must have a different port, listeners: {shown}"));
        }
        match addresses.as_slice() {
            [one, other] if others == 0 && one.is_ipv4() != other.is_ipv4() => {}
            [_, _] => {
                return Err(format!(
                    "If you have two listeners on the same port then one needs to be IPv4 and the other IPv6, \
                     listeners: {shown}, port: {port}"
                ));
            }
            _ => {
                return Err(format!(
                    "Each listener must have a different port unless exactly one listener has an IPv4 address and the \
                     other IPv6 address, listeners: {shown}, port: {port}"
                ));
            }
        }
    }
    Ok(())
}

fn inter_broker(values: &Values, protocols: &BTreeMap<String, SecurityProtocol>) -> Result<String, ConfigError> {
    const NAME: &str = "inter.broker.listener.name";
    const PROTOCOL: &str = "security.inter.broker.protocol";
    match values.text(NAME) {
        Some(_) if values.is_set(PROTOCOL) => {
            Err(ConfigError::new(NAME, format!("Only one of {NAME} and {PROTOCOL} should be set.")))
        }
        Some(name) if protocols.contains_key(&name.to_uppercase()) => Ok(name.to_uppercase()),
        Some(name) => {
            let name = name.to_uppercase();
            let message =
                format!("Listener with name {name} defined in {NAME} not found in listener.security.protocol.map.");
            Err(ConfigError::new(NAME, message))
        }
        None => Ok(values.text(PROTOCOL).unwrap_or_default()),
    }
}
