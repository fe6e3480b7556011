//! The produce latency of one topic while the replicas of another are copied, against its calm value. The balancer drives
//! both servers, once with their defaults and once with a throttle.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use ottla_administration::balancing::{apply, observe};
use ottla_balance::{Mode, Progress, Request, Signals, Status, step};
use ottla_client::{Admin, Settings};
use ottla_test_cluster::{Cluster, Shape, until};
use ottla_vocabulary::TopicName;

use crate::connection::Connection;
use crate::latency::{Probe, at_rate};
use crate::replicated::leader_address;
use crate::report::{Figure, Report};
use crate::scenario::{Extent, settle};
use crate::server::Whose;
use crate::{batch, load};

const CALM: Figure = Figure { name: "p99 of a 1 KiB produce before replicas move", unit: "ms", goal: "" };
/// The p99, the same divided by the calm value, and the rate at which all brokers together copy.
const BY_DEFAULT: [Figure; 3] = [
    Figure { name: "p99 while replicas move, default settings", unit: "ms", goal: "" },
    Figure { name: "p99 while replicas move against calm, default settings", unit: "×", goal: "≤ 2 × calm" },
    Figure { name: "copied by three brokers, default settings", unit: "MB/s", goal: "" },
];
const THROTTLED: [Figure; 3] = [
    Figure { name: "p99 while replicas move, throttle of 20 MB/s", unit: "ms", goal: "" },
    Figure { name: "p99 while replicas move against calm, throttle of 20 MB/s", unit: "×", goal: "≤ 2 × calm" },
    Figure { name: "copied by three brokers, throttle of 20 MB/s", unit: "MB/s", goal: "" },
];

/// The topic whose replicas are copied. Each broker leads two of its partitions.
const BULK: &str = "bulk";
const PARTITIONS: usize = 6;
/// The time between two steps of the balancer.
const PAUSE: Duration = Duration::from_millis(200);

/// Runs all of it once.
///
/// # Errors
/// When a server fails or refuses something.
pub fn measure(whose: Whose, extent: Extent, report: &mut Report) -> Result<()> {
    let mut cluster = Cluster::start(Shape::Measured { is_apache: whose == Whose::Kafka })?;
    cluster.create("tail", 1, 3, 2)?;
    cluster.create(BULK, PARTITIONS as i32, 1, 1)?;
    let (brokers, batch) = (cluster.brokers(), batch::of(256, 1000)?);
    for (number, partition) in (0..).zip(cluster.partitions(BULK)?) {
        let (frame, count) =
            (load::produce(BULK, number, -1, &batch)?, extent.produced_bytes / PARTITIONS / batch.len());
        let mut connection = Connection::open(&brokers[&partition.leader])?;
        // Metadata names a leader before its log exists.
        until("the leader serves", || load::end_offset(&mut connection, BULK, number).map(Some))?;
        load::pipeline(&mut connection, &frame, count)?;
    }
    let leader = leader_address(&mut cluster, "tail")?;
    until("the leader serves", || load::end_offset(&mut Connection::open(&leader)?, "tail", 0).map(Some))?;
    let mut probe = Probe::warm(&leader, "tail", 0, &cluster.process_ids(), extent)?;
    let calm = probe.tail("calm", extent.seconds)?;
    report.push_with(at_rate(CALM, extent), whose, calm.p99_ms, calm.caveat);

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let addresses: Vec<String> = brokers.into_values().collect();
    let mut admin = runtime.block_on(Admin::connect(&addresses, Settings::default()))?;
    for (rate, [latency, ratio, speed]) in [(None, BY_DEFAULT), (Some(20_000_000), THROTTLED)] {
        let is_over = AtomicBool::new(false);
        runtime.block_on(resize(&mut admin, 1, rate, &is_over))?;
        settle()?;
        let began = Instant::now();
        let (tail, bytes) = std::thread::scope(|scope| {
            let writer = scope.spawn(|| {
                // At this load, brokers adapt their rate every two seconds. The measurement must cover several turns.
                let tail = probe.tail(latency.name, 4 * extent.seconds);
                is_over.store(true, Ordering::Relaxed);
                tail
            });
            let bytes = runtime.block_on(keep_moving(&mut admin, rate, &is_over));
            anyhow::Ok((writer.join().expect("the writer does not panic")?, bytes?))
        })?;
        ensure!(0 < bytes, "nothing was copied during the measurement");
        report.push_with(latency, whose, tail.p99_ms, tail.caveat);
        report.push_with(ratio, whose, tail.p99_ms / calm.p99_ms, tail.caveat.or(calm.caveat));
        report.push(speed, whose, bytes as f64 / 1e6 / began.elapsed().as_secs_f64());
    }
    Ok(())
}

/// Copies the topic to all brokers again and again, until the measurement is over. Returns the bytes copied.
async fn keep_moving(admin: &mut Admin, rate: Option<u64>, is_over: &AtomicBool) -> Result<u64> {
    let mut bytes = 0;
    while !is_over.load(Ordering::Relaxed) {
        bytes += resize(admin, 3, rate, is_over).await?;
        resize(admin, 1, rate, is_over).await?;
    }
    Ok(bytes)
}

/// Changes the topic's replication factor, or stops when the measurement is over. Returns the bytes copied.
async fn resize(admin: &mut Admin, factor: usize, rate: Option<u64>, is_over: &AtomicBool) -> Result<u64> {
    let replication_factors = [(TopicName::new(BULK)?, factor)].into();
    let request = Request { replication_factors, ..Request::new(Mode::ReplicationFactor) };
    let mut progress = Progress::default();
    loop {
        let observation = observe(admin).await?;
        let signals = Signals { stop: is_over.load(Ordering::Relaxed), ..observation.signals() };
        let step = step(&observation.world, &request, &signals, &progress, batch::now()?);
        let warnings = apply(admin, &observation, &step, rate).await?;
        warnings.iter().for_each(|warning| println!("warning: {warning}"));
        progress = step.progress;
        if step.status.is_final() {
            ensure!(matches!(step.status, Status::Done | Status::Stopped), "{}", step.status);
            return Ok(progress.finished_bytes + progress.wasted_bytes);
        }
        tokio::time::sleep(PAUSE).await;
    }
}
