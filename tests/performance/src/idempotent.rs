//! A load like that of applications: idempotent producers send compressed batches to many partitions on three nodes.

use std::time::Instant;

use anyhow::{Result, ensure};
use ottla_records::{BatchHeader, Codec, HEADER_BYTES};
use ottla_test_cluster::{Cluster, leader, questions, until};
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence};

use crate::connection::Connection;
use crate::profile::Meter;
use crate::report::{Figure, Report};
use crate::scenario::{Extent, settle};
use crate::server::Whose;
use crate::spread::{self, Led};
use crate::{batch, load, steady};

const COST: Figure = Figure { name: "CPU of three servers a compressed MB", unit: "ms", goal: "" };
const RATE: Figure = Figure { name: "produced", unit: "MB/s", goal: "" };

/// The number of partitions that have a batch in one request.
const REQUEST_PARTITIONS: usize = 20;

/// Measures with one producer for each broker. `has_tls` applies between the nodes.
///
/// # Errors
/// When a server fails or refuses something.
pub fn measure(whose: Whose, has_tls: bool, extent: Extent, report: &mut Report) -> Result<()> {
    let mut cluster = Cluster::start_with(whose.shape(3, has_tls), |_| whose.tuning())?;
    let partitions = extent.sizes.busy_partitions;
    let leaders = spread::create_topic(&mut cluster, "events", partitions)?;
    let mut producers = leaders.into_iter().map(Producer::start).collect::<Result<Vec<_>>>()?;
    let mut produce = |bytes: usize| {
        let each = bytes / producers.len();
        std::thread::scope(|scope| {
            let threads: Vec<_> =
                producers.iter_mut().map(|producer| scope.spawn(move || producer.send(each))).collect();
            threads.into_iter().map(|thread| thread.join().expect("a producer does not panic")).sum::<Result<usize>>()
        })
    };
    let detail = format!("{partitions} partitions, {} between nodes", if has_tls { "TLS" } else { "plaintext" });
    let (processes, cost) = (cluster.process_ids(), COST.with(&detail));
    let caveat = steady::warm(&processes, extent, || produce(extent.produced_bytes / 8))?;
    report.repeat(extent.repetitions, |report| {
        settle()?;
        let (meter, began) = (Meter::start(&processes, report)?, Instant::now());
        let megabytes = produce(extent.produced_bytes / 2)? as f64 / 1e6;
        let (took, cpu) = (began.elapsed(), meter.stop(cost, report)?);
        report.push_with(RATE.with(&detail), whose, megabytes / took.as_secs_f64(), caveat);
        report.push_with(cost, whose, cpu.as_secs_f64() * 1e3 / megabytes, caveat);
        Ok(())
    })?;
    producers.iter().try_for_each(Producer::check)
}

/// A producer that writes to the partitions of one leader in turn, so that all of them have the same sequence.
struct Producer {
    led: Led,
    connection: Connection,
    header: BatchHeader,
    batch: Vec<u8>,
}

impl Producer {
    fn start(led: Led) -> Result<Producer> {
        let id =
            until("the broker has producer ids", || Ok(questions::producer_id(&mut leader::connect(&led.address)?)?))?;
        let batch = batch::of_events(32, Codec::Lz4)?;
        let (producer_id, producer_epoch, base_sequence) = (ProducerId(id), ProducerEpoch(0), Sequence(0));
        let header = BatchHeader { producer_id, producer_epoch, base_sequence, ..BatchHeader::parse(&batch)? };
        Ok(Producer { connection: Connection::open(&led.address)?, led, header, batch })
    }

    /// Sends at least `bytes`, and returns the bytes sent.
    fn send(&mut self, bytes: usize) -> Result<usize> {
        let (mut sent, mut in_flight) = (0, 0);
        while sent < bytes {
            self.header.seal(&self.batch[HEADER_BYTES..]);
            self.batch[..HEADER_BYTES].copy_from_slice(&self.header.to_bytes());
            for partitions in self.led.partitions.chunks(REQUEST_PARTITIONS) {
                if in_flight == load::IN_FLIGHT {
                    load::produced(&mut self.connection)?;
                    in_flight -= 1;
                }
                let batches = partitions.iter().map(|&partition| (partition, &self.batch[..]));
                self.connection.send(&load::produce_many(&self.led.topic, -1, batches)?)?;
                (sent, in_flight) = (sent + partitions.len() * self.batch.len(), in_flight + 1);
            }
            self.header.base_sequence = Sequence(self.header.last_sequence().0 + 1);
        }
        (0..in_flight).try_for_each(|_| load::produced(&mut self.connection))?;
        Ok(sent)
    }

    /// Checks that every batch was appended. A broker also acknowledges duplicates, which cost it far less.
    fn check(&self) -> Result<()> {
        let (sent, stored) =
            (i64::from(self.header.base_sequence.0) * self.led.partitions.len() as i64, self.led.end_offsets()?);
        ensure!(sent == stored, "{sent} records were sent, but {stored} are stored");
        Ok(())
    }
}
