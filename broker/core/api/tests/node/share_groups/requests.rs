//! The requests about share groups and their state. Each names partition 0 of its topics.

use ottla_vocabulary::Uuid;
use ottla_wire::alter_share_group_offsets_request::*;
use ottla_wire::delete_share_group_offsets_request::*;
use ottla_wire::describe_share_group_offsets_request::*;
use ottla_wire::*;

type Name = &'static str;

pub(crate) fn heartbeat(group: Name, member_epoch: i32) -> ShareGroupHeartbeatRequest<'static> {
    let (group_id, subscribed_topic_names) = (group.into(), Some(vec!["flights".into()].into()));
    ShareGroupHeartbeatRequest { group_id, member_id: "a".into(), member_epoch, rack_id: None, subscribed_topic_names }
}

pub(crate) fn describe(group: Name) -> ShareGroupDescribeRequest<'static> {
    ShareGroupDescribeRequest { group_ids: vec![group.into()].into(), include_authorized_operations: true }
}

pub(crate) fn describe_offsets(group: Name, topics: Option<&[Name]>) -> DescribeShareGroupOffsetsRequest<'static> {
    let topic =
        |&name: &Name| DescribeShareGroupOffsetsRequestTopic { topic_name: name.into(), partitions: vec![0].into() };
    let topics = topics.map(|names| names.iter().map(topic).collect());
    let group = DescribeShareGroupOffsetsRequestGroup { group_id: group.into(), topics };
    DescribeShareGroupOffsetsRequest { groups: vec![group].into() }
}

pub(crate) fn alter_offsets(group: Name, topics: &[Name], start_offset: i64) -> AlterShareGroupOffsetsRequest<'static> {
    let topics = topics.iter().map(|&name| AlterShareGroupOffsetsRequestTopic {
        topic_name: name.into(),
        partitions: vec![AlterShareGroupOffsetsRequestPartition { partition_index: 0, start_offset }].into(),
    });
    AlterShareGroupOffsetsRequest { group_id: group.into(), topics: topics.collect() }
}

pub(crate) fn delete_offsets(group: Name, topics: &[Name]) -> DeleteShareGroupOffsetsRequest<'static> {
    let topics = topics.iter().map(|&name| DeleteShareGroupOffsetsRequestTopic { topic_name: name.into() });
    DeleteShareGroupOffsetsRequest { group_id: group.into(), topics: topics.collect() }
}

pub(crate) fn find_state(topic: Uuid) -> FindCoordinatorRequest<'static> {
    let coordinator_keys = vec![format!("any:{topic}:0").into()].into();
    FindCoordinatorRequest { key_type: 2, coordinator_keys, ..Default::default() }
}

macro_rules! state_request {
    ($name:ident: $schema:ident::{$request:ident, $topic:ident}, $($field:ident: $value:expr),*) => {
        pub(crate) fn $name(group: Name, topic_id: Uuid) -> $request<'static> {
            let partitions = vec![$schema::PartitionData { $($field: $value,)* ..Default::default() }].into();
            $request { group_id: group.into(), topics: vec![$schema::$topic { topic_id, partitions }].into() }
        }
    };
}

// A new group initializes its state in epoch 2.
state_request!(initialize_state: initialize_share_group_state_request::{InitializeShareGroupStateRequest, InitializeStateData},
    state_epoch: 2);
state_request!(write_state: write_share_group_state_request::{WriteShareGroupStateRequest, WriteStateData},
    state_epoch: 2, start_offset: 1, delivery_complete_count: 2);
state_request!(read_state: read_share_group_state_request::{ReadShareGroupStateRequest, ReadStateData},);
state_request!(delete_state: delete_share_group_state_request::{DeleteShareGroupStateRequest, DeleteStateData},);
state_request!(summarize_state: read_share_group_state_summary_request::{ReadShareGroupStateSummaryRequest, ReadStateSummaryData},);
