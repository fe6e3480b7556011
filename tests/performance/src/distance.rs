//! The rate of one partition with three replicas when the brokers are far apart. The rate without delay is measured through
//! the same relays, so that their cost is in both figures.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use ottla_test_cluster::Cluster;
use ottla_test_cluster::link::Condition;

use crate::connection::Connection;
use crate::report::{Figure, Report};
use crate::scenario::{Extent, settle};
use crate::server::Whose;
use crate::{batch, load, spread, steady};

const NEAR: Figure = Figure { name: "produced without delay", unit: "MB/s", goal: "" };
const FAR: Figure = Figure { name: "produced with delay", unit: "MB/s", goal: "≥ 3 ×" };
const KEPT: Figure = Figure { name: "rate with delay, of that without", unit: "%", goal: "≥ 70 %" };

const TOPIC: &str = "distant";

/// Measures without and with the delay.
///
/// # Errors
/// When a server fails, or a follower drops out of sync.
pub fn measure(whose: Whose, extent: Extent, report: &mut Report) -> Result<()> {
    let (round_trip_ms, in_flight_mib) = (extent.sizes.round_trip_ms, extent.sizes.in_flight_mib);
    let mut cluster = Cluster::formatted(whose.shape(3, false), |_| whose.tuning())?;
    let links = cluster.ids().into_iter().map(|id| cluster.start_node_behind_link(id)).collect::<Result<Vec<_>>>()?;
    let leader = spread::create_topic(&mut cluster, TOPIC, 1)?.remove(0).address;
    // Kafka handles one request of a connection at a time, so only more connections put more data in flight.
    let mut producers = (0..4 * in_flight_mib).map(|_| Connection::open(&leader)).collect::<Result<Vec<_>>>()?;
    // Just under 256 KiB, so that four batches fill a fetch of 1 MiB.
    let frame = load::produce(TOPIC, 0, -1, &batch::of(255, 1000)?)?;
    let mut produce = |bytes| flood(&mut producers, &frame, bytes);
    let caveat = steady::warm(&cluster.process_ids(), extent, || produce(extent.produced_bytes / 4))?;
    let mut rate_at = |milliseconds| {
        links.iter().for_each(|link| link.set(Condition::Distant(Duration::from_millis(milliseconds))));
        settle()?;
        produce(extent.produced_bytes / 8)?; // lets fetch sizes adapt
        let began = Instant::now();
        anyhow::Ok(produce(extent.produced_bytes)? as f64 / 1e6 / began.elapsed().as_secs_f64())
    };
    report.repeat(extent.repetitions, |report| {
        let (near, far) = (rate_at(0)?, rate_at(round_trip_ms)?);
        ensure!(cluster.partitions(TOPIC)?[0].in_sync.len() == 3, "a follower has dropped out of sync");
        report.push_with(NEAR.with(&format!("{in_flight_mib} MiB in flight")), whose, near, caveat);
        report.push_with(FAR.with(&format!("round trip of {round_trip_ms} ms")), whose, far, caveat);
        report.push_with(KEPT, whose, 100.0 * far / near, caveat);
        Ok(())
    })
}

/// Sends at least `bytes`, with one request in flight on each connection. Returns the bytes sent.
fn flood(producers: &mut [Connection], frame: &[u8], bytes: usize) -> Result<usize> {
    let turns = bytes.div_ceil(producers.len() * frame.len());
    for turn in 0..=turns {
        for producer in &mut *producers {
            if 0 < turn {
                load::produced(producer)?;
            }
            if turn < turns {
                producer.send(frame)?;
            }
        }
    }
    Ok(turns * producers.len() * frame.len())
}
