//! Edits, with a real broker, and with workers and a platform that record what they are asked to write.

use std::sync::Arc;

use ottla_client::authorization::ResourceType;
use ottla_console_cluster::kubernetes::{Facts, Item, Kind, Scope};
use ottla_console_cluster::services::{Connect, RestApi, Services};
use ottla_console_cluster::{Cluster, ClusterSettings, Connection, Reply};
use ottla_harness::ottla_broker::OttlaBroker;
use ottla_http::{Method, Request, Response, Server, StatusCode, Stop};
use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::topics::tests::{Recorder, post, restrict};

const UNLISTED: &str = "replaces passwords. Make this change with ottla connectors alter, or in the KafkaConnector.";
const NO_LITERAL: &str = "must be replaced by ASCII letters";

/// The connector, the typed values, and a part of the refusal. Every secret contains `canary`.
const REFUSED: &[(&str, &str, &str)] = &[
    ("plain", r#"{"url": "other"}"#, UNLISTED),
    ("plain", r#"{"url": null}"#, UNLISTED),
    ("plain", r#"{"password": "canary-2", "url": "other"}"#, UNLISTED),
    ("plain", r#"{"port": "81"}"#, UNLISTED),
    ("plain", r#"{"port.max": "81"}"#, UNLISTED),
    ("plain", r#"{"ssl": "0"}"#, UNLISTED),
    ("plain", r#"{"transforms.cut.batch.size": "1"}"#, UNLISTED),
    ("plain", r#"{"topics": "connect-configs"}"#, UNLISTED),
    ("plain", r#"{"connector.class": "Other"}"#, UNLISTED),
    ("plain", r#"{"producer.override.bootstrap.servers": "other:1"}"#, UNLISTED),
    ("plain", r#"{"pin": "canary-2"}"#, UNLISTED),
    ("plain", r#"{"sasl.jaas.config": "canary-2"}"#, UNLISTED),
    ("plain", r#"{"proxy.password": "canary-2"}"#, UNLISTED),
    ("plain", r#"{"mask.password": "false"}"#, UNLISTED),
    ("provided", r#"{"password": "canary-2"}"#, UNLISTED),
    ("managed", r#"{"url": "other"}"#, UNLISTED),
    ("plain", r#"{"password": null}"#, NO_LITERAL),
    ("plain", r#"{"password": ""}"#, NO_LITERAL),
    ("plain", r#"{"password": "${env:PIN}"}"#, NO_LITERAL),
    ("plain", r#"{"password": "{{env:PIN}}"}"#, NO_LITERAL),
    ("plain", r#"{"password": "canary&host=other"}"#, NO_LITERAL),
    ("plain", r#"{"password": "canary@other/"}"#, NO_LITERAL),
    ("plain", r#"{"batch.size": "1&host=other"}"#, "must be a whole number"),
    ("plain", r#"{"errors.tolerance": "${env:PIN}"}"#, "must be all or none"),
    ("provided", r#"{"batch.size": "-1"}"#, "because it may quote a secret"),
    ("managed", r#"{"password": "canary-2"}"#, "writes no secret into a KafkaConnector"),
    ("plain", "{}", "must have a setting"),
    ("managed", r#"{"tasks.max": "0"}"#, "must be a positive whole number"),
    ("synced", r#"{"batch.size": "5"}"#, "is managed by"),
];

/// The connector, the typed values, and a part of the write.
const WRITTEN: &[(&str, &str, &str)] = &[
    ("plain", r#"{"batch.size": "5"}"#, r#"PATCH {"batch.size":"5"}"#),
    ("plain", r#"{"tasks.max": null}"#, r#"PATCH {"tasks.max":null}"#),
    ("old", r#"{"batch.size": "5"}"#, r#""pin":"canary-1""#),
    (
        "provided",
        r#"{"consumer.override.max.poll.records": "5"}"#,
        r#"PATCH {"consumer.override.max.poll.records":"5"}"#,
    ),
    ("failed", r#"{"refresh.topics.interval.seconds": "5"}"#, r#"PATCH {"refresh.topics.interval.seconds":"5"}"#),
    ("plain", r#"{"errors.tolerance": "all", "tasks.max": null}"#, r#""errors.tolerance":"all""#),
    ("failed", r#"{"password": "canary/2+"}"#, r#""password":"canary/2+""#),
    ("managed", r#"{"batch.size": "5"}"#, r#"--patch '{"spec":{"config":{"batch.size":"5"}}}'"#),
    ("managed", r#"{"tasks.max": "2"}"#, r#"--patch '{"spec":{"tasksMax":2}}'"#),
];

fn answer_as_worker(request: &Request, recorder: &Recorder) -> Response {
    let mut status = StatusCode::OK;
    let body = match request.uri.path() {
        "/connectors/old/config" if request.method == Method::PATCH => {
            status = StatusCode::METHOD_NOT_ALLOWED;
            json!({"message": "HTTP 405 Method Not Allowed"})
        }
        _ if request.method != Method::GET => {
            let config: Value = serde_json::from_slice(&request.body).unwrap();
            if config["batch.size"] == "-1" {
                status = StatusCode::BAD_REQUEST;
            } else {
                recorder.written.lock().push(format!("{} {config}", request.method));
            }
            json!({"message": "tried to log in with canary-2"})
        }
        "/connector-plugins/Sink/config" => json!([{"name": "pin", "type": "PASSWORD"}]),
        "/connectors/failed/status" => json!({"connector": {"state": "FAILED", "trace": "cannot use canary-1"}}),
        path if path.ends_with("/status") => json!({"connector": {"state": "STOPPED"}}),
        "/connectors/provided/config" => json!({"connector.class": "Sink", "password": "${env:PIN}"}),
        path if path.ends_with("/config") => json!({
            "connector.class": "Sink",
            "url": "db",
            "pin": "canary-1",
            "password": "canary-3",
            "mask.password": "true",
            "sasl.jaas.config": "canary-4",
        }),
        _ => json!({}),
    };
    ottla_http::response(status, "application/json", body.to_string())
}

fn facts() -> Facts {
    let connector = |name: &str, annotations: Value| {
        let labels = json!({"strimzi.io/cluster": "etl"});
        let metadata = json!({"name": name, "namespace": "kafka", "labels": labels, "annotations": annotations});
        let spec = json!({"class": "Sink", "config": {"url": "db", "pin": "canary-1"}});
        Item::read(&json!({"kind": "KafkaConnector", "metadata": metadata, "spec": spec})).unwrap()
    };
    let items =
        [connector("managed", json!({})), connector("synced", json!({"argocd.argoproj.io/tracking-id": "shop:x"}))];
    let services = [(Kind::KafkaConnect, "kafka".to_owned(), "etl".to_owned())].into();
    let scope = Scope { namespace: "kafka".to_owned(), services, is_on_kubernetes: true, ..Scope::default() };
    Facts::gather(scope, items.iter())
}

/// Previews and applies an edit. Returns the last answer and the writes.
async fn edit(cluster: &Arc<Cluster>, recorder: &Recorder, name: &str, values: &str) -> (String, String) {
    let values: Value = serde_json::from_str(values).unwrap();
    let mut answer = String::new();
    for step in ["preview", "apply"] {
        assert!(recorder.written.lock().is_empty(), "a preview writes nothing");
        let body = json!({"step": step, "input": {"values": values}});
        let call = post(cluster, &format!("connectors/etl/{name}/config"), &body);
        answer = match Box::pin(crate::route(&call)).await {
            Ok(Reply::Json(bytes)) => String::from_utf8(bytes).unwrap(),
            Ok(_) => panic!("an action answers with JSON"),
            Err(problem) => problem.to_string(),
        };
        assert!(!answer.contains("canary"), "{name} {values}: {answer}");
    }
    (answer, recorder.written.lock().drain(..).collect())
}

/// Applies each edit twice at once, from the same page.
async fn check_stale_edits(cluster: &Arc<Cluster>, recorder: &Recorder) {
    let revision = cluster.part::<super::Edits>().revision();
    for (name, key, shown, writes) in [
        ("plain", "batch.size", Some("9"), 0),
        ("plain", "batch.size", None, 1),
        ("plain", "password", None, 1),
        ("managed", "batch.size", None, 1),
    ] {
        let input = json!({"values": {key: "7"}, "seen": {"revision": revision, "values": {key: shown}}});
        let call = post(cluster, &format!("connectors/etl/{name}/config"), &json!({"step": "apply", "input": input}));
        let replies = futures::future::join_all([(); 2].map(|()| Box::pin(crate::route(&call)))).await;
        let problems = replies.into_iter().filter_map(Result::err);
        let stale = problems.filter(|problem| problem.to_string().contains("since you opened this form")).count();
        let written = std::mem::take(&mut *recorder.written.lock());
        assert_eq!((written.len(), stale), (writes, 2 - writes), "{name} {key}");
    }
}

#[tokio::test]
async fn an_edit_needs_consent_and_neither_reveals_nor_redirects_a_secret() {
    let folder = tempfile::tempdir().unwrap();
    let properties = [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
    ];
    let broker = OttlaBroker::start_configured(folder.path(), &properties.map(str::to_owned)).unwrap();
    let connection = Connection { bootstrap: vec![broker.bootstrap.clone()], ..Connection::default() };
    let recorder = Arc::new(Recorder { facts: Arc::new(facts()), written: Mutex::default() });
    let socket = ottla_http::bind(Some("127.0.0.1"), 0).unwrap();
    let api = RestApi::new(&format!("http://{}", socket.local_addr().unwrap()));
    let of_worker = Arc::clone(&recorder);
    let respond = move |request: Request| std::future::ready(answer_as_worker(&request, &of_worker));
    tokio::spawn(Server::default().serve(socket, Stop::default(), respond));
    let services = Services { connects: vec![Connect { name: "etl".to_owned(), api }], ..Services::default() };
    let disabled = ClusterSettings { services, platform: Some(recorder.clone()), ..ClusterSettings::default() };
    let enabled = ClusterSettings { edits_connectors: true, ..disabled.clone() };
    let read_only = ClusterSettings { is_read_only: true, ..enabled.clone() };
    let cluster = Cluster::start(enabled, connection.clone());
    let check_refused = async |cluster: &Arc<Cluster>, name: &str, values: &str, expected: &str| {
        let (answer, written) = edit(cluster, &recorder, name, values).await;
        assert!(answer.contains(expected) && written.is_empty(), "{name} {values}: {answer} {written}");
    };

    for &(name, values, expected) in REFUSED {
        check_refused(&cluster, name, values, expected).await;
    }
    for &(name, values, expected) in WRITTEN {
        let (answer, written) = edit(&cluster, &recorder, name, values).await;
        assert!(written.contains(expected), "{name} {values}: {answer} {written}");
    }
    Box::pin(check_stale_edits(&cluster, &recorder)).await;
    let stop = post(&cluster, "connectors/etl/managed", &json!({"step": "apply", "input": "stop"}));
    assert!(Box::pin(crate::route(&stop)).await.is_ok());
    let written = recorder.written.lock().pop().unwrap();
    assert!(written.contains(r#"{"spec":{"state":"stopped"}}"#), "{written}");
    let harmless = r#"{"batch.size": "5"}"#;
    for (settings, expected) in [(disabled, "connectors.editable=true"), (read_only, "is read-only")] {
        check_refused(&Cluster::start(settings, connection.clone()), "plain", harmless, expected).await;
    }
    restrict(&mut connection.admin().await.unwrap(), ResourceType::Cluster, "kafka-cluster").await;
    check_refused(&cluster, "plain", harmless, "You lack the right Alter").await;
    cluster.close();
}
