//! Builds the status of a KafkaConnector, and the part of a mirror's status that describes its connectors.

use ottla_crds::mirror_maker2::MirrorStatus;
use ottla_crds::raw::{KafkaConnector, WorkerResource};
use ottla_crds::shared::FreeObject;
use ottla_crds::{CommonStatus, Condition, Part, Status};
use ottla_model::condition::{self, Trouble};
use ottla_model::finding::Reason;
use ottla_model::names;
use ottla_vocabulary::{Duration, Timestamp};
use serde_json::Value;

use super::diagnosis::{self, REST_ERROR, Warning};
use super::{Report, RestError, requests};
use crate::model::Connector;
use crate::status::CREATING;

/// The bounds of the time between two passes. Connect has no way to watch a connector, so a failure is noticed within
/// the upper bound. At that rate, 500 connectors cause 50 calls per second.
const POLL_MIN: Duration = Duration::from_millis(500);
const POLL_MAX: Duration = Duration::from_secs(30);
/// The most bytes of stack traces in one status. Further traces are summarized, because the API server rejects objects
/// above 1.5 MiB.
const TRACES_BYTES_MAX: usize = 64 * 1024;

/// Why no worker can be asked about a KafkaConnector.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unserved {
    /// The resource does not name a KafkaConnect.
    NoLabel,
    /// The KafkaConnect does not exist.
    NoCluster,
    /// The KafkaConnect leaves its connectors to the REST API.
    NotEnabled,
    /// The KafkaConnect has no replicas.
    NoWorkers,
    /// The KafkaConnect conflicts with another resource.
    Conflict,
    /// No worker is ready, for this reason.
    Unready(String),
}

/// Returns the status of a KafkaConnector that no worker can be asked about.
pub fn unserved(resource: &KafkaConnector, why: &Unserved, now: Timestamp) -> Value {
    let warnings = match admit(resource, now) {
        Ok((_, warnings)) => warnings,
        Err(status) => return status,
    };
    let (label, cluster) = (names::CLUSTER, resource.label(names::CLUSTER).unwrap_or_default());
    let problem = match why {
        Unserved::NoLabel => {
            let message = format!("the label {label} is missing; set it to the name of a KafkaConnect");
            Trouble::stalled(Reason::InvalidResource.name(), message)
        }
        Unserved::NoCluster => Trouble::underway(
            "NoSuchResourceException",
            format!(
                "there is no KafkaConnect {cluster} in the namespace {}; create it, or correct the label {label}",
                resource.namespace()
            ),
        ),
        Unserved::NotEnabled => Trouble::stalled(
            "NoSuchResourceException",
            format!(
                "KafkaConnect {cluster} does not use KafkaConnector resources; annotate it with \
                 strimzi.io/use-connector-resources: \"true\", which deletes the connectors that have no resource"
            ),
        ),
        Unserved::NoWorkers => {
            Trouble::stalled("NoWorkers", format!("KafkaConnect {cluster} has 0 replicas; raise its spec.replicas"))
        }
        Unserved::Conflict => Trouble::stalled(
            Reason::ResourceConflict.name(),
            format!(
                "KafkaConnect {cluster} conflicts with another resource, so its connectors are left as they are; its \
                 status has the remedy"
            ),
        ),
        Unserved::Unready(why) => {
            Trouble::underway("WorkersNotReady", format!("no worker of KafkaConnect {cluster} is ready: {why}"))
        }
    };
    let mut status = condition::observed(resource, conditions(Some(&problem), &warnings), now);
    status.connector_status = None;
    status.encode_over(resource.status.json())
}

/// Adds the status of a mirror's connectors to the status of its workers. The mirror is ready if both are.
///
/// `connectors` is null until a pass has seen the wanted connectors; the old entries then stay.
pub fn merge_mirror_status(planned: &Value, connectors: &Value, old: &Value, now: Timestamp) -> Value {
    let mut status = MirrorStatus::decode(planned);
    // Without workers there are no connectors to wait for.
    if status.replicas == Some(0) {
        status.connectors = None;
        return status.encode_over(planned);
    }
    let old = MirrorStatus::decode(old);
    let reported = match connectors {
        Value::Null => MirrorStatus {
            conditions: Some(condition::underway(CREATING, "waiting for the connectors")),
            ..old.clone()
        },
        known => MirrorStatus::decode(known),
    };
    let (warnings, state): (Vec<_>, Vec<_>) =
        reported.conditions.into_iter().flatten().partition(|one| one.kind() == "Warning");
    let mut merged = status.conditions().to_vec();
    if let Some(ready) = merged.iter().position(|one| one.kind() == "Ready" && one.is_true()) {
        merged.splice(ready..=ready, state);
    }
    merged.extend(warnings);
    status.set_conditions(condition::dated(merged, old.conditions(), now));
    status.connectors = reported.connectors;
    status.auto_restart_statuses = reported.auto_restart_statuses;
    status.deferred = reported.deferred;
    status.encode_over(planned)
}

/// Validates a KafkaConnector. Returns the wanted connector and the warnings, or the status of a paused or invalid
/// resource.
pub(super) fn admit(resource: &KafkaConnector, now: Timestamp) -> Result<(Connector, Vec<Warning>), Value> {
    if names::is_true(resource.annotation(names::PAUSE)) {
        return Err(condition::with_conditions(resource, vec![condition::paused()], now));
    }
    let (wanted, findings) = crate::validate::connector(resource);
    let warnings = findings.warnings.into_iter();
    let warnings: Vec<Warning> =
        warnings.map(|one| Warning { reason: one.reason.name(), message: one.message }).collect();
    if let Some(wanted) = wanted {
        return Ok((wanted, warnings));
    }
    let problem = Trouble::of_refusals(&findings.refusals)
        .unwrap_or_else(|| Trouble::stalled(Reason::InvalidResource.name(), String::new()));
    Err(condition::with_conditions(resource, conditions(Some(&problem), &warnings), now))
}

/// Builds the status of a KafkaConnector after a pass.
pub(super) fn of_connector(resource: &KafkaConnector, report: &Report, selector: &str, now: Timestamp) -> Value {
    let mut status = condition::observed(resource, conditions(report.problem.as_ref(), &report.warnings), now);
    let mut budget = TRACES_BYTES_MAX;
    status.connector_status = report.status.as_ref().and_then(|reply| bounded(reply, &mut budget));
    status.auto_restart = report.memory.restarts.map(|restarts| restarts.status(&report.name));
    status.secrets = report.memory.secrets.as_ref().map(|secrets| secrets.status());
    status.deferred = report.memory.deferred.status(&report.name);
    status.tasks_max = Some(report.tasks_max);
    status.label_selector = Some(selector.to_owned());
    status.topics = report.topics.clone().or(status.topics);
    status.encode_over(resource.status.json())
}

/// Builds the status of a mirror's connectors after a pass over each.
pub(super) fn of_mirror(
    resource: &WorkerResource,
    reports: &[Report],
    deletion: Option<&RestError>,
    now: Timestamp,
) -> Value {
    let mut reports: Vec<&Report> = reports.iter().collect();
    reports.sort_by_key(|report| &report.name);
    let (mut problems, mut warnings) = (Vec::new(), Vec::new());
    for report in &reports {
        let named = |message: &str| format!("{}: {message}", report.name);
        problems.extend(report.problem.iter().map(|one| Trouble { message: named(&one.message), ..one.clone() }));
        warnings.extend(report.warnings.iter().map(|one| Warning { message: named(&one.message), ..one.clone() }));
    }
    let undeleted = |error| format!("could not delete the connectors that spec.mirrors no longer has: {error}");
    problems.extend(deletion.map(|error| Trouble::passing(REST_ERROR, undeleted(error))));
    // The worst problem gives the reason.
    problems.sort_by_key(|problem| problem.outlook);
    let messages: Vec<&str> = problems.iter().map(|problem| problem.message.as_str()).collect();
    let problem = problems.first().map(|worst| Trouble { message: messages.join("; "), ..worst.clone() });
    let names: Vec<&str> = reports.iter().map(|report| report.name.as_str()).collect();
    warnings.extend(requests::inspect_mirror(resource, &names));

    let mut budget = TRACES_BYTES_MAX;
    let connectors = reports.iter().filter_map(|report| bounded(report.status.as_ref()?, &mut budget));
    let restarts = reports.iter().filter_map(|report| Some(report.memory.restarts?.status(&report.name)));
    let deferred = reports.iter().filter_map(|report| report.memory.deferred.status(&report.name));
    let old = CommonStatus::decode(&resource.status);
    let status = MirrorStatus {
        conditions: Some(condition::dated(conditions(problem.as_ref(), &warnings), old.conditions(), now)),
        connectors: Some(connectors.collect()),
        auto_restart_statuses: Some(Vec::from_iter(restarts)).filter(|all| !all.is_empty()),
        deferred: Some(Vec::from_iter(deferred)).filter(|all| !all.is_empty()),
        ..MirrorStatus::default()
    };
    status.encode()
}

/// Returns the time until the next pass: half the age of the newest condition. A connector that has just changed is
/// likely to change again, and a call that keeps failing is retried less and less often.
pub(super) fn poll_interval(status: &CommonStatus, now: Timestamp) -> Duration {
    let newest = status.conditions().iter().filter_map(condition::since).max().unwrap_or(now);
    let age = Duration::from_millis(u64::try_from(now.0 - newest.0).unwrap_or(0));
    // An error whose text varies always looks new.
    let has_failed = status.condition("NotReady").is_some_and(|one| one.reason() == REST_ERROR);
    (age / 2).clamp(if has_failed { 4 * POLL_MIN } else { POLL_MIN }, POLL_MAX)
}

/// Adds a warning to a status.
pub(super) fn add_warning(status: &mut Value, reason: &'static str, message: &str, now: Timestamp) {
    CommonStatus::edit(status, |status| {
        let old = status.conditions().to_vec();
        condition::append(status, [condition::warning(reason, message)], &old, now);
    });
}

fn conditions(problem: Option<&Trouble>, warnings: &[Warning]) -> Vec<Condition> {
    let mut conditions = condition::readiness(problem);
    conditions.extend(warnings.iter().map(|one| condition::warning(one.reason, &one.message)));
    conditions
}

/// Summarizes the traces in a worker's reply that exceed the remaining budget of bytes.
fn bounded(reply: &Value, budget: &mut usize) -> Option<FreeObject> {
    let mut status = reply.as_object()?.clone();
    let mut bound = |instance: &mut Value| {
        let Some(Value::String(trace)) = instance.get_mut("trace") else { return };
        match budget.checked_sub(trace.len()) {
            Some(rest) => *budget = rest,
            None => *trace = diagnosis::summary(trace),
        }
    };
    status.get_mut("connector").into_iter().for_each(&mut bound);
    status.get_mut("tasks").and_then(Value::as_array_mut).into_iter().flatten().for_each(&mut bound);
    Some(status)
}
