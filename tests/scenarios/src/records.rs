//! Tracks the records that scripts write and each group reads. They are written with librdkafka and read with franz-go.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, bail};
use ottla_test_clients::client::{consume, produce};
use ottla_test_clients::{Client, Record};

use crate::Driver;

/// How many records each producer run writes during continuous writing.
const BATCH: usize = 100;

/// How clients reach a cluster.
pub struct Door<'d> {
    /// Where the cluster runs.
    pub driver: &'d dyn Driver,
    /// The cluster, as scripts name it.
    pub kafka: String,
}

impl Door<'_> {
    /// Returns the bootstrap address of the first listener. It can change when the set of nodes does.
    ///
    /// # Errors
    /// When no listener is open.
    pub fn address(&self) -> Result<String> {
        let found = self.driver.get(&self.kafka)?;
        let address = found["status"]["listeners"][0]["bootstrapServers"].as_str();
        address.map(str::to_owned).with_context(|| format!("{} names no address: {found:#}", self.kafka))
    }
}

/// Counts the records written to topics and read from them.
#[derive(Debug, Default)]
pub struct Ledger {
    /// The number of records written to each topic.
    written: BTreeMap<String, usize>,
    /// How many of them each group has read.
    read: BTreeMap<(String, String), usize>,
}

/// Returns the record with a given number.
fn record(number: usize) -> Record {
    Record {
        key: Some(format!("key-{}", number % 7)),
        value: Some(format!("value {number} äöü")),
        headers: vec![("number".to_owned(), number.to_string())],
        ..Record::default()
    }
}

impl Ledger {
    /// Writes further records to a topic.
    ///
    /// # Errors
    /// When any record is not acknowledged.
    pub fn write(&mut self, door: &Door<'_>, topic: &str, count: usize) -> Result<()> {
        let written = self.written.entry(topic.to_owned()).or_default();
        write(door, topic, *written, count)?;
        *written += count;
        Ok(())
    }

    /// Writes to a topic continuously while `act` runs.
    ///
    /// # Errors
    /// When any record is not acknowledged, or `act` fails.
    pub fn write_during(
        &mut self,
        door: &Door<'_>,
        topic: &str,
        act: impl FnOnce(&mut Ledger) -> Result<()>,
    ) -> Result<()> {
        let (first, is_over) = (self.written.get(topic).copied().unwrap_or_default(), AtomicBool::new(false));
        let written = std::thread::scope(|scope| {
            let writer = scope.spawn(|| {
                let mut written = first;
                while !is_over.load(Ordering::Relaxed) {
                    write(door, topic, written, BATCH)?;
                    written += BATCH;
                }
                Ok::<_, anyhow::Error>(written)
            });
            let acted = act(self);
            is_over.store(true, Ordering::Relaxed);
            let written = writer.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
            acted.and(written)
        })?;
        self.written.insert(topic.to_owned(), written);
        Ok(())
    }

    /// Reads the records that a group has not read yet.
    ///
    /// # Errors
    /// When a record is missing, unexpected or duplicated.
    pub fn read(&mut self, door: &Door<'_>, topic: &str, group: &str) -> Result<()> {
        let written = self.written.get(topic).copied().unwrap_or_default();
        let read = self.read.entry((topic.to_owned(), group.to_owned())).or_default();
        let records =
            consume(door.driver.reach(Client::Franz.command()?), &door.address()?, topic, group, written - *read)?;
        let expected: Vec<Record> = (*read..written).map(record).collect();
        let contents = |records: &[Record]| -> Vec<String> {
            let mut contents: Vec<String> = records.iter().map(|record| format!("{:?}", record.content())).collect();
            contents.sort();
            contents
        };
        let (expected, found) = (contents(&expected), contents(&records));
        if expected != found {
            let [wanted, came] = [&expected, &found].map(|contents| contents.iter().collect::<BTreeSet<_>>());
            let missing: Vec<_> = wanted.difference(&came).take(3).collect();
            let strange: Vec<_> = came.difference(&wanted).take(3).collect();
            bail!(
                "{group} read {} records of {topic} instead of {}; missing are {missing:?}, too many {strange:?}",
                found.len(),
                expected.len()
            );
        }
        *read = written;
        Ok(())
    }
}

fn write(door: &Door<'_>, topic: &str, first: usize, count: usize) -> Result<()> {
    let records: Vec<Record> = (first..first + count).map(record).collect();
    produce(door.driver.reach(Client::Librdkafka.command()?), &door.address()?, topic, "none", &records)
}
