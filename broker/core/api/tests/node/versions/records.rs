//! The APIs that write, read and delete records, in every version.

use ottla_records::{BatchBuilder, BatchOptions};
use ottla_vocabulary::Timestamp;
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::describe_producers_request::TopicRequest as ProducersTopic;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};

use super::*;

pub(super) fn records(law: &mut Law) {
    produce(law);
    fetch(law);
    offsets_and_producers(law);
}

fn produce(law: &mut Law) {
    let (good, mut bad) = (batch(&["c"], None), batch(&["d"], None));
    bad[20] ^= 1;
    let gap = batch(&["e"], Some((5, 9)));
    let (good, bad, gap): (&[u8], &[u8], &[u8]) = (good.leak(), bad.leak(), gap.leak());
    let batches = [good, bad, gap];
    let options = BatchOptions { is_transactional: true, ..BatchOptions::default() };
    let mut transactional = BatchBuilder::new(options);
    transactional.push(Timestamp::NONE, None, Some(b"e"), &[]);
    let transactional: &[u8] = transactional.finish().unwrap().leak();
    law.holds(is!(ProduceResponse), |law, _| {
        let produce = |place: usize, index: i32, records: &'static [u8], acks: i16| {
            let partition = PartitionProduceData { index, records: Some(Records::Bytes(records)) };
            let topic = TopicProduceData {
                name: NAMES[place].into(),
                topic_id: law.ids[place],
                partition_data: vec![partition].into(),
            };
            ProduceRequest { acks, timeout_ms: 100, topic_data: vec![topic].into(), ..ProduceRequest::default() }
        };
        let mut all: Vec<_> = batches.iter().map(|records| produce(0, 0, records, -1)).collect();
        all.push(ProduceRequest { transactional_id: Some("payments".into()), ..produce(0, 0, transactional, -1) });
        all.extend([produce(0, 9, good, 1), produce(1, 0, good, 1), produce(0, 0, good, 7)]);
        all
    });
}

fn fetch(law: &mut Law) {
    law.holds(is!(FetchResponse), |law, version| {
        let fetch = |place: usize, offset: i64, epoch: i32, isolation: i8, fetched: i32, session: (i32, i32)| {
            let partition = FetchPartition {
                fetch_offset: offset,
                partition_max_bytes: 1 << 20,
                current_leader_epoch: epoch,
                last_fetched_epoch: if 12 <= version { fetched } else { -1 },
                ..FetchPartition::default()
            };
            let topic =
                FetchTopic { topic: NAMES[place].into(), topic_id: law.ids[place], partitions: vec![partition].into() };
            FetchRequest {
                max_wait_ms: 10,
                min_bytes: 1,
                isolation_level: isolation,
                session_id: session.0,
                session_epoch: session.1,
                topics: vec![topic].into(),
                ..FetchRequest::default()
            }
        };
        let none = (0, -1);
        vec![
            fetch(0, 0, -1, 0, -1, none),
            fetch(0, 0, 0, 1, -1, (0, 0)),
            fetch(0, 1 << 40, -1, 0, -1, none),
            fetch(0, 0, 99, 0, -1, none),
            fetch(0, 0, -1, 0, 7, none),
            fetch(1, 0, -1, 0, -1, none),
            fetch(0, 0, -1, 0, -1, (77, 3)),
        ]
    });
}

fn offsets_and_producers(law: &mut Law) {
    law.holds(is!(ListOffsetsResponse), |_, version| {
        let ask = |place: usize, timestamp: i64, current_leader_epoch: i32, isolation: i8| {
            let partition = ListOffsetsPartition { partition_index: 0, current_leader_epoch, timestamp };
            let topic = ListOffsetsTopic { name: NAMES[place].into(), partitions: vec![partition].into() };
            let isolation_level = if 2 <= version { isolation } else { 0 };
            let topics = vec![topic].into();
            ListOffsetsRequest { replica_id: -1, isolation_level, topics, timeout_ms: 9, ..Default::default() }
        };
        let mut all: Vec<_> = (-6..=0).map(|timestamp| ask(0, timestamp, -1, 1)).collect();
        all.extend([ask(0, -1, 99, 0), ask(1, -1, -1, 0)]);
        all
    });
    law.holds(is!(OffsetForLeaderEpochResponse), |_, _| {
        let ask = |place: usize, current_leader_epoch: i32, leader_epoch: i32| {
            let partition = OffsetForLeaderPartition { partition: 0, current_leader_epoch, leader_epoch };
            let topic = OffsetForLeaderTopic { topic: NAMES[place].into(), partitions: vec![partition].into() };
            OffsetForLeaderEpochRequest { replica_id: -1, topics: vec![topic].into() }
        };
        vec![ask(0, -1, 0), ask(0, 9, 0), ask(0, -1, 9), ask(1, -1, 0)]
    });
    law.holds(is!(DescribeProducersResponse), |_, _| {
        let topics = NAMES.map(|name| ProducersTopic { name: name.into(), partition_indexes: vec![0, 9].into() });
        vec![DescribeProducersRequest { topics: topics.to_vec().into() }]
    });
    law.holds(is!(InitProducerIdResponse), |_, _| {
        let ask = |transactional_id: Option<&'static str>| InitProducerIdRequest {
            transactional_id: transactional_id.map(Into::into),
            transaction_timeout_ms: 1000,
            ..InitProducerIdRequest::default()
        };
        vec![ask(None), ask(Some("payments"))]
    });
    law.holds(is!(DeleteRecordsResponse), |_, _| {
        let ask = |place: usize, offset: i64| {
            let partition = DeleteRecordsPartition { partition_index: 0, offset };
            let topic = DeleteRecordsTopic { name: NAMES[place].into(), partitions: vec![partition].into() };
            DeleteRecordsRequest { topics: vec![topic].into(), timeout_ms: 1000 }
        };
        vec![ask(0, 1), ask(0, -1), ask(0, 1 << 40), ask(1, 0)]
    });
}
