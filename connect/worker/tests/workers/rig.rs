//! A broker, workers, and the topic `flights`, which the connector `a->b` mirrors to `a.flights`.

use std::fmt::Debug;
use std::process::Command;
use std::time::{Duration, Instant};

use ottla_client::{Admin, Consumer, Edge, NewRecord, NewTopic, Producer, Record};
use ottla_harness::process::{self, Process};
use ottla_harness::{OttlaBroker, http, ports};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::runtime::Runtime;

pub(crate) const PATIENCE: Duration = Duration::from_secs(60);
pub(crate) const CONNECTOR: &str = "/connectors/a-%3Eb";
pub(crate) const PARTITIONS: i32 = 4;

pub(crate) struct Rig {
    pub(crate) broker: OttlaBroker,
    pub(crate) runtime: Runtime,
    pub(crate) folder: TempDir,
    produced: usize,
}

pub(crate) struct Worker {
    pub(crate) address: String,
    pub(crate) metrics: String,
    pub(crate) process: Process,
}

impl Rig {
    pub(crate) fn start() -> Rig {
        Rig::with_properties(&[])
    }

    /// Starts the broker with further properties.
    pub(crate) fn with_properties(more: &[String]) -> Rig {
        let folder = tempfile::tempdir().unwrap();
        let properties = ["group.initial.rebalance.delay.ms=0", "group.min.session.timeout.ms=1000"].map(str::to_owned);
        let broker = OttlaBroker::start_configured(folder.path(), &[&properties, more].concat()).unwrap();
        let rig = Rig { broker, runtime: Runtime::new().unwrap(), folder, produced: 0 };
        rig.create_topic(&NewTopic { name: "flights".to_owned(), partitions: Some(PARTITIONS), ..NewTopic::default() });
        rig
    }

    pub(crate) fn bootstrap(&self) -> [String; 1] {
        [self.broker.bootstrap.clone()]
    }

    pub(crate) fn create_topic(&self, topic: &NewTopic) {
        let create = async { Admin::connect(&self.bootstrap(), Default::default()).await?.create_topic(topic).await };
        self.runtime.block_on(create).unwrap();
    }

    /// Starts a worker with further properties, without waiting for it.
    pub(crate) fn spawn(&self, more: &str) -> Worker {
        let [port, metrics] = ports::free().unwrap();
        let (address, metrics) = (format!("127.0.0.1:{port}"), format!("127.0.0.1:{metrics}"));
        let topic = |kind| format!("{kind}.storage.topic=mirror-{kind}\n{kind}.storage.replication.factor=-1\n");
        let text = format!(
            "bootstrap.servers={}\ngroup.id=mirror\nlisteners=http://{address}\n\
             prometheus.metrics.reporter.listener=http://{metrics}\nconfig.providers=dir\n\
             config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n\
             config.providers.dir.param.allowed.paths={}\n{}{more}",
            self.broker.bootstrap,
            self.folder.path().display(),
            ["config", "offset", "status"].map(topic).concat(),
        );
        let file = self.folder.path().join(format!("{port}.properties"));
        std::fs::write(&file, text).unwrap();
        let mut command = Command::new(process::built("ottla-connect").unwrap());
        let process = Process::start("worker", command.arg("mirror").arg(&file), &file.with_extension("log")).unwrap();
        Worker { address, metrics, process }
    }

    /// Starts a worker, and waits until it is healthy.
    pub(crate) fn worker(&self, more: &str) -> Worker {
        let worker = self.spawn(more);
        worker.await_health(200, "ready");
        worker
    }

    pub(crate) fn config(&self, tasks: u32) -> Value {
        json!({
            "connector.class": "MirrorSourceConnector",
            "tasks.max": tasks,
            "topics": "flights",
            "source.cluster.alias": "a",
            "target.cluster.alias": "b",
            "source.cluster.bootstrap.servers": self.broker.bootstrap,
            "target.cluster.bootstrap.servers": self.broker.bootstrap,
            "replication.factor": "-1",
            "offset-syncs.topic.replication.factor": "-1",
            "sync.topic.acls.enabled": "false",
        })
    }

    /// Writes ten numbered records to each partition.
    pub(crate) fn produce(&mut self) {
        let numbers = self.produced..self.produced + 10 * PARTITIONS as usize;
        self.produced = numbers.end;
        let record = |number: usize| NewRecord {
            value: Some(number.to_string().into()),
            partition: Some(number as i32 % PARTITIONS),
            ..NewRecord::default()
        };
        let records: Vec<NewRecord> = numbers.map(record).collect();
        let send =
            async { Producer::connect(&self.bootstrap(), Default::default()).await?.send("flights", &records).await };
        self.runtime.block_on(send).unwrap();
    }

    /// Returns the values in a topic, which are none if it does not exist.
    pub(crate) fn values(&self, topic: &str) -> Vec<String> {
        let values = self.records(topic).into_iter().filter_map(|record| record.value);
        values.map(|value| String::from_utf8(value).unwrap()).collect()
    }

    pub(crate) fn records(&self, topic: &str) -> Vec<Record> {
        self.runtime.block_on(async {
            let opened = Consumer::read_topic(&self.bootstrap(), Default::default(), topic, Edge::Beginning).await;
            let Ok(mut consumer) = opened else { return Vec::new() };
            let ends = consumer.end_offsets().await.unwrap();
            let mut records = Vec::new();
            while !consumer.has_reached(&ends) {
                records.extend(consumer.next().await.unwrap());
            }
            records
        })
    }

    /// Writes more records, and waits until each record so far has been mirrored exactly once.
    pub(crate) fn check_mirroring(&mut self) {
        self.produce();
        let mirrored = || {
            let mut numbers: Vec<usize> = self.values("a.flights").iter().map(|value| value.parse().unwrap()).collect();
            numbers.sort_unstable();
            numbers
        };
        eventually(mirrored, |numbers| numbers.iter().copied().eq(0..self.produced));
    }
}

impl Worker {
    /// Sends a request. The status is 0 if the worker does not respond, and a missing body is null.
    pub(crate) fn call(&self, method: &str, path: &str, body: &Value) -> (u16, Value) {
        let body = Some(body).filter(|body| !body.is_null()).map(Value::to_string).unwrap_or_default();
        let (status, body) = http::call(&self.address, method, path, &body, PATIENCE).unwrap_or_default();
        (status, serde_json::from_str(&body).unwrap_or_default())
    }

    /// Sends a request to a path below the connector, which must have this status.
    #[track_caller]
    pub(crate) fn expect(&self, status: u16, method: &str, path: &str, body: &Value) -> Value {
        let response = self.call(method, &format!("{CONNECTOR}{path}"), body);
        assert_eq!(response.0, status, "{method} {path}: {}", response.1);
        response.1
    }

    #[track_caller]
    pub(crate) fn await_health(&self, status: u16, text: &str) {
        let health = || self.call("GET", "/health", &Value::Null);
        eventually(health, |(code, body)| *code == status && body["message"].to_string().contains(text));
    }

    /// Waits for these states of the connector and its tasks, and returns the status.
    #[track_caller]
    pub(crate) fn await_states(&self, expected: &[&str]) -> Value {
        let has_states = |status: &Value| {
            let jobs = [&status["connector"]].into_iter().chain(status["tasks"].as_array().into_iter().flatten());
            jobs.map(|job| job["state"].as_str().unwrap_or_default()).eq(expected.iter().copied())
        };
        eventually(|| self.call("GET", &format!("{CONNECTOR}/status"), &Value::Null).1, has_states)
    }

    pub(crate) fn stop(mut self) {
        assert!(self.process.terminate(PATIENCE).unwrap().success());
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("the log of the worker {}:\n{}", self.address, self.process.output());
        }
    }
}

/// Polls until a value is as expected, and returns it.
#[track_caller]
pub(crate) fn eventually<T: Debug>(mut read: impl FnMut() -> T, is_expected: impl Fn(&T) -> bool) -> T {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let value = read();
        if is_expected(&value) {
            return value;
        }
        assert!(Instant::now() < deadline, "still {value:?}");
        std::thread::sleep(Duration::from_millis(25));
    }
}
