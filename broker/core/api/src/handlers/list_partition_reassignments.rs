//! ListPartitionReassignments (KIP-455): the reassignments that are in progress. Needs Describe on the cluster.

use std::collections::BTreeSet;

use ottla_controller::Controller;
use ottla_metadata::decide::Refusal;
use ottla_metadata::image::{Partition, Topic};
use ottla_vocabulary::PartitionIndex;
use ottla_wire::list_partition_reassignments_response::{OngoingPartitionReassignment, OngoingTopicReassignment};
use ottla_wire::{Budget, ErrorCode, ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse};

use crate::call::topics::charge_name;
use crate::call::{Context, Decided, Encoded, Failure, Head, Operation, Resource, error_fields, millis};
use crate::handlers::metadata::ids;

pub(crate) fn handle(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &ListPartitionReassignmentsRequest<'_>,
    budget: &mut Budget,
) -> Result<Decided, Failure> {
    let head = context.head;
    let refuse = move |code: ErrorCode| encode(head, Err(&Refusal::of(code)));
    if !context.allows(Operation::Describe, Resource::Cluster) {
        return refuse(ErrorCode::ClusterAuthorizationFailed).map(Decided::from);
    }
    let mut asked = BTreeSet::new();
    for topic in request.topics.iter().flatten() {
        charge_name(&topic.name, topic.partition_indexes.len(), budget)?;
        asked.extend(topic.partition_indexes.iter().map(|index| (topic.name.clone(), PartitionIndex(index))));
    }
    let found = controller.decide(context.view.config, |cluster, _| {
        let topics = &cluster.image.topics;
        if request.topics.is_some() {
            return ongoing(asked.iter().filter_map(|(name, index)| {
                let topic = topics.by_text(name)?;
                Some((topic.as_ref(), *index, topic.partition(*index)?.as_ref()))
            }));
        }
        let all = topics.partitions().filter(|(_, _, partition)| partition.is_reassigning());
        let mut all: Vec<_> =
            all.map(|(topic, index, partition)| (topic.as_ref(), index, partition.as_ref())).collect();
        all.sort_by(|(a, a_index, _), (b, b_index, _)| (&a.name, a_index).cmp(&(&b.name, b_index)));
        ongoing(all.into_iter())
    });
    let reply = encode(head, Ok(found.ok_or(Failure::NoController)?))?;
    // The response may reflect uncommitted state, so it waits for the commit.
    let commit_point = controller.append(&[], context.now);
    Ok(Decided::once(commit_point, millis(request.timeout_ms), reply, refuse))
}

/// Describes the partitions that are being reassigned, grouped by topic.
fn ongoing<'a>(
    partitions: impl Iterator<Item = (&'a Topic, PartitionIndex, &'a Partition)>,
) -> Vec<OngoingTopicReassignment<'static>> {
    let mut topics: Vec<(&Topic, Vec<OngoingPartitionReassignment<'static>>)> = Vec::new();
    for (topic, index, partition) in partitions.filter(|(_, _, partition)| partition.is_reassigning()) {
        let described = OngoingPartitionReassignment {
            partition_index: index.0,
            replicas: ids(&partition.replicas),
            adding_replicas: ids(&partition.adding),
            removing_replicas: ids(&partition.removing),
        };
        match topics.last_mut() {
            Some((last, partitions)) if last.id == topic.id => partitions.push(described),
            _ => topics.push((topic, vec![described])),
        }
    }
    let topics = topics.into_iter().map(|(topic, partitions)| OngoingTopicReassignment {
        name: topic.name.as_str().to_owned().into(),
        partitions: partitions.into(),
    });
    topics.collect()
}

fn encode(head: Head, found: Result<Vec<OngoingTopicReassignment<'static>>, &Refusal>) -> Result<Encoded, Failure> {
    let (error_code, error_message) = error_fields(found.as_ref().err().copied());
    head.encode(&ListPartitionReassignmentsResponse {
        throttle_time_ms: head.throttle(),
        error_code,
        error_message,
        topics: found.unwrap_or_default().into(),
    })
}
