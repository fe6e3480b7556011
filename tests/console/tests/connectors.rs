//! Compares what the console and the command line say about a native mirror with what is wrong with it.
#![allow(clippy::unwrap_used, reason = "the support code fails like the tests that call it")]

use std::process::Command;
use std::time::Duration;

use ottla_client::{Admin, NewRecord, NewTopic, Producer};
use ottla_harness::process::{self, Process};
use ottla_harness::{OttlaBroker, http, ports};
use ottla_test_cluster::until;
use ottla_test_console::{Console, ottla};
use serde_json::{Value, json};
use tempfile::TempDir;

const ROUTE: &str = "connectors/main/copy";
/// The line by which a worker knows that an operator has written its properties.
const OF_OPERATOR: &str = "config.providers=strimzienv\n\
    config.providers.strimzienv.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider";

/// A worker that mirrors the topic `orders` of its own broker, and a console that knows only their addresses.
struct Scene {
    console: Console,
    worker: Process,
    address: String,
    broker: OttlaBroker,
    _folder: TempDir,
}

impl Scene {
    fn start(more: &str) -> Scene {
        let (folder, [port]) = (tempfile::tempdir().unwrap(), ports::free().unwrap());
        let properties = ["group.initial.rebalance.delay.ms=0", "message.max.bytes=50000"].map(str::to_owned);
        let broker = OttlaBroker::start_configured(folder.path(), &properties).unwrap();
        let (address, bootstrap, file) = (format!("127.0.0.1:{port}"), &broker.bootstrap, folder.path().join("worker"));
        let topics = ["config", "offset", "status"]
            .map(|kind| format!("{kind}.storage.topic={kind}\n{kind}.storage.replication.factor=-1\n"));
        let own = format!("bootstrap.servers={bootstrap}\ngroup.id=workers\nlisteners=http://{address}");
        std::fs::write(&file, format!("{own}\n{}{more}", topics.concat())).unwrap();
        let mut command = Command::new(process::built("ottla-connect").unwrap());
        let worker = Process::start("worker", command.arg("mirror").arg(&file), &file.with_extension("log")).unwrap();
        let url = format!("connect.main.url=http://{address}");
        let console = Console::start(bootstrap, &["connect=main", &url, "connectors.editable=true"]).unwrap();
        let config = json!({
            "connector.class": "MirrorSourceConnector",
            "topics": "orders",
            "config.properties.exclude": "max.message.bytes",
            "source.cluster.bootstrap.servers": bootstrap,
            "source.cluster.sasl.mechanism": "PLAIN",
            "source.cluster.sasl.jaas.config": "M required username=a password=canary;",
            "target.cluster.bootstrap.servers": bootstrap,
            "sync.topic.acls.enabled": "false",
        });
        let scene = Scene { console, worker, address, broker, _folder: folder };
        scene.produce(1);
        until("the connector exists", || Ok((scene.call("PUT", "config", &config.to_string()).0 == 201).then_some(())))
            .unwrap();
        scene.await_summary("copy runs with 1 task.");
        scene
    }

    fn call(&self, method: &str, path: &str, body: &str) -> (u16, String) {
        let path = format!("/connectors/copy/{path}");
        http::call(&self.address, method, &path, body, Duration::from_secs(60)).unwrap_or_default()
    }

    fn produce(&self, bytes: usize) {
        let (bootstrap, config) =
            ([self.broker.bootstrap.clone()], [("max.message.bytes".to_owned(), "1000000".to_owned())]);
        tokio::runtime::Runtime::new().unwrap().block_on(async {
            let mut admin = Admin::connect(&bootstrap, Default::default()).await.unwrap();
            if admin.topic("orders").await.unwrap().is_none() {
                let topic = NewTopic { name: "orders".to_owned(), config: config.into(), ..NewTopic::default() };
                admin.create_topic(&topic).await.unwrap();
            }
            let record = NewRecord { value: Some(vec![b'x'; bytes]), ..NewRecord::default() };
            Producer::connect(&bootstrap, Default::default()).await.unwrap().send("orders", &[record]).await.unwrap();
        });
    }

    fn await_summary(&self, summary: &str) -> Value {
        until(summary, || Ok(self.console.get("connectors").ok().filter(|list| list["summary"] == summary))).unwrap()
    }

    /// Runs `ottla connectors`, and returns its error if it fails.
    fn command(&self, words: &[&str]) -> Result<(), String> {
        let mut command = ottla(&self.broker.bootstrap).unwrap();
        command.arg("connectors").args(words).args(["--connect", &format!("http://{}", self.address)]);
        let output = command.output().unwrap();
        output.status.success().then_some(()).ok_or_else(|| String::from_utf8_lossy(&output.stderr).into_owned())
    }
}

#[test]
fn the_error_of_a_native_mirror_is_shown_as_the_worker_words_it() {
    let scene = Scene::start("");
    scene.produce(100_000);
    let error = scene.await_summary("copy has failed.")["failed"][0]["error"].to_string();
    assert!(error.contains("the record at source offset 1 is too large; raise max.message.bytes"), "{error}");
    let page = scene.console.get(ROUTE).unwrap();
    let mechanism = json!({"key": "source.cluster.sasl.mechanism", "value": "PLAIN"});
    assert!(
        page["settings"].as_array().unwrap().contains(&mechanism) && !page.to_string().contains("canary"),
        "{page}"
    );
    let (route, edit) = (format!("{ROUTE}/config"), json!({"values": {"tasks.max": "0"}}));
    let refusal = scene.console.apply(&route, &edit, &scene.console.preview(&route, &edit).unwrap()).unwrap_err();
    assert!(refusal.to_string().contains("must be a whole number of at least 1"), "{refusal}");
}

#[test]
fn a_change_that_an_operator_would_undo_is_refused() {
    let scene = Scene::start(OF_OPERATOR);
    for (route, input) in
        [(ROUTE.to_owned(), json!("pause")), (format!("{ROUTE}/config"), json!({"values": {"tasks.max": "2"}}))]
    {
        let seen = scene.console.preview(&route, &input).unwrap();
        assert!(seen["preview"]["refusal"]["reason"].to_string().contains("KafkaMirrorMaker2"), "{seen}");
        scene.console.apply(&route, &input, &seen).unwrap_err();
    }
    assert!(scene.command(&["pause", "copy"]).unwrap_err().contains("KafkaMirrorMaker2"));
    scene.command(&["restart", "copy"]).unwrap();
    scene.await_summary("copy runs with 1 task.");
    scene.command(&["pause", "copy", "--force"]).unwrap();
    scene.await_summary("copy is paused.");
}

#[test]
fn an_action_is_applied_only_to_the_state_that_was_previewed() {
    let scene = Scene::start("");
    let seen = scene.console.preview(ROUTE, &json!("pause")).unwrap();
    scene.call("PUT", "stop", "");
    scene.await_summary("copy is stopped.");
    assert!(scene.console.apply(ROUTE, &json!("pause"), &seen).unwrap_err().to_string().contains("PREVIEW_CHANGED"));
    scene.console.apply(ROUTE, &json!("resume"), &scene.console.preview(ROUTE, &json!("resume")).unwrap()).unwrap();
    scene.await_summary("copy runs with 1 task.");
}

#[test]
fn the_seal_of_a_preview_does_not_depend_on_a_stored_password() {
    let (scene, key) = (Scene::start(""), "source.cluster.ssl.key.password");
    let [first, second] = ["canary-1", "canary-2"].map(|stored| {
        let patch = json!({key: stored}).to_string();
        until("the password is set", || Ok((scene.call("PATCH", "config", &patch).0 == 200).then_some(()))).unwrap();
        until("the worker has it", || Ok(scene.call("GET", "config", "").1.contains(stored).then_some(()))).unwrap();
        scene.console.preview(&format!("{ROUTE}/config"), &json!({"values": {key: "new"}})).unwrap()["seal"].clone()
    });
    assert!(!first.is_null() && first == second, "{first} {second}");
}

#[test]
fn a_dead_registry_is_named_on_today_and_on_schemas() {
    let (folder, [port]) = (tempfile::tempdir().unwrap(), ports::free().unwrap());
    let broker = OttlaBroker::start_configured(folder.path(), &[]).unwrap();
    let console = Console::start(&broker.bootstrap, &[&format!("registry.url=http://127.0.0.1:{port}")]).unwrap();
    let is_named = |today: &Value| today.to_string().contains("The schema registry does not answer.");
    let today = until("Today names the registry", || Ok(console.get("today").ok().filter(is_named))).unwrap();
    assert!(!today.to_string().contains("is healthy"), "{today}");
    assert!(console.get("schemas").unwrap_err().to_string().contains("list the subjects"));
}

#[test]
fn a_worker_that_is_frozen_or_has_lost_its_brokers_is_not_called_running() {
    let mut scene = Scene::start("");
    scene.worker.signal("STOP").unwrap();
    assert_eq!(scene.console.get("connectors").unwrap()["summary"], "The workers of main do not answer.");
    scene.worker.signal("CONT").unwrap();
    scene.await_summary("copy runs with 1 task.");
    scene.broker.process.kill().unwrap();
    let is_unhealthy =
        || http::call(&scene.address, "GET", "/health", "", Duration::from_secs(60)).map(|one| one.0 == 500);
    until("the worker stops its tasks", || Ok(is_unhealthy()?.then_some(()))).unwrap();
    assert!(scene.call("GET", "status", "").1.contains("RUNNING"), "the worker still reports the last state");
    assert!(scene.command(&["list"]).unwrap_err().contains("has stopped its tasks"));
}
