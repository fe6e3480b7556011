//! Share groups on one node, from the requests to both coordinators' logs and back.

pub(crate) mod requests;

use std::path::Path;

use ottla_vocabulary::{PartitionIndex, TopicId};
use ottla_wire::*;

use self::requests::*;
use crate::rights::requests::codes_of;
use crate::rights::{answer, codes};
use crate::world::{World, batch, read};

const CONFIG: &str = "offsets.topic.num.partitions=1\nshare.coordinator.state.topic.num.partitions=1\n\
    share.coordinator.state.topic.prune.interval.ms=1000\nshare.coordinator.cold.partition.snapshot.interval.ms=1000";
const GROUP: &str = "workers";

/// Starts a node with two partitions, the first of which has five records, and a group with one member.
fn begin(folder: &Path, config: &str) -> World {
    let mut world = World::new(folder, config);
    assert_eq!(world.create("flights", 2), 0);
    world.produce("flights", &batch(&["a"; 5], None), -1).unwrap();
    world.ask(&FindCoordinatorRequest::default(), 3);
    world.pass(100);
    assert_eq!(beat(&mut world, 0), (2, vec![]));
    world.pass(250);
    world
}

/// Sends a heartbeat, and returns the member's epoch and partitions.
fn beat(world: &mut World, epoch: i32) -> (i32, Vec<i32>) {
    let bytes = world.ask(&heartbeat(GROUP, epoch), 1);
    let response: ShareGroupHeartbeatResponse<'_> = read(&bytes, 1);
    assert_eq!(codes(&response), "NONE");
    let topics = response.assignment.iter().flat_map(|assignment| &assignment.topic_partitions);
    (response.member_epoch, topics.flat_map(|topic| Vec::from_iter(&topic.partitions)).collect())
}

/// Returns the start offset and the lag of each of the group's partitions.
fn offsets(world: &mut World) -> Vec<(i64, i64)> {
    let bytes = answer(world, &describe_offsets(GROUP, None), 1);
    let group = read::<DescribeShareGroupOffsetsResponse<'_>>(&bytes, 1).groups.iter().next().unwrap();
    assert_eq!(group.error_code, 0);
    let partitions = group.topics.iter().flat_map(|topic| Vec::from_iter(&topic.partitions));
    partitions.map(|one| (one.start_offset, one.lag)).collect()
}

/// Stores, as the partition's leader, that the first record and two others are finished.
fn write(world: &mut World) -> String {
    let request = read_state(GROUP, world.topic_id("flights"));
    answer(world, &request, 0);
    let request = write_state(GROUP, world.topic_id("flights"));
    codes_of!(world, request, WriteShareGroupStateResponse, 1)
}

fn delete_group(world: &mut World) -> String {
    codes_of!(world, DeleteGroupsRequest { groups_names: vec![GROUP.into()].into() }, DeleteGroupsResponse, 2)
}

fn stored(world: &World) -> usize {
    world.node.share_states.metrics().share_partitions
}

#[test]
fn members_and_state_survive_pruning_and_a_crash() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = begin(folder.path(), CONFIG);
    assert_eq!(beat(&mut world, 2), (3, vec![0, 1]));
    assert_eq!(write(&mut world), "NONE");
    world.pass(10_000);
    let topic = TopicId(world.topic_id("__share_group_state"));
    let log = world.node.replicas.partition_metrics(topic, PartitionIndex(0)).unwrap();
    assert_eq!((log.log_start.0, log.log_end.0), (4, 6), "only one new snapshot of each partition is left");
    drop(world);

    let mut world = World::new(folder.path(), CONFIG);
    assert_eq!(beat(&mut world, 3), (3, vec![0, 1]));
    assert_eq!(offsets(&mut world), [(1, 2), (-1, -1)]);
    assert_eq!(world.node.groups.meters().share_groups(), [("Stable", 1), ("Empty", 0)]);
}

#[test]
fn an_empty_group_is_reset_and_deleted_with_its_state() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut begin(folder.path(), CONFIG);
    let alter = |world: &mut World, start| {
        codes_of!(world, alter_offsets(GROUP, &["flights"], start), AlterShareGroupOffsetsResponse, 0)
    };
    assert_eq!([alter(world, 4), delete_group(world)], ["NON_EMPTY_GROUP"; 2]);
    beat(world, -1);
    assert_eq!(
        [alter(world, 4), alter(world, -2), write(world)],
        ["NONE NONE", "NONE INVALID_REQUEST", "FENCED_STATE_EPOCH"]
    );
    assert_eq!((offsets(world), stored(world)), (vec![(4, 1), (-1, -1)], 2));
    for expected in ["NONE NONE", "NONE UNKNOWN_TOPIC_OR_PARTITION"] {
        assert_eq!(codes_of!(world, delete_offsets(GROUP, &["flights"]), DeleteShareGroupOffsetsResponse, 0), expected);
        assert_eq!((offsets(world), stored(world)), (vec![], 0));
    }
    alter(world, 9);
    assert_eq!(offsets(world), [(9, 0), (-1, -1)]);
    assert_eq!([delete_group(world), delete_group(world)], ["NONE", "GROUP_ID_NOT_FOUND"]);
    assert_eq!(stored(world), 0);
}

#[test]
fn a_reset_of_one_partition_of_a_new_topic_leaves_the_start_of_the_others_open() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut begin(folder.path(), CONFIG);
    beat(world, -1);
    assert_eq!(delete_group(world), "NONE");
    assert_eq!(codes_of!(world, alter_offsets(GROUP, &["flights"], 4), AlterShareGroupOffsetsResponse, 0), "NONE NONE");
    beat(world, 0);
    world.pass(250);
    assert_eq!(offsets(world), [(4, 1), (-1, -1)]);
}

#[test]
fn a_partition_whose_state_is_lost_starts_again_at_the_beginning() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut begin(folder.path(), CONFIG);
    assert_eq!(beat(world, 2), (3, vec![0, 1]));
    assert_eq!(write(world), "NONE");
    let partitions = vec![delete_share_group_state_request::PartitionData { partition: 1 }].into();
    let topic = delete_share_group_state_request::DeleteStateData { topic_id: world.topic_id("flights"), partitions };
    world.ask(&DeleteShareGroupStateRequest { group_id: GROUP.into(), topics: vec![topic].into() }, 0);
    for _ in 0..5 {
        world.pass(30_000);
        beat(world, 3);
    }
    assert_eq!((offsets(world), stored(world)), (vec![(1, 2), (0, 0)], 2));
}

#[test]
fn a_recreated_topic_starts_without_state() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut begin(folder.path(), CONFIG);
    assert_eq!(write(world), "NONE");
    let topic_names = vec!["flights".into()].into();
    world.ask(&DeleteTopicsRequest { topic_names, timeout_ms: 1000, ..Default::default() }, 5);
    assert_eq!(stored(world), 0);
    assert_eq!(world.create("flights", 1), 0);
    assert_eq!([beat(world, 2), beat(world, 3)], [(3, vec![]), (4, vec![0])]);
    assert_eq!(offsets(world), [(-1, -1)]);
}

#[test]
fn nothing_is_assigned_while_the_state_topic_cannot_be_created() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut begin(folder.path(), &format!("{CONFIG}\nshare.coordinator.state.topic.replication.factor=3"));
    assert_eq!(beat(world, 2), (2, vec![]));
    world.pass(45_000);
    assert_eq!(delete_group(world), "NONE");
}

#[test]
fn the_feature_turns_share_groups_off_and_on() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut begin(folder.path(), CONFIG);
    for (max_version_level, upgrade_type, expected) in [(0, 2, "UNSUPPORTED_VERSION"), (1, 1, "NONE")] {
        let feature = "share.version".into();
        let update = update_features_request::FeatureUpdateKey {
            feature,
            max_version_level,
            upgrade_type,
            ..Default::default()
        };
        world.ask(&UpdateFeaturesRequest { feature_updates: vec![update].into(), ..Default::default() }, 2);
        let answers = [
            codes_of!(world, heartbeat(GROUP, 0), ShareGroupHeartbeatResponse, 1),
            codes_of!(world, describe(GROUP), ShareGroupDescribeResponse, 1),
            codes_of!(world, describe_offsets("other", None), DescribeShareGroupOffsetsResponse, 1),
            codes_of!(world, alter_offsets("other", &[], 0), AlterShareGroupOffsetsResponse, 0),
        ];
        assert_eq!(answers, [expected; 4]);
    }
}
