//! Decides from bootstrap addresses alone whether two resources mean the same Kafka cluster. Unrelated names of one
//! cluster, such as an internal and an external one, are not recognized.

use std::collections::BTreeSet;

use ottla_model::names;

/// The suffixes of the Services of a Kafka resource. All their ports lead to the same cluster.
const SERVICES: [&str; 2] = ["-kafka-bootstrap", "-kafka-brokers"];

/// The bootstrap addresses of a cluster, in a form that does not depend on the namespace of the client.
#[derive(Clone, Debug)]
pub struct Address(BTreeSet<String>);

impl Address {
    /// Normalizes the addresses that a resource in `namespace` gives.
    pub fn new(bootstrap_servers: &str, namespace: &str) -> Address {
        let known = bootstrap_servers.split(',').filter(|address| !address.contains("${"));
        Address(known.filter_map(|address| normalize(&address.trim().to_lowercase(), namespace)).collect())
    }

    /// Returns the namespace and the name of the Kafka resource to whose Service an address leads.
    pub(crate) fn kafka(&self) -> Option<(String, String)> {
        let (namespace, name) = self.0.iter().find_map(|address| address.strip_prefix("Kafka ")?.split_once('/'))?;
        (names::is_valid(namespace) && names::is_valid(name)).then(|| (namespace.to_owned(), name.to_owned()))
    }

    /// Returns whether the two lists have an address in common.
    pub fn is_same_cluster(&self, other: &Address) -> bool {
        !self.0.is_disjoint(&other.0)
    }
}

fn normalize(address: &str, namespace: &str) -> Option<String> {
    let (host, port) = address.rsplit_once(':')?;
    let host = host.rsplit("://").next()?.trim_end_matches('.');
    let (service, namespace) = match host.split('.').collect::<Vec<_>>()[..] {
        ["localhost"] => return Some(format!("127.0.0.1:{port}")),
        [service] if !service.starts_with('[') => (service, namespace),
        [service, namespace] | [service, namespace, "svc", ..] => (service, namespace),
        _ => return Some(format!("{host}:{port}")),
    };
    Some(match SERVICES.iter().find_map(|suffix| service.strip_suffix(suffix)) {
        Some(kafka) => format!("Kafka {namespace}/{kafka}"),
        None => format!("{service}.{namespace}:{port}"),
    })
}
