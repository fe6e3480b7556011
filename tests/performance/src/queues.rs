//! Measures share groups: consumers work off a backlog, and accept each fetch's messages with their next fetch, as Java's
//! consumer does. A message counts once the server has confirmed its acknowledgement.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ottla_vocabulary::Uuid;
use ottla_wire::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use ottla_wire::share_fetch_request::{AcknowledgementBatch, FetchPartition, FetchTopic};
use ottla_wire::*;

use crate::connection::{Connection, frame};
use crate::coordinators::{coordinator, when_loaded};
use crate::report::{Figure, Report};
use crate::scenario::Extent;
use crate::server::{Server, Whose};
use crate::steady;
use crate::{batch, load};

/// A way of fetching, and its figures.
struct Style {
    records_max: i32,
    /// Whether a fetch acquires at most `records_max` records, even in the middle of a batch (KIP-1206).
    is_strict: bool,
    rate: Figure,
    rate_per_core: Figure,
}

const STYLES: [Style; 2] = [
    Style {
        records_max: 500,
        is_strict: false,
        rate: Figure { name: "queue messages acknowledged, 500 a fetch, 8 consumers", unit: "/s", goal: "" },
        rate_per_core: Figure {
            name: "queue messages a second of server CPU, 500 a fetch",
            unit: "/s",
            goal: "≥ 20,000",
        },
    },
    Style {
        records_max: 10,
        is_strict: true,
        rate: Figure { name: "queue messages acknowledged, 10 a fetch, 8 consumers", unit: "/s", goal: "" },
        rate_per_core: Figure {
            name: "queue messages a second of server CPU, 10 a fetch",
            unit: "/s",
            goal: "≥ 20,000",
        },
    },
];

const TOPIC: &str = "jobs";
const PARTITIONS: i32 = 4;
const CONSUMERS: i32 = 8;
const MESSAGE_BYTES: usize = 100;
const ACCEPT: i8 = 1;
const SHARE_FETCH: i16 = 2;

/// Measures both styles on one server.
///
/// # Errors
/// When the server fails, refuses something, or delivers a message twice.
pub fn measure(whose: Whose, folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
    let (server, _) = Server::start(whose, folder, &[])?;
    let (mut connection, batch) = (server.connect()?, batch::of(16, MESSAGE_BYTES)?);
    load::create_topic(&mut connection, TOPIC, PARTITIONS)?;
    for partition in 0..PARTITIONS {
        let count = extent.produced_bytes / batch.len() / PARTITIONS as usize;
        load::pipeline(&mut connection, &load::produce(TOPIC, partition, -1, &batch)?, count)?;
    }
    let backlog = load::end_offset(&mut connection, TOPIC, 0)? * i64::from(PARTITIONS);
    let (limit, mut groups) = (Duration::from_secs(extent.seconds), 0);
    for style in &STYLES {
        let mut new_group = || {
            groups += 1;
            start_group(&server, &format!("workers-{groups}"), style)
        };
        let step = || Ok(work(&mut new_group()?, backlog, steady::STEP)?.0 as usize);
        let caveat = steady::warm(&[server.process_id()], extent, step)?;
        let mut consumers = new_group()?;
        let meter = server.meter(report)?;
        let (count, took) = work(&mut consumers, backlog, limit)?;
        let cpu = meter.stop(style.rate_per_core, report)?;
        report.push_with(style.rate, whose, count as f64 / took.as_secs_f64(), caveat);
        report.push_with(style.rate_per_core, whose, count as f64 / cpu.as_secs_f64(), caveat);
    }
    Ok(())
}

/// Returns the number of acknowledged messages, and the time for them. Stops before a fetch would have to wait for more.
fn work(consumers: &mut [Consumer], backlog: i64, limit: Duration) -> Result<(i64, Duration)> {
    let (began, mut count) = (Instant::now(), 0);
    consumers.iter_mut().try_for_each(Consumer::send)?;
    while count < backlog * 9 / 10 && began.elapsed() < limit {
        for consumer in &mut *consumers {
            count += consumer.receive()?;
            consumer.send()?;
        }
    }
    count += consumers.iter_mut().map(Consumer::receive).sum::<Result<i64>>()?;
    Ok((count, began.elapsed()))
}

/// Creates a group at the start of the topic, with consumers that have opened their sessions. They send no heartbeats,
/// of which real ones send one in five seconds.
fn start_group(server: &Server, group: &str, style: &'static Style) -> Result<Vec<Consumer>> {
    let mut connection = coordinator(server, 0, group)?;
    let partitions = (0..PARTITIONS)
        .map(|partition_index| AlterShareGroupOffsetsRequestPartition { partition_index, start_offset: 0 });
    let topic = AlterShareGroupOffsetsRequestTopic { topic_name: TOPIC.into(), partitions: partitions.collect() };
    let request = frame(&AlterShareGroupOffsetsRequest { group_id: group.into(), topics: vec![topic].into() }, 0)?;
    let topic_id = when_loaded(|| {
        connection.send(&request)?;
        let response = AlterShareGroupOffsetsResponse::from_bytes(connection.receive()?, 0)?;
        let topic = response.responses.iter().next().unwrap_or_default();
        let refusal = topic.partitions.iter().map(|partition| partition.error_code).find(|code| *code != 0);
        Ok((refusal.unwrap_or(response.error_code), topic.topic_id))
    })?;
    let start = |number| {
        let (connection, group) = (server.connect()?, group.to_owned());
        let mut consumer = Consumer { connection, style, group, number, topic_id, epoch: 0, held: Vec::new() };
        consumer.send()?;
        consumer.receive()?;
        Ok(consumer)
    };
    (0..CONSUMERS).map(start).collect()
}

/// A share session on one partition, which it shares with another.
struct Consumer {
    connection: Connection,
    style: &'static Style,
    group: String,
    number: i32,
    topic_id: Uuid,
    epoch: i32,
    /// The first and last offsets of the messages that the next request accepts.
    held: Vec<(i64, i64)>,
}

impl Consumer {
    fn send(&mut self) -> Result<()> {
        let accepted = self.held.iter().map(|&(first_offset, last_offset)| AcknowledgementBatch {
            first_offset,
            last_offset,
            acknowledge_types: vec![ACCEPT].into(),
        });
        let partition = FetchPartition {
            partition_index: self.number % PARTITIONS,
            acknowledgement_batches: accepted.collect(),
            ..Default::default()
        };
        let request = ShareFetchRequest {
            group_id: Some(self.group.as_str().into()),
            member_id: Some(format!("consumer-{}", self.number).into()),
            share_session_epoch: self.epoch,
            max_wait_ms: load::FETCH_WAIT.as_millis() as i32,
            min_bytes: 1,
            max_bytes: 1 << 20,
            max_records: self.style.records_max,
            batch_size: self.style.records_max,
            share_acquire_mode: self.style.is_strict.into(),
            topics: vec![FetchTopic { topic_id: self.topic_id, partitions: vec![partition].into() }].into(),
            ..Default::default()
        };
        self.epoch += 1;
        self.connection.send(&frame(&request, SHARE_FETCH)?)
    }

    /// Reads a response, and returns the number of messages whose acknowledgement it confirms.
    fn receive(&mut self) -> Result<i64> {
        let response = ShareFetchResponse::from_bytes(self.connection.receive()?, SHARE_FETCH)?;
        ensure!(response.error_code == 0, "fetch: {}", ErrorCode::from_code(response.error_code));
        let partition = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
        let partition = partition.or_else(|| self.held.is_empty().then(Default::default)).context("no confirmation")?;
        let codes = [partition.error_code, partition.acknowledge_error_code].map(ErrorCode::from_code);
        ensure!(codes == [ErrorCode::None; 2], "fetch and acknowledge: {codes:?}");
        let confirmed = self.held.drain(..).map(|(first, last)| last - first + 1).sum();
        for acquired in &partition.acquired_records {
            ensure!(acquired.delivery_count == 1, "delivered again: {acquired:?}");
            self.held.push((acquired.first_offset, acquired.last_offset));
        }
        Ok(confirmed)
    }
}
