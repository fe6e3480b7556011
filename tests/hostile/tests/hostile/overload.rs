//! One user's ordinary clients ask for more memory than a broker has, over TLS, while another user keeps working.

use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use ottla_records::{BatchBuilder, BatchOptions};
use ottla_test_hostile::requests::{TARGET, frame};
use ottla_vocabulary::Timestamp;
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::exchange::Exchange;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{CreateTopicsRequest, FetchRequest, MetadataRequest, ProduceRequest, ProduceResponse, Records};

use crate::broker::{Broker, Connection, TIMEOUT, read, receive, with_length};

const LIMIT_MEBIBYTES: u64 = 64;
const CLIENTS: usize = 100;
const BATCH_BYTES: usize = 1_000_000;

struct Stage {
    broker: Broker,
    modest: Connection,
    idle_mebibytes: u64,
}

impl Stage {
    fn start(partitions: i32) -> (Stage, Vec<Connection>) {
        let limit = LIMIT_MEBIBYTES << 20;
        let broker = Broker::start(
            "SASL_SSL",
            &format!("ottla.memory.limit.bytes={limit}\nlog.retention.ms=-1\nallow.everyone.if.no.acl.found=true"),
        );
        let mut modest = broker.log_in("alice");
        let topic = CreatableTopic {
            name: TARGET.into(),
            num_partitions: partitions,
            replication_factor: 1,
            ..Default::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 60_000, validate_only: false };
        modest.ask(&frame(&request, 7)).unwrap();
        let heavy = Vec::from_iter((0..CLIENTS).map(|_| broker.log_in("mallory")));
        let mut stage = Stage { broker, modest, idle_mebibytes: 0 };
        stage.serve_modest();
        stage.idle_mebibytes = stage.broker.peak_mebibytes();
        (stage, heavy)
    }

    /// Lists the topics, writes a large batch and reads one. Returns the offset of the new batch.
    fn serve_modest(&mut self) -> i64 {
        self.modest.ask(&frame(&MetadataRequest { topics: None, ..Default::default() }, 12)).unwrap();
        let offset = until("a written batch", || offset_in(&self.modest.ask(&produce()).unwrap()));
        until("a fetched batch", || (BATCH_BYTES < self.modest.ask(&fetch(0..50, 1)).unwrap().len()).then_some(()));
        offset
    }

    fn wait_for(&self, metric: &str, part: &str, is_reached: impl Fn(usize) -> bool) {
        let series = format!("ottla_memory_{metric}{{part=\"{part}\"}} ");
        until(&series, || {
            let page = ottla_harness::http::get(&self.broker.server.http, "/metrics").ok()?;
            is_reached(page.lines().find_map(|line| line.strip_prefix(&series))?.parse().ok()?).then_some(())
        });
    }

    /// Checks that the process grew by less than its limit, and has released all its reservations.
    fn finish(mut self) {
        let growth = self.broker.peak_mebibytes().saturating_sub(self.idle_mebibytes);
        println!("the process grew by {growth} MiB");
        assert!(growth < LIMIT_MEBIBYTES);
        self.modest = self.broker.log_in("alice");
        for part in ["requests", "responses", "stalled", "send_buffers"] {
            self.wait_for("reserved_bytes", part, |bytes| bytes == 0);
        }
        self.broker.assert_no_panic();
    }
}

fn until<T>(what: &str, mut attempt: impl FnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        if let Some(result) = attempt() {
            return result;
        }
        assert!(start.elapsed() < TIMEOUT, "gave up waiting for {what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

fn produce() -> Vec<u8> {
    produce_to(0, BATCH_BYTES)
}

fn produce_to(index: i32, bytes: usize) -> Vec<u8> {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(1_700_000_000_000), None, Some(&vec![7; bytes]), &[]);
    let batch = builder.finish().unwrap();
    let partition_data = vec![PartitionProduceData { index, records: Some(Records::Bytes(&batch)) }].into();
    let topic_data = vec![TopicProduceData { name: TARGET.into(), partition_data, ..Default::default() }].into();
    frame(&ProduceRequest { acks: -1, timeout_ms: 60_000, topic_data, ..Default::default() }, 12)
}

fn offset_in(answer: &[u8]) -> Option<i64> {
    let partition =
        read::<ProduceResponse<'_>>(answer, 12).responses.iter().next()?.partition_responses.iter().next()?;
    (partition.error_code == 0).then_some(partition.base_offset)
}

fn fetch(partitions: std::ops::Range<i32>, partition_max_bytes: i32) -> Vec<u8> {
    let partitions =
        partitions.map(|partition| FetchPartition { partition, partition_max_bytes, ..Default::default() });
    let topics =
        vec![FetchTopic { topic: TARGET.into(), partitions: partitions.collect(), ..Default::default() }].into();
    frame(&FetchRequest { topics, max_wait_ms: 600_000, min_bytes: 1, ..Default::default() }, 12)
}

/// Sends most of a request, and trickles the rest until `hurries` is set.
fn trickle(mut connection: Connection, request: &[u8], hurries: &AtomicBool) -> io::Result<Vec<u8>> {
    let (most, rest) = request.split_at(request.len() * 3 / 4);
    let mut stream = connection.encrypted();
    stream.write_all(most)?;
    for piece in rest.chunks(1024) {
        stream.write_all(piece)?;
        if !hurries.load(Ordering::Relaxed) {
            std::thread::sleep(Duration::from_millis(200));
        }
    }
    receive(&mut stream)
}

#[test]
fn slow_producers_wait_for_each_other_and_lose_nothing() {
    let (mut stage, heavy) = Stage::start(1);
    let request = &with_length(&produce());
    let hurries = &AtomicBool::new(false);
    let mut offsets = vec![0];
    std::thread::scope(|scope| {
        let producers = Vec::from_iter(heavy.into_iter().map(|one| scope.spawn(|| trickle(one, request, hurries))));
        // Some producers wait, and the broker closes those whose unread bytes exceed the budget.
        stage.wait_for("waiting_requests", "requests", |count| CLIENTS / 10 < count);
        stage.wait_for("refusals_total", "stalled", |count| 0 < count);
        offsets.push(stage.serve_modest());
        hurries.store(true, Ordering::Relaxed);
        offsets.extend(producers.into_iter().filter_map(|producer| offset_in(&producer.join().unwrap().ok()?)));
    });
    assert_eq!(offsets[1], 1, "the modest client has passed all others");
    offsets.sort_unstable();
    assert!(CLIENTS / 10 < offsets.len(), "those that waited were served");
    assert_eq!(offsets, Vec::from_iter(0..stage.serve_modest()), "the refused ones have written nothing");
    stage.finish();
}

#[test]
fn a_connection_that_does_not_fit_still_answers_the_requests_that_it_has_read() {
    let (mut stage, mut heavy) = Stage::start(2);
    let requests = [with_length(&fetch(1..2, 1)), with_length(&produce())].concat();
    for client in &mut heavy {
        client.encrypted().write_all(&requests[..80_000]).unwrap();
    }
    stage.wait_for("refusals_total", "stalled", |count| CLIENTS / 4 < count);
    stage.broker.wait_for_log("no memory is left to hold back");
    until("a written batch", || offset_in(&stage.modest.ask(&produce_to(1, 1)).unwrap()));
    for mut client in heavy {
        receive(&mut client.encrypted()).unwrap();
    }
    stage.finish();
}

#[test]
fn slow_consumers_leave_little_in_their_sockets() {
    let (mut stage, mut heavy) = Stage::start(1);
    while stage.serve_modest() < 5 {}
    for consumer in &mut heavy {
        consumer.encrypted().write_all(&with_length(&fetch(0..1, 50 << 20))).unwrap();
    }
    stage.wait_for("waiting_requests", "stalled", |count| CLIENTS / 4 < count);
    stage.serve_modest();
    let port = format!(":{:04X}", heavy[0].socket.peer_addr().unwrap().port());
    let table = std::fs::read_to_string("/proc/net/tcp").unwrap();
    let rows = table.lines().map(|line| Vec::from_iter(line.split_whitespace())).filter(|row| row[1].ends_with(&port));
    let queued: u64 = rows.map(|row| u64::from_str_radix(&row[4][..8], 16).unwrap()).sum();
    println!("{} MiB wait in the sockets", queued >> 20);
    assert!((1..LIMIT_MEBIBYTES << 19).contains(&queued));
    drop(heavy);
    stage.finish();
}

#[test]
fn long_polls_of_many_partitions_wait_for_each_other() {
    let (mut stage, mut heavy) = Stage::start(600);
    for consumer in &mut heavy {
        consumer.encrypted().write_all(&with_length(&fetch(1..600, 1 << 20))).unwrap();
    }
    stage.wait_for("waiting_requests", "responses", |count| CLIENTS / 2 < count);
    stage.serve_modest();
    drop(heavy);
    stage.finish();
}

#[test]
fn a_user_with_too_many_connections_leaves_room_for_other_users_and_for_nodes() {
    let (stage, mut heavy) = Stage::start(1);
    let connect = |user, client_id| {
        let mut connection = stage.broker.log_in(user);
        connection.ask(&Exchange::new(client_id).introduce().unwrap().0[4..]).ok().map(|_| connection)
    };
    heavy.extend(std::iter::from_fn(|| connect("mallory", "application")).take(1000));
    assert!((200..300).contains(&heavy.len()), "{} connections", heavy.len());
    stage.broker.wait_for_log("as many connections as the memory limit allows");
    assert!(connect("alice", "application").is_some() && connect("mallory", "ottla-2").is_some());
    stage.wait_for("refusals_total", "connections", |count| count == 1);
    drop(heavy);
    stage.finish();
}
