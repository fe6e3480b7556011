//! Early clients of a migration, across a release and the deaths of leaders.

use ottla_config::catalogue::{HOLD_KEY, IMPORT_KEY};
use ottla_records::{BatchBuilder, BatchOptions, BatchView, import};
use ottla_replicas::counts::BrokerCount;
use ottla_simulation::cluster::{Client, Cluster, Connection, Death, Layout, Voting};
use ottla_vocabulary::{Offset, ProducerEpoch, ProducerId, Sequence};
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, CreateTopicsRequest, EndTxnRequest, EndTxnResponse,
    ErrorCode, InitProducerIdRequest, InitProducerIdResponse, ListOffsetsRequest, ListOffsetsResponse, ProduceRequest,
    ProduceResponse, Records,
};

use crate::configs::{TOPIC, set};

const ORDERS: &str = "orders";
const OFFSETS: &str = "__consumer_offsets";
const TRANSACTIONS: &str = "__transaction_state";
/// The id of the group and of the transactions.
const ID: &str = "shop";
const GROUP: i8 = 32;

/// Starts three brokers with a held topic and a held group.
fn begin(seed: u64) -> Cluster {
    let mut cluster =
        Cluster::new(Layout { controllers: 1, brokers: 3, is_combined: false, voting: Voting::Named }, seed);
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..4).all(|place| cluster.serves(place))).unwrap());
    let topics = [ORDERS, OFFSETS, TRANSACTIONS].into_iter().map(|name| {
        let assignments =
            vec![CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![2, 3, 4].into() }].into();
        CreatableTopic {
            name: name.into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments,
            ..Default::default()
        }
    });
    let create = CreateTopicsRequest { topics: topics.collect(), timeout_ms: 5000, validate_only: false };
    cluster.ask(1, &create, 7, 6000).unwrap().unwrap();
    for mark in [(TOPIC, ORDERS, IMPORT_KEY, "true"), (TOPIC, ORDERS, HOLD_KEY, "wait"), (GROUP, ID, HOLD_KEY, "wait")]
    {
        assert_eq!(set(&mut cluster, 1, &[mark]), [ErrorCode::None]);
    }
    cluster.pass(1000).unwrap();
    cluster
}

fn release(cluster: &mut Cluster) {
    assert_eq!(
        set(cluster, 1, &[(TOPIC, ORDERS, IMPORT_KEY, "false"), (GROUP, ID, HOLD_KEY, "")]),
        [ErrorCode::None; 2]
    );
    cluster.pass(1000).unwrap();
}

fn leader(cluster: &Cluster, topic: &str) -> usize {
    cluster.routes(&Client::named(ID), 1, topic).unwrap()[&0].place
}

fn kill_leader(cluster: &mut Cluster) {
    let place = leader(cluster, ORDERS);
    cluster.end(place, Death::Kill);
    cluster.pass(12_000).unwrap();
    cluster.start(place);
    assert!(cluster.until(30_000, |cluster| cluster.serves(place)).unwrap());
    cluster.pass(3000).unwrap();
}

fn batch(cluster: &Cluster, value: &str, options: BatchOptions) -> Vec<u8> {
    let mut builder = BatchBuilder::new(options);
    builder.push(cluster.now().wall, None, Some(value.as_bytes()), &[]);
    builder.finish().unwrap()
}

fn of_producer(id: i64, epoch: i16, sequence: i32) -> BatchOptions {
    BatchOptions {
        producer_id: ProducerId(id),
        producer_epoch: ProducerEpoch(epoch),
        base_sequence: Sequence(sequence),
        ..BatchOptions::default()
    }
}

/// Sends batches to the leader on one connection, without waiting.
fn send(cluster: &Cluster, batches: &[Vec<u8>], acks: i16) -> Connection<()> {
    let mut connection = cluster.connect(&Client::named(ID), leader(cluster, ORDERS));
    for batch in batches {
        let partition_data = vec![PartitionProduceData { index: 0, records: Some(Records::Bytes(batch)) }].into();
        let topic_data = vec![TopicProduceData { name: ORDERS.into(), partition_data, ..Default::default() }].into();
        let request = ProduceRequest { transactional_id: Some(ID.into()), acks, timeout_ms: 5000, topic_data };
        connection.send(cluster, (), &request, 12);
    }
    connection
}

/// Waits until all requests have ended, and returns the codes of those with a response.
fn drain(cluster: &mut Cluster, connection: &mut Connection<()>) -> Vec<ErrorCode> {
    let mut codes = Vec::new();
    for _ in 0..300 {
        cluster.pass(100).unwrap();
        if let Some(((), Some(bytes))) = connection.receive(cluster).unwrap() {
            let response: ProduceResponse<'_> = cluster.read(&bytes, 12).unwrap();
            let topic = response.responses.iter().next().unwrap();
            codes.extend(topic.partition_responses.iter().map(|one| ErrorCode::from_code(one.error_code)));
        }
        if connection.oldest().is_none() {
            return codes;
        }
    }
    panic!("a produce does not end");
}

fn produce(cluster: &mut Cluster, batches: &[Vec<u8>]) -> Vec<ErrorCode> {
    let mut connection = send(cluster, batches, -1);
    drain(cluster, &mut connection)
}

/// Imports the topic's first record, which fails if anything has taken its offset.
fn import_first(cluster: &mut Cluster) {
    let bytes = batch(cluster, "old", BatchOptions::default());
    let view = BatchView::parse(&bytes).unwrap();
    assert_eq!(
        produce(cluster, &[import::encode(view.header(), view.records_bytes(), Offset::ZERO)]),
        [ErrorCode::None]
    );
}

fn stored(cluster: &Cluster) -> Vec<String> {
    let records = cluster.stored(leader(cluster, ORDERS), "orders-0");
    records.iter().map(|record| String::from_utf8_lossy(&record.value).into_owned()).collect()
}

fn join(cluster: &mut Cluster) -> ErrorCode {
    let request = ConsumerGroupHeartbeatRequest {
        group_id: ID.into(),
        member_id: "m".into(),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(vec![ORDERS.into()].into()),
        topic_partitions: Some(Vec::new().into()),
        ..Default::default()
    };
    let place = leader(cluster, OFFSETS);
    let bytes = cluster.ask(place, &request, 1, 5000).unwrap().unwrap();
    ErrorCode::from_code(cluster.read::<ConsumerGroupHeartbeatResponse<'_>>(&bytes, 1).unwrap().error_code)
}

/// Ends a transaction, and returns the producer's next epoch.
fn end(cluster: &mut Cluster, producer_id: i64, producer_epoch: i16, committed: bool) -> i16 {
    let request = EndTxnRequest { transactional_id: ID.into(), producer_id, producer_epoch, committed };
    let place = leader(cluster, TRANSACTIONS);
    let bytes = cluster.ask(place, &request, 5, 5000).unwrap().unwrap();
    let EndTxnResponse { error_code, producer_epoch, .. } = cluster.read(&bytes, 5).unwrap();
    assert_eq!(error_code, 0);
    cluster.pass(1000).unwrap();
    producer_epoch
}

#[test]
fn pipelined_batches_and_a_member_wait_whenever_the_leader_dies() {
    for death in 0..3 {
        let mut cluster = begin(death);
        let kill_at = |cluster: &mut Cluster, step| {
            if step == death {
                kill_leader(cluster);
            }
        };
        let batches = [0, 1, 2].map(|sequence| batch(&cluster, &sequence.to_string(), of_producer(7, 0, sequence)));
        assert_eq!(produce(&mut cluster, &batches), [ErrorCode::NotEnoughReplicas; 3]);
        kill_at(&mut cluster, 0);
        assert_eq!(join(&mut cluster), ErrorCode::CoordinatorLoadInProgress);
        import_first(&mut cluster);
        assert_eq!(produce(&mut cluster, &batches[..1]), [ErrorCode::NotEnoughReplicas]);
        release(&mut cluster);
        kill_at(&mut cluster, 1);
        assert!(!produce(&mut cluster, &batches[1..]).contains(&ErrorCode::None));
        assert_eq!(produce(&mut cluster, &batches[..2]), [ErrorCode::None; 2]);
        kill_at(&mut cluster, 2);
        assert_eq!(produce(&mut cluster, &batches), [ErrorCode::None; 3]);
        assert_eq!(stored(&cluster), ["old", "0", "1", "2"]);
        assert_eq!(join(&mut cluster), ErrorCode::None);
    }
}

#[test]
fn a_transaction_that_aborts_while_held_takes_no_offset_and_the_next_commits() {
    let mut cluster = begin(7);
    let init = InitProducerIdRequest {
        transactional_id: Some(ID.into()),
        transaction_timeout_ms: 600_000,
        ..Default::default()
    };
    let place = leader(&cluster, TRANSACTIONS);
    let bytes = cluster.ask(place, &init, 5, 5000).unwrap().unwrap();
    let InitProducerIdResponse { producer_id, producer_epoch, .. } = cluster.read(&bytes, 5).unwrap();
    let write = |cluster: &mut Cluster, epoch| {
        let bytes =
            batch(cluster, "new", BatchOptions { is_transactional: true, ..of_producer(producer_id, epoch, 0) });
        produce(cluster, &[bytes])
    };
    assert_eq!(write(&mut cluster, producer_epoch), [ErrorCode::NotEnoughReplicas]);
    let epoch = end(&mut cluster, producer_id, producer_epoch, false);
    assert_eq!(write(&mut cluster, epoch), [ErrorCode::NotEnoughReplicas]);
    kill_leader(&mut cluster);
    import_first(&mut cluster);
    release(&mut cluster);
    assert_eq!(write(&mut cluster, epoch), [ErrorCode::None]);
    end(&mut cluster, producer_id, epoch, true);
    let records = stored(&cluster);
    assert_eq!(records[..2], ["old", "new"]);
    assert_eq!(records.len(), 3, "only the commit has a marker");
}

#[test]
fn batches_without_acks_keep_their_order() {
    let mut cluster = begin(7);
    kill_leader(&mut cluster);
    let batches = ["a", "b", "c"].map(|value| batch(&cluster, value, BatchOptions::default()));
    let mut connection = send(&cluster, &batches, 0);
    import_first(&mut cluster);
    assert!(connection.receive(&cluster).unwrap().is_none());
    release(&mut cluster);
    drain(&mut cluster, &mut connection);
    assert!(!connection.is_closed());
    assert_eq!(stored(&cluster), ["old", "a", "b", "c"]);
}

#[test]
fn a_deposed_leader_counts_its_parked_batch() {
    let mut cluster = begin(7);
    let place = leader(&cluster, ORDERS);
    let mut connection = send(&cluster, &[batch(&cluster, "a", BatchOptions::default())], 0);
    cluster.freeze(place, true);
    cluster.pass(20_000).unwrap();
    cluster.freeze(place, false);
    let has_counted =
        |cluster: &Cluster| cluster.node(place).unwrap().replicas.counts.get(BrokerCount::DroppedHeldBatches) == 1;
    assert!(cluster.until(30_000, has_counted).unwrap());
    drain(&mut cluster, &mut connection);
    assert!(connection.is_closed());
}

#[test]
fn the_debugging_replica_sees_unreplicated_records_unless_they_are_imported() {
    for (imports, expected) in [(true, [0, 0]), (false, [0, 1])] {
        let mut cluster = begin(7);
        let mut bytes = batch(&cluster, "a", BatchOptions::default());
        if imports {
            let view = BatchView::parse(&bytes).unwrap();
            bytes = import::encode(view.header(), view.records_bytes(), Offset::ZERO);
        } else {
            release(&mut cluster);
        }
        let place = leader(&cluster, ORDERS);
        cluster.freeze(if place == 2 { 3 } else { 2 }, true);
        let _connection = send(&cluster, &[bytes], -1);
        cluster.pass(500).unwrap();
        let ends = [-1, -2].map(|replica_id| {
            let partitions = vec![ListOffsetsPartition { timestamp: -1, ..Default::default() }].into();
            let topics = vec![ListOffsetsTopic { name: ORDERS.into(), partitions }].into();
            let request = ListOffsetsRequest { replica_id, topics, ..Default::default() };
            let bytes = cluster.ask(place, &request, 7, 1000).unwrap().unwrap();
            let response: ListOffsetsResponse<'_> = cluster.read(&bytes, 7).unwrap();
            let topic = response.topics.iter().next().unwrap();
            topic.partitions.iter().next().unwrap().offset
        });
        assert_eq!(ends, expected);
    }
}
