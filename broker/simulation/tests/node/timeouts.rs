//! A request's timeout does not count against the broker's own work.

use ottla_simulation::SimulatedDisk;
use ottla_waiting::{Disk, Work};
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{
    CreateTopicsRequest, CreateTopicsResponse, DeleteRecordsRequest, DeleteRecordsResponse, ErrorCode, Message,
    ProduceRequest, Records,
};

use crate::world::{Coming, World, batch, produced, read};

/// Sends a request while every disk takes 300 ms for its work.
fn send_slowly<'a>(world: &World, request: &impl Message<'a>, version: i16) -> Coming {
    for (disk, work) in [Disk(0), Disk(1)].into_iter().flat_map(|disk| Work::ALL.map(|work| (disk, work))) {
        world.runtime.hang(disk, work, disk == Disk(1) || work == Work::Sync);
    }
    let coming = world.send(request, version);
    world.pass(300);
    world.runtime.resume_all();
    world.pass(10);
    coming
}

#[test]
fn requests_with_a_timeout_of_zero_succeed_on_a_single_node() {
    let world = World::open(SimulatedDisk::new(1));
    let topic = CreatableTopic { name: "other".into(), num_partitions: 1, replication_factor: 1, ..Default::default() };
    let create = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 0, validate_only: false };
    let answer = send_slowly(&world, &create, 7).take().unwrap();
    assert_eq!(read::<CreateTopicsResponse<'_>>(&answer, 7).topics.iter().next().unwrap().error_code, 0);

    world.create("flights", &[("flush.messages", "1")]).take().unwrap();
    for (sequence, acks) in [(0, 1), (1, -1)] {
        let (topic_id, batch) =
            (world.apis.node().image().topics.by_text("flights").unwrap().id.0, batch(sequence, b"a"));
        let partition_data = vec![PartitionProduceData { index: 0, records: Some(Records::Bytes(&batch)) }].into();
        let topic_data = vec![TopicProduceData { topic_id, partition_data, ..Default::default() }].into();
        let produce = ProduceRequest { acks, timeout_ms: 0, topic_data, ..Default::default() };
        assert_eq!(produced(&send_slowly(&world, &produce, 13)), ErrorCode::None, "acks {acks}");
    }

    let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset: 1 }].into();
    let topics = vec![DeleteRecordsTopic { name: "flights".into(), partitions }].into();
    let answer = send_slowly(&world, &DeleteRecordsRequest { topics, timeout_ms: 0 }, 2).take().unwrap();
    let topic = read::<DeleteRecordsResponse<'_>>(&answer, 2).topics.iter().next().unwrap();
    let deleted = topic.partitions.iter().next().unwrap();
    assert_eq!((deleted.error_code, deleted.low_watermark), (0, 1));
}
