//! Takes over a running Strimzi cluster in place, and gives it back.
//!
//! Until the user confirms, Strimzi's reconciliation is paused and its StrimziPodSets keep creating the pods. `exchange`
//! swaps their entries, one at a time, for those that `nodes` renders. After the confirmation, `handover` removes what
//! only Strimzi needed, and the ordinary plan takes the rest. `obstacles` says when a cluster cannot be adopted.
//!
//! Strimzi overwrites the status of a paused resource, so the stage and the progress are annotations.

mod cert_manager;
mod custody;
mod exchange;
mod handover;
mod members;
mod nodes;
mod obstacles;
mod preview;
mod restarts;
mod tiered;
mod topic_keys;

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use ottla_crds::Status;
use ottla_crds::raw::Kafka;
use ottla_model::condition::PAUSED;
use ottla_model::finding::Findings;
use ottla_model::time::text_of;
use ottla_model::view::Meta;
use ottla_model::{ObjectKind, names};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

pub use self::custody::Custody;
pub(crate) use self::members::node_ids;
pub(crate) use self::nodes::{FROM_STRIMZI, is_from_strimzi, keep_user};
pub use self::obstacles::unmaintained_policy;
pub use self::preview::{Change, Preview, preview};
pub use self::tiered::{ADOPT_TIERED, TieredStore};

use self::members::Member;
use crate::plan::{Action, Plan};
use crate::progress::Progress;
use crate::rules::{Pass, detached, growth};
use crate::world::World;
use crate::{difference, suspended};

/// The user's request: `true`, a number of nodes, `false` or `confirm`.
pub const ADOPT: &str = "ottla.io/adopt";
/// The progress, for people to read.
pub const PROGRESS: &str = "ottla.io/adoption";
/// [`MIXED`] or [`CONFIRMED`]. It also shows that the pause was set by the operator, and is meant only for Strimzi.
pub const STAGE: &str = "ottla.io/adoption-stage";
/// Strimzi's `controller.quorum.voters`, until the metadata log lists the voters.
pub(crate) const VOTERS: &str = "ottla.io/adoption-voters";
/// The stage in which the cluster can return to Strimzi.
pub const MIXED: &str = "mixed";
/// The stage after that.
pub const CONFIRMED: &str = "confirmed";
/// The polling interval while nodes are replaced. Strimzi's objects are not watched.
pub const POLL_MS: i64 = 2_000;
/// The polling interval while the user has to act.
pub const BLOCKED_MS: i64 = 15_000;

/// What a plan writes to a resource that Strimzi runs, or ran until recently.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The wanted annotations; `None` removes one.
    pub annotations: BTreeMap<&'static str, Option<String>>,
    /// Whether the status is left to Strimzi. Each operator would otherwise answer the other's write with its own.
    pub leaves_status: bool,
}

impl Report {
    /// Returns the annotations that have to be set or removed.
    pub fn changes(&self, resource: &ObjectMeta) -> BTreeMap<&'static str, Option<&str>> {
        let wanted = self.annotations.iter().map(|(key, value)| (*key, value.as_deref()));
        let present = |key: &str| resource.annotations.as_ref()?.get(key).map(String::as_str);
        wanted.filter(|(key, value)| present(key) != *value).collect()
    }

    /// Reports the first refused step, if there is one, in place of everything else.
    pub fn conclude(&mut self, progress: &Progress) {
        if let Some((object, why)) = progress.failures.iter().find_map(|one| Some((&one.object, one.reason.as_ref()?)))
        {
            self.annotations = [(PROGRESS, Some(format!("Blocked: {object}: {why}")))].into();
        }
    }
}

/// The inputs of the rules in this module.
struct Adoption<'a> {
    pass: Pass<'a>,
    members: Vec<Member<'a>>,
    store: Option<TieredStore>,
}

/// Returns whether Strimzi writes the status of a resource with workers or servers.
pub fn leaves_status(plan: &Plan, world: &World) -> bool {
    let is_workload = |kind| matches!(kind, ObjectKind::Pod | ObjectKind::StrimziPodSet | ObjectKind::Deployment);
    let is_strimzis = || world.iter().any(|(key, body)| is_workload(key.kind) && Meta::of(body).is_strimzis());
    plan.adoption.as_ref().map_or_else(is_strimzis, |report| report.leaves_status)
}

/// Plans for a cluster that Strimzi runs, or whose adoption is unfinished. Returns `None` for any other.
pub(crate) fn plan(pass: &Pass<'_>) -> Option<Plan> {
    let Pass { kafka, world, .. } = *pass;
    let (members, stage) = (members::of(kafka.name(), world), kafka.annotation(STAGE));
    // A recovery from volumes brings back only the voters, and leaves nothing to return to.
    let is_recovered = members.is_empty()
        && stage.is_none()
        && kafka.annotation(VOTERS).is_some()
        && kafka.annotation(names::PAUSE).is_none();
    if world.platform.machine().is_some() || (members.is_empty() && stage.is_none() && !is_recovered) {
        return None;
    }
    let adoption = Adoption::new(*pass, members);
    if is_recovered {
        return Some(adoption.confirm());
    }
    let mut plan = if stage == Some(CONFIRMED) {
        adoption.hand_over()
    } else {
        adoption.restart_requested(adoption.follow_request())
    };
    // A pod that was evicted needs these to start, whatever else is going on.
    let handled: Vec<_> = plan.actions.iter().map(Action::target).collect();
    let facts = suspended::tell_pods(pass).actions.into_iter();
    plan.actions.extend(facts.filter(|action| !handled.contains(&action.target())));
    Some(plan)
}

impl<'a> Adoption<'a> {
    fn new(pass: Pass<'a>, mut members: Vec<Member<'a>>) -> Adoption<'a> {
        let store = TieredStore::find(pass.kafka, &members, pass.world);
        if store.is_some() {
            // Only the controllers can return, so they go first.
            members.sort_by_key(|member| member.entry.is_broker());
        }
        Adoption { pass, members, store }
    }

    fn follow_request(&self) -> Plan {
        if self.members.is_empty() {
            return if self.is_confirming() { self.confirm() } else { self.blocked(obstacles::NO_POD_SETS) };
        }
        if self.has_stateful_sets() {
            return self.blocked(obstacles::STRIMZI_IS_BACK);
        }
        if self.has_taken_store() {
            return self.keep_paused(self.take(self.members.len()));
        }
        if let Some(plan) = self.unlock() {
            return plan;
        }
        let count = match self.pass.kafka.annotation(ADOPT) {
            None | Some("false") => Ok(0),
            Some("true" | "confirm") => Ok(usize::MAX),
            Some(text) => text.parse().map_err(|_| text),
        };
        match count {
            Ok(0) => self.give_back(),
            Ok(count) if self.has_paused() => self.take(count.min(self.members.len())),
            // Pausing again would roll the cluster back and forth for as long as a GitOps tool removes the pause.
            Ok(_) if self.pass.kafka.annotation(STAGE).is_some() => self.blocked(&format!(
                "{} was removed, so Strimzi takes the nodes back; set {ADOPT} to false before you begin again",
                names::PAUSE
            )),
            Ok(_) => self.begin(),
            Err(text) => self.blocked(&format!(
                "annotation {ADOPT} must be true, a number of nodes, false or confirm (got {text:?}); correct it"
            )),
        }
    }

    /// Pauses Strimzi, unless there is an obstacle.
    fn begin(&self) -> Plan {
        let (rendered, mut findings) = self.render();
        self.pass.inquiry.withdraw_key_requests();
        if let Some(rendered) = rendered {
            detached::inspect(&self.pass, &rendered.nodes, &mut findings);
            self.check_machines(rendered.pods, &mut findings);
        }
        self.check_rest(&mut findings);
        if !findings.refusals.is_empty() {
            return self.refused(&findings);
        }
        let progress = Some("Adopting: pausing Strimzi".to_owned());
        let marks = [(names::PAUSE, "true"), (STAGE, MIXED)].map(|(key, value)| (key, Some(value.to_owned())));
        self.annotate(marks.into_iter().chain([(VOTERS, self.voters()), (PROGRESS, progress)]))
    }

    /// Plans the next step towards a cluster whose first `count` nodes are Ottla's.
    fn take(&self, count: usize) -> Plan {
        if self.pass.kafka.status.condition(PAUSED).is_none() && !self.has_taken_store() {
            return self.moving("Adopting: waiting for Strimzi's operator to report that it has paused", Vec::new());
        }
        let (rendered, mut findings) = self.render();
        if let Some(rendered) = rendered.as_ref().filter(|_| self.is_confirming()) {
            detached::inspect(&self.pass, &rendered.nodes, &mut findings);
        }
        let Some(rendered) = rendered.filter(|_| findings.refusals.is_empty()) else {
            self.pass.inquiry.withdraw_key_requests();
            return self.refused(&findings);
        };
        let changes = difference::changes(&rendered.objects, self.pass.world);
        if !changes.actions.is_empty() || !changes.waits.is_empty() {
            return self.moving("Adopting: writing the configuration and the certificates", changes.actions);
        }
        if let Some(wait) = rendered.waits.first() {
            return self.moving(&format!("Adopting, {}: {wait}", self.share()), Vec::new());
        }
        if let Some(store) = &self.store {
            return self.take_tiered(store, rendered.pods, count);
        }
        if let Some(plan) = self.step_towards(&rendered.pods[..count]) {
            return plan;
        }
        if self.is_confirming() {
            return self.confirm();
        }
        let next = if count == self.members.len() { "confirm to finish" } else { "true to go on" };
        self.resting(count, &format!("set {ADOPT} to {next}"))
    }

    /// Plans the next exchange of a node. Returns `None` once the first members run `ours`, and all are ready.
    fn step_towards(&self, ours: &[Value]) -> Option<Plan> {
        let diskless = self.check_diskless_of_kafka();
        let step = self.exchange(ours)?;
        if let (Some(_), Err(why)) = (&step.action, diskless) {
            return Some(self.blocked(&why));
        }
        Some(self.moving(&format!("Adopting, {}: {}", self.share(), step.text), Vec::from_iter(step.action)))
    }

    /// Reports that the next step is the user's. Polling continues, because Strimzi's pods may ask for a restart.
    fn resting(&self, count: usize, next: &str) -> Plan {
        let expiry = self.expiry().map(|at| format!(", before Strimzi's certificates expire at {}", text_of(at)));
        let expiry = expiry.unwrap_or_default();
        let text = format!("Adopted {count} of {} nodes; {next}, or to false to return{expiry}", self.members.len());
        let text = Vec::from_iter([Some(text), self.warn_of_growth(), self.warn_of_own_keys()].into_iter().flatten())
            .join("; ");
        Plan { again_at: Some(Timestamp(self.pass.now.0 + BLOCKED_MS)), ..self.annotate([(PROGRESS, Some(text))]) }
    }

    /// Says that volumes do not grow yet. After a return, Strimzi would try to shrink their claims, and fail.
    fn warn_of_growth(&self) -> Option<String> {
        let key = growth::STORAGE_MAX;
        let is_asked = self.pass.kafka.annotation(key).is_some()
            || self.pass.pools.iter().any(|pool| pool.annotation(key).is_some());
        is_asked.then(|| format!("{key} takes effect only after the confirmation"))
    }

    /// Returns all nodes to Strimzi, and then removes every trace. It does not read the spec, which may be invalid.
    fn give_back(&self) -> Plan {
        let has_begun = self.pass.kafka.annotation(STAGE).is_some();
        if self.has_paused() {
            if let Err(why) = self.check_diskless_of_ottla() {
                return self.blocked(&why);
            }
            if let Some(step) = self.exchange(&[]) {
                let text = format!("Returning, {}: {}", self.share(), step.text);
                // The step comes first, so that a failed removal cannot hold it up.
                return self.moving(&text, step.action.into_iter().chain(self.remove_own_keys()).collect());
            }
        } else if self.members.iter().any(Member::involves_ottla) {
            return self.moving("Returning: the pause was removed, so Strimzi replaces the nodes itself", Vec::new());
        }
        let deletions = self.delete_rendered();
        if !deletions.is_empty() {
            return self.moving("Returning: deleting Ottla's objects", deletions);
        }
        let keys = [PROGRESS, STAGE, VOTERS].into_iter().chain(has_begun.then_some(names::PAUSE));
        self.annotate(keys.map(|key| (key, None)))
    }

    /// Restores a removed pause for an adoption that cannot return. It does not wait for Strimzi to report the pause,
    /// because a GitOps tool may remove it again and again.
    fn keep_paused(&self, mut plan: Plan) -> Plan {
        if let Some(report) = plan.adoption.as_mut().filter(|_| !self.has_paused()) {
            report.annotations.insert(names::PAUSE, Some("true".to_owned()));
        }
        plan
    }

    /// Stores the confirmation. Nothing of Strimzi's is deleted before that is done.
    fn confirm(&self) -> Plan {
        self.annotate([(STAGE, Some(CONFIRMED.to_owned())), (PROGRESS, Some("Confirming".to_owned()))])
    }

    fn is_confirming(&self) -> bool {
        self.pass.kafka.annotation(ADOPT) == Some("confirm")
    }

    /// Returns whether the operator has paused Strimzi.
    fn has_paused(&self) -> bool {
        self.pass.kafka.annotation(STAGE).is_some() && names::is_true(self.pass.kafka.annotation(names::PAUSE))
    }

    fn has_stateful_sets(&self) -> bool {
        self.pass.world.stateful_sets_of(self.pass.kafka.name()).next().is_some()
    }

    /// Returns the static voters, unless the quorum is dynamic.
    fn voters(&self) -> Option<String> {
        let configured = || {
            let properties = self.members.first()?.properties(self.pass.world)?;
            properties.get("controller.quorum.voters").map(str::to_owned)
        };
        configured().or_else(|| self.pass.kafka.annotation(VOTERS).map(str::to_owned))
    }

    /// Returns the resource as the ordinary rules must see it: not paused, and entitled to Strimzi's objects.
    fn as_adopted(&self) -> Kafka {
        let mut kafka = self.pass.kafka.clone();
        let annotations = kafka.metadata.annotations.get_or_insert_default();
        annotations.remove(names::PAUSE);
        annotations.entry(names::ADOPT_CLAIMS.to_owned()).or_insert_with(|| "true".to_owned());
        annotations.entry(STAGE.to_owned()).or_insert_with(|| MIXED.to_owned());
        annotations.extend(self.voters().map(|voters| (VOTERS.to_owned(), voters)));
        kafka
    }

    fn share(&self) -> String {
        let ours = self.members.iter().filter(|member| member.pod.is_some_and(members::is_ottla)).count();
        format!("Ottla runs {ours} of {} nodes", self.members.len())
    }

    fn annotate(&self, annotations: impl IntoIterator<Item = (&'static str, Option<String>)>) -> Plan {
        let report = Report { annotations: annotations.into_iter().collect(), leaves_status: true };
        Plan { adoption: Some(report), status: self.pass.kafka.status.json().clone(), ..Plan::default() }
    }

    fn moving(&self, text: &str, actions: Vec<Action>) -> Plan {
        let again_at = Some(Timestamp(self.pass.now.0 + POLL_MS));
        Plan { actions, again_at, ..self.annotate([(PROGRESS, Some(text.to_owned()))]) }
    }

    fn blocked(&self, why: &str) -> Plan {
        let again_at = Some(Timestamp(self.pass.now.0 + BLOCKED_MS));
        Plan { again_at, ..self.annotate([(PROGRESS, Some(format!("Blocked: {why}")))]) }
    }

    fn refused(&self, findings: &Findings) -> Plan {
        self.blocked(&Vec::from_iter(findings.refusals.iter().map(|one| one.message.as_str())).join("; "))
    }
}
