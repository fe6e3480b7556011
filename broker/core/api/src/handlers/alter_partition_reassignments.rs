//! AlterPartitionReassignments (KIP-455): starts or cancels reassignments. Needs Alter on the cluster.

use std::num::NonZeroU64;

use ottla_controller::Controller;
use ottla_metadata::decide::reassign::{Reassignment, decide_reassign};
use ottla_metadata::decide::{RECORDS_MAX, Refusal};
use ottla_vocabulary::{NodeId, PartitionIndex};
use ottla_wire::alter_partition_reassignments_response::{ReassignablePartitionResponse, ReassignableTopicResponse};
use ottla_wire::{AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, Budget, ErrorCode};

use crate::call::topics::charge_name;
use crate::call::{Context, Decided, Encoded, Failure, Head, Operation, Resource, error_fields, millis};

/// A topic of the request, with its partitions.
type Named = (String, Vec<PartitionIndex>);

/// The parts of the request that the response echoes.
struct Asked {
    allows_factor_change: bool,
    topics: Vec<Named>,
}

pub(crate) fn handle(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &AlterPartitionReassignmentsRequest<'_>,
    budget: &mut Budget,
) -> Result<Decided, Failure> {
    let head = context.head;
    let mut asked = Asked { allows_factor_change: request.allow_replication_factor_change, topics: Vec::new() };
    for topic in &request.topics {
        charge_name(&topic.name, topic.partitions.len(), budget)?;
        let partitions = topic.partitions.iter().map(|partition| PartitionIndex(partition.partition_index));
        asked.topics.push((topic.name.into_owned(), partitions.collect()));
    }
    if !context.allows(Operation::Alter, Resource::Cluster) {
        let refusal = Refusal::of(ErrorCode::ClusterAuthorizationFailed);
        return encode(head, &asked, &Err(refusal)).map(Decided::from);
    }
    if RECORDS_MAX < asked.topics.iter().map(|(_, partitions)| partitions.len()).sum() {
        let message = format!("A request can reassign at most {RECORDS_MAX} partitions.");
        return encode(head, &asked, &Err(Refusal::new(ErrorCode::PolicyViolation, message))).map(Decided::from);
    }
    let Ok(rate_max) = u64::try_from(request.move_rate_max).map(NonZeroU64::new) else {
        let message = format!("MoveRateMax must be positive, or 0 for no bound; got {}.", request.move_rate_max);
        return encode(head, &asked, &Err(Refusal::new(ErrorCode::InvalidRequest, message))).map(Decided::from);
    };
    let mut reassignments = Vec::new();
    for ((topic, _), requested) in asked.topics.iter().zip(&request.topics) {
        for partition in &requested.partitions {
            let replicas = partition.replicas.map(|replicas| replicas.iter().map(NodeId).collect());
            reassignments.push(Reassignment {
                topic,
                index: PartitionIndex(partition.partition_index),
                replicas,
                rate_max,
            });
        }
    }

    let decision = controller
        .decide(context.view.config, |cluster, _| decide_reassign(cluster, &reassignments, asked.allows_factor_change));
    let decision = decision.ok_or(Failure::NoController)?;
    let refusals = decision.reply.iter().filter_map(|result| result.as_ref().err());
    controller.count_memory_refusal(refusals.map(|refusal| (refusal.code.code(), refusal.message.as_deref())));

    let reply = encode(head, &asked, &Ok(decision.reply))?;
    let commit_point = controller
        .with_reason("a client changed the assignment", |controller| controller.append(&decision.records, context.now));
    let timeout = millis(request.timeout_ms);
    Ok(Decided::once(commit_point, timeout, reply, move |code| encode(head, &asked, &Err(Refusal::of(code)))))
}

/// Encodes the response. `decided` holds the results of all partitions in order, or the refusal of the whole request.
fn encode(head: Head, asked: &Asked, decided: &Result<Vec<Result<(), Refusal>>, Refusal>) -> Result<Encoded, Failure> {
    let whole = decided.as_ref().err();
    let mut each = decided.iter().flatten();
    let responses = asked.topics.iter().map(|(topic, partitions)| {
        let partitions = partitions.iter().map(|index| {
            let refusal = whole.or_else(|| each.next().and_then(|result| result.as_ref().err()));
            let (error_code, error_message) = error_fields(refusal);
            ReassignablePartitionResponse { partition_index: index.0, error_code, error_message }
        });
        ReassignableTopicResponse { name: topic.clone().into(), partitions: partitions.collect() }
    });
    let responses = responses.collect();
    let (error_code, error_message) = error_fields(whole);
    head.encode(&AlterPartitionReassignmentsResponse {
        throttle_time_ms: head.throttle(),
        allow_replication_factor_change: asked.allows_factor_change,
        error_code,
        error_message,
        responses,
    })
}
