//! Heals a cluster whose resource is refused, by its [last accepted](crate::accepted) spec. A mistake in a manifest must
//! not cost a cluster its repairs.
//!
//! Brokers that a scale-down has cordoned are still emptied. No node is removed, because the refused spec may want it
//! back.

use ottla_crds::Kafka;
use ottla_model::finding::{Findings, Reason};
use ottla_vocabulary::Timestamp;

use crate::model::Cluster;
use crate::plan::Plan;
use crate::question::Inquiry;
use crate::rules::lost_disks::{self, Replacement};
use crate::rules::{absences, reconfigure, removal};
use crate::settings::Settings;
use crate::upkeep;
use crate::world::World;
use crate::{accepted, cruise_control, suspended, validate};

/// The facts and steps for healing a refused cluster.
pub(crate) struct RefusedHealing {
    cluster: Cluster,
    replacement: Replacement,
}

/// Decides how to heal a refused cluster. Returns `None` if no accepted spec is known, if that is refused too, or if
/// someone else may manage the nodes.
pub(crate) fn decide(
    kafka: &Kafka,
    inquiry: &Inquiry<'_>,
    settings: &Settings,
    now: Timestamp,
    findings: &mut Findings,
) -> Option<RefusedHealing> {
    let world = inquiry.world;
    let is_contested = findings.refusals.iter().any(|refusal| refusal.reason == Reason::ForeignObject);
    if is_contested || !suspended::is_deployed(kafka, inquiry) {
        return None;
    }
    let (accepted, pools) = accepted::recall(kafka, inquiry)?;
    let (cluster, mut found) = validate::validate(&accepted, &Vec::from_iter(&pools), world, settings);
    let mut cluster = cluster.filter(|_| found.refusals.is_empty())?;
    removal::decide(&accepted, &mut cluster, inquiry, now, &mut found);
    upkeep::observe(&mut cluster, world, &mut found);
    absences::observe(&mut cluster, world, now, &mut found);
    cruise_control::observe(&mut cluster, world, &mut found);
    let replacement = lost_disks::decide(&mut cluster, inquiry, now, &mut found);
    // The record may be older than a pool, whose brokers would then seem to be leaving.
    let upkeep = &mut cluster.upkeep;
    upkeep.draining.retain(|id| {
        let pod = upkeep.brokers.get(id).and_then(|broker| world.pod(&broker.pod));
        pod.and_then(reconfigure::is_cordoned) == Some(true)
    });
    findings.warnings.retain(|warning| warning.reason != Reason::Healing);
    findings.warnings.extend(found.warnings.into_iter().filter(|warning| warning.reason == Reason::Healing));
    Some(RefusedHealing { cluster, replacement })
}

impl RefusedHealing {
    /// Adds the facts for the balancer, and the replacement of a lost volume.
    pub(crate) fn add_to(self, plan: &mut Plan, world: &World, now: Timestamp) {
        self.replacement.add_to(plan);
        plan.upkeep = Some(upkeep::conclude(self.cluster.upkeep, &mut plan.status, &plan.waits, world, now));
        plan.balancing = self.cluster.balancing;
    }
}
