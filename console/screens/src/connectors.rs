//! Connectors: the state of each connector and its tasks, its errors, configuration and offsets.
//!
//! Connect has no permissions, so rights on the Kafka cluster stand in: `Describe` for states, `DescribeConfigs` for
//! errors, configurations and offsets, and `Alter` for the actions in `control` and `edit`. Editing also needs the consent
//! of the console's owner, because a connector runs code in the workers.

mod control;
mod edit;
mod patch;
mod secrets;
mod stale;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::future::join_all;
use ottla_advice::connectors::{self as advice, ConnectorFacts};
use ottla_console_cluster::services::{Connect, ConnectCall, RestError, trace_summary};
use ottla_console_cluster::{Call, Operation, Operations, Page, Problem, Refusal, Reply, Tried, Verb};
use ottla_http::StatusCode;
use serde::Serialize;
use serde_json::Value;
use ts_rs::TS;

use self::secrets::{Secrets, Setting};
use crate::typescript::Types;

/// The wait for one group of workers, so that a dead one does not hold up the others.
const WAIT_MAX: Duration = Duration::from_secs(5);
/// The failures that are spelled out above the table. More than these usually have one cause.
const FAILED_MAX: usize = 3;

/// The list of connectors.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct Connectors {
    summary: String,
    /// The number of groups of workers, and of their connectors.
    groups: usize,
    count: usize,
    /// The first connectors that have failed, whatever the table's filter is.
    failed: Vec<ConnectorRow>,
    /// The groups that did not answer.
    problems: Vec<Problem>,
    refusal: Option<Refusal>,
    #[serde(flatten)]
    page: Page<ConnectorRow>,
}

#[derive(Clone, Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct ConnectorRow {
    /// Its group of workers.
    connect: String,
    name: String,
    /// `source` or `sink`.
    kind: String,
    health: Health,
    summary: String,
    tasks: usize,
    running_tasks: usize,
    /// The first line of its first error, with the root cause.
    error: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, TS)]
#[serde(rename_all = "kebab-case")]
enum Health {
    Failed,
    Starting,
    Paused,
    Stopped,
    Running,
}

/// The page of a connector.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct ConnectorPage {
    connector: ConnectorRow,
    /// The connector itself, and then its tasks.
    instances: Vec<Instance>,
    settings: Vec<Setting>,
    editable_keys: Vec<String>,
    revision: u32,
    /// The resource that it comes from, such as "KafkaConnector orders-sink".
    resource: Option<String>,
    /// The reason why errors, settings and offsets are left out.
    concealment: Option<Refusal>,
    edit_refusal: Option<Refusal>,
    refusal: Option<Refusal>,
}

#[derive(Debug, Serialize, TS)]
struct Instance {
    /// The task's id; `null` for the connector.
    task: Option<u32>,
    /// Connect's name of its state.
    state: String,
    worker: String,
    error: Option<String>,
    trace: Option<String>,
}

/// A position of a connector. Both parts are JSON as text, so that no digit is lost.
#[derive(Debug, Serialize, TS)]
struct OffsetRow {
    partition: String,
    offset: String,
}

pub(crate) fn types(types: &mut Types) {
    types.add::<Connectors>().add::<ConnectorPage>().add::<OffsetRow>().add::<control::Control>();
    types.add::<patch::Patch>();
}

pub(crate) async fn route(call: &Call) -> Result<Reply, Problem> {
    match (call.verb, call.path().as_slice()) {
        (Verb::Get, []) => Box::pin(list(call)).await,
        (Verb::Get, [connect, name]) => Box::pin(show(call, connect, name)).await,
        (Verb::Get, [connect, name, "offsets"]) => Box::pin(offsets(call, connect, name)).await,
        (Verb::Post, [connect, name]) => Box::pin(control::route(call, connect, name)).await,
        (Verb::Post, [connect, name, "config"]) => Box::pin(edit::route(call, connect, name)).await,
        _ => Err(call.unknown()),
    }
}

async fn list(call: &Call) -> Result<Reply, Problem> {
    let (window, connects) = (call.window(&["health", "name"])?, call.cluster.services().connects);
    let allowed = if connects.is_empty() { Operations::default() } else { rights(call, Operation::Describe).await? };
    let shows_errors = allowed.contains(Operation::DescribeConfigs);
    let answers = join_all(connects.iter().map(|connect| read_rows(connect, shows_errors))).await;
    let (mut rows, mut all, mut silent, mut problems) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    for (connect, answer) in connects.iter().zip(answers) {
        match answer {
            Ok(connectors) => {
                for (row, facts) in connectors {
                    rows.push(row);
                    all.push(facts);
                }
            }
            Err(error) => {
                silent.push(connect.name.as_str());
                problems.push(Problem::of_service(format_args!("ask the workers of {}", connect.name), &error));
            }
        }
    }
    let (summary, count) = (advice::summary(connects.len(), &silent, &all), all.len());
    let failed = rows.iter().filter(|row| row.health == Health::Failed).take(FAILED_MAX).cloned().collect();
    rows.retain(|row| window.admits(&row.name) || window.admits(&row.connect));
    let page = match window.sort {
        "name" => window.page_by_key(rows, |row| row.name.clone()),
        _ => window.page_by_key(rows, |row| (row.health, row.name.clone())),
    };
    let (groups, refusal) = (connects.len(), refusal(call, allowed));
    Ok(Reply::json(&Connectors { summary, groups, count, failed, problems, refusal, page }))
}

/// Reads the connectors of one group of workers. An error is left out unless the secrets that it may quote are known.
async fn read_rows(connect: &Connect, shows_errors: bool) -> Result<Vec<(ConnectorRow, ConnectorFacts)>, RestError> {
    let connectors = in_time(connect, connect.api.connectors()).await?;
    let failed = connectors.values().filter(|one| shows_errors && first_trace(&one["status"]).is_some());
    let classes: BTreeSet<&str> = failed.map(|one| class_of(&one["info"]["config"])).collect();
    let asking: Vec<_> = classes.iter().map(|class| password_keys(connect, class)).collect();
    let answers = join_all(asking).await;
    let declared: BTreeMap<_, _> = classes.iter().copied().zip(answers).collect();
    let rows = connectors.iter().map(|(name, one)| {
        let (config, status) = (&one["info"]["config"], &one["status"]);
        let keys = declared.get(class_of(config)).and_then(|keys| keys.as_ref().ok());
        (row(connect, name, status, keys.map(|keys| Secrets::of(config, keys)).as_ref()), facts(name, status))
    });
    Ok(rows.collect())
}

/// Returns the keys that a connector's class declares as passwords.
async fn password_keys(connect: &Connect, class: &str) -> Result<BTreeSet<String>, Problem> {
    match in_time(connect, connect.api.password_keys(class)).await {
        // Workers before Kafka 3.2 lack this route, and the names of the keys decide alone.
        Err(error) if error.is_not_found() => Ok(BTreeSet::new()),
        keys => keys.map_err(|error| Problem::of_service("find out which settings are secret", &error)),
    }
}

async fn show(call: &Call, group: &str, name: &str) -> Result<Reply, Problem> {
    let allowed = rights(call, Operation::Describe).await?;
    let connect = connect(call, group, name)?;
    let status = read(&connect, name, &ConnectCall::Status).await?;
    let mut concealment = Refusal::of_right(allowed, Operation::DescribeConfigs, "the cluster");
    let resource = control::resource_of(call, group, name);
    let revision = call.cluster.part::<stale::Edits>().revision();
    let mut secrets = None;
    let mut editable_keys: Vec<String> = Vec::new();
    if concealment.is_none() {
        let config = read(&connect, name, &ConnectCall::Config).await?;
        editable_keys.extend(config.as_object().into_iter().flatten().map(|(key, _)| key.clone()));
        editable_keys.retain(|key| patch::is_tuning(key) || (resource.is_none() && patch::is_password(key, &config)));
        match password_keys(&connect, class_of(&config)).await {
            Ok(declared) => secrets = Some(Secrets::of(&config, &declared)),
            Err(Problem { tried, answer, remedy, .. }) => {
                concealment = Some(Refusal { reason: format!("{tried} {answer}"), remedy });
            }
        }
    }
    let instance = |one: &Value| {
        let trace = secrets.as_ref().zip(one["trace"].as_str()).map(|(secrets, trace)| secrets.redaction.trace(trace));
        let (task, error) = (one["id"].as_u64().map(|id| id as u32), trace.as_deref().map(trace_summary));
        Instance { task, state: text(&one["state"]), worker: text(&one["worker_id"]), error, trace }
    };
    Ok(Reply::json(&ConnectorPage {
        connector: row(&connect, name, &status, secrets.as_ref()),
        instances: instances(&status).map(instance).collect(),
        settings: secrets.map(|secrets| secrets.settings).unwrap_or_default(),
        editable_keys,
        revision,
        edit_refusal: concealment.clone().or_else(|| edit::refusal(call, allowed, resource.as_deref())),
        resource: resource.map(|one| format!("{} {}", one.kind.name(), one.name)),
        concealment,
        refusal: refusal(call, allowed),
    }))
}

async fn offsets(call: &Call, group: &str, name: &str) -> Result<Reply, Problem> {
    let window = call.window(&["partition"])?;
    rights(call, Operation::DescribeConfigs).await?;
    let connect = connect(call, group, name)?;
    let config = read(&connect, name, &ConnectCall::Config).await?;
    let secrets = Secrets::of(&config, &password_keys(&connect, class_of(&config)).await?);
    let mut reply = in_time(&connect, connect.api.call(name, &ConnectCall::ListOffsets)).await;
    secrets.redaction.reply(&ConnectCall::ListOffsets, &mut reply);
    let listed = reply.map_err(|error| Problem::of_service(format_args!("list the offsets of {name}"), &error))?;
    let fields = |value: &Value| offset_text(&secrets.redaction.offsets(value));
    let rows = listed["offsets"].as_array().into_iter().flatten();
    let rows = rows.map(|one| OffsetRow { partition: fields(&one["partition"]), offset: fields(&one["offset"]) });
    let rows = rows.filter(|row| window.admits(&row.partition)).collect();
    Ok(Reply::json(&window.page_by_key(rows, |row| row.partition.clone())))
}

/// Returns the fields of a partition or an offset as they are shown.
fn offset_text(value: &Value) -> String {
    let fields = value.as_object().into_iter().flatten();
    let fields =
        fields.map(|(key, value)| format!("{key}: {}", value.as_str().map_or(value.to_string(), str::to_owned)));
    fields.collect::<Vec<_>>().join(", ")
}

/// Asks a broker for the visitor's rights on the cluster, and fails unless they include one.
async fn rights(call: &Call, needed: Operation) -> Result<Operations, Problem> {
    let allowed = call.visitor.admin().await?.cluster_operations().await.tried("check your rights")?;
    match Refusal::of_right(allowed, needed, "the cluster") {
        Some(Refusal { reason, remedy }) => Err(Problem::new(StatusCode::FORBIDDEN, "show connectors", reason, remedy)),
        None => Ok(allowed),
    }
}

fn refusal(call: &Call, allowed: Operations) -> Option<Refusal> {
    Refusal::of_read_only(call).or_else(|| Refusal::of_right(allowed, Operation::Alter, "the cluster"))
}

fn connect(call: &Call, group: &str, name: &str) -> Result<Connect, Problem> {
    let found = call.cluster.services().connects.into_iter().find(|connect| connect.name == group);
    found.ok_or_else(|| Problem::not_found("connector", name))
}

async fn read(connect: &Connect, name: &str, what: &ConnectCall) -> Result<Value, Problem> {
    let answer = in_time(connect, connect.api.call(name, what)).await;
    answer.map_err(|error| Problem::of_service(format_args!("{what} of {name}"), &error))
}

async fn in_time<T>(connect: &Connect, asking: impl Future<Output = Result<T, RestError>>) -> Result<T, RestError> {
    let late =
        |_| RestError::Unanswered(format!("{} did not respond within {} s", connect.api.url(), WAIT_MAX.as_secs()));
    tokio::time::timeout(WAIT_MAX, Box::pin(asking)).await.map_err(late)?
}

/// Returns a connector's row. Without `secrets` it has no error, since that may quote a record or a setting.
fn row(connect: &Connect, name: &str, status: &Value, secrets: Option<&Secrets>) -> ConnectorRow {
    let facts = facts(name, status);
    let trace = first_trace(status);
    ConnectorRow {
        connect: connect.name.clone(),
        name: name.to_owned(),
        kind: text(&status["type"]),
        health: match facts.health() {
            advice::Health::Failed => Health::Failed,
            advice::Health::Starting => Health::Starting,
            advice::Health::Paused => Health::Paused,
            advice::Health::Stopped => Health::Stopped,
            advice::Health::Running => Health::Running,
        },
        summary: facts.summary(),
        tasks: facts.tasks.len(),
        running_tasks: facts.tasks.iter().filter(|state| *state == "RUNNING").count(),
        error: secrets.zip(trace).map(|(secrets, trace)| trace_summary(&secrets.redaction.trace(trace))),
    }
}

fn facts(name: &str, status: &Value) -> ConnectorFacts {
    let tasks = instances(status).skip(1).map(|task| text(&task["state"])).collect();
    ConnectorFacts { name: name.to_owned(), state: text(&status["connector"]["state"]), tasks }
}

fn first_trace(status: &Value) -> Option<&str> {
    instances(status).filter(|one| one["state"] == "FAILED").find_map(|one| one["trace"].as_str())
}

fn class_of(config: &Value) -> &str {
    config["connector.class"].as_str().unwrap_or_default()
}

fn instances(status: &Value) -> impl Iterator<Item = &Value> {
    std::iter::once(&status["connector"]).chain(status["tasks"].as_array().into_iter().flatten())
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use ottla_console_cluster::services::RestApi;
    use ottla_http::{Request, Response, Server, Stop};
    use serde_json::json;

    use super::*;

    fn answer_as_worker(request: &Request) -> Response {
        let status = json!({"connector": {"state": "FAILED", "trace": "cannot use hunter2"}});
        let failed =
            |class| json!({"info": {"config": {"connector.class": class, "login.name": "hunter2"}}, "status": status});
        let (code, body) = match request.uri.path() {
            "/connectors" => (StatusCode::OK, json!({"a": failed("Known"), "b": failed("Busy"), "c": failed("Old")})),
            "/connector-plugins/Known/config" => (StatusCode::OK, json!([{"name": "login.name", "type": "PASSWORD"}])),
            "/connector-plugins/Busy/config" => (StatusCode::INTERNAL_SERVER_ERROR, json!({"message": "busy"})),
            _ => (StatusCode::NOT_FOUND, json!({"message": "not found"})),
        };
        ottla_http::response(code, "application/json", body.to_string())
    }

    #[tokio::test]
    async fn a_declared_password_stays_out_of_the_list_even_if_the_worker_fails_to_name_it() {
        let socket = ottla_http::bind(Some("127.0.0.1"), 0).unwrap();
        let api = RestApi::new(&format!("http://{}", socket.local_addr().unwrap()));
        let respond = |request| std::future::ready(answer_as_worker(&request));
        tokio::spawn(Server::default().serve(socket, Stop::default(), respond));
        let rows = read_rows(&Connect { name: "workers".to_owned(), api }, true).await.unwrap();
        let errors: Vec<_> = rows.iter().map(|(row, _)| row.error.as_deref()).collect();
        let hidden = Some("[hidden], because it may quote a secret; see the worker's log");
        assert_eq!(errors, [hidden, None, hidden]);
    }
}
