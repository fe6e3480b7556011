//! A random history of a source cluster: batches of every codec, interleaved transactions that commit or abort, a compacted topic, a topic
//! with log append time, and new partitions. It remembers what was committed, so the [`laws`] depend on no consumer of the source.

pub mod laws;

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use fastrand::Rng;
use ottla_client::admin::members::PartitionName;
use ottla_client::{
    Codec, Compression, Header, NewRecord, Producer, ProducerSettings, TransactionProtocol, TransactionSettings,
    TransactionalProducer, Written,
};
use ottla_vocabulary::Timestamp;

use self::laws::{Committed, ID, id_of};
use crate::{Brokers, TIMEOUT, until};

/// A setting of every topic that a mirror must copy to the target.
pub const COPIED_SETTING: (&str, &str) = ("retention.ms", "987654321");

/// The settings that a mirror must not copy, so that the target keeps every record as it arrives.
pub const EXCLUDED_SETTINGS: &str =
    "cleanup.policy,segment.ms,min.cleanable.dirty.ratio,message.timestamp.type,min.insync.replicas";

/// Timestamps advance by a millisecond per record, so a segment holds about a hundred.
const COMPACTED: [(&str, &str); 3] =
    [("cleanup.policy", "compact"), ("segment.ms", "100"), ("min.cleanable.dirty.ratio", "0.01")];

/// The producers of a history, and what they have committed.
pub struct History {
    /// The committed records of each partition.
    pub partitions: BTreeMap<PartitionName, Committed>,
    name: String,
    random: Rng,
    producers: Vec<Producer>,
    transactions: Vec<Transaction>,
    /// The number of records sent, which is also the next record's id.
    sent: u64,
    /// The timestamp of the first record.
    epoch: i64,
    /// The number of aborted records.
    pub aborted: usize,
}

struct Transaction {
    producer: TransactionalProducer,
    open: Vec<(PartitionName, Vec<NewRecord>, Vec<Written>)>,
}

impl History {
    /// Creates the topics, whose names start with `name`. Returns once compaction has left holes in batches.
    ///
    /// # Errors
    /// When the source refuses something.
    pub fn begin(source: &mut Brokers, name: &str, seed: u64) -> Result<History> {
        let epoch = SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis() as i64 - 3_600_000;
        let (producers, transactions, partitions) = (Vec::new(), Vec::new(), BTreeMap::new());
        let (name, random) = (name.to_owned(), Rng::with_seed(seed));
        let mut history = History { partitions, name, random, producers, transactions, sent: 0, epoch, aborted: 0 };
        history.add_topic(source, "plain", 2, &[])?;
        history.add_topic(source, "compacted", 1, &COMPACTED)?;
        history.add_topic(source, "stamped", 1, &[("message.timestamp.type", "LogAppendTime")])?;

        let addresses = source.addresses();
        let settings = |codec| ProducerSettings {
            compression: Compression::new(codec),
            delivery_max: TIMEOUT,
            ..Default::default()
        };
        for codec in Codec::ALL {
            history.producers.push(source.run(Producer::connect(&addresses, settings(codec)))?);
        }
        for protocol_max in [TransactionProtocol::V1, TransactionProtocol::V2] {
            let producer = settings(Codec::ALL[history.random.usize(..Codec::ALL.len())]);
            // A transaction may stay open while a JVM restarts.
            let settings = TransactionSettings { producer, timeout: Duration::from_secs(900), protocol_max };
            let id = format!("{}-{protocol_max:?}", history.name);
            let producer = source.run(TransactionalProducer::connect(&addresses, settings, &id))?;
            history.transactions.push(Transaction { producer, open: Vec::new() });
        }
        history.write(source, 30)?;
        history.settle(source)?;
        history.wait_for_compaction(source)?;
        Ok(history)
    }

    /// Takes `steps` random steps. Transactions may stay open.
    ///
    /// # Errors
    /// When a producer gives up.
    pub fn write(&mut self, source: &Brokers, steps: usize) -> Result<()> {
        for _ in 0..steps {
            let partition = self.pick_partition();
            let transaction = self.random.usize(..self.transactions.len());
            match self.random.u8(..10) {
                0..4 => self.send(source, &partition)?,
                4..8 => {
                    let (records, transaction) = (self.draw_batch(partition.1), &mut self.transactions[transaction]);
                    let written = source.run(transaction.producer.send(&partition.0, &records))?;
                    transaction.open.push((partition, records, written));
                }
                _ => self.end(source, transaction)?,
            }
        }
        Ok(())
    }

    /// Writes a batch to every partition, and ends all transactions. So a partition may end with a marker or with aborted records.
    ///
    /// # Errors
    /// When a producer gives up.
    pub fn settle(&mut self, source: &Brokers) -> Result<()> {
        let partitions: Vec<PartitionName> = self.partitions.keys().cloned().collect();
        partitions.iter().try_for_each(|partition| self.send(source, partition))?;
        (0..self.transactions.len()).try_for_each(|transaction| self.end(source, transaction))?;
        // The broker has replaced the timestamps of this topic.
        let stamped = format!("{}-stamped", self.name);
        until("the source shows the appended records", || {
            let records = source.read(&stamped)?;
            let of_topic = self.partitions.iter().filter(|((topic, _), _)| *topic == stamped);
            ensure!(
                records.len() == of_topic.map(|(_, committed)| committed.len()).sum::<usize>(),
                "it has {}",
                records.len()
            );
            for record in records {
                let committed =
                    self.partitions.get_mut(&(stamped.clone(), record.partition)).context("unknown partition")?;
                committed.stamp(id_of(&record.headers)?, record.timestamp)?;
            }
            Ok(())
        })
    }

    /// Adds a partition to a random topic.
    ///
    /// # Errors
    /// When the source refuses.
    pub fn add_partition(&mut self, source: &Brokers) -> Result<()> {
        let (topic, _) = self.pick_partition();
        let count = self.partitions.keys().filter(|(name, _)| *name == topic).count() as i32;
        source.grow(&topic, count + 1)?;
        let committed = Committed::new(self.partitions[&(topic.clone(), 0)].is_compacted);
        self.partitions.insert((topic, count), committed);
        Ok(())
    }

    /// Creates a topic.
    ///
    /// # Errors
    /// When the source refuses.
    pub fn add_topic(
        &mut self,
        source: &mut Brokers,
        suffix: &str,
        partitions: i32,
        config: &[(&str, &str)],
    ) -> Result<()> {
        let topic = format!("{}-{suffix}", self.name);
        source.create(&topic, partitions, &[config, &[COPIED_SETTING]].concat())?;
        self.partitions
            .extend((0..partitions).map(|index| ((topic.clone(), index), Committed::new(config == COMPACTED))));
        Ok(())
    }

    /// Returns one of the partitions.
    pub fn pick_partition(&mut self) -> PartitionName {
        self.random.choice(self.partitions.keys()).expect("a history has topics").clone()
    }

    fn wait_for_compaction(&mut self, source: &Brokers) -> Result<()> {
        let partition = (format!("{}-compacted", self.name), 0);
        // Several segments, because the active one is never compacted.
        (0..20).try_for_each(|_| self.send(source, &partition))?;
        until("the source has compacted its topic", || {
            ensure!(source.read(&partition.0)?.len() < self.partitions[&partition].len(), "it has every record");
            Ok(())
        })
    }

    fn send(&mut self, source: &Brokers, partition: &PartitionName) -> Result<()> {
        let (records, producer) = (self.draw_batch(partition.1), self.random.usize(..self.producers.len()));
        let written = source.run(self.producers[producer].send(&partition.0, &records))?;
        self.remember(partition, records, &written)
    }

    fn end(&mut self, source: &Brokers, index: usize) -> Result<()> {
        let Transaction { producer, open } = &mut self.transactions[index];
        let batches = std::mem::take(open);
        if batches.is_empty() {
            return Ok(());
        }
        if self.random.u8(..3) == 0 {
            self.aborted += batches.iter().map(|(_, records, _)| records.len()).sum::<usize>();
            return source.run(producer.abort());
        }
        source.run(producer.commit())?;
        batches.into_iter().try_for_each(|(partition, records, written)| self.remember(&partition, records, &written))
    }

    fn remember(&mut self, partition: &PartitionName, records: Vec<NewRecord>, written: &[Written]) -> Result<()> {
        let committed = self.partitions.get_mut(partition).context("unknown partition")?;
        let mut pairs = records.into_iter().zip(written);
        pairs.try_for_each(|(record, written)| {
            committed.add(written.offset.context("the source told no offset")?.0, record)
        })
    }

    /// Half of the records share five keys, so compaction removes parts of batches.
    fn draw_batch(&mut self, partition: i32) -> Vec<NewRecord> {
        let count = if self.random.u8(..4) == 0 { 1 } else { self.random.usize(2..40) };
        let draw = |_| {
            let (id, random) = (self.sent, &mut self.random);
            self.sent += 1;
            let key = if random.bool() { format!("shared {}", random.u8(..5)) } else { format!("key {id}") };
            let length = if random.u8(..50) == 0 { random.usize(..20_000) } else { random.usize(..100) };
            let value = (0 < random.u8(..10)).then(|| (0..length).map(|_| random.u8(250..)).collect());
            let mut headers = vec![Header { name: ID.into(), value: Some(id.to_string().into()) }];
            headers.extend(
                (0..random.u8(..3))
                    .map(|_| Header { name: b"more".into(), value: random.bool().then(|| vec![0, 255]) }),
            );
            let timestamp = Some(Timestamp(self.epoch + id as i64 - random.i64(0..10)));
            NewRecord { key: Some(key.into()), value, headers, timestamp, partition: Some(partition) }
        };
        (0..count).map(draw).collect()
    }
}
