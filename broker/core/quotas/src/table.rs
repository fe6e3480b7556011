//! The quotas that administrators have set, and Kafka's precedence among them.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, OnceLock};

use crate::entity::{self, CLIENT_ID, Entity, IP, USER};
use crate::kind::Kind;

/// All quotas of a cluster.
#[derive(Clone, Debug, Default)]
pub struct Quotas {
    by_entity: BTreeMap<Entity, BTreeMap<String, f64>>,
    /// Built by the first lookup after a change, so that replaying many records builds it once.
    index: OnceLock<Arc<Index>>,
}

/// The limit that applies to a client, and the group of clients that share it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Limit<'a> {
    /// The permitted amount per second.
    pub rate: f64,
    /// The group's user; empty if all users share the limit.
    pub user: &'a str,
    /// The group's client id, or its address for a connection quota; empty if all client ids of the user share the limit.
    pub client_id: &'a str,
}

/// The quotas in a form that is searched without allocating.
#[derive(Debug, Default)]
struct Index {
    /// By kind, then user, then client id.
    clients: [ByName<ByName<Option<f64>>>; Kind::ALL.len()],
    addresses: BTreeMap<Option<IpAddr>, f64>,
}

/// A value for each way in which an entity can mention one entity type.
#[derive(Debug, Default)]
struct ByName<T> {
    named: BTreeMap<String, T>,
    default: T,
    absent: T,
}

impl PartialEq for Quotas {
    fn eq(&self, other: &Quotas) -> bool {
        self.by_entity == other.by_entity
    }
}

impl Quotas {
    /// Returns whether no quota is set.
    pub fn is_empty(&self) -> bool {
        self.by_entity.is_empty()
    }

    /// Returns every entity with its values by key.
    pub fn iter(&self) -> impl Iterator<Item = (&Entity, &BTreeMap<String, f64>)> {
        self.by_entity.iter()
    }

    /// Returns the value that is set for exactly this entity.
    pub fn get(&self, entity: &Entity, key: &str) -> Option<f64> {
        self.by_entity.get(entity)?.get(key).copied()
    }

    /// Sets a value, or removes it.
    pub fn set(&mut self, entity: Entity, key: &str, value: Option<f64>) {
        self.index.take();
        if let Some(value) = value {
            self.by_entity.entry(entity).or_default().insert(key.to_owned(), value);
        } else if let Some(values) = self.by_entity.get_mut(&entity) {
            values.remove(key);
            if values.is_empty() {
                self.by_entity.remove(&entity);
            }
        }
    }

    /// Returns the most specific limit for a client. The user takes precedence, in the order named, default, absent;
    /// within each, the client id follows the same order. As in Kafka, an empty name matches neither a name nor the
    /// default.
    pub fn limit<'a>(&self, kind: Kind, user: &'a str, client_id: &'a str) -> Option<Limit<'a>> {
        self.index()?.clients[kind as usize].candidates(user).find_map(|(user, of_user)| {
            of_user.candidates(client_id).find_map(|(client_id, rate)| Some(Limit { rate: (*rate)?, user, client_id }))
        })
    }

    /// Returns how many connections per second an address may open.
    pub fn connection_rate(&self, address: IpAddr) -> Option<f64> {
        let addresses = &self.index()?.addresses;
        addresses.get(&Some(address.to_canonical())).or(addresses.get(&None)).copied()
    }

    fn index(&self) -> Option<&Index> {
        (!self.is_empty()).then(|| self.index.get_or_init(|| Arc::new(Index::of(self))).as_ref())
    }
}

impl Index {
    /// Builds the index. Skips quotas that this version would reject, which an older Apache Kafka may have written.
    fn of(quotas: &Quotas) -> Index {
        let mut index = Index::default();
        for (entity, values) in quotas.iter().filter(|(entity, _)| entity.check().is_ok()) {
            for (key, value) in values.iter().filter(|(_, value)| 0.0 < **value) {
                let Some(kind) = entity.kind_of(key) else { continue };
                // Arithmetic with an infinite rate would give NaN.
                let rate = value.min(i64::MAX as f64);
                match entity.part(IP) {
                    Some(name) => drop(index.addresses.insert(name.and_then(entity::address), rate)),
                    None => {
                        let of_user = index.clients[kind as usize].entry(entity.part(USER));
                        *of_user.entry(entity.part(CLIENT_ID)) = Some(rate);
                    }
                }
            }
        }
        index
    }
}

impl<T: Default> ByName<T> {
    fn entry(&mut self, part: Option<Option<&str>>) -> &mut T {
        match part {
            Some(Some(name)) => self.named.entry(name.to_owned()).or_default(),
            Some(None) => &mut self.default,
            None => &mut self.absent,
        }
    }

    /// Returns the values that apply to a name, most specific first, each with the name under which usage is measured.
    fn candidates<'a>(&self, name: &'a str) -> impl Iterator<Item = (&'a str, &T)> {
        let own = self.named.get(name).into_iter().chain((!name.is_empty()).then_some(&self.default));
        own.map(move |value| (name, value)).chain([("", &self.absent)])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_most_specific_of_eight_levels_applies() {
        let (user, client) = ((USER, Some("alice")), (CLIENT_ID, Some("app")));
        let (any_user, any_client) = ((USER, None), (CLIENT_ID, None));
        let levels = [
            (vec![user, client], ("alice", "app")),
            (vec![user, any_client], ("alice", "app")),
            (vec![user], ("alice", "")),
            (vec![any_user, client], ("alice", "app")),
            (vec![any_user, any_client], ("alice", "app")),
            (vec![any_user], ("alice", "")),
            (vec![client], ("", "app")),
            (vec![any_client], ("", "app")),
        ];
        let mut quotas = Quotas::default();
        for (place, (parts, (user, client_id))) in levels.iter().enumerate().rev() {
            let rate = place as f64 + 1.0;
            quotas.set(parts.iter().copied().collect(), Kind::Fetch.key(), Some(rate));
            assert_eq!(quotas.limit(Kind::Fetch, "alice", "app"), Some(Limit { rate, user, client_id }));
            assert_eq!(quotas.limit(Kind::Produce, "alice", "app"), None);
        }
        for (parts, _) in levels {
            quotas.set(parts.into_iter().collect(), Kind::Fetch.key(), None);
        }
        assert!(quotas.is_empty());
    }

    #[test]
    fn an_address_has_its_own_rate_or_the_default() {
        let mut quotas = Quotas::default();
        for (name, rate) in [(Some("10.0.0.1"), 1.0), (Some("[::1]"), 2.0), (None, 3.0), (Some("some.host"), 4.0)] {
            quotas.set([(IP, name)].into_iter().collect(), Kind::Connection.key(), Some(rate));
        }
        let rates =
            ["10.0.0.1", "::ffff:10.0.0.1", "::1", "10.0.0.2"].map(|one| quotas.connection_rate(one.parse().unwrap()));
        assert_eq!(rates, [1.0, 1.0, 2.0, 3.0].map(Some));
    }
}
