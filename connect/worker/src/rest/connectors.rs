//! Lists, creates, changes and deletes connectors.

use std::collections::BTreeMap;

use ottla_coordination::configs::{TargetState, delete_connector, write_connector, write_target_state};
use ottla_coordination::{Config, Job};
use ottla_http::StatusCode;
use ottla_http::header::LOCATION;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Map, Value, json};

use super::call::{Answer, Call, Refusal, empty, json_response, ok};
use super::{lifecycle, plugins};
use crate::worker::Worker;

/// The characters that are escaped in a path segment.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// `GET /connectors`.
pub(super) fn list(worker: &Worker, call: &Call) -> Answer {
    let names: Vec<String> = worker.configs.state.borrow().connectors.keys().cloned().collect();
    if call.values("expand").next().is_none() {
        return ok(&json!(names));
    }
    // As in Apache's worker, a connector that has no status yet is left out.
    let expand = |name: String| {
        let mut parts = Map::new();
        for part in call.values("expand") {
            match part {
                "info" => parts.insert(part.to_owned(), info(worker, &name).ok()?),
                "status" => parts.insert(part.to_owned(), lifecycle::status(worker, &name, None).ok()?),
                _ => None,
            };
        }
        Some((name, parts))
    };
    ok(&names.into_iter().filter_map(expand).collect())
}

/// Returns a connector's name, settings, tasks and type.
pub(super) fn info(worker: &Worker, name: &str) -> Result<Value, Refusal> {
    let configs = worker.configs.state.borrow();
    let connector = configs.connectors.get(name).ok_or_else(|| Refusal::no_connector(name))?;
    let tasks: Vec<Value> = (0..connector.tasks.len()).map(|task| json!({ "connector": name, "task": task })).collect();
    Ok(json!({ "name": name, "config": connector.config, "tasks": tasks, "type": plugins::type_of(&connector.config) }))
}

/// `GET /connectors/{name}/tasks`.
pub(super) fn tasks(worker: &Worker, name: &str) -> Answer {
    let configs = worker.configs.state.borrow();
    let connector = configs.connectors.get(name).ok_or_else(|| Refusal::no_connector(name))?;
    let describe = |(task, config)| json!({ "id": { "connector": name, "task": task }, "config": config });
    ok(&connector.tasks.iter().enumerate().map(describe).collect())
}

/// `POST /connectors`.
pub(super) async fn create(worker: &Worker, call: &Call) -> Answer {
    let body = call.json()?;
    if let Some(field) = body
        .as_object()
        .into_iter()
        .flat_map(Map::keys)
        .find(|key| !["name", "config", "initial_state"].contains(&key.as_str()))
    {
        return Err(Refusal::bad_request(format!(
            "{field}: is not a field of a connector; use name, config and initial_state"
        )));
    }
    let name = body["name"].as_str().unwrap_or_default().trim();
    let state = match body["initial_state"].as_str().map(str::to_ascii_uppercase).as_deref() {
        None if body["initial_state"].is_null() => None,
        Some("RUNNING") => Some(TargetState::Started),
        Some("PAUSED") => Some(TargetState::Paused),
        Some("STOPPED") => Some(TargetState::Stopped),
        _ => {
            let got = &body["initial_state"];
            return Err(Refusal::bad_request(format!("initial_state: must be RUNNING, PAUSED or STOPPED (got {got})")));
        }
    };
    let config = named(name, read_config(&body["config"])?)?;
    plugins::require_valid(worker, &config).await?;
    let _leading = worker.lead().await?;
    if info(worker, name).is_ok() {
        return Err(Refusal::new(StatusCode::CONFLICT, format!("Connector {name} already exists")));
    }
    write_new(worker, name, &config, state.unwrap_or(TargetState::Started)).await
}

/// `PUT /connectors/{name}/config`.
pub(super) async fn put(worker: &Worker, name: &str, call: &Call) -> Answer {
    let config = named(name, read_config(&call.json()?)?)?;
    plugins::require_valid(worker, &config).await?;
    let _leading = worker.lead().await?;
    match info(worker, name) {
        Ok(_) => replace(worker, name, &config).await,
        Err(_) => write_new(worker, name, &config, TargetState::Started).await,
    }
}

/// `PATCH /connectors/{name}/config`.
pub(super) async fn patch(worker: &Worker, name: &str, call: &Call) -> Answer {
    let changes = read_values(&call.json()?)?;
    let _leading = worker.lead().await?;
    let mut config = read_config(&info(worker, name)?["config"])?;
    for (key, value) in changes {
        match value {
            Some(value) => config.insert(key, value),
            None => config.remove(&key),
        };
    }
    let config = named(name, config)?;
    plugins::require_valid(worker, &config).await?;
    replace(worker, name, &config).await
}

/// `DELETE /connectors/{name}`.
pub(super) async fn delete(worker: &Worker, name: &str) -> Answer {
    let _leading = worker.lead().await?;
    info(worker, name)?;
    worker.configs.apply(delete_connector(name)).await?;
    empty(StatusCode::NO_CONTENT)
}

/// Reads the settings in a request.
pub(super) fn read_config(object: &Value) -> Result<Config, Refusal> {
    let required = |(key, value): (String, Option<String>)| match value {
        Some(value) => Ok((key, value)),
        None => Err(Refusal::bad_request(format!("{key}: Null value can not be supplied as the configuration value."))),
    };
    read_values(object)?.into_iter().map(required).collect()
}

/// Reads an object of scalars. As in Apache's worker, numbers and booleans become strings.
fn read_values(object: &Value) -> Result<BTreeMap<String, Option<String>>, Refusal> {
    let object = object.as_object().ok_or_else(|| Refusal::bad_request("config: must be an object of settings"))?;
    let scalar = |(key, value): (&String, &Value)| match value {
        Value::Null => Ok((key.clone(), None)),
        Value::String(text) => Ok((key.clone(), Some(text.clone()))),
        Value::Bool(_) | Value::Number(_) => Ok((key.clone(), Some(value.to_string()))),
        Value::Array(_) => Err(Refusal::bad_request(format!("{key}: must be a string (got an array)"))),
        Value::Object(_) => Err(Refusal::bad_request(format!("{key}: must be a string (got an object)"))),
    };
    object.iter().map(scalar).collect()
}

/// Adds the name to the settings.
fn named(name: &str, mut config: Config) -> Result<Config, Refusal> {
    match config.insert("name".to_owned(), name.to_owned()) {
        Some(other) if other != name => Err(Refusal::bad_request(format!(
            "Connector name configuration ({other}) doesn't match connector name in the URL ({name})"
        ))),
        _ => Ok(config),
    }
}

async fn write_new(worker: &Worker, name: &str, config: &Config, state: TargetState) -> Answer {
    // The state is always written, because a pause that raced with a deletion may have left one behind.
    worker.configs.apply(vec![write_target_state(name, state), write_connector(name, config)]).await?;
    let mut response = json_response(StatusCode::CREATED, &info(worker, name)?);
    let location = format!("/connectors/{}", utf8_percent_encode(name, RESERVED));
    response.headers_mut().insert(LOCATION, location.parse().expect("an escaped path is a header value"));
    Ok(response)
}

async fn replace(worker: &Worker, name: &str, config: &Config) -> Answer {
    let job = Job::connector(name);
    if worker.configs.state.borrow().job(&job).is_some_and(|(_, current)| current == config) {
        // Apache's worker restarts the connector but not its tasks. A new record would restart both.
        lifecycle::restart(worker, job).await?;
    } else {
        worker.configs.apply(vec![write_connector(name, config)]).await?;
    }
    ok(&info(worker, name)?)
}
