//! Clients that stay connected while a cluster of [`crate::strimzi`] changes hands. An idempotent producer writes numbers
//! over TLS with SCRAM, and a group member copies them to a second topic in transactions, of which it aborts every other.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_test_clients::Client;
use serde_json::json;
use tempfile::TempDir;

use crate::Namespace;
use crate::load::await_names;
use crate::repeater::Repeater;
use crate::strimzi::{PASSWORD, bootstrap, create_topic};

const INPUT: &str = "my-topic";
const OUTPUT: &str = "copied";
/// The producer writes [`BATCH`] records in each interval.
const INTERVAL: Duration = Duration::from_millis(500);
const BATCH: usize = 20;
/// A record counts as lost once so many later ones have been copied: those of five minutes.
const OVERTAKING_MAX: usize = 600 * BATCH;

/// The running clients.
#[derive(Debug)]
pub struct Pipeline<'a> {
    namespace: &'a Namespace,
    sent: Arc<AtomicUsize>,
    producer: Child,
    feeder: Repeater,
    _copier: Repeater,
    _folder: TempDir,
}

impl<'a> Pipeline<'a> {
    /// Starts the clients. The producer trusts only `authority`.
    ///
    /// # Errors
    /// When a client cannot be started.
    pub fn start(namespace: &'a Namespace, authority: &str) -> Result<Self> {
        create_topic(namespace, OUTPUT)?;
        let folder = tempfile::tempdir()?;
        std::fs::write(folder.path().join("ca.crt"), authority)?;
        let mut produce = client(namespace, &["produce", &bootstrap(namespace, 9093), INPUT, "none"])?;
        produce.env("CLIENT_AUTHORITY", folder.path().join("ca.crt"));
        produce.env("CLIENT_LOGIN", format!("SCRAM-SHA-512 my-user {PASSWORD}"));
        let mut producer = produce.stdin(Stdio::piped()).stdout(Stdio::null()).spawn()?;
        let (mut input, sent) = (producer.stdin.take().context("the input is piped")?, Arc::<AtomicUsize>::default());
        let counter = Arc::clone(&sent);
        let feeder = Repeater::start(INTERVAL, move || {
            for _ in 0..BATCH {
                let number = counter.fetch_add(1, Ordering::Relaxed).to_string();
                writeln!(input, "{}", json!({"key": number, "value": number})).context("feed the producer")?;
            }
            Ok(())
        });

        let mut copy =
            client(namespace, &["copy", &bootstrap(namespace, 9092), INPUT, OUTPUT, "copiers", "copier", "500"])?;
        copy.env("CLIENT_SESSION_MS", "10000");
        // The copier exits at the first error that its library reports.
        let copier = Repeater::restarting("the copier", copy, folder.path().join("copier.log"))?;
        Ok(Pipeline { namespace, sent, producer, feeder, _copier: copier, _folder: folder })
    }

    /// Waits until more records have been copied than were sent before this call.
    ///
    /// # Errors
    /// When the records stop flowing.
    pub fn await_progress(&self) -> Result<()> {
        await_names(self.namespace);
        let count = self.sent.load(Ordering::Relaxed) + 1;
        self.namespace.consume(&bootstrap(self.namespace, 9092), OUTPUT, &format!("first-{count}"), count).map(drop)
    }

    /// Waits until a connector has copied all records that were sent before this call to `topic`, at least once.
    ///
    /// # Errors
    /// When a record does not arrive, or the connector has started again from the beginning.
    pub fn await_copy(&self, topic: &str) -> Result<()> {
        let (sent, address) = (self.sent.load(Ordering::Relaxed), bootstrap(self.namespace, 9092));
        let mut missing = BTreeSet::from_iter(0..sent);
        while !missing.is_empty() {
            for record in self.namespace.consume(&address, topic, &format!("{topic}-{sent}"), missing.len())? {
                let number: usize = record.value.unwrap_or_default().parse()?;
                ensure!(missing.remove(&number) || 0 < number, "{topic} has the first record twice");
                ensure!(number < sent + OVERTAKING_MAX, "{topic} lacks the record {:?}", missing.first());
            }
        }
        Ok(())
    }

    /// Stops the clients, checks that both topics hold every record once and in order, and returns the number of records.
    ///
    /// # Errors
    /// When a record was rejected, lost, repeated or reordered.
    pub fn finish(mut self) -> Result<usize> {
        drop(self.feeder);
        ensure!(self.producer.wait()?.success(), "the producer failed");
        let (sent, address) = (self.sent.load(Ordering::Relaxed), bootstrap(self.namespace, 9092));
        for topic in [INPUT, OUTPUT] {
            let mut records = self.namespace.consume(&address, topic, topic, sent)?;
            records.extend(self.namespace.consume(&address, topic, topic, 0)?);
            ensure!(records.len() == sent, "{topic} has {} records instead of {sent}", records.len());
            let (mut latest, mut numbers) = (BTreeMap::new(), Vec::new());
            for record in records {
                let number: usize = record.value.unwrap_or_default().parse()?;
                let previous = latest.insert(record.partition, number);
                ensure!(previous < Some(number), "{number} follows {previous:?} in {topic}-{}", record.partition);
                numbers.push(number);
            }
            numbers.sort_unstable();
            ensure!(numbers.into_iter().eq(0..sent), "{topic} has other records than those that were sent");
        }
        Ok(sent)
    }
}

fn client(namespace: &Namespace, arguments: &[&str]) -> Result<Command> {
    Ok(namespace.within(Client::Franz.command()?.args(arguments)))
}
