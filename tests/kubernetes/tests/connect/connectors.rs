//! KafkaConnectors, from their creation to their deletion.

use ottla_test_kubernetes::operator::eventually;
use ottla_test_kubernetes::worker::{Connector, HANGING, Worker};
use serde_json::{Value, json};

use crate::{Namespace, USE_RESOURCES, connector, kafka_connect, sink};

/// Returns a namespace with the KafkaConnect `c` and its REST API.
fn with_cluster(name: &str) -> (Namespace, Worker) {
    let namespace = Namespace::new(name);
    let worker = namespace.worker("c-connect");
    namespace.apply([kafka_connect("c")]);
    (namespace, worker)
}

fn has_no_request(resource: &Value) -> bool {
    resource["metadata"]["annotations"].as_object().is_none_or(serde_json::Map::is_empty)
}

#[test]
fn a_connector_follows_its_resource_and_a_failed_task_is_reported_and_restarted() {
    let (namespace, worker) = with_cluster("connector");
    let (operator, target) = (namespace.operator(&[]), "kafkaconnector/x");
    namespace.apply([sink("c", "x")]);
    namespace.says(target, "NotReady", "no worker of KafkaConnect c is ready");
    namespace.start_pod("c-connect");
    let ready = namespace.says(target, "Ready", "");
    assert_eq!(ready["status"]["topics"], json!(["orders"]));
    namespace.until("kafkaconnect/c", "lists plugins", |connect| {
        connect["status"]["connectorPlugins"][0]["class"] == "Sink"
    });
    let polls = worker.count("GET /connectors/x/config");
    eventually("it is polled", || polls + 2 <= worker.count("GET /connectors/x/config"));
    assert_eq!(namespace.get(target)["metadata"]["resourceVersion"], ready["metadata"]["resourceVersion"]);

    namespace.run(&["scale", target, "--replicas=3"]);
    assert_eq!(namespace.says(target, "Ready", "")["status"]["tasksMax"], 3);
    assert_eq!(worker.state().connectors["x"].config["tasks.max"], "3");
    assert_eq!((worker.count("POST /connectors"), worker.count("PUT")), (1, 1));
    let scale: Value =
        serde_json::from_str(&namespace.run(&["get", target, "--subresource=scale", "-o=json"])).unwrap();
    let selector = scale["status"]["selector"].as_str().unwrap();
    assert_eq!(namespace.run(&["get", "pods", "--selector", selector, "--output=name"]), "pod/c-connect-0\n");

    namespace.patch(target, &json!({"spec": {"config": {"password": "${env:PASSWORD}"}}}));
    namespace.says(target, "Ready", "");
    let trace = "java.sql.SQLException: the database is gone\n\tat Sink.put(Sink.java:1)";
    worker.state().connectors.get_mut("x").unwrap().trace = Some(trace.to_owned());
    let failed = namespace.says(target, "NotReady", "java.sql.SQLException: [hidden]");
    assert!(!failed.to_string().contains("the database is gone"), "{failed:#}");
    namespace.run(&["annotate", "kafkaconnect/c", "ottla.io/show-plugin-text=true"]);
    namespace.says(target, "NotReady", "the database is gone");
    namespace.patch(target, &json!({"spec": {"autoRestart": {"enabled": true}}}));
    assert_eq!(namespace.says(target, "Ready", "")["status"]["autoRestart"]["count"], 1);
    eventually("the restart has an event", || namespace.run(&["get", "events"]).contains("AutoRestarted"));
    let (metrics, labels) =
        (operator.get("/metrics"), format!("{{kind=\"KafkaConnector\",namespace=\"{}\"}} 1\n", namespace.name));
    for name in ["strimzi_auto_restarts_total", "strimzi_resources"] {
        assert!(metrics.contains(&format!("{name}{labels}")), "{metrics}");
    }
}

#[test]
fn a_request_stays_until_it_has_succeeded_and_offsets_pass_through_a_config_map() {
    let (namespace, worker) = with_cluster("requests");
    let (_operator, target) = (namespace.operator(&[]), "kafkaconnector/x");
    let map = json!({"name": "offsets"});
    let spec = json!({"class": "Sink", "listOffsets": {"toConfigMap": map}, "alterOffsets": {"fromConfigMap": map}});
    namespace.apply([connector("c", "x", &spec)]);
    namespace.start_pod("c-connect");
    namespace.says(target, "Ready", "");
    worker.state().refuses_restarts = true;
    namespace.run(&["annotate", target, "strimzi.io/restart=true"]);
    assert!(!has_no_request(&namespace.says(target, "Warning", "refused by the test")));
    let refused = {
        let mut state = worker.state();
        state.refuses_restarts = false;
        state.calls.iter().filter(|call| call.contains("/restart")).count()
    };
    namespace.until(target, "was restarted", has_no_request);

    let offsets = |offset: i32| json!({"offsets": [{"partition": {"file": "a"}, "offset": {"position": offset}}]});
    let stored = || {
        let map = namespace.get("configmap/offsets");
        (
            serde_json::from_str::<Value>(map["data"]["offsets.json"].as_str().unwrap()).unwrap(),
            map["data"]["note"].clone(),
        )
    };
    let request = |what: &str| {
        namespace.run(&["annotate", target, &format!("strimzi.io/connector-offsets={what}")]);
        namespace.until(target, what, has_no_request);
    };
    worker.state().connectors.get_mut("x").unwrap().offsets = offsets(7);
    request("list");
    assert_eq!(stored(), (offsets(7), Value::Null));
    namespace.patch("configmap/offsets", &json!({"data": {"offsets.json": offsets(2).to_string(), "note": "mine"}}));
    namespace.patch(target, &json!({"spec": {"state": "stopped"}}));
    request("alter");
    assert_eq!(worker.state().connectors["x"].offsets, offsets(2));
    request("list");
    assert_eq!(stored(), (offsets(2), json!("mine")));
    assert_eq!((worker.count("POST /connectors/x/restart"), worker.count("PATCH")), (refused + 1, 1));
}

#[test]
fn a_connector_is_deleted_with_its_resource_even_while_no_operator_runs_unless_it_is_left_to_the_rest_api() {
    let (namespace, worker) = with_cluster("deletion");
    let operator = namespace.operator(&[]);
    let are =
        |names: &str| eventually(names, || worker.state().connectors.keys().cloned().collect::<String>() == names);
    namespace.apply(["v", "w", "x", "y", "z"].map(|name| sink("c", name)));
    namespace.start_pod("c-connect");
    are("vwxyz");
    namespace.run(&["delete", "kafkaconnector/v"]);
    namespace.run(&["label", "--overwrite", "kafkaconnector/w", "strimzi.io/cluster=absent"]);
    are("xyz");
    namespace.says("kafkaconnector/w", "NotReady", "there is no KafkaConnect absent");
    drop(operator);
    namespace.run(&["delete", "kafkaconnector/x"]);
    let operator = namespace.operator(&[]);
    are("yz");

    namespace.run(&["annotate", "kafkaconnect/c", &format!("{USE_RESOURCES}-")]);
    namespace.run(&["delete", "kafkaconnector/y"]);
    namespace.says("kafkaconnector/z", "NotReady", USE_RESOURCES);
    drop(operator);
    worker.state().connectors.insert("by hand".to_owned(), Connector::default());
    let surveys = worker.count("GET /connector-plugins");
    let _operator = namespace.operator(&[]);
    eventually("the workers are surveyed", || surveys < worker.count("GET /connector-plugins"));
    namespace.run(&["annotate", "kafkaconnect/c", "strimzi.io/pause-reconciliation=true"]);
    namespace.says("kafkaconnect/c", "ReconciliationPaused", "");
    // Calls cannot be counted: a pass may see a deletion before the watch reports it, and then both send a DELETE.
    assert_eq!(worker.state().connectors.keys().collect::<Vec<_>>(), ["by hand", "y", "z"]);
}

/// The operator waits longer for a call that hangs than the test waits for anything.
#[test]
fn connectors_that_hang_delay_neither_other_connectors_nor_pods() {
    let (namespace, worker) = with_cluster("hanging");
    let _operator = namespace.operator(&[]);
    namespace.start_pod("c-connect");
    namespace.apply((0..20).map(|number| connector("c", &format!("hangs-{number}"), &json!({"class": HANGING}))));
    // Each step has its own deadline, so a slow machine passes. An operator that waits for a hanging call makes no step
    // until that call's deadline, which is longer.
    for count in 1..=20 {
        eventually("one more hangs", || count <= worker.state().hanging.len());
    }
    namespace.apply((0..5).map(|number| sink("c", &format!("x-{number}"))));
    for number in 0..5 {
        namespace.says(&format!("kafkaconnector/x-{number}"), "Ready", "");
    }
    namespace.run(&["scale", "kafkaconnect/c", "--replicas=0"]);
    namespace.until("statefulset/c-connect", "is scaled", |set| set["spec"]["replicas"] == 0);
    namespace.says("kafkaconnector/x-0", "NotReady", "0 replicas");
}

#[test]
fn the_operator_reads_only_the_secrets_that_the_workers_may_read() {
    let (namespace, _worker) = with_cluster("grants");
    namespace.run(&["create", "role", "workers", "--verb=get", "--resource=secrets", "--resource-name=granted"]);
    let account = format!("--serviceaccount={}:c-connect", namespace.name);
    namespace.run(&["create", "rolebinding", "workers", "--role=workers", &account]);
    for name in ["granted", "withheld"] {
        namespace.run(&["create", "secret", "generic", name, "--from-literal=key=value"]);
    }
    namespace.apply(["granted", "withheld", "absent"].map(|name| {
        let config = json!({"topics": "orders", "password": format!("${{strimzisecrets:{name}:key}}")});
        connector("c", name, &json!({"class": "Sink", "config": config}))
    }));
    let operator = namespace.operator(&[("STRIMZI_LOG_LEVEL", "info,kube_client=debug")]);
    namespace.start_pod("c-connect");
    let is_read = |name: &str| operator.requests().iter().any(|(_, url)| url.contains(&format!("/secrets/{name}")));
    namespace.until("kafkaconnector/granted", "follows its Secret", |found| found["status"]["secrets"].is_object());
    eventually("the granted Secret is read", || is_read("granted"));
    for name in ["withheld", "absent"] {
        let found = namespace.says(&format!("kafkaconnector/{name}"), "Warning", "c-connect may not get it");
        assert!(found["status"]["secrets"].is_null() && !is_read(name), "{found:#}");
    }
}
