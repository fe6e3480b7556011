//! Workers as processes of one machine.

use ottla_connect_plan::WantedWorker;
use ottla_model::ObjectKind;
use ottla_plan::NodeState;
use ottla_plan::platform::{LOOPBACK, Machine, Platform};
use serde_json::json;

use crate::support::{Namespace, assert_state, connect, mirror};

fn machine() -> Namespace {
    let mut namespace = Namespace::default();
    namespace.world.platform =
        Platform::Machine(Machine { host: LOOPBACK, folder: "/data".to_owned(), ports: [].into() });
    namespace.secret("reader", &[("password", "first")]);
    namespace
}

fn file(worker: &WantedWorker, name: &str) -> String {
    String::from_utf8(worker.files[name].0.clone()).unwrap()
}

#[test]
fn each_java_worker_has_its_own_ports_and_directory() {
    let variable = json!({"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": "reader", "key": "password"}}});
    let plugins = json!([{"name": "plugin", "artifacts": [{"type": "jar", "url": "https://files.example/a.jar"}]}]);
    let build = json!({"output": {"type": "docker", "image": "unused"}, "plugins": plugins});
    let template = json!({"connectContainer": {"env": [variable]}});
    let connect =
        connect(&json!({"build": build, "template": template, "metricsConfig": {"type": "strimziMetricsReporter"}}));
    let workers = machine().plan(&connect).processes.unwrap();
    assert_eq!(workers.len(), 3);
    let worker = &workers[1];
    assert_eq!((worker.address.as_str(), worker.metrics.as_deref()), ("127.0.0.1:20002", Some("127.0.0.1:20003")));
    let properties = file(worker, "kafka-connect.properties");
    for line in [
        "listeners=http://127.0.0.1:20002",
        "rest.advertised.port=20002",
        "producer.prometheus.metrics.reporter.listener=http://127.0.0.1:20003",
        "plugin.path=/data/workers/my-connect-1/plugins",
    ] {
        assert!(properties.lines().any(|one| one == line), "{line} is missing in\n{properties}");
    }
    assert!(!properties.contains("/opt/kafka") && !properties.contains("ADVERTISED_HOSTNAME"), "{properties}");
    assert_eq!((worker.environment["PASSWORD"].as_str(), &worker.plugins[0]["name"]), ("first", &json!("plugin")));
    assert!(!format!("{worker:?}").contains("first"));
}

#[test]
fn the_connectors_of_a_mirror_find_their_files_in_any_workers_directory() {
    let (mut namespace, mut mirror) = (machine(), mirror());
    let planned = namespace.converge(&mut mirror).pop().unwrap();
    let jaas = &planned.connectors.unwrap()[0].config["source.cluster.sasl.jaas.config"];
    assert!(jaas.contains("${strimzidir:credentials:_jaas_reader_password}"), "{jaas}");
    for worker in planned.processes.unwrap() {
        assert_eq!(file(&worker, "credentials/_jaas_reader_password"), "first");
        assert_eq!(worker.arguments, ["mirror".to_owned(), format!("{}/kafka-connect.properties", worker.folder)]);
    }
}

#[test]
fn the_last_lines_of_a_process_explain_why_it_is_down() {
    let (mut namespace, mut mirror) = (machine(), mirror());
    namespace.converge(&mut mirror);
    let state = NodeState { trouble: Some("the worker cannot reach the brokers".to_owned()), ..NodeState::default() };
    namespace.patch(&ObjectKind::Pod.named("my-mirrormaker2-0"), &json!({"status": state.status()}));
    let planned = namespace.reconcile(&mut mirror);
    assert_state(&mirror, "NotReady BrokersUnreachable", "west:9092");
    assert_eq!(planned.api.unwrap().url, "http://127.0.0.1:20001");
}
