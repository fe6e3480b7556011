//! Measures the coordinators: small transactions and offset commits per second, and the time until a new group has settled.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence};
use ottla_wire::consumer_group_heartbeat_request::TopicPartitions;
use ottla_wire::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::*;

use crate::connection::{Connection, frame};
use crate::report::{Figure, Report};
use crate::scenario::Extent;
use crate::server::{Server, Whose};
use crate::{load, steady};

const TRANSACTIONS: (Figure, Figure) = (
    Figure { name: "transactions of one record, 8 producers", unit: "/s", goal: "≥ 3 ×" },
    Figure { name: "server CPU a transaction", unit: "µs", goal: "" },
);
const COMMITS: (Figure, Figure) = (
    Figure { name: "offset commits, 8 groups", unit: "/s", goal: "≥ 4 ×" },
    Figure { name: "server CPU an offset commit", unit: "µs", goal: "" },
);
const SETTLED: Figure =
    Figure { name: "10 members join an empty group over 900 partitions and settle", unit: "s", goal: "≤ 2 s" };

const CLIENTS: usize = 8;
const MEMBERS: usize = 10;
const PARTITIONS: usize = 900;

/// How long a coordinator may take to load, and a group to settle.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Measures all three on one server.
///
/// # Errors
/// When the server fails or refuses something.
pub fn measure(whose: Whose, folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
    let (server, _) = Server::start(whose, folder, &[])?;
    load::create_topic(&mut server.connect()?, "orders", CLIENTS as i32)?;
    let mut producers = (0..CLIENTS).map(|number| Producer::start(&server, number)).collect::<Result<Vec<_>>>()?;
    repeat(whose, &server, extent, TRANSACTIONS, report, || transact(&mut producers))?;
    let mut committers = (0..CLIENTS).map(|number| committer(&server, number)).collect::<Result<Vec<_>>>()?;
    committers.iter_mut().try_for_each(|committer| committer.connection.send(&committer.request))?;
    repeat(whose, &server, extent, COMMITS, report, || commit(&mut committers))?;

    load::create_topic(&mut server.connect()?, "wide", PARTITIONS as i32)?;
    settle(&server, "warm-up")?;
    report.push(SETTLED, whose, settle(&server, "measured")?.as_secs_f64());
    Ok(())
}

/// Repeats a turn of all clients, first to warm up. Reports operations a second, and the server's microseconds for each.
fn repeat(
    whose: Whose,
    server: &Server,
    extent: Extent,
    (rate_figure, cpu_figure): (Figure, Figure),
    report: &mut Report,
    mut turn: impl FnMut() -> Result<()>,
) -> Result<()> {
    let mut run = |seconds: u64| {
        let (began, mut count) = (Instant::now(), 0.0);
        while began.elapsed() < Duration::from_secs(seconds) {
            turn()?;
            count += CLIENTS as f64;
        }
        anyhow::Ok((count / began.elapsed().as_secs_f64(), count))
    };
    let caveat = steady::warm(&[server.process_id()], extent, || Ok(run(steady::STEP.as_secs())?.1 as usize))?;
    let meter = server.meter(report)?;
    let (rate, count) = run(extent.seconds)?;
    let cpu = meter.stop(cpu_figure, report)?;
    report.push_with(rate_figure, whose, rate, caveat);
    report.push_with(cpu_figure, whose, cpu.as_secs_f64() * 1e6 / count, caveat);
    Ok(())
}

/// Repeats a request until its coordinator has loaded.
pub(crate) fn when_loaded<T>(mut attempt: impl FnMut() -> Result<(i16, T)>) -> Result<T> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        match attempt()? {
            (0, answer) => return Ok(answer),
            (code, _) if deadline < Instant::now() => bail!("wait for a coordinator: {}", ErrorCode::from_code(code)),
            _ => std::thread::sleep(Duration::from_millis(50)),
        }
    }
}

/// Connects to the coordinator of a key, which makes the server create its internal topic.
pub(crate) fn coordinator(server: &Server, key_type: i8, key: &str) -> Result<Connection> {
    let mut connection = server.connect()?;
    let request = frame(&FindCoordinatorRequest { key: key.into(), key_type, ..Default::default() }, 3)?;
    when_loaded(|| {
        connection.send(&request)?;
        Ok((FindCoordinatorResponse::from_bytes(connection.receive()?, 3)?.error_code, ()))
    })?;
    Ok(connection)
}

/// A transactional producer of protocol version 2, with a partition of its own.
struct Producer {
    connection: Connection,
    partition: i32,
    name: String,
    id: i64,
    epoch: i16,
}

impl Producer {
    fn start(server: &Server, number: usize) -> Result<Producer> {
        let name = format!("producer-{number}");
        let mut connection = coordinator(server, 1, &name)?;
        let transactional_id = Some(name.as_str().into());
        let request = InitProducerIdRequest { transactional_id, transaction_timeout_ms: 60_000, ..Default::default() };
        let (id, epoch) = when_loaded(|| {
            connection.send(&frame(&request, 5)?)?;
            let response = InitProducerIdResponse::from_bytes(connection.receive()?, 5)?;
            Ok((response.error_code, (response.producer_id, response.producer_epoch)))
        })?;
        Ok(Producer { connection, partition: number as i32, name, id, epoch })
    }

    fn send_record(&mut self) -> Result<()> {
        let mut builder = BatchBuilder::new(BatchOptions {
            producer_id: ProducerId(self.id),
            producer_epoch: ProducerEpoch(self.epoch),
            base_sequence: Sequence(0),
            is_transactional: true,
            ..BatchOptions::default()
        });
        builder.push(crate::batch::now()?, None, Some(&[b'x'; 100]), &[]);
        let batch = builder.finish()?;
        let data = PartitionProduceData { index: self.partition, records: Some(Records::Bytes(&batch)) };
        let topic = TopicProduceData { name: "orders".into(), partition_data: vec![data].into(), ..Default::default() };
        let transactional_id = Some(self.name.as_str().into());
        let request = ProduceRequest { transactional_id, acks: -1, timeout_ms: 30_000, topic_data: vec![topic].into() };
        self.connection.send(&frame(&request, 12)?)
    }

    fn send_commit(&mut self) -> Result<()> {
        let (transactional_id, producer_id, producer_epoch) = (self.name.as_str().into(), self.id, self.epoch);
        self.connection
            .send(&frame(&EndTxnRequest { transactional_id, producer_id, producer_epoch, committed: true }, 5)?)
    }
}

/// One transaction of each producer. One thread plays all of them, so that the server has the other processor.
fn transact(producers: &mut [Producer]) -> Result<()> {
    producers.iter_mut().try_for_each(Producer::send_record)?;
    for producer in producers.iter_mut() {
        // The server gives up if the previous transaction's markers take long; clients then send again.
        let deadline = Instant::now() + TIMEOUT;
        while let Err(error) = load::produced(&mut producer.connection) {
            ensure!(Instant::now() < deadline, error);
            producer.send_record()?;
        }
        producer.send_commit()?;
    }
    for producer in producers {
        let response = EndTxnResponse::from_bytes(producer.connection.receive()?, 5)?;
        ensure!(response.error_code == 0, "commit: {}", ErrorCode::from_code(response.error_code));
        (producer.id, producer.epoch) = (response.producer_id, response.producer_epoch);
    }
    Ok(())
}

/// A client that commits one offset of a group without members, again and again.
struct Committer {
    connection: Connection,
    request: Vec<u8>,
    /// The answer to a commit that has succeeded. Later answers are compared with it instead of being decoded.
    accepted: Vec<u8>,
}

fn committer(server: &Server, number: usize) -> Result<Committer> {
    let group = format!("group-{number}");
    let mut connection = coordinator(server, 0, &group)?;
    let partitions = vec![OffsetCommitRequestPartition { committed_offset: 1, ..Default::default() }].into();
    let topics = vec![OffsetCommitRequestTopic { name: "orders".into(), partitions, ..Default::default() }].into();
    let request = frame(&OffsetCommitRequest { group_id: group.into(), topics, ..Default::default() }, 9)?;
    let accepted = when_loaded(|| {
        connection.send(&request)?;
        let answer = connection.receive()?;
        Ok((commit_code(answer)?, answer.to_vec()))
    })?;
    Ok(Committer { connection, request, accepted })
}

/// Takes the answer of each client and sends its next commit at once, as independent clients would. If the clients waited for
/// each other, the server would run out of requests in every turn.
fn commit(committers: &mut [Committer]) -> Result<()> {
    for Committer { connection, request, accepted } in committers {
        let answer = connection.receive()?;
        ensure!(answer == accepted.as_slice(), "commit an offset: {}", ErrorCode::from_code(commit_code(answer)?));
        connection.send(request)?;
    }
    Ok(())
}

fn commit_code(answer: &[u8]) -> Result<i16> {
    let response = OffsetCommitResponse::from_bytes(answer, 9)?;
    let partition = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
    Ok(partition.context("an answer for the partition")?.error_code)
}

/// A member that behaves like Kafka's consumers: it keeps the interval that it is told, and confirms a new assignment at once.
struct Member {
    connection: Connection,
    request: ConsumerGroupHeartbeatRequest<'static>,
    partitions: Vec<i32>,
    due: Instant,
}

impl Member {
    fn beat(&mut self) -> Result<()> {
        self.connection.send(&frame(&self.request, 1)?)?;
        let response = ConsumerGroupHeartbeatResponse::from_bytes(self.connection.receive()?, 1)?;
        ensure!(response.error_code == 0, "heartbeat: {}", ErrorCode::from_code(response.error_code));
        self.request.member_epoch = response.member_epoch;
        self.due = Instant::now() + Duration::from_millis(response.heartbeat_interval_ms.try_into()?);
        if let Some(assignment) = response.assignment {
            let topic = assignment.topic_partitions.iter().next();
            let partitions: Vec<i32> = topic.iter().flat_map(|topic| topic.partitions.iter()).collect();
            if partitions != self.partitions {
                let owned = topic
                    .map(|topic| TopicPartitions { topic_id: topic.topic_id, partitions: partitions.clone().into() });
                self.request.topic_partitions = Some(Vec::from_iter(owned).into());
                (self.partitions, self.due) = (partitions, Instant::now());
            }
        }
        Ok(())
    }
}

/// Returns the time from the first join until every member owns its share.
fn settle(server: &Server, group: &'static str) -> Result<Duration> {
    let mut members = Vec::new();
    for number in 0..MEMBERS {
        let request = ConsumerGroupHeartbeatRequest {
            group_id: group.into(),
            member_id: format!("member-{number}").into(),
            rebalance_timeout_ms: 300_000,
            subscribed_topic_names: Some(vec!["wide".into()].into()),
            topic_partitions: Some(Vec::new().into()),
            ..Default::default()
        };
        members.push(Member { connection: server.connect()?, request, partitions: Vec::new(), due: Instant::now() });
    }
    let began = Instant::now();
    while members.iter().any(|member| member.partitions.len() != PARTITIONS / MEMBERS) {
        ensure!(began.elapsed() < TIMEOUT, "{group} has not settled after {TIMEOUT:?}");
        let next = members.iter_mut().min_by_key(|member| member.due).context("the group has members")?;
        std::thread::sleep(next.due.saturating_duration_since(Instant::now()));
        next.beat()?;
    }
    let owned: BTreeSet<i32> = members.iter().flat_map(|member| member.partitions.iter().copied()).collect();
    ensure!(owned.len() == PARTITIONS, "only {} partitions have an owner", owned.len());
    Ok(began.elapsed())
}
