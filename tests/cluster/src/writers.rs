//! Idempotent producers that keep writing through all faults, one batch at a time, and record the offset of every
//! acknowledged batch.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread::JoinHandle;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::ErrorCode;

use crate::leader::Leader;
use crate::questions::Acks;
use crate::{questions, until};

/// Records of a batch.
pub const BATCH_RECORDS: usize = 5;

/// The pause between batches and before a retry. These tests are about faults, not load.
const PAUSE: Duration = Duration::from_millis(5);

/// The acknowledgements that a writer received.
#[derive(Clone, Debug)]
pub struct Written {
    /// Its partition.
    pub partition: usize,
    /// The base offset of each acknowledged batch. One more batch may follow whose outcome is unknown.
    pub batches: Vec<i64>,
}

/// Running writers. Dropping this stops them.
#[derive(Debug)]
pub struct Writers {
    course: Arc<Course>,
    threads: Vec<JoinHandle<Result<Written>>>,
}

#[derive(Debug)]
struct Course {
    over: AtomicBool,
    /// Batches that were acknowledged, by writer.
    acknowledged: Vec<AtomicUsize>,
    /// Why a writer has given up.
    failure: OnceLock<String>,
}

/// The value of records whose outcome is unknown.
pub const STRAY: &str = "stray";

/// The value of a writer's record.
pub fn value(writer: usize, number: usize) -> String {
    format!("{writer}/{number}")
}

impl Writers {
    /// Starts a writer for each of these partitions, of which several may be the same.
    pub fn start(brokers: &BTreeMap<i32, String>, topic: &str, partitions: &[usize]) -> Writers {
        let acknowledged = partitions.iter().map(|_| AtomicUsize::new(0)).collect();
        let course = Arc::new(Course { over: AtomicBool::new(false), acknowledged, failure: OnceLock::new() });
        let threads = partitions.iter().enumerate().map(|(me, &partition)| {
            let (course, topic) = (Arc::clone(&course), topic.to_owned());
            let leader = Leader::of(brokers.clone(), &topic, partition);
            std::thread::spawn(move || {
                let written = write(&course, me, leader, &topic, partition);
                if let Err(error) = &written {
                    course.failure.get_or_init(|| format!("{error:#}"));
                }
                written
            })
        });
        Writers { threads: threads.collect(), course }
    }

    /// Waits until every writer has had a batch acknowledged that it began after this call.
    ///
    /// # Errors
    /// When a writer makes no progress or has given up.
    pub fn get_on(&self) -> Result<()> {
        // One batch may already have been in flight.
        let goals: Vec<usize> = self.counts().iter().map(|count| count + 2).collect();
        let failure = until("every writer gets on", || {
            let failure = self.course.failure.get();
            let counts = self.counts();
            let stuck: Vec<usize> = (0..counts.len()).filter(|&writer| counts[writer] < goals[writer]).collect();
            ensure!(stuck.is_empty() || failure.is_some(), "writers {stuck:?} do not");
            Ok(Some(failure))
        })?;
        failure.map_or(Ok(()), |failure| bail!("{failure}"))
    }

    /// Stops the writers and returns their acknowledgements.
    ///
    /// # Errors
    /// When one has given up.
    pub fn end(mut self) -> Result<Vec<Written>> {
        self.course.over.store(true, Ordering::Relaxed);
        let ended = std::mem::take(&mut self.threads).into_iter().map(|thread| {
            let written = thread.join();
            written.map_err(|_| anyhow!("a writer panicked"))?
        });
        ended.collect()
    }

    fn counts(&self) -> Vec<usize> {
        self.course.acknowledged.iter().map(|count| count.load(Ordering::Relaxed)).collect()
    }
}

impl Drop for Writers {
    fn drop(&mut self) {
        self.course.over.store(true, Ordering::Relaxed);
    }
}

fn write(course: &Course, me: usize, mut leader: Leader, topic: &str, partition: usize) -> Result<Written> {
    let id = until("a writer has its producer id", || leader.ask(|peer| Ok(questions::producer_id(peer)?)))?;
    let mut batches = Vec::new();
    while !course.over.load(Ordering::Relaxed) {
        let first = batches.len() * BATCH_RECORDS;
        let batch = batch(me, id, first)?;
        let sent = leader.ask(|peer| {
            let (code, offset) = questions::produce(peer, topic, partition, Acks::All, &batch)?;
            ensure!(!code.is_retriable(), "{code}");
            Ok((code, offset))
        });
        match sent {
            Ok((ErrorCode::None, offset)) => {
                batches.push(offset);
                course.acknowledged[me].fetch_add(1, Ordering::Relaxed);
            }
            Ok((code, _)) => bail!("writer {me} was refused record {first}: {code}"),
            // The outcome is unknown, so the next round sends the same batch.
            Err(_) => {}
        }
        std::thread::sleep(PAUSE);
    }
    Ok(Written { partition, batches })
}

/// Builds a batch of one [`STRAY`] record.
///
/// # Errors
/// Never in practice: it is small.
pub fn stray() -> Result<Vec<u8>> {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(0), None, Some(STRAY.as_bytes()), &[]);
    Ok(builder.finish()?)
}

fn batch(me: usize, id: i64, first: usize) -> Result<Vec<u8>> {
    let mut builder = BatchBuilder::new(BatchOptions {
        producer_id: ProducerId(id),
        producer_epoch: ProducerEpoch(0),
        base_sequence: Sequence(first as i32),
        ..BatchOptions::default()
    });
    // A producer whose last record is older than a day is forgotten.
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).context("read the clock")?;
    for number in first..first + BATCH_RECORDS {
        builder.push(Timestamp(now.as_millis() as i64), None, Some(value(me, number).as_bytes()), &[]);
    }
    Ok(builder.finish()?)
}
