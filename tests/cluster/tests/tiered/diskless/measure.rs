//! `cargo xtask bench --diskless`: the same load with the setting off and on, and the rate of one Java producer.

use std::ops::Range;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ottla_harness::java::{self, Jars};
use ottla_test_clients::place::said;
use ottla_test_cluster::{LONG_SESSIONS, Shape};

use super::cloud::Fault;
use super::faults::wait_for_saving;
use super::load::{Load, Plan};
use super::zones::{DISKLESS, Zones};

const BROKERS: usize = 3;
const BATCH_BYTES: usize = 64 << 10;
/// With five batches in flight each, they reach 16 MiB/s up to a latency of 0.9 s.
const PRODUCERS_PER_BROKER: usize = 48;
const WARM_UP: Duration = Duration::from_secs(4);
const ORDINARY_TIME: Duration = Duration::from_secs(10);
const OUTAGE: Duration = Duration::from_secs(10);

const PROPERTIES: [&str; 3] = [LONG_SESSIONS, "log.retention.check.interval.ms=1000", "log.initial.task.delay.ms=0"];
/// Lets the logs fit into a file system in memory, for machines whose one disk is too slow for three brokers and a store.
const SHORT_LOGS: &str = "segment.bytes=16777216 retention.bytes=16777216 file.delete.delay.ms=0";

const MIB: f64 = (1 << 20) as f64;
const GIB: f64 = (1 << 30) as f64;

/// AWS's list prices.
const DOLLARS_PER_WRITE: f64 = 5.0 / 1e6;
const DOLLARS_PER_READ: f64 = 0.4 / 1e6;
const DOLLARS_PER_GIB_BETWEEN_ZONES: f64 = 0.02;

/// The share of producers in another zone than their leader, if they are spread evenly.
const FAR_PRODUCERS: f64 = 2.0 / 3.0;

const ORDINARY: Plan =
    Plan { topic: "ordinary", partitions: 1, producers: 1, batch_bytes: 1 << 10, interval: Duration::from_millis(10) };

/// The figures of one setting. Bytes between zones are given for each produced byte.
struct Figures {
    replication: f64,
    producers: f64,
    latency: [Duration; 2],
}

fn variable(name: &str, default: u64) -> Result<u64> {
    std::env::var(name).map_or(Ok(default), |text| text.parse().with_context(|| format!("read {name}")))
}

/// Returns the sorted latencies of the batches that were acknowledged in a period.
fn latencies(load: &Load, period: &Range<Instant>) -> Vec<Duration> {
    let samples = load.samples().into_iter().flatten().filter(|sample| period.contains(&sample.acknowledged));
    let mut latencies = Vec::from_iter(samples.map(|sample| sample.acknowledged - sample.due));
    latencies.sort();
    latencies
}

fn p50_and_p99(sorted: &[Duration]) -> [Duration; 2] {
    [50, 99].map(|percent| sorted[sorted.len() * percent / 100])
}

fn measure(name: &str, zones: &Zones, load: &Load) -> Result<Figures> {
    thread::sleep(WARM_UP);
    let counters = || {
        let counts = zones.cloud.counts();
        [zones.crossed_bytes(), load.wire_bytes(), counts.writes, counts.reads].map(|count| count as f64)
    };
    let (began, before) = (Instant::now(), counters());
    thread::sleep(Duration::from_secs(variable("OTTLA_DISKLESS_SECONDS", 20)?));
    let (period, after) = (began..Instant::now(), counters());
    let own = latencies(load, &period);
    let (produced, seconds) = ((own.len() * BATCH_BYTES) as f64, (period.end - began).as_secs_f64());
    let [replication, sent, writes, reads] = std::array::from_fn(|index| (after[index] - before[index]) / produced);
    let (producers, latency) = (FAR_PRODUCERS * sent, p50_and_p99(&own));
    let requests = GIB * (writes * DOLLARS_PER_WRITE + reads * DOLLARS_PER_READ);
    println!("{name}: {:.1} MiB/s for each broker", produced / MIB / seconds / BROKERS as f64);
    println!("  bytes between zones for each byte: replication {replication:.4}, producers {producers:.4}");
    println!("  requests for each GiB: {:.0} PUTs and listings, {:.0} GETs", writes * GIB, reads * GIB);
    let [of_replication, of_producers] = [replication, producers].map(|bytes| bytes * DOLLARS_PER_GIB_BETWEEN_ZONES);
    println!(
        "  dollars for each GiB: replication {of_replication:.5}, requests {requests:.5}, producers {of_producers:.5}"
    );
    println!("  p50 and p99: {latency:.1?}");
    println!("  p50 and p99 of the ordinary topic: {:.2?}", latency_of_ordinary_topic(zones)?);
    Ok(Figures { replication, producers, latency })
}

/// Runs after the bytes are counted, because its records cross zones.
fn latency_of_ordinary_topic(zones: &Zones) -> Result<[Duration; 2]> {
    let (ordinary, began) = (Load::start(&zones.cluster.brokers(), ORDINARY)?, Instant::now());
    thread::sleep(ORDINARY_TIME);
    let latency = p50_and_p99(&latencies(&ordinary, &(began..Instant::now())));
    ordinary.stop()?;
    Ok(latency)
}

/// Silences the store, and returns the longest time between two acknowledgements of a producer.
fn longest_pause(zones: &Zones, load: &Load) -> Result<Duration> {
    let began = Instant::now();
    zones.cloud.set(Some(Fault::Silent));
    thread::sleep(OUTAGE);
    zones.cloud.set(None);
    let ended = Instant::now();
    wait_for_saving(zones, load)?;
    let (returned, samples) = (ended.elapsed(), load.samples());
    let pairs = samples.iter().flat_map(|samples| samples.windows(2)).filter(|pair| began < pair[1].acknowledged);
    let pause = pairs.map(|pair| pair[1].acknowledged - pair[0].acknowledged).max().unwrap_or_default();
    let slowest = latencies(load, &(began..Instant::now())).pop().unwrap_or_default();
    println!("silent store: longest pause {pause:.2?}, slowest produce {slowest:.2?}, saving after {returned:.1?}");
    Ok(pause)
}

#[test]
#[ignore = "a measurement: `cargo xtask bench --diskless`"]
fn bytes_cost_and_latency() {
    Zones::run(Shape::Combined(BROKERS as i32), &PROPERTIES, compare_off_and_on);
}

fn compare_off_and_on(zones: &mut Zones) -> Result<()> {
    let rate = variable("OTTLA_DISKLESS_MIB", 16)? as f64 * MIB;
    let interval = Duration::from_secs_f64((PRODUCERS_PER_BROKER * BATCH_BYTES) as f64 / rate);
    let (partitions, producers) = (4 * BROKERS, PRODUCERS_PER_BROKER * BROKERS);
    let plan = Plan { topic: "events", partitions, producers, batch_bytes: BATCH_BYTES, interval };
    zones.create(plan.topic, plan.partitions, SHORT_LOGS)?;
    zones.create(ORDINARY.topic, ORDINARY.partitions, "")?;
    let load = Load::start(&zones.cluster.brokers(), plan)?;

    let off = measure("off", zones, &load)?;
    zones.switch(plan.topic, true)?;
    let on = measure("on", zones, &load)?;
    let share = 100.0 * (on.replication + on.producers) / (off.replication + off.producers);
    let of_replication = 100.0 * on.replication / off.replication;
    println!("bytes between zones fall to {share:.1} %, those of replication to {of_replication:.2} %");
    let pause = longest_pause(zones, &load)?;
    load.ensure_no_error()?;

    let goals = [
        ("26 % of the bytes", share <= 26.0),
        ("a p50 of 350 ms", on.latency[0] <= Duration::from_millis(350)),
        ("a p99 of 650 ms", on.latency[1] <= Duration::from_millis(650)),
        ("a pause of 3 s", pause <= Duration::from_secs(3)),
    ];
    let missed = Vec::from_iter(goals.into_iter().filter(|(_, is_met)| !is_met).map(|(goal, _)| goal));
    ensure!(missed.is_empty(), "missed: {}", missed.join(", "));
    Ok(())
}

#[test]
#[ignore = "a measurement: `cargo xtask bench --diskless`"]
fn the_rate_of_a_java_producer() {
    Zones::run(Shape::Combined(BROKERS as i32), &PROPERTIES, compare_producer_settings);
}

fn compare_producer_settings(zones: &mut Zones) -> Result<()> {
    // SeaweedFS needs several seconds for its first write, during which records would travel as bytes.
    crate::check_contract(&crate::on_s3(zones.server.port, ""))?;
    let large = ["linger.ms=100", "batch.size=1048576"];
    // Each number of records takes about ten seconds.
    let cases: [(usize, &[&str], usize); 4] =
        [(1, &[], 2_500), (1, &large, 100_000), (12, &[], 25_000), (12, &large, 250_000)];
    for (index, (partitions, settings, records)) in cases.into_iter().enumerate() {
        let topic = format!("rate-{index}");
        zones.create(&topic, partitions, DISKLESS)?;
        let mut tool = java::java(Jars::Tools)?;
        tool.args(["org.apache.kafka.tools.ProducerPerformance", "--topic", &topic, "--throughput", "-1"]);
        tool.args(["--record-size", "1024", "--num-records", &records.to_string()]);
        tool.args(["--bootstrap-server", &zones.bootstrap(), "--command-property", "acks=all"]).args(settings);
        let (before, output) = (zones.crossed_bytes(), said(&mut tool)?);
        let copies = (zones.crossed_bytes() - before) as f64 / (records * 1024) as f64;
        let summary = output.lines().rfind(|line| line.contains("records sent")).context("find the summary")?;
        println!("{partitions} partitions, {settings:?}: each byte crossed {copies:.3} times; {summary}");
    }
    Ok(())
}
