//! Scheduled backups, and the restore of a new cluster. Each is a Job, whose termination message becomes a condition.
//!
//! A finished Job stays until the next one is due, so it is the schedule's only state. A backup never affects the
//! cluster's readiness. A new cluster is not ready, and its topics and users wait, until its restore has finished.

mod annotations;
mod job;

use std::collections::BTreeSet;

use ottla_crds::kafka::KafkaStatus;
use ottla_crds::raw::Kafka;
use ottla_crds::{Condition, Status};
use ottla_model::names::{self, Keys};
use ottla_model::time::{text_of, time_of};
use ottla_model::view::{self, Claim, Meta, Pod};
use ottla_model::{ObjectKey, ObjectKind, condition};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

pub use self::annotations::BACKUP_TO;
use self::annotations::{RESTORE_FROM, Request};
pub(crate) use self::annotations::{RESTORE_PREFIX, RESTORE_TOPIC_CONFIG, inspect};
use crate::difference;
use crate::model::Cluster;
use crate::model::{Nodes, Restore};
use crate::plan::Action;
use crate::rules::reconfigure;
use crate::rules::{Pass, Steps};
use crate::world::World;

/// The condition with the outcome of the last backup.
pub const BACKED_UP: &str = "BackedUp";
const RESTORED: &str = "Restored";
/// Marks the claims of a cluster that needs no restore. Unlike the status, they outlive the Kafka resource.
pub(crate) const RESTORE_ENDED: &str = "ottla.io/restored";
/// The time for which a failed Job stays, with its logs.
const RETRY_MS: i64 = 300_000;
/// The number of intervals after which a successful backup no longer counts.
const OVERDUE_INTERVALS: i64 = 3;
/// Jobs are not watched.
const POLL_MS: i64 = 10_000;

/// The Jobs of one cluster, with the planned status and the steps so far.
struct Jobs<'a> {
    pass: Pass<'a>,
    cluster: &'a Cluster,
    status: KafkaStatus,
    steps: Steps,
}

/// The state of a Job, with a message.
enum State {
    Pending(String),
    /// Its pod has not started for too long.
    Stuck(String),
    Failed(String),
    Completed(String),
}

/// Returns whether a cluster with this status may still wait for its restore.
pub(crate) fn is_restoring(kafka: &Kafka, status: &KafkaStatus, world: &World) -> bool {
    kafka.annotation(RESTORE_FROM).is_some()
        && !status.has_been_ready()
        && world.platform.machine().is_none()
        && !status.holds(RESTORED)
}

/// Decides whether the cluster waits for its restore.
pub(crate) fn decide_restore(pass: &Pass<'_>, nodes: &Nodes) -> Restore {
    let Pass { kafka, world, .. } = *pass;
    // The claim of a node that was removed long ago says nothing about the disks of this cluster.
    let is_marked = |(name, claim): (&str, Claim<'_>)| {
        claim.annotation(RESTORE_ENDED).is_some()
            && !claim.is_terminating()
            && nodes.iter().any(|node| names::is_claim_of(name, &node.pod))
    };
    match kafka.annotation(RESTORE_FROM) {
        None => Restore::Unwanted,
        Some(_) if is_restoring(kafka, &kafka.status, world) && !world.claims().any(is_marked) => Restore::Running,
        Some(_) => Restore::Ended,
    }
}

/// Returns the settings that a restore has given all topics, and the uid of the Kafka if it has written passwords.
pub(crate) fn restored(pass: &Pass<'_>) -> (Keys, Option<String>) {
    let kafka = pass.kafka;
    match pass.world.platform.machine() {
        Some(_) => (Keys::new(), None),
        None => (annotations::topic_config(kafka), kafka.annotation(RESTORE_FROM).and(kafka.metadata.uid.clone())),
    }
}

/// Decides the steps for the Jobs, and adds their conditions to the planned status.
pub(crate) fn decide(
    pass: &Pass<'_>,
    cluster: &Cluster,
    restore: Restore,
    status: KafkaStatus,
) -> (KafkaStatus, Steps) {
    let mut jobs = Jobs { pass: *pass, cluster, status, steps: Steps::default() };
    jobs.decide(restore);
    (jobs.status, jobs.steps)
}

/// Returns the dynamic settings that would override the spec if they were restored.
fn own_keys(cluster: &Cluster) -> String {
    let mut keys: BTreeSet<String> = reconfigure::changeable(cluster).into_keys().collect();
    let coarse = cluster.config.keys().filter_map(|key| key.strip_suffix(".hours").or(key.strip_suffix(".minutes")));
    keys.extend(coarse.map(|stem| format!("{stem}.ms")).chain([reconfigure::ALWAYS_SET.to_owned()]));
    Vec::from_iter(keys).join(",")
}

/// Returns whether an object only serves backups.
pub(crate) fn is_for_backups(key: &ObjectKey) -> bool {
    matches!(key.kind, ObjectKind::Job | ObjectKind::NetworkPolicy) && key.name.ends_with("-backup")
}

impl Jobs<'_> {
    fn decide(&mut self, progress: Restore) {
        let (old, world) = (&self.pass.kafka.status, self.pass.world);
        let backup = annotations::backup(self.pass.kafka).transpose();
        let restore = annotations::restore(self.pass.kafka).ok().flatten();
        let policy = job::policy(self.cluster);
        let is_wanted = backup.is_some() || restore.is_some();
        let present = world.get(&policy.key).map(Meta::of);
        let was_wanted = present.is_some() || [BACKED_UP, RESTORED].iter().any(|kind| old.condition(kind).is_some());
        if world.platform.machine().is_some() || !(is_wanted || was_wanted) {
            return;
        }
        if !(is_wanted && self.pass.settings.network_policies) {
            self.delete(&policy.key, present);
        } else if present.is_none_or(|body| self.owns(body)) {
            self.steps.actions.extend(difference::changes(&[policy], world).actions);
        }
        let restored = match restore {
            Some(request) if progress == Restore::Running => Some(self.restore(request)),
            Some(_) => old.condition(RESTORED).cloned(),
            None => self.withdraw("restore", RESTORED),
        };
        let backed_up = match backup {
            Some(Ok(request)) => Some(self.back_up(&request)),
            Some(Err(why)) => Some(State::Failed(why).condition(BACKED_UP)),
            None => self.withdraw("backup", BACKED_UP),
        };
        condition::append(&mut self.status, restored.into_iter().chain(backed_up), old.conditions(), self.pass.now);
    }

    fn back_up(&mut self, request: &Request) -> Condition {
        let last = self.pass.kafka.status.condition(BACKED_UP).filter(|last| last.status() != "Unknown");
        let succeeded = last.filter(|last| last.is_true()).and_then(condition::since);
        let overdue = succeeded
            .filter(|time| request.every_ms.is_some_and(|every| time.0 + OVERDUE_INTERVALS * every <= self.pass.now.0));
        match (self.advance(request), last, overdue) {
            (State::Pending(why), _, Some(time)) => {
                let since = text_of(time);
                let message = format!("no backup has succeeded since {since}: {why}; delete the Job if it hangs");
                condition::with_status(BACKED_UP, "False", "Overdue", &message)
            }
            (State::Pending(_), Some(last), _) => last.clone(),
            (state, ..) => state.condition(BACKED_UP),
        }
    }

    fn restore(&mut self, mut request: Request) -> Condition {
        request.arguments.push(format!("--own-keys={}", own_keys(self.cluster)));
        let state = self.advance(&request);
        let (is_stalled, reason, message) = match &state {
            State::Completed(_) => {
                self.steps.look_at(Some(self.pass.now));
                (false, "Restoring", "opening the listeners")
            }
            State::Pending(message) => (false, "Restoring", message.as_str()),
            State::Stuck(message) | State::Failed(message) => (true, "RestoreFailed", message.as_str()),
        };
        if self.status.holds("Ready") {
            let others = self.status.conditions().iter().filter(|one| one.kind() != "Ready").cloned();
            let conditions = condition::unready(is_stalled, reason, message).into_iter().chain(others).collect();
            self.status.conditions = Some(conditions);
            self.status.phase = Some("Restoring".to_owned());
        }
        self.status.operator_last_successful_version = None;
        // Registries and KafkaAccess resources wait for the addresses. A single record would spoil the restore.
        self.status.listeners = None;
        state.condition(RESTORED)
    }

    /// Creates a missing Job, and deletes one that is outdated or due again.
    fn advance(&mut self, request: &Request) -> State {
        let wanted = job::render(self.cluster, request, self.pass.settings);
        let key = wanted.key.clone();
        let running = State::Pending(format!("waiting for {key}"));
        let Some(job) = self.pass.inquiry.object(&key).map(Meta::of) else {
            if !self.status.has_been_ready() {
                return State::Pending("waiting for the cluster".to_owned());
            }
            self.steps.actions.push(Action::Apply(wanted));
            return running;
        };
        let soon = Some(self.pass.now.0 + POLL_MS);
        // The result of a Job without an owner may be that of an earlier cluster.
        let is_current = job.is_owned_by(&self.cluster.owner.uid)
            && job.annotation(names::APPLIED) == Meta::of(&wanted.body).annotation(names::APPLIED);
        let ended = |kind| job.status().condition(kind).filter(|condition| condition.is_true());
        let created = job.created().unwrap_or(self.pass.now).0;
        let pods = self.pass.world.pods().map(|(_, pod)| pod).filter(|pod| pod.is_owned_by(job.uid()));
        let pod = pods.max_by_key(|pod| pod.created());
        let containers = Vec::from_iter(pod.into_iter().flat_map(Pod::containers));
        let own = containers.iter().copied().find(|container| container["name"] == request.task);
        let exit = &own.unwrap_or(&Value::Null)["state"]["terminated"];
        let message = exit["message"].as_str();
        // An injected sidecar keeps the Job from ending.
        let code = exit["exitCode"].as_i64().filter(|_| 1 < containers.len());
        let failure = ended("Failed");
        let (state, due) = if !self.owns(job) {
            (State::Failed(format!("{key} exists and does not belong to this resource; delete it")), soon)
        } else if !is_current || job.is_terminating() {
            (running, Some(self.pass.now.0))
        } else if ended("Complete").is_some() || code == Some(0) {
            let message = message.map_or_else(|| format!("{key} has completed"), str::to_owned);
            (State::Completed(message), request.every_ms.map(|every| (created / every + 1) * every))
        } else if failure.is_some() || code.is_some() {
            let why = message.or(failure.and_then(view::Condition::message)).unwrap_or_default();
            let failed_at =
                failure.and_then(view::Condition::since).or(time_of(&exit["finishedAt"])).map_or(created, |at| at.0);
            (State::Failed(format!("{key} has failed and will be repeated: {why}")), Some(failed_at + RETRY_MS))
        } else if created + RETRY_MS <= self.pass.now.0 && pod.is_none_or(|pod| pod.status().phase() == Some("Pending"))
        {
            let advice =
                format!("check its events, and that the Secret {} has the key {}", request.secret, job::STORE_KEY);
            let why = pod.map(Pod::why_not_ready).unwrap_or_default();
            (State::Stuck(format!("{key} does not start; {advice}. {why}")), soon)
        } else {
            (running, soon)
        };
        if due.is_some_and(|due| due <= self.pass.now.0) {
            self.delete(&key, Some(job));
        }
        self.steps.look_at(due.map(Timestamp));
        state
    }

    /// Deletes a Job that is no longer wanted. Its condition stays meanwhile, because Jobs are not listed.
    fn withdraw(&mut self, task: &str, kind: &str) -> Option<Condition> {
        let key = ObjectKind::Job.named(job::name(self.cluster, task));
        let job = self.pass.inquiry.object(&key).map(Meta::of).filter(|job| self.owns(*job))?;
        self.delete(&key, Some(job));
        self.pass.kafka.status.condition(kind).cloned()
    }

    fn delete(&mut self, key: &ObjectKey, body: Option<Meta<'_>>) {
        let body = body.filter(|body| self.owns(*body) && !body.is_terminating());
        self.steps.actions.extend(body.map(|body| Action::Delete { key: key.clone(), uid: body.uid().to_owned() }));
    }

    fn owns(&self, body: Meta<'_>) -> bool {
        let has_labels = || job::selector(self.cluster).iter().all(|(key, value)| body.label(key) == Some(value));
        body.is_owned_by(&self.cluster.owner.uid) || (body.is_orphan_of(names::OPERATOR) && has_labels())
    }
}

impl State {
    fn condition(&self, kind: &str) -> Condition {
        let (status, reason, message) = match self {
            State::Pending(message) => ("Unknown", "Pending", message),
            State::Stuck(message) => ("False", "NotStarted", message),
            State::Failed(message) => ("False", "Failed", message),
            State::Completed(message) => ("True", "Completed", message),
        };
        condition::with_status(kind, status, reason, message.trim())
    }
}
