//! A routed producer and a routed consumer of each library, which run through all faults without a restart.
//!
//! A consumer exits where it would reset its position, and a producer reports any record that it gave up.

use std::fs::File;
use std::io::Write;
use std::process::{Child, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use anyhow::{Result, ensure};
use ottla_harness::process::Process;
use ottla_test_clients::Record;
use ottla_test_cluster::until;

use super::clients::{CLIENTS, ROUTED, histories, seat};
use super::zones::{DISKLESS, Zones};

pub(super) const TOPIC: &str = "streams";
const PARTITIONS: usize = 6;
/// The keys of each producer. In each round, it writes the round's number for all of them.
const KEYS: usize = 12;
const ROUND: Duration = Duration::from_millis(100);

/// The running programs. Dropping this ends them.
pub(super) struct Streams {
    consumers: Vec<Process>,
    progress: Arc<Progress>,
    feeder: Option<JoinHandle<Result<()>>>,
}

#[derive(Default)]
struct Progress {
    rounds: AtomicUsize,
    is_over: AtomicBool,
}

impl Streams {
    pub(super) fn start(zones: &mut Zones) -> Result<Streams> {
        zones.create(TOPIC, PARTITIONS, DISKLESS)?;
        let (mut producers, mut consumers) = (Vec::new(), Vec::new());
        for (client, route) in CLIENTS.into_iter().zip(ROUTED) {
            let seat = seat(zones, client, TOPIC, route);
            let log = |role| zones.cluster.folder().join(format!("{client:?}-{role}.log"));
            let (mut produce, mut tail) = (seat.command(client)?, seat.command(client)?);
            produce.args(["produce", &seat.bootstrap(), TOPIC, "none"]).stdin(Stdio::piped()).stdout(Stdio::null());
            producers.push(produce.stderr(File::create(log("produce"))?).spawn()?);
            consumers.push(Process::start("tail", tail.args(["tail", &seat.bootstrap(), TOPIC]), &log("tail"))?);
        }
        let progress = Arc::new(Progress::default());
        let shared = Arc::clone(&progress);
        Ok(Streams { consumers, progress, feeder: Some(thread::spawn(move || feed(producers, &shared))) })
    }

    /// Waits until every consumer has read all rounds so far, once and in order. Returns the number of their records.
    pub(super) fn catch_up(&mut self) -> Result<usize> {
        let (rounds, keys) = (self.progress.rounds.load(Ordering::Relaxed), CLIENTS.len() * KEYS);
        for (client, consumer) in CLIENTS.into_iter().zip(&mut self.consumers) {
            let found = until(&format!("{client:?} has read {rounds} rounds"), || {
                // Each attempt parses the whole output.
                thread::sleep(3 * ROUND);
                let found = histories(consumer.output().lines().filter_map(Record::parse))?;
                let short =
                    Vec::from_iter(found.iter().map(|(key, all)| (key, all.len())).filter(|one| one.1 < rounds));
                ensure!((found.len() == keys && short.is_empty()) || consumer.ended()?.is_some(), "behind: {short:?}");
                Ok(Some(found))
            })?;
            ensure!(consumer.ended()?.is_none(), "the consumer of {client:?} has ended: {}", consumer.last_lines());
            for (key, numbers) in found {
                let wrong = numbers.into_iter().enumerate().find(|(expected, number)| expected != number);
                ensure!(wrong.is_none(), "{client:?} expected and read {wrong:?} for {key}");
            }
        }
        Ok(rounds * keys)
    }

    /// Stops the producers, and checks that all their records were acknowledged and read. Returns their number.
    pub(super) fn verify(mut self, zones: &mut Zones) -> Result<usize> {
        self.progress.is_over.store(true, Ordering::Relaxed);
        self.feeder.take().unwrap().join().unwrap()?;
        zones.wait_for_equal_logs(TOPIC)?;
        self.catch_up()
    }
}

impl Drop for Streams {
    fn drop(&mut self) {
        self.progress.is_over.store(true, Ordering::Relaxed);
    }
}

fn feed(mut producers: Vec<Child>, progress: &Progress) -> Result<()> {
    while !progress.is_over.load(Ordering::Relaxed) {
        let round = progress.rounds.fetch_add(1, Ordering::Relaxed);
        for (client, producer) in CLIENTS.into_iter().zip(&mut producers) {
            let line = |key| format!(r#"{{"key": "{client:?}-{key}", "value": "{round}"}}"#) + "\n";
            producer.stdin.as_mut().unwrap().write_all(String::from_iter((0..KEYS).map(line)).as_bytes())?;
        }
        thread::sleep(ROUND);
    }
    for (client, mut producer) in CLIENTS.into_iter().zip(producers) {
        // Waiting closes its input.
        let status = producer.wait()?;
        ensure!(status.success(), "the producer of {client:?} ended with {status}; see {client:?}-produce.log");
    }
    Ok(())
}
