//! What moving replicas costs other clients: their produce latency while a large partition is copied again and again,
//! without any configured throttle.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use ottla_test_cluster::{Cluster, Shape, until};
use ottla_wire::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use ottla_wire::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse, Message,
};

use crate::connection::{Connection, frame};
use crate::report::{Figure, Report};
use crate::scenario::{Extent, settle, tail};
use crate::server::Whose;
use crate::{batch, load};

const CALM: Figure = Figure { name: "p99 of a 1 KiB produce at 500/s, before a move", unit: "ms", goal: "" };
const MOVING: Figure = Figure { name: "p99 of a 1 KiB produce at 500/s, during a move", unit: "ms", goal: "" };
const RISE: Figure = Figure { name: "p99 during a move, in percent of before", unit: "%", goal: "≤ 200 %" };
const RATE: Figure = Figure { name: "copied by that move", unit: "MB/s", goal: "" };

/// The length of each measurement. The brokers decide about their rate every two seconds at this load.
const SECONDS: u64 = 30;

/// Runs the scenario once.
///
/// # Errors
/// When a server fails or refuses something.
pub fn measure(whose: Whose, extent: Extent, report: &mut Report) -> Result<()> {
    let mut cluster = Cluster::start(Shape::Measured { is_apache: whose == Whose::Kafka })?;
    cluster.create("tail", 1, 3, 2)?;
    cluster.create("bulk", 1, 1, 1)?;
    // The move's source leads the measured partition, and its target follows it.
    let replicas = cluster.partitions("tail")?.swap_remove(0).replicas;
    let address = cluster.brokers()[&replicas[0]].clone();
    let mut connection = Connection::open(&address)?;
    reassign(&mut connection, &replicas[..1])?;
    let batch = batch::of(256, 1000)?;
    let (count, produce) = (extent.produced_bytes.div_ceil(batch.len()), load::produce("bulk", 0, -1, &batch)?);
    until("the source leads", || Ok(load::end_offset(&mut connection, "bulk", 0).ok()))?;
    load::pipeline(&mut connection, &produce, count)?;
    settle()?;
    tail(&address, "tail", 0, SECONDS)?; // a warm-up
    let calm = tail(&address, "tail", 0, SECONDS)?;

    let (is_over, began) = (AtomicBool::new(false), Instant::now());
    let (moving, copies) = std::thread::scope(|scope| {
        let mover = scope.spawn(|| {
            let mut copies = 0;
            while !is_over.load(Ordering::Relaxed) {
                reassign(&mut connection, &replicas[..2])?;
                reassign(&mut connection, &replicas[..1])?;
                copies += 1;
            }
            anyhow::Ok(copies)
        });
        let moving = tail(&address, "tail", 0, SECONDS);
        is_over.store(true, Ordering::Relaxed);
        anyhow::Ok((moving?, mover.join().expect("the mover does not panic")?))
    })?;
    report.push(CALM, whose, calm);
    report.push(MOVING, whose, moving);
    report.push(RISE, whose, 100.0 * moving / calm);
    report.push(RATE, whose, (copies * count * batch.len()) as f64 / 1e6 / began.elapsed().as_secs_f64());
    Ok(())
}

/// Reassigns the large partition, and waits until that is complete.
fn reassign(connection: &mut Connection, replicas: &[i32]) -> Result<()> {
    let partition = ReassignablePartition { partition_index: 0, replicas: Some(replicas.to_vec().into()) };
    let topic = ReassignableTopic { name: "bulk".into(), partitions: vec![partition].into() };
    let request = AlterPartitionReassignmentsRequest { topics: vec![topic].into(), ..Default::default() };
    connection.send(&frame(&request, 0)?)?;
    let response = AlterPartitionReassignmentsResponse::from_bytes(connection.receive()?, 0)?;
    let is_accepted = response.responses.iter().all(|topic| topic.partitions.iter().all(|one| one.error_code == 0));
    ensure!(response.error_code == 0 && is_accepted, "reassign: {response:?}");
    let began = Instant::now();
    // At the lowest rate, a GB takes 200 s.
    while began.elapsed() < Duration::from_secs(900) {
        std::thread::sleep(Duration::from_millis(100));
        connection.send(&frame(&ListPartitionReassignmentsRequest::default(), 0)?)?;
        let response = ListPartitionReassignmentsResponse::from_bytes(connection.receive()?, 0)?;
        if response.error_code == 0 && response.topics.is_empty() {
            return Ok(());
        }
    }
    anyhow::bail!("the move to {replicas:?} has not finished in 15 minutes")
}
