//! Where nodes run, which determines the addresses and paths in their configuration. A pod has its own address and
//! volumes; processes on one machine share its ports and disk.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};

use ottla_model::names;

use crate::model::Spec;

/// The mount path of a pool's certificates. The whole Secret is mounted, because `subPath` mounts are never updated.
pub(crate) const CERTIFICATES_PATH: &str = "/etc/ottla-certificates";
/// The mount path of the data volumes.
pub(crate) const DATA_PATH: &str = "/var/lib/kafka";

/// Where nodes run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Platform {
    /// In pods.
    #[default]
    Kubernetes,
    /// As processes of one machine.
    Machine(Machine),
}

/// The address at which nodes on one machine reach each other. It must not change, because controllers persist their
/// peers' addresses.
pub const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// A machine that runs nodes as processes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Machine {
    /// The address for clients.
    pub host: IpAddr,
    /// The directory for all files of the nodes.
    pub folder: String,
    /// The machine port that replaces each port that a node would have in a pod.
    pub ports: BTreeMap<Socket, u16>,
}

/// A port of a node, as it would be in a pod.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Socket {
    /// The name of the node's pod.
    pub pod: String,
    /// The port.
    pub port: u16,
}

impl Socket {
    /// Returns whether other controllers persist this port, so that it must never change.
    pub fn is_remembered(&self) -> bool {
        self.port == names::CONTROL_PLANE_PORT
    }

    /// Returns whether only other nodes connect to this port.
    pub fn is_internal(&self) -> bool {
        self.port == names::CONTROL_PLANE_PORT || self.port == names::REPLICATION_PORT
    }
}

impl Machine {
    /// Returns whether other machines can reach the nodes.
    pub fn is_exposed(&self) -> bool {
        !self.host.is_loopback()
    }
}

impl Platform {
    /// Returns the machine, or `None` on Kubernetes.
    pub fn machine(&self) -> Option<&Machine> {
        match self {
            Platform::Kubernetes => None,
            Platform::Machine(machine) => Some(machine),
        }
    }

    /// Returns the host by which other nodes reach a node.
    pub(crate) fn host(&self, cluster: &str, namespace: &str, pod: &str) -> String {
        match self {
            Platform::Kubernetes => format!("{pod}.{}.{namespace}.svc", names::brokers_service(cluster)),
            Platform::Machine(_) => LOOPBACK.to_string(),
        }
    }

    /// Returns the port of a node. Until a machine has assigned one, this is the pod's port, and the plan is
    /// provisional.
    pub fn port(&self, pod: &str, port: u16) -> u16 {
        let socket = Socket { pod: pod.to_owned(), port };
        self.machine().and_then(|machine| machine.ports.get(&socket)).copied().unwrap_or(port)
    }

    /// Returns the bind addresses of inter-node listeners and of client listeners.
    pub(crate) fn bind(&self) -> [String; 2] {
        match self {
            Platform::Kubernetes => ["0.0.0.0", "0.0.0.0"].map(str::to_owned),
            Platform::Machine(machine) => [LOOPBACK, machine.host].map(as_host),
        }
    }

    /// Returns the directory of a volume.
    pub(crate) fn volume(&self, pod: &str, volume: Option<i64>) -> String {
        let volume = names::volume(volume);
        match self {
            Platform::Kubernetes => format!("{DATA_PATH}/{volume}"),
            Platform::Machine(machine) => format!("{}/volumes/{}", machine.folder, names::claim(&volume, pod)),
        }
    }

    /// Returns the log directory of a node on a volume.
    pub(crate) fn log_directory(&self, pod: &str, volume: Option<i64>, node: &str) -> String {
        format!("{}/kafka-log{node}", self.volume(pod, volume))
    }

    /// Returns the directory with the key and certificates of a node.
    pub(crate) fn certificates(&self, pod: &str) -> String {
        match self {
            Platform::Kubernetes => CERTIFICATES_PATH.to_owned(),
            Platform::Machine(machine) => format!("{}/nodes/{pod}/certificates", machine.folder),
        }
    }
}

/// Formats an address for use in `host:port`, with brackets around IPv6.
pub(crate) fn as_host(address: IpAddr) -> String {
    match address {
        IpAddr::V4(address) => address.to_string(),
        IpAddr::V6(address) => format!("[{address}]"),
    }
}

/// Formats a host name or address for use in `host:port`.
pub(crate) fn host_text(host: &str) -> String {
    host.parse().map_or_else(|_| host.to_owned(), as_host)
}

/// Returns the ports of a cluster's nodes that the machine has not assigned yet.
pub(crate) fn missing_ports(spec: &Spec) -> BTreeSet<Socket> {
    let Some(machine) = spec.platform.machine() else { return BTreeSet::new() };
    let mut sockets = BTreeSet::new();
    for pool in &spec.draft.pools {
        let mut ports = vec![names::METRICS_PORT];
        if pool.is_controller {
            ports.push(names::CONTROL_PLANE_PORT);
        }
        if pool.may_serve_clients() {
            ports.push(names::REPLICATION_PORT);
            ports.extend(spec.draft.listeners.iter().map(|listener| listener.port));
        }
        let of_node =
            |pod: &String| ports.iter().map(|port| Socket { pod: pod.clone(), port: *port }).collect::<Vec<_>>();
        sockets.extend(pool.nodes.iter().flat_map(|node| of_node(&node.pod)));
    }
    sockets.retain(|socket| !machine.ports.contains_key(socket));
    sockets
}
