//! Reads the annotations by which users request a restart or an operation on offsets. The names and values are
//! Strimzi's. An invalid value becomes a warning, and the annotation stays.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use ottla_crds::raw::{KafkaConnector, WorkerResource};
use ottla_model::finding::Reason;
use ottla_model::names::Keys;

use super::Call;
use super::diagnosis::Warning;

/// On a KafkaConnector: `true`, or a list of `includeTasks` and `onlyFailed`.
const RESTART: &str = "strimzi.io/restart";
/// On a KafkaConnector: the id of a task.
const RESTART_TASK: &str = "strimzi.io/restart-task";
/// On a mirror: the name of a connector, optionally followed by a colon and the options of [`RESTART`].
const RESTART_CONNECTOR: &str = "strimzi.io/restart-connector";
/// On a mirror: the name of a connector, a colon, and the id of a task.
const RESTART_CONNECTOR_TASK: &str = "strimzi.io/restart-connector-task";
/// `list`, `alter` or `reset`.
pub(super) const OFFSETS: &str = "strimzi.io/connector-offsets";
/// On a mirror: the connector that [`OFFSETS`] is about.
pub(super) const MIRROR_CONNECTOR: &str = "strimzi.io/mirrormaker-connector";

/// The reason of warnings about the restart of a connector.
pub(super) const OF_RESTART: &str = "RestartConnector";
/// The reason of warnings about the restart of a task.
pub(super) const OF_TASK_RESTART: &str = "RestartConnectorTask";
/// The reason of warnings about an invalid request for offsets.
const OF_OFFSETS: &str = "ManageOffsets";

/// The requests for one connector.
#[derive(Clone, Debug, Default)]
pub(super) struct Requests {
    pub(super) restart: Option<Request<Call>>,
    pub(super) restart_task: Option<Request<Call>>,
    pub(super) offsets: Option<Request<OffsetsRequest>>,
    /// The entry for the connector's offsets in a ConfigMap.
    pub(super) offsets_key: String,
    pub(super) is_of_mirror: bool,
    pub(super) warnings: Vec<Warning>,
}

/// A request, with the annotations to remove once it has succeeded.
#[derive(Clone, Debug)]
pub(super) struct Request<T> {
    pub(super) what: T,
    pub(super) annotations: Vec<(String, String)>,
}

/// An operation on a connector's offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OffsetsRequest {
    List,
    Alter,
    Reset,
}

/// Returns the `answered` annotations that still stand for the same request. It serves manifests in files, from which
/// the operator cannot remove an annotation. A changed or removed annotation makes room for a new request.
pub fn still_answered(answered: &Keys, annotations: &Keys) -> Keys {
    let is_same = |key: &str| answered.get(key) == annotations.get(key);
    let pair = [OFFSETS, MIRROR_CONNECTOR];
    let stands = |key: &str| if pair.contains(&key) { pair.into_iter().all(is_same) } else { is_same(key) };
    answered.iter().filter(|(key, _)| stands(key)).map(|(key, value)| (key.clone(), value.clone())).collect()
}

impl Requests {
    /// Reads the annotations of a KafkaConnector.
    pub(super) fn of_connector(resource: &KafkaConnector) -> Requests {
        let mut requests = Requests { offsets_key: "offsets.json".to_owned(), ..Requests::default() };
        if let Some(value) = resource.annotation(RESTART).filter(|value| !value.trim().eq_ignore_ascii_case("false")) {
            requests.restart = restart(value).map(|call| request(&resource.metadata, call, &[RESTART]));
            let rule = "must be true, or a list of includeTasks and onlyFailed";
            requests.warnings.extend(requests.restart.is_none().then(|| invalid(OF_RESTART, RESTART, rule, value)));
        }
        if let Some(value) = resource.annotation(RESTART_TASK) {
            requests.restart_task = restart_task(value).map(|call| request(&resource.metadata, call, &[RESTART_TASK]));
            let warning = || invalid(OF_TASK_RESTART, RESTART_TASK, "must be the id of a task, such as 0", value);
            requests.warnings.extend(requests.restart_task.is_none().then(warning));
        }
        let offsets = resource.annotation(OFFSETS).and_then(OffsetsRequest::parse);
        requests.offsets = offsets.map(|what| request(&resource.metadata, what, &[OFFSETS]));
        requests.warnings.extend(inspect_offsets(resource.annotation(OFFSETS)));
        requests
    }

    /// Reads those annotations of a mirror that name a connector. [`inspect_mirror`] reports the invalid ones.
    pub(super) fn of_mirror(resource: &WorkerResource, connector: &str) -> Requests {
        let after_name = |annotation| resource.annotation(annotation)?.trim().strip_prefix(connector);
        let restart = after_name(RESTART_CONNECTOR).and_then(|rest| match rest {
            "" => restart("true"),
            options => restart(options.strip_prefix(':')?),
        });
        let restart_task = after_name(RESTART_CONNECTOR_TASK).and_then(|rest| restart_task(rest.strip_prefix(':')?));
        let offsets = resource.annotation(OFFSETS).filter(|_| after_name(MIRROR_CONNECTOR) == Some(""));
        let offsets = offsets.and_then(OffsetsRequest::parse);
        Requests {
            restart: restart.map(|call| request(&resource.metadata, call, &[RESTART_CONNECTOR])),
            restart_task: restart_task.map(|call| request(&resource.metadata, call, &[RESTART_CONNECTOR_TASK])),
            offsets: offsets.map(|what| request(&resource.metadata, what, &[OFFSETS, MIRROR_CONNECTOR])),
            // `>` is not allowed in the keys of a ConfigMap.
            offsets_key: format!("{}.json", connector.replace("->", "--")),
            is_of_mirror: true,
            warnings: Vec::new(),
        }
    }
}

/// Returns a warning for each annotation of a mirror that is not a valid request for any of its connectors.
pub(super) fn inspect_mirror(resource: &WorkerResource, connectors: &[&str]) -> Vec<Warning> {
    let all: Vec<Requests> = connectors.iter().map(|name| Requests::of_mirror(resource, name)).collect();
    let names = format!("the name of a connector ({})", connectors.join(", "));
    let mut warnings = Vec::from_iter(inspect_offsets(resource.annotation(OFFSETS)));
    if let Some(value) = resource.annotation(RESTART_CONNECTOR)
        && all.iter().all(|requests| requests.restart.is_none())
    {
        let rule = format!("must be {names}, optionally followed by :includeTasks,onlyFailed");
        warnings.push(invalid(OF_RESTART, RESTART_CONNECTOR, &rule, value));
    }
    if let Some(value) = resource.annotation(RESTART_CONNECTOR_TASK)
        && all.iter().all(|requests| requests.restart_task.is_none())
    {
        let rule = format!("must be {names}, a colon, and the id of a task");
        warnings.push(invalid(OF_TASK_RESTART, RESTART_CONNECTOR_TASK, &rule, value));
    }
    let named = resource.annotation(MIRROR_CONNECTOR);
    match (resource.annotation(OFFSETS), named) {
        (Some(_), _) if !named.is_some_and(|name| connectors.contains(&name.trim())) => {
            let rule = format!("must be {names} while {OFFSETS} is set");
            warnings.push(invalid(OF_OFFSETS, MIRROR_CONNECTOR, &rule, named.unwrap_or_default()));
        }
        (None, Some(_)) => {
            let message = format!("annotation {MIRROR_CONNECTOR} has no effect without {OFFSETS}; set both or neither");
            warnings.push(Warning { reason: Reason::InvalidAnnotation.name(), message });
        }
        _ => {}
    }
    warnings
}

impl OffsetsRequest {
    fn parse(value: &str) -> Option<OffsetsRequest> {
        match value.trim() {
            "list" => Some(OffsetsRequest::List),
            "alter" => Some(OffsetsRequest::Alter),
            "reset" => Some(OffsetsRequest::Reset),
            _ => None,
        }
    }

    /// Returns the reason of warnings about the operation.
    pub(super) const fn reason(self) -> &'static str {
        match self {
            OffsetsRequest::List => "ListOffsets",
            OffsetsRequest::Alter => "AlterOffsets",
            OffsetsRequest::Reset => "ResetOffsets",
        }
    }
}

fn inspect_offsets(value: Option<&str>) -> Option<Warning> {
    let value = value.filter(|value| OffsetsRequest::parse(value).is_none())?;
    Some(invalid(OF_OFFSETS, OFFSETS, "must be list, alter or reset", value))
}

fn restart(value: &str) -> Option<Call> {
    let words: Vec<&str> = value.split(',').map(str::trim).collect();
    let is_valid = value.trim().eq_ignore_ascii_case("true")
        || words.iter().all(|word| ["includeTasks", "onlyFailed"].contains(word));
    let (include_tasks, only_failed) = (words.contains(&"includeTasks"), words.contains(&"onlyFailed"));
    is_valid.then_some(Call::Restart { include_tasks, only_failed })
}

fn restart_task(value: &str) -> Option<Call> {
    value.trim().parse().ok().map(Call::RestartTask)
}

fn request<T>(metadata: &ObjectMeta, what: T, keys: &[&str]) -> Request<T> {
    let annotation = |key: &&str| Some(((*key).to_owned(), metadata.annotations.as_ref()?.get(*key)?.clone()));
    Request { what, annotations: keys.iter().filter_map(annotation).collect() }
}

fn invalid(reason: &'static str, annotation: &str, rule: &str, value: &str) -> Warning {
    Warning { reason, message: format!("annotation {annotation} {rule}; got {value:?}") }
}
