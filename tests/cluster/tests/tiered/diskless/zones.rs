//! A cluster in three racks with its store. Brokers reach each other through links that count bytes.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use ottla_client::admin::configs::ResourceType;
use ottla_client::{Admin, ClientError, ConfigChange, Effect, NewTopic, Settings};
use ottla_harness::http;
use ottla_harness::s3::S3Server;
use ottla_test_cluster::link::Link;
use ottla_test_cluster::{Cluster, Shape, until};
use tempfile::TempDir;

use super::cloud::Cloud;
use crate::on_s3;

pub(super) const DISKLESS: &str = "diskless.enable=true";

/// Properties with which every record goes through the store, however small its batch and however busy the machine.
pub(super) const PATIENT: [&str; 2] = ["ottla.diskless.parcel.min.bytes=0", "ottla.diskless.timeout.ms=10000"];

pub(super) struct Zones {
    pub(super) cluster: Cluster,
    pub(super) cloud: Cloud,
    pub(super) server: S3Server,
    links: Vec<Link>,
    _folder: TempDir,
}

impl Zones {
    /// Starts a cluster and runs a test. A failure panics, so that the logs of the nodes are kept. Only combined nodes
    /// get links, because the others use TLS.
    pub(super) fn run(shape: Shape, more: &[&str], test: impl FnOnce(&mut Zones) -> Result<()>) {
        let mut zones = Zones::start(shape, more).unwrap();
        zones.wait_until_ready().and_then(|()| test(&mut zones)).unwrap();
        assert_eq!(zones.cluster.complaints(), [""; 0]);
    }

    fn start(shape: Shape, more: &[&str]) -> Result<Zones> {
        let folder = tempfile::tempdir()?;
        let server = S3Server::start(folder.path())?;
        let cloud = Cloud::before(&server)?;
        let mut common = on_s3(cloud.port, "");
        common.retain(|line| !line.starts_with("remote.log.manager.task.interval.ms"));
        common.extend(more.iter().map(|&line| line.to_owned()));
        let properties = |id: i32| [common.clone(), vec![format!("broker.rack=zone-{}", id % 3)]].concat();
        let (mut cluster, mut links) = (Cluster::formatted(shape, properties)?, Vec::new());
        for id in cluster.ids() {
            match shape {
                Shape::Combined(_) => links.push(cluster.start_node_behind_link(id)?),
                _ => cluster.start_node(id)?,
            }
        }
        Ok(Zones { cluster, cloud, server, links, _folder: folder })
    }

    /// A topic that is created earlier would lack the brokers that register later.
    fn wait_until_ready(&self) -> Result<()> {
        until("all brokers are ready", || {
            let probe = |id| http::get(self.cluster.metrics_address(id), "/readyz");
            let pages = self.cluster.ids().into_iter().map(probe).collect::<Result<Vec<_>>>()?;
            Ok(pages.iter().all(|page| page.starts_with("HTTP/1.1 200")).then_some(()))
        })
    }

    pub(super) fn bootstrap(&self) -> String {
        Vec::from_iter(self.cluster.brokers().into_values()).join(",")
    }

    /// Creates a topic with a replica in each rack. `configs` are separated by spaces.
    pub(super) fn create(&mut self, name: &str, partitions: usize, configs: &str) -> Result<()> {
        let pairs = configs.split(' ').filter_map(|pair| pair.split_once('=')).chain([("min.insync.replicas", "2")]);
        let topic = NewTopic {
            name: name.to_owned(),
            partitions: Some(partitions as i32),
            replication_factor: Some(3),
            config: pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect(),
        };
        self.administer(async |admin| match admin.topic(name).await? {
            Some(_) => Ok(()),
            None => admin.create_topic(&topic).await,
        })?;
        self.cluster.wait_until_in_sync(name)
    }

    pub(super) fn switch(&self, topic: &str, is_diskless: bool) -> Result<()> {
        self.set((ResourceType::Topic, topic), "diskless.enable", &is_diskless.to_string())
    }

    pub(super) fn set(&self, resource: (ResourceType, &str), key: &str, value: &str) -> Result<()> {
        let changes = BTreeMap::from([(key.to_owned(), ConfigChange::Set(value.to_owned()))]);
        self.administer(async |admin| admin.alter_config(resource, &changes, Effect::Apply).await)
    }

    /// Repeats `act` until it succeeds.
    pub(super) fn administer<T>(&self, act: impl AsyncFn(&mut Admin) -> Result<T, ClientError>) -> Result<T> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let brokers = Vec::from_iter(self.cluster.brokers().into_values());
        let attempt = async move || act(&mut Admin::connect(&brokers, Settings::default()).await?).await;
        until("the brokers accept a change", || Ok(Some(runtime.block_on(Box::pin(attempt()))?)))
    }

    /// Returns the bytes between the brokers' listeners, in both directions. The replicas of a partition never share a
    /// rack, so all replication is between zones.
    pub(super) fn crossed_bytes(&self) -> u64 {
        self.links.iter().map(Link::received_bytes).sum()
    }

    /// Returns the sum of all brokers' series whose names and labels contain all `parts`. There must be one.
    pub(super) fn metric(&self, parts: &[&str]) -> Result<f64> {
        let mut values = Vec::new();
        for id in self.cluster.ids() {
            let page = http::get(self.cluster.metrics_address(id), "/metrics")?;
            let is_wanted = |line: &&str| !line.starts_with('#') && parts.iter().all(|part| line.contains(part));
            for line in page.lines().filter(is_wanted) {
                values.push(line.rsplit(' ').next().unwrap_or_default().parse::<f64>()?);
            }
        }
        ensure!(!values.is_empty(), "no broker has a metric with {parts:?}");
        Ok(values.iter().sum())
    }

    /// Repeats `act` until the store has received at least `bytes` in parcels during it. A broker that is slow to read
    /// its log sends the bytes instead, which is not a failure. Returns the number of rounds.
    pub(super) fn through_store(&self, bytes: usize, mut act: impl FnMut(usize) -> Result<()>) -> Result<usize> {
        const ROUNDS_MAX: usize = 10;
        for round in 0..ROUNDS_MAX {
            let before = self.cloud.counts().parcel_bytes;
            act(round)?;
            if before + bytes as u64 <= self.cloud.counts().parcel_bytes {
                return Ok(round + 1);
            }
        }
        anyhow::bail!("in {ROUNDS_MAX} rounds, the store never received {bytes} bytes: {:?}", self.cloud.counts())
    }

    /// Returns the logs of a partition's replicas.
    pub(super) fn logs(&mut self, topic: &str, partition: usize) -> Result<Vec<Vec<u8>>> {
        let replicas = self.cluster.partitions(topic)?.swap_remove(partition).replicas;
        replicas.into_iter().map(|id| self.cluster.files_of(id, topic, partition)).collect()
    }

    pub(super) fn wait_for_equal_logs(&mut self, topic: &str) -> Result<()> {
        for partition in 0..self.cluster.partitions(topic)?.len() {
            until(&format!("the replicas of {topic}-{partition} are equal"), || {
                let logs = self.logs(topic, partition)?;
                Ok(logs.iter().all(|log| *log == logs[0]).then_some(()))
            })?;
        }
        Ok(())
    }
}
