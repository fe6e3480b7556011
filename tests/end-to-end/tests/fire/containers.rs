//! Reaches into a pod from the machine: signals for its process, and packet filters in its network namespace.

use std::fs::File;
use std::os::fd::{AsRawFd, OwnedFd};
use std::process::Command;

use anyhow::{Context, Result};
use ottla_test_end_to_end::kubernetes::{OPERATOR_NAMESPACE, feed, kubernetes, run};
use ottla_test_end_to_end::namespace::{CLUSTER, process_of};
use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};
use serde_json::Value;

use crate::await_none;
use crate::system::System;

/// The number of nodes that have both roles.
pub(crate) const NODES: u8 = 3;

/// A pod that faults can hit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    Node(u8),
    Operator,
    Mirror,
    /// The only node of the mirror's target.
    Standby,
}

/// A running container. Its handles stay valid, and reach nothing else, after it has ended.
#[derive(Debug)]
pub(crate) struct Container {
    pod: Value,
    process: OwnedFd,
    network: File,
}

pub(crate) fn node_name(node: u8) -> String {
    format!("{CLUSTER}-dual-role-{node}")
}

impl Target {
    pub(crate) fn pods(self, system: &System) -> Result<Vec<Value>> {
        let name = match self {
            Target::Operator => {
                return kubernetes().reader().list(OPERATOR_NAMESPACE, "pods", "strimzi.io/kind=cluster-operator");
            }
            Target::Node(node) => node_name(node),
            Target::Mirror => "my-mirrormaker2-0".to_owned(),
            Target::Standby => "standby-standby-0".to_owned(),
        };
        Ok(vec![system.namespace.get(&format!("pod/{name}"))?])
    }
}

impl Container {
    pub(crate) fn await_running(target: Target, system: &System) -> Result<Container> {
        let mut found = None;
        await_none(|| {
            found = target.pods(system)?.into_iter().find_map(Container::of);
            Ok(found.is_none().then(|| format!("{target:?} does not run")))
        })?;
        found.context("it was found")
    }

    pub(crate) fn of(pod: Value) -> Option<Container> {
        let pid = process_of(&pod)?;
        let process = pidfd_open(Pid::from_raw(pid)?, PidfdFlags::empty()).ok()?;
        let network = File::open(format!("/proc/{pid}/ns/net")).ok()?;
        // Another process may have taken the id meanwhile.
        (process_of(&pod) == Some(pid)).then_some(Container { pod, process, network })
    }

    pub(crate) fn signal(&self, signal: Signal) -> Result<()> {
        match pidfd_send_signal(&self.process, signal) {
            Err(Errno::SRCH) => Ok(()),
            sent => sent.context("send a signal"),
        }
    }

    pub(crate) fn delete_pod(&self, options: &[&str]) -> Result<()> {
        let [namespace, name] = ["namespace", "name"].map(|field| self.pod["metadata"][field].as_str().unwrap());
        let mut kubectl = kubernetes().command("kubectl");
        kubectl.args(["--namespace", namespace, "delete", "pod", name, "--wait=false", "--ignore-not-found"]);
        run(kubectl.args(options)).map(drop)
    }

    /// Adds a table of nftables with a rule for incoming packets and one for outgoing ones.
    pub(crate) fn filter(&self, table: &str, incoming: &str, outgoing: &str) -> Result<()> {
        let chain = |hook, rule| format!("chain {hook} {{\ntype filter hook {hook} priority 0\n{rule}\n}}\n");
        self.nft(&format!("table inet {table} {{\n{}{}}}\n", chain("input", incoming), chain("output", outgoing)))
    }

    pub(crate) fn remove_filter(&self, table: &str) -> Result<()> {
        self.nft(&format!("delete table inet {table}\n"))
    }

    fn nft(&self, script: &str) -> Result<()> {
        let network = format!("--net=/proc/{}/fd/{}", std::process::id(), self.network.as_raw_fd());
        feed(Command::new("nsenter").args([&network, "nft", "--file", "-"]), script).map(drop)
    }
}
