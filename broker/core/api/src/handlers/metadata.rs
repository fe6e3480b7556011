//! Metadata: lists the brokers, and topics with their leaders. Clients send it at startup and whenever a leader has
//! moved. A routed client gets stand-ins as the leaders of diskless topics, with the real leader epochs.
//!
//! Needs Describe on each topic. A missing topic is created if auto-creation is enabled and the peer has Create on the
//! cluster or on the topic.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::sync::Arc;

use ottla_metadata::decide::protection::is_reserved;
use ottla_metadata::image::{Partition, Topic};
use ottla_vocabulary::{NodeId, TopicId, TopicName};
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::metadata_request::MetadataRequestTopic;
use ottla_wire::metadata_response::{MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic};
use ottla_wire::{Array, ErrorCode, MetadataRequest, MetadataResponse};

use crate::call::routing::Leaders;
use crate::call::{Answered, Apis, Context, MetadataKey, OPERATIONS_OMITTED, Operation, Resource, Submit, now, topics};
use crate::handlers::auto_create;

/// The maximum number of topics that one request creates. The client's retry creates the rest.
const CREATED_MAX: usize = 1000;

/// A response with fewer partitions is cheap to build, and would only displace large ones from the cache.
const CACHED_PARTITIONS_MIN: usize = 200;

/// A topic that the client may see, or the entry with its error.
type Found<'a> = Result<&'a Topic, Box<MetadataResponseTopic<'a>>>;

/// The topics to create.
type Missing = Vec<CreatableTopic<'static>>;

pub(crate) fn handle<'a>(
    apis: &Arc<Apis>,
    context: &Context<'a>,
    request: &MetadataRequest<'a>,
    submit: impl Submit,
) -> Answered {
    let (version, leaders) = (context.version(), &apis.leaders(context));
    let with_operations = request.include_topic_authorized_operations;
    let mut missing = Vec::new();
    let mut found: Vec<Found<'a>> = Vec::new();
    let asked = match &request.topics {
        // Version 0 has no null, so an empty list means all topics.
        Some(asked) if version == 0 && asked.is_empty() => None,
        asked => asked.as_ref(),
    };
    match asked {
        None => {
            let all = context.view.image.topics.sorted();
            let all = all.into_iter().filter(|topic| may_see(context, topic.name.as_str()));
            found.extend(all.map(|topic| Ok(topic.as_ref())));
        }
        Some(asked) => {
            // Kafka removes duplicates too.
            for topic in topics::once(asked.iter().collect(), by_topic) {
                found.push(look_up(context, request, topic, &mut missing));
            }
        }
    }
    let cluster_operations =
        if request.include_cluster_authorized_operations { cluster_operations(context) } else { OPERATIONS_OMITTED };
    let key = if with_operations || 0 < context.head.throttle_ms {
        None
    } else {
        cache_key(context, leaders, &found, cluster_operations)
    };
    let entry =
        |one: Found<'a>| one.map_or_else(|failed| *failed, |topic| describe(context, leaders, topic, with_operations));
    let build = || {
        context.head.encode(&MetadataResponse {
            throttle_time_ms: context.head.throttle(),
            brokers: brokers(context).collect(),
            cluster_id: Some(Cow::Borrowed(context.view.cluster_id)),
            controller_id: any_live_broker(context).0,
            topics: found.into_iter().map(entry).collect(),
            cluster_authorized_operations: cluster_operations,
            error_code: ErrorCode::None.code(),
        })
    };
    let encoded = match key {
        Some(key) => apis.metadata_cache.get(context.head, key, build)?,
        None => build()?,
    };
    auto_create::create_for_client(apis, context, missing, submit)?;
    Ok(now(encoded))
}

/// Returns `None` for a response that is small or has errors.
fn cache_key(
    context: &Context<'_>,
    leaders: &Leaders<'_>,
    found: &[Found<'_>],
    cluster_operations: i32,
) -> Option<MetadataKey> {
    if found.iter().flatten().map(|topic| topic.partitions.len()).sum::<usize>() < CACHED_PARTITIONS_MIN {
        return None;
    }
    Some(MetadataKey {
        image_end: context.view.image.end,
        listener: context.peer.listener.name.clone(),
        zone: leaders.zone.map(str::to_owned),
        silent_leaders: leaders.silent.clone(),
        cluster_operations,
        topics: found.iter().map(|one| one.as_ref().ok().map(|topic| topic.id)).collect::<Option<_>>()?,
    })
}

/// Returns the broker to advertise as the controller. Any broker will do, because all forward requests (KIP-590). Kafka
/// picks one at random.
pub(crate) fn any_live_broker(context: &Context<'_>) -> NodeId {
    let own = context.view.image.cluster.is_active(context.view.node_id).then_some(context.view.node_id);
    own.or_else(|| topics::live_brokers(context).next().map(|broker| broker.node)).unwrap_or(NodeId::NONE)
}

/// Returns the live brokers, as the response lists them.
pub(crate) fn brokers<'a>(context: &Context<'a>) -> impl Iterator<Item = MetadataResponseBroker<'a>> {
    topics::live_brokers(context).map(|broker| MetadataResponseBroker {
        node_id: broker.node.0,
        host: Cow::Borrowed(broker.host),
        port: broker.port,
        rack: broker.rack.map(Cow::Borrowed),
    })
}

/// Returns the peer's authorized operations on the cluster; none if it may not describe the cluster.
pub(crate) fn cluster_operations(context: &Context<'_>) -> i32 {
    let may_see = context.allows_quietly(Operation::Describe, Resource::Cluster);
    if may_see { context.operations_on(Resource::Cluster) } else { 0 }
}

fn by_topic(one: &MetadataRequestTopic<'_>, other: &MetadataRequestTopic<'_>) -> Ordering {
    (one.topic_id, &one.name).cmp(&(other.topic_id, &other.name))
}

pub(crate) fn may_see(context: &Context<'_>, name: &str) -> bool {
    context.allows_quietly(Operation::Describe, Resource::Topic(name))
}

/// Finds one requested topic.
fn look_up<'a>(
    context: &Context<'a>,
    request: &MetadataRequest<'_>,
    topic: MetadataRequestTopic<'a>,
    missing: &mut Missing,
) -> Found<'a> {
    let (version, with_operations) = (context.version(), request.include_topic_authorized_operations);
    let entry = match (topic.name, topic.topic_id) {
        (Some(_), id) if !id.is_zero() && version < 12 => failed(version, ErrorCode::InvalidRequest, None, TopicId(id)),
        (None, id) if version < 12 => failed(version, ErrorCode::InvalidRequest, None, TopicId(id)),
        (Some(name), id) if id.is_zero() => match topics::of_name(context, Operation::Describe, &name) {
            Ok(topic) => return Ok(topic),
            Err(ErrorCode::UnknownTopicOrPartition) => {
                let code = on_missing(context, request, &name, missing);
                let operations = context.operations_if(with_operations, Resource::Topic(&name));
                let failed = failed(version, code, Some(name), TopicId::default());
                MetadataResponseTopic { topic_authorized_operations: operations, ..failed }
            }
            Err(code) => failed(version, code, Some(name), TopicId::default()),
        },
        (_, id) => match topics::of_id(context, Operation::Describe, TopicId(id)) {
            Ok(topic) => return Ok(topic),
            // A client that may not describe the topic must not learn its name.
            Err(code) => failed(version, code, None, TopicId(id)),
        },
    };
    Err(Box::new(entry))
}

/// Returns the error for a missing topic, and adds the topic to `missing` if it should be created.
fn on_missing(context: &Context<'_>, request: &MetadataRequest<'_>, name: &str, missing: &mut Missing) -> ErrorCode {
    let Ok(topic) = TopicName::new(name) else { return ErrorCode::InvalidTopicException };
    // Versions 0 to 3 have no flag and always request auto-creation.
    let is_wanted = request.allow_auto_topic_creation || context.version() < 4;
    if !is_wanted || !context.view.config.topics.auto_create || is_reserved(name) {
        return ErrorCode::UnknownTopicOrPartition;
    }
    let may = context.allows_quietly(Operation::Create, Resource::Cluster)
        || context.allows(Operation::Create, Resource::Topic(name));
    if !may {
        return ErrorCode::TopicAuthorizationFailed;
    }
    if missing.len() < CREATED_MAX {
        missing.push(auto_create::topic(context.view.config, &topic));
    }
    // Kafka sends this error while the topic is being created, and clients retry.
    ErrorCode::UnknownTopicOrPartition
}

/// Builds the entry for a topic with an error. The name is nullable only from version 12 on.
fn failed<'a>(version: i16, code: ErrorCode, name: Option<Cow<'a, str>>, id: TopicId) -> MetadataResponseTopic<'a> {
    let is_internal = name.as_deref().and_then(|name| TopicName::new(name).ok()).is_some_and(|name| name.is_internal());
    MetadataResponseTopic {
        error_code: code.code(),
        name: if version < 12 { Some(name.unwrap_or_default()) } else { name },
        topic_id: id.0,
        is_internal,
        topic_authorized_operations: OPERATIONS_OMITTED,
        ..MetadataResponseTopic::default()
    }
}

fn describe<'a>(
    context: &Context<'a>,
    leaders: &Leaders<'_>,
    topic: &'a Topic,
    with_operations: bool,
) -> MetadataResponseTopic<'a> {
    let (version, leader_of) = (context.version(), leaders.of(context, topic));
    let partitions = topic.partitions.iter().map(|(index, partition)| {
        let leader = leader_of(partition).filter(|leader| topics::endpoint(context, *leader).is_some());
        let is_known = partition.leader.is_some_and(|leader| context.view.image.cluster.broker(leader).is_some());
        let code = match leader {
            Some(_) => ErrorCode::None,
            None if is_known && 6 <= version => ErrorCode::ListenerNotFound,
            None => ErrorCode::LeaderNotAvailable,
        };
        MetadataResponsePartition {
            error_code: code.code(),
            partition_index: index.0,
            leader_id: leader.unwrap_or(NodeId::NONE).0,
            leader_epoch: partition.leader_epoch.0,
            replica_nodes: ids(&partition.replicas),
            isr_nodes: ids(&partition.isr),
            offline_replicas: offline(context, partition),
        }
    });
    let name = topic.name.as_str();
    MetadataResponseTopic {
        error_code: ErrorCode::None.code(),
        name: Some(Cow::Borrowed(name)),
        topic_id: topic.id.0,
        is_internal: topic.name.is_internal(),
        partitions: partitions.collect(),
        topic_authorized_operations: context.operations_if(with_operations, Resource::Topic(name)),
    }
}

pub(crate) fn ids(nodes: &[NodeId]) -> Array<'static, i32> {
    nodes.iter().map(|node| node.0).collect()
}

/// Returns the replicas whose broker is fenced or unregistered, or whose log directory is offline.
pub(crate) fn offline(context: &Context<'_>, partition: &Partition) -> Array<'static, i32> {
    let is_online = |node: NodeId| {
        let Some(broker) = context.view.image.cluster.broker(node) else { return false };
        !broker.fenced && partition.directory_of(node).is_none_or(|directory| broker.has_online_directory(directory))
    };
    partition.replicas.iter().filter(|node| !is_online(**node)).map(|node| node.0).collect()
}
