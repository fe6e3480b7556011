//! TxnOffsetCommit: offsets that take effect when a transaction commits. Needs Write on the transactional id, Read on
//! the group, and Read on each topic.

use std::sync::Arc;

use ottla_groups::Reply;
use ottla_groups::request::{Commit, Identity, OffsetCommit};
use ottla_transactions::{Producer, TransactionVersion, TransactionalId};
use ottla_vocabulary::{GroupId, LeaderEpoch, MemberId, Offset};
use ottla_wire::txn_offset_commit_response::{TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic};
use ottla_wire::{ErrorCode, TxnOffsetCommitRequest, TxnOffsetCommitResponse};

use super::may;
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, TopicWork, now};
use crate::handlers::group::offset_commit::{Offsets, Topic, codes};
use crate::handlers::group::{self, GroupReply, partitions};

/// The first version whose clients can handle COORDINATOR_LOAD_IN_PROGRESS (KAFKA-7296).
const LOAD_IN_PROGRESS: i16 = 2;
/// The first version that knows TRANSACTION_ABORTABLE.
const ABORTABLE: i16 = 4;
/// From this version on the broker adds the group's partition to the transaction (KIP-890).
const ADDS_PARTITION: i16 = 5;
/// From this version on topics are named by their ids, and errors are those of OffsetCommit (KIP-1319).
const BY_ID: i16 = 6;

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &TxnOffsetCommitRequest<'_>) -> Answered {
    let allowed = may(context, Operation::Write, &request.transactional_id)
        .and_then(|()| group::may(context, Operation::Read, &request.group_id));
    let mut read = Offsets::new(allowed, BY_ID <= context.version());
    for topic in &request.topics {
        let commits = topic.partitions.iter().map(|partition| {
            let commit = Commit {
                offset: Offset(partition.committed_offset),
                leader_epoch: LeaderEpoch(partition.committed_leader_epoch),
                metadata: partition.committed_metadata.unwrap_or_default().into_owned(),
            };
            (partition.partition_index, commit)
        });
        read.add(context, &topic.name, topic.topic_id, commits);
    }
    context.ensure_decided()?;
    let (topics, offsets) = (read.topics, read.accepted);
    if offsets.is_empty() {
        return answer(context, topics, Ok(Reply::OffsetCommit(Vec::new()))).map(now);
    }
    if request.group_id.is_empty() {
        return answer(context, topics, Err(ErrorCode::InvalidGroupId)).map(now);
    }
    let who = Identity {
        group: GroupId::new(&request.group_id),
        member: MemberId::new(&request.member_id),
        instance: request.group_instance_id.as_deref().map(str::to_owned),
        generation: request.generation_id_or_member_epoch,
    };
    let index = partitions(context.view.image)(&who.group);
    let knows_group_not_found = BY_ID <= context.version();
    let commit = OffsetCommit { who, retention: None, knows_group_not_found, is_transactional: true, offsets };
    let (transactions, id) = (apis.node.transactions.clone(), TransactionalId::new(&request.transactional_id));
    let producer = Producer::new(request.producer_id, request.producer_epoch);
    let version = TransactionVersion::of_request(context.version(), ADDS_PARTITION);
    let client = context.peer.principal.clone();
    let committed = async move { transactions.commit_offsets(id, producer, version, index, commit, client).await };
    Ok(apis.answer_later(context, committed, |context, reply| answer(context, topics, reply)))
}

fn answer(context: &Context<'_>, topics: Vec<Topic>, reply: GroupReply) -> Result<Encoded, Failure> {
    let topics = codes(topics, reply).map(|TopicWork { name, id, partitions }| {
        let partitions = partitions.iter().map(|one| TxnOffsetCommitResponsePartition {
            partition_index: one.index.0,
            error_code: known_code(context.version(), one.work).code(),
        });
        TxnOffsetCommitResponseTopic { name, topic_id: id.0, partitions: partitions.collect() }
    });
    let topics = topics.collect();
    context.head.encode(&TxnOffsetCommitResponse { throttle_time_ms: context.head.throttle(), topics })
}

fn known_code(version: i16, code: ErrorCode) -> ErrorCode {
    match code {
        ErrorCode::CoordinatorLoadInProgress if version < LOAD_IN_PROGRESS => ErrorCode::CoordinatorNotAvailable,
        ErrorCode::TransactionAbortable if version < ABORTABLE => ErrorCode::InvalidTxnState,
        ErrorCode::StaleMemberEpoch if version < BY_ID => ErrorCode::IllegalGeneration,
        code => code,
    }
}
