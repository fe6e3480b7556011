//! A broker, registries, and a client for their API.

use std::fmt::Debug;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ottla_client::{Consumer, Edge, Record};
use ottla_harness::ports;
use ottla_harness::process::Process;
use ottla_http::header::{AUTHORIZATION, CONTENT_TYPE};
use ottla_http::{HeaderMap, Origin, Peers, Request};
use ottla_test_clients::Broker;
use serde_json::{Value, json};
use tempfile::TempDir;

const PATIENCE: Duration = Duration::from_secs(120);

pub(crate) struct Rig {
    pub(crate) broker: Broker,
    pub(crate) folder: TempDir,
}

pub(crate) struct Registry {
    pub(crate) client: Client,
    pub(crate) management: String,
    pub(crate) process: Process,
}

#[derive(Clone)]
pub(crate) struct Client {
    pub(crate) origin: Origin,
    pub(crate) peers: Arc<Peers>,
    pub(crate) authorization: Option<String>,
}

impl Rig {
    /// Starts the broker with further lines of properties.
    pub(crate) fn start(more: &str) -> Rig {
        let folder = tempfile::tempdir().unwrap();
        let text = format!(
            "group.initial.rebalance.delay.ms=0\ngroup.min.session.timeout.ms=1000\noffsets.topic.num.partitions=1\n\
             transaction.state.log.num.partitions=1\n{more}"
        );
        let properties: Vec<String> = text.lines().map(str::to_owned).collect();
        Rig { broker: Broker::start_configured(folder.path(), &properties).unwrap(), folder }
    }

    pub(crate) fn bootstrap(&self) -> [String; 1] {
        [self.broker.bootstrap().to_owned()]
    }

    /// Starts a registry on a free port, and waits until it is ready.
    pub(crate) async fn registry(&self, more: &str) -> Registry {
        let [port] = ports::free().unwrap();
        let registry = self.spawn(&format!("http://127.0.0.1:{port}"), more);
        registry.await_ready().await;
        registry
    }

    pub(crate) fn spawn(&self, url: &str, more: &str) -> Registry {
        Registry::spawn(self.folder.path(), self.broker.bootstrap(), url, more)
    }

    /// Returns the records of `_schemas`, and the offset after them.
    pub(crate) async fn records(&self) -> (Vec<Record>, i64) {
        let mut consumer =
            Consumer::read_topic(&self.bootstrap(), Default::default(), "_schemas", Edge::Beginning).await.unwrap();
        let (ends, mut records) = (consumer.end_offsets().await.unwrap(), Vec::new());
        while !consumer.has_reached(&ends) {
            records.extend(consumer.next().await.unwrap());
        }
        (records, consumer.positions().values().next().unwrap().0)
    }
}

impl Registry {
    /// Starts a registry with further lines of properties, without waiting for it.
    pub(crate) fn spawn(folder: &Path, bootstrap: &str, url: &str, more: &str) -> Registry {
        let [port] = ports::free().unwrap();
        let management = format!("127.0.0.1:{port}");
        let text = format!(
            "listeners={url}\nmanagement.listener=http://{management}\nkafkastore.bootstrap.servers={bootstrap}\n\
             kafkagroup.heartbeat.interval.ms=100\n{more}"
        );
        let file = folder.join(format!("{port}.properties"));
        std::fs::write(&file, text).unwrap();
        let mut command = Command::new(ottla_harness::process::built("ottla-registry").unwrap());
        let process = Process::start("registry", command.arg("--config-file").arg(&file), &file.with_extension("log"));
        let client = Client { origin: Origin::parse(url).unwrap(), peers: Arc::default(), authorization: None };
        Registry { client, management, process: process.unwrap() }
    }

    /// Returns a response of the management port with its head, or nothing if there is none.
    pub(crate) fn probe(&self, path: &str) -> String {
        ottla_harness::http::get(&self.management, path).unwrap_or_default()
    }

    pub(crate) async fn await_ready(&self) {
        eventually(async || self.probe("/ready"), |text| text.starts_with("HTTP/1.1 200")).await;
    }

    pub(crate) fn stop(mut self) {
        assert!(self.process.terminate(PATIENCE).unwrap().success());
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("the log of {}:\n{}", self.client.origin, self.process.output());
        }
    }
}

impl Client {
    /// Sends a request such as `GET /subjects`. The status is 0 if the registry does not respond.
    pub(crate) async fn call(&self, line: &str, body: &Value) -> (u16, Value) {
        let (method, path) = line.split_once(' ').unwrap();
        let mut headers = HeaderMap::new();
        headers.insert(CONTENT_TYPE, "application/json".parse().unwrap());
        headers.extend(self.authorization.iter().map(|value| (AUTHORIZATION, value.parse().unwrap())));
        let request = Request {
            method: method.parse().unwrap(),
            uri: path.parse().unwrap(),
            headers,
            body: if body.is_null() { String::new() } else { body.to_string() }.into(),
            client: ([127, 0, 0, 1], 0).into(),
            is_tls: false,
            subject: None,
        };
        let Ok(response) = self.peers.forward(&self.origin, request, PATIENCE).await else { return (0, Value::Null) };
        let status = response.status().as_u16();
        let Ok(body) = response.into_body().collect(usize::MAX).await else { return (0, Value::Null) };
        (status, serde_json::from_slice(&body).unwrap_or_default())
    }

    pub(crate) async fn get(&self, path: &str) -> (u16, Value) {
        self.call(&format!("GET {path}"), &Value::Null).await
    }

    /// Registers [`schema`] once.
    pub(crate) async fn register(&self, subject: &str, number: usize) -> (u16, Value) {
        self.call(&format!("POST /subjects/{subject}/versions"), &json!({ "schema": schema(number) })).await
    }

    /// Registers [`schema`], retries as real clients do, and returns its id.
    pub(crate) async fn id(&self, subject: &str, number: usize) -> i64 {
        let (status, body) =
            eventually(async || self.register(subject, number).await, |(status, _)| *status != 500).await;
        assert_eq!(status, 200, "{body}");
        body["id"].as_i64().unwrap()
    }

    pub(crate) async fn await_leader(&self, leader: &Origin) {
        let expected = leader.to_string();
        eventually(async || self.get("/_health").await.1, |health| health["schema_registry_primary_url"] == expected)
            .await;
    }
}

/// Returns a schema in canonical form. Those with different numbers differ, and are compatible.
pub(crate) fn schema(number: usize) -> String {
    format!(r#"{{"type":"record","name":"A","fields":[{{"name":"f{number}","type":"int","default":0}}]}}"#)
}

/// Returns URLs on free ports, in the order in which they become the leader.
pub(crate) fn urls<const COUNT: usize>(scheme: &str) -> [String; COUNT] {
    let mut urls = ports::free::<COUNT>().unwrap().map(|port| format!("{scheme}://127.0.0.1:{port}"));
    urls.sort();
    urls
}

/// Polls until a value is as expected, and returns it.
pub(crate) async fn eventually<T: Debug>(mut read: impl AsyncFnMut() -> T, is_expected: impl Fn(&T) -> bool) -> T {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let value = read().await;
        if is_expected(&value) {
            return value;
        }
        assert!(Instant::now() < deadline, "still {value:?}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}
