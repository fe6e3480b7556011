//! The time and memory of a plan for 100 brokers and 100,000 replicas. It runs in a child process, whose peak memory
//! includes the facts about the cluster and nothing of other scenarios.

use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use ottla_balance::{Broker, Directory, Load, Partition, Request, Space, World, plan};
use ottla_harness::ottla_broker::peak_resident_bytes;
use ottla_vocabulary::{NodeId, PartitionIndex, TopicName, TopicPartition};

use crate::report::{Figure, Report};
use crate::scenario::MIB;
use crate::server::Whose;

const TIME: Figure = Figure { name: "a plan for 100 brokers and 100,000 replicas", unit: "ms", goal: "≤ 1000 ms" };
const MEMORY: Figure = Figure { name: "peak memory of that plan, with its input", unit: "MiB", goal: "≤ 64 MiB" };

const BROKERS: u64 = 100;
/// The brokers of each of the three racks that have replicas. The other 22 are new.
const USED_PER_RACK: u64 = 26;
const REPLICAS: usize = 100_000;

/// Measures one plan. Apache Kafka has no planner.
///
/// # Errors
/// When the child process fails.
pub fn measure(whose: Whose, report: &mut Report) -> Result<()> {
    if whose != Whose::Ottla {
        return Ok(());
    }
    let output = Command::new(std::env::current_exe()?).arg("planner").output().context("start the planner")?;
    ensure!(output.status.success(), "the planner failed: {}", String::from_utf8_lossy(&output.stderr));
    let (millis, bytes): (f64, f64) = serde_json::from_slice(&output.stdout)?;
    report.push(TIME, whose, millis);
    report.push(MEMORY, whose, bytes / MIB);
    Ok(())
}

/// Plans, and prints the milliseconds and the peak memory.
///
/// # Errors
/// When the plan leaves the cluster unbalanced.
pub fn run() -> Result<()> {
    let world = skewed()?;
    let began = Instant::now();
    let report = plan(&world, &Request::default())?.report;
    let millis = began.elapsed().as_secs_f64() * 1e3;
    ensure!(99.9 < report.score_after, "the score rises only from {} to {}", report.score_before, report.score_after);
    println!("[{millis}, {}]", peak_resident_bytes(std::process::id())?);
    Ok(())
}

/// Returns a cluster whose topics' sizes and rates span three orders of magnitude.
fn skewed() -> Result<World> {
    let mut state = 1u64;
    let mut below = |bound: u64| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 24) % bound
    };
    let (mut partitions, mut used) = (Vec::new(), [0; BROKERS as usize]);
    while 3 * partitions.len() < REPLICAS {
        let topic = TopicName::new(&format!("topic-{}", partitions.len()))?;
        let (size, rate) = (16 << 20 << below(10), 1 << 10 << below(10));
        for index in 0..=below(60) as i32 {
            let mut brokers = [0, 1, 2].map(|rack| NodeId((3 * below(USED_PER_RACK) + rack) as i32));
            brokers.rotate_left(below(3) as usize);
            let (name, bytes) = (TopicPartition::new(topic.clone(), PartitionIndex(index)), size / 2 + below(size));
            brokers.iter().for_each(|id| used[id.0 as usize] += bytes);
            let (bytes_in, bytes_out) = (rate / 2 + below(rate), below(3 * rate));
            let load =
                Load { bytes_in, bytes_out, leader_cpu_micros: bytes_in / 25, follower_cpu_micros: bytes_in / 50 };
            partitions.push(Partition { load, ..Partition::new(name, &brokers, bytes) });
        }
    }
    let broker = |id: u64| {
        let space = Some(Space { total_bytes: 4 << 40, free_bytes: (4 << 40) - used[id as usize] });
        let directories = vec![Directory { path: "/data".to_owned(), space, ..Directory::default() }];
        Broker { rack: Some(format!("rack-{}", id % 3)), directories, ..Broker::new(NodeId(id as i32)) }
    };
    Ok(World { brokers: (0..BROKERS).map(broker).collect(), partitions })
}
