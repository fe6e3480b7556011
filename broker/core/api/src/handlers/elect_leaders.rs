//! ElectLeaders: elects the preferred leaders of partitions, or any live replica of partitions without a leader. Needs
//! Alter on the cluster.

use ottla_controller::Controller;
use ottla_metadata::decide::Refusal;
use ottla_metadata::decide::elect::{Elections, decide_elect_leaders};
use ottla_metadata::decide::leadership::Election;
use ottla_vocabulary::PartitionIndex;
use ottla_wire::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use ottla_wire::{Budget, ElectLeadersRequest, ElectLeadersResponse, ErrorCode};

use crate::call::topics::charge_name;
use crate::call::{Context, Decided, Encoded, Failure, Head, Operation, Resource, error_fields, millis};

pub(crate) fn handle(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &ElectLeadersRequest<'_>,
    budget: &mut Budget,
) -> Result<Decided, Failure> {
    let head = context.head;
    let mut named = Vec::new();
    for topic in request.topic_partitions.iter().flatten() {
        charge_name(&topic.topic, topic.partitions.len(), budget)?;
        named.push((topic.topic.into_owned(), topic.partitions.iter().map(PartitionIndex).collect()));
    }
    let refuse_all = |refusal| refuse(head, &refusal, &named).map(Decided::from);
    if !context.allows(Operation::Alter, Resource::Cluster) {
        return refuse_all(Refusal::of(ErrorCode::ClusterAuthorizationFailed));
    }
    let election = match request.election_type {
        0 => Election::Preferred,
        1 => Election::Unclean,
        unknown => {
            return refuse_all(Refusal::new(ErrorCode::InvalidRequest, format!("Unknown election type {unknown}")));
        }
    };

    // A null list means all partitions.
    let selected = request.topic_partitions.as_ref().map(|_| named.as_slice());
    let decision =
        controller.decide(context.view.config, |cluster, _| decide_elect_leaders(cluster, selected, election));
    let decision = decision.ok_or(Failure::NoController)?;

    let reply = encode(head, ErrorCode::None, decision.reply)?;
    let commit_point = controller.with_reason("a client requested an election", |controller| {
        controller.append_independent(&decision.records, context.now)
    });
    let timeout = millis(request.timeout_ms);
    Ok(Decided::once(commit_point, timeout, reply, move |code| refuse(head, &Refusal::of(code), &named)))
}

/// Builds the response to a request that is refused as a whole. The error is repeated for each partition.
fn refuse(head: Head, refusal: &Refusal, named: &[(String, Vec<PartitionIndex>)]) -> Result<Encoded, Failure> {
    let elections = named.iter().map(|(topic, partitions)| {
        (topic.clone(), partitions.iter().map(|index| (*index, Err(refusal.clone()))).collect())
    });
    encode(head, refusal.code, elections.collect())
}

fn encode(head: Head, code: ErrorCode, elections: Elections) -> Result<Encoded, Failure> {
    let result = |(index, result): (PartitionIndex, Result<(), Refusal>)| {
        let (error_code, error_message) = error_fields(result.as_ref().err());
        PartitionResult { partition_id: index.0, error_code, error_message }
    };
    let results = elections.into_iter().map(|(topic, results)| ReplicaElectionResult {
        topic: topic.into(),
        partition_result: results.into_iter().map(result).collect(),
    });
    head.encode(&ElectLeadersResponse {
        throttle_time_ms: head.throttle(),
        // Version 0 has no top-level error code.
        error_code: if 1 <= head.version { code.code() } else { 0 },
        replica_election_results: results.collect(),
    })
}
