//! Idempotent producers that send at a fixed rate, each on one connection to one partition, with five requests in flight.
//!
//! Their records are those of `Writers`, so the same ledger checks them. Random keys give a batch its size.

use std::collections::VecDeque;
use std::io::{Read, Write};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_test_clients::Peer;
use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::writers::{BATCH_RECORDS, Written, value};
use ottla_test_cluster::{TIMEOUT, ledger, until};
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::exchange::Asked;
use ottla_wire::{ApiKey, ErrorCode, ProduceRequest, ProduceResponse};
use ottla_wire_oracle::random::Random;

use super::seat::{Route, Seat};
use super::zones::Zones;

/// The most that a broker remembers of an idempotent producer.
const IN_FLIGHT_MAX: usize = 5;

#[derive(Clone, Copy)]
pub(super) struct Plan {
    pub(super) topic: &'static str,
    pub(super) partitions: usize,
    /// The producers of a partition are spread evenly over the zones.
    pub(super) producers: usize,
    /// Producers take these in turn.
    pub(super) routes: &'static [Route],
    pub(super) batch_bytes: usize,
    /// The time between two batches of a producer.
    pub(super) interval: Duration,
}

/// An acknowledged batch.
#[derive(Clone, Copy)]
pub(super) struct Sample {
    pub(super) due: Instant,
    pub(super) acknowledged: Instant,
}

/// Running producers. Dropping this stops them.
pub(super) struct Load {
    pub(super) plan: Plan,
    seats: Vec<Seat>,
    progress: Arc<Progress>,
    threads: Vec<JoinHandle<Written>>,
}

#[derive(Default)]
struct Progress {
    is_over: AtomicBool,
    /// How often the producers were told to refresh their metadata.
    refreshes: AtomicU64,
    samples: Vec<Mutex<Vec<Sample>>>,
    /// The errors that producers have retried.
    errors: Mutex<Vec<String>>,
}

struct Producer {
    plan: Plan,
    number: usize,
    id: i64,
    key: Vec<u8>,
    began: Instant,
    written: Written,
    progress: Arc<Progress>,
}

impl Load {
    pub(super) fn start(zones: &Zones, plan: Plan) -> Result<Load> {
        let samples = (0..plan.producers).map(|_| Mutex::default()).collect();
        let progress = Arc::new(Progress { samples, ..Progress::default() });
        let mut leader = Leader::of(zones.cluster.brokers(), plan.topic, 0);
        let mut new_id = || until("a producer id is given", || leader.ask(|peer| Ok(questions::producer_id(peer)?)));
        let ids = (0..plan.producers).map(|_| new_id()).collect::<Result<Vec<i64>>>()?;
        let seat = |number| zones.seat(plan.topic, plan.routes[number % plan.routes.len()], number / plan.partitions);
        let (seats, now) = (Vec::from_iter((0..plan.producers).map(seat)), Instant::now());
        let start = |(number, id): (usize, i64)| {
            let partition = number % plan.partitions;
            let producer = Producer {
                plan,
                number,
                id,
                key: Random::new(number as u64).bytes(plan.batch_bytes / BATCH_RECORDS),
                began: now + plan.interval * number as u32 / plan.producers as u32,
                written: Written { partition, batches: Vec::new() },
                progress: Arc::clone(&progress),
            };
            let seat = seats[number].clone();
            thread::spawn(move || producer.run(&seat))
        };
        let threads = ids.into_iter().enumerate().map(start).collect();
        let load = Load { plan, seats, progress, threads };
        load.advance(1)?;
        // A new leader may refuse the first batch while it opens its log.
        load.progress.errors.lock().unwrap().clear();
        Ok(load)
    }

    /// Waits until each producer has had `batches` more acknowledged. Returns the bytes of all new batches.
    pub(super) fn advance(&self, batches: usize) -> Result<u64> {
        let counts = || Vec::from_iter(self.progress.samples.iter().map(|samples| samples.lock().unwrap().len()));
        let before = counts();
        until(&format!("every producer of {} gets on", self.plan.topic), || {
            let new = Vec::from_iter(counts().iter().zip(&before).map(|(now, before)| now - before));
            let last_error = self.progress.errors.lock().unwrap().last().cloned();
            ensure!(new.iter().all(|new| batches <= *new), "they got on by {new:?}; last error: {last_error:?}");
            Ok(Some((new.iter().sum::<usize>() * self.plan.batch_bytes) as u64))
        })
    }

    /// Returns the bytes that the routed producers have produced to other zones.
    pub(super) fn strayed_bytes(&self, zones: &Zones) -> u64 {
        let is_routed = |id: &str| self.seats.iter().any(|seat| seat.route != Route::Unrouted && seat.client_id == id);
        zones.far_bytes(|id, key| key == ApiKey::Produce as i16 && is_routed(id))
    }

    /// Makes the producers look up their leaders again, as a library does after `metadata.max.age.ms`.
    pub(super) fn refresh(&self) {
        self.progress.refreshes.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the acknowledged batches of each producer.
    pub(super) fn samples(&self) -> Vec<Vec<Sample>> {
        self.progress.samples.iter().map(|samples| samples.lock().unwrap().clone()).collect()
    }

    /// Checks that no send has failed, except with an `expected` code.
    pub(super) fn ensure_no_error(&self, expected: &[ErrorCode]) -> Result<()> {
        let mut errors = self.progress.errors.lock().unwrap().clone();
        errors.retain(|error| expected.iter().all(|code| code.to_string() != *error));
        ensure!(errors.is_empty(), "{} sends have failed, the first with {}", errors.len(), errors[0]);
        Ok(())
    }

    pub(super) fn stop(mut self) -> Vec<Written> {
        self.progress.is_over.store(true, Ordering::Relaxed);
        std::mem::take(&mut self.threads).into_iter().map(|thread| thread.join().unwrap()).collect()
    }

    /// Stops the producers, checks the topic, and returns its number of records.
    pub(super) fn verify(self, zones: &mut Zones) -> Result<usize> {
        let Plan { topic, partitions, .. } = self.plan;
        verify(zones, topic, partitions, &self.stop())
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.progress.is_over.store(true, Ordering::Relaxed);
    }
}

/// Checks that every acknowledged record is at its offset, once and in order, on all replicas. Returns the records.
pub(super) fn verify(zones: &mut Zones, topic: &str, partitions: usize, written: &[Written]) -> Result<usize> {
    zones.wait_for_equal_logs(topic)?;
    let leader = |partition| Leader::of(zones.cluster.brokers(), topic, partition);
    (0..partitions).map(|partition| ledger::check(&mut leader(partition), topic, partition, written)).sum()
}

impl Producer {
    fn run(mut self, seat: &Seat) -> Written {
        let mut turn = self.number;
        while !self.is_over() {
            turn += 1;
            let peer = seat.connect(self.plan.topic, self.written.partition, turn);
            // A new connection repeats all batches that were in flight. An error that stays is reported by `advance`.
            if let Err(error) = peer.and_then(|mut peer| self.produce(&mut peer)) {
                self.progress.errors.lock().unwrap().push(format!("{error:#}"));
                thread::sleep(Duration::from_millis(50));
            }
        }
        self.written
    }

    fn is_over(&self) -> bool {
        self.progress.is_over.load(Ordering::Relaxed)
    }

    fn due(&self, batch: usize) -> Instant {
        self.began + self.plan.interval * batch as u32
    }

    fn produce(&mut self, peer: &mut Peer) -> Result<()> {
        let mut in_flight = VecDeque::new();
        let refreshes = self.progress.refreshes.load(Ordering::Relaxed);
        let must_end = |this: &Producer| this.is_over() || refreshes < this.progress.refreshes.load(Ordering::Relaxed);
        while !(must_end(self) && in_flight.is_empty()) {
            let next = self.written.batches.len() + in_flight.len();
            // A broker lets an unknown producer start at any sequence, so the first batch travels alone.
            let room = if self.written.batches.is_empty() { 1 } else { IN_FLIGHT_MAX };
            let wait = self.due(next).saturating_duration_since(Instant::now());
            let must_receive = must_end(self) || room <= in_flight.len();
            if !must_receive && wait.is_zero() {
                in_flight.push_back(self.send(peer, next)?);
            } else if in_flight.is_empty() {
                thread::sleep(wait);
            } else if must_receive || has_response_within(peer, wait)? {
                self.receive(peer, in_flight.pop_front().unwrap())?;
            }
        }
        Ok(())
    }

    fn send(&self, peer: &mut Peer, batch: usize) -> Result<Asked> {
        let first = batch * BATCH_RECORDS;
        let mut builder = BatchBuilder::new(BatchOptions {
            producer_id: ProducerId(self.id),
            producer_epoch: ProducerEpoch(0),
            base_sequence: Sequence(first as i32),
            ..BatchOptions::default()
        });
        let now = Timestamp(UNIX_EPOCH.elapsed()?.as_millis() as i64);
        for number in first..first + BATCH_RECORDS {
            builder.push(now, Some(&self.key), Some(value(self.number, number).as_bytes()), &[]);
        }
        let bytes = builder.finish()?;
        let request = questions::produce_request(self.plan.topic, self.written.partition, Acks::All, &bytes);
        let (frame, asked) =
            peer.exchange.frame(&ProduceRequest { timeout_ms: TIMEOUT.as_millis() as i32, ..request }, 9)?;
        peer.stream.write_all(&frame)?;
        Ok(asked)
    }

    fn receive(&mut self, peer: &mut Peer, asked: Asked) -> Result<()> {
        peer.stream.set_read_timeout(Some(TIMEOUT))?;
        let mut length = [0; 4];
        peer.stream.read_exact(&mut length)?;
        let mut frame = vec![0; u32::from_be_bytes(length) as usize];
        peer.stream.read_exact(&mut frame)?;
        let response: ProduceResponse<'_> = asked.read(&frame)?;
        let result = response.responses.iter().next().and_then(|topic| topic.partition_responses.iter().next());
        let result = result.context("find the partition in the response")?;
        ensure!(result.error_code == 0, "{}", ErrorCode::from_code(result.error_code));
        let sample = Sample { due: self.due(self.written.batches.len()), acknowledged: Instant::now() };
        self.progress.samples[self.number].lock().unwrap().push(sample);
        self.written.batches.push(result.base_offset);
        Ok(())
    }
}

fn has_response_within(peer: &Peer, time: Duration) -> Result<bool> {
    peer.stream.set_read_timeout(Some(time))?;
    Ok(peer.stream.peek(&mut [0]).is_ok())
}
