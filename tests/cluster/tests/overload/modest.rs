//! The user `modest`, which writes and reads 10 kB twenty times a second on each broker. None of its requests may fail.
//! Every second it also asks for metadata, and starts a new producer and a new group.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use ottla_wire::ErrorCode;

use crate::client::{Client, Listeners, batch, fetch, frame, idempotent, produce, produced};
use crate::topics::{MODEST, metadata};

const INTERVAL: Duration = Duration::from_millis(50);
const ROUNDS_PER_PRODUCER: u64 = 20;
pub(crate) const VALUE: &[u8] = &[1; 10_000];

/// The client of one broker.
#[derive(Default)]
pub(crate) struct Modest {
    /// The number of acknowledged records. The key of each is its offset.
    pub(crate) records: u64,
    pub(crate) groups: Vec<String>,
    pub(crate) latencies: Vec<Duration>,
}

impl Modest {
    pub(crate) async fn run(&mut self, mut client: Client, place: usize, is_over: &AtomicBool) -> Result<()> {
        while !is_over.load(Ordering::Relaxed) {
            let next_round = tokio::time::sleep(INTERVAL);
            let number = self.records;
            let options = idempotent(number / ROUNDS_PER_PRODUCER, number % ROUNDS_PER_PRODUCER);
            let request = produce(MODEST, [place], &batch(options, [number], VALUE)?)?;
            let outcome = produced(&self.time(client.ask(&request)).await?)?;
            ensure!(outcome == [(place, ErrorCode::None, number as i64)], "the modest record {number} got {outcome:?}");
            self.records += 1;
            let fetched = self.time(client.ask(&fetch(MODEST, [place], number as i64)?)).await?;
            ensure!(VALUE.len() < fetched.len(), "the modest record {number} cannot be read");
            if number.is_multiple_of(ROUNDS_PER_PRODUCER) {
                self.time(client.ask(&frame(&metadata(), 9)?)).await?;
                let group = format!("modest-{number}");
                match self.time(client.commit(&group)).await? {
                    ErrorCode::None => self.groups.push(group),
                    code => ensure!(code == ErrorCode::NotCoordinator, "the group {group} got {code}"),
                }
            }
            next_round.await;
        }
        Ok(())
    }

    /// Times a request. A slow one also stands for those that were due meanwhile, or a long stall would count only once.
    async fn time<T>(&mut self, request: impl Future<Output = T>) -> T {
        let start = Instant::now();
        let answer = request.await;
        self.latencies.extend(std::iter::successors(Some(start.elapsed()), |latency| latency.checked_sub(INTERVAL)));
        answer
    }
}

/// Opens a new connection every second, and returns the longest time until one was served. A failed attempt is repeated, because a
/// broker cannot tell the users apart before their logins.
pub(crate) async fn log_in_repeatedly(listeners: &Listeners, is_over: &AtomicBool) -> Result<Duration> {
    let mut slowest = Duration::ZERO;
    let mut since = Instant::now();
    while !is_over.load(Ordering::Relaxed) {
        let client = listeners.log_in(0, "modest").await;
        slowest = slowest.max(since.elapsed());
        tokio::time::sleep(Duration::from_secs(1)).await;
        if let Ok(mut client) = client {
            client.ask(&frame(&metadata(), 9)?).await?;
            since = Instant::now();
        }
    }
    Ok(slowest)
}
