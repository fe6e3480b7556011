//! The machine of the leading operator freezes, with its kubelet and its broker.

use anyhow::{Context, Result, ensure};
use ottla_harness::cache;
use ottla_test_end_to_end::kubernetes::{OPERATOR_NAMESPACE, kubernetes};
use ottla_test_end_to_end::load::pods;
use ottla_test_end_to_end::namespace::process_of;
use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};
use serde_json::Value;

use crate::site::{KAFKA, Site};

/// A process that stands still until this is dropped.
struct Frozen(std::os::fd::OwnedFd);

pub(crate) fn freeze(site: &mut Site) -> Result<()> {
    let read = |object: &str| kubernetes().reader().get(OPERATOR_NAMESPACE, object);
    let lease = read("lease/ottla-cluster-operator")?;
    let leader = read(&format!("pod/{}", lease["spec"]["holderIdentity"].as_str().context("no operator leads")?))?;
    let machine = leader["spec"]["nodeName"].as_str().context("the leader has no machine")?;
    let broker = pods(&site.namespace).into_values().find(|pod| pod["spec"]["nodeName"] == machine);
    let processes = [kubelet_of(machine)?, process_of(&leader), broker.as_ref().and_then(process_of)];
    let frozen = processes.into_iter().map(Frozen::new).collect::<Result<Vec<_>>>()?;

    site.await_status("the other operator reports replicas that are out of sync", |status| {
        Some(0) < status["underReplicatedPartitions"].as_i64()
    })?;
    let message = site.await_reason(KAFKA, "False", "MachineLost", machine)?;
    site.await_event("MachineLost", machine)?;
    site.await_line("status", &[machine, "unreachable"])?;
    site.await_line("topics", &["my-topic"])?;
    site.load.await_progress()?;

    ensure!(message.contains("Bring that machine back"), "{message}");
    drop(frozen);
    site.await_end_of("MachineLost")
}

/// Returns the id that `cargo xtask kubernetes up` has recorded for a machine's kubelet.
fn kubelet_of(machine: &str) -> Result<Option<i32>> {
    let file = cache::folder("kubernetes")?.join(format!("run/processes/{}.json", machine.replace("node", "kubelet")));
    let record: Value = serde_json::from_slice(&std::fs::read(&file).with_context(|| file.display().to_string())?)?;
    Ok(record["pid"].as_i64().and_then(|pid| pid.try_into().ok()))
}

impl Frozen {
    fn new(pid: Option<i32>) -> Result<Frozen> {
        let pid = pid.and_then(Pid::from_raw).context("the machine must run a kubelet, an operator and a broker")?;
        let process = pidfd_open(pid, PidfdFlags::empty())?;
        pidfd_send_signal(&process, Signal::STOP)?;
        Ok(Frozen(process))
    }
}

impl Drop for Frozen {
    fn drop(&mut self) {
        // It fails only if the process is gone.
        let _ = pidfd_send_signal(&self.0, Signal::CONT);
    }
}
