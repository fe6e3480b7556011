//! The list of scenarios, and the main one: a single server under load. Each scenario starts a server in an empty
//! folder, drives it and reports its figures.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use crate::acls;
use crate::batch;
use crate::cold;
use crate::compaction;
use crate::compressed;
use crate::connect;
use crate::console;
use crate::coordinators;
use crate::crowd;
use crate::dense;
use crate::distance;
use crate::http;
use crate::idempotent;
use crate::lag;
use crate::large;
use crate::latency;
use crate::lifecycle;
use crate::load;
use crate::moving;
use crate::planner;
use crate::queues;
use crate::replicated;
use crate::report::{Caveat, Figure, Report};
use crate::scrape;
use crate::server::{Server, Whose};
use crate::sizes::Sizes;
use crate::stalled;
use crate::steady;
use crate::tls;

const LISTENING: Figure = Figure { name: "listening, from an empty directory", unit: "ms", goal: "≤ 100 ms" };
const IDLE: Figure = Figure { name: "resident when idle", unit: "MiB", goal: "≤ 24 MiB" };
const LOADED: Figure = Figure { name: "resident at most, under all of this load", unit: "MiB", goal: "≤ 48 MiB" };
const PARTITIONS: Figure = Figure { name: "1,000 partitions created and served", unit: "s", goal: "≤ 0.20 ×" };
const REQUESTS: (Figure, Figure) = (
    Figure { name: "server CPU a one-record produce", unit: "µs", goal: "≤ 0.50 ×" },
    Figure { name: "one-record produces, 8 connections", unit: "/s", goal: "" },
);
const SMALL: (Figure, Figure) = (
    Figure { name: "server CPU a MB produced, 16 KiB batches", unit: "ms", goal: "≤ 0.33 ×" },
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
    /// How often a warm workload is measured.
    pub repetitions: usize,
    /// Partitions of the scenario that creates many.
    pub partitions: i32,
    /// How many leaders are killed one after the other.
    pub kills: usize,
    /// The size of the log that is compacted.
    pub compacted_bytes: u64,
    /// The cluster that the console shows.
    pub console: console::Sizes,
    /// The sizes that have flags of their own.
    pub sizes: Sizes,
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
    /// A restart after a kill, with much data at rest.
    AtRest,
    /// A clean stop with many written partitions and slow syncs. Needs strace.
    CleanStop,
    /// Produce latency beside consumers that read from a slow disk. Needs root.
    ColdReads,
    /// One replicated partition with a delay between the brokers.
    Distance,
    /// The cost of a produce beside many idle partitions.
    IdlePartitions,
    /// Large batches of lz4 and zstd.
    Compressed,
    /// Memory with many replicas and busy connections.
    Memory,
    /// Idempotent, compressed batches on hundreds of replicated partitions.
    Idempotent,
    /// The same with TLS between the nodes.
    NodeTls,
    /// Small keyed batches and tailing groups from an outside client, in one round. Needs root, Go and strace.
    Applications,
}

impl Scenario {
    /// The default scenarios. The others take minutes each.
    pub const USUAL: &[Scenario] = &[
        Scenario::Load,
        Scenario::Compressed,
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

    /// Returns whether the scenario can measure this server.
    pub fn applies_to(self, whose: Whose) -> bool {
        match whose {
            Whose::Kafka | Whose::Ottla => true,
            Whose::TunedKafka => matches!(self, Scenario::Distance | Scenario::Idempotent | Scenario::NodeTls),
            Whose::Floor => {
                matches!(self, Scenario::Load | Scenario::Tls | Scenario::Replicated | Scenario::Compressed)
            }
        }
    }

    /// Runs it once against one server.
    ///
    /// # Errors
    /// When the server fails or refuses something.
    pub fn run(self, whose: Whose, folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
        match self {
            Scenario::Load if whose == Whose::Floor => floor(folder, extent, report),
            Scenario::Tls if whose == Whose::Floor => tls::floor(folder, extent, report),
            Scenario::Replicated if whose == Whose::Floor => replicated::floor(folder, extent, report),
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
            Scenario::AtRest => lifecycle::at_rest(whose, extent, report),
            Scenario::CleanStop => lifecycle::clean_stop(whose, folder, extent, report),
            Scenario::ColdReads => cold::measure(whose, folder, extent, report),
            Scenario::Distance => distance::measure(whose, extent, report),
            Scenario::IdlePartitions => dense::idle_partitions(whose, extent, report),
            Scenario::Compressed => compressed::measure(whose, folder, extent, report),
            Scenario::Memory => dense::memory(whose, extent, report),
            Scenario::Idempotent => idempotent::measure(whose, false, extent, report),
            Scenario::NodeTls => idempotent::measure(whose, true, extent, report),
            Scenario::Applications => anyhow::bail!("--profile: the scenario applications cannot be profiled"),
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
    for topic in ["warm-up", "small", "large", "requests", latency::TOPIC] {
        load::create_topic(&mut connection, topic, 2)?;
    }
    produced(whose, &server, "small", &batch::of(16, 1000)?, extent, SMALL, report)?;
    produced(whose, &server, "large", &batch::of(256, 1000)?, extent, LARGE, report)?;
    consumed(whose, &server, "large", extent, CONSUME, report)?;

    requested(whose, &server, extent, report)?;
    latency::measure(whose, server.bootstrap(), &[server.process_id()], extent, report)?;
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
    for (topic, kibibytes, figures) in [("small", 16, SMALL), ("large", 256, LARGE)] {
        produced(Whose::Floor, &server, topic, &batch::of(kibibytes, 1000)?, extent, figures, report)?;
    }
    requested(Whose::Floor, &server, extent, report)?;
    latency::measure(Whose::Floor, server.bootstrap(), &[server.process_id()], extent, report)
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
    extent: Extent,
    (cpu_figure, rate_figure): (Figure, Figure),
    report: &mut Report,
) -> Result<()> {
    let caveat = steady::warm(&[server.process_id()], extent, || consume_through(server, topic))?;
    report.repeat(extent.repetitions, |report| {
        let (meter, began) = (server.meter(report)?, Instant::now());
        let bytes = consume_through(server, topic)? as f64 / MB;
        report.push_with(rate_figure, whose, bytes / began.elapsed().as_secs_f64(), caveat);
        let cpu = meter.stop(cpu_figure, report)?;
        report.push_with(cpu_figure, whose, cpu.as_secs_f64() * 1e3 / bytes, caveat);
        Ok(())
    })
}

/// Warms up on the topic `warm-up`, produces to `topic`, and reports the cost and the rate.
pub fn produced(
    whose: Whose,
    server: &Server,
    topic: &'static str,
    batch: &[u8],
    extent: Extent,
    (cpu_figure, rate_figure): (Figure, Figure),
    report: &mut Report,
) -> Result<()> {
    // The first write to a log takes rare branches, for which a warm JVM would discard compiled code.
    produce_through(server, topic, batch, batch.len())?;
    let step = || produce_through(server, "warm-up", batch, extent.produced_bytes / 2);
    let caveat = steady::warm(&[server.process_id()], extent, step)?;
    report.repeat(extent.repetitions, |report| {
        settle()?;
        let (meter, began) = (server.meter(report)?, Instant::now());
        let bytes = produce_through(server, topic, batch, extent.produced_bytes)? as f64 / MB;
        report.push_with(rate_figure, whose, bytes / began.elapsed().as_secs_f64(), caveat);
        let cpu = meter.stop(cpu_figure, report)?;
        report.push_with(cpu_figure, whose, cpu.as_secs_f64() * 1e3 / bytes, caveat);
        Ok(())
    })
}

/// Writes at least `bytes` with acks=all over two connections, one per partition. Returns the bytes written.
fn produce_through(server: &Server, topic: &str, batch: &[u8], bytes: usize) -> Result<usize> {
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
    let caveat = warm_requests(server, extent)?;
    report.repeat(extent.repetitions, |report| {
        settle()?;
        let meter = server.meter(report)?;
        let (rate, count) = requests_a_second(server, extent)?;
        let cpu = meter.stop(REQUESTS.0, report)?;
        report.push_with(REQUESTS.1, whose, rate, caveat);
        report.push_with(REQUESTS.0, whose, cpu.as_secs_f64() * 1e6 / count as f64, caveat);
        Ok(())
    })
}

/// Warms a server up for [`requests_a_second`].
pub fn warm_requests(server: &Server, extent: Extent) -> Result<Option<Caveat>> {
    let step = Extent { seconds: steady::STEP.as_secs(), ..extent };
    steady::warm(&[server.process_id()], extent, || Ok(requests_a_second(server, step)?.1))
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
