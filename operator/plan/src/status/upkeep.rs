//! The exchange between the status of a Kafka and its automatic rebalances.

use ottla_crds::kafka::{AutoRebalanceState, AutoRebalanceStatus, KafkaStatus};
use ottla_crds::{Condition, Status};
use ottla_model::time::text_of;

use super::{RESTARTING, names_pod};
use crate::plan::Wait;
use crate::rules::Pass;
use crate::rules::roll::RestartReason;
use crate::upkeep::{STATUS_KEY, Upkeep, entry};

/// Adds `autoRebalance` to a cluster's new status, and the restart that is running or waiting to `upkeep`.
pub(crate) fn with_upkeep(
    pass: &Pass<'_>,
    mut status: KafkaStatus,
    mut upkeep: Upkeep,
    waits: &[Wait],
) -> (KafkaStatus, Upkeep) {
    let Pass { world, now, .. } = *pass;
    upkeep.awaited_partition = waits
        .iter()
        .find_map(|wait| if let Wait::InSync(_, partition) = wait { Some(partition.clone()) } else { None });
    let restart = status.condition(RESTARTING);
    let restart = restart.filter(|condition| condition.reason() != RestartReason::VolumeLost.name());
    let message = restart.and_then(Condition::message);
    upkeep.is_rolling = restart.is_some() || waits.iter().any(|wait| matches!(wait, Wait::Settling(..)));
    let restarting = upkeep.brokers.iter().filter(|(_, broker)| names_pod(message, Some(&broker.pod)));
    upkeep.restarting = restarting.map(|(id, _)| *id).collect();
    upkeep.has_been_ready = status.has_been_ready();
    let before = status.auto_rebalance.take();
    if !upkeep.modes.is_empty() {
        let idle = || AutoRebalanceStatus {
            state: Some(AutoRebalanceState::Idle),
            last_transition_time: Some(text_of(now)),
            modes: None,
        };
        let reported = entry(&upkeep, STATUS_KEY, world).and_then(|json| serde_json::from_value(json).ok());
        status.auto_rebalance = Some(reported.or(before).unwrap_or_else(idle));
    }
    (status, upkeep)
}
