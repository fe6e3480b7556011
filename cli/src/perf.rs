//! `ottla perf`: measures produce and consume throughput, and end-to-end latency.

mod produce;

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use clap::{Args, Subcommand};
use hdrhistogram::Histogram;
use ottla_client::{Consumer, ConsumerSettings, Edge, NewRecord, Producer, ProducerSettings, Settings};
use serde_json::{Value, json};

use crate::clusters::{self, Target};
use crate::consume::IsolationLevel;
use crate::help::Examples;
use crate::output::{Output, Table, Unit, progress};
use crate::values::{self, OneTopic};

pub(crate) const EXAMPLES: Examples = &[
    ("Write as fast as possible", "ottla perf produce speed --num-records 20000 --record-size 100"),
    ("Measure latency at a fixed rate", "ottla perf produce speed --num-records 500 --throughput 1000"),
    ("Read the whole topic", "ottla perf consume speed"),
    ("Time single records from producer to consumer", "ottla perf latency speed --num-records 100"),
];

/// Options of `ottla perf`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: Output,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Write random records, each acknowledged by all in-sync replicas.
    Produce(produce::Options),
    /// Read a topic from its beginning.
    Consume(Consume),
    /// Write one record at a time, and wait until a consumer has it.
    #[command(visible_alias = "end-to-end")]
    Latency(Latency),
}

#[derive(Debug, Args)]
struct Consume {
    #[command(flatten)]
    topic: OneTopic,
    /// Stop after this many records [default: at the current end].
    #[arg(long, short = 'n', alias = "messages", value_name = "COUNT")]
    num_records: Option<u64>,
    /// Whether records of open and aborted transactions are read.
    #[arg(long, value_enum, value_name = "LEVEL", default_value = "read_uncommitted")]
    isolation_level: IsolationLevel,
    /// Fail if no record arrives for this long.
    #[arg(long, value_name = "DURATION", default_value = "10s", value_parser = values::duration)]
    timeout: Duration,
}

#[derive(Debug, Args)]
struct Latency {
    #[command(flatten)]
    topic: OneTopic,
    /// The number of records.
    #[arg(long, short = 'n', value_name = "COUNT", default_value_t = 1000, value_parser = clap::value_parser!(u64).range(1..))]
    num_records: u64,
    /// The size of each record's value.
    #[arg(long, value_name = "BYTES", default_value_t = 100, value_parser = record_size())]
    record_size: u32,
}

/// Runs a measurement and prints its result.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    let connection = |topic: &OneTopic| arguments.target.connection(state, topic.name());
    let table = clusters::runtime()?.block_on(async {
        match &arguments.action {
            Action::Produce(options) => produce::run(connection(&options.topic)?, options).await,
            Action::Consume(options) => consume(connection(&options.topic)?, options).await,
            Action::Latency(options) => latency(connection(&options.topic)?, options).await,
        }
    })?;
    arguments.output.table(&table, "");
    Ok(())
}

async fn consume((addresses, connection): (Vec<String>, Settings), options: &Consume) -> Result<Table> {
    let settings = ConsumerSettings { connection, isolation: options.isolation_level.into(), ..Default::default() };
    let mut consumer = Consumer::read_topic(&addresses, settings, options.topic.name(), Edge::Beginning).await?;
    let began = Instant::now();
    let ends = consumer.end_offsets().await?;
    let offsets = ends.iter().map(|(name, end)| u64::try_from(end.0 - consumer.positions()[name].0).unwrap_or(0)).sum();
    let bar = progress(Some(options.num_records.unwrap_or(offsets)), Unit::Items("records"));
    let (mut records, mut bytes) = (0, 0);
    while options.num_records.map_or(!consumer.has_reached(&ends), |wanted| records < wanted) {
        let next = tokio::time::timeout(options.timeout, consumer.next()).await.ok();
        let read = next.with_context(|| {
            format!("no more records came after {records}; lower --num-records, or raise --timeout")
        })??;
        let left = options.num_records.map_or(usize::MAX, |wanted| (wanted - records) as usize);
        for record in read.iter().take(left) {
            records += 1;
            bytes += [&record.key, &record.value].into_iter().flatten().map(|field| field.len() as u64).sum::<u64>();
        }
        bar.set_position(records);
    }
    Ok(Table::new("records seconds records-per-second mib-per-second", [json!(rates(records, bytes, began.elapsed()))]))
}

async fn latency((addresses, connection): (Vec<String>, Settings), options: &Latency) -> Result<Table> {
    /// A record that takes longer counts as lost, for example because it went to a newly added partition.
    const ARRIVAL_MAX: Duration = Duration::from_secs(60);
    let topic = options.topic.name();
    let settings = ProducerSettings { connection: connection.clone(), ..ProducerSettings::default() };
    let mut producer = Producer::connect(&addresses, settings).await?;
    let payloads = Payloads::new(options.record_size);
    // The first record may create the topic, so it is not measured.
    producer.send(topic, &[payloads.next()]).await?;
    let settings = ConsumerSettings { connection, ..ConsumerSettings::default() };
    let mut consumer = Consumer::read_topic(&addresses, settings, topic, Edge::End).await?;
    let (mut latencies, bar) = (Latencies::new(), progress(Some(options.num_records), Unit::Items("records")));
    for _ in 0..options.num_records {
        let (record, began) = (payloads.next(), Instant::now());
        let written = producer.send(topic, std::slice::from_ref(&record)).await?[0];
        let arrival = async {
            let is_sent = |one: &ottla_client::Record| one.partition == written.partition && one.value == record.value;
            while !consumer.next().await?.iter().any(is_sent) {}
            anyhow::Ok(())
        };
        tokio::time::timeout(ARRIVAL_MAX, arrival)
            .await
            .context("a record did not reach the consumer within a minute")??;
        latencies.add(began.elapsed());
        bar.inc(1);
    }
    let row = [vec![json!(options.num_records)], latencies.cells()].concat();
    Ok(Table::new("records avg-ms p50-ms p95-ms p99-ms p999-ms max-ms", [json!(row)]))
}

/// Returns the parser of a record's size. By default, brokers accept requests of at most 100 MiB.
fn record_size() -> clap::builder::RangedI64ValueParser<u32> {
    clap::value_parser!(u32).range(0..=100 << 20)
}

/// Returns the cells for records, seconds, records per second and MiB per second.
fn rates(records: u64, bytes: u64, elapsed: Duration) -> Vec<Value> {
    let seconds = elapsed.as_secs_f64();
    let mebibytes = bytes as f64 / f64::from(1 << 20);
    vec![json!(records), rounded(seconds), json!((records as f64 / seconds) as u64), rounded(mebibytes / seconds)]
}

fn rounded(number: f64) -> Value {
    json!((number * 100.0).round() / 100.0)
}

/// Latencies in microseconds, to three significant digits.
struct Latencies(Histogram<u64>);

impl Latencies {
    fn new() -> Latencies {
        Latencies(Histogram::new_with_max(3_600_000_000, 3).expect("an hour and three digits are valid bounds"))
    }

    fn add(&mut self, latency: Duration) {
        self.0.saturating_record(latency.as_micros() as u64);
    }

    /// Returns the cells for the average, four percentiles and the maximum, in milliseconds.
    fn cells(&self) -> Vec<Value> {
        let quantiles = [0.5, 0.95, 0.99, 0.999, 1.0].map(|quantile| self.0.value_at_quantile(quantile) as f64);
        [self.0.mean()].into_iter().chain(quantiles).map(|micros| rounded(micros / 1000.0)).collect()
    }
}

/// Generates records of random capital letters like Kafka's tool, so that they compress about as well.
struct Payloads {
    size: usize,
    /// Values are slices of this buffer, which is faster than generating each letter.
    letters: Vec<u8>,
}

impl Payloads {
    /// More than a batch holds, so that a codec rarely sees the same letters twice.
    const SPREAD: usize = 4 << 20;

    fn new(size: u32) -> Payloads {
        let mut letters = vec![0; size as usize + Payloads::SPREAD];
        fastrand::fill(&mut letters);
        letters.iter_mut().for_each(|letter| *letter = b'A' + *letter % 26);
        Payloads { size: size as usize, letters }
    }

    fn next(&self) -> NewRecord {
        let start = fastrand::usize(..Payloads::SPREAD);
        NewRecord { value: Some(self.letters[start..start + self.size].to_vec()), ..NewRecord::default() }
    }
}
