//! Three nodes with three replicas: the total cost of a write, and the write pause after a leader is killed. Both
//! servers use their default timeouts.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use ottla_harness::ottla_broker::peak_resident_bytes;
use ottla_test_cluster::leader::{self, Leader};
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::{Cluster, Shape, until};
use ottla_wire::ErrorCode;

use crate::connection::Connection;
use crate::floor::Floor;
use crate::load;
use crate::profile::Meter;
use crate::report::{Figure, Report};
use crate::scenario::{Extent, MIB, settle};
use crate::server::Whose;
use crate::{batch, latency, spread, steady};

const COST: Figure =
    Figure { name: "CPU of three servers a MB produced, 1 KiB records, 3 replicas", unit: "ms", goal: "≤ 0.33 ×" };
const RATE: Figure = Figure { name: "produced, 16 KiB batches, 3 replicas, 1 connection", unit: "MB/s", goal: "" };
const PARTITIONS: Figure = Figure { name: "1,000 partitions with 3 replicas created", unit: "s", goal: "≤ 0.10 ×" };
const MEMORY: Figure = Figure { name: "resident at most, three servers together", unit: "MiB", goal: "≤ 150 MiB" };
const FAILOVER: Figure = Figure { name: "leader killed to next acknowledged write", unit: "ms", goal: "≤ 1500 ms" };

/// The topic that is written to during a failover.
pub const FAILING: &str = "failover";
/// How often a leader is killed in a round.
const KILLS: usize = 3;

/// Runs all of it once.
///
/// # Errors
/// When a server fails or refuses something.
pub fn measure(whose: Whose, extent: Extent, report: &mut Report) -> Result<()> {
    let mut cluster = Cluster::start(Shape::Measured { is_apache: whose == Whose::Kafka })?;
    for topic in ["small", latency::TOPIC, FAILING] {
        spread::create_topic(&mut cluster, topic, 1)?;
    }
    let processes = cluster.process_ids();
    produced(whose, &leader_address(&mut cluster, "small")?, &processes, extent, report)?;
    latency::measure(whose, &leader_address(&mut cluster, latency::TOPIC)?, &processes, extent, report)?;

    let began = Instant::now();
    cluster.create("many", extent.partitions, 3, 2)?;
    report.push(PARTITIONS, whose, began.elapsed().as_secs_f64());
    let resident = cluster.process_ids().into_iter().map(peak_resident_bytes).sum::<Result<u64>>()?;
    report.push(MEMORY, whose, resident as f64 / MIB);
    for _ in 0..KILLS {
        report.push(FAILOVER, whose, failover(&mut cluster)?.as_secs_f64() * 1e3);
    }
    Ok(())
}

/// Gives the produces of [`measure`] to a floor with two followers.
///
/// # Errors
/// When a floor fails.
pub fn floor(folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
    let followers = [Floor::start(folder, None, &[])?, Floor::start(folder, None, &[])?];
    let leader = Floor::start(folder, None, &followers)?;
    let processes = [&leader, &followers[0], &followers[1]].map(|floor| floor.process.id());
    produced(Whose::Floor, &leader.address, &processes, extent, report)?;
    latency::measure(Whose::Floor, &leader.address, &processes, extent, report)
}

/// Kills the leader of a partition that is written to without a pause. Returns how long nobody could write.
///
/// # Errors
/// When a server fails.
pub fn failover(cluster: &mut Cluster) -> Result<Duration> {
    let mut leader = Leader::of(cluster.brokers(), FAILING, 0);
    write(&mut leader)?;
    let killed = cluster.partitions(FAILING)?[0].leader;
    cluster.kill_node(killed)?;
    let began = Instant::now();
    write(&mut leader)?;
    let took = began.elapsed();
    cluster.start_node(killed)?;
    cluster.wait_until_in_sync(FAILING)?;
    Ok(took)
}

/// Restarts the leader of a partition that is written to without a pause, as an operator does. Returns how long nobody could write.
///
/// # Errors
/// When a server fails.
pub fn restart(cluster: &mut Cluster) -> Result<Duration> {
    let mut leader = Leader::of(cluster.brokers(), FAILING, 0);
    write(&mut leader)?;
    let restarted = cluster.partitions(FAILING)?[0].leader;
    let is_over = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let writer = scope.spawn(|| {
            let (mut longest, mut last) = (Duration::ZERO, Instant::now());
            while !is_over.load(Ordering::Relaxed) {
                write(&mut leader)?;
                longest = longest.max(last.elapsed());
                last = Instant::now();
            }
            anyhow::Ok(longest)
        });
        let back = cluster.end_node(restarted).and_then(|()| cluster.start_node(restarted));
        let back = back.and_then(|()| cluster.wait_until_in_sync(FAILING));
        is_over.store(true, Ordering::Relaxed);
        let longest = writer.join().expect("the writer does not panic");
        back.and(longest)
    })
}

/// Kills the active controller. Returns how long nobody could change the metadata.
///
/// # Errors
/// When a server fails.
pub fn controller_failover(cluster: &mut Cluster, turn: usize) -> Result<Duration> {
    let killed = cluster.active_controller()?;
    let mut others = cluster.brokers();
    others.remove(&killed);
    cluster.kill_node(killed)?;
    let began = Instant::now();
    let mut peer = leader::connect(others.values().next().context("two brokers are left")?)?;
    until("a topic is made", || questions::create(&mut peer, &format!("after-{turn}"), 1, 1, 1).map(Some))?;
    let took = began.elapsed();
    cluster.start_node(killed)?;
    cluster.wait_until_in_sync(FAILING)?;
    Ok(took)
}

/// Writes a record, retrying until a leader accepts it.
fn write(leader: &mut Leader) -> Result<()> {
    let batch = batch::of(0, 1024)?;
    until("a record is acknowledged", || {
        leader.ask(|peer| {
            let (code, _) = questions::produce(peer, FAILING, 0, Acks::All, &batch)?;
            anyhow::ensure!(code == ErrorCode::None, "{code}");
            Ok(Some(()))
        })
    })
}

/// Returns the address of the leader of a topic's first partition.
///
/// # Errors
/// When no broker knows the topic.
pub fn leader_address(cluster: &mut Cluster, topic: &str) -> Result<String> {
    let leader = cluster.partitions(topic)?[0].leader;
    cluster.brokers().remove(&leader).context("the leader is a broker of the cluster")
}

/// Warms up and then produces to the same leader. Reports the rate and the CPU time of all processes.
fn produced(whose: Whose, leader: &str, processes: &[u32], extent: Extent, report: &mut Report) -> Result<()> {
    let batch = batch::of(16, 1024)?;
    let count = (extent.produced_bytes / 4).div_ceil(batch.len());
    let (mut connection, frame) = (Connection::open(leader)?, load::produce("small", 0, -1, &batch)?);
    let mut produce = |count| load::pipeline(&mut connection, &frame, count).map(|()| count);
    let caveat = steady::warm(processes, extent, || produce(count / 2))?;
    settle()?;
    report.repeat(extent.repetitions, |report| {
        let (meter, began) = (Meter::start(processes, report)?, Instant::now());
        produce(count)?;
        let megabytes = (count * batch.len()) as f64 / 1e6;
        report.push_with(RATE, whose, megabytes / began.elapsed().as_secs_f64(), caveat);
        let cpu = meter.stop(COST, report)?;
        report.push_with(COST, whose, cpu.as_secs_f64() * 1e3 / megabytes, caveat);
        settle()
    })
}
