//! Runs the client against a scripted HTTP server.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use ottla_connect_plan::model::State;
use ottla_crds::Kind;
use ottla_crds::raw::WorkerResource;
use ottla_model::names;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::Notify;

use super::*;

/// Serves each request, such as `GET /connectors`, with the status and body from a script, or never if it has none.
async fn serve(script: impl FnMut(&str, Value) -> Option<(u16, String)> + Send + 'static) -> RestApi {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let api = RestApi::new(&format!("http://{}", listener.local_addr().unwrap()));
    let script = Arc::new(Mutex::new(script));
    let respond = move |request: Request<Incoming>| {
        let script = Arc::clone(&script);
        async move {
            let line = format!("{} {}", request.method(), request.uri());
            let body = request.into_body().collect().await.unwrap().to_bytes();
            let reply = script.lock().unwrap()(&line, serde_json::from_slice(&body).unwrap_or_default());
            let Some((status, body)) = reply else { return std::future::pending().await };
            Ok::<_, Infallible>(Response::builder().status(status).body(Full::new(Bytes::from(body))).unwrap())
        }
    };
    tokio::spawn(async move {
        loop {
            let stream = TokioIo::new(listener.accept().await.unwrap().0);
            let service = hyper::service::service_fn(respond.clone());
            tokio::spawn(hyper::server::conn::http1::Builder::new().serve_connection(stream, service));
        }
    });
    api
}

fn error(status: u16, message: &str) -> Option<(u16, String)> {
    Some((status, json!({"error_code": status, "message": message}).to_string()))
}

/// Returns the status of a new KafkaConnector after a number of passes.
async fn status_after(api: &RestApi, name: &str, passes: usize) -> Value {
    let mut resource = KafkaConnector::new("streams", name, json!({"class": "a.Source"}));
    resource.metadata.labels = Some(names::keys([(names::CLUSTER, "c")]));
    for _ in 0..passes {
        resource.status = reconcile_connector(api, &resource, &Context::default(), || Timestamp(0)).await.status.into();
    }
    resource.status.into_json()
}

#[tokio::test]
async fn one_of_500_connectors_hangs_and_delays_no_other() {
    let (mut configs, hangs) = (BTreeMap::new(), Arc::new(Notify::new()));
    let has_arrived = Arc::clone(&hangs);
    let api = serve(move |line, body| match line.split('/').collect::<Vec<_>>()[..] {
        ["POST ", "connectors"] if body["name"] == "hanging" => {
            has_arrived.notify_one();
            None
        }
        ["POST ", "connectors"] => {
            configs.insert(body["name"].as_str().unwrap().to_owned(), body["config"].to_string());
            Some((201, "{}".to_owned()))
        }
        ["GET ", "connectors", name, _] if !configs.contains_key(name) => error(404, "not found"),
        ["GET ", "connectors", name, "config"] => Some((200, configs[name].clone())),
        ["GET ", "connectors", _, "status"] => Some((200, json!({"connector": {"state": "RUNNING"}}).to_string())),
        ["GET ", "connectors", _, "topics"] => error(403, "Topic tracking is disabled."),
        _ => panic!("unexpected request {line}"),
    })
    .await;
    let mut hanging = std::pin::pin!(status_after(&api, "hanging", 1));
    let others = async {
        hangs.notified().await;
        let all: Vec<String> = (1..500).map(|number| format!("c{number}")).collect();
        let passes = futures::stream::iter(&all).map(|name| status_after(&api, name, 2));
        passes.buffer_unordered(64).collect::<Vec<Value>>().await
    };
    tokio::select! {
        status = &mut hanging => panic!("the other connectors waited for the deadline of this one: {status}"),
        statuses = others => assert_eq!(statuses.iter().filter(|one| one["conditions"][0]["type"] == "Ready").count(), 499),
    }
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(100)).await;
    let message = hanging.await["conditions"][0]["message"].to_string();
    assert!(message.contains("could not create the connector") && message.contains("within 100 s"), "{message}");
}

/// Makes rounds over the connectors of a mirror, and returns the first outcome that meets a condition.
async fn round_until(
    passes: &MirrorPasses,
    api: &RestApi,
    resource: &WorkerResource,
    connectors: &[Connector],
    is_met: impl Fn(&Outcome) -> bool,
) -> Outcome {
    let mut outcome = Outcome::default();
    for _ in 0..1000 {
        outcome = passes.reconcile(api, resource, connectors, &Context::default(), || Timestamp(0)).await;
        if is_met(&outcome) {
            return outcome;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    panic!("no outcome met the condition; the last was {outcome:?}");
}

#[tokio::test]
async fn a_connector_of_a_mirror_hangs_and_delays_no_other_and_its_restart_is_recorded_later() {
    let (restart, restart_task) = ("strimzi.io/restart-connector", "strimzi.io/restart-connector-task");
    let writes = Arc::new(Mutex::new(Vec::<String>::new()));
    let log = Arc::clone(&writes);
    let api = serve(move |line, _| {
        let mut log = log.lock().unwrap();
        if line.starts_with("POST") {
            log.push(line.to_owned());
        }
        // The fast connector fails only once the second call for the slow one hangs.
        let state = if log.len() < 2 { "RUNNING" } else { "FAILED" };
        match line.split('/').collect::<Vec<_>>()[..] {
            ["GET ", "connectors"] => Some((200, json!(["fast", "slow"]).to_string())),
            ["GET ", "connectors", _, "config"] => Some((200, json!({"connector.class": "a.Source"}).to_string())),
            ["GET ", "connectors", _, "status"] => Some((200, json!({"connector": {"state": state}}).to_string())),
            ["POST ", "connectors", "slow", "tasks", "0", "restart"] => None,
            _ => Some((200, "{}".to_owned())),
        }
    })
    .await;
    let connectors = ["fast", "slow"].map(|name| Connector {
        name: name.to_owned(),
        config: BTreeMap::from([("connector.class".to_owned(), "a.Source".to_owned())]),
        state: State::Running,
        auto_restart: None,
        list_offsets_to: None,
        alter_offsets_from: None,
    });
    let mut resource = WorkerResource::new(Kind::KafkaMirrorMaker2, "streams", "m", json!({}));
    resource.metadata.annotations = Some(names::keys([(restart, "slow"), (restart_task, "slow:0")]));
    let passes = MirrorPasses::default();

    let shows_failure = |outcome: &Outcome| {
        assert!(outcome.answered.is_empty(), "the round waited for the deadline of the slow connector");
        outcome.status.to_string().contains("fast: the connector has failed")
    };
    round_until(&passes, &api, &resource, &connectors, shows_failure).await;
    let outcome = round_until(&passes, &api, &resource, &connectors, shows_failure).await;
    assert!(outcome.status.to_string().contains("slow: waiting for the workers to respond"), "{outcome:?}");

    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(100)).await;
    tokio::time::resume();
    let outcome = round_until(&passes, &api, &resource, &connectors, |outcome| !outcome.answered.is_empty()).await;
    assert_eq!(outcome.answered, [(restart.to_owned(), "slow".to_owned())]);
    assert!(outcome.status.to_string().contains("within 100 s"), "{outcome:?}");
    assert_eq!(writes.lock().unwrap().len(), 2, "no second pass over the slow connector has started");
}

/// Returns the types of the conditions with the reason `SourceUnreachable`, and whether the mirror is ready.
async fn source_conditions(source: &str, state: State, tasks: usize) -> (Vec<String>, bool) {
    let class = "org.apache.kafka.connect.mirror.MirrorSourceConnector";
    let config = [("name", "m"), ("connector.class", class), ("source.cluster.bootstrap.servers", source)];
    let config: BTreeMap<String, String> = config.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
    let running = json!({"id": 0, "state": if state == State::Running { "RUNNING" } else { "PAUSED" }});
    let (stored, status) = (json!(config), json!({"connector": running, "tasks": vec![&running; tasks]}));
    let api = serve(move |line, _| match line {
        "GET /connectors" => Some((200, json!(["m"]).to_string())),
        "GET /connectors/m/config" => Some((200, stored.to_string())),
        "GET /connectors/m/status" => Some((200, status.to_string())),
        _ => error(403, "Topic tracking is disabled."),
    })
    .await;
    let name = "m".to_owned();
    let wanted = Connector { name, config, state, auto_restart: None, list_offsets_to: None, alter_offsets_from: None };
    let resource = WorkerResource::new(Kind::KafkaMirrorMaker2, "streams", "m", json!({}));
    let has_responded = |outcome: &Outcome| !outcome.status.to_string().contains("respond");
    let outcome = round_until(&MirrorPasses::default(), &api, &resource, &[wanted], has_responded).await;
    let all = outcome.status["conditions"].as_array().unwrap();
    let found = all.iter().filter(|one| one["reason"] == "SourceUnreachable");
    let types = found.map(|one| one["type"].as_str().unwrap().to_owned()).collect();
    (types, all.iter().any(|one| one["type"] == "Ready" && one["status"] == "True"))
}

#[tokio::test]
async fn an_unreachable_source_is_a_warning_while_tasks_run_and_otherwise_makes_the_mirror_unready() {
    let (listener, closed) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), "127.0.0.1:1");
    assert_eq!(source_conditions(closed, State::Running, 1).await, (vec!["Warning".to_owned()], true));
    let (types, is_ready) = source_conditions(closed, State::Running, 0).await;
    assert!(!is_ready && types.contains(&"NotReady".to_owned()), "{types:?}");

    let one_open = format!("{closed}, PLAINTEXT://{}", listener.local_addr().unwrap());
    let hanging = listener.local_addr().unwrap().to_string();
    let (plaintext, is_tls_down) =
        join(source_conditions(&hanging, State::Running, 1), is_unreachable(&[&hanging], false)).await;
    assert_eq!((plaintext.0, is_tls_down), (vec!["Warning".to_owned()], true));

    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let (mut requests, mut responses) = stream.split();
            let _ = tokio::io::copy(&mut requests, &mut responses).await;
        }
    });
    assert!(!is_unreachable(&[&hanging], false).await);
    for (source, state) in [(&*one_open, State::Running), ("${env:SOURCE}", State::Running), (closed, State::Paused)] {
        assert_eq!(source_conditions(source, state, 0).await, (Vec::new(), true), "{source}");
    }
}

#[tokio::test]
async fn a_rebalance_is_waited_for_but_a_duplicate_name_is_not() {
    let mut replies = vec![error(409, "a rebalance is expected"), error(409, "Connector a already exists")].into_iter();
    let api = serve(move |line, _| match line {
        "POST /connectors" => replies.next().expect("the duplicate is not sent again"),
        _ => error(404, "not found"),
    })
    .await;
    assert_eq!(status_after(&api, "a", 1).await["conditions"][0]["reason"], "Creating");
}

#[tokio::test]
async fn all_unwanted_connectors_are_deleted_even_if_one_refuses() {
    let deleted = Arc::new(Mutex::new(BTreeSet::new()));
    let log = Arc::clone(&deleted);
    let api = serve(move |line, _| match line.strip_prefix("DELETE /connectors/") {
        None => Some((200, json!(["a->b/c", "busy", "gone", "wanted"]).to_string())),
        Some("busy") => error(500, "busy"),
        Some("gone") => error(404, "not found"),
        Some(name) => log.lock().unwrap().insert(name.to_owned()).then(|| (204, String::new())),
    })
    .await;
    let refused = api.delete_unwanted(&BTreeSet::from(["wanted".to_owned()])).await.unwrap_err();
    assert_eq!(refused.to_string(), "busy (HTTP status 500)");
    assert_eq!(*deleted.lock().unwrap(), BTreeSet::from(["a-%3Eb%2Fc".to_owned()]));
}

#[tokio::test]
async fn a_response_that_is_not_connects_is_an_error() {
    for (status, body, words) in [
        (502, "<html>".to_owned(), "Bad Gateway (HTTP status 502)"),
        (200, "<html>".to_owned(), "expected value"),
        (200, "{}".to_owned(), "expected a sequence"),
        (200, " ".repeat(17 << 20), "more than 16777216 bytes"),
    ] {
        let api = serve(move |_, _| Some((status, body.clone()))).await;
        let error = api.plugins().await.unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
}

#[tokio::test]
async fn a_held_mirror_deletes_no_connector() {
    let calls = Arc::new(Mutex::new(Vec::<String>::new()));
    let log = Arc::clone(&calls);
    let api = serve(move |line, _| {
        log.lock().unwrap().push(line.to_owned());
        Some((200, json!(["unwanted"]).to_string()))
    })
    .await;
    let resource = WorkerResource::new(Kind::KafkaMirrorMaker2, "streams", "m", json!({}));
    let context = Context { is_held: true, ..Context::default() };
    MirrorPasses::default().reconcile(&api, &resource, &[], &context, || Timestamp(0)).await;
    assert_eq!(*calls.lock().unwrap(), Vec::<String>::new());
}
