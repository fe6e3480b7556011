//! Tells brokers the zones of their clients, for diskless topics.
//!
//! Users set the brokers' keys in `spec.kafka.config`, which Strimzi's CRDs also accept, but with the listener names of
//! the resource. The zones of the machines' addresses are a file in each pool's ConfigMap, which brokers reload.

use std::collections::BTreeMap;

use ottla_config::address_zones::{AddressZones, Subnet};
use ottla_config::client_zones::{ADDRESS_LISTENERS, ADDRESS_ZONES, ADDRESS_ZONES_FILE, ClientZones, LISTENER_ZONES};
use ottla_model::document::Document;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names::Keys;
use ottla_vocabulary::Timestamp;

use crate::model::{Cluster, Rack, Spec};
use crate::question::{Answer, Question};
use crate::rules::{Pass, Steps, tiered};
use crate::validate;

/// The entry of a pool's ConfigMap with the zones of the machines' addresses.
pub const MAP_FILE: &str = "address-zones";
/// The keys that name listeners. Brokers read them at startup.
pub(crate) const LISTENER_KEYS: [&str; 2] = [LISTENER_ZONES, ADDRESS_LISTENERS];

/// How often the machines are listed. A watch would need another permission, and the kubelet delays the file anyway.
const INTERVAL_MS: i64 = 30_000;
/// Half of a ConfigMap. The rest is for the nodes' configurations.
const MAP_BYTES_MAX: usize = 512 << 10;

/// A machine's place in the network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MachineNetwork {
    /// The value of its rack label.
    pub zone: String,
    /// Its own addresses and the ranges of its pods. Host names among them are ignored.
    pub addresses: Vec<String>,
}

/// Returns the text of [`MAP_FILE`], if the cluster needs one.
pub(crate) fn decide(pass: &Pass<'_>, spec: &Spec, findings: &mut Findings) -> (Option<String>, Steps) {
    inspect(pass, spec, findings);
    let zones = read(&spec.draft.config);
    if zones.address_listeners.is_empty() {
        return (None, Steps::default());
    }
    let mut warn = |why: &str| {
        findings.warn(&Subject::Kafka, Reason::Configuration, format!("{}: {why}", path(ADDRESS_LISTENERS)));
    };
    if spec.platform.machine().is_some() {
        warn(&format!("there are no Kubernetes Nodes here, so only the subnets in {ADDRESS_ZONES} have a zone"));
        return (None, Steps::default());
    }
    let map = match &spec.rack {
        Some(Rack::Label(label)) => render_map(pass, label, &zones.addresses),
        Some(Rack::Variable(_)) if spec.draft.config.contains_key(ADDRESS_ZONES) => Ok(String::new()),
        _ => Err("spec.kafka.rack.topologyKey must name the label with a Node's zone".to_owned()),
    };
    let map = map.unwrap_or_else(|why| {
        warn(&format!("{why}; until then, the zones of addresses stay as they are"));
        let mut pools = pass.world.config_maps_of(&spec.name);
        pools.find_map(|(_, config)| config.entry(MAP_FILE)).unwrap_or_default().to_owned()
    });
    (Some(map), Steps { again_at: Some(Timestamp(pass.now.0 + INTERVAL_MS)), ..Steps::default() })
}

/// Replaces the resource's listener names in a node's configuration with the broker's. Leaves out the listeners that the
/// node does not serve, such as those that wait for an address, because a broker would refuse them.
pub(crate) fn translate(cluster: &Cluster, is_served: impl Fn(&str) -> bool, mut entries: Keys) -> Keys {
    let given = LISTENER_KEYS.into_iter().filter_map(|key| entries.remove_entry(key)).collect();
    let (zones, mut fixed, mut by_address) = (read(&given), Vec::new(), Vec::new());
    for listener in cluster.listeners.open.iter().filter(|listener| is_served(&listener.identifier())) {
        let (name, identifier) = (listener.name.to_uppercase(), listener.identifier());
        fixed.extend(zones.listener_zones.get(&name).map(|zone| format!("{identifier}:{zone}")));
        by_address.extend(zones.address_listeners.contains(&name).then_some(identifier));
    }
    if !by_address.is_empty() && cluster.address_zones.is_some() {
        entries.insert(ADDRESS_ZONES_FILE.to_owned(), MAP_FILE.to_owned());
    }
    let lists = [(LISTENER_ZONES, fixed), (ADDRESS_LISTENERS, by_address)].into_iter();
    entries.extend(lists.filter(|(_, list)| !list.is_empty()).map(|(key, list)| (key.to_owned(), list.join(","))));
    entries
}

/// Reads the valid parts of the keys.
fn read(config: &Keys) -> ClientZones {
    ClientZones::read(&config.iter().collect(), &mut Vec::new())
}

/// Refuses invalid lists of listeners, and warns if the cluster cannot have diskless topics.
fn inspect(pass: &Pass<'_>, spec: &Spec, findings: &mut Findings) {
    for key in LISTENER_KEYS {
        let Some(text) = spec.draft.config.get(key).filter(|text| !text.trim().is_empty()) else { continue };
        let mut problems = Vec::new();
        let zones = ClientZones::read(&[(key, text)].into_iter().collect(), &mut problems);
        for problem in problems {
            findings.refuse(&Subject::Kafka, &path(key), format!("is refused by brokers: {problem}"));
        }
        let listeners = Document::new("spec", pass.kafka.spec.json()).place().field("kafka").field("listeners");
        let declared = validate::declared_listeners(&listeners, &mut Findings::default());
        let declared = Vec::from_iter(declared.into_iter().map(|listener| listener.name));
        let named = zones.listener_zones.keys().chain(&zones.address_listeners).map(|name| name.to_lowercase());
        for name in named.filter(|name| !declared.contains(name)) {
            let why = format!(
                "must name listeners of spec.kafka.listeners (got {name}); choose from {}",
                declared.join(", ")
            );
            findings.refuse(&Subject::Kafka, &path(key), why);
        }
        let needs = [("rack", spec.rack.is_some()), ("tieredStorage", tiered::is_enabled(spec))];
        for (field, _) in needs.into_iter().filter(|(_, is_met)| !is_met) {
            let message = format!("{} has no effect: diskless topics need spec.kafka.{field}", path(key));
            findings.warn(&Subject::Kafka, Reason::Configuration, message);
        }
    }
}

/// Renders the zones of the machines' addresses, except those within the user's subnets, which take precedence.
fn render_map(pass: &Pass<'_>, label: &str, given: &AddressZones) -> Result<String, String> {
    let Some(Answer::MachineNetworks(machines)) = pass.inquiry.answer(Question::MachineNetworks(label.to_owned()))
    else {
        return Ok(String::new());
    };
    let machines = machines
        .as_ref()
        .map_err(|why| format!("the Nodes cannot be listed ({why}); check the chart's rbac.readNodes"))?;
    let mut zones: BTreeMap<Subnet, Option<&str>> = BTreeMap::new();
    for MachineNetwork { zone, addresses } in machines.iter().filter(|machine| !machine.zone.is_empty()) {
        for subnet in addresses.iter().filter_map(|text| text.parse().ok()) {
            // An address in several zones, such as that of a NAT gateway, says nothing about a client.
            zones.entry(subnet).or_insert(Some(zone)).take_if(|other| other != zone);
        }
    }
    if zones.is_empty() {
        return Err(format!("no Node with an address has the label {label}; check spec.kafka.rack.topologyKey"));
    }
    let mut map = AddressZones::default();
    for (subnet, zone) in zones {
        if let Some(zone) = zone.filter(|_| given.zone_of_subnet(subnet).is_none()) {
            map.insert(subnet, zone);
        }
    }
    Some(map.to_string()).filter(|text| text.len() <= MAP_BYTES_MAX).ok_or_else(|| {
        format!("the addresses of the Nodes must fit into {MAP_BYTES_MAX} bytes; list their subnets in {ADDRESS_ZONES}")
    })
}

fn path(key: &str) -> ottla_crds::Path {
    validate::field(&["spec", "kafka", "config"]).field(key)
}
