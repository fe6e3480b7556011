//! The workload in which features meet. A seed draws the features of its topics, and an administrator keeps changing
//! them during the faults of nodes and store. Tombstones, markers and producers expire within seconds.
//!
//! Clients know only their responses. The checks also see the disks: a `witness` adds each committed batch to a
//! `chronicle`, which must agree with what the `producer`s were told. The `reader` compares replicas with the chronicle's
//! model, `policy` says what the settings allow to disappear, and `progress` says what must.
//! Some runs also check the audit `trail`, and end with their topics in the `trash` and a `purge`.

mod changes;
mod producer;

mod chronicle;
mod policy;
mod witness;

mod features;
mod progress;
mod reader;

mod trail;
mod trash;

mod purge;

use std::ops::Range;

use self::changes::Change;
pub use self::features::{Feature, Meetings};
use self::producer::Producer;
pub(super) use self::trail::Trail;
pub(super) use self::witness::Witness;
use super::Cluster;
use super::diskless::FaultyStore;
use crate::model::Kept;
use crate::random::Random;

/// The topics. Each has one partition, and is addressed by its index here.
pub(super) const TOPICS: [&str; 2] = ["mixed-a", "mixed-b"];

/// A segment has about eight batches.
const SEGMENT_BYTES: u64 = 800;
/// Shorter than most faults, so that tombstones and markers expire while a replica is away.
const DELETE_RETENTION_MS: u128 = 1000;
/// Longer than a producer retries a batch, as in a real cluster.
const PRODUCER_EXPIRATION_MS: i64 = 20_000;

/// One seed in this many has only the changes that rewrite or copy a log, so that long chains of them are likely.
const COPIES_EVERY: u64 = 4;

const PROPERTIES: &str = "broker.session.timeout.ms=4000\nbroker.heartbeat.interval.ms=1000\n\
    log.initial.task.delay.ms=1\nlog.retention.check.interval.ms=1000\nlog.segment.delete.delay.ms=1000\n\
    log.cleaner.backoff.ms=1000\nlog.cleaner.max.compaction.lag.ms=2000\nlog.cleaner.min.cleanable.ratio=0.01\n\
    log.cleaner.io.buffer.size=1000\nproducer.id.expiration.check.interval.ms=2000\n\
    transaction.abort.timed.out.transaction.cleanup.interval.ms=2000\nremote.log.manager.task.interval.ms=1000\n";

/// Counters of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MixedTally {
    /// Readings of a replica that were compared with the model.
    pub compared: u64,
    /// The features that took effect on the same partition.
    pub meetings: Meetings,
}

/// The clients and the administrator.
pub(super) struct Mixed {
    random: Random,
    brokers: Range<usize>,
    store: Option<FaultyStore>,
    /// The enabled kinds of changes.
    changes: Vec<Change>,
    producers: Vec<Producer>,
    pub(super) tally: MixedTally,
}

impl Mixed {
    /// Configures the nodes of a new cluster. Most clusters get a store.
    pub(super) fn attach(cluster: &mut Cluster, brokers: Range<usize>, syncs: bool, mut random: Random) -> Mixed {
        let store = random.percent(85).then(|| FaultyStore::attach(cluster, &mut random));
        let properties = format!(
            "{PROPERTIES}log.cleaner.delete.retention.ms={DELETE_RETENTION_MS}\nreplica.lag.time.max.ms={}\n\
             producer.id.expiration.ms={PRODUCER_EXPIRATION_MS}\nfollower.fetch.last.tiered.offset.enable={}\n{}",
            [800, 800, 5000][random.index(3)],
            random.percent(30),
            if syncs { "log.flush.interval.messages=1" } else { "" }
        );
        (0..cluster.len()).for_each(|place| cluster.configure(place, &properties));
        cluster.agreement.witnesses = TOPICS.map(Witness::new).into();
        let changes = Change::ALL.into_iter().filter(|change| random.percent(change.percent())).collect();
        tracing::info!(?changes, "mixed");
        Mixed { random, brokers, store, changes, producers: Vec::new(), tally: MixedTally::default() }
    }

    /// Overrides the drawn kinds of changes for some seeds.
    pub(super) fn focus(&mut self, seed: u64) {
        if seed.is_multiple_of(Meetings::ALL_FEATURES_EVERY) {
            self.changes = Change::ALL.into();
        } else if seed % COPIES_EVERY == 2 {
            self.changes =
                vec![Change::Tiering, Change::Compaction, Change::BrokerMove, Change::DirectoryMove, Change::Restart];
        }
    }

    /// Creates the topics with their first features, and the producers.
    pub(super) fn begin(&mut self, cluster: &mut Cluster, delays_requests: bool) -> Kept {
        self.create_topics(cluster)?;
        for topic in 0..TOPICS.len() {
            self.producers.push(Producer::idempotent(topic, self.brokers.clone(), self.random.fork()));
            for _ in 0..self.random.below(3) {
                // Only the protocol of KIP-890 is safe against delayed markers.
                let bumps_epoch = delays_requests || self.random.percent(50);
                let producer = Producer::idempotent(topic, self.brokers.clone(), self.random.fork());
                self.producers.push(producer.transactional(format!("mixer-{}", self.producers.len()), bumps_epoch));
            }
        }
        Ok(())
    }

    /// Lets the producers write, and then may change a feature or a fault of the store, or check a replica.
    pub(super) fn step(&mut self, cluster: &mut Cluster) -> Kept {
        self.write(cluster)?;
        let topic = self.random.index(TOPICS.len());
        let broker = self.any_broker();
        match self.random.below(100) {
            0..25 if !self.changes.is_empty() => {
                let change = self.changes[self.random.index(self.changes.len())];
                self.change(cluster, change, topic)?;
            }
            25..45 => _ = self.compare(cluster, topic, broker)?,
            45..50 => self.store.iter().for_each(|store| store.inject(broker, &mut self.random)),
            50..58 => self.heal_store(),
            _ => {}
        }
        Ok(())
    }

    /// Ends the faults of the store.
    pub(super) fn heal_store(&self) {
        self.store.iter().for_each(|faulty| faulty.store.bucket().heal());
    }

    fn write(&mut self, cluster: &mut Cluster) -> Kept {
        for _ in 0..4 {
            cluster.pass(self.random.below(200))?;
            self.producers.iter_mut().try_for_each(|producer| producer.advance(cluster))?;
        }
        Ok(())
    }

    fn count_meetings(&mut self, witness: &mut Witness) {
        if self.store.as_ref().is_some_and(|faulty| witness.chronicle.has_any(&faulty.store.bucket().downloaded)) {
            witness.chronicle.features.insert(Feature::Diskless);
        }
        self.tally.meetings.on_partition(&witness.chronicle.features);
    }

    fn any_broker(&mut self) -> usize {
        self.brokers.start + self.random.index(self.brokers.len())
    }
}
