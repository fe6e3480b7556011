//! Lists the steps that remain until the manifests are in effect, for the commands that wait for that.
//!
//! Conditions cannot tell: a resource stays `Ready` during a change, and the edit of a pool or a Secret does not raise
//! the generation of its cluster.

use std::time::Duration;

use ottla_crds::{CommonStatus, Part, Status};
use ottla_model::ObjectKind;
use ottla_model::condition::RECONCILING;
use ottla_model::view::Meta;
use ottla_plan::Plan;

use super::{IDLE, RETRY, Supervisor};

/// The time between passes while a broker is up, which keeps the figures in the status current within 15 seconds.
const HEALTH_INTERVAL: Duration = Duration::from_secs(10);

impl Supervisor {
    pub(super) fn pending(&self) -> Vec<String> {
        let mut pending = self.steps.clone();
        pending.extend(self.failures.iter().chain(&self.complaint).cloned());
        pending.extend(self.stopping());
        pending.extend(self.topics.pending());
        pending.extend(self.jobs.pending());
        pending
    }

    /// Returns a step for each process that is stopping. No plan waits for those of a removed resource.
    pub(super) fn stopping(&self) -> Vec<String> {
        let stopping = self.processes.keys().filter(|(home, pod)| {
            let pod = self.state.object(home, &ObjectKind::Pod.named(pod));
            pod.is_some_and(|pod| Meta::of(&pod.body).is_terminating())
        });
        stopping.map(|(_, pod)| format!("{pod} is stopping")).collect()
    }
}

/// Returns the waits of a resource's plan, or else its first action, whose effect only the next plan sees.
pub(super) fn steps(resource: &str, plan: &Plan) -> Vec<String> {
    let action = plan.actions.first().filter(|_| plan.waits.is_empty() && !plan.is_at_rest());
    let steps = plan.waits.iter().map(ToString::to_string).chain(action.map(ToString::to_string));
    steps.chain(outage(plan)).map(|step| format!("{resource}: {step}")).collect()
}

/// Returns the time until the next pass after a plan without actions or waits.
pub(super) fn delay_at_rest(plan: &Plan) -> Duration {
    match plan.health {
        Some(_) if outage(plan).is_some() => RETRY,
        Some(_) => HEALTH_INTERVAL,
        None => IDLE,
    }
}

/// Returns why a cluster is not ready yet although its plan has nothing left to do. Its brokers have to recover.
fn outage(plan: &Plan) -> Option<String> {
    let status = (plan.health.is_some() && plan.is_settled()).then(|| CommonStatus::decode(&plan.status))?;
    status.condition(RECONCILING)?.message().map(str::to_owned)
}
