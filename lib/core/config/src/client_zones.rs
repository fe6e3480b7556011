//! Finds the zone of a client of diskless topics from its listener or its address. Client ids are not read here.
//!
//! The map of addresses comes from files, which the node reads again when they change. It is not a dynamic
//! setting, because the 32,767 bytes of such a value hold only about a thousand Kubernetes Nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use crate::address_zones::AddressZones;
use crate::broker::listeners::Listeners;
use crate::error::{ConfigError, Warning, Warnings};
use crate::properties::Properties;

/// The key of [`ClientZones::address_listeners`].
pub const ADDRESS_LISTENERS: &str = "ottla.diskless.address.listeners";
/// The key of [`ClientZones::addresses`].
pub const ADDRESS_ZONES: &str = "ottla.diskless.address.zones";
/// The key of [`ClientZones::addresses_file`].
pub const ADDRESS_ZONES_FILE: &str = "ottla.diskless.address.zones.file";
/// The key of [`ClientZones::listener_zones`].
pub const LISTENER_ZONES: &str = "ottla.diskless.listener.zones";
/// The zone of clients that are not routed.
pub const NO_ZONE: &str = "none";

/// The zones of listeners and addresses. Listener names are in upper case.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClientZones {
    /// The zone of all clients of a listener.
    pub listener_zones: BTreeMap<String, String>,
    /// The listeners whose clients are looked up in `addresses`.
    pub address_listeners: BTreeSet<String>,
    /// The zones of addresses.
    pub addresses: Arc<AddressZones>,
    /// A file with more zones of addresses, which the shell adds to `addresses`.
    pub addresses_file: Option<String>,
}

impl ClientZones {
    /// Returns whether the listener has a fixed zone or looks up addresses.
    pub fn routes(&self, listener: &str) -> bool {
        self.listener_zones
            .get(listener)
            .map_or_else(|| self.address_listeners.contains(listener), |zone| zone != NO_ZONE)
    }

    /// Returns the zone of a client, which is never [`NO_ZONE`].
    pub fn zone_of(&self, listener: &str, address: IpAddr) -> Option<&str> {
        let by_address = || self.address_listeners.get(listener).and_then(|_| self.addresses.zone_of(address));
        self.listener_zones.get(listener).map(String::as_str).or_else(by_address).filter(|zone| *zone != NO_ZONE)
    }

    /// Reads the keys. Invalid values are added to `problems`.
    pub fn read(file: &Properties, problems: &mut Vec<ConfigError>) -> ClientZones {
        let mut refuse = |key: &str, why: String| problems.push(ConfigError::new(key, format!("{key}: {why}")));
        let text = |key| file.get(key).unwrap_or_default();
        let entries = |key| text(key).split(',').map(str::trim).filter(|entry| !entry.is_empty());
        let mut listener_zones = BTreeMap::new();
        for entry in entries(LISTENER_ZONES) {
            let (name, zone) = entry.split_once(':').unwrap_or_default();
            if name.is_empty() || zone.is_empty() {
                refuse(LISTENER_ZONES, format!("an entry must be listener:zone (got {entry})"));
            } else if listener_zones.insert(name.trim().to_uppercase(), zone.trim().to_owned()).is_some() {
                refuse(LISTENER_ZONES, format!("a listener must be named only once (got {name} twice)"));
            }
        }
        let addresses = text(ADDRESS_ZONES).parse().map_err(|why| refuse(ADDRESS_ZONES, why)).unwrap_or_default();
        let address_listeners = entries(ADDRESS_LISTENERS).map(str::to_uppercase).collect();
        let addresses_file = Some(text(ADDRESS_ZONES_FILE).trim().to_owned()).filter(|path| !path.is_empty());
        ClientZones { listener_zones, address_listeners, addresses: Arc::new(addresses), addresses_file }
    }

    /// Checks that only a broker's listeners for clients are named.
    pub(crate) fn check(&self, listeners: &Listeners, problems: &mut Vec<ConfigError>, warnings: &mut Warnings) {
        let fixed = self.listener_zones.keys().map(|name| (LISTENER_ZONES, name));
        for (key, name) in fixed.chain(self.address_listeners.iter().map(|name| (ADDRESS_LISTENERS, name))) {
            let rule = if listeners.is_controller(name) {
                "must not name a controller listener, because it serves no records"
            } else if listeners.inter_broker == *name {
                "must not name the inter-broker listener, because brokers must see the real leaders"
            } else if listeners.advertised_broker.iter().all(|listener| listener.endpoint.name != *name) {
                "must name an advertised listener of this broker"
            } else {
                continue;
            };
            problems.push(ConfigError::new(key, format!("{key}: {rule} (got {name})")));
        }
        for name in self.address_listeners.iter().filter(|name| self.listener_zones.contains_key(*name)) {
            warnings.push(Warning::new(
                ADDRESS_LISTENERS,
                format!("has no effect on {name}, which is in {LISTENER_ZONES}"),
            ));
        }
        let sources = [
            (ADDRESS_ZONES, self.addresses.entries().next().is_some()),
            (ADDRESS_ZONES_FILE, self.addresses_file.is_some()),
        ];
        for (key, _) in sources.into_iter().filter(|(_, is_set)| *is_set && self.address_listeners.is_empty()) {
            warnings.push(Warning::new(key, format!("has no effect without {ADDRESS_LISTENERS}")));
        }
    }
}
