//! Slow scenarios that run only on request: very many partitions, recovery of large logs, and the write pause after
//! each of many leader kills and restarts.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use ottla_harness::ottla_broker::resident_bytes;
use ottla_test_cluster::{Cluster, Shape, until};

use crate::batch;
use crate::connection::Connection;
use crate::load;
use crate::replicated::{FAILING, controller_failover, failover, restart};
use crate::report::{Figure, Report};
use crate::scenario::{Extent, settle};
use crate::server::Whose;
use crate::statistics::{median, quantile};

const CREATED: Figure =
    Figure { name: "10,000 partitions with 3 replicas created and in sync", unit: "s", goal: "≤ 0.10 ×" };
const REPLICA: Figure = Figure { name: "resident for each of their idle replicas", unit: "KiB", goal: "≤ 64 KiB" };
const RECOVERED: Figure =
    Figure { name: "killed with 10 GiB in 1,000 partitions to serving all of them", unit: "s", goal: "≤ 10 s" };
const MEDIAN: Figure =
    Figure { name: "leader killed to next acknowledged write, median", unit: "ms", goal: "≤ 1500 ms" };
const TAIL: Figure = Figure { name: "leader killed to next acknowledged write, p99", unit: "ms", goal: "≤ 3000 ms" };
const RESTARTED: Figure =
    Figure { name: "longest pause of writes when the leader is restarted, median", unit: "ms", goal: "≤ 300 ms" };
const RESTARTED_TAIL: Figure =
    Figure { name: "longest pause of writes when the leader is restarted, worst", unit: "ms", goal: "≤ 300 ms" };
const CONTROLLER: Figure = Figure { name: "active controller killed to next topic made, median", unit: "ms", goal: "" };
const CONTROLLER_TAIL: Figure =
    Figure { name: "active controller killed to next topic made, worst", unit: "ms", goal: "≤ 2000 ms" };

/// Makes very many partitions on three nodes.
///
/// # Errors
/// When a server fails.
pub fn partitions(whose: Whose, extent: Extent, report: &mut Report) -> Result<()> {
    const TOPICS: i32 = 10;
    let mut cluster = Cluster::start(Shape::Measured { is_apache: whose == Whose::Kafka })?;
    cluster.create("first", 1, 3, 2)?;
    let resident = |cluster: &Cluster| {
        cluster.process_ids().into_iter().map(resident_bytes).sum::<Result<u64>>().map(|all| all as f64)
    };
    let before = resident(&cluster)?;
    let began = Instant::now();
    // Kafka refuses to create this many at once.
    for topic in 0..TOPICS {
        cluster.create(&format!("many-{topic}"), extent.partitions, 3, 2)?;
    }
    report.push(CREATED, whose, began.elapsed().as_secs_f64());
    let replicas = f64::from(3 * TOPICS * extent.partitions);
    report.push(REPLICA, whose, (resident(&cluster)? - before) / 1024.0 / replicas);
    Ok(())
}

/// Kills a node that leads large logs, and waits until it leads them all again.
///
/// # Errors
/// When a server fails.
pub fn recovery(whose: Whose, extent: Extent, report: &mut Report) -> Result<()> {
    const TOPIC: &str = "large";
    /// The node whose logs are written.
    const KILLED: i32 = 2;
    let mut cluster = Cluster::start(Shape::Measured { is_apache: whose == Whose::Kafka })?;
    // Waits for all brokers to register.
    cluster.create("first", 1, 3, 2)?;
    cluster.create(TOPIC, 3 * extent.partitions, 1, 1)?;
    let partitions = cluster.partitions(TOPIC)?;
    let led = (0..).zip(&partitions).filter(|(_, partition)| partition.leader == KILLED);
    let led: Vec<i32> = led.map(|(index, _)| index).collect();
    let address = cluster.brokers().remove(&KILLED).context("the node is a broker")?;
    let record = batch::of(0, 100)?;
    let serves_all = || {
        until("the node serves all its partitions", || {
            let mut connection = Connection::open(&address)?;
            for &partition in &led {
                connection.send(&load::produce(TOPIC, partition, 1, &record)?)?;
                load::produced(&mut connection)?;
            }
            Ok(Some(()))
        })
    };
    serves_all()?;
    let batch = batch::of(256, 1000)?;
    let rounds = (25 * extent.produced_bytes).div_ceil(led.len() * batch.len());
    let mut connection = Connection::open(&address)?;
    for &partition in &led {
        let frame = load::produce(TOPIC, partition, 1, &batch)?;
        for _ in 0..rounds {
            connection.send(&frame)?;
            load::produced(&mut connection)?;
        }
    }
    cluster.kill_node(KILLED)?;
    // Writeback for the killed process must not count against the next one.
    settle()?;
    let began = Instant::now();
    cluster.start_node(KILLED)?;
    serves_all()?;
    report.push(RECOVERED, whose, began.elapsed().as_secs_f64());
    Ok(())
}

/// Kills leaders, one after the other.
///
/// # Errors
/// When a server fails.
pub fn kills(whose: Whose, extent: Extent, report: &mut Report) -> Result<()> {
    let mut cluster = Cluster::start(Shape::Measured { is_apache: whose == Whose::Kafka })?;
    cluster.create(FAILING, 1, 3, 2)?;
    let took = sorted((0..extent.kills).map(|_| failover(&mut cluster)))?;
    report.push(MEDIAN, whose, median(&took));
    report.push(TAIL, whose, quantile(&took, 0.99));
    Ok(())
}

/// Restarts leaders, and kills active controllers.
///
/// # Errors
/// When a server fails.
pub fn restarts(whose: Whose, extent: Extent, report: &mut Report) -> Result<()> {
    const TURNS_MAX: usize = 20;
    let mut cluster = Cluster::start(Shape::Measured { is_apache: whose == Whose::Kafka })?;
    cluster.create(FAILING, 1, 3, 2)?;
    let turns = extent.kills.min(TURNS_MAX);
    let took = sorted((0..turns).map(|_| restart(&mut cluster)))?;
    report.push(RESTARTED, whose, median(&took));
    report.push(RESTARTED_TAIL, whose, quantile(&took, 1.0));
    let took = sorted((0..turns).map(|turn| controller_failover(&mut cluster, turn)))?;
    report.push(CONTROLLER, whose, median(&took));
    report.push(CONTROLLER_TAIL, whose, quantile(&took, 1.0));
    Ok(())
}

/// Times in milliseconds, the shortest first.
fn sorted(took: impl Iterator<Item = Result<Duration>>) -> Result<Vec<f64>> {
    let mut took = took.map(|took| Ok(took?.as_secs_f64() * 1e3)).collect::<Result<Vec<_>>>()?;
    took.sort_by(f64::total_cmp);
    Ok(took)
}
