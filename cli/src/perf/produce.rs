//! `ottla perf produce`: several producers share a number of records, and send them as fast as possible or on a schedule.
//!
//! On a schedule, a record's latency counts from the time at which it was due. Otherwise a stall would hide the records that it delays.

use std::cell::{Cell, RefCell};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use clap::Args;
use futures::future::try_join_all;
use indicatif::ProgressBar;
use ottla_client::{NewRecord, Settings};
use serde_json::json;

use super::{Latencies, Payloads, rates, record_size};
use crate::output::{Table, Unit, progress};
use crate::sender::{self, Sender};
use crate::values::OneTopic;

/// Options of `ottla perf produce`.
#[derive(Debug, Args)]
#[group(id = "measurement")]
pub(super) struct Options {
    #[command(flatten)]
    pub(super) topic: OneTopic,
    /// The number of records.
    #[arg(long, short = 'n', value_name = "COUNT", default_value_t = 1_000_000, value_parser = clap::value_parser!(u64).range(1..))]
    num_records: u64,
    /// The size of each record's value.
    #[arg(long, value_name = "BYTES", default_value_t = 100, value_parser = record_size())]
    record_size: u32,
    /// Records per second, or -1 for as many as possible.
    #[arg(long, value_name = "RATE", default_value_t = -1, allow_negative_numbers = true)]
    throughput: i64,
    /// The maximum bytes of values that a producer sends at once.
    #[arg(long, value_name = "BYTES", default_value_t = 256 << 10)]
    batch_size: u32,
    /// The number of producers. Each has one request in flight, and appends its number to the transactional id.
    #[arg(long, value_name = "COUNT", default_value_t = 4, value_parser = clap::value_parser!(u16).range(1..=1000))]
    producers: u16,
    #[command(flatten)]
    sending: sender::Options,
}

/// The state shared by the producers.
struct Run<'a> {
    options: &'a Options,
    payloads: Payloads,
    began: Instant,
    /// The number of records that producers have taken.
    taken: Cell<u64>,
    latencies: RefCell<Latencies>,
    bar: ProgressBar,
}

/// Sends all records, and returns the rates and latencies.
pub(super) async fn run(connection: (Vec<String>, Settings), options: &Options) -> Result<Table> {
    let mut senders = Vec::new();
    for number in 0..options.producers {
        let mut sending = options.sending.clone();
        sending.transactional_id = sending.transactional_id.map(|id| format!("{id}-{number}"));
        senders.push(Sender::connect(connection.clone(), options.topic.name(), &sending).await?);
    }
    let (payloads, bar) =
        (Payloads::new(options.record_size), progress(Some(options.num_records), Unit::Items("records")));
    let run = Run {
        options,
        payloads,
        began: Instant::now(),
        taken: Cell::new(0),
        latencies: RefCell::new(Latencies::new()),
        bar,
    };
    let sent = tokio::select! {
        sent = try_join_all(senders.iter_mut().map(|sender| run.send(sender))) => sent.map(drop),
        _ = tokio::signal::ctrl_c() => Err(anyhow::anyhow!("interrupted")),
    };
    let elapsed = run.began.elapsed();
    if sent.is_err() {
        futures::future::join_all(senders.iter_mut().map(Sender::give_up)).await;
    }
    sent.with_context(|| format!("stopped after {} records", run.bar.position()))?;
    let bytes = options.num_records.saturating_mul(options.record_size.into());
    let row = [rates(options.num_records, bytes, elapsed), run.latencies.borrow().cells()].concat();
    Ok(Table::new(
        "records seconds records-per-second mib-per-second avg-ms p50-ms p95-ms p99-ms p999-ms max-ms",
        [json!(row)],
    ))
}

impl Run<'_> {
    /// Takes the records that are due and sends them, until none are left.
    async fn send(&self, sender: &mut Sender) -> Result<()> {
        /// Bounds the memory for very small records.
        const RECORDS_MAX: u64 = 100_000;
        let Options { num_records, record_size, batch_size, .. } = *self.options;
        let at_once = u64::from(batch_size / record_size.max(1)).clamp(1, RECORDS_MAX);
        while self.taken.get() < num_records {
            let (first, now) = (self.taken.get(), Instant::now());
            let is_due = |number: &u64| self.due(*number).is_none_or(|due| due <= now);
            let count = (first..num_records.min(first + at_once)).take_while(is_due).count() as u64;
            if count == 0 {
                tokio::time::sleep_until(self.due(first).unwrap_or(now).into()).await;
                continue;
            }
            self.taken.set(first + count);
            let records: Vec<NewRecord> = (0..count).map(|_| self.payloads.next()).collect();
            sender.send(&records).await?;
            let (acknowledged, mut latencies) = (Instant::now(), self.latencies.borrow_mut());
            (first..first + count).for_each(|number| latencies.add(acknowledged - self.due(number).unwrap_or(now)));
            self.bar.inc(count);
        }
        sender.finish().await
    }

    /// Returns when a record is due, if there is a schedule.
    fn due(&self, number: u64) -> Option<Instant> {
        let rate = self.options.throughput;
        (0 < rate).then(|| self.began + Duration::from_secs_f64(number as f64 / rate as f64))
    }
}
