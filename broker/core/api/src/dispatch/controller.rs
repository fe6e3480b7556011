//! The dispatch table of the APIs that the controller decides. Their requests are decoded and decided one at a time on
//! the controller thread, and answered once the decision is committed and visible in this node's image.

use std::sync::Arc;

use ottla_controller::Controller;
use ottla_vocabulary::Duration;
use ottla_waiting::backlog::Waiting;
use ottla_wire::{ApiKey, WireError};

use crate::call::{Answer, Apis, Body, Close, Context, Decided, Failure, OwnedContext, read};
use crate::handlers::envelope::is_forwarded;
use crate::handlers::{
    acls, alter_partition, alter_partition_reassignments, configs, create_partitions, create_topics, delegation_tokens,
    delete_topics, describe_quorum, elect_leaders, list_partition_reassignments, quorum, quotas, registration,
    scram_credentials, unregister, update_features,
};

/// The least time that a decision gets to take effect. Some clients send a timeout of zero, and would get an error for
/// every change that they make.
const TIMEOUT_MIN: Duration = Duration::from_secs(1);

/// Decodes and decides the request on this node's controller thread.
pub(super) async fn decide_here(apis: Arc<Apis>, late: OwnedContext, frame: Waiting, begin: usize) -> Answer {
    // A request that the client abandons while it is queued is not decided.
    let (deciding, head) = (Arc::clone(&apis), late.head);
    let is_for_client = head.api == ApiKey::Envelope || is_forwarded(head.api);
    let decided = apis.node.controller.submit_cancellable(is_for_client, move |controller, _, now| {
        let known = deciding.known();
        let context = late.context(now, known.view(&deciding));
        let author = is_for_client.then(|| context.author());
        controller.with_author(author, |controller| decide(controller, &context, Body::new(&frame, begin)))
    });
    match decided.await {
        Some(Ok(Decided::Reply(reply))) => Answer::Reply(reply),
        Some(Ok(Decided::Depends { commit_point, timeout, reply, otherwise })) => {
            match apis.node.wait_until_visible(commit_point, timeout.max(TIMEOUT_MIN)).await {
                Ok(()) => reply.into(),
                Err(code) => head.conclude(otherwise(code)),
            }
        }
        Some(Err(failure)) => Answer::Close(failure.close(head)),
        None => Answer::Close(Close::NoController), // the controller has stopped
    }
}

/// Dispatches the APIs that the controller decides. Runs on the controller thread.
fn decide<'a>(controller: &mut Controller, context: &Context<'a>, mut body: Body<'a>) -> Result<Decided, Failure> {
    let Body { reader, budget, .. } = &mut body;
    match context.head.api {
        ApiKey::CreateTopics => create_topics::handle(controller, context, &read(context, reader)?),
        ApiKey::DeleteTopics => delete_topics::handle(controller, context, &read(context, reader)?),
        ApiKey::CreatePartitions => create_partitions::handle(controller, context, &read(context, reader)?),
        ApiKey::CreateAcls => acls::create::handle(controller, context, &read(context, reader)?),
        ApiKey::DeleteAcls => acls::delete::handle(controller, context, &read(context, reader)?),
        ApiKey::AlterConfigs => configs::alter::handle(controller, context, &read(context, reader)?),
        ApiKey::IncrementalAlterConfigs => {
            configs::alter::handle_incremental(controller, context, &read(context, reader)?)
        }
        ApiKey::AlterClientQuotas => quotas::alter(controller, context, &read(context, reader)?),
        ApiKey::UpdateFeatures => update_features::handle(controller, context, &read(context, reader)?),
        ApiKey::AlterUserScramCredentials => scram_credentials::alter(controller, context, &read(context, reader)?),
        ApiKey::CreateDelegationToken => delegation_tokens::create(controller, context, &read(context, reader)?),
        ApiKey::RenewDelegationToken => delegation_tokens::renew(controller, context, &read(context, reader)?),
        ApiKey::ExpireDelegationToken => delegation_tokens::expire(controller, context, &read(context, reader)?),
        ApiKey::DescribeQuorum => describe_quorum::handle(controller, context, &read(context, reader)?),
        ApiKey::AlterPartition => alter_partition::handle(controller, context, &read(context, reader)?),
        ApiKey::ElectLeaders => elect_leaders::handle(controller, context, &read(context, reader)?, budget),
        ApiKey::AlterPartitionReassignments => {
            alter_partition_reassignments::handle(controller, context, &read(context, reader)?, budget)
        }
        ApiKey::ListPartitionReassignments => {
            list_partition_reassignments::handle(controller, context, &read(context, reader)?, budget)
        }
        ApiKey::UnregisterBroker => unregister::broker(controller, context, &read(context, reader)?),
        ApiKey::UnregisterController => unregister::controller(controller, context, &read(context, reader)?),
        ApiKey::AddRaftVoter => quorum::change_voters::add(controller, context, &read(context, reader)?),
        ApiKey::RemoveRaftVoter => quorum::change_voters::remove(controller, context, &read(context, reader)?),
        ApiKey::UpdateRaftVoter => quorum::change_voters::update(controller, context, &read(context, reader)?),
        ApiKey::Vote => quorum::vote::handle(controller, context, &read(context, reader)?),
        ApiKey::BeginQuorumEpoch => quorum::begin_epoch::handle(controller, context, &read(context, reader)?),
        ApiKey::EndQuorumEpoch => quorum::end_epoch::handle(controller, context, &read(context, reader)?),
        ApiKey::FetchSnapshot => quorum::fetch_snapshot::handle(controller, context, &read(context, reader)?),
        ApiKey::ControllerRegistration => {
            registration::register_controller(controller, context, &read(context, reader)?)
        }
        ApiKey::BrokerRegistration => registration::register(controller, context, &read(context, reader)?),
        ApiKey::BrokerHeartbeat => registration::heartbeat(controller, context, &read(context, reader)?),
        ApiKey::AssignReplicasToDirs => registration::assign_directories(controller, context, &read(context, reader)?),
        ApiKey::AllocateProducerIds => registration::allocate(controller, context, &read(context, reader)?),
        api => Err(WireError::UnknownKey { what: "API key", key: i32::from(api.key()) }.into()),
    }
}
