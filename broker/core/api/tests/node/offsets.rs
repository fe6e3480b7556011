//! When committed offsets are deleted, and when they are kept.

use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use ottla_vocabulary::{Offset, PartitionIndex, Timestamp, TopicId};
use ottla_waiting::{Disk, Work};
use ottla_wire::create_partitions_request::CreatePartitionsTopic;
use ottla_wire::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_wire::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use ottla_wire::offset_fetch_request::OffsetFetchRequestTopic;
use ottla_wire::{
    CreatePartitionsRequest, CreatePartitionsResponse, DeleteGroupsRequest, DeleteGroupsResponse, DeleteTopicsRequest,
    ErrorCode, OffsetCommitRequest, OffsetCommitResponse, OffsetDeleteRequest, OffsetDeleteResponse,
    OffsetFetchRequest, OffsetFetchResponse,
};

use crate::world::{World, at, read};

/// Returns a node with a group coordinator and the topic `flights`.
fn world(folder: &Path, partitions: i32, more: &str) -> World {
    let mut world = World::new(folder, more);
    assert_eq!((world.create("__consumer_offsets", 1), world.create("flights", partitions)), (0, 0));
    world
}

/// Commits the offset 5 for a partition of `flights`.
fn commit(world: &mut World, group: &str, partition_index: i32) {
    commit_as(world, &request(group, partition_index), 9);
}

fn request(group: &str, partition_index: i32) -> OffsetCommitRequest<'static> {
    let partition = OffsetCommitRequestPartition { partition_index, committed_offset: 5, ..Default::default() };
    let topic =
        OffsetCommitRequestTopic { name: "flights".into(), partitions: vec![partition].into(), ..Default::default() };
    OffsetCommitRequest {
        group_id: group.to_owned().into(),
        generation_id_or_member_epoch: -1,
        topics: vec![topic].into(),
        ..Default::default()
    }
}

fn commit_as(world: &mut World, request: &OffsetCommitRequest<'static>, version: i16) {
    let bytes = world.ask(request, version);
    let topic = read::<OffsetCommitResponse<'_>>(&bytes, version).topics.iter().next().unwrap();
    assert_eq!(topic.partitions.iter().next().unwrap().error_code, 0);
}

/// Returns the committed offsets of one partition of `flights`, or all offsets of the group.
fn committed(world: &mut World, group: &str, partition: Option<i32>) -> Vec<i64> {
    let topic = |index| OffsetFetchRequestTopic { name: "flights".into(), partition_indexes: vec![index].into() };
    let topics = partition.map(|index| vec![topic(index)].into());
    let bytes = world.ask(&OffsetFetchRequest { group_id: group.to_owned().into(), topics, ..Default::default() }, 7);
    let response = read::<OffsetFetchResponse<'_>>(&bytes, 7);
    assert_eq!(response.error_code, 0);
    let mut offsets = Vec::new();
    for topic in &response.topics {
        offsets.extend(topic.partitions.iter().map(|one| one.committed_offset));
    }
    offsets
}

#[test]
fn a_commit_for_more_partitions_than_fit_into_max_message_bytes_is_written() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = world(folder.path(), 40, "message.max.bytes=1000");
    let topics = (0..40).map(|partition| request("g", partition).topics.iter().next().unwrap()).collect();
    commit_as(&mut world, &OffsetCommitRequest { topics, ..request("g", 0) }, 9);
    assert_eq!(committed(&mut world, "g", None), [5; 40]);
}

#[test]
fn a_group_whose_tombstones_exceed_one_batch_can_be_deleted() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = world(folder.path(), 8, "message.max.bytes=100000");
    let group = "g".repeat(30_000);
    (0..8).for_each(|partition| commit(&mut world, &group, partition));
    assert_eq!(committed(&mut world, &group, None), [5; 8]);
    let bytes = world.ask(&DeleteGroupsRequest { groups_names: vec![group.clone().into()].into() }, 2);
    assert_eq!(read::<DeleteGroupsResponse<'_>>(&bytes, 2).results.iter().next().unwrap().error_code, 0);
    assert!(committed(&mut world, &group, None).is_empty());
}

#[test]
fn offsets_whose_tombstones_exceed_one_batch_can_be_deleted() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = world(folder.path(), 8, "message.max.bytes=100000");
    let group = "g".repeat(30_000);
    (0..8).for_each(|partition| commit(&mut world, &group, partition));
    // Seven partitions, each named ten times.
    let partitions = (0..70).map(|mention| OffsetDeleteRequestPartition { partition_index: mention % 7 }).collect();
    let topics = vec![OffsetDeleteRequestTopic { name: "flights".into(), partitions }].into();
    let bytes = world.ask(&OffsetDeleteRequest { group_id: group.clone().into(), topics }, 0);
    assert_eq!(read::<OffsetDeleteResponse<'_>>(&bytes, 0).error_code, 0);
    assert_eq!(committed(&mut world, &group, None), [5]);
    let topic = TopicId(world.topic_id("__consumer_offsets"));
    assert_eq!(world.node.replicas.get(topic, PartitionIndex(0)).unwrap().log_end(), Offset(8 + 7));
}

/// Deletes and creates a topic. The coordinator dies before it has written the tombstones, and the next one never hears of
/// the deletion.
pub(crate) fn recreate_unnoticed(mut world: World, folder: &Path, topic: &'static str) -> World {
    world.runtime.hang(Disk(1), Work::Serve, true);
    let topic_names = vec![topic.into()].into();
    world.ask(&DeleteTopicsRequest { topic_names, timeout_ms: 1000, ..Default::default() }, 5);
    drop(world);
    let mut world = World::new(folder, "");
    assert_eq!(world.create(topic, 1), 0);
    world
}

#[test]
fn the_offsets_of_a_deleted_topic_do_not_apply_to_its_successor() {
    for (version, retention_time_ms) in [(9, -1), (4, 3_600_000)] {
        let folder = tempfile::tempdir().unwrap();
        let mut world = world(folder.path(), 1, "");
        commit_as(&mut world, &OffsetCommitRequest { retention_time_ms, ..request("readers", 0) }, version);
        let mut world = recreate_unnoticed(world, folder.path(), "flights");
        assert_eq!(committed(&mut world, "readers", Some(0)), [-1], "version {version}");
        assert!(committed(&mut world, "readers", None).is_empty());
        commit(&mut world, "readers", 0);
        assert_eq!(committed(&mut world, "readers", Some(0)), [5]);
    }
}

#[test]
fn offsets_may_be_kept_for_years() {
    const DAY_MS: i64 = 24 * 3_600_000;
    let folder = tempfile::tempdir().unwrap();
    let mut world = world(folder.path(), 1, "offsets.retention.minutes=2\noffsets.retention.check.interval.ms=10000");
    let groups = [("default", -1), ("zero", 0), ("year", 365 * DAY_MS), ("longest", i64::MAX)];
    for (group, retention_time_ms) in groups {
        commit_as(&mut world, &OffsetCommitRequest { retention_time_ms, ..request(group, 0) }, 4);
    }
    let offsets = |world: &mut World| groups.map(|(group, _)| committed(world, group, Some(0))[0]);
    world.pass(30_000);
    assert_eq!(offsets(&mut world), [5, -1, 5, 5]);
    world.pass(120_000);
    assert_eq!(offsets(&mut world), [-1, -1, 5, 5]);
    for (days, of_year) in [(364, 5), (1, -1)] {
        world.runtime.set_wall(Timestamp(world.now.wall.0 + days * DAY_MS));
        // The new time is trusted after an hour.
        world.pass(3_660_000);
        assert_eq!(offsets(&mut world), [-1, -1, of_year, 5]);
    }
}

#[test]
fn offsets_do_not_expire_for_an_hour_after_the_wall_clock_jumps() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = world(folder.path(), 1, "offsets.retention.check.interval.ms=10000");
    commit(&mut world, "readers", 0);
    world.pass(2000);
    world.runtime.set_wall(Timestamp(world.now.wall.0 + 365 * 24 * 3_600_000));
    world.pass(30_000);
    assert_eq!(committed(&mut world, "readers", Some(0)), [5]);
    world.pass(3_600_000);
    assert_eq!(committed(&mut world, "readers", Some(0)), [-1]);
}

#[test]
#[allow(clippy::disallowed_types, reason = "only a real file can be given another date")]
fn the_time_for_which_a_cluster_was_stopped_expires_no_offset() {
    const SETTINGS: &str = "offsets.retention.minutes=2\noffsets.retention.check.interval.ms=5000";
    const TEN_DAYS_MS: i64 = 10 * 24 * 3_600_000;
    // The node commits, runs for a minute, and starts again ten days later. It may have run for those days too.
    let cases = [(Some(TEN_DAYS_MS - 60_000), 5), (None, 5), (Some(0), -1)];
    for ((stopped_ms_ago, expected), stops_again) in cases.into_iter().flat_map(|case| [(case, false), (case, true)]) {
        let folder = tempfile::tempdir().unwrap();
        let mut world = world(folder.path(), 1, SETTINGS);
        let start = at(1000).wall;
        world.runtime.set_wall(Timestamp(start.0 - TEN_DAYS_MS));
        commit(&mut world, "readers", 0);
        let stop = |mut world: World, ms_ago: i64| {
            world.stop();
            let marker = std::fs::File::options().write(true).open(folder.path().join(".kafka_cleanshutdown")).unwrap();
            marker.set_modified(UNIX_EPOCH + Duration::from_millis((start.0 - ms_ago).unsigned_abs())).unwrap();
        };
        match stopped_ms_ago {
            Some(ms_ago) => stop(world, ms_ago),
            None => drop(world),
        }
        if stops_again {
            // With this retention the coordinator stores nothing, like one that has had no time to.
            stop(World::new(folder.path(), "offsets.retention.minutes=10000000"), 0);
        }
        let mut world = World::new(folder.path(), SETTINGS);
        world.pass(20_000);
        assert_eq!(committed(&mut world, "readers", Some(0)), [expected], "{stopped_ms_ago:?}");

        // The next coordinator does not count the ten days again.
        stop(world, 0);
        let mut world = World::new(folder.path(), SETTINGS);
        world.pass(20_000);
        assert_eq!(committed(&mut world, "readers", Some(0)), [expected], "{stopped_ms_ago:?}");
        world.pass(if stopped_ms_ago.is_some() { 50_000 } else { 110_000 });
        assert_eq!(committed(&mut world, "readers", Some(0)), [-1], "{stopped_ms_ago:?}");
    }
}

#[test]
fn the_topics_of_coordinators_get_no_more_partitions() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = world(folder.path(), 1, "");
    assert_eq!(world.create("__transaction_state", 1), 0);
    commit(&mut world, "readers", 0);
    let topic = |name: &'static str| CreatePartitionsTopic { name: name.into(), count: 7, assignments: None };
    let topics = ["__consumer_offsets", "__transaction_state", "flights"].into_iter().map(topic).collect();
    let bytes = world.ask(&CreatePartitionsRequest { topics, timeout_ms: 1000, validate_only: false }, 3);
    let response = read::<CreatePartitionsResponse<'_>>(&bytes, 3);
    let codes: Vec<_> = response.results.iter().map(|result| ErrorCode::from_code(result.error_code)).collect();
    assert_eq!(codes, [ErrorCode::InvalidPartitions, ErrorCode::InvalidPartitions, ErrorCode::None]);
    assert_eq!(committed(&mut world, "readers", Some(0)), [5]);
}
