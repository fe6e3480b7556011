//! `cargo xtask bench --diskless`: the same load with the setting off, on, and on with routed producers, and the rate of one routed
//! Java producer.

use std::ops::Range;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use ottla_harness::java::{self, Jars};
use ottla_test_clients::place::said;
use ottla_test_cluster::{LONG_SESSIONS, Shape};

use super::cloud::Fault;
use super::faults::wait_for_saving;
use super::load::{Load, Plan};
use super::seat::Route;
use super::zones::{DISKLESS, Zones};

const BROKERS: usize = 3;
const BATCH_BYTES: usize = 64 << 10;
/// With five batches in flight each, they reach 16 MiB/s up to a latency of 0.9 s.
const PRODUCERS_PER_BROKER: usize = 48;
const WARM_UP: Duration = Duration::from_secs(4);
const ORDINARY_TIME: Duration = Duration::from_secs(10);
const OUTAGE: Duration = Duration::from_secs(6);

const PROPERTIES: [&str; 3] = [LONG_SESSIONS, "log.retention.check.interval.ms=1000", "log.initial.task.delay.ms=0"];
/// Lets the logs fit into a file system in memory, for machines whose one disk is too slow for three brokers and a store.
const SHORT_LOGS: &str = "segment.bytes=16777216 retention.bytes=16777216 file.delete.delay.ms=0";

const MIB: f64 = (1 << 20) as f64;
const GIB: f64 = (1 << 30) as f64;

/// AWS's list prices.
const DOLLARS_PER_WRITE: f64 = 5.0 / 1e6;
const DOLLARS_PER_READ: f64 = 0.4 / 1e6;
const DOLLARS_PER_GIB_BETWEEN_ZONES: f64 = 0.02;

/// The unit of the times in `/proc`.
const TICKS_PER_SECOND: f64 = 100.0;

const ORDINARY: Plan = Plan {
    topic: "ordinary",
    partitions: 1,
    producers: 1,
    routes: &[Route::Unrouted],
    batch_bytes: 1 << 10,
    interval: Duration::from_millis(10),
};

/// The figures of one setting.
struct Figures {
    /// The bytes between zones for each produced byte.
    crossed: f64,
    dollars_per_gib: f64,
    latency: [Duration; 2],
    /// The longest pause of a producer while the store fails, and the longest time from its repair until the saving.
    outage: [Duration; 2],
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

/// Returns the mean over the brokers of a number in one of their files in `/proc`.
fn mean_of_brokers(zones: &Zones, file: &str, find: fn(&str) -> Option<f64>) -> Result<f64> {
    let read =
        |id| find(&std::fs::read_to_string(format!("/proc/{id}/{file}"))?).with_context(|| format!("parse {file}"));
    Ok(zones.cluster.process_ids().into_iter().map(read).sum::<Result<f64>>()? / BROKERS as f64)
}

fn cpu_seconds(zones: &Zones) -> Result<f64> {
    // The fields `utime` and `stime`.
    let ticks =
        |stat: &str| stat.rsplit_once(") ")?.1.split(' ').skip(11).take(2).map(|word| word.parse::<f64>().ok()).sum();
    Ok(mean_of_brokers(zones, "stat", ticks)? / TICKS_PER_SECOND)
}

fn peak_memory_mib(zones: &Zones) -> Result<f64> {
    let kib = |status: &str| status.split_once("VmHWM:")?.1.split_whitespace().next()?.parse().ok();
    Ok(mean_of_brokers(zones, "status", kib)? / 1024.0)
}

fn measure(name: &str, zones: &Zones, idle: &Zones, load: &Load) -> Result<Figures> {
    thread::sleep(WARM_UP);
    let counters = || {
        let counts = zones.cloud.counts();
        [zones.crossed_bytes(), zones.far_bytes(|_, _| true), counts.writes, counts.reads].map(|count| count as f64)
    };
    let (began, before, cpu_before) = (Instant::now(), counters(), cpu_seconds(zones)?);
    thread::sleep(Duration::from_secs(variable("OTTLA_DISKLESS_SECONDS", 20)?));
    let (period, after, cpu) = (began..Instant::now(), counters(), cpu_seconds(zones)? - cpu_before);
    let own = latencies(load, &period);
    let (produced, seconds) = ((own.len() * BATCH_BYTES) as f64, (period.end - began).as_secs_f64());
    let [brokers, producers, writes, reads] = std::array::from_fn(|index| (after[index] - before[index]) / produced);
    let (crossed, latency) = (brokers + producers, p50_and_p99(&own));
    let requests = GIB * (writes * DOLLARS_PER_WRITE + reads * DOLLARS_PER_READ);
    let dollars_per_gib = requests + crossed * DOLLARS_PER_GIB_BETWEEN_ZONES;
    println!("{name}: {:.1} MiB/s for each broker", produced / MIB / seconds / BROKERS as f64);
    println!("  bytes between zones for each byte: {crossed:.4} (brokers {brokers:.4}, producers {producers:.4})");
    println!("  requests for each GiB: {:.0} PUTs and listings, {:.0} GETs", writes * GIB, reads * GIB);
    println!("  dollars for each GiB: {dollars_per_gib:.5}, of which {requests:.5} for requests");
    println!("  each broker: {:.3} cores, {:.0} MiB of memory at most", cpu / seconds, peak_memory_mib(zones)?);
    println!("  p50 and p99: {latency:.1?}");
    let [here, beside] = latency_of_ordinary_topics([zones, idle])?;
    println!("  p50 and p99 of the ordinary topic: {here:.2?}; in the idle cluster: {beside:.2?}");
    Ok(Figures { crossed, dollars_per_gib, latency, outage: Default::default() })
}

/// Runs after the bytes are counted, because its records cross zones. The idle cluster shows how much of the latency comes
/// from sharing the machine.
fn latency_of_ordinary_topics([loaded, idle]: [&Zones; 2]) -> Result<[[Duration; 2]; 2]> {
    let (loads, began) = ([Load::start(loaded, ORDINARY)?, Load::start(idle, ORDINARY)?], Instant::now());
    thread::sleep(ORDINARY_TIME);
    let period = began..Instant::now();
    Ok(loads.map(|load| {
        let latency = p50_and_p99(&latencies(&load, &period));
        load.stop();
        latency
    }))
}

/// Lets the store fail. Returns the longest time between two acknowledgements of a producer, and the time from the repair
/// until the end of the first stretch with the saving.
fn outage(zones: &Zones, load: &Load, fault: Fault) -> Result<[Duration; 2]> {
    let began = Instant::now();
    zones.cloud.set(Some(fault));
    thread::sleep(OUTAGE);
    zones.ensure_in_sync()?;
    zones.cloud.set(None);
    let ended = Instant::now();
    wait_for_saving(zones, load)?;
    let (returned, samples) = (ended.elapsed(), load.samples());
    let pairs = samples.iter().flat_map(|samples| samples.windows(2)).filter(|pair| began < pair[1].acknowledged);
    let pause = pairs.map(|pair| pair[1].acknowledged - pair[0].acknowledged).max().unwrap_or_default();
    let slowest = latencies(load, &(began..Instant::now())).pop().unwrap_or_default();
    println!(
        "  {fault:?} store: longest pause {pause:.2?}, slowest produce {slowest:.2?}, saving after {returned:.1?}"
    );
    Ok([pause, returned])
}

#[test]
#[ignore = "a measurement: `cargo xtask bench --diskless`"]
fn bytes_cost_and_latency() {
    let settings: [(_, _, &[Route]); 3] =
        [("off", false, &[Route::Unrouted]), ("on", true, &[Route::Unrouted]), ("on and routed", true, &[Route::ById])];
    // Each has its own cluster, so that the peak of memory is its own.
    let [off, on, routed] = Zones::run(Shape::Combined(BROKERS as i32), &PROPERTIES, |idle| {
        idle.create(ORDINARY.topic, ORDINARY.partitions, "")?;
        Ok(settings.map(|(name, is_diskless, routes)| {
            Zones::run(Shape::Combined(BROKERS as i32), &PROPERTIES, |zones| {
                run_setting(name, zones, idle, is_diskless, routes)
            })
        }))
    });
    let [of_on, of_routed] = [&on, &routed].map(|figures| 100.0 * figures.crossed / off.crossed);
    println!("bytes between zones fall to {of_on:.1} %, and to {of_routed:.2} % with routing");
    let within = |find: fn(&Figures) -> Duration, ms| find(&on).max(find(&routed)) <= Duration::from_millis(ms);
    let goals = [
        ("26 % of the bytes", of_on <= 26.0),
        ("1 % of the bytes with routing", of_routed <= 1.0),
        ("$0.004 for each GiB with routing", routed.dollars_per_gib <= 0.004),
        ("a p50 of 350 ms", within(|figures| figures.latency[0], 350)),
        ("a p99 of 650 ms", within(|figures| figures.latency[1], 650)),
        ("a pause of 3 s", within(|figures| figures.outage[0], 3000)),
        ("the saving within a minute", within(|figures| figures.outage[1], 60_000)),
    ];
    let missed = Vec::from_iter(goals.into_iter().filter(|(_, is_met)| !is_met).map(|(goal, _)| goal));
    assert!(missed.is_empty(), "missed: {}", missed.join(", "));
}

/// SeaweedFS needs several seconds for its first write, during which records would travel as bytes.
fn warm_store(zones: &Zones) -> Result<()> {
    crate::check_contract(&crate::on_s3(zones.server.port, ""))
}

fn run_setting(
    name: &str,
    zones: &mut Zones,
    idle: &Zones,
    is_diskless: bool,
    routes: &'static [Route],
) -> Result<Figures> {
    if is_diskless {
        warm_store(zones)?;
    }
    let rate = variable("OTTLA_DISKLESS_MIB", 16)? as f64 * MIB;
    let interval = Duration::from_secs_f64((PRODUCERS_PER_BROKER * BATCH_BYTES) as f64 / rate);
    let (partitions, producers) = (4 * BROKERS, PRODUCERS_PER_BROKER * BROKERS);
    let plan = Plan { topic: "events", partitions, producers, routes, batch_bytes: BATCH_BYTES, interval };
    zones.create(plan.topic, plan.partitions, &format!("{SHORT_LOGS} diskless.enable={is_diskless}"))?;
    zones.create(ORDINARY.topic, ORDINARY.partitions, "")?;
    let load = Load::start(zones, plan)?;
    let mut figures = measure(name, zones, idle, &load)?;
    if is_diskless {
        for fault in [Fault::Silent, Fault::Refusing, Fault::Emptied] {
            let times = outage(zones, &load, fault)?;
            figures.outage = [0, 1].map(|index| figures.outage[index].max(times[index]));
        }
        println!("  each broker: {:.0} MiB of memory at most with these faults", peak_memory_mib(zones)?);
    }
    load.ensure_no_error(&[])?;
    load.stop();
    Ok(figures)
}

#[test]
#[ignore = "a measurement: `cargo xtask bench --diskless`"]
fn the_rate_of_a_java_producer() {
    Zones::run(Shape::Combined(BROKERS as i32), &PROPERTIES, compare_producer_settings);
}

fn compare_producer_settings(zones: &mut Zones) -> Result<()> {
    warm_store(zones)?;
    let seat = zones.seat("rate", Route::ById, 0);
    // In its arguments, the tool refuses a property with a second `=`.
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, format!("client.id={}\n", seat.client_id))?;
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
        tool.arg("--command-config").arg(file.path());
        tool.args(["--bootstrap-server", &seat.bootstrap(), "--command-property", "acks=all"]).args(settings);
        let (before, output) = (zones.crossed_bytes(), said(&mut tool)?);
        let copies = (zones.crossed_bytes() - before) as f64 / (records * 1024) as f64;
        let summary = output.lines().rfind(|line| line.contains("records sent")).context("find the summary")?;
        println!("{partitions} partitions, {settings:?}: each byte crossed {copies:.3} times; {summary}");
    }
    Ok(())
}
