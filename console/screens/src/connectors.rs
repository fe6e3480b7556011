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

use std::collections::BTreeSet;

use futures::future::join_all;
use ottla_advice::connectors::{self as advice, Health};
use ottla_console_cluster::services::{Connect, ConnectCall, Redaction, connector_facts, instances, trace_summary};
use ottla_console_cluster::{Call, Operation, Operations, Page, Problem, Refusal, Reply, Tried, Verb};
use ottla_http::StatusCode;
use serde::Serialize;
use serde_json::Value;
use ts_rs::TS;

use self::secrets::{Secrets, Setting};
use crate::typescript::Types;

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
    #[ts(type = "string")]
    health: Health,
    summary: String,
    tasks: usize,
    running_tasks: usize,
    /// The first line of its first error, with the root cause.
    error: Option<String>,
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
    /// The reason why settings and offsets are left out.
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
    let (mut rows, mut all, mut problems) = (Vec::new(), Vec::new(), Vec::new());
    for (facts, answer) in join_all(connects.iter().map(Connect::survey)).await {
        match answer {
            Ok(connectors) => rows.extend(connectors.iter().map(|(name, one)| {
                let config = Some(&one["info"]["config"]).filter(|_| allowed.contains(Operation::DescribeConfigs));
                describe(&facts.0, name, one["status"].clone(), config).0
            })),
            Err(error) => problems.push(Problem::of_service(format_args!("ask the workers of {}", facts.0), &error)),
        }
        all.push(facts);
    }
    let (summary, count) = (advice::summary(&all), rows.len());
    let failed = rows.iter().filter(|row| row.health == Health::Failed).take(FAILED_MAX).cloned().collect();
    rows.retain(|row| window.admits(&row.name) || window.admits(&row.connect));
    let page = match window.sort {
        "name" => window.page_by_key(rows, |row| row.name.clone()),
        _ => window.page_by_key(rows, |row| (row.health, row.name.clone())),
    };
    let (groups, refusal) = (connects.len(), refusal(call, allowed));
    Ok(Reply::json(&Connectors { summary, groups, count, failed, problems, refusal, page }))
}

/// Returns the keys that a connector's class declares as passwords.
async fn password_keys(connect: &Connect, config: &Value) -> Result<BTreeSet<String>, Problem> {
    match connect.api.password_keys(config["connector.class"].as_str().unwrap_or_default()).await {
        // Workers before Kafka 3.2 lack this route, and the names of the keys decide alone.
        Err(error) if error.is_not_found() => Ok(BTreeSet::new()),
        keys => keys.map_err(|error| Problem::of_service("find out which settings are secret", &error)),
    }
}

async fn show(call: &Call, group: &str, name: &str) -> Result<Reply, Problem> {
    let allowed = rights(call, Operation::Describe).await?;
    let connect = connect(call, group, name)?;
    connect.api.require_health().await.map_err(|error| Problem::of_service("ask the workers", &error))?;
    let status = read(&connect, name, &ConnectCall::Status).await?;
    let mut concealment = Refusal::of_right(allowed, Operation::DescribeConfigs, "the cluster");
    let resource = control::resource_of(call, group, name);
    let revision = call.cluster.part::<stale::Edits>().revision();
    let (mut settings, mut readable) = (Vec::new(), None);
    let mut editable_keys: Vec<String> = Vec::new();
    if concealment.is_none() {
        let config = read(&connect, name, &ConnectCall::Config).await?;
        editable_keys.extend(config.as_object().into_iter().flatten().map(|(key, _)| key.clone()));
        editable_keys.retain(|key| patch::is_tuning(key) || (resource.is_none() && patch::is_password(key, &config)));
        match password_keys(&connect, &config).await {
            Ok(declared) => settings = Secrets::of(&config, &declared).settings,
            Err(Problem { tried, answer, remedy, .. }) => {
                concealment = Some(Refusal { reason: format!("{tried} {answer}"), remedy });
            }
        }
        readable = Some(config);
    }
    let (connector, instances) = describe(group, name, status, readable.as_ref());
    Ok(Reply::json(&ConnectorPage {
        connector,
        instances,
        settings,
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
    let secrets = Secrets::of(&config, &password_keys(&connect, &config).await?);
    let mut reply = connect.api.call(name, &ConnectCall::ListOffsets).await;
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
    let answer = Box::pin(connect.api.call(name, what)).await;
    answer.map_err(|error| Problem::of_service(format_args!("{what} of {name}"), &error))
}

/// Returns a connector's row and its instances. They have errors only for a visitor who may read the configuration.
fn describe(group: &str, name: &str, mut status: Value, config: Option<&Value>) -> (ConnectorRow, Vec<Instance>) {
    config.inspect(|config| Redaction::of(config).status(&mut status));
    let instance = |one: &Value| {
        let trace = config.and(one["trace"].as_str());
        let error = config.filter(|_| one["state"] == "FAILED").map(|_| trace_summary(trace.unwrap_or_default()));
        let (task, trace) = (one["id"].as_u64().map(|id| id as u32), trace.map(str::to_owned));
        Instance { task, state: text(&one["state"]), worker: text(&one["worker_id"]), error, trace }
    };
    let (facts, instances) = (connector_facts(name, &status), Vec::from_iter(instances(&status).map(instance)));
    let row = ConnectorRow {
        connect: group.to_owned(),
        name: name.to_owned(),
        kind: text(&status["type"]),
        health: facts.health(),
        summary: facts.summary(),
        tasks: facts.tasks.len(),
        running_tasks: facts.tasks.iter().filter(|state| *state == "RUNNING").count(),
        error: instances.iter().find_map(|one| one.error.clone()),
    };
    (row, instances)
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_error_is_shown_only_if_it_is_our_own_and_the_visitor_may_read_the_configuration() {
        let config = json!({"login.name": "hunter2"});
        let error = |origin: Option<&str>, config: Option<&Value>| {
            let status = json!({"connector": {"state": "FAILED", "trace": "cannot use it", "origin": origin}});
            let (row, instances) = describe("workers", "a", status, config);
            assert_eq!(row.error, instances[0].trace);
            row.error
        };
        assert_eq!(
            error(None, Some(&config)).unwrap(),
            "[hidden], because it may quote a secret; see the worker's log"
        );
        assert_eq!(error(Some("ottla"), Some(&config)).unwrap(), "cannot use it");
        assert_eq!(error(Some("ottla"), None), None);
    }
}
