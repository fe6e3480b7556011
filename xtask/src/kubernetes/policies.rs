//! Enforces NetworkPolicies, in the variant `policies`.
//!
//! One rule queues the first packet of each connection between pods, and one controller judges them for all nodes. The
//! rule uses iptables, because some kernels lack the queue of nftables. Connections from the machine itself always pass,
//! as those from a pod's own node do in any Kubernetes.

use std::process::Command;

use anyhow::{Context, Result};

use super::control_plane::flag;
use super::layout::Layout;
use super::processes::{Process, Processes};
use super::programs::{self, NETWORK_POLICIES};
use crate::program;

/// The number of the netfilter queue. kind and the controller's own program use 100 and up.
const QUEUE: &str = "244";

/// Starts the controller, and sends it the packets.
pub fn enforce(layout: &Layout, processes: &Processes) -> Result<()> {
    programs::ensure(&[&NETWORK_POLICIES])?;
    let arguments = vec![flag("kubeconfig", layout.kubeconfig("admin").display()), flag("queue", QUEUE)];
    let mut process = Process::new("network-policies", NETWORK_POLICIES.program("network-policies")?, arguments);
    // An invalid socket keeps it from the machine's container runtime. With its own switch for that, it would crash at
    // the first unknown address.
    process.environment.push(("NRI_PLUGIN_SOCKET".to_owned(), "none".to_owned()));
    processes.ensure(&process)?;
    rule(layout, "--check").or_else(|_| rule(layout, "--insert")).context("queue the connections between pods")
}

/// Removes the rule, if the cluster has one.
pub fn remove(layout: &Layout) -> Result<()> {
    if rule(layout, "--check").is_ok() { rule(layout, "--delete") } else { Ok(()) }
}

fn rule(layout: &Layout, verb: &str) -> Result<()> {
    let mut command = Command::new(if layout.variant.ipv6 { "ip6tables" } else { "iptables" });
    command.args(["--wait", verb, "FORWARD", "--source", layout.pods(), "--destination", layout.pods()]);
    program::run(command.args(["--match", "conntrack", "--ctstate", "NEW", "--jump", "NFQUEUE", "--queue-num", QUEUE]))
}
