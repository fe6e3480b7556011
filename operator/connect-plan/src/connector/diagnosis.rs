//! Explains why a connector is not ready, with the cause and the remedy, from what the workers report.

use ottla_model::condition::{Outlook, Trouble};
use ottla_model::time::text_of;
use serde_json::Value;

use super::restarts::NextRestart;
use super::{Call, RestError};
use crate::model::{Connector, State};
use crate::status::{CREATING, UPDATING};

/// The reason for a failed call. Strimzi uses the same name.
pub(super) const REST_ERROR: &str = "ConnectRestException";

/// The most characters quoted from one line of a trace or from an error. Some exceptions include a whole record.
const QUOTE_CHARS_MAX: usize = 1000;
/// The messages with which Java's clients give up on a cluster.
pub(super) const UNREACHABLE: [&str; 4] = [
    "No resolvable bootstrap urls",
    "Timed out waiting for a node assignment",
    "Timed out waiting to send the call",
    "Timeout expired while fetching topic metadata",
];

/// A condition of type `Warning`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Warning {
    pub(super) reason: &'static str,
    pub(super) message: String,
}

/// Returns the state of a connector that has just been given its configuration.
pub(super) fn configured(is_new: bool) -> Trouble {
    match is_new {
        true => Trouble::underway(CREATING, "waiting for a worker to start the connector".to_owned()),
        false => Trouble::underway(UPDATING, "waiting for the workers to apply the new configuration".to_owned()),
    }
}

/// Returns the state of a connector whose pass has not finished.
pub(super) fn pending() -> Trouble {
    Trouble::underway(UPDATING, "waiting for the workers to respond".to_owned())
}

pub(super) fn of_call(call: &Call, error: &RestError) -> Trouble {
    let is_stalled = matches!(error, RestError::Refused { status: 400, .. });
    let outlook = if is_stalled { Outlook::Stalled } else { Outlook::Passing };
    Trouble { reason: REST_ERROR, message: failed_call(call, error), outlook }
}

/// Describes a failed call in one line.
pub(super) fn failed_call(call: &Call, error: &RestError) -> String {
    let text = error.to_string();
    // Users of the operator do not call the REST API.
    let lines = text.lines().filter(|line| !line.starts_with("You can also find the above list of errors"));
    format!("could not {call}: {}", quote(&lines.collect::<Vec<_>>().join(" ")))
}

/// Returns whether an error says that no installed plugin has the connector's class and version.
pub(super) fn is_unknown_class(wanted: &Connector, error: &RestError) -> bool {
    let RestError::Refused { message, .. } = error else { return false };
    // From the second attempt on, Kafka 4.3 fails with a NullPointerException while it describes a missing version.
    let is_of_version = message.contains("VersionedPluginLoadingException")
        || [format!("{} not found", wanted.class()), format!("{}Connector not found", wanted.class())]
            .iter()
            .any(|words| message.contains(&format!("{words} that matches the version range")));
    message.contains("Failed to find any class that implements Connector")
        || (is_of_version && setting(wanted, "connector.plugin.version").is_some())
}

/// Explains an unknown connector class. `plugins` is the reply to [`Call::Plugins`].
pub(super) fn unknown_class(wanted: &Connector, plugins: Option<&Value>) -> Trouble {
    let class = wanted.class();
    let version = setting(wanted, "connector.plugin.version").map(|version| format!(" in version {version}"));
    let describe = |plugin: &Value| match (plugin["class"].as_str()?, plugin["version"].as_str()) {
        (class, Some(installed)) if version.is_some() => Some(format!("{class} {installed}")),
        (class, _) => Some(class.to_owned()),
    };
    let mut classes: Vec<String> =
        plugins.and_then(Value::as_array).into_iter().flatten().filter_map(describe).collect();
    classes.sort();
    classes.dedup();
    let installed = if classes.is_empty() { String::new() } else { format!(" ({})", classes.join(", ")) };
    let message = format!(
        "spec.class must be one of the installed connector classes{installed}; got {class:?}{}. Correct the name, or add \
         the plugin to spec.build.plugins or spec.plugins of the KafkaConnect",
        version.unwrap_or_default()
    );
    Trouble::stalled("UnknownConnectorClass", message)
}

/// Returns why a connector with this status is not ready, if it is not.
pub(super) fn of_status(wanted: &Connector, status: Option<&Value>, next_restart: NextRestart) -> Option<Trouble> {
    let Some(status) = status else {
        let mut problem = configured(true);
        problem.message += &source_hint(wanted);
        return Some(problem);
    };
    let failed: Vec<&Value> = instances(status).filter(|instance| instance["state"] == "FAILED").collect();
    if !failed.is_empty() {
        return Some(of_failure(wanted, &failed, next_restart));
    }
    let target = state_name(wanted.state);
    let behind = instances(status).find(|instance| instance["state"] != target)?;
    let state = behind["state"].as_str().unwrap_or("in an unknown state");
    let hint = if state == "UNASSIGNED" { source_hint(wanted) } else { String::new() };
    Some(Trouble::underway(UPDATING, format!("{} is {state}, and should be {target}{hint}", subject(behind))))
}

/// Returns a warning for a mirror that runs but copies nothing. Apache's connector reports no error when it cannot list
/// the source's topics; it just has no tasks.
pub(super) fn idle_mirror(wanted: &Connector, status: &Value) -> Option<Warning> {
    let is_source = wanted.class().ends_with("MirrorSourceConnector");
    let source = source(wanted).filter(|_| is_source && wanted.state == State::Running)?;
    let message = format!(
        "no topic is mirrored: either no topic matches the pattern, or the workers cannot reach the source cluster at \
         {source}; check the pattern, and the source's bootstrapServers, tls and authentication"
    );
    instances(status).nth(1).is_none().then_some(Warning { reason: "NothingMirrored", message })
}

/// Returns whether a connector or one of its tasks has failed, given its status from the REST API.
pub fn has_failed(status: &Value) -> bool {
    instances(status).any(|instance| instance["state"] == "FAILED")
}

/// Returns the states of the connector and of its tasks.
pub fn instances(status: &Value) -> impl Iterator<Item = &Value> {
    std::iter::once(&status["connector"]).chain(status["tasks"].as_array().into_iter().flatten())
}

/// Returns Connect's name of a state.
pub(super) const fn state_name(state: State) -> &'static str {
    match state {
        State::Running => "RUNNING",
        State::Paused => "PAUSED",
        State::Stopped => "STOPPED",
    }
}

/// Returns the first line of a stack trace, and its root cause. The first line alone is often only Connect's wrapper,
/// such as "Tolerance exceeded in error handler".
pub fn summary(trace: &str) -> String {
    let first = trace.lines().next().unwrap_or("the worker reports no reason").trim();
    let root = trace.lines().rev().find_map(|line| line.strip_prefix("Caused by: ")).map(str::trim);
    match root.filter(|root| !first.contains(root)) {
        Some(root) => format!("{}; caused by {}", quote(first), quote(root)),
        None => quote(first),
    }
}

fn of_failure(wanted: &Connector, failed: &[&Value], next_restart: NextRestart) -> Trouble {
    let trace = failed[0]["trace"].as_str().unwrap_or_default();
    let others = if failed.len() == 1 { String::new() } else { format!(" (and {} more)", failed.len() - 1) };
    let mut message = format!("{}{others} has failed: {}", subject(failed[0]), summary(trace).trim_end_matches('.'));
    let mut reason = if failed[0]["id"].is_null() { "ConnectorFailed" } else { "TaskFailed" };
    if let Some(source) = source(wanted).filter(|_| UNREACHABLE.iter().any(|words| trace.contains(words))) {
        reason = "ClusterUnreachable";
        message += &format!(
            ". Check that the workers can reach the source cluster at {source}, and its bootstrapServers, tls and \
             authentication"
        );
    }
    message += &match next_restart {
        NextRestart::At(time) => format!(". The next automatic restart is at {}", text_of(time)),
        NextRestart::Exhausted(max) => {
            format!(". autoRestart.maxRestarts ({max}) is reached; remove the cause, and restart it by annotation")
        }
        NextRestart::Disabled => ". Remove the cause, and restart it by annotation".to_owned(),
    };
    let outlook = if matches!(next_restart, NextRestart::At(_)) { Outlook::Passing } else { Outlook::Stalled };
    Trouble { reason, message, outlook }
}

/// Returns advice for a mirror that does not start: Apache's connectors wait for their source for minutes.
fn source_hint(wanted: &Connector) -> String {
    let hint = |source| format!("; if this lasts, check that the workers can reach the source cluster at {source}");
    source(wanted).map(hint).unwrap_or_default()
}

pub(super) fn source(wanted: &Connector) -> Option<&str> {
    setting(wanted, "source.cluster.bootstrap.servers")
}

fn setting<'a>(wanted: &'a Connector, key: &str) -> Option<&'a str> {
    wanted.config.get(key).map(String::as_str)
}

fn subject(instance: &Value) -> String {
    instance["id"].as_i64().map_or_else(|| "the connector".to_owned(), |id| format!("task {id}"))
}

fn quote(text: &str) -> String {
    match text.char_indices().nth(QUOTE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
