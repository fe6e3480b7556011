//! How the operator connects to the brokers of a cluster: an address and the certificates for mutual TLS.

use core::fmt;
use std::sync::Arc;

use ottla_model::names;

use crate::platform;
use crate::question::Inquiry;
use crate::rules::certificates::stored;
use crate::world::World;

/// The address and credentials for a connection to brokers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Access {
    /// A comma-separated list of `host:port`.
    pub address: String,
    /// The TLS credentials. A cluster's access has none while the operator's Secret is missing.
    pub credentials: Option<Arc<Credentials>>,
    /// Whether the listener needs no credentials. Those of a cluster always do.
    pub is_plaintext: bool,
}

/// The operator's certificates, in PEM format.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Credentials {
    /// The CA certificates that the operator trusts.
    pub authorities: Vec<u8>,
    /// The operator's own certificate with its private key.
    pub identity: Vec<u8>,
}

impl Access {
    /// Returns the access to the brokers of a cluster. `world` must be complete, because no questions are asked.
    pub fn within(world: &World, cluster: &str, namespace: &str) -> Access {
        to_cluster(cluster, namespace, &Inquiry::new(world))
    }

    /// Returns where a plan asks for the health of a cluster, if a broker is up. `world` must be complete.
    pub fn for_health(world: &World, cluster: &str, namespace: &str) -> Option<Access> {
        to_ready_brokers(cluster, namespace, &Inquiry::new(world))
    }

    /// Returns the access to a plaintext listener.
    pub fn plaintext(address: impl Into<String>) -> Access {
        Access { address: address.into(), credentials: None, is_plaintext: true }
    }
}

/// Returns the access to any ready broker of a cluster.
pub(crate) fn to_cluster(cluster: &str, namespace: &str, inquiry: &Inquiry<'_>) -> Access {
    let address = match inquiry.world.platform.machine() {
        None => format!("{}.{namespace}.svc:{}", names::bootstrap_service(cluster), names::REPLICATION_PORT),
        Some(_) => brokers(cluster, inquiry.world),
    };
    Access { address, credentials: credentials(cluster, inquiry).map(Arc::new), is_plaintext: false }
}

/// Returns the addresses of the brokers on one machine, ready brokers first.
fn brokers(cluster: &str, world: &World) -> String {
    let pods = world.pods_of(cluster).filter(|(_, pod)| pod.is_broker());
    let mut pods: Vec<(bool, &str)> = pods.map(|(name, pod)| (!pod.is_ready(), name)).collect();
    pods.sort_unstable();
    let address = |(_, pod): (bool, &str)| {
        format!("{}:{}", platform::LOOPBACK, world.platform.port(pod, names::REPLICATION_PORT))
    };
    pods.into_iter().map(address).collect::<Vec<_>>().join(",")
}

/// Returns the access to two brokers that are up, or `None` if none is. If one freezes, the other answers. Their Service would
/// keep choosing the frozen one until Kubernetes notices. The first and the last are least likely to share a pool or a zone.
pub(crate) fn to_ready_brokers(cluster: &str, namespace: &str, inquiry: &Inquiry<'_>) -> Option<Access> {
    let mut pods = inquiry.world.pods_of(cluster).filter(|(_, pod)| pod.is_broker() && pod.is_up());
    let each = pods.next().into_iter().chain(pods.last()).map(|(pod, _)| to_node(cluster, namespace, pod, inquiry));
    each.reduce(|first, second| Access { address: format!("{first},{second}"), ..first })
}

/// Returns the access to the broker of one pod, ready or not.
pub(crate) fn to_node(cluster: &str, namespace: &str, pod: &str, inquiry: &Inquiry<'_>) -> Access {
    to_port(cluster, namespace, pod, names::REPLICATION_PORT, inquiry)
}

/// Returns the access to the controllers in these pods, or `None` if there are none.
pub(crate) fn to_controllers<'a>(
    cluster: &str,
    namespace: &str,
    pods: impl Iterator<Item = &'a str>,
    inquiry: &Inquiry<'_>,
) -> Option<Access> {
    let each = pods.map(|pod| to_port(cluster, namespace, pod, names::CONTROL_PLANE_PORT, inquiry));
    each.reduce(|all, one| Access { address: format!("{all},{one}"), ..all })
}

/// Returns the access to one of a pod's inter-node listeners.
pub(crate) fn to_port(cluster: &str, namespace: &str, pod: &str, port: u16, inquiry: &Inquiry<'_>) -> Access {
    let platform = &inquiry.world.platform;
    let address = format!("{}:{}", platform.host(cluster, namespace, pod), platform.port(pod, port));
    Access { address, credentials: credentials(cluster, inquiry).map(Arc::new), is_plaintext: false }
}

/// Returns the stored credentials. Brokers do not yet trust those that the plan is about to write.
fn credentials(cluster: &str, inquiry: &Inquiry<'_>) -> Option<Credentials> {
    let own = stored(inquiry, &names::operator_certificates(cluster))?.ok()?;
    let entry = |name: &str| own.data.get(name).cloned();
    let [certificate, key] = ["crt", "key"].map(|kind| entry(&format!("{}.{kind}", names::OPERATOR_IDENTITY)));
    // Strimzi's Secret has no truststore.
    let authorities = entry(names::TRUSTSTORE).or_else(|| {
        let [_, authority] = names::authority(cluster, ottla_pki::Role::Cluster);
        certificate.as_ref().and_then(|_| stored(inquiry, &authority))?.ok()?.data.remove(names::TRUSTSTORE)
    });
    Some(Credentials { authorities: authorities?, identity: [certificate?, key?].concat() })
}

impl fmt::Debug for Credentials {
    /// Hides the contents, which include a private key.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Credentials(..)")
    }
}

impl fmt::Display for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.address)
    }
}
