//! Looks up the topics, partitions and broker endpoints that a request refers to.
//!
//! Authorization comes before the lookup, so an unauthorized peer cannot tell whether a topic name exists.

use std::cmp::Ordering;
use std::iter::Peekable;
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

/// Whether a name is repeated in a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Occurrence {
    Only,
    FirstOfMany,
    Again,
}

/// Classifies each name as unique or repeated. Sorts indexes instead of building a set, because a request can list very
/// many names.
pub(crate) fn occurrences<T>(all: &[T], name: impl Fn(&T) -> &str) -> Vec<Occurrence> {
    let mut places: Vec<usize> = (0..all.len()).collect();
    places.sort_by(|a, b| name(&all[*a]).cmp(name(&all[*b])));
    let mut found = vec![Occurrence::Only; all.len()];
    for same in places.chunk_by(|a, b| name(&all[*a]) == name(&all[*b])) {
        // The sort is stable, so `first` is the earliest occurrence.
        if let [first, again @ ..] = same
            && !again.is_empty()
        {
            found[*first] = Occurrence::FirstOfMany;
            again.iter().for_each(|place| found[*place] = Occurrence::Again);
        }
    }
    found
}

/// Removes repeated elements, keeping the first of each in order. A name takes a few bytes and its description can be
/// large, so answering repeats would make the response quadratic in the size of the request.
pub(crate) fn once<T>(mut all: Vec<T>, compare: impl Fn(&T, &T) -> Ordering) -> Vec<T> {
    if 2 <= all.len() {
        let mut is_again = repeated(&all, compare).into_iter();
        all.retain(|_| !is_again.next().unwrap_or(false));
    }
    all
}

/// Returns, for each element, whether an equal one precedes it.
pub(crate) fn repeated<T>(all: &[T], compare: impl Fn(&T, &T) -> Ordering) -> Vec<bool> {
    // A frame is smaller than 2 GiB, so the count fits.
    let mut places: Vec<u32> = (0..all.len() as u32).collect();
    let order = |a: &u32, b: &u32| compare(&all[*a as usize], &all[*b as usize]);
    places.sort_unstable_by(|a, b| order(a, b).then(a.cmp(b)));
    let mut is_again = vec![false; all.len()];
    for same in places.chunk_by(|a, b| order(a, b).is_eq()) {
        same.iter().skip(1).for_each(|place| is_again[*place as usize] = true);
    }
    is_again
}

/// The partitions of a request, each with the position of its topic in the request.
#[derive(Debug)]
pub(crate) struct Asked {
    all: Vec<(u32, i32)>,
}

impl Asked {
    /// Creates an empty list with room for `count` partitions.
    pub(crate) fn with_capacity(count: usize) -> Asked {
        Asked { all: Vec::with_capacity(count) }
    }

    /// Adds the partitions of one topic.
    pub(crate) fn add(&mut self, topic: usize, partitions: &Array<'_, i32>) {
        // A frame is smaller than 2 GiB, so the position fits.
        self.all.extend(partitions.iter().map(|index| (topic as u32, index)));
    }

    /// Removes repeated partitions, including those under a repeated topic. `compare` orders the topics at two
    /// positions.
    pub(crate) fn once(self, compare: impl Fn(usize, usize) -> Ordering) -> DistinctPartitions {
        // Names can be 32 KiB long, so topics are ranked first instead of being compared for each partition.
        let mut places: Vec<usize> = self.all.chunk_by(|a, b| a.0 == b.0).map(|same| same[0].0 as usize).collect();
        places.sort_unstable_by(|a, b| compare(*a, *b));
        let mut ranks = vec![0_usize; places.iter().max().map_or(0, |last| last + 1)];
        for (rank, same) in places.chunk_by(|a, b| compare(*a, *b).is_eq()).enumerate() {
            same.iter().for_each(|place| ranks[*place] = rank);
        }
        let order = |a: &(u32, i32), b: &(u32, i32)| (ranks[a.0 as usize], a.1).cmp(&(ranks[b.0 as usize], b.1));
        DistinctPartitions { left: once(self.all, order).into_iter().peekable() }
    }
}

/// The distinct partitions of a request, to be consumed topic by topic.
#[derive(Debug)]
pub(crate) struct DistinctPartitions {
    left: Peekable<std::vec::IntoIter<(u32, i32)>>,
}

impl DistinctPartitions {
    /// Takes the partitions of the topic at this position. Positions must be passed in ascending order.
    pub(crate) fn of_topic(&mut self, place: usize) -> impl Iterator<Item = PartitionIndex> {
        std::iter::from_fn(move || self.left.next_if(|(topic, _)| *topic as usize == place))
            .map(|(_, index)| PartitionIndex(index))
    }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_occurrence_is_distinguished_from_repeats() {
        let found = occurrences(&["b", "a", "b", "c", "b"], |name| name);
        use Occurrence::{Again, FirstOfMany, Only};
        assert_eq!(found, vec![FirstOfMany, Only, Again, Only, Again]);
    }

    #[test]
    fn repeats_are_removed_and_the_order_is_kept() {
        let found = once(vec!["b", "a", "b", "c", "b", "a"], Ord::cmp);
        assert_eq!(found, vec!["b", "a", "c"]);

        let mut asked = Asked::with_capacity(6);
        asked.add(0, &vec![1, 0, 1].into());
        asked.add(1, &vec![1].into());
        asked.add(2, &vec![1, 2].into());
        let compare = |one: usize, other: usize| ["a", "b", "a"][one].cmp(["a", "b", "a"][other]);
        let mut found = asked.once(compare);
        let found: Vec<Vec<i32>> = (0..3).map(|place| found.of_topic(place).map(|index| index.0).collect()).collect();
        assert_eq!(found, [vec![1, 0], vec![1], vec![2]]);
    }

    #[test]
    fn names_are_not_compared_for_each_partition() {
        let comparisons = std::cell::Cell::new(0);
        let mut asked = Asked::with_capacity(2000);
        asked.add(0, &vec![1; 1000].into());
        asked.add(1, &vec![1; 1000].into());
        let compare = |one: usize, other: usize| {
            comparisons.set(comparisons.get() + 1);
            one.cmp(&other)
        };
        assert_eq!(asked.once(compare).of_topic(0).count(), 1);
        assert!(comparisons.get() < 10);
    }
}
