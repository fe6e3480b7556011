//! The exchange between the status of a Kafka and its automatic rebalances.

use ottla_model::time::text_of;
use ottla_model::view::{Condition, Status};
use serde_json::{Value, json};

use super::{RESTARTING, names_pod};
use crate::plan::Wait;
use crate::rules::Pass;
use crate::rules::roll::RestartReason;
use crate::upkeep::{STATUS_KEY, Upkeep, entry};

/// Adds `autoRebalance` to a cluster's new status, and the restart that is running or waiting to `upkeep`.
pub(crate) fn with_upkeep(pass: &Pass<'_>, mut status: Value, mut upkeep: Upkeep, waits: &[Wait]) -> (Value, Upkeep) {
    let Pass { world, now, .. } = *pass;
    upkeep.awaited_partition = waits
        .iter()
        .find_map(|wait| if let Wait::InSync(_, partition) = wait { Some(partition.clone()) } else { None });
    let restart = Status::of(&status).condition(RESTARTING);
    let restart = restart.filter(|condition| condition.reason() != RestartReason::VolumeLost.name());
    let message = restart.and_then(Condition::message);
    upkeep.is_rolling = restart.is_some() || waits.iter().any(|wait| matches!(wait, Wait::Settling(..)));
    let restarting = upkeep.brokers.iter().filter(|(_, broker)| names_pod(message, Some(&broker.pod)));
    upkeep.restarting = restarting.map(|(id, _)| *id).collect();
    upkeep.has_been_ready = Status::of(&status).has_been_ready();
    let before = status.as_object_mut().and_then(|status| status.remove("autoRebalance"));
    if !upkeep.modes.is_empty() {
        let idle = || json!({"state": "Idle", "lastTransitionTime": text_of(now)});
        status["autoRebalance"] = entry(&upkeep, STATUS_KEY, world).or(before).unwrap_or_else(idle);
    }
    (status, upkeep)
}
