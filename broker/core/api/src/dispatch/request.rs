//! Request dispatch: parses the header and the body, and calls the handler of the API.
//!
//! There are three dispatch tables, one for each source of answers: the context alone, the node (through [`Apis`]), and
//! the [`Controller`].

use std::borrow::Cow;
use std::sync::Arc;

use ottla_commit_log::Files;
use ottla_controller::Controller;
use ottla_vocabulary::Now;
use ottla_wire::{ApiKey, Budget, Message, Reader, RequestHeader, WireError};

use crate::call::answer::{Answered, Close, DescriptorOf, Failure, Handled, now};
use crate::call::apis::Apis;
use crate::call::context::{Context, View};
use crate::call::peer::Peer;
use crate::call::response::Head;
use crate::call::served::{is_served, is_version_served};
use crate::dispatch::decided::Decided;
use crate::handlers::{
    acls, alter_partition, alter_partition_reassignments, alter_replica_log_dirs, api_versions, configs,
    create_partitions, create_topics, delegation_tokens, delete_records, delete_topics, describe_cluster,
    describe_log_dirs, describe_producers, describe_quorum, describe_topic_partitions, elect_leaders, envelope, fetch,
    find_coordinator, group, list_offsets, list_partition_reassignments, metadata, offset_for_leader_epoch, produce,
    queue, quorum, quotas, registration, sasl, scram_credentials, share_state, telemetry, transaction, unregister,
    update_features,
};

/// A request's body, and the memory budget for decoding it.
pub(crate) struct Body<'a> {
    pub(crate) frame: &'a [u8],
    reader: Reader<'a>,
    budget: Budget,
}

impl<'a> Body<'a> {
    /// Creates a body that starts at byte `begin` of the frame.
    pub(crate) fn new(frame: &'a [u8], begin: usize) -> Body<'a> {
        let mut reader = Reader::new(frame);
        reader.take(begin).expect("a header is part of its frame");
        Body { frame, reader, budget: Budget::for_frame(frame.len()) }
    }

    /// Returns the reader over the unread bytes.
    pub(crate) fn reader(&mut self) -> &mut Reader<'a> {
        &mut self.reader
    }

    /// Returns the offset of the body in the frame. Valid only before anything has been read.
    pub(crate) fn begin(&self) -> usize {
        self.reader.position()
    }
}

/// The longest principal that is served. Envelopes and delegation tokens hold it in a string of at most 32,767 bytes.
const PRINCIPAL_BYTES_MAX: usize = 32_000;

/// Reads the header of a request.
///
/// # Errors
/// Fails if the header is malformed, if the API or version is not served here, or if the peer's principal is too long.
/// ApiVersions accepts any version.
pub(crate) fn receive<'a>(
    now: Now,
    peer: &'a Peer,
    view: View<'a>,
    frame: &'a [u8],
) -> Result<(Context<'a>, Body<'a>), Close> {
    let mut reader = Reader::new(frame);
    let header = RequestHeader::read_frame(&mut reader).map_err(|error| Close::Header(error.to_string()));
    let (api, header) = header?;
    let version = header.request_api_version;
    let client_id = match header.client_id {
        Some(Cow::Borrowed(id)) => Some(id),
        // A reader always borrows.
        Some(Cow::Owned(_)) | None => None,
    };
    let answers_any_version = api == ApiKey::ApiVersions;
    if !is_served(api, peer.listener.role) || !(answers_any_version || is_version_served(api, version)) {
        return Err(Close::Unserved { key: api.key(), version });
    }
    let principal_bytes = peer.principal.kind().len() + peer.principal.name().len();
    if PRINCIPAL_BYTES_MAX < principal_bytes {
        return Err(Close::LongPrincipal(principal_bytes));
    }
    let head = Head { api, version, correlation_id: header.correlation_id, throttle_ms: view.throttle_ms_min };
    let context = Context { now, head, peer, client_id, view, inquiry: None, veto: None };
    Ok((context, Body::new(frame, reader.position())))
}

fn read<'a, M: Message<'a>>(context: &Context<'a>, reader: &mut Reader<'a>) -> Result<M, WireError> {
    M::read(reader, context.version())
}

/// Dispatches the APIs that are answered from the context alone, and Produce, which alone may overlap with the next
/// request. Passes all others to [`dispatch_to_node`].
pub(crate) fn answer<'a, F: Files>(
    apis: &Arc<Apis<F>>,
    context: &Context<'a>,
    mut body: Body<'a>,
) -> Result<Handled<DescriptorOf<F>>, Failure> {
    if let Some(refusal) = delegation_tokens::refusal(context) {
        return refusal.map(now::<F>).map(Handled::from);
    }
    let Body { reader, budget, .. } = &mut body;
    let encoded = match context.head.api {
        ApiKey::ApiVersions if !is_version_served(ApiKey::ApiVersions, context.version()) => {
            api_versions::unknown_version(context)
        }
        ApiKey::ApiVersions => {
            api_versions::handle(context, &read(context, reader)?, apis.node.controller.kraft_version())
        }
        ApiKey::DescribeCluster => {
            describe_cluster::handle(context, &read(context, reader)?, apis.node.controller.leader())
        }
        ApiKey::DescribeTopicPartitions => describe_topic_partitions::handle(context, &read(context, reader)?, budget),
        ApiKey::DescribeAcls => acls::describe::handle(context, &read(context, reader)?),
        ApiKey::DescribeConfigs => configs::describe::handle(context, &read(context, reader)?, budget),
        ApiKey::ListConfigResources => configs::list::handle(context, &read(context, reader)?, budget),
        ApiKey::DescribeUserScramCredentials => scram_credentials::describe(context, &read(context, reader)?, budget),
        ApiKey::DescribeClientQuotas => quotas::describe(context, &read(context, reader)?),
        ApiKey::DescribeDelegationToken => delegation_tokens::describe(context, &read(context, reader)?, budget),
        ApiKey::SaslHandshake => sasl::refuse_handshake(context, &read(context, reader)?),
        ApiKey::SaslAuthenticate => sasl::refuse_authenticate(context, &read(context, reader)?),
        ApiKey::Produce => return produce::handle(apis, context, &read(context, reader)?, budget),
        _ => return dispatch_to_node(apis, context, body).map(Handled::from),
    };
    encoded.map(now::<F>).map(Handled::from)
}

/// Dispatches the APIs that call the node, and hands all others to the controller.
fn dispatch_to_node<'a, F: Files>(apis: &Arc<Apis<F>>, context: &Context<'a>, mut body: Body<'a>) -> Answered<F> {
    let Body { reader, budget, .. } = &mut body;
    match context.head.api {
        ApiKey::Metadata => metadata::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::FindCoordinator => find_coordinator::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::OffsetCommit => group::offset_commit::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::OffsetFetch => group::offset_fetch::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::JoinGroup => group::join::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::Heartbeat => group::heartbeat::handle(apis, context, &read(context, reader)?),
        ApiKey::LeaveGroup => group::leave::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::SyncGroup => group::sync::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::ConsumerGroupHeartbeat => {
            group::consumer_heartbeat::handle(apis, context, &read(context, reader)?, budget)
        }
        ApiKey::ConsumerGroupDescribe => {
            group::consumer_describe::handle(apis, context, &read(context, reader)?, budget)
        }
        ApiKey::DescribeGroups => group::describe::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::ListGroups => group::list::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::DeleteGroups => group::delete::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::OffsetDelete => group::offset_delete::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::Fetch if context.is_at_controller() => {
            fetch::handle_metadata(apis, context, &read(context, reader)?, budget)
        }
        ApiKey::Fetch => fetch::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::ShareFetch => queue::fetch::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::ShareAcknowledge => queue::acknowledge::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::GetTelemetrySubscriptions => telemetry::subscribe(apis, context, &read(context, reader)?),
        ApiKey::PushTelemetry => telemetry::push(apis, context, &read(context, reader)?),
        ApiKey::Envelope => envelope::handle(apis, context, &read(context, reader)?),
        ApiKey::ListOffsets => list_offsets::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::DeleteRecords => delete_records::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::OffsetForLeaderEpoch => offset_for_leader_epoch::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::DescribeProducers => describe_producers::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::AlterReplicaLogDirs => alter_replica_log_dirs::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::DescribeLogDirs => describe_log_dirs::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::InitProducerId => transaction::init_producer_id::handle(apis, context, &read(context, reader)?),
        ApiKey::AddPartitionsToTxn => {
            transaction::add_partitions::handle(apis, context, &read(context, reader)?, budget)
        }
        ApiKey::AddOffsetsToTxn => transaction::add_offsets::handle(apis, context, &read(context, reader)?),
        ApiKey::EndTxn => transaction::end::handle(apis, context, &read(context, reader)?),
        ApiKey::WriteTxnMarkers => transaction::write_markers::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::TxnOffsetCommit => group::txn_offset_commit::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::DescribeTransactions => transaction::describe::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::ListTransactions => transaction::list::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::AlterConfigs | ApiKey::IncrementalAlterConfigs => configs::preflight::handle(apis, context, body),
        _ => dispatch_newer_groups(apis, context, body),
    }
}

/// Continues [`dispatch_to_node`] with the APIs that coordinate share and streams groups.
fn dispatch_newer_groups<'a, F: Files>(apis: &Arc<Apis<F>>, context: &Context<'a>, mut body: Body<'a>) -> Answered<F> {
    let Body { reader, budget, .. } = &mut body;
    match context.head.api {
        ApiKey::ShareGroupHeartbeat => group::share::heartbeat::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::ShareGroupDescribe => group::share::describe::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::DescribeShareGroupOffsets => {
            group::share::describe_offsets::handle(apis, context, &read(context, reader)?, budget)
        }
        ApiKey::AlterShareGroupOffsets => {
            group::share::alter_offsets::handle(apis, context, &read(context, reader)?, budget)
        }
        ApiKey::DeleteShareGroupOffsets => {
            group::share::delete_offsets::handle(apis, context, &read(context, reader)?, budget)
        }
        ApiKey::StreamsGroupHeartbeat => {
            group::streams::heartbeat::handle(apis, context, &read(context, reader)?, budget)
        }
        ApiKey::StreamsGroupDescribe => {
            group::streams::describe::handle(apis, context, &read(context, reader)?, budget)
        }
        ApiKey::StreamsGroupTopologyDescriptionUpdate => {
            group::streams::refuse_description(context, &read(context, reader)?).map(now::<F>)
        }
        ApiKey::InitializeShareGroupState => share_state::initialize(apis, context, &read(context, reader)?, budget),
        ApiKey::ReadShareGroupState => share_state::read(apis, context, &read(context, reader)?, budget),
        ApiKey::WriteShareGroupState => share_state::write(apis, context, &read(context, reader)?, budget),
        ApiKey::DeleteShareGroupState => share_state::delete(apis, context, &read(context, reader)?, budget),
        ApiKey::ReadShareGroupStateSummary => share_state::summarize(apis, context, &read(context, reader)?, budget),
        _ => apis.hand_over(context, body),
    }
}

/// Forwards a request to the active controller, which is another node.
pub(crate) fn forward<'a, F: Files>(apis: &Arc<Apis<F>>, context: &Context<'a>, mut body: Body<'a>) -> Answered<F> {
    let Body { reader, budget, .. } = &mut body;
    match context.head.api {
        ApiKey::AlterConfigs => configs::forwarding::handle(apis, context, &read(context, reader)?, budget),
        ApiKey::IncrementalAlterConfigs => {
            configs::forwarding::handle_incremental(apis, context, &read(context, reader)?, budget)
        }
        _ => Ok(envelope::forward(apis, context, body.frame, body.begin())),
    }
}

/// Dispatches the APIs that the controller decides. Runs on the controller thread.
pub(crate) fn decide<'a, F: Files>(
    controller: &mut Controller<F>,
    context: &Context<'a>,
    mut body: Body<'a>,
) -> Result<Decided<F>, Failure> {
    let Body { reader, budget, .. } = &mut body;
    match context.head.api {
        ApiKey::CreateTopics => create_topics::handle(controller, context, &read(context, reader)?, budget),
        ApiKey::DeleteTopics => delete_topics::handle(controller, context, &read(context, reader)?, budget),
        ApiKey::CreatePartitions => create_partitions::handle(controller, context, &read(context, reader)?, budget),
        ApiKey::CreateAcls => acls::create::handle(controller, context, &read(context, reader)?, budget),
        ApiKey::DeleteAcls => acls::delete::handle(controller, context, &read(context, reader)?, budget),
        ApiKey::AlterConfigs => configs::alter::handle(controller, context, &read(context, reader)?, budget),
        ApiKey::IncrementalAlterConfigs => {
            configs::alter::handle_incremental(controller, context, &read(context, reader)?, budget)
        }
        ApiKey::AlterClientQuotas => quotas::alter(controller, context, &read(context, reader)?, budget),
        ApiKey::UpdateFeatures => update_features::handle(controller, context, &read(context, reader)?, budget),
        ApiKey::AlterUserScramCredentials => {
            scram_credentials::alter(controller, context, &read(context, reader)?, budget)
        }
        ApiKey::CreateDelegationToken => {
            delegation_tokens::create(controller, context, &read(context, reader)?, budget)
        }
        ApiKey::RenewDelegationToken => delegation_tokens::renew(controller, context, &read(context, reader)?),
        ApiKey::ExpireDelegationToken => delegation_tokens::expire(controller, context, &read(context, reader)?),
        ApiKey::DescribeQuorum => describe_quorum::handle(controller, context, &read(context, reader)?, budget),
        ApiKey::AlterPartition => alter_partition::handle(controller, context, &read(context, reader)?, budget),
        ApiKey::ElectLeaders => elect_leaders::handle(controller, context, &read(context, reader)?, budget),
        ApiKey::AlterPartitionReassignments => {
            alter_partition_reassignments::handle(controller, context, &read(context, reader)?, budget)
        }
        ApiKey::ListPartitionReassignments => {
            list_partition_reassignments::handle(controller, context, &read(context, reader)?, budget)
        }
        ApiKey::UnregisterBroker => unregister::broker(controller, context, &read(context, reader)?),
        ApiKey::UnregisterController => unregister::controller(controller, context, &read(context, reader)?),
        ApiKey::AddRaftVoter => quorum::change_voters::add(controller, context, &read(context, reader)?, budget),
        ApiKey::RemoveRaftVoter => quorum::change_voters::remove(controller, context, &read(context, reader)?),
        ApiKey::UpdateRaftVoter => quorum::change_voters::update(controller, context, &read(context, reader)?, budget),
        ApiKey::Vote => quorum::vote::handle(controller, context, &read(context, reader)?),
        ApiKey::BeginQuorumEpoch => quorum::begin_epoch::handle(controller, context, &read(context, reader)?),
        ApiKey::EndQuorumEpoch => quorum::end_epoch::handle(controller, context, &read(context, reader)?, budget),
        ApiKey::FetchSnapshot => quorum::fetch_snapshot::handle(controller, context, &read(context, reader)?),
        ApiKey::ControllerRegistration => {
            registration::register_controller(controller, context, &read(context, reader)?)
        }
        ApiKey::BrokerRegistration => registration::register(controller, context, &read(context, reader)?),
        ApiKey::BrokerHeartbeat => registration::heartbeat(controller, context, &read(context, reader)?),
        ApiKey::AssignReplicasToDirs => {
            registration::assign_directories(controller, context, &read(context, reader)?, budget)
        }
        ApiKey::AllocateProducerIds => registration::allocate(controller, context, &read(context, reader)?),
        api => Err(WireError::UnknownKey { what: "API key", key: i32::from(api.key()) }.into()),
    }
}
