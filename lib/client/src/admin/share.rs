//! Administers share groups (KIP-932) and streams groups (KIP-1071), which Apache Kafka has since 4.1.
//!
//! A streams group commits offsets like a consumer group. A share group has start offsets instead, below which all
//! records are acknowledged.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::Offset;
use ottla_wire::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use ottla_wire::describe_share_group_offsets_request::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
};
use ottla_wire::{
    AlterShareGroupOffsetsResponse, DescribeShareGroupOffsetsResponse, ErrorCode, ShareGroupDescribeRequest,
    ShareGroupDescribeResponse, StreamsGroupDescribeRequest, StreamsGroupDescribeResponse,
};

use super::groups::{Group, GroupMember};
use super::{Admin, check, unanswered};
use crate::connection::Answer;
use crate::consumer::{Offsets, by_topic};
use crate::error::ClientError;

impl Group {
    /// Returns whether it is a share group.
    pub fn is_share(&self) -> bool {
        self.kind == "share"
    }
}

impl Admin {
    /// Returns where a group continues: the start offsets of a share group, and the committed offsets of any other.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn offsets_of_group(&mut self, id: &str, is_share: bool) -> Result<Offsets, ClientError> {
        if !is_share {
            return self.group_offsets(id).await;
        }
        let group = DescribeShareGroupOffsetsRequestGroup { group_id: id.into(), topics: None };
        let request = DescribeShareGroupOffsetsRequest { groups: vec![group].into() };
        self.call_group(id, i16::MAX, &request, read_start_offsets).await
    }

    /// Sets where a group without members continues. See [`Admin::offsets_of_group`].
    ///
    /// # Errors
    /// [`ClientError::Refused`] with `UnknownMemberId` or `NonEmptyGroup` when the group has members.
    pub async fn set_offsets_of_group(&mut self, id: &str, is_share: bool, new: &Offsets) -> Result<(), ClientError> {
        if !is_share {
            return self.set_group_offsets(id, new).await;
        }
        let topics = by_topic(new).into_iter().map(|(topic, partitions)| {
            let partitions = partitions.into_iter().map(|(partition_index, offset)| {
                AlterShareGroupOffsetsRequestPartition { partition_index, start_offset: offset.0 }
            });
            AlterShareGroupOffsetsRequestTopic { topic_name: topic.into(), partitions: partitions.collect() }
        });
        let request = AlterShareGroupOffsetsRequest { group_id: id.into(), topics: topics.collect() };
        let altered = self.call_group(id, i16::MAX, &request, |answer| {
            let response: AlterShareGroupOffsetsResponse<'_> = answer.read()?;
            check("AlterShareGroupOffsets", response.error_code, response.error_message.as_deref())?;
            for topic in &response.responses {
                for one in &topic.partitions {
                    check("AlterShareGroupOffsets", one.error_code, one.error_message.as_deref())?;
                }
            }
            Ok(())
        });
        altered.await
    }

    /// Returns a share group or a streams group, or `None` if there is neither.
    pub(super) async fn share_or_streams_group(&mut self, id: &str) -> Result<Option<Group>, ClientError> {
        let request = ShareGroupDescribeRequest { group_ids: vec![id.into()].into(), ..Default::default() };
        if let Some(group) = if_present(self.call_group(id, i16::MAX, &request, read_share_group).await)? {
            return Ok(Some(group));
        }
        let request = StreamsGroupDescribeRequest { group_ids: vec![id.into()].into(), ..Default::default() };
        if_present(self.call_group(id, i16::MAX, &request, read_streams_group).await)
    }
}

/// Returns `None` if the group is not of the requested type, or the cluster does not have that type.
pub(super) fn if_present(described: Result<Group, ClientError>) -> Result<Option<Group>, ClientError> {
    match described {
        Err(ClientError::NoCommonVersion { .. }) => Ok(None),
        Err(error) if matches!(error.code(), Some(ErrorCode::GroupIdNotFound | ErrorCode::UnsupportedVersion)) => {
            Ok(None)
        }
        // Brokers before 4.0 describe a missing group as dead.
        described => described.map(|group| Some(group).filter(|group| group.state != "Dead")),
    }
}

fn read_start_offsets(answer: &Answer<'_>) -> Result<Offsets, ClientError> {
    let response: DescribeShareGroupOffsetsResponse<'_> = answer.read()?;
    let group = response.groups.iter().next().ok_or_else(|| unanswered("DescribeShareGroupOffsets"))?;
    check("DescribeShareGroupOffsets", group.error_code, group.error_message.as_deref())?;
    let mut offsets = Offsets::new();
    for topic in &group.topics {
        for one in &topic.partitions {
            check("DescribeShareGroupOffsets", one.error_code, one.error_message.as_deref())?;
            if 0 <= one.start_offset {
                offsets.insert((topic.topic_name.to_string(), one.partition_index), Offset(one.start_offset));
            }
        }
    }
    Ok(offsets)
}

fn read_share_group(answer: &Answer<'_>) -> Result<Group, ClientError> {
    let response: ShareGroupDescribeResponse<'_> = answer.read()?;
    let group = response.groups.iter().next().ok_or_else(|| unanswered("ShareGroupDescribe"))?;
    check("ShareGroupDescribe", group.error_code, group.error_message.as_deref())?;
    let members = group.members.iter().map(|member| {
        let mut partitions = BTreeSet::new();
        for topic in &member.assignment.topic_partitions {
            partitions.extend(topic.partitions.iter().map(|number| (topic.topic_name.to_string(), number)));
        }
        let (client_id, host) = (member.client_id.into(), member.client_host.into());
        GroupMember { id: member.member_id.into(), instance_id: None, client_id, host, partitions }
    });
    let members = members.collect();
    Ok(Group { kind: "share", state: group.group_state.into(), assignor: group.assignor_name.into(), members })
}

fn read_streams_group(answer: &Answer<'_>) -> Result<Group, ClientError> {
    let response: StreamsGroupDescribeResponse<'_> = answer.read()?;
    let group = response.groups.iter().next().ok_or_else(|| unanswered("StreamsGroupDescribe"))?;
    check("StreamsGroupDescribe", group.error_code, group.error_message.as_deref())?;
    // A task reads the partition of its number in each source topic of its subtopology.
    let mut sources: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for part in group.topology.iter().flat_map(|topology| topology.subtopologies.iter().flatten()) {
        let repartitioned = part.repartition_source_topics.iter().map(|topic| topic.name.to_string());
        let topics = part.source_topics.iter().map(|name| name.to_string()).chain(repartitioned);
        sources.insert(part.subtopology_id.to_string(), topics.collect());
    }
    let members = group.members.iter().map(|member| {
        let mut partitions = BTreeSet::new();
        for tasks in &member.assignment.active_tasks {
            for topic in sources.get(&*tasks.subtopology_id).into_iter().flatten() {
                partitions.extend(tasks.partitions.iter().map(|number| (topic.clone(), number)));
            }
        }
        GroupMember {
            id: member.member_id.into(),
            instance_id: member.instance_id.map(Into::into),
            client_id: member.client_id.into(),
            host: member.client_host.into(),
            partitions,
        }
    });
    let (members, assignor) = (members.collect(), group.assignor_name.unwrap_or_default().into());
    Ok(Group { kind: "streams", state: group.group_state.into(), assignor, members })
}
