//! Brokers with very many replicas: what idle ones add to a produce, and the memory for busy ones.

use std::time::Instant;

use anyhow::{Result, ensure};
use ottla_harness::ottla_broker::peak_resident_bytes;
use ottla_test_cluster::{Cluster, TIMEOUT};

use crate::connection::Connection;
use crate::latency::{self, Probe, at_rate};
use crate::profile::Meter;
use crate::report::{Caveat, Figure, Report};
use crate::scenario::{Extent, MIB};
use crate::server::Whose;
use crate::spread::{self, Led};
use crate::{batch, crowd, load};

const COST: Figure = Figure { name: "CPU of three servers a 1 KiB produce", unit: "µs", goal: "" };
const TAIL: Figure = Figure { name: "p99 of these produces", unit: "ms", goal: "" };
const GROWTH: Figure = Figure { name: "CPU beside idle partitions against none", unit: "×", goal: "≤ 1.1" };
const MEMORY: Figure = Figure { name: "resident at most", unit: "MiB", goal: "≤ 256 MiB" };
const REQUESTS: Figure = Figure { name: "produces and fetches meanwhile", unit: "/s", goal: "" };

/// The number of connections that have a request in flight at the same time.
const WAVE: usize = 1000;

/// Measures produces to one partition, before and after many others are created. The rate is fixed, so that background work
/// weighs the same for each server.
///
/// # Errors
/// When a server fails or refuses something.
pub fn idle_partitions(whose: Whose, extent: Extent, report: &mut Report) -> Result<()> {
    let idle = extent.sizes.idle_partitions;
    let Some(()) = report.require(GROWTH, crowd::allow_files_for(whose, idle, 0)) else { return Ok(()) };
    let mut cluster = Cluster::start(whose.shape(3, false))?;
    let leader = spread::create_topic(&mut cluster, latency::TOPIC, 1)?.remove(0).address;
    let processes = cluster.process_ids();
    let mut cost_beside = |count| {
        spread::create(&mut cluster, count)?;
        let mut probe = Probe::warm(&leader, latency::TOPIC, 0, &processes, extent)?;
        let title = format!("beside {count} idle partitions");
        let (figure, meter) = (at_rate(COST, extent).with(&title), Meter::start(&processes, report)?);
        let tail = probe.tail(&title, extent.seconds)?;
        let cost = meter.stop(figure, report)?.as_secs_f64() * 1e6 / tail.count as f64;
        report.push_with(figure, whose, cost, tail.caveat);
        report.push_with(TAIL.with(&title), whose, tail.p99_ms, tail.caveat);
        anyhow::Ok((cost, tail.caveat))
    };
    let ((alone, first), (beside, second)) = (cost_beside(0)?, cost_beside(idle)?);
    report.push_with(GROWTH, whose, beside / alone, first.or(second));
    Ok(())
}

/// Writes to every partition, and then keeps many connections to the first node busy. Half of them produce, and half fetch.
///
/// # Errors
/// When a server fails or refuses something.
pub fn memory(whose: Whose, extent: Extent, report: &mut Report) -> Result<()> {
    let (nodes, replicas, count) =
        (extent.sizes.memory_nodes, extent.sizes.memory_replicas, extent.sizes.memory_connections);
    let figure = MEMORY.with(&format!("one node of {nodes} with {replicas} replicas and {count} connections"));
    let Some(()) = report.require(figure, crowd::allow_files_for(whose, replicas, count)) else { return Ok(()) };
    let mut cluster = Cluster::start(whose.shape(nodes, false))?;
    let topics = spread::create(&mut cluster, replicas)?;
    topics.iter().try_for_each(Led::write)?;
    let (address, batch) = (&cluster.brokers()[&1], batch::of(16, 1000)?);
    let own = topics.iter().filter(|led| led.address == *address);
    let partitions = own.flat_map(|led| led.partitions.iter().map(|&index| (led.topic.as_str(), index)));
    let connect = |topic, partition| {
        let mut connection = Connection::open(address)?;
        connection.limit(TIMEOUT)?;
        // Waiting for a response keeps the server's backlog of connections from overflowing.
        load::end_offset(&mut connection, topic, partition)?;
        anyhow::Ok(connection)
    };
    let mut pairs = Vec::new();
    for (topic, partition) in partitions.cycle().take(count as usize / 2) {
        let (producer, consumer) = (connect(topic, partition)?, connect(topic, partition)?);
        pairs.push(Pair { topic, partition, producer, consumer, offset: 0 });
    }
    ensure!(!pairs.is_empty(), "there is no client, or the first node leads no partition");
    let (began, mut requests) = (Instant::now(), 0);
    while began.elapsed().as_secs() < extent.seconds {
        for wave in pairs.chunks_mut(WAVE / 2) {
            wave.iter_mut().try_for_each(|pair| pair.send(&batch))?;
            wave.iter_mut().try_for_each(Pair::receive)?;
        }
        requests += 2 * pairs.len();
    }
    report.push(figure, whose, peak_resident_bytes(cluster.process_ids()[0])? as f64 / MIB);
    // The rate only describes the load. Without a warm-up, it must not be compared.
    let rate = requests as f64 / began.elapsed().as_secs_f64();
    report.push_with(REQUESTS, whose, rate, Some(Caveat::NotSteady));
    Ok(())
}

/// A producer and a consumer of the same partition.
struct Pair<'a> {
    topic: &'a str,
    partition: i32,
    producer: Connection,
    consumer: Connection,
    offset: i64,
}

impl Pair<'_> {
    fn send(&mut self, batch: &[u8]) -> Result<()> {
        self.consumer.send(&load::fetch(self.topic, self.partition, self.offset)?)?;
        self.producer.send(&load::produce(self.topic, self.partition, -1, batch)?)
    }

    fn receive(&mut self) -> Result<()> {
        self.offset = self.offset.max(load::fetched(&mut self.consumer)?.1);
        load::produced(&mut self.producer)
    }
}
