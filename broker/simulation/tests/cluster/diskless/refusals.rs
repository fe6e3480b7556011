//! Every reason for a refusal, on every way that a batch can take into its partition.

use ottla_records::{BatchBuilder, BatchOptions, BatchView, Codec, Compression, import};
use ottla_replicas::admission::{REASONS, Reason};
use ottla_simulation::cluster::{Client, Death};
use ottla_vocabulary::{Offset, Principal, ProducerEpoch, Timestamp};
use ottla_wire::{ErrorCode, FindCoordinatorRequest, InitProducerIdRequest, InitProducerIdResponse, ProduceRequest};

use super::APART;
use super::calls::{LEADER, STAND_IN, batch, batch_with, idempotent, near, produce, results};
use super::zones::{BROKERS, Zones};
use crate::configs::{TOPIC, set};

/// A client, and the cluster that it produces to.
struct Way {
    zones: Zones,
    client: Client,
    place: usize,
    topic: &'static str,
    acks: i16,
    version: i16,
    transactional_id: Option<&'static str>,
}

/// The error of a request's last batch if there is a response, and the refusals that all brokers have counted for it.
type Outcome = (Option<ErrorCode>, Vec<Reason>);

impl Way {
    fn set(&mut self, key: &str, value: &str) -> &mut Way {
        assert_eq!(set(&mut self.zones.cluster, 1, &[(TOPIC, self.topic, key, value)]), [ErrorCode::None], "{key}");
        self.zones.cluster.pass(600).unwrap();
        self
    }

    fn send(&mut self, batch: &[u8]) -> Outcome {
        self.send_all(&[(self.topic, 0, batch)])
    }

    fn send_all(&mut self, batches: &[(&str, i32, &[u8])]) -> Outcome {
        let transactional_id = self.transactional_id.map(Into::into);
        let request = ProduceRequest { transactional_id, timeout_ms: 1000, ..produce(self.acks, batches) };
        let before = self.counts();
        let cluster = &mut self.zones.cluster;
        let mut connection = cluster.connect(&self.client, self.place);
        connection.send(cluster, (), &request, self.version);
        let response = loop {
            match connection.receive(cluster).unwrap() {
                Some(((), response)) => break response,
                None => cluster.pass(5).unwrap(),
            }
        };
        let last = |bytes: Vec<u8>| results(&cluster.read(&bytes, self.version).unwrap()).pop().unwrap().error_code;
        let code = response.map(last).map(ErrorCode::from_code);
        let counts = REASONS.iter().zip(before).zip(self.counts());
        (code, counts.flat_map(|((row, before), after)| (before..after).map(|_| row.0)).collect())
    }

    fn counts(&self) -> Vec<u64> {
        let nodes = || BROKERS.iter().filter_map(|place| self.zones.cluster.node(*place));
        REASONS.iter().map(|row| nodes().map(|node| node.replicas.admission.refusals(row.0)).sum()).collect()
    }

    fn hang_leader(&mut self) -> &mut Way {
        [0, 1].into_iter().for_each(|directory| self.zones.cluster.hang_directory(LEADER, directory, true));
        self
    }

    /// Returns a transactional batch of a producer that has begun no transaction.
    fn outside_transaction(&mut self) -> Vec<u8> {
        let cluster = &mut self.zones.cluster;
        cluster
            .ask(1, &FindCoordinatorRequest { key: "t".into(), key_type: 1, ..Default::default() }, 3, 5000)
            .unwrap();
        cluster.pass(2000).unwrap();
        let request = InitProducerIdRequest {
            transactional_id: Some("t".into()),
            transaction_timeout_ms: 60_000,
            ..Default::default()
        };
        let answers = BROKERS.map(|place| self.zones.call::<InitProducerIdResponse>(&near(), place, &request, 4));
        let producer = answers.iter().find(|answer| answer.error_code == 0).unwrap().producer_id;
        self.transactional_id = Some("t");
        transactional(producer)
    }
}

fn transactional(producer: i64) -> Vec<u8> {
    batch_with(BatchOptions { is_transactional: true, ..idempotent(producer, 0) }, "a")
}

fn zstd() -> BatchOptions {
    BatchOptions { compression: Compression::new(Codec::Zstd), ..BatchOptions::default() }
}

/// Returns the settings that brokers need for a reason.
fn properties(reason: Reason) -> &'static str {
    match reason {
        Reason::TopicDenied => {
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS"
        }
        Reason::OutOfSpace => {
            "ottla.shared.quotas.enable=true\nclient.quota.callback.static.storage.check-interval=1\n\
             client.quota.callback.static.storage.per.volume.limit.min.available.ratio=0.1"
        }
        Reason::BacklogFull | Reason::ProducerMemory => "ottla.memory.limit.bytes=33554432",
        _ => "transaction.state.log.num.partitions=1",
    }
}

/// Sends a batch that is refused for a reason. Returns `None` if that reason does not apply to the way.
// A table of cases.
fn provoke(way: &mut Way, reason: Reason) -> Option<Outcome> {
    let (plain, large) = (batch("a"), batch(&"x".repeat(200_000)));
    let of_producer = |epoch, sequence| {
        batch_with(BatchOptions { producer_epoch: ProducerEpoch(epoch), ..idempotent(7, sequence) }, "a")
    };
    Some(match reason {
        // These producers would not retry, so their batches wait or are appended.
        Reason::TooFewInSync | Reason::TimedOut | Reason::BacklogFull | Reason::Held | Reason::MayOvertake
            if way.acks == 0 =>
        {
            return None;
        }
        // A topic that imports has no stand-ins.
        Reason::Held | Reason::Importing if way.place == STAND_IN => return None,
        Reason::TopicDenied => {
            way.client.principal = Principal::new("User", "stranger");
            way.send(&plain)
        }
        Reason::TransactionDenied => way.send(&transactional(7)),
        Reason::InvalidAcks => {
            way.acks = 2;
            way.send(&plain)
        }
        Reason::UnknownPartition => way.send_all(&[(way.topic, 9, &plain)]),
        Reason::UnknownTopicId => {
            way.version = 13;
            way.send(&plain)
        }
        Reason::InternalTopic => {
            way.outside_transaction();
            way.send_all(&[("__transaction_state", 0, &plain)])
        }
        Reason::NotLeader => {
            way.place = 3;
            way.client = Client::named("far");
            way.send(&plain)
        }
        Reason::TooFewInSync => {
            way.set("min.insync.replicas", "3").zones.cluster.end(3, Death::Kill);
            way.zones.cluster.pass(15_000).unwrap();
            way.send(&plain)
        }
        Reason::StorageError => {
            way.zones.cluster.disk(LEADER).set_capacity(Some(0));
            way.send(&large)
        }
        Reason::OutOfSpace => {
            way.zones.cluster.end(3, Death::Kill);
            way.zones.cluster.set_used_percents(3, [95, 95]);
            way.zones.settle();
            way.zones.cluster.pass(3000).unwrap();
            way.send(&plain)
        }
        Reason::TimedOut => way.hang_leader().send(&plain),
        Reason::BacklogFull => {
            let request = produce(1, &[(way.topic, 0, &large)]);
            let cluster = &mut way.hang_leader().zones.cluster;
            let mut waiting = [(); 10].map(|()| cluster.connect(&Client::named("far"), LEADER));
            waiting.iter_mut().for_each(|connection| connection.send(cluster, (), &request, 12));
            cluster.pass(1500).unwrap();
            way.send(&large)
        }
        Reason::Held => way.set("ottla.import", "true").set("ottla.hold", "wait").send(&plain),
        Reason::Importing => way.set("ottla.import", "true").send(&plain),
        Reason::NotImporting => {
            let view = BatchView::parse(&plain).unwrap();
            way.send(&import::encode(view.header(), view.records_bytes(), Offset::ZERO))
        }
        Reason::Corrupt => way.send(&[&plain[..plain.len() - 2], b"b\0"].concat()),
        Reason::InvalidRecord => way.set("cleanup.policy", "compact").send(&plain),
        Reason::InvalidTimestamp => {
            let mut builder = BatchBuilder::new(BatchOptions::default());
            builder.push(Timestamp(i64::MAX / 2), None, None, &[]);
            way.send(&builder.finish().unwrap())
        }
        Reason::UnsupportedCodec => {
            way.version = 6;
            way.send(&batch_with(zstd(), "a"))
        }
        Reason::TooLarge => way.set("max.message.bytes", "1000").send(&large),
        Reason::LargerThanSegment => {
            way.set("max.message.bytes", "2000000").set("segment.bytes", "1048576").send(&batch(&"x".repeat(1 << 20)))
        }
        Reason::RequestExpanded => {
            let mut builder = BatchBuilder::new(zstd());
            for _ in 0..32 {
                builder.push(Timestamp(0), None, Some(&vec![0; 1 << 20]), &[]);
            }
            way.send_all(&[(way.topic, 0, &builder.finish().unwrap()[..]); 10])
        }
        Reason::InvalidSchema => way.set("confluent.value.schema.validation", "true").send(&plain),
        Reason::SchemasUnreadable => way.set("confluent.value.schema.validation", "true").send(&batch("\0\0\0\0\x01a")),
        Reason::ProducerMemory => {
            let firsts = Vec::from_iter((100..2100).map(|producer| batch_with(idempotent(producer, 0), "a")));
            way.send_all(&Vec::from_iter(firsts.iter().map(|first| (way.topic, 0, &first[..]))));
            way.send(&of_producer(0, 0))
        }
        Reason::OutOfOrder => [0, 5, 5].map(|sequence| way.send(&of_producer(0, sequence)))[2].clone(),
        Reason::MayOvertake => {
            way.client = near();
            way.send(&of_producer(0, 1))
        }
        Reason::Fenced => [1, 0].map(|epoch| way.send(&of_producer(epoch, 0)))[1].clone(),
        Reason::NotInTransaction => {
            way.version = 10;
            let outside = way.outside_transaction();
            way.send(&outside)
        }
        Reason::Unverified => {
            way.transactional_id = Some("t");
            way.send(&transactional(7))
        }
        Reason::Other => {
            way.transactional_id = Some("t");
            let [first, second] = [7, 8].map(transactional);
            let (code, mut reasons) = way.send_all(&[(way.topic, 0, &first), (way.topic, 0, &second)]);
            assert_eq!(reasons.pop(), Some(Reason::Other), "both batches are refused");
            (code, reasons)
        }
    })
}

fn check_all_reasons(client: &Client, place: usize, topic: &'static str, acks: i16) {
    let mut wrong = Vec::new();
    for &(reason, label, code, _) in REASONS {
        let (zones, client) = (Zones::start(APART, 1, properties(reason)), client.clone());
        let mut way = Way { zones, client, place, topic, acks, version: 12, transactional_id: None };
        let Some(outcome) = provoke(&mut way, reason) else { continue };
        let code = if reason == Reason::Other { ErrorCode::InvalidProducerIdMapping } else { code };
        if outcome != ((way.acks != 0).then_some(code), vec![reason]) {
            wrong.push(format!("{label}: {outcome:?}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn every_refusal_by_a_leader_has_its_code_and_is_counted_once() {
    check_all_reasons(&Client::named("far"), LEADER, "ordinary", -1);
}

#[test]
fn every_refusal_of_a_batch_without_acks_is_counted_once() {
    check_all_reasons(&Client::named("far"), LEADER, "ordinary", 0);
}

#[test]
fn every_refusal_of_a_batch_that_its_leader_has_queued_has_its_code_and_is_counted_once() {
    check_all_reasons(&Client::named("far"), LEADER, "diskless", -1);
}

#[test]
fn every_refusal_through_a_stand_in_has_its_code_and_is_counted_once() {
    check_all_reasons(&near(), STAND_IN, "diskless", -1);
}
