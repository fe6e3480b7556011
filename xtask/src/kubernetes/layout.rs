//! The paths and addresses of a local Kubernetes. Nothing here changes the machine.
//!
//! Two clusters may run at once: a full one, whose nodes have their own bridges, and a control plane on loopback for
//! tests that only need an API server. Each writes only to its run directory. Its bridges and cgroups have the prefix
//! `ottla-`, so that `down` can remove exactly those.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use anyhow::Result;
use ottla_harness::cache;

use super::state::State;
use super::variant::Variant;

/// Node numbers are the third byte of an address, and one machine has memory for few: 140 MB each.
pub const NODES_MAX: u8 = 20;

/// Which of the two clusters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// Control plane, nodes, DNS, volumes.
    Whole,
    /// etcd and API server.
    ControlPlane,
}

/// A cluster's paths and addresses.
#[derive(Clone, Debug)]
pub struct Layout {
    /// Which of the two this is.
    pub shape: Shape,
    /// Its version and its network.
    pub variant: Variant,
    /// The directory that taking the cluster down removes.
    pub run: PathBuf,
}

impl Layout {
    /// Returns the layout of the existing cluster of this shape, or of the usual one if none exists.
    pub fn new(shape: Shape) -> Result<Self> {
        let usual = Self::of(shape, Variant::default())?;
        Ok(Self { variant: State::read(&usual).map_or(usual.variant, |state| state.variant), ..usual })
    }

    /// Returns the layout of a variant. A control plane alone has no network, so only its version varies.
    pub fn of(shape: Shape, variant: Variant) -> Result<Self> {
        let (name, variant) = match shape {
            Shape::Whole => ("run", variant),
            Shape::ControlPlane => {
                ("run-control-plane", Variant { ipv6: false, slow: false, policies: false, ..variant })
            }
        };
        Ok(Self { shape, variant, run: cache::folder("kubernetes")?.join(name) })
    }

    /// The address of the API server. The whole cluster's is on the first node's bridge, where pods reach it.
    pub fn api_address(&self) -> SocketAddr {
        match self.shape {
            Shape::Whole => (self.node_address(1), 6443).into(),
            Shape::ControlPlane => (Ipv4Addr::LOCALHOST, 26443).into(),
        }
    }

    /// The addresses of Services.
    pub fn services(&self) -> &'static str {
        if self.variant.ipv6 { "fd00:10:96::/112" } else { "10.96.0.0/16" }
    }

    /// The first address of Services: the API server as pods see it.
    pub fn api_service(&self) -> &'static str {
        if self.variant.ipv6 { "fd00:10:96::1" } else { "10.96.0.1" }
    }

    /// The addresses of all nodes and pods.
    pub fn pods(&self) -> &'static str {
        if self.variant.ipv6 { "fd00:10:244::/48" } else { "10.244.0.0/16" }
    }

    /// The addresses of node N and its pods.
    pub fn subnet(&self, node: u8) -> String {
        if self.variant.ipv6 { format!("fd00:10:244:{node:x}::/64") } else { format!("10.244.{node}.0/24") }
    }

    /// The address of node N, which is also that of its bridge.
    pub fn node_address(&self, node: u8) -> IpAddr {
        if self.variant.ipv6 {
            [0xfd00, 0x10, 0x244, node.into(), 0, 0, 0, 1].into()
        } else {
            [10, 244, node, 1].into()
        }
    }

    /// The address of the cluster's DNS.
    pub fn dns_address(&self) -> IpAddr {
        self.node_address(1)
    }

    /// etcd's ports on loopback, for clients and for peers. Not 2379: Debian's own etcd service has that one.
    pub fn etcd_ports(&self) -> (u16, u16) {
        match self.shape {
            Shape::Whole => (12379, 12380),
            Shape::ControlPlane => (12381, 12382),
        }
    }

    /// Returns the folder of certificates, keys and kubeconfig files.
    pub fn certificates(&self) -> PathBuf {
        self.run.join("certificates")
    }

    /// The kubeconfig of a user, such as `admin`.
    pub fn kubeconfig(&self, user: &str) -> PathBuf {
        self.certificates().join(format!("{user}.kubeconfig"))
    }

    /// Returns a node's directory.
    pub fn node(&self, node: u8) -> PathBuf {
        self.run.join(node_name(node))
    }

    /// The socket of node N's containerd.
    pub fn containerd_socket(&self, node: u8) -> PathBuf {
        self.node(node).join("containerd.sock")
    }
}

/// Returns a node's name.
pub fn node_name(node: u8) -> String {
    format!("node{node}")
}

/// The bridge of node N. Linux allows 15 characters.
pub fn bridge(node: u8) -> String {
    format!("ottla-cni{node}")
}

/// The cgroup under which node N's kubelet keeps its pods. Each needs its own, or one kubelet kills the others' pods.
pub fn cgroup(node: u8) -> String {
    format!("ottla-{}", node_name(node))
}
