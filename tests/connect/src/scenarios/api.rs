//! Scenario 1: a connector is validated, created, read, changed and deleted through the REST API.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::values;
use crate::mirror::Mirror;
use crate::rest::{Rest, Transcript, strings, with};
use crate::{Testbed, Workers, until};

pub(super) fn run(testbed: &mut Testbed) -> Result<String> {
    testbed.compare("rest", play)
}

fn play(testbed: &mut Testbed, workers: &mut Workers, transcript: &Transcript) -> Result<()> {
    let (unrecorded, rest) = (workers.rest(0), workers.rest(workers.count() - 1).recording(transcript));
    let (topic, mirror) = (&transcript.name, Mirror::new(&transcript.name, &testbed.source, &testbed.target));
    let (name, config) = mirror.source_connector(2);
    let (path, config) = (format!("/connectors/{name}"), with(config, &json!({"name": name})));
    testbed.source.create(topic, 2, &[])?;
    testbed.source.write_values(topic, &values(0..3))?;

    let cluster = testbed.target.admin("the cluster tells its id", async |admin| admin.cluster().await)?;
    ensure!(rest.get("/")?["kafka_cluster_id"] == cluster.id.as_str(), "the worker names another cluster");
    rest.wait_for_connectors(&[])?;
    validate(&unrecorded, &config, transcript)?;

    let new = json!({"name": name, "config": config});
    ensure!(
        rest.expect("POST /connectors", &new, 201)?["config"] == config,
        "the created connector has other settings"
    );
    rest.wait_for_states(&name, "RUNNING", &["RUNNING"; 2])?;
    until("a second connector of that name is refused", || {
        let (status, answer) = rest.call("POST /connectors", &new)?;
        ensure!(status == 409 && answer["message"].to_string().contains("already exists"), "{status}: {answer}");
        Ok(())
    })?;
    rest.wait_for_connectors(&[&name])?;
    let tasks = json!([{"connector": name, "task": 0}, {"connector": name, "task": 1}]);
    let info = json!({"name": name, "config": config, "tasks": tasks, "type": "source"});
    rest.wait_for(&path, "its settings and two tasks", |answer| *answer == info)?;
    ensure!(rest.get(&format!("{path}/config"))? == config, "the settings changed");
    rest.wait_for("/connectors?expand=info&expand=status", "information and status", |all| {
        all[&name]["info"] == info && strings(&all[&name]["status"]["tasks"], "state") == ["RUNNING"; 2]
    })?;
    rest.wait_for(&format!("{path}/tasks/1/status"), "a running task", |task| task["state"] == "RUNNING")?;
    check_tasks(&unrecorded, &path, topic)?;

    testbed.target.wait_for_values(&mirror.remote(topic), &values(0..3))?;
    let used = json!({&name: {"topics": [mirror.remote(topic)]}});
    rest.wait_for(&format!("{path}/topics"), "the mirrored topic", |topics| *topics == used)?;

    change(&rest, &name, &config)?;
    rest.delete(&name)?;
    rest.wait_for_connectors(&[])?;
    for request in ["GET {}", "GET {}/config", "GET {}/tasks", "DELETE {}", "PUT {}/pause", "POST {}/restart"] {
        rest.send(&request.replace("{}", &path), 404)?;
    }
    Ok(())
}

/// Checks the list of plugins and the validation of settings. The runtimes describe settings in their own words.
fn validate(rest: &Rest<'_>, config: &Value, transcript: &Transcript) -> Result<()> {
    let plugins = rest.get("/connector-plugins")?;
    let mut classes = strings(&plugins, "class");
    classes.retain(|class| class.starts_with("org.apache.kafka.connect.mirror."));
    classes.sort_unstable();
    ensure!(classes.len() == 3, "the worker has the plugins {plugins}");
    transcript.record("GET /connector-plugins", &json!(classes));

    let request = "PUT /connector-plugins/MirrorSourceConnector/config/validate";
    let valid = rest.expect(request, config, 200)?;
    ensure!(valid["error_count"] == 0, "valid settings are refused: {:?}", refused(&valid));
    let invalid = with(config.clone(), &json!({"replication.factor": "many"}));
    let invalid_result = rest.expect(request, &invalid, 200)?;
    ensure!(refused(&invalid_result) == ["replication.factor"], "it refuses {:?}", refused(&invalid_result));
    transcript.record(request, &invalid_result["name"]);

    let rest = rest.clone().recording(transcript);
    rest.expect("POST /connectors", &json!({"name": config["name"], "config": invalid}), 400)?;
    rest.expect("PUT /connectors/another-name/config", config, 400).map(drop)
}

/// Returns the names of the settings that a validation refused.
fn refused(validation: &Value) -> Vec<&str> {
    let settings = validation["configs"].as_array().into_iter().flatten().map(|setting| &setting["value"]);
    let has_errors = |value: &&Value| value["errors"].as_array().is_some_and(|errors| !errors.is_empty());
    settings.filter(has_errors).filter_map(|value| value["name"].as_str()).collect()
}

/// Checks that each task has one partition. Either runtime must be able to run these settings.
fn check_tasks(rest: &Rest<'_>, path: &str, topic: &str) -> Result<()> {
    let tasks = rest.get(&format!("{path}/tasks"))?;
    let configs: Value = tasks.as_array().into_iter().flatten().map(|task| task["config"].clone()).collect();
    let mut partitions = strings(&configs, "task.assigned.partitions");
    partitions.sort_unstable();
    ensure!(partitions == [format!("{topic}-0"), format!("{topic}-1")], "the tasks are {tasks}");
    let class = "org.apache.kafka.connect.mirror.MirrorSourceTask";
    ensure!(strings(&configs, "task.class") == [class; 2], "the tasks are {tasks}");
    Ok(())
}

/// Replaces the settings, and then patches them.
fn change(rest: &Rest<'_>, name: &str, config: &Value) -> Result<()> {
    let path = format!("/connectors/{name}/config");
    let replaced = with(config.clone(), &json!({"offset.lag.max": "7"}));
    ensure!(rest.expect(&format!("PUT {path}"), &replaced, 200)?["config"] == replaced, "PUT kept old settings");
    rest.wait_for(&path, "the new settings", |answer| *answer == replaced)?;

    let patched = with(config.clone(), &json!({"tasks.max": "1"}));
    let answer = rest.expect(&format!("PATCH {path}"), &json!({"tasks.max": "1", "offset.lag.max": null}), 200)?;
    ensure!(answer["config"] == patched, "PATCH gave {answer}");
    rest.wait_for_states(name, "RUNNING", &["RUNNING"]).map(drop)
}
