//! Looks up the topics, partitions and broker endpoints that a request refers to.
//!
//! Authorization comes before the lookup, so an unauthorized peer cannot tell whether a topic name exists.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_metadata::image::{Broker, Topic};
use ottla_replicas::partition::TopicKey;
use ottla_vocabulary::{NodeId, PartitionIndex, TopicId, TopicName};
use ottla_wire::{Array, Budget, ErrorCode, WireError};

use super::authorizer::{Operation, Resource};
use super::context::Context;

/// A topic of the image, or the error to return for it.
pub(crate) type Found<'a> = Result<&'a Arc<Topic>, ErrorCode>;

/// Looks up a topic by name, if the peer may perform the operation on it.
pub(crate) fn of_name<'a>(context: &Context<'a>, operation: Operation, name: &str) -> Found<'a> {
    if !context.allows(operation, Resource::Topic(name)) {
        return Err(ErrorCode::TopicAuthorizationFailed);
    }
    find(context, name)
}

/// Looks up a topic by name, without authorization.
pub(crate) fn find<'a>(context: &Context<'a>, name: &str) -> Found<'a> {
    context.view.image.topics.by_text(name).ok_or(ErrorCode::UnknownTopicOrPartition)
}

/// Looks up a topic as a fetch names it, without authorization.
pub(crate) fn of_key<'a>(context: &Context<'a>, key: &TopicKey) -> Option<&'a Topic> {
    match key {
        TopicKey::Id(id) => context.view.image.topics.get(TopicId(*id)).map(Arc::as_ref),
        TopicKey::Name(name) => context.view.image.topics.by_text(name).map(Arc::as_ref),
    }
}

/// Looks up a topic by id, if the peer may perform the operation on it.
pub(crate) fn of_id<'a>(context: &Context<'a>, operation: Operation, id: TopicId) -> Found<'a> {
    let topic = context.view.image.topics.get(id).ok_or(ErrorCode::UnknownTopicId)?;
    if context.allows(operation, Resource::Topic(topic.name.as_str())) {
        Ok(topic)
    } else {
        Err(ErrorCode::TopicAuthorizationFailed)
    }
}

/// Checks that the topic has the partition.
pub(crate) fn has_partition(topic: &Topic, index: PartitionIndex) -> Result<(), ErrorCode> {
    topic.partition(index).map(|_| ()).ok_or(ErrorCode::UnknownTopicOrPartition)
}

/// Charges a topic name that is compared, copied or quoted once for each of its partitions. Only the bytes beyond the
/// longest valid name count, so this refuses no legitimate request.
pub(crate) fn charge_name(name: &str, partitions: usize, budget: &mut Budget) -> Result<(), WireError> {
    budget.charge::<u8>(name.len().saturating_sub(TopicName::LENGTH_MAX).saturating_mul(partitions))
}

/// Keeps the first element of each name, with whether the name occurs again.
pub(crate) fn once_by_name<T, K: Ord>(all: impl Iterator<Item = T>, name: impl Fn(&T) -> K) -> Vec<(T, bool)> {
    let (mut firsts, mut places) = (Vec::new(), BTreeMap::new());
    for one in all {
        let place = *places.entry(name(&one)).or_insert(firsts.len());
        match firsts.get_mut(place) {
            Some((_, is_repeated)) => *is_repeated = true,
            None => firsts.push((one, false)),
        }
    }
    firsts
}

/// Removes repeated elements, keeping the first of each in order. A name takes a few bytes and its description can be
/// large, so answering repeats would make the response quadratic in the size of the request.
pub(crate) fn once<T>(mut all: Vec<T>, compare: impl Fn(&T, &T) -> Ordering) -> Vec<T> {
    if all.len() < 2 {
        return all;
    }
    // A frame is smaller than 2 GiB, so the count fits.
    let mut places: Vec<u32> = (0..all.len() as u32).collect();
    let order = |a: &u32, b: &u32| compare(&all[*a as usize], &all[*b as usize]);
    places.sort_unstable_by(|a, b| order(a, b).then(a.cmp(b)));
    let mut is_again = vec![false; all.len()];
    for same in places.chunk_by(|a, b| order(a, b).is_eq()) {
        same.iter().skip(1).for_each(|place| is_again[*place as usize] = true);
    }
    let mut is_again = is_again.into_iter();
    all.retain(|_| !is_again.next().unwrap_or(false));
    all
}

/// Removes repeated partitions, including those under a repeated topic. Names can be 32 KiB long, so they are not compared
/// for each partition.
pub fn distinct_partitions<'a, K: Clone + Ord>(
    topics: impl Iterator<Item = (K, Array<'a, i32>)>,
) -> impl Iterator<Item = (K, Vec<PartitionIndex>)> {
    let mut seen = BTreeMap::<K, BTreeSet<i32>>::new();
    topics.map(move |(topic, partitions)| {
        let seen = seen.entry(topic.clone()).or_default();
        (topic, partitions.iter().filter(|index| seen.insert(*index)).map(PartitionIndex).collect())
    })
}

/// The client id with which Kafka's own tools may write to internal topics.
const ADMIN_CLIENT: &str = "__admin_client";

/// Checks that the client may write to the topic. Internal topics are reserved for coordinators, and the audit topic for its leader.
pub(crate) fn is_writable(context: &Context<'_>, topic: &Topic) -> Result<(), ErrorCode> {
    let is_reserved = topic.name.is_internal() && context.client_id != Some(ADMIN_CLIENT);
    if is_reserved || topic.name.as_str() == ottla_audit::TOPIC {
        Err(ErrorCode::InvalidTopicException)
    } else {
        Ok(())
    }
}

/// The endpoint at which a client reaches a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Reached<'a> {
    pub(crate) node: NodeId,
    pub(crate) host: &'a str,
    pub(crate) port: i32,
    pub(crate) rack: Option<&'a str>,
}

/// Returns a broker's endpoint for the listener that the peer is connected to.
pub(crate) fn endpoint<'a>(context: &Context<'a>, node: NodeId) -> Option<Reached<'a>> {
    let broker = context.view.image.cluster.broker(node)?;
    endpoint_of(context, broker)
}

/// Like [`endpoint`], for a broker's registration.
pub(crate) fn endpoint_of<'a>(context: &Context<'a>, broker: &'a Broker) -> Option<Reached<'a>> {
    let listener = &context.peer.listener.name;
    let endpoint = broker.endpoints.iter().find(|endpoint| endpoint.listener == *listener)?;
    let rack = broker.rack.as_deref();
    Some(Reached { node: broker.id, host: &endpoint.host, port: i32::from(endpoint.port), rack })
}

/// Returns the endpoints of all unfenced brokers for the peer's listener.
pub(crate) fn live_brokers<'a>(context: &Context<'a>) -> impl Iterator<Item = Reached<'a>> {
    let context = *context;
    let brokers = context.view.image.cluster.brokers.values().filter(|broker| !broker.fenced);
    brokers.filter_map(move |broker| endpoint_of(&context, broker))
}
