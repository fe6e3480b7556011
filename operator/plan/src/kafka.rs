//! The way from a Kafka resource, its pools and the world to a [`Plan`]. It shows which part plans for which state of a
//! cluster.

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::{condition, names};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::layout::Layout;
use crate::plan::Plan;
use crate::question::Inquiry;
use crate::rules::{Pass, backup, certificates, controllers, detached, pod_identity};
use crate::settings::Settings;
use crate::world::World;
use crate::{adoption, hibernation, prune, running, suspended, trash, validate};

/// Plans for one Kafka resource. `pools` may include the pools of other clusters.
///
/// A plan with questions has no actions: answer them with [`World::learn`] and plan again.
pub fn plan_kafka(kafka: &Kafka, pools: &[KafkaNodePool], world: &World, settings: &Settings, now: Timestamp) -> Plan {
    let (layout, inquiry) = (Layout::decide(kafka, pools, world), Inquiry::new(world));
    let pass = &Pass { kafka, pools: &layout.pools(), world, inquiry: &inquiry, settings, now };
    let mut plan = adoption::plan(pass).unwrap_or_else(|| layout.report(pass, plan_own(pass)));
    pod_identity::add_to(&mut plan, pass);
    detached::add_to(&mut plan, pass);
    certificates::loss::announce(&mut plan, pass);
    let plan =
        Plan { is_dormant: controllers::are_dormant(pass, &plan.status), questions: inquiry.questions(), ..plan };
    match plan.questions.is_empty() {
        true => plan,
        false => Plan { actions: Vec::new(), issued: Vec::new(), ..plan },
    }
}

/// Returns the status of a pool whose Kafka does not exist. A pool that never had nodes may only have been applied first,
/// which must not fail a deployment.
pub fn pool_unserved(pool: &KafkaNodePool, message: &str, now: Timestamp) -> Value {
    let conditions = match pool.status.node_ids {
        Some(_) => condition::unready(false, "NotServed", message),
        None => condition::underway("NotServed", message),
    };
    condition::with_conditions(pool, conditions, now)
}

/// Plans for a cluster that is Ottla's alone.
pub(crate) fn plan_own(pass: &Pass<'_>) -> Plan {
    if names::is_true(pass.kafka.annotation(names::PAUSE)) {
        return suspended::plan_paused(pass);
    }
    if let Some(plan) = hibernation::plan(pass) {
        return plan;
    }
    let (spec, mut findings) = validate::validate(pass);
    hibernation::inspect(pass, &mut findings);
    backup::inspect(pass, &mut findings);
    prune::inspect(pass, &mut findings);
    // The rules run even after a refusal, so that all errors are reported at once.
    match spec.map(|spec| running::decide(pass, spec, &mut findings)) {
        Some((decided, plan)) if findings.refusals.is_empty() => {
            trash::inspect(pass, &decided.cluster, &plan, &mut findings);
            running::conclude(pass, decided, plan, findings)
        }
        _ => suspended::plan_refused(pass, findings),
    }
}
