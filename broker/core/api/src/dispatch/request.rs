//! The entry point for all Kafka requests to a node, and the dispatch tables that decode a request for its handler.
//!
//! A request passes its client's quotas (`throttle`), the limit on its width (`wide`) and the external policy (`policy`).
//! The tables here have the APIs that are answered from the context alone or by the node; those of the controller have their own.

use std::sync::Arc;

use ottla_vocabulary::Now;
use ottla_waiting::MaybeReady;
use ottla_wire::{AddPartitionsToTxnRequest, ApiKey, FetchRequest};

use super::hand_over::hand_over;
use super::{policy, preflight, throttle, wide};
use crate::call::{Answer, Answered, Apis, Body, Context, Failure, Handled, Peer, now, read, receive};
use crate::handlers::{
    acls, alter_replica_log_dirs, api_versions, configs, delegation_tokens, delete_records, deliver, describe_cluster,
    describe_log_dirs, describe_producers, describe_topic_partitions, envelope, fetch, find_coordinator, group,
    list_offsets, metadata, offset_for_leader_epoch, produce, queue, quotas, sasl, scram_credentials, share_state,
    telemetry, transaction,
};

impl Apis {
    /// Handles one request. Returns a future if the request has to wait; dropping the future cancels the request.
    pub fn handle(self: &Arc<Self>, now: Now, peer: &Peer, frame: &[u8]) -> MaybeReady<Answer> {
        self.handle_pipelined(now, peer, frame).answer
    }

    /// Like [`Apis::handle`], for a shell that can work on several requests of a connection at once.
    pub fn handle_pipelined(self: &Arc<Self>, now: Now, peer: &Peer, frame: &[u8]) -> Handled {
        self.node.count_request();
        let known = self.known();
        match receive(now, peer, known.view(self), frame) {
            Ok((context, body)) if !self.node.usage.has_quotas(&known.image) => authorized(self, &context, body),
            Ok((context, body)) => {
                throttle::charged(self, context, body, |context, body| authorized(self, context, body))
            }
            Err(close) => MaybeReady::Now(Answer::Close(close)).into(),
        }
    }
}

/// Answers a request that fits into the memory, consulting the policy if one applies to the peer.
fn authorized<'a>(apis: &Arc<Apis>, context: &Context<'a>, body: Body<'a>) -> Handled {
    if let Some(refusal) = wide::check(apis, context, &body) {
        return MaybeReady::Now(refusal).into();
    }
    let authorization = &context.view.config.authorization;
    let is_super_user = || authorization.iter().any(|config| config.super_users.contains(&context.peer.principal));
    match &apis.hooks.policy {
        Some(policy) if !is_super_user() => policy::until_ruled(apis, policy, context, &body, answer),
        _ => answer(apis, context, body),
    }
}

fn answer<'a>(apis: &Arc<Apis>, context: &Context<'a>, body: Body<'a>) -> Handled {
    dispatch(apis, context, body)
        .unwrap_or_else(|failure| MaybeReady::Now(Answer::Close(failure.close(context.head))).into())
}

/// Dispatches the APIs that are answered from the context alone, and those that set more of [`Handled`] than its
/// answer. Passes all others to [`dispatch_to_node`].
fn dispatch<'a>(apis: &Arc<Apis>, context: &Context<'a>, mut body: Body<'a>) -> Result<Handled, Failure> {
    if let Some(refusal) = delegation_tokens::refusal(context) {
        return refusal.map(now).map(Handled::from);
    }
    let Body { reader, budget, .. } = &mut body;
    let encoded = match context.head.api {
        ApiKey::ApiVersions => api_versions::handle(apis, context, reader),
        ApiKey::DescribeCluster => {
            describe_cluster::handle(context, &read(context, reader)?, apis.node.controller.leader())
        }
        ApiKey::DescribeTopicPartitions => describe_topic_partitions::handle(context, &read(context, reader)?),
        ApiKey::DescribeAcls => acls::describe::handle(context, &read(context, reader)?),
        ApiKey::DescribeConfigs => configs::describe::handle(apis, context, &read(context, reader)?),
        ApiKey::ListConfigResources => configs::list::handle(context, &read(context, reader)?),
        ApiKey::DescribeUserScramCredentials => scram_credentials::describe(context, &read(context, reader)?),
        ApiKey::DescribeClientQuotas => quotas::describe(context, &read(context, reader)?),
        ApiKey::DescribeDelegationToken => delegation_tokens::describe(context, &read(context, reader)?),
        ApiKey::SaslHandshake => sasl::refuse_handshake(context, &read(context, reader)?),
        ApiKey::SaslAuthenticate => sasl::refuse_authenticate(context, &read(context, reader)?),
        ApiKey::Produce => return produce::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::Fetch => {
            let request: FetchRequest<'_> = read(context, reader)?;
            let is_internal = 0 <= fetch::replica_id(context.version(), &request);
            let answer = if context.is_at_controller() {
                fetch::handle_metadata(apis, context, &request, budget)
            } else if deliver::is_delivery(&request) {
                deliver::handle(apis, context, &request)
            } else {
                fetch::handle(apis, context, &request, budget)
            };
            return Ok(classified(context, answer, is_internal));
        }
        ApiKey::AddPartitionsToTxn => {
            let request: AddPartitionsToTxnRequest<'_> = read(context, reader)?;
            let is_internal =
                !request.transactions.is_empty() && request.transactions.iter().all(|one| one.verify_only);
            let answer = transaction::add_partitions::handle(apis, context, &request);
            return Ok(classified(context, answer, is_internal));
        }
        _ => return dispatch_to_node(apis, context, body).map(Handled::from),
    };
    encoded.map(now).map(Handled::from)
}

/// Sets [`Handled::is_internal`], also after a failure, because a request that the policy has yet to rule on is repeated.
fn classified(context: &Context<'_>, answer: Answered, is_internal: bool) -> Handled {
    let answer = answer.unwrap_or_else(|failure| MaybeReady::Now(Answer::Close(failure.close(context.head))));
    Handled { is_internal, ..Handled::from(answer) }
}

/// Dispatches the APIs that call the node, and hands all others to the controller.
fn dispatch_to_node<'a>(apis: &Arc<Apis>, context: &Context<'a>, mut body: Body<'a>) -> Answered {
    let Body { reader, budget, .. } = &mut body;
    match context.head.api {
        ApiKey::Metadata => metadata::handle(apis, context, &read(context, reader)?, Apis::handle),
        ApiKey::FindCoordinator => find_coordinator::handle(apis, context, &read(context, reader)?),
        ApiKey::OffsetCommit => group::offset_commit::handle(apis, context, &read(context, reader)?),
        ApiKey::OffsetFetch => group::offset_fetch::handle(apis, context, &read(context, reader)?),
        ApiKey::JoinGroup => group::join::handle(apis, context, &read(context, reader)?),
        ApiKey::Heartbeat => group::heartbeat::handle(apis, context, &read(context, reader)?),
        ApiKey::LeaveGroup => group::leave::handle(apis, context, &read(context, reader)?),
        ApiKey::SyncGroup => group::sync::handle(apis, context, &read(context, reader)?),
        ApiKey::ConsumerGroupHeartbeat => group::consumer_heartbeat::handle(apis, context, &read(context, reader)?),
        ApiKey::ConsumerGroupDescribe => group::consumer_describe::handle(apis, context, &read(context, reader)?),
        ApiKey::DescribeGroups => group::describe::handle(apis, context, &read(context, reader)?),
        ApiKey::ListGroups => group::list::handle(apis, context, &read(context, reader)?),
        ApiKey::DeleteGroups => group::delete::handle(apis, context, &read(context, reader)?),
        ApiKey::OffsetDelete => group::offset_delete::handle(apis, context, &read(context, reader)?),
        ApiKey::ShareFetch => queue::fetch::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::ShareAcknowledge => queue::acknowledge::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::GetTelemetrySubscriptions => telemetry::subscribe(apis, context, &read(context, reader)?),
        ApiKey::PushTelemetry => telemetry::push(apis, context, &read(context, reader)?),
        ApiKey::Envelope => envelope::handle(apis, context, &read(context, reader)?, Apis::handle),
        ApiKey::ListOffsets => list_offsets::handle(apis, context, &read(context, reader)?),
        ApiKey::DeleteRecords => delete_records::handle(apis, context, &read(context, reader)?),
        ApiKey::OffsetForLeaderEpoch => offset_for_leader_epoch::handle(apis, context, &read(context, reader)?),
        ApiKey::DescribeProducers => describe_producers::handle(apis, context, &read(context, reader)?),
        ApiKey::AlterReplicaLogDirs => alter_replica_log_dirs::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::DescribeLogDirs => describe_log_dirs::handle(apis, context, &read(context, reader)?),
        ApiKey::InitProducerId => transaction::init_producer_id::handle(apis, context, &read(context, reader)?),
        ApiKey::AddOffsetsToTxn => transaction::add_offsets::handle(apis, context, &read(context, reader)?),
        ApiKey::EndTxn => transaction::end::handle(apis, context, &read(context, reader)?),
        ApiKey::WriteTxnMarkers => transaction::write_markers::handle(apis, context, &read(context, reader)?),
        ApiKey::TxnOffsetCommit => transaction::offset_commit::handle(apis, context, &read(context, reader)?),
        ApiKey::DescribeTransactions => transaction::describe::handle(apis, context, &read(context, reader)?),
        ApiKey::ListTransactions => transaction::list::handle(apis, context, &read(context, reader)?),
        ApiKey::AlterConfigs | ApiKey::IncrementalAlterConfigs => preflight::handle(apis, context, body),
        _ => dispatch_newer_groups(apis, context, body),
    }
}

/// Continues [`dispatch_to_node`] with the APIs that coordinate share and streams groups.
fn dispatch_newer_groups<'a>(apis: &Arc<Apis>, context: &Context<'a>, mut body: Body<'a>) -> Answered {
    let reader = &mut body.reader;
    match context.head.api {
        ApiKey::ShareGroupHeartbeat => group::share::heartbeat::handle(apis, context, &read(context, reader)?),
        ApiKey::ShareGroupDescribe => group::share::describe::handle(apis, context, &read(context, reader)?),
        ApiKey::DescribeShareGroupOffsets => {
            group::share::describe_offsets::handle(apis, context, &read(context, reader)?)
        }
        ApiKey::AlterShareGroupOffsets => group::share::alter_offsets::handle(apis, context, &read(context, reader)?),
        ApiKey::DeleteShareGroupOffsets => group::share::delete_offsets::handle(apis, context, &read(context, reader)?),
        ApiKey::StreamsGroupHeartbeat => {
            group::streams::heartbeat::handle(apis, context, &read(context, reader)?, Apis::handle)
        }
        ApiKey::StreamsGroupDescribe => group::streams::describe::handle(apis, context, &read(context, reader)?),
        ApiKey::StreamsGroupTopologyDescriptionUpdate => {
            group::streams::refuse_description(context, &read(context, reader)?).map(now)
        }
        ApiKey::InitializeShareGroupState => share_state::initialize(apis, context, &read(context, reader)?),
        ApiKey::ReadShareGroupState => share_state::read(apis, context, &read(context, reader)?),
        ApiKey::WriteShareGroupState => share_state::write(apis, context, &read(context, reader)?),
        ApiKey::DeleteShareGroupState => share_state::delete(apis, context, &read(context, reader)?),
        ApiKey::ReadShareGroupStateSummary => share_state::summarize(apis, context, &read(context, reader)?),
        _ => hand_over(apis, context, body),
    }
}
