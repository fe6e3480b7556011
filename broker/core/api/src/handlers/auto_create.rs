//! Automatic topic creation, for topics named in a Metadata request and for the internal topics of coordinators.
//! Corresponds to Kafka's AutoTopicCreationManager.

use std::borrow::Cow;
use std::sync::Arc;

use ottla_audit::Author;
use ottla_config::BrokerConfig;
use ottla_controller::{ActiveController, log_creation_failures};
use ottla_coordinators::{OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC};
use ottla_quotas::Kind;
use ottla_vocabulary::TopicName;
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_wire::frame::request_frame;
use ottla_wire::{
    ApiKey, CreateTopicsRequest, CreateTopicsResponse, ErrorCode, Message, Reader, ResponseHeader, WireError,
};

use crate::call::{Answer, Apis, Close, Context, Failure, Submit};

/// The timeout of a CreateTopics request to another controller.
const TIMEOUT_MS: i32 = 30_000;

/// Returns the topic as Kafka would create it: internal topics have their own settings, and others use the defaults.
pub(crate) fn topic(config: &BrokerConfig, name: &TopicName) -> CreatableTopic<'static> {
    let (partitions, replication_factor, configs) = match name.as_str() {
        OFFSETS_TOPIC => {
            let configs = vec![
                ("cleanup.policy", "compact".to_owned()),
                ("segment.bytes", config.offsets.segment_bytes.to_string()),
                ("compression.type", "producer".to_owned()),
            ];
            (config.offsets.partitions, config.offsets.replication_factor, configs)
        }
        TRANSACTIONS_TOPIC => {
            let configs = vec![
                ("unclean.leader.election.enable", "false".to_owned()),
                ("compression.type", "uncompressed".to_owned()),
                ("cleanup.policy", "compact".to_owned()),
                ("min.insync.replicas", config.transactions.in_sync_replicas_min.to_string()),
                ("segment.bytes", config.transactions.segment_bytes.to_string()),
            ];
            (config.transactions.partitions, config.transactions.replication_factor, configs)
        }
        SHARE_STATE_TOPIC => {
            let configs = vec![
                ("cleanup.policy", "delete".to_owned()),
                ("retention.ms", "-1".to_owned()),
                ("compression.type", "producer".to_owned()),
                ("min.insync.replicas", config.share_state.in_sync_replicas_min.to_string()),
                ("segment.bytes", config.share_state.segment_bytes.to_string()),
                // Kafka omits this, so that a broker's `log.retention.bytes` deletes state that is still needed.
                ("retention.bytes", "-1".to_owned()),
            ];
            (config.share_state.partitions, config.share_state.replication_factor, configs)
        }
        _ => (config.topics.partitions, config.topics.replication_factor.unwrap_or(-1), Vec::new()),
    };
    let configs = configs
        .into_iter()
        .map(|(name, value)| CreatableTopicConfig { name: Cow::Borrowed(name), value: Some(Cow::Owned(value)) });
    CreatableTopic {
        name: Cow::Owned(name.as_str().to_owned()),
        num_partitions: partitions as i32,
        replication_factor,
        configs: configs.collect(),
        ..CreatableTopic::default()
    }
}

/// Creates the topics that a client named in a Metadata request. The request is made on its behalf if the controller
/// must charge a mutation quota, or is on another node and would not learn the author otherwise.
pub(crate) fn create_for_client(
    apis: &Arc<Apis>,
    context: &Context<'_>,
    topics: Vec<CreatableTopic<'static>>,
    submit: impl Submit,
) -> Result<(), Failure> {
    if topics.is_empty() {
        return Ok(());
    }
    if context.quota(Kind::Mutation).is_some() {
        return create_as_client(apis, context, topics, submit, drop);
    }
    if apis.node.controller.active() == ActiveController::Here {
        spawn_creation(apis, Some(context.author()), topics);
        return Ok(());
    }
    let this = Arc::clone(apis);
    let asked = topics.clone();
    create_as_client(apis, context, topics, submit, move |answer| on_forwarded(&this, asked, &answer))
}

/// Logs failures. A controller that does not accept the client is asked again in this broker's name: the broker has
/// authorized the client, and a separate controller may lack its `super.users` or its policy.
fn on_forwarded(apis: &Apis, mut topics: Vec<CreatableTopic<'static>>, answer: &Answer) {
    match answer {
        Answer::Reply(reply) => {
            let Ok(response) = read_response(&reply.bytes) else { return };
            let (denied, others): (Vec<_>, Vec<_>) =
                response.topics.iter().partition(|one| one.error_code == ErrorCode::TopicAuthorizationFailed.code());
            log_creation_failures(others.into_iter());
            topics.retain(|topic| denied.iter().any(|one| one.name == topic.name));
            create_in_background(apis, topics);
        }
        Answer::Close(Close::Refused(_)) => create_in_background(apis, topics),
        Answer::Close(close) => tracing::warn!("cannot auto-create topics: {close}"),
        Answer::Silent { .. } => {}
    }
}

/// Sends CreateTopics in the background with the client's permissions and quota, and passes the answer to `then`. The
/// request has the latest version. Topics that are being created already are left out.
pub(crate) fn create_as_client(
    apis: &Arc<Apis>,
    context: &Context<'_>,
    mut topics: Vec<CreatableTopic<'static>>,
    submit: impl Submit,
    then: impl FnOnce(Answer) + Send + 'static,
) -> Result<(), Failure> {
    let Some(reservation) = apis.creating.reserve(&mut topics) else { return Ok(()) };
    let request = CreateTopicsRequest { topics: topics.into(), timeout_ms: TIMEOUT_MS, validate_only: false };
    let frame = request_frame(&request, CreateTopicsRequest::VERSION_MAX, 0, context.client_id);
    let frame = frame.map_err(Failure::Unwritable)?.into_bytes();
    let answer = submit(apis, context.now, context.peer, &frame[4..]);
    apis.node.runtime().spawn(Box::pin(async move {
        let answer = answer.get().await;
        drop(reservation);
        then(answer);
    }));
    Ok(())
}

/// Asks the active controller to create these topics, without waiting for the result. The client will retry.
pub(crate) fn create_in_background(apis: &Apis, topics: Vec<CreatableTopic<'static>>) {
    spawn_creation(apis, None, topics);
}

fn spawn_creation(apis: &Apis, author: Option<Author>, mut topics: Vec<CreatableTopic<'static>>) {
    let Some(reservation) = apis.creating.reserve(&mut topics) else { return };
    let controller = Arc::clone(&apis.node.controller);
    apis.node.runtime().spawn(Box::pin(async move {
        controller.create_topics(author, topics).await;
        drop(reservation);
    }));
}

/// Decodes the reply to [`create_as_client`].
pub(crate) fn read_response(frame: &[u8]) -> Result<CreateTopicsResponse<'_>, WireError> {
    let (mut reader, version) = (Reader::new(frame), CreateTopicsResponse::VERSION_MAX);
    let _length = reader.int32()?;
    ResponseHeader::read_frame(&mut reader, ApiKey::CreateTopics, version)?;
    CreateTopicsResponse::read(&mut reader, version)
}
