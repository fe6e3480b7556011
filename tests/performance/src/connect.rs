//! Measures Kafka Connect and the mirrors, all with Ottla's broker. In Apache Kafka's column, the worker has the JVM options of Apache's
//! start script and runs MirrorMaker. In Ottla's, our launcher starts the same worker, and the native mirror copies.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ottla_client::{Edge, NewRecord, OffsetQuery, Offsets, Producer, ProducerSettings};
use ottla_harness::java::Jars;
use ottla_harness::ottla_broker::{peak_resident_bytes, resident_bytes};
use ottla_test_connect::mirror::Mirror;
use ottla_test_connect::workers::{Setup, Stop, Tuning};
use ottla_test_connect::{Broker, Brokers, Runtime, Workers, until};
use serde_json::json;

use crate::batch;
use crate::profile::Meter;
use crate::report::{Figure, Report};
use crate::scenario::{Extent, MIB};
use crate::server::Whose;

const HEALTHY: Figure = Figure { name: "Connect worker, from exec to healthy", unit: "s", goal: "≤ 5 s" };
const IDLE: Figure = Figure { name: "Connect worker, resident when idle", unit: "MiB", goal: "≤ 350 MiB" };
const PAUSE: Figure = Figure { name: "Connect tasks idle after their worker is killed", unit: "s", goal: "≤ 60 s" };
const READY: Figure = Figure { name: "mirror, from exec to healthy", unit: "s", goal: "≤ 0.3 s" };
const LOADED: Figure = Figure { name: "mirror, resident at most under load", unit: "MiB", goal: "≤ 40 MiB" };
const PER_CORE: Figure =
    Figure { name: "mirrored per core, 100 B records in 16 KiB batches", unit: "thousand/s", goal: "≥ 10 ×" };
const TRANSLATED: Figure = Figure { name: "offset translated, both at intervals of 1 s", unit: "s", goal: "≤ 5 s" };

/// The setting that the operator renders (docs/reference/connect.md).
const REBALANCE_DELAY: &str = "scheduled.rebalance.max.delay.ms=45000";

const TOPIC: &str = "measured";
const PARTITIONS: i32 = 4;
const RECORD_BYTES: usize = 100;

/// The number of records that are written at once.
const CHUNK: usize = 20_000;

/// Measures a worker and a mirror.
///
/// # Errors
/// When a worker does not start, or a connector fails.
pub fn measure(whose: Whose, extent: Extent, report: &mut Report) -> Result<()> {
    let (mut source, mut target) = (Brokers::start(Broker::Ottla, 1)?, Brokers::start(Broker::Ottla, 1)?);
    let (tuning, runtime) = match whose {
        Whose::Kafka => (Tuning::ApacheScript, Runtime::Java),
        _ => (Tuning::Launcher, Runtime::Native),
    };
    let mut workers = Workers::start(&target, "idle", &Setup { tuning, ..Setup::new(Runtime::Java, 1) })?;
    workers.stop_all()?;
    report.push(HEALTHY, whose, workers.time_start()?.as_secs_f64());
    std::thread::sleep(Duration::from_secs(extent.seconds));
    report.push(IDLE, whose, resident_bytes(workers.process_id(0)?)? as f64 / MIB);
    drop(workers);
    // With Apache's defaults, it is five minutes.
    if whose == Whose::Ottla {
        report.push(PAUSE, whose, pause_of_tasks(&mut target)?.as_secs_f64());
    }

    let mut workers = Workers::start(&target, "mirror", &Setup { tuning, ..Setup::new(runtime, 1) })?;
    let mirror = Mirror::new(TOPIC, &source, &target);
    let (name, config) = mirror.source_connector(1);
    source.create(TOPIC, PARTITIONS, &[])?;
    workers.rest(0).create(&name, &config, 1)?;
    workers.stop_all()?;
    report.push(READY, whose, workers.time_start()?.as_secs_f64());

    // The first backlog warms the JVM up.
    let chunks = extent.produced_bytes / 2 / RECORD_BYTES / CHUNK;
    let mut rate = 0.0;
    for chunks in [chunks / 2, chunks] {
        workers.rest(0).send(&format!("PUT /connectors/{name}/pause"), 202)?;
        workers.rest(0).wait_for_states(&name, "PAUSED", &["PAUSED"])?;
        let ends = write(&source, chunks * CHUNK)?;
        let meter = Meter::start(&[workers.process_id(0)?], report)?;
        workers.rest(0).send(&format!("PUT /connectors/{name}/resume"), 202)?;
        wait_until_mirrored(&target, &mirror, &ends)?;
        rate = (chunks * CHUNK) as f64 / meter.stop(PER_CORE, report)?.as_secs_f64();
    }
    report.push(PER_CORE, whose, rate / 1000.0);

    let (name, config) = mirror.checkpoint_connector();
    workers.rest(0).create(&name, &config, 0)?;
    // The first translation also waits until the group is discovered.
    time_translation(&source, &target, &mirror)?;
    for _ in 0..3 {
        report.push(TRANSLATED, whose, time_translation(&source, &target, &mirror)?.as_secs_f64());
    }
    report.push(LOADED, whose, peak_resident_bytes(workers.process_id(0)?)? as f64 / MIB);
    Ok(())
}

/// Kills one of two workers and starts it again. Returns the longest time between two records of a task.
fn pause_of_tasks(brokers: &mut Brokers) -> Result<Duration> {
    const TASKS: usize = 4;
    let properties = vec![REBALANCE_DELAY.to_owned()];
    let setup = Setup {
        plugins: vec![Jars::ConnectTestPlugins],
        properties,
        tuning: Tuning::Launcher,
        ..Setup::new(Runtime::Java, 2)
    };
    let mut workers = Workers::start(brokers, "restarted", &setup)?;
    // This makes the other worker the leader. A new leader would not wait for the missing worker.
    workers.restart(1, Stop::Clean)?;
    brokers.create("numbers", 1, &[])?;
    let class = "org.apache.kafka.connect.tools.VerifiableSourceConnector";
    let config =
        json!({"connector.class": class, "topic": "numbers", "throughput": "10", "tasks.max": TASKS.to_string()});
    workers.rest(0).create("numbers", &config, TASKS)?;
    let times_after = |start| {
        until("every task writes", || {
            let mut times: BTreeMap<_, Vec<i64>> = BTreeMap::new();
            for record in brokers.read("numbers")? {
                times.entry(record.key).or_default().push(record.timestamp.0);
            }
            ensure!(times.values().filter(|times| times.last() > Some(&start)).count() == TASKS, "some do not");
            Ok(times)
        })
    };
    times_after(0)?;
    ensure!(
        (0..TASKS).any(|task| workers.owner("numbers", task).is_ok_and(|owner| owner == 1)),
        "the worker has no task"
    );
    workers.restart(1, Stop::Kill)?;
    let times = times_after(batch::now()?.0)?;
    let longest = times.values().flat_map(|times| times.windows(2).map(|pair| pair[1] - pair[0])).max();
    Ok(Duration::from_millis(longest.context("there are no records")? as u64))
}

/// Writes records in batches of the Java producer's default size, and returns the end offsets.
fn write(source: &Brokers, count: usize) -> Result<Offsets> {
    let settings = ProducerSettings { batch_bytes_max: 16 << 10, ..Default::default() };
    let mut producer = source.run(Producer::connect(&source.addresses(), settings))?;
    let record = |index| NewRecord {
        value: Some(vec![b'x'; RECORD_BYTES]),
        partition: Some(index as i32 % PARTITIONS),
        ..Default::default()
    };
    let records: Vec<NewRecord> = (0..count.min(CHUNK)).map(record).collect();
    for _ in 0..count.div_ceil(CHUNK) {
        source.run(producer.send(TOPIC, &records))?;
    }
    ends_of(source, TOPIC)
}

fn wait_until_mirrored(target: &Brokers, mirror: &Mirror, ends: &Offsets) -> Result<()> {
    until("the target has every record", || {
        let mirrored = ends_of(target, &mirror.remote(TOPIC))?;
        ensure!(mirrored.values().zip(ends.values()).all(|(mirrored, end)| end <= mirrored), "it ends at {mirrored:?}");
        Ok(())
    })
}

/// Commits the offsets of new records on the source. Returns the time until the group has advanced on the target.
fn time_translation(source: &Brokers, target: &Brokers, mirror: &Mirror) -> Result<Duration> {
    let translated = || target.admin("offsets are listed", async |admin| admin.group_offsets(TOPIC).await);
    // Enough for MirrorMaker to write a new offset sync for each partition.
    let (before, ends) = (translated()?, write(source, 1000)?);
    wait_until_mirrored(target, mirror, &ends)?;
    source.admin("offsets are committed", async |admin| admin.set_group_offsets(TOPIC, &ends).await)?;
    let began = Instant::now();
    until("the offsets are translated", || {
        let now = translated()?;
        let advanced = now.iter().filter(|(partition, offset)| before.get(partition) < Some(offset)).count();
        ensure!(advanced == ends.len(), "they are {now:?}");
        Ok(began.elapsed())
    })
}

fn ends_of(brokers: &Brokers, topic: &str) -> Result<Offsets> {
    let partitions: Vec<_> = (0..PARTITIONS).map(|partition| (topic.to_owned(), partition)).collect();
    brokers.admin("the ends are listed", async |admin| admin.offsets(&partitions, OffsetQuery::Edge(Edge::End)).await)
}
