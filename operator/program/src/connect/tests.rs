//! Tests of single passes against the fake API server, which also stands in for the workers. `tests/kubernetes` runs the
//! whole controller.

use kube::runtime::watcher::Event;
use ottla_administration::connectors::RestApi;
use ottla_connect_plan::connector::{Sources, Unserved};
use ottla_crds::raw::WorkerResource;
use serde_json::json;

use super::link::Service;
use super::*;
use crate::fake_api::{NAMESPACE, Server};
use crate::resources::{News, Source};

fn cluster() -> Reference {
    reference(Kind::KafkaConnect, NAMESPACE, "c")
}

fn kafka_connect(uses_resources: &str) -> Value {
    let annotations = json!({"strimzi.io/use-connector-resources": uses_resources});
    json!({"metadata": {"name": "c", "namespace": NAMESPACE, "uid": "uid-c", "annotations": annotations}, "spec": {}})
}

fn connector(cluster: &str, version: &str) -> Value {
    let labels = json!({names::CLUSTER: cluster});
    let metadata = json!({"name": "x", "namespace": NAMESPACE, "resourceVersion": version, "labels": labels});
    json!({"metadata": metadata, "spec": {"class": "Sink"}})
}

fn failure(code: u16, name: &str) -> Value {
    json!({"kind": "Status", "status": "Failure", "code": code, "details": {"name": name}})
}

fn fix(server: &Server, request: &str, answer: Value) {
    server.state().fixed.insert(request.to_owned(), answer);
}

/// Returns a controller that has planned the KafkaConnect `c`, and has not listed any KafkaConnector.
fn planned<'a>(server: &Server, context: &'a Context, service: Service) -> Connect<'a> {
    let link = Link {
        kind: Kind::KafkaConnect,
        resource: Arc::new(serde_json::from_value(kafka_connect("true")).unwrap()),
        service,
        api: Some(RestApi::new(&server.url())),
        authorities: None,
        shows_plugin_text: false,
        ready: 1,
        wanted: None,
        is_held: false,
        is_conflicting: false,
        sources: Sources::default(),
        label_selector: String::new(),
        workers_revision: String::new(),
    };
    let connect = Connect::new(context, Caches::new());
    connect.clusters.borrow_mut().insert(cluster(), Cluster { link: Some(Rc::new(link)), ..Cluster::default() });
    connect
}

fn deliver(connect: &Connect<'_>, event: Event<CompactAny>) {
    let source = Source { kind: Kind::KafkaConnector, namespace: None };
    connect.resources().on_news(&source, News::Event(Box::new(event)));
}

#[tokio::test]
async fn a_connector_is_deleted_only_if_fresh_reads_show_that_it_is_unwanted() {
    let (absent, not_enabled) = (failure(404, "x"), Service::Unserved(Unserved::NotEnabled));
    for (case, service, resource, host, deletions) in [
        ("its resource is gone", Service::Managed, absent.clone(), kafka_connect("true"), 1),
        ("its resource names another cluster", Service::Managed, connector("d", "1"), kafka_connect("true"), 1),
        ("its resource names no cluster", Service::Managed, connector("", "1"), kafka_connect("true"), 0),
        ("the cache lags", Service::Managed, connector("c", "1"), kafka_connect("true"), 0),
        ("the read is forbidden", Service::Managed, failure(403, "x"), kafka_connect("true"), 0),
        ("the definition is missing", Service::Managed, failure(404, ""), kafka_connect("true"), 0),
        ("the annotation was just removed", Service::Managed, absent.clone(), kafka_connect("false"), 0),
        ("the cluster was just deleted", Service::Managed, absent.clone(), failure(404, "c"), 0),
        ("connectors are not managed", not_enabled, absent.clone(), kafka_connect("true"), 0),
        ("the cluster is paused", Service::Suspended, absent.clone(), kafka_connect("true"), 0),
    ] {
        let server = Server::start().await;
        fix(&server, "GET kafkaconnectors/x", resource);
        fix(&server, "GET kafkaconnects/c", host);
        fix(&server, "DELETE connectors/x", Value::Null);
        fix(&server, "POST events", json!({"metadata": {}}));
        let context = server.context();
        let _ = planned(&server, &context, service).reconcile_connector(&cluster(), "x").await;
        assert_eq!(server.state().count("DELETE connectors"), deletions, "{case}");
    }
}

#[tokio::test]
async fn a_survey_suspects_no_connector_before_the_resources_are_listed() {
    let server = Server::start().await;
    fix(&server, "GET connectors", json!(["x", "By hand"]));
    fix(&server, "GET connector-plugins", json!([{"class": "Sink"}]));
    let context = server.context();
    let connect = planned(&server, &context, Service::Managed);
    let woken = async || {
        connect.survey(&cluster()).await;
        std::iter::from_fn(|| connect.queue.borrow_mut().start(Instant::now()))
            .map(|item| item.part)
            .collect::<Vec<_>>()
    };
    assert_eq!(woken().await, [Part::Workers], "the plugins are new");
    deliver(&connect, Event::Init);
    deliver(&connect, Event::InitApply(serde_json::from_value(connector("c", "1")).unwrap()));
    assert_eq!(woken().await, []);
    deliver(&connect, Event::InitDone);
    assert_eq!(woken().await, [Part::Connector("By hand".to_owned())]);
}

#[tokio::test]
async fn a_patched_resource_is_read_afresh_until_the_cache_shows_the_patch() {
    let server = Server::start().await;
    fix(&server, "GET kafkaconnectors/x", connector("c", "2"));
    let context = server.context();
    let (connect, id) = (planned(&server, &context, Service::Managed), reference(Kind::KafkaConnector, NAMESPACE, "x"));
    connect.patched.borrow_mut().insert(id.clone());
    for (cached, reads) in [("1", 1), ("1", 2), ("2", 3), ("2", 3)] {
        deliver(&connect, Event::Apply(serde_json::from_value(connector("c", cached)).unwrap()));
        let latest = connect.latest(&id).await.unwrap().unwrap();
        assert_eq!((latest.resource_version().unwrap(), server.state().count("GET")), ("2".to_owned(), reads));
    }
}

#[tokio::test]
async fn a_request_is_not_repeated_because_its_annotation_cannot_be_removed() {
    let server = Server::start().await;
    let mut resource = connector("c", "1");
    resource["metadata"]["annotations"] = json!({"strimzi.io/restart": "true"});
    for (request, answer) in [
        ("GET kafkaconnectors/x", resource.clone()),
        ("PATCH kafkaconnectors/x/status", resource.clone()),
        ("PATCH kafkaconnectors/x", failure(403, "x")),
        ("POST events", json!({"metadata": {}})),
        ("GET connectors/x/config", json!({"connector.class": "Sink"})),
        ("GET connectors/x/status", json!({"connector": {"state": "RUNNING"}, "tasks": []})),
        ("GET connectors/x/topics", json!({})),
        ("POST connectors/x/restart", Value::Null),
    ] {
        fix(&server, request, answer);
    }
    let context = server.context();
    let connect = planned(&server, &context, Service::Managed);
    deliver(&connect, Event::Apply(serde_json::from_value(resource).unwrap()));
    for removals in 1..=3 {
        assert!(connect.reconcile_connector(&cluster(), "x").await.is_err());
        let requests = server.state().requests.clone();
        assert_eq!((requests["POST connectors/restart"], requests["PATCH kafkaconnectors"]), (1, removals));
    }
}

#[test]
fn a_mirror_is_not_ready_before_its_connectors_have_run_with_the_current_spec() {
    let planned = json!({"conditions": [{"type": "Ready", "status": "True"}]});
    let mut resource = WorkerResource::new(Kind::KafkaMirrorMaker2, NAMESPACE, "m", json!({}));
    resource.status = json!({"conditions": planned["conditions"], "observedGeneration": 1, "connectors": []});
    resource.metadata.generation = Some(1);
    assert_eq!(mirror::status(&resource, (&planned, false), None), resource.status, "the operator has restarted");
    resource.metadata.generation = Some(2);
    let status = mirror::status(&resource, (&planned, false), None);
    assert!(
        !status["conditions"].as_array().unwrap().iter().any(|one| one["type"] == "Ready" && one["status"] == "True")
    );
}
