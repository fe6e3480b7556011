//! DescribeShareGroupOffsets: the start offsets and the lag of share groups. Needs Describe on each group and topic. A
//! request for all of a group's topics leaves out those that the client may not describe.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_coordinators::{ShareGroups, ShareProgress};
use ottla_groups::consumer::change::{PartitionId, Partitions, by_topic};
use ottla_groups::share::request::{Answer, Request};
use ottla_vocabulary::{Duration, GroupId, Instant, PartitionIndex, TopicId};
use ottla_wire::describe_share_group_offsets_response::{
    DescribeShareGroupOffsetsResponseGroup as ResponseGroup,
    DescribeShareGroupOffsetsResponsePartition as ResponsePartition,
    DescribeShareGroupOffsetsResponseTopic as ResponseTopic,
};
use ottla_wire::{DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, ErrorCode};

use super::{check_enabled, error_fields, may};
use crate::call::{Answered, Apis, Context, Operation, Resource, topics};

/// How long the share coordinators may take. Clients wait 30 s for a response.
const TIMEOUT: Duration = Duration::from_secs(15);

/// A group of the request.
struct Group {
    id: GroupId,
    allowed: Result<(), ErrorCode>,
    /// `None` for all of the group's topics.
    topics: Option<Vec<Topic>>,
    /// The requested partitions that exist and may be described.
    existing: Partitions,
}

struct Topic {
    name: String,
    id: Result<TopicId, ErrorCode>,
    partitions: Vec<i32>,
}

type Progress = BTreeMap<PartitionId, Result<ShareProgress, ErrorCode>>;

pub(crate) fn handle(
    apis: &Arc<Apis>,
    context: &Context<'_>,
    request: &DescribeShareGroupOffsetsRequest<'_>,
) -> Answered {
    let (mut groups, mut whole) = (Vec::new(), BTreeSet::new());
    for group in &request.groups {
        let id = GroupId::new(&group.group_id);
        // A few bytes ask for all offsets of a group, so a repetition counts once.
        if group.topics.is_none() && !whole.insert(id.clone()) {
            continue;
        }
        let allowed = check_enabled(context).and_then(|()| may(context, Operation::Describe, id.as_str()));
        let (mut asked, mut existing) = (Vec::new(), Partitions::new());
        for topic in group.topics.iter().filter(|_| allowed.is_ok()).flatten() {
            let found = topics::of_name(context, Operation::Describe, &topic.topic_name);
            if let Ok(found) = found {
                let indexes = topic.partitions.iter().map(PartitionIndex);
                existing
                    .extend(indexes.filter(|index| found.partition(*index).is_some()).map(|index| (found.id, index)));
            }
            let (id, partitions) = (found.map(|found| found.id), topic.partitions.iter().collect());
            asked.push(Topic { name: topic.topic_name.into_owned(), id, partitions });
        }
        groups.push(Group { id, allowed, topics: group.topics.is_some().then_some(asked), existing });
    }
    context.ensure_decided()?;
    let (shares, deadline) = (Arc::clone(&apis.node.share_groups), context.now.instant + TIMEOUT);
    let found = async move {
        let mut found = Vec::new();
        for group in groups {
            found.push((look_up(&shares, &group, deadline).await, group));
        }
        found
    };
    Ok(apis.answer_later(context, found, |context, found| {
        let groups = found.into_iter().map(|(progress, group)| report_group(context, group, progress)).collect();
        context.head.encode(&DescribeShareGroupOffsetsResponse { throttle_time_ms: context.head.throttle(), groups })
    }))
}

async fn look_up(shares: &Arc<ShareGroups>, group: &Group, deadline: Instant) -> Result<Progress, ErrorCode> {
    group.allowed?;
    // No group has an empty id, and a share coordinator would not answer for it.
    if group.id.as_str().is_empty() {
        return Ok(Progress::new());
    }
    let partitions = match group.topics {
        Some(_) => group.existing.clone(),
        None => match Arc::clone(shares).handle(group.id.clone(), Request::Partitions, None).await {
            Ok(Answer::Partitions(partitions)) => partitions,
            Ok(_) => return Err(ErrorCode::UnknownServerError),
            Err(refusal) => return Err(refusal.code),
        },
    };
    Ok(shares.progress(&group.id, partitions, deadline).await)
}

fn report_group(context: &Context<'_>, group: Group, progress: Result<Progress, ErrorCode>) -> ResponseGroup<'static> {
    let response = ResponseGroup { group_id: group.id.to_string().into(), ..ResponseGroup::default() };
    let progress = match progress {
        Ok(progress) => progress,
        Err(code) => return ResponseGroup { error_code: code.code(), ..response },
    };
    let visible = |(id, partitions)| {
        let name = context.view.image.topics.get(id)?.name.to_string();
        context.allows(Operation::Describe, Resource::Topic(&name)).then_some(Topic { name, id: Ok(id), partitions })
    };
    let all = || by_topic(progress.keys().copied()).into_iter().filter_map(visible).collect();
    let topics = group.topics.unwrap_or_else(all).into_iter().map(|topic| report_topic(topic, &progress));
    ResponseGroup { topics: topics.collect(), ..response }
}

fn report_topic(Topic { name, id, partitions }: Topic, progress: &Progress) -> ResponseTopic<'static> {
    let partitions = partitions.into_iter().map(|partition_index| {
        let unset = ResponsePartition { partition_index, start_offset: -1, ..ResponsePartition::default() };
        match id.and_then(|id| progress.get(&(id, PartitionIndex(partition_index))).copied().transpose()) {
            Ok(Some(ShareProgress { start_offset, leader_epoch, lag })) => ResponsePartition {
                start_offset: start_offset.0,
                leader_epoch: leader_epoch.0,
                lag: lag.unwrap_or(-1),
                ..unset
            },
            Ok(None) | Err(ErrorCode::UnknownTopicOrPartition) => unset,
            Err(code) => {
                let (error_code, error_message) = error_fields(code);
                ResponsePartition { error_code, error_message, ..unset }
            }
        }
    });
    ResponseTopic { topic_name: name.into(), topic_id: id.unwrap_or_default().0, partitions: partitions.collect() }
}
