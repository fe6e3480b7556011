//! A cluster of Apache Kafka's brokers or of ours, with a blocking client for it.

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use ottla_client::{
    Admin, ClientError, Consumer, ConsumerSettings, ErrorCode, Isolation, NewRecord, NewTopic, Offsets, Producer,
    ProducerSettings, Record, Settings, Start,
};
use ottla_harness::certificates::Certificates;
use ottla_harness::ports;
use ottla_test_cluster::{Cluster, Shape, leader, questions};
use ottla_vocabulary::Offset;
use tempfile::TempDir;

use crate::{TIMEOUT, until};

/// The program that a cluster runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Broker {
    /// Apache Kafka, which validates the scenarios themselves.
    Apache,
    /// Ours.
    Ottla,
}

/// A running cluster with a plaintext and a TLS listener. Topics are not created automatically.
pub struct Brokers {
    cluster: Cluster,
    tls_addresses: Vec<String>,
    certificates: (TempDir, Certificates),
    runtime: tokio::runtime::Runtime,
}

/// The committed records of a topic, read incrementally.
#[derive(Debug)]
pub struct Tail {
    topic: String,
    positions: Offsets,
    /// The records so far. Those of one partition are in order.
    pub records: Vec<Record>,
}

impl fmt::Display for Broker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Broker::Apache => "Apache Kafka",
            Broker::Ottla => "Ottla",
        })
    }
}

impl Brokers {
    /// Starts the nodes, without waiting until they serve.
    ///
    /// # Errors
    /// When a program is missing or refuses its configuration.
    pub fn start(broker: Broker, nodes: i32) -> Result<Brokers> {
        let folder = tempfile::tempdir().context("create a folder for certificates")?;
        let certificates = Certificates::create(folder.path())?;
        let tls_addresses = (0..nodes).map(|_| Ok(format!("127.0.0.1:{}", ports::free::<1>()?[0])));
        let tls_addresses: Vec<String> = tls_addresses.collect::<Result<_>>()?;
        let shape = match broker {
            Broker::Apache => Shape::Apache(nodes),
            Broker::Ottla => Shape::Combined(nodes),
        };
        let cluster = Cluster::start_with(shape, |id| {
            let listener = format!("listeners+=TLS://{}", tls_addresses[id as usize - 1]);
            [vec![listener], certificates.broker_properties(), properties(nodes)].concat()
        })?;
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        Ok(Brokers { cluster, tls_addresses, certificates: (folder, certificates), runtime })
    }

    /// Returns the addresses of the plaintext listeners.
    pub fn addresses(&self) -> Vec<String> {
        self.cluster.brokers().into_values().collect()
    }

    /// Returns the value of `bootstrap.servers` for plaintext.
    pub fn bootstrap(&self) -> String {
        self.addresses().join(",")
    }

    /// Returns the properties of a Java client of the TLS listener.
    pub fn tls_properties(&self) -> Vec<String> {
        vec![
            format!("bootstrap.servers={}", self.tls_addresses.join(",")),
            "security.protocol=SSL".to_owned(),
            "ssl.truststore.type=PEM".to_owned(),
            format!("ssl.truststore.location={}", self.certificates.1.authority.display()),
        ]
    }

    /// Returns the folder with the nodes' logs, where workers and scenarios keep their files too.
    pub fn folder(&self) -> &Path {
        self.cluster.folder()
    }

    /// Keeps the folder after the cluster is dropped.
    pub fn keep_folder(&mut self) {
        self.cluster.keep_folder();
    }

    /// Runs a future of the client.
    ///
    /// # Errors
    /// When it fails, or takes longer than [`TIMEOUT`].
    pub fn run<T>(&self, future: impl Future<Output = Result<T, ClientError>>) -> Result<T> {
        Ok(self.runtime.block_on(async { tokio::time::timeout(TIMEOUT, future).await })??)
    }

    /// Sends idempotent admin requests, on a new connection for each attempt.
    ///
    /// # Errors
    /// When they keep failing.
    pub fn admin<T>(&self, what: &str, mut ask: impl AsyncFnMut(&mut Admin) -> Result<T, ClientError>) -> Result<T> {
        let addresses = self.addresses();
        until(what, || self.run(async { ask(&mut Admin::connect(&addresses, Settings::default()).await?).await }))
    }

    /// Creates a topic with a replica on every node, and waits until every node knows it.
    ///
    /// # Errors
    /// When the topic is refused.
    pub fn create(&mut self, name: &str, partitions: i32, config: &[(&str, &str)]) -> Result<()> {
        let config = config.iter().map(|&(key, value)| (key.to_owned(), value.to_owned())).collect();
        let topic = NewTopic { name: name.to_owned(), partitions: Some(partitions), replication_factor: None, config };
        self.admin(&format!("{name} is created"), async |admin| match admin.create_topic(&topic).await {
            Err(error) if error.code() == Some(ErrorCode::TopicAlreadyExists) => Ok(()),
            created => created,
        })?;
        self.cluster.wait_until_in_sync(name)
    }

    /// Raises the number of a topic's partitions to `count`, and waits until every node knows them.
    ///
    /// # Errors
    /// When the partitions are refused.
    pub fn grow(&self, name: &str, count: i32) -> Result<()> {
        self.admin(&format!("{name} grows"), async |admin| match admin.create_partitions(name, count).await {
            Err(error) if error.code() == Some(ErrorCode::InvalidPartitions) => Ok(()),
            created => created,
        })?;
        self.addresses().iter().try_for_each(|address| {
            until(&format!("{address} knows the new partitions of {name}"), || {
                let known = questions::partitions(&mut leader::connect(address)?, name)?;
                ensure!(known.len() == count as usize, "it knows {known:?}");
                Ok(())
            })
        })
    }

    /// Writes records and waits for their acknowledgement.
    ///
    /// # Errors
    /// When the producer gives up.
    pub fn write(&self, topic: &str, records: &[NewRecord]) -> Result<()> {
        let addresses = self.addresses();
        let mut producer = self.run(Producer::connect(&addresses, ProducerSettings::default()))?;
        self.run(producer.send(topic, records)).map(drop)
    }

    /// Writes a record to partition 0 for each value.
    ///
    /// # Errors
    /// When the producer gives up.
    pub fn write_values(&self, topic: &str, values: &[String]) -> Result<()> {
        let record =
            |value: &String| NewRecord { value: Some(value.clone().into()), partition: Some(0), ..Default::default() };
        self.write(topic, &values.iter().map(record).collect::<Vec<_>>())
    }

    /// Returns the committed records of a topic.
    ///
    /// # Errors
    /// When the topic does not exist or cannot be read.
    pub fn read(&self, topic: &str) -> Result<Vec<Record>> {
        let mut tail = Tail::of(topic);
        tail.catch_up(self)?;
        Ok(tail.records)
    }

    /// Waits until the values of a topic are exactly `expected`.
    ///
    /// # Errors
    /// When they are not in time.
    pub fn wait_for_values(&self, topic: &str, expected: &[String]) -> Result<()> {
        until(&format!("{topic} has the values {expected:?}"), || {
            let values: Vec<String> = self.read(topic)?.iter().map(|record| text(record.value.as_deref())).collect();
            ensure!(values == expected, "it has {values:?}");
            Ok(())
        })
    }

    /// Kills the leader of a partition, and returns its id.
    ///
    /// # Errors
    /// When the partition has no leader.
    pub fn kill_leader(&mut self, topic: &str, partition: i32) -> Result<i32> {
        let leader = until(&format!("{topic}-{partition} has a leader"), || {
            let partitions = self.cluster.partitions(topic)?;
            partitions.get(partition as usize).map(|one| one.leader).filter(|id| 0 <= *id).context("it has none")
        })?;
        self.cluster.kill_node(leader)?;
        Ok(leader)
    }

    /// Starts a killed node, and waits until the cluster can lose a node again.
    ///
    /// # Errors
    /// When a replica does not catch up.
    pub fn restart(&mut self, id: i32) -> Result<()> {
        self.cluster.start_node(id)?;
        let address = [self.cluster.brokers()[&id].clone()];
        until(&format!("node {id} reports all replicas in sync"), || {
            let topics = self.run(async { Admin::connect(&address, Settings::default()).await?.topics().await })?;
            ensure!(!topics.is_empty(), "it knows no topics");
            for topic in topics {
                let mut partitions = topic.partitions.iter();
                ensure!(
                    partitions.all(|one| 0 <= one.leader.0 && one.in_sync.len() == one.replicas.len()),
                    "{topic:?}"
                );
            }
            Ok(())
        })
    }
}

impl Tail {
    /// Starts at the beginning of a topic, which need not exist yet.
    pub fn of(topic: &str) -> Tail {
        Tail { topic: topic.to_owned(), positions: Offsets::new(), records: Vec::new() }
    }

    /// Reads up to the current end of every partition.
    ///
    /// # Errors
    /// When the topic does not exist or cannot be read. The records that were read until then are kept.
    pub fn catch_up(&mut self, brokers: &Brokers) -> Result<()> {
        let addresses = brokers.addresses();
        let topic =
            brokers.run(async { Admin::connect(&addresses, Settings::default()).await?.topic(&self.topic).await })?;
        let count = topic.with_context(|| format!("there is no topic {}", self.topic))?.partitions.len() as i32;
        let names = (0..count).map(|partition| (self.topic.clone(), partition));
        let start = |name| Start::At(self.positions.get(name).copied().unwrap_or(Offset(0)));
        let names: Vec<_> = names.collect();
        let starts: BTreeMap<_, _> = names.iter().map(|name| (name.clone(), start(name))).collect();
        brokers.run(async {
            let settings = ConsumerSettings { isolation: Isolation::ReadCommitted, reset: None, ..Default::default() };
            let mut consumer = Consumer::read(&addresses, settings, starts).await?;
            let ends = consumer.end_offsets().await?;
            while !consumer.has_reached(&ends) {
                self.records.extend(consumer.next().await?);
                self.positions.extend(consumer.positions().clone());
            }
            Ok(())
        })
    }
}

/// Returns a key or a value as text.
pub fn text(bytes: Option<&[u8]>) -> String {
    bytes.map_or("null".into(), String::from_utf8_lossy).into_owned()
}

fn properties(nodes: i32) -> Vec<String> {
    let in_sync_min = nodes.min(2);
    let lines = format!(
        "listener.security.protocol.map=CLIENTS:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLERS:PLAINTEXT,TLS:SSL
        auto.create.topics.enable=false
        default.replication.factor={nodes}
        min.insync.replicas={in_sync_min}
        offsets.topic.replication.factor={nodes}
        offsets.topic.num.partitions=3
        transaction.state.log.replication.factor={nodes}
        transaction.state.log.min.isr={in_sync_min}
        transaction.state.log.num.partitions=3
        group.initial.rebalance.delay.ms=0
        log.cleaner.backoff.ms=500
        broker.heartbeat.interval.ms=1000
        broker.session.timeout.ms=9000"
    );
    lines.lines().map(|line| line.trim().to_owned()).collect()
}
