//! Two brokers, and the little of a worker that connectors and tasks need.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use ottla_client::{Admin, Consumer, ConsumerSettings, Edge, Isolation, NewTopic, Record, Settings};
use ottla_harness::apache_kafka::{Setup, render_properties};
use ottla_harness::process::Process;
use ottla_harness::{ApacheKafka, OttlaBroker, ports};
use ottla_mirror::{Commit, Config, Kind, Report, Task, run_connector, run_task};
use ottla_mirroring::offsets::source_partition;
use ottla_test_clients::Broker;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;

use crate::gate::Gate;

/// Long enough for a machine that is busy with other tests.
const TIMEOUT: Duration = Duration::from_secs(120);

/// The worker's offset topic. Only a connector that syncs ACLs needs it to exist, because tasks get a [`Store`].
pub(crate) const OFFSETS: &str = "mirror-offsets";

/// The source cluster `a` and the target cluster `b`.
pub(crate) struct Pair {
    pub(crate) source: Cluster,
    pub(crate) target: Cluster,
    pub(crate) store: Store,
    pub(crate) config: Config,
    pub(crate) worker: Config,
}

pub(crate) struct Cluster {
    pub(crate) bootstrap: [String; 1],
    pub(crate) admin: Admin,
    broker: Arc<Broker>,
    folder: Arc<tempfile::TempDir>,
}

/// Connect's offset topic.
#[derive(Clone, Default)]
pub(crate) struct Store {
    offsets: Arc<Mutex<BTreeMap<String, (Value, Value)>>>,
    is_frozen: watch::Sender<bool>,
}

/// A connector or task. Dropping it kills it.
pub(crate) struct Running {
    pub(crate) report: Report,
    stop: watch::Sender<bool>,
    futures: JoinSet<()>,
}

pub(crate) struct Connector {
    pub(crate) running: Running,
    tasks: watch::Receiver<Option<Vec<Config>>>,
}

/// Repeats an attempt until it returns something.
pub(crate) async fn until<T>(what: &str, mut attempt: impl AsyncFnMut() -> Option<T>) -> T {
    let waiting = async {
        loop {
            match attempt().await {
                Some(value) => return value,
                None => tokio::time::sleep(Duration::from_millis(50)).await,
            }
        }
    };
    tokio::time::timeout(TIMEOUT, waiting).await.unwrap_or_else(|_| panic!("waited in vain for {what}"))
}

impl Pair {
    /// Starts both brokers. `settings` are lines of `key=value` for all connectors.
    pub(crate) async fn start(settings: &str) -> Pair {
        let start = |folder: &Path, properties: Vec<String>| Broker::start_configured(folder, &properties).unwrap();
        Pair::of(Cluster::start(start).await, Cluster::start(start).await, settings)
    }

    pub(crate) fn of(source: Cluster, target: Cluster, settings: &str) -> Pair {
        let text = format!(
            "source.cluster.alias=a\ntarget.cluster.alias=b\nreplication.factor=1\noffset-syncs.topic.replication.factor=1
            checkpoints.topic.replication.factor=1\nheartbeats.topic.replication.factor=1
            source.cluster.bootstrap.servers={}\ntarget.cluster.bootstrap.servers={}\n{settings}",
            source.bootstrap[0], target.bootstrap[0]
        );
        let entries = text.lines().filter_map(|line| line.trim().split_once('='));
        let config = entries.map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
        let worker = [("bootstrap.servers", target.bootstrap[0].as_str()), ("offset.storage.topic", OFFSETS)];
        let worker = Config::from(worker.map(|(key, value)| (key.to_owned(), value.to_owned())));
        Pair { source, target, store: Store::default(), config, worker }
    }

    /// Swaps the clusters and their aliases for the connectors and tasks that start from now on.
    pub(crate) fn turn(&mut self) {
        std::mem::swap(&mut self.source, &mut self.target);
        for key in ["cluster.alias", "cluster.bootstrap.servers"] {
            let (source, target) = (format!("source.{key}"), format!("target.{key}"));
            let values = [self.config[&target].clone(), self.config[&source].clone()];
            self.config.extend([source, target].into_iter().zip(values));
        }
        self.worker.insert("bootstrap.servers".to_owned(), self.target.bootstrap[0].clone());
    }

    pub(crate) fn connector(&self, kind: Kind) -> Connector {
        let (sender, tasks) = watch::channel(None);
        let mut running = Running::new();
        let (config, worker, report) = (self.config.clone(), self.worker.clone(), running.report.clone());
        running.futures.spawn(async move { run_connector(kind, &config, &worker, sender, report).await.unwrap() });
        Connector { running, tasks }
    }

    pub(crate) fn task(&self, kind: Kind, keys: Config) -> Running {
        let (commits, requests) = mpsc::channel(1);
        let mut running = Running::new();
        let task = Task {
            kind,
            config: self.config.clone().into_iter().chain(keys).collect(),
            worker: self.worker.clone(),
            offsets: self.store.offsets.lock().values().cloned().collect(),
            commits,
            stop: running.stop.subscribe(),
            report: running.report.clone(),
        };
        running.futures.spawn(async move { run_task(task).await.unwrap() });
        running.futures.spawn(self.store.clone().serve(requests));
        running
    }

    /// Waits until a topic's copy has as many records as the topic, checks that they are equal, and returns both.
    pub(crate) async fn wait_until_equal(
        &self,
        topic: &str,
        partitions: usize,
    ) -> (Vec<Vec<Record>>, Vec<Vec<Record>>) {
        let (source, target) = until(topic, async || {
            let source = self.source.read(topic, partitions).await?;
            let target = self.target.read(&format!("a.{topic}"), partitions).await?;
            source.iter().zip(&target).all(|(one, copy)| one.len() <= copy.len()).then_some((source, target))
        })
        .await;
        let content = |one: &Record| (one.timestamp, one.key.clone(), one.value.clone(), one.headers.clone());
        for (one, copy) in source.iter().zip(&target) {
            assert!(
                one.iter().map(content).eq(copy.iter().map(content)),
                "{} records became {}",
                one.len(),
                copy.len()
            );
        }
        (source, target)
    }
}

impl Cluster {
    pub(crate) async fn ottla() -> Cluster {
        Cluster::start(|folder, properties| Broker::Ottla(OttlaBroker::start_configured(folder, &properties).unwrap()))
            .await
    }

    /// Starts a broker with additional lines of `key=value`.
    pub(crate) async fn with_property(property: &str) -> Cluster {
        Cluster::start(|folder, mut properties| {
            properties.push(property.to_owned());
            Broker::start_configured(folder, &properties).unwrap()
        })
        .await
    }

    /// Starts two of our brokers in different racks, with a directory as their store. The process is the second broker.
    pub(crate) async fn in_racks(lines: &str) -> (Cluster, Process) {
        let mut setup = Setup::default();
        let mut cluster = Cluster::start(|folder, mut properties| {
            let store = folder.join("store");
            std::fs::create_dir(&store).unwrap();
            std::fs::write(store.join("ottla-store"), "").unwrap();
            properties.push(format!(
                "{lines}\nbroker.rack=1\nremote.log.storage.system.enable=true
                rsm.config.storage.backend.class=FileSystemStorage\nrsm.config.storage.root={}",
                store.display()
            ));
            let first = OttlaBroker::start_configured(folder, &properties).unwrap();
            properties.push(format!("controller.quorum.bootstrap.servers={}", first.controller));
            setup.properties = properties;
            Broker::Ottla(first)
        })
        .await;
        let [port, http] = ports::free().unwrap();
        let own = format!("process.roles=broker\nnode.id=2\nbroker.rack=2\nlisteners=PLAINTEXT://127.0.0.1:{port}");
        setup.properties.push(own);
        let file = cluster.folder.path().join("second.properties");
        std::fs::write(&file, render_properties(port, 0, &file.with_extension("data"), &setup)).unwrap();
        let command = |arguments: &[&str]| {
            let mut command = Command::new(OttlaBroker::binary().unwrap());
            command.args(arguments).arg("--config").arg(&file);
            command
        };
        let id = cluster.admin.cluster().await.unwrap().id;
        let formatted = command(&["format", "--cluster-id", &id]).output().unwrap();
        assert!(formatted.status.success(), "{formatted:?}");
        let mut start = command(&["--metrics", &format!("127.0.0.1:{http}")]);
        let second = Process::start("ottla-broker", &mut start, &file.with_extension("log")).unwrap();
        until("both brokers", async || cluster.admin.cluster().await.ok().filter(|one| one.brokers.len() == 2)).await;
        (cluster, second)
    }

    /// Connects to the same cluster once more.
    pub(crate) async fn share(&self) -> Cluster {
        let admin =
            Admin::connect(&self.bootstrap, Settings { timeout: TIMEOUT, ..Settings::default() }).await.unwrap();
        Cluster { bootstrap: self.bootstrap.clone(), admin, broker: self.broker.clone(), folder: self.folder.clone() }
    }

    /// Starts our broker behind a gate.
    pub(crate) async fn gated() -> (Cluster, Gate) {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let advertised = format!("advertised.listeners=PLAINTEXT://{}", listener.local_addr().unwrap());
        let cluster = Cluster::start(|folder, mut properties| {
            properties.push(advertised);
            Broker::Ottla(OttlaBroker::start_configured(folder, &properties).unwrap())
        })
        .await;
        let gate = Gate::open(listener, cluster.bootstrap[0].clone());
        (cluster, gate)
    }

    pub(crate) async fn apache() -> Cluster {
        Cluster::start(|folder, mut properties| {
            properties.push("log.cleaner.backoff.ms=200".to_owned());
            Broker::Apache(ApacheKafka::start(folder, &Setup { properties, ..Setup::default() }).unwrap())
        })
        .await
    }

    /// Kills our broker, cuts the first partition of a topic back to its first batches, and starts the broker on new ports.
    pub(crate) async fn lose_records(self, topic: &str, batches_kept: usize) -> Cluster {
        drop(self.broker);
        let directory = self.folder.path().join(format!("data/{topic}-0"));
        let segment = directory.join("00000000000000000000.log");
        let bytes = std::fs::read(&segment).unwrap();
        let kept = ottla_records::batches(&bytes).take(batches_kept).map(|batch| batch.unwrap().bytes().len()).sum();
        std::fs::write(&segment, &bytes[..kept]).unwrap();
        let start =
            |folder: &Path, lines: Vec<String>| Broker::Ottla(OttlaBroker::start_configured(folder, &lines).unwrap());
        Cluster::start_in(self.folder, start).await
    }

    async fn start(broker: impl FnOnce(&Path, Vec<String>) -> Broker) -> Cluster {
        Cluster::start_in(Arc::new(tempfile::tempdir().unwrap()), broker).await
    }

    async fn start_in(folder: Arc<tempfile::TempDir>, broker: impl FnOnce(&Path, Vec<String>) -> Broker) -> Cluster {
        let broker = broker(folder.path(), vec!["auto.create.topics.enable=false".to_owned()]);
        let bootstrap = [broker.bootstrap().to_owned()];
        let admin = Admin::connect(&bootstrap, Settings { timeout: TIMEOUT, ..Settings::default() }).await.unwrap();
        Cluster { bootstrap, admin, broker: Arc::new(broker), folder }
    }

    pub(crate) async fn create(&mut self, name: &str, partitions: i32, config: &[(&str, &str)]) {
        let config = config.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        let topic = NewTopic { name: name.to_owned(), partitions: Some(partitions), replication_factor: None, config };
        self.admin.create_topic(&topic).await.unwrap();
        until(name, async || self.admin.topic(name).await.unwrap()).await;
    }

    /// Returns the committed records of each partition, once the topic exists and has no open transaction.
    pub(crate) async fn read(&self, topic: &str, partitions: usize) -> Option<Vec<Vec<Record>>> {
        let open = async |isolation| {
            let settings = ConsumerSettings { isolation, ..ConsumerSettings::default() };
            Consumer::read_topic(&self.bootstrap, settings, topic, Edge::Beginning).await.ok()
        };
        let ends = open(Isolation::ReadUncommitted).await?.end_offsets().await.ok()?;
        let mut consumer = open(Isolation::ReadCommitted).await?;
        let mut records = vec![Vec::new(); partitions];
        while !consumer.has_reached(&ends) {
            for record in consumer.next().await.ok()? {
                records[record.partition as usize].push(record);
            }
        }
        Some(records)
    }
}

impl Store {
    /// Holds back all commits, or lets them through again.
    pub(crate) fn freeze(&self, is_frozen: bool) {
        self.is_frozen.send_replace(is_frozen);
    }

    /// Returns a copy that later commits do not change.
    pub(crate) fn snapshot(&self) -> Store {
        Store { offsets: Arc::new(Mutex::new(self.offsets.lock().clone())), ..Store::default() }
    }

    pub(crate) fn offset(&self, topic: &str, partition: i32) -> Option<i64> {
        self.offsets.lock().get(&source_partition("a", &(topic.to_owned(), partition)).to_string())?.1["offset"]
            .as_i64()
    }

    pub(crate) fn set_offset(&self, topic: &str, partition: i32, offset: i64) {
        let partition = source_partition("a", &(topic.to_owned(), partition));
        self.offsets.lock().insert(partition.to_string(), (partition, json!({"offset": offset})));
    }

    async fn serve(self, mut requests: mpsc::Receiver<Commit>) {
        while let Some(Commit { offsets, done }) = requests.recv().await {
            self.is_frozen.subscribe().wait_for(|is_frozen| !is_frozen).await.unwrap();
            self.offsets.lock().extend(offsets.into_iter().map(|entry| (entry.0.to_string(), entry)));
            let _ = done.send(Ok(()));
        }
    }
}

impl Running {
    fn new() -> Running {
        Running { report: Report::default(), stop: watch::Sender::new(false), futures: JoinSet::new() }
    }

    pub(crate) async fn stop(self) {
        self.stop.send_replace(true);
        self.futures.join_all().await;
    }

    pub(crate) async fn wait_for_problem(&self, text: &str) {
        until(text, async || self.report.problem().borrow().clone().filter(|problem| problem.contains(text))).await;
    }

    pub(crate) async fn problem(&self) -> String {
        until("a problem", async || self.report.problem().borrow().clone()).await
    }
}

impl Connector {
    pub(crate) async fn first_task(&mut self) -> Config {
        until("a task", async || self.tasks.borrow().as_ref()?.first().cloned()).await
    }
}
