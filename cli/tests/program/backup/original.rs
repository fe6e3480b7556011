//! A cluster of three racks with a store, and a model of everything that was written to it.

use std::collections::BTreeMap;

use fastrand::Rng;
use ottla_agreement::{History, View};
use ottla_client::admin::configs::ResourceType;
use ottla_client::{
    ConfigChange, Consumer, ConsumerSettings, Edge, Effect, Isolation, OffsetQuery, Producer, Timestamp, Written,
};
use ottla_test_cluster::until;

use super::*;

/// Each topic has one partition.
pub(super) const TOPICS: [&str; 4] = ["a", "b", "c", "d"];

pub(super) struct Original {
    pub(super) shell: Shell,
    pub(super) cluster: Cluster,
    pub(super) histories: BTreeMap<&'static str, History>,
    pub(super) runtime: Runtime,
    /// The age of new records.
    pub(super) age_ms: i64,
    _tier: TempDir,
}

/// Returns a directory for tiered and diskless topics, and the brokers' settings for it.
pub(super) fn tier() -> (TempDir, Vec<String>) {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("ottla-store"), "").unwrap();
    let fixed = [
        "remote.log.storage.system.enable=true",
        "remote.log.manager.task.interval.ms=200",
        "rsm.config.storage.backend.class=FileSystemStorage",
    ];
    let root = format!("rsm.config.storage.root={}", folder.path().display());
    (folder, fixed.map(str::to_owned).into_iter().chain([root]).collect())
}

/// Returns what a reader of committed records sees.
pub(super) async fn read(shell: &Shell, topic: &str) -> anyhow::Result<View> {
    let settings =
        ConsumerSettings { isolation: Isolation::ReadCommitted, reset: Some(Edge::Beginning), ..Default::default() };
    let bootstrap = [shell.bootstrap.clone()];
    let mut consumer = Consumer::read_topic(&bootstrap, settings, topic, Edge::Beginning).await?;
    let ends = consumer.end_offsets().await?;
    let mut records = Vec::new();
    while !consumer.has_reached(&ends) {
        records.extend(tokio::time::timeout(ottla_test_cluster::TIMEOUT, consumer.next()).await??);
    }
    Ok(View::of_consumed(Offset::ZERO..ends[&(topic.to_owned(), 0)], &records))
}

impl Original {
    pub(super) fn start(store: &TempDir) -> Original {
        let (folder, tiered) = tier();
        let fixed = [
            "log.retention.hours=-1",
            "log.cleaner.min.cleanable.ratio=0",
            "transaction.state.log.num.partitions=1",
            "ottla.diskless.window.ms=5",
            "ottla.diskless.parcel.min.bytes=0",
        ];
        let settings = |id| {
            let fixed = fixed.into_iter().chain(PROMPT).map(str::to_owned);
            fixed.chain(tiered.clone()).chain([format!("broker.rack=zone-{id}")]).collect()
        };
        let mut cluster = Cluster::start_with(Shape::Combined(3), settings).unwrap();
        TOPICS.iter().for_each(|topic| cluster.create(topic, 1, 3, 2).unwrap());
        let shell = Shell::new(&cluster.brokers()[&1]);
        attach(&shell, store);
        let histories = TOPICS.map(|topic| (topic, History::default())).into();
        Original { shell, cluster, histories, runtime: Runtime::new().unwrap(), age_ms: 0, _tier: folder }
    }

    /// Repeats a request until it succeeds.
    pub(super) fn ask<T>(&self, request: impl AsyncFn(&mut Admin) -> anyhow::Result<T>) -> T {
        let bootstrap = [self.shell.bootstrap.clone()];
        let attempt =
            async move || request(&mut Admin::connect(&bootstrap, Settings::default()).await?).await.map(Some);
        until("the cluster answers", || self.runtime.block_on(attempt())).unwrap()
    }

    /// Changes a topic, or the brokers' defaults for an empty name. A word without a value removes its key.
    pub(super) fn set(&self, topic: &str, settings: &str) {
        let kind = if topic.is_empty() { ResourceType::Broker } else { ResourceType::Topic };
        let changes = BTreeMap::from_iter(settings.split(' ').map(|word| match word.split_once('=') {
            Some((key, value)) => (key.to_owned(), ConfigChange::Set(value.to_owned())),
            None => (word.to_owned(), ConfigChange::Delete),
        }));
        self.ask(async |admin| Ok(admin.alter_config((kind, topic), &changes, Effect::Apply).await?));
    }

    pub(super) fn edge(&self, topic: &str, edge: Edge, isolation: Isolation) -> Offset {
        let name = (topic.to_owned(), 0);
        self.ask(async |admin| Ok(admin.visible_offsets([&name], OffsetQuery::Edge(edge), isolation).await?[&name]))
    }

    pub(super) fn record(&self, key: &str, value: Option<String>) -> NewRecord {
        let timestamp = Some(Timestamp(jiff::Timestamp::now().as_millisecond() - self.age_ms));
        NewRecord { key: Some(key.into()), value: value.map(Into::into), timestamp, ..Default::default() }
    }

    /// Draws values and tombstones for a few keys.
    pub(super) fn draw_batch(&self, random: &mut Rng) -> Vec<NewRecord> {
        let draw =
            |_| self.record(&random.u8(..8).to_string(), (random.u8(..4) != 0).then(|| random.u32(..).to_string()));
        (0..4).map(draw).collect()
    }

    pub(super) fn write(&mut self, topic: &str, records: Vec<NewRecord>) {
        let bootstrap = [self.shell.bootstrap.clone()];
        let send = async { Producer::connect(&bootstrap, Default::default()).await?.send(topic, &records).await };
        for (Written { offset, .. }, record) in self.runtime.block_on(send).unwrap().into_iter().zip(records) {
            self.histories.get_mut(topic).unwrap().on_written(offset.unwrap(), record, None);
        }
    }

    /// Runs one transaction across these topics, and waits for its markers.
    pub(super) fn transact(&mut self, topics: &[&str], commits: bool, random: &mut Rng) {
        let bootstrap = [self.shell.bootstrap.clone()];
        let connect = TransactionalProducer::connect(&bootstrap, Default::default(), "mixed");
        let mut producer = self.runtime.block_on(connect).unwrap();
        let id = producer.identity().0;
        for topic in topics {
            let records = self.draw_batch(random);
            let written = self.runtime.block_on(producer.send(topic, &records)).unwrap();
            for (Written { offset, .. }, record) in written.into_iter().zip(records) {
                self.histories.get_mut(*topic).unwrap().on_written(offset.unwrap(), record, Some(id));
            }
        }
        self.runtime
            .block_on(async { if commits { producer.commit().await } else { producer.abort().await } })
            .unwrap();
        for topic in topics {
            self.histories.get_mut(*topic).unwrap().on_ended(id, commits);
            let end = self.edge(topic, Edge::End, Isolation::ReadUncommitted);
            let is_stable = || Ok((end <= self.edge(topic, Edge::End, Isolation::ReadCommitted)).then_some(()));
            until("the marker is written", is_stable).unwrap();
        }
    }

    /// Fills segments of these topics until each meets a condition.
    pub(super) fn fill_until(&mut self, goal: &str, mut topics: Vec<&str>, is_met: impl Fn(&Original, &str) -> bool) {
        let fill = || {
            std::thread::sleep(if topics.is_empty() { Duration::ZERO } else { FILL_PAUSE });
            topics.retain(|topic| !is_met(self, topic));
            topics.iter().for_each(|topic| self.write(topic, vec![self.record("filler", Some("x".repeat(100)))]));
            Ok(topics.is_empty().then_some(()))
        };
        until(goal, fill).unwrap();
    }

    /// Returns whether no broker has the segment with this offset on its disk.
    pub(super) fn is_offloaded(&self, topic: &str, offset: Offset) -> bool {
        let folder = self.cluster.folder().display();
        let names = self.shell.run(&format!("find {folder} -path '*/{topic}-0/*.log' -printf '%f\\n' || true"));
        names.lines().map(|name| name[..20].parse().unwrap()).min().is_some_and(|base| offset < Offset(base))
    }
}
