//! The timestamps that ListOffsets accepts.

use ottla_vocabulary::Timestamp;
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::{ErrorCode, ListOffsetsRequest, ListOffsetsResponse};

use crate::world::{World, batch_at, read};

fn list(world: &mut World, version: i16, timestamp: i64) -> (ErrorCode, i64) {
    let partitions = vec![ListOffsetsPartition { timestamp, ..Default::default() }].into();
    let topics = vec![ListOffsetsTopic { name: "flights".into(), partitions }].into();
    let bytes = world.ask(&ListOffsetsRequest { replica_id: -1, topics, ..Default::default() }, version);
    let topic = read::<ListOffsetsResponse<'_>>(&bytes, version).topics.iter().next().unwrap();
    let partition = topic.partitions.iter().next().unwrap();
    (ErrorCode::from_code(partition.error_code), partition.offset)
}

#[test]
fn special_timestamps_come_with_their_versions() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut World::new(folder.path(), "");
    assert_eq!(world.create("flights", 1), 0);
    let start = world.now.wall.0 - 100;
    for (offset, millis) in (0..).zip([0, 5, 9, 7]) {
        let batch = batch_at(&["flight"], None, Timestamp(start + millis));
        assert_eq!(world.produce("flights", &batch, -1), Some((ErrorCode::None, offset)));
    }
    assert_eq!(list(world, 1, -1), (ErrorCode::None, 4));
    assert_eq!(list(world, 6, -3), (ErrorCode::UnsupportedVersion, -1));
    assert_eq!(list(world, 7, -3), (ErrorCode::None, 2));
    assert_eq!(list(world, 11, -6), (ErrorCode::None, -1), "nothing waits for an upload");
    assert_eq!(list(world, 11, -7), (ErrorCode::UnsupportedVersion, -1));
    assert_eq!(list(world, 1, start + 5), (ErrorCode::None, 1));
}
