//! The cost of idle clients: connections without requests, and consumers that wait for records.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ottla_wire::ApiVersionsRequest;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::connection::{Connection, frame};
use crate::load::{self, Session};
use crate::report::{Caveat, Figure, Report};
use crate::scenario::{Extent, MIB};
use crate::server::{Server, Whose};
use crate::{batch, steady};

const IDLE: Figure = Figure { name: "resident with 10,000 idle connections", unit: "MiB", goal: "≤ 100 MiB" };
const CONNECTIONS: usize = 10_000;

const WAITING: Figure = Figure {
    name: "server CPU for 20,000 produces beside 2,000 waiting fetches of 100 partitions",
    unit: "ms",
    goal: "≤ 0.25 ×",
};
const CONSUMERS: usize = 2000;
const WATCHED_PARTITIONS: i32 = 100;
const PRODUCES_A_SECOND: u32 = 20_000;

/// Opens connections that each send one request, and measures the server's memory once they are idle.
///
/// # Errors
/// When the server fails or refuses something.
pub fn idle(whose: Whose, folder: &Path, report: &mut Report) -> Result<()> {
    if let Err(error) = allow_open_files(2 * CONNECTIONS as u64) {
        report.skip(IDLE, format!("{error:#}"));
        return Ok(());
    }
    let (server, _) = Server::start(whose, folder, &[])?;
    let versions = ApiVersionsRequest {
        client_software_name: "bench".into(),
        client_software_version: "1".into(),
        ..ApiVersionsRequest::default()
    };
    let question = frame(&versions, 3)?;
    let mut connections = Vec::with_capacity(CONNECTIONS);
    for _ in 0..CONNECTIONS {
        let mut connection = Connection::open(server.bootstrap())?;
        connection.limit(Duration::from_secs(10))?;
        connection.send(&question)?;
        connection.receive().with_context(|| format!("ask over connection {}", connections.len() + 1))?;
        connections.push(connection);
    }
    std::thread::sleep(Duration::from_secs(3)); // settled, as before the measurement without connections
    report.push(IDLE, whose, server.resident_bytes()? as f64 / MIB);
    Ok(())
}

/// Raises the limit on open files for a server with this many replicas and connections. Kafka keeps every segment open.
///
/// # Errors
/// When the hard limit is too low.
pub fn allow_files_for(whose: Whose, replicas: u32, connections: u32) -> Result<()> {
    // Ottla reserves almost half of its descriptors for storage and for other nodes.
    let count = if whose.is_kafka() { replicas + connections + 1000 } else { 2 * connections };
    allow_open_files(count.into()).with_context(|| format!("for {whose}"))
}

/// Raises the limit on open files for this process and the servers that it starts.
fn allow_open_files(count: u64) -> Result<()> {
    let limit = getrlimit(Resource::Nofile);
    if limit.current.is_none_or(|current| count <= current) {
        return Ok(());
    }
    let maximum = limit.maximum.map(|maximum| maximum.max(count));
    setrlimit(Resource::Nofile, Rlimit { current: Some(count), maximum })
        .with_context(|| format!("{count} open files are needed; allow them with ulimit -Hn {count}"))
}

/// Measures consumers that wait in fetch sessions while others produce elsewhere at a fixed rate. CPU time is counted
/// for a fixed number of produces, so that a server that falls behind does not look cheap.
///
/// # Errors
/// When the server fails or refuses something.
pub fn waiting(whose: Whose, folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
    // Apache Kafka assigns sessions to eight caches at random.
    let slots = format!("max.incremental.fetch.session.cache.slots={}", 2 * CONSUMERS);
    let (server, _) = Server::start(whose, folder, &[slots])?;
    let mut connection = Connection::open(server.bootstrap())?;
    load::create_topic(&mut connection, "quiet", WATCHED_PARTITIONS)?;
    load::create_topic(&mut connection, "busy", CLIENTS as i32)?;
    let over = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let consumers = scope.spawn(|| wait_in_sessions(&server, &over));
        let time = Duration::from_secs((extent.seconds / 2).max(1));
        let measured = (|| {
            let caveat = steady::warm(&[server.process_id()], extent, || produce_steadily(&server, steady::STEP))?;
            let meter = server.meter(report)?;
            let count = produce_steadily(&server, time)?;
            Ok::<_, anyhow::Error>((meter.stop(WAITING, report)?, count, caveat))
        })();
        over.store(true, Ordering::Relaxed);
        consumers.join().expect("the consumers do not panic")?;
        let (cpu, count, caveat) = measured?;
        // A server that falls behind answers more fetches for each produce.
        let is_behind = (count as f64) < 0.9 * f64::from(PRODUCES_A_SECOND) * time.as_secs_f64();
        let caveat = is_behind.then_some(Caveat::Overloaded).or(caveat);
        report.push_with(WAITING, whose, cpu.as_secs_f64() * 1e3 * f64::from(PRODUCES_A_SECOND) / count as f64, caveat);
        Ok(())
    })
}

/// Keeps all consumers waiting, staggered over the time that a fetch waits.
fn wait_in_sessions(server: &Server, over: &AtomicBool) -> Result<()> {
    let mut consumers = Vec::with_capacity(CONSUMERS);
    for _ in 0..CONSUMERS {
        let mut consumer = Connection::open(server.bootstrap())?;
        let mut session = Session::default();
        consumer.send(&session.fetch("quiet", WATCHED_PARTITIONS)?)?;
        std::thread::sleep(load::FETCH_WAIT / CONSUMERS as u32);
        consumers.push((consumer, session));
    }
    while !over.load(Ordering::Relaxed) {
        for (consumer, session) in &mut consumers {
            session.fetched(consumer)?;
            consumer.send(&session.fetch("quiet", WATCHED_PARTITIONS)?)?;
        }
    }
    Ok(())
}

const CLIENTS: usize = 8;

/// Produces one record per request at a fixed rate, and returns the number of requests.
fn produce_steadily(server: &Server, time: Duration) -> Result<usize> {
    let batch = batch::of(0, 100)?;
    let mut clients = (0..CLIENTS)
        .map(|number| Ok((Connection::open(server.bootstrap())?, load::produce("busy", number as i32, -1, &batch)?)))
        .collect::<Result<Vec<_>>>()?;
    let interval = Duration::from_secs(1) * CLIENTS as u32 / PRODUCES_A_SECOND;
    let began = Instant::now();
    let mut turns = 0;
    while began.elapsed() < time {
        let due = began + interval * turns;
        if let Some(early) = due.checked_duration_since(Instant::now()) {
            std::thread::sleep(early);
        }
        for (connection, frame) in &mut clients {
            connection.send(frame)?;
        }
        for (connection, _) in &mut clients {
            load::produced(connection).context("produce beside those who wait")?;
        }
        turns += 1;
    }
    ensure!(0 < turns, "no time to measure in");
    Ok(turns as usize * CLIENTS)
}
