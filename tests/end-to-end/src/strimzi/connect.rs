//! Reproduces Strimzi's KafkaConnect with real workers, and creates its connector.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::objects::{Writer, ready_status, set_status};
use crate::namespace::{Namespace, pod_address};

/// The KafkaConnect's name for kubectl.
pub const CONNECT: &str = "kafkaconnect/my";
/// The connector's name for kubectl. It copies `my-topic` to `connect.my-topic`.
pub const CONNECTOR: &str = "kafkaconnector/copy";
/// The pods of the workers.
pub const WORKERS: [&str; 2] = ["my-connect-0", "my-connect-1"];

/// A worker gives up a request after 90 s.
const CALL_MAX: Duration = Duration::from_secs(120);

/// Returns Strimzi's objects for the KafkaConnect.
pub(super) fn objects(writer: &Writer<'_>) -> Result<Vec<Value>> {
    let mut objects: Vec<Value> = serde_json::from_value(writer.parse(include_str!("connect.yaml"))?.remove(0))?;
    let pods = objects.iter_mut().find_map(|object| object.pointer_mut("/spec/pods")).context("find the pod")?;
    *pods = Value::from_iter(WORKERS.map(|name| {
        let mut pod = pods[0].clone();
        pod["metadata"]["name"] = name.into();
        pod["spec"]["hostname"] = name.into();
        pod
    }));
    Ok(objects)
}

/// Creates the connector of the KafkaConnector, and waits until its task runs.
pub(super) fn start_connector(namespace: &Namespace) -> Result<()> {
    namespace.wait_ready(CONNECT)?;
    let mut spec = namespace.get(CONNECTOR)?["spec"].take();
    spec["config"]["connector.class"] = spec["class"].take();
    create_connector(namespace, "copy", &spec["config"])?;
    let status = || call(namespace, "GET", "copy/status", "").unwrap_or_default();
    namespace.wait(CONNECTOR, "running a task", |_| status()["tasks"][0]["state"] == "RUNNING")?;
    set_status(namespace.name(), CONNECTOR, &ready_status(json!({"connectorStatus": status()})))
}

/// Creates a connector through the REST API.
///
/// # Errors
/// When the workers keep refusing it.
pub fn create_connector(namespace: &Namespace, name: &str, config: &Value) -> Result<()> {
    // Workers refuse a change while they rebalance.
    let put = || call(namespace, "PUT", &format!("{name}/config"), &config.to_string());
    namespace.wait(CONNECT, "accepting a connector", |_| put().inspect_err(|error| eprintln!("{error:#}")).is_ok())?;
    Ok(())
}

fn call(namespace: &Namespace, method: &str, path: &str, body: &str) -> Result<Value> {
    let address = pod_address(&namespace.get(&format!("pod/{}", WORKERS[0]))?, 8083)?.to_string();
    let (code, body) = ottla_harness::http::call(&address, method, &format!("/connectors/{path}"), body, CALL_MAX)?;
    ensure!(code < 300, "{method} {path}: {body}");
    Ok(serde_json::from_str(&body)?)
}
