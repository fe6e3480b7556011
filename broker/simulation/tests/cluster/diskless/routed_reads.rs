//! A stand-in answers consumers and administrators as the leader would, or says that it is not the leader.

use ottla_records::BatchOptions;
use ottla_simulation::cluster::Client;
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::describe_producers_request::TopicRequest;
use ottla_wire::fetch_request::FetchPartition;
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use ottla_wire::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use ottla_wire::{
    DeleteRecordsRequest, DeleteRecordsResponse, DescribeProducersRequest, DescribeProducersResponse, ErrorCode,
    FetchRequest, ListOffsetsRequest, ListOffsetsResponse, Message, OffsetForLeaderEpochRequest,
    OffsetForLeaderEpochResponse, ProduceRequest, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};

use super::APART;
use super::calls::{LEADER, OK, STAND_IN, batch, batch_with, fetched, from, idempotent, near, offsets, produce};
use super::zones::{ANY_PARCEL, Zones};

const NOT_LEADER: ErrorCode = ErrorCode::NotLeaderOrFollower;
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

/// Starts brokers whose partitions have three, two and one records.
fn filled() -> Zones {
    let properties = format!("{ANY_PARCEL}\ntransaction.partition.verification.enable=false");
    let (mut zones, batch) = (Zones::start(APART, 3, &properties), batch("x"));
    let request = produce(-1, &[0, 0, 0, 1, 1, 2].map(|index| ("diskless", index, &batch[..])));
    assert!(offsets(&zones.call(&near(), STAND_IN, &request, 12)).iter().all(|(code, _)| *code == OK));
    zones.cluster.pass(30).unwrap(); // far less than a follower's fetch waits
    zones
}

/// Lists an offset of each partition at the stand-in.
fn list(
    zones: &mut Zones,
    client: &Client,
    (timestamp, isolation_level): (i64, i8),
    version: i16,
) -> Vec<(ErrorCode, i64)> {
    let partitions =
        (0..3).map(|partition_index| ListOffsetsPartition { partition_index, timestamp, ..Default::default() });
    let topics = vec![ListOffsetsTopic { name: "diskless".into(), partitions: partitions.collect() }].into();
    let request = ListOffsetsRequest { replica_id: -1, isolation_level, topics, ..Default::default() };
    let response: ListOffsetsResponse<'_> = zones.call(client, STAND_IN, &request, version);
    response
        .topics
        .iter()
        .next()
        .unwrap()
        .partitions
        .iter()
        .map(|one| (ErrorCode::from_code(one.error_code), one.offset))
        .collect()
}

#[test]
fn a_stand_in_serves_new_records_at_once_at_every_version() {
    let mut zones = filled();
    for version in 4..=FetchRequest::VERSION_MAX {
        assert_eq!(fetched(&zones.fetch(&near(), STAND_IN, from(1), version)), (OK, vec![1, 2]), "version {version}");
        assert_eq!(fetched(&zones.fetch(&near(), STAND_IN, from(9), version)).0, ErrorCode::OffsetOutOfRange);
    }
    assert_eq!(fetched(&zones.fetch(&Client::named("far"), STAND_IN, from(1), 10)).0, NOT_LEADER);
    let diverged =
        zones.fetch(&near(), STAND_IN, FetchPartition { last_fetched_epoch: 0, ..from(9) }, 12).diverging_epoch;
    assert_eq!((diverged.epoch, diverged.end_offset), (0, 3));
    zones.set("diskless.enable", "false");
    assert_eq!(fetched(&zones.fetch(&near(), STAND_IN, from(1), 12)).0, NOT_LEADER);
}

#[test]
fn a_stand_in_that_lags_does_not_call_an_offset_out_of_range() {
    let (mut zones, far) = (filled(), Client::named("far"));
    zones.cluster.send(LEADER, &produce(0, &[("diskless", 0, &batch("y"))]), 12);
    zones.cluster.pass(10).unwrap(); // the followers get it after a window
    for last_fetched_epoch in [-1, 0] {
        let data = zones.fetch(&near(), STAND_IN, FetchPartition { last_fetched_epoch, ..from(4) }, 12);
        assert_eq!((fetched(&data), data.diverging_epoch.epoch), ((OK, vec![]), -1));
    }
    assert_eq!(fetched(&zones.fetch(&far, STAND_IN, from(4), 12)).0, ErrorCode::OffsetOutOfRange, "as a follower");
}

#[test]
fn a_stand_in_refers_offsets_epochs_and_deletions_to_the_leaders() {
    let mut zones = filled();
    for version in 1..=ListOffsetsRequest::VERSION_MAX {
        assert_eq!(list(&mut zones, &near(), (LATEST, 0), version), [(OK, 3), (OK, 2), (OK, 1)]);
        assert_eq!(list(&mut zones, &near(), (1, 0), version), [(OK, 0); 3]);
    }
    assert_eq!(list(&mut zones, &Client::named("far"), (LATEST, 0), 7), [(NOT_LEADER, -1), (OK, 2), (NOT_LEADER, -1)]);

    let partitions =
        (0..3).map(|partition| OffsetForLeaderPartition { partition, current_leader_epoch: 0, leader_epoch: 0 });
    let topics = vec![OffsetForLeaderTopic { topic: "diskless".into(), partitions: partitions.collect() }].into();
    let response: OffsetForLeaderEpochResponse<'_> =
        zones.call(&near(), STAND_IN, &OffsetForLeaderEpochRequest { replica_id: -1, topics }, 4);
    let ends = response.topics.iter().next().unwrap().partitions;
    assert_eq!(Vec::from_iter(ends.iter().map(|one| (one.error_code, one.end_offset))), [(0, 3), (0, 2), (0, 1)]);

    let partitions = (0..3).map(|partition_index| DeleteRecordsPartition { partition_index, offset: 2 }).collect();
    let topics = vec![DeleteRecordsTopic { name: "diskless".into(), partitions }].into();
    let response: DeleteRecordsResponse<'_> =
        zones.call(&near(), STAND_IN, &DeleteRecordsRequest { topics, timeout_ms: 5000 }, 2);
    let starts = response.topics.iter().next().unwrap().partitions;
    let starts = Vec::from_iter(starts.iter().map(|one| (ErrorCode::from_code(one.error_code), one.low_watermark)));
    assert_eq!(starts, [(OK, 2), (OK, 2), (ErrorCode::OffsetOutOfRange, -1)]);
    assert_eq!(list(&mut zones, &near(), (EARLIEST, 0), 7), [(OK, 2), (OK, 2), (OK, 0)]);
    assert_eq!(fetched(&zones.fetch(&near(), STAND_IN, from(1), 12)).0, ErrorCode::OffsetOutOfRange);
}

#[test]
fn an_administrator_finds_and_aborts_a_hanging_transaction_at_a_stand_in() {
    let (mut zones, batch) = (filled(), batch_with(BatchOptions { is_transactional: true, ..idempotent(7, 0) }, "y"));
    let request =
        ProduceRequest { transactional_id: Some("hanging".into()), ..produce(-1, &[("diskless", 0, &batch)]) };
    assert_eq!(offsets(&zones.call(&near(), STAND_IN, &request, 11)), [(OK, 3)]);
    assert_eq!([0, 1].map(|isolation| list(&mut zones, &near(), (LATEST, isolation), 7)[0]), [(OK, 4), (OK, 3)]);
    assert_eq!(fetched(&zones.fetch(&near(), STAND_IN, from(2), 12)), (OK, vec![2]));

    let topics = vec![TopicRequest { name: "diskless".into(), partition_indexes: vec![0].into() }].into();
    let response: DescribeProducersResponse<'_> =
        zones.call(&near(), STAND_IN, &DescribeProducersRequest { topics }, 0);
    let active = response.topics.iter().next().unwrap().partitions.iter().next().unwrap().active_producers;
    assert_eq!(Vec::from_iter(active.iter().map(|one| (one.producer_id, one.current_txn_start_offset))), [(7, 3)]);

    let topics = vec![WritableTxnMarkerTopic { name: "diskless".into(), partition_indexes: vec![0].into() }].into();
    let markers = vec![WritableTxnMarker { producer_id: 7, topics, ..Default::default() }].into();
    let response: WriteTxnMarkersResponse<'_> = zones.call(&near(), STAND_IN, &WriteTxnMarkersRequest { markers }, 1);
    let topic = response.markers.iter().next().unwrap().topics.iter().next().unwrap();
    assert_eq!(topic.partitions.iter().next().unwrap().error_code, 0);
    zones.cluster.pass(30).unwrap();
    let data = zones.fetch(&near(), STAND_IN, from(2), 12);
    let aborted =
        Vec::from_iter(data.aborted_transactions.iter().flatten().map(|one| (one.producer_id, one.first_offset)));
    assert_eq!((data.last_stable_offset, aborted), (5, vec![(7, 3)]));
}

#[test]
fn a_stand_in_that_is_cut_off_sends_its_clients_to_the_leader_until_it_is_back() {
    let mut zones = filled();
    let cut = |zones: &mut Zones, is_cut| {
        // Without the controller, it does not learn that it has left the ISR.
        [0, LEADER].into_iter().for_each(|other| zones.cluster.cut(STAND_IN, other, is_cut));
    };
    cut(&mut zones, true);
    assert_eq!(offsets(&zones.relay(&batch("lost"))), [(ErrorCode::RequestTimedOut, -1)]);
    assert_eq!(zones.named(&near(), STAND_IN, "diskless")[0], LEADER);
    assert_eq!(offsets(&zones.call(&near(), LEADER, &produce(-1, &[("diskless", 0, &batch("y"))]), 12)), [(OK, 3)]);
    for offset in [3, 4] {
        assert_eq!(fetched(&zones.fetch(&near(), STAND_IN, from(offset), 12)).0, NOT_LEADER);
    }
    assert_eq!(list(&mut zones, &near(), (LATEST, 0), 7)[0].0, NOT_LEADER);
    cut(&mut zones, false);
    zones.settle();
    assert_eq!(zones.named(&near(), STAND_IN, "diskless")[0], STAND_IN);
    assert_eq!(offsets(&zones.relay(&batch("z"))), [(OK, 4)]);
    assert_eq!(zones.values(0), "xxxyz");
}
