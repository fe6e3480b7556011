//! Restarts the annotated pods of a mixed cluster. Drain Cleaner denies each eviction and sets that annotation instead,
//! and Strimzi does not act on it during its pause.

use ottla_crds::Status;
use ottla_model::condition::PAUSED;
use ottla_model::names::MANUAL_ROLLING_UPDATE;

use super::members::{is_ottla, replace_entries};
use super::{Adoption, PROGRESS};
use crate::plan::{Action, Plan};
use crate::rules::roll::RestartReason;

/// Changes a pod's entry before a restart. Strimzi acknowledges the change, which shows that it would create the new pod.
const ANNOUNCED: &str = "ottla.io/adoption-restart";
/// The longest time for which such an acknowledgement counts.
const ANNOUNCED_MS_MAX: i64 = 60_000;

impl Adoption<'_> {
    /// Adds the next requested restart to a plan that only reports its progress, even if the adoption is blocked.
    pub(super) fn restart_requested(&self, plan: Plan) -> Plan {
        let is_paused = self.has_paused() && self.pass.kafka.status.condition(PAUSED).is_some();
        let is_idle = is_paused && plan.actions.is_empty() && !self.has_stateful_sets();
        let report = plan.adoption.as_ref().filter(|report| is_idle && report.annotations.len() == 1);
        let Some(Some(progress)) = report.and_then(|report| report.annotations.get(PROGRESS)) else { return plan };
        let pods = self.members.iter().filter_map(|member| Some((member, member.pod?)));
        // A restart that changes the node's program is a step of the adoption, which has stricter checks.
        let requested = pods.filter(|(member, pod)| {
            pod.requests_restart() && !pod.is_terminating() && is_ottla(*pod) == is_ottla(member.entry)
        });
        let Some((member, pod)) = requested.min_by_key(|(_, pod)| pod.is_ready()) else { return plan };
        let text = format!("{progress}; pod {} has {MANUAL_ROLLING_UPDATE}", member.name);
        if let Err(why) = self.check_restart(member, false) {
            return self.moving(&format!("{text}: {why}"), Vec::new());
        }
        let announcement = format!("{} {}", pod.uid(), self.pass.now.0 / ANNOUNCED_MS_MAX);
        let waiting = format!("{text}: waiting for Strimzi's operator, which creates the new pod; it must be running");
        if member.entry.annotation(ANNOUNCED) != Some(announcement.as_str()) {
            let mut entry = member.entry.body().clone();
            entry["metadata"]["annotations"][ANNOUNCED] = announcement.into();
            let because = format!("pod {} will restart", member.name);
            return self.moving(&waiting, vec![replace_entries(member, &[entry], because)]);
        }
        if !member.set.is_observed() {
            return self.moving(&waiting, Vec::new());
        }
        let reasons = vec![RestartReason::ManualRollingUpdate];
        self.moving(&text, vec![Action::RestartPod { pod: member.name.to_owned(), uid: pod.uid().to_owned(), reasons }])
    }
}
