//! Assesses the balance of a cluster for the metrics, and decides when its Kafka resource warns about uneven load.
//!
//! The warning appears only after a grace period, and only if a rebalance would help. So it changes rarely, and never
//! asks for something that cannot be done.

use ottla_balance::{Skew, World, plan};
use ottla_model::names;
use ottla_plan::cruise_control::SKEW_REASON;

use crate::pass::{Event, Inputs, Pass};
use crate::{Cluster, Memory, figures};

/// Updates the gauges of the balance and the warning, at most once per interval.
pub(crate) fn assess(inputs: &Inputs<'_>, memory: &mut Memory, pass: &mut Pass) {
    let (cluster, now_ms) = (inputs.cluster, inputs.now.0);
    let (Some(upkeep), Ok(observed)) = (&cluster.upkeep, &inputs.observed) else {
        (memory.gauges.balance, memory.assessed_ms) = (None, None);
        return;
    };
    let is_recent = memory.assessed_ms.is_some_and(|last| (now_ms - last).abs() < upkeep.interval_ms / 2);
    if is_recent || !observed.signals.silent.is_empty() {
        return;
    }
    memory.assessed_ms = Some(now_ms);
    let (world, goals, limits) = (observed.world, cluster.balancing.default_goals, cluster.balancing.limits);
    let assessment = ottla_balance::assess(world, goals, &limits);
    let ratios = assessment.peaks.iter().map(|peak| (peak.dimension.name(), f64::from(peak.percent) / 100.0)).collect();
    let (score, is_skewed) = (assessment.score, assessment.is_skewed());
    memory.gauges.balance = Some(figures::Balance { score, is_skewed, ratios });

    let is_changing = memory.has_job() || upkeep.is_rolling || world.brokers.iter().any(|broker| broker.is_fenced);
    let warning = match assessment.skews.first() {
        Some(_) if is_changing => return,
        Some(_) if now_ms - *memory.skewed_since_ms.get_or_insert(now_ms) < upkeep.graces.imbalance_ms => return,
        Some(worst) => describe(cluster, world, worst),
        None => None,
    };
    memory.skewed_since_ms = None;
    if let (None, Some(note)) = (&memory.skew, &warning) {
        pass.events.push(Event { is_warning: true, reason: SKEW_REASON, note: note.clone() });
    }
    pass.stores_memory |= memory.skew != warning;
    memory.skew = warning;
}

/// Returns the warning for a skewed cluster, or `None` if no rebalance would improve it.
fn describe(cluster: &Cluster, world: &World, worst: &Skew) -> Option<String> {
    let report = plan(world, &cluster.default_request(world)).ok()?.report;
    let first = if cluster.balancing.is_enabled { "" } else { "add `cruiseControl: {}` to the spec, then " };
    (report.score_before < report.score_after).then(|| {
        format!(
            "the load is uneven: {worst}. A rebalance would help: {}. To start one, {first}create a KafkaRebalance \
             with the label {}: {} and approve it, or add the mode imbalance to spec.cruiseControl.autoRebalance",
            figures::summary(&report),
            names::CLUSTER,
            cluster.name
        )
    })
}
