//! Heals a cluster whose resource is refused, by its [last accepted](crate::accepted) spec. A mistake in a manifest
//! must not cost a cluster its repairs.
//!
//! Brokers that a scale-down has cordoned are still emptied. No node is removed, because the refused spec may want it
//! back.

use ottla_crds::kafka::KafkaStatus;
use ottla_crds::{Part, Status};
use ottla_model::finding::{Findings, Reason};

use super::is_deployed;
use crate::cruise_control::Balancing;
use crate::plan::Plan;
use crate::rules::{Pass, Steps, absences, capacities, lost_disks, reconfigure, removal};
use crate::upkeep::Upkeep;
use crate::{accepted, status};

/// The facts and steps for healing a refused cluster.
pub(super) struct Healing {
    upkeep: Upkeep,
    balancing: Balancing,
    replacing: Steps,
}

/// Decides how to heal a refused cluster. Returns `None` if no accepted spec is known, if that is refused too, or if
/// someone else may manage the nodes.
pub(super) fn decide(pass: &Pass<'_>, findings: &mut Findings) -> Option<Healing> {
    let is_contested = findings.refusals.iter().any(|refusal| refusal.reason == Reason::ForeignObject);
    if is_contested || !is_deployed(pass) {
        return None;
    }
    let (accepted, spec, mut found) = accepted::revalidate(pass).filter(|(_, _, found)| found.refusals.is_empty())?;
    // These rules delete claims, so they must not see the rejected resource.
    let pass = &Pass { kafka: &accepted, ..*pass };
    let (nodes, _) = removal::decide(pass, &spec, &mut found);
    let (upkeep, _) = absences::decide(pass, &spec, &nodes, &mut found);
    let balancing = capacities::decide(pass, &spec, &nodes, &mut found);
    let (mut upkeep, replacing) = lost_disks::decide(pass, &spec, &nodes, upkeep, &mut found);
    // The record may be older than a pool, whose brokers would then seem to be leaving.
    upkeep.draining.retain(|id| {
        let pod = upkeep.brokers.get(id).and_then(|broker| pass.world.pod(&broker.pod));
        pod.and_then(reconfigure::is_cordoned) == Some(true)
    });
    findings.warnings.retain(|warning| warning.reason != Reason::Healing);
    findings.warnings.extend(found.warnings.into_iter().filter(|warning| warning.reason == Reason::Healing));
    Some(Healing { upkeep, balancing, replacing })
}

impl Healing {
    /// Adds the facts for the balancer, and the replacement of a lost volume.
    pub(super) fn add_to(self, plan: &mut Plan, pass: &Pass<'_>) {
        plan.append(self.replacing.unless_restarting(&plan.actions));
        let (status, upkeep) = status::with_upkeep(pass, KafkaStatus::decode(&plan.status), self.upkeep, &plan.waits);
        plan.status = status.encode_over(&plan.status);
        plan.upkeep = Some(upkeep);
        plan.balancing = self.balancing;
    }
}
