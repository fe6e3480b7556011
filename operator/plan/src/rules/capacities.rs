//! Completes the settings for rebalances with the capacities and directories of the pools.

use ottla_model::finding::{Findings, Reason, Subject};

use crate::cruise_control::{Balancing, SKEW_KEY, config_map, cpu_micros};
use crate::model::{Nodes, Pool, Spec};
use crate::rules::Pass;

/// Returns the settings with the capacities and directories of a cluster's brokers, and repeats the warning about
/// uneven load.
pub(crate) fn decide(pass: &Pass<'_>, spec: &Spec, nodes: &Nodes, findings: &mut Findings) -> Balancing {
    let mut balancing = spec.draft.balancing.clone();
    for pool in nodes.pools.iter().filter(|pool| pool.is_broker) {
        let common = balancing.common_capacity;
        for node in &pool.nodes {
            let capacity = balancing.capacities.entry(node.id).or_default();
            capacity.bytes_in = capacity.bytes_in.or(common.bytes_in);
            capacity.bytes_out = capacity.bytes_out.or(common.bytes_out);
            capacity.cpu_micros = capacity.cpu_micros.or(common.cpu_micros).or_else(|| cpu_of(pool));
            for id in pool.storage.volumes.iter().filter_map(|volume| volume.id) {
                let path = spec.platform.log_directory(&node.pod, Some(id), &node.id.to_string());
                balancing.directories.insert((node.id, id), path);
            }
        }
    }
    let stored = pass.world.config_map(&config_map(&spec.name));
    let stored = stored.filter(|stored| stored.is_owned_by(&spec.owner.uid));
    if let Some(message) = stored.and_then(|stored| stored.entry(SKEW_KEY)) {
        findings.warn(&Subject::Kafka, Reason::UnevenLoad, message.to_owned());
    }
    balancing
}

/// Returns the CPU capacity of a pool's nodes: as in Strimzi, the request, or else the limit.
fn cpu_of(pool: &Pool) -> Option<u64> {
    let resources = pool.resources.as_ref()?;
    let cpu = [&resources.requests, &resources.limits].into_iter().flatten().find_map(|all| all.get("cpu"))?;
    cpu_micros(&cpu.0)
}
