//! The subject of a quota: a user, a client id, both, or an address. Each is either a name or the default.

use std::collections::BTreeMap;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};

use crate::kind::Kind;

pub(crate) const USER: &str = "user";
pub(crate) const CLIENT_ID: &str = "client-id";
pub(crate) const IP: &str = "ip";

/// A name for each entity type; `None` is the default of that type. Unknown types are kept, because records may come from a newer
/// version.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entity(BTreeMap<String, Option<String>>);

impl<T: Into<String>> FromIterator<(T, Option<T>)> for Entity {
    /// If a type appears twice, the last name wins, as in Kafka.
    fn from_iter<I: IntoIterator<Item = (T, Option<T>)>>(parts: I) -> Entity {
        Entity(parts.into_iter().map(|(entity_type, name)| (entity_type.into(), name.map(Into::into))).collect())
    }
}

impl Entity {
    /// Returns the types with their names.
    pub fn parts(&self) -> impl ExactSizeIterator<Item = (&str, Option<&str>)> {
        self.0.iter().map(|(entity_type, name)| (entity_type.as_str(), name.as_deref()))
    }

    /// Returns the name for a type, if the entity has that type.
    pub(crate) fn part(&self, entity_type: &str) -> Option<Option<&str>> {
        self.0.get(entity_type).map(Option::as_deref)
    }

    /// Checks that quotas can be set for this entity.
    ///
    /// # Errors
    /// Kafka's message.
    pub fn check(&self) -> Result<(), String> {
        if self.0.is_empty() {
            return Err("Invalid empty client quota entity".to_owned());
        }
        for (entity_type, name) in self.parts() {
            if ![USER, CLIENT_ID, IP].contains(&entity_type) {
                return Err(format!("Unhandled client quota entity type: {entity_type}"));
            }
            if name == Some("") {
                return Err(format!("Empty {entity_type} not supported"));
            }
        }
        match self.part(IP) {
            Some(_) if 1 < self.0.len() => {
                // The missing space is Kafka's.
                Err("Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId"
                    .to_owned())
            }
            Some(Some(name)) if address(name).is_none() => Err(format!("{name} is not a valid IP or resolvable host.")),
            _ => Ok(()),
        }
    }

    /// Checks that this entity can have this quota.
    ///
    /// # Errors
    /// Kafka's message.
    pub fn check_quota(&self, key: &str, value: f64) -> Result<(), String> {
        self.kind_of(key).ok_or_else(|| format!("Invalid configuration key {key}"))?.check(value)
    }

    /// Returns the kind of quota for a key, if the key is valid for this entity.
    pub(crate) fn kind_of(&self, key: &str) -> Option<Kind> {
        Kind::of_key(key).filter(|kind| (*kind == Kind::Connection) == self.0.contains_key(IP))
    }
}

/// Parses the name of an `ip` entity. Kafka also resolves host names; the controller's thread must not wait for that.
pub(crate) fn address(name: &str) -> Option<IpAddr> {
    if name == "localhost" {
        return Some(Ipv4Addr::LOCALHOST.into());
    }
    let bare = name.strip_prefix('[').and_then(|name| name.strip_suffix(']')).unwrap_or(name);
    bare.parse().ok().map(|address: IpAddr| address.to_canonical())
}

impl fmt::Display for Entity {
    /// Writes the entity as Kafka's messages do.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = self.parts().map(|(entity_type, name)| format!("{entity_type}={}", name.unwrap_or("null")));
        write!(f, "ClientQuotaEntity(entries={{{}}})", parts.collect::<Vec<_>>().join(", "))
    }
}
