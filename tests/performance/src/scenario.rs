//! The list of scenarios, and the main one: a single server under load. Each scenario starts a server in an empty
//! folder, drives it and reports its figures.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use crate::acls;
use crate::batch;
use crate::compaction;
use crate::connect;
use crate::connection::Connection;
use crate::console;
use crate::coordinators;
use crate::crowd;
use crate::http;
use crate::lag;
use crate::large;
use crate::load;
use crate::moving;
use crate::planner;
use crate::queues;
use crate::replicated;
use crate::report::{Figure, Report};
use crate::scrape;
use crate::server::{Server, Whose};
use crate::stalled;
use crate::statistics::quantile;
use crate::tls;

const LISTENING: Figure = Figure { name: "listening, from an empty directory", unit: "ms", goal: "≤ 100 ms" };
const IDLE: Figure = Figure { name: "resident when idle", unit: "MiB", goal: "≤ 24 MiB" };
const LOADED: Figure = Figure { name: "resident at most, under all of this load", unit: "MiB", goal: "≤ 48 MiB" };
const PARTITIONS: Figure = Figure { name: "1,000 partitions created and served", unit: "s", goal: "≤ 0.20 ×" };
const REQUESTS: (Figure, Figure) = (
    Figure { name: "server CPU a one-record produce", unit: "µs", goal: "" },
    Figure { name: "one-record produces, 8 connections", unit: "/s", goal: "≥ 4 ×" },
);
const TAIL: Figure = Figure { name: "p99 of a 1 KiB produce at 500/s", unit: "ms", goal: "≤ 0.33 ×" };
const SMALL: (Figure, Figure) = (
    Figure { name: "server CPU a MB produced, 16 KiB batches", unit: "ms", goal: "≤ 0.33 ×; ≤ 2 × the floor" },
    Figure { name: "produced, 16 KiB batches, 2 connections", unit: "MB/s", goal: "" },
);
const LARGE: (Figure, Figure) = (
    Figure { name: "server CPU a MB produced, 256 KiB batches", unit: "ms", goal: "≤ 0.50 ×; ≤ 1.5 × the floor" },
    Figure { name: "produced, 256 KiB batches, 2 connections", unit: "MB/s", goal: "" },
);
const CONSUME: (Figure, Figure) = (
    Figure { name: "server CPU a MB consumed, warm", unit: "ms", goal: "≤ 1 ×" },
    Figure { name: "consumed, warm, 1 connection", unit: "MB/s", goal: "" },
);

/// The size of one round.
#[derive(Clone, Copy, Debug)]
pub struct Extent {
    /// Bytes that each producing scenario writes.
    pub produced_bytes: usize,
    /// How long the closed-loop and the fixed-rate scenarios run.
    pub seconds: u64,
    /// Partitions of the scenario that creates many.
    pub partitions: i32,
    /// How many leaders are killed one after the other.
    pub kills: usize,
    /// The size of the log that is compacted.
    pub compacted_bytes: u64,
    /// The cluster that the console shows.
    pub console: console::Sizes,
}

pub const MIB: f64 = 1024.0 * 1024.0;
const MB: f64 = 1e6;

/// A measurement that can run separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Scenario {
    /// Start, memory, throughput, requests, many partitions.
    Load,
    /// Connections without requests.
    Idle,
    /// Fetches that wait beside producers.
    Waiting,
    /// Small transactions, offset commits, and a group that settles.
    Coordinators,
    /// Share consumers that acknowledge a backlog.
    Queues,
    /// A log directory that does not answer.
    Stalled,
    /// Three nodes and three replicas.
    Replicated,
    /// Produce latency while replicas move.
    Moving,
    /// Producing, consuming and handshakes over TLS.
    Tls,
    /// Throughput with 10,000 ACLs.
    Acls,
    /// How soon a changed ACL is in force on three brokers.
    AclChanges,
    /// A plan for 100 brokers and 100,000 replicas.
    Planner,
    /// Very many partitions on three nodes.
    Partitions,
    /// A scrape of the lag of very many partitions and groups.
    Lag,
    /// A scrape of a broker with many replicas.
    Scrape,
    /// A node that is killed with large logs.
    Recovery,
    /// 200 deaths of leaders.
    Kills,
    /// 20 restarts of leaders, and as many deaths of active controllers.
    Restarts,
    /// Compaction of a large log.
    Compaction,
    /// A Connect worker, and the native mirror beside MirrorMaker.
    Connect,
    /// The HTTP bridge beside Strimzi's.
    Bridge,
    /// The schema registry beside Karapace.
    Registry,
    /// The web console, on a very large cluster.
    Console,
}

impl Scenario {
    /// The default scenarios. The others take minutes each.
    pub const USUAL: &[Scenario] = &[
        Scenario::Load,
        Scenario::Idle,
        Scenario::Waiting,
        Scenario::Coordinators,
        Scenario::Queues,
        Scenario::Stalled,
        Scenario::Replicated,
        Scenario::Moving,
        Scenario::Tls,
        Scenario::Acls,
        Scenario::AclChanges,
        Scenario::Planner,
    ];

    /// Runs it once against one server.
    ///
    /// # Errors
    /// When the server fails or refuses something.
    pub fn run(self, whose: Whose, folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
        match self {
            Scenario::Load if whose == Whose::Floor => floor(folder, extent, report),
            Scenario::Tls if whose == Whose::Floor => tls::floor(folder, extent, report),
            Scenario::Replicated if whose == Whose::Floor => replicated::floor(folder, extent, report),
            _ if whose == Whose::Floor => Ok(()),
            Scenario::Load => under_load(whose, folder, extent, report),
            Scenario::Idle => crowd::idle(whose, folder, report),
            Scenario::Waiting => crowd::waiting(whose, folder, extent, report),
            Scenario::Coordinators => coordinators::measure(whose, folder, extent, report),
            Scenario::Queues => queues::measure(whose, folder, extent, report),
            Scenario::Stalled => stalled::measure(whose, folder, extent, report),
            Scenario::Replicated => replicated::measure(whose, extent, report),
            Scenario::Moving => moving::measure(whose, extent, report),
            Scenario::Tls => tls::measure(whose, folder, extent, report),
            Scenario::Acls => acls::cost(whose, folder, extent, report),
            Scenario::AclChanges => acls::propagation(whose, report),
            Scenario::Planner => planner::measure(whose, report),
            Scenario::Partitions => large::partitions(whose, extent, report),
            Scenario::Lag => lag::measure(whose, extent, report),
            Scenario::Scrape => scrape::measure(whose, extent, report),
            Scenario::Recovery => large::recovery(whose, extent, report),
            Scenario::Kills => large::kills(whose, extent, report),
            Scenario::Restarts => large::restarts(whose, extent, report),
            Scenario::Connect => connect::measure(whose, extent, report),
            Scenario::Bridge => http::bridge(whose, folder, extent, report),
            Scenario::Registry => http::registry(whose, folder, extent, report),
            Scenario::Console => console::measure(whose, folder, extent.console, report),
            Scenario::Compaction => compaction::measure(whose, folder, extent, report),
        }
    }
}

fn under_load(whose: Whose, folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
    let (server, took) = Server::start(whose, folder, &[])?;
    report.push(LISTENING, whose, took.as_secs_f64() * 1e3);
    std::thread::sleep(Duration::from_secs(3)); // settled: nothing that a start leaves over is counted as idle
    report.push(IDLE, whose, server.resident_bytes()? as f64 / MIB);

    let mut connection = server.connect()?;
    for topic in ["warm-up", "small", "large", "requests", "tail"] {
        load::create_topic(&mut connection, topic, 2)?;
    }
    // A warm-up, so that the JVM compiles its hot paths and the page cache is in use.
    produce_through(&server, "warm-up", &batch::of(16, 1000)?, extent.produced_bytes / 2)?;
    consume_through(&server, "warm-up")?;

    settle()?;
    produced(whose, &server, "small", &batch::of(16, 1000)?, extent, SMALL, report)?;
    settle()?;
    produced(whose, &server, "large", &batch::of(256, 1000)?, extent, LARGE, report)?;
    consumed(whose, &server, "large", CONSUME, report)?;

    settle()?;
    requested(whose, &server, extent, report)?;
    report.push(TAIL, whose, tail(server.bootstrap(), "tail", 0, extent.seconds)?);
    settle()?;
    let began = Instant::now();
    load::create_topic(&mut connection, "many", extent.partitions)?;
    report.push(PARTITIONS, whose, began.elapsed().as_secs_f64());
    report.push(LOADED, whose, server.peak_resident_bytes()? as f64 / MIB);
    Ok(())
}

/// Gives the floor the produces of [`under_load`].
fn floor(folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
    let server = Server::floor(folder, None)?;
    produce_through(&server, "warm-up", &batch::of(16, 1000)?, extent.produced_bytes / 2)?;
    for (topic, kibibytes, figures) in [("small", 16, SMALL), ("large", 256, LARGE)] {
        settle()?;
        produced(Whose::Floor, &server, topic, &batch::of(kibibytes, 1000)?, extent, figures, report)?;
    }
    settle()?;
    requested(Whose::Floor, &server, extent, report)?;
    report.push(TAIL, Whose::Floor, tail(server.bootstrap(), "tail", 0, extent.seconds)?);
    Ok(())
}

/// Flushes all dirty pages, so that one scenario's writes do not slow down the next.
///
/// It also uses and frees more memory than a measurement writes. A virtual machine may return free pages to its host, and
/// whichever server touches them first would pay for getting them back: up to twice its own CPU time.
pub fn settle() -> Result<()> {
    let status = Command::new("sync").status().context("start sync")?;
    ensure!(status.success(), "sync ended with {status}");
    drop(std::hint::black_box(vec![1_u8; 1 << 30]));
    Ok(())
}

/// Consumes a topic, and reports the cost and the rate.
pub fn consumed(
    whose: Whose,
    server: &Server,
    topic: &str,
    (cpu_figure, rate_figure): (Figure, Figure),
    report: &mut Report,
) -> Result<()> {
    let (meter, began) = (server.meter(report)?, Instant::now());
    let bytes = consume_through(server, topic)? as f64 / MB;
    report.push(rate_figure, whose, bytes / began.elapsed().as_secs_f64());
    let cpu = meter.stop(cpu_figure, report)?;
    report.push(cpu_figure, whose, cpu.as_secs_f64() * 1e3 / bytes);
    Ok(())
}

/// Produces to a topic, and reports the cost and the rate.
pub fn produced(
    whose: Whose,
    server: &Server,
    topic: &'static str,
    batch: &[u8],
    extent: Extent,
    (cpu_figure, rate_figure): (Figure, Figure),
    report: &mut Report,
) -> Result<()> {
    let (meter, began) = (server.meter(report)?, Instant::now());
    let bytes = produce_through(server, topic, batch, extent.produced_bytes)? as f64 / MB;
    report.push(rate_figure, whose, bytes / began.elapsed().as_secs_f64());
    let cpu = meter.stop(cpu_figure, report)?;
    report.push(cpu_figure, whose, cpu.as_secs_f64() * 1e3 / bytes);
    Ok(())
}

/// Writes at least `bytes` with acks=all over two connections, one per partition. Returns the bytes written.
pub fn produce_through(server: &Server, topic: &str, batch: &[u8], bytes: usize) -> Result<usize> {
    let count = (bytes / 2).div_ceil(batch.len());
    let write = |partition| load::pipeline(&mut server.connect()?, &load::produce(topic, partition, -1, batch)?, count);
    std::thread::scope(|scope| {
        let other = scope.spawn(|| write(1));
        write(0).and(other.join().expect("the writer does not panic"))
    })?;
    Ok(count * 2 * batch.len())
}

/// Reads both partitions from start to end, one after the other. Returns the bytes read.
pub fn consume_through(server: &Server, topic: &str) -> Result<usize> {
    let mut connection = server.connect()?;
    let mut total = 0;
    for partition in 0..2 {
        let mut offset = 0;
        let end = load::end_offset(&mut connection, topic, partition)?;
        while offset < end {
            connection.send(&load::fetch(topic, partition, offset)?)?;
            let (bytes, next) = load::fetched(&mut connection)?;
            total += bytes;
            offset = next.max(offset);
        }
    }
    Ok(total)
}

/// Sends the smallest produces, and reports their rate and cost.
fn requested(whose: Whose, server: &Server, extent: Extent, report: &mut Report) -> Result<()> {
    let meter = server.meter(report)?;
    let (rate, count) = requests_a_second(server, extent)?;
    let cpu = meter.stop(REQUESTS.0, report)?;
    report.push(REQUESTS.1, whose, rate);
    report.push(REQUESTS.0, whose, cpu.as_secs_f64() * 1e6 / count as f64);
    Ok(())
}

/// Runs eight clients that each send one record and wait for its acknowledgement. One thread drives all of them, so
/// that the load generator takes only one core. Returns the rate and the number of requests.
pub fn requests_a_second(server: &Server, extent: Extent) -> Result<(f64, usize)> {
    const CLIENTS: usize = 8;
    let batch = batch::of(0, 100)?;
    let mut clients = (0..CLIENTS)
        .map(|number| {
            let frame = load::produce("requests", (number % 2) as i32, -1, &batch)?;
            Ok((server.connect()?, frame))
        })
        .collect::<Result<Vec<_>>>()?;
    let began = Instant::now();
    let mut count = 0;
    while began.elapsed() < Duration::from_secs(extent.seconds) {
        for (connection, frame) in &mut clients {
            connection.send(frame)?;
        }
        for (connection, _) in &mut clients {
            load::produced(connection)?;
        }
        count += CLIENTS;
    }
    Ok((count as f64 / began.elapsed().as_secs_f64(), count))
}

/// Returns the p99 latency of a produce in milliseconds, at a low fixed rate. A request that is delayed by the previous
/// one counts from when it was due. A request that takes longer than [`TIMEOUT`] ends the measurement with that value.
pub fn tail(address: &str, topic: &str, partition: i32, seconds: u64) -> Result<f64> {
    const INTERVAL: Duration = Duration::from_millis(2);
    let frame = load::produce(topic, partition, -1, &batch::of(0, 1024)?)?;
    let mut connection = Connection::open(address)?;
    connection.limit(TIMEOUT)?;
    let mut took = Vec::new();
    let began = Instant::now();
    for number in 0..seconds * 500 {
        let due = began + INTERVAL * u32::try_from(number).context("a round is short")?;
        if let Some(early) = due.checked_duration_since(Instant::now()) {
            std::thread::sleep(early);
        }
        connection.send(&frame)?;
        let answered = load::produced(&mut connection);
        if answered.is_err() && TIMEOUT <= due.elapsed() {
            return Ok(due.elapsed().as_secs_f64() * 1e3);
        }
        answered?;
        took.push(due.elapsed().as_secs_f64() * 1e3);
    }
    took.sort_by(f64::total_cmp);
    Ok(quantile(&took, 0.99))
}

/// The timeout of a produce at a fixed rate.
const TIMEOUT: Duration = Duration::from_secs(3);
