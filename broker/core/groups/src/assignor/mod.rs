//! The server-side assignors of consumer groups: pure functions from members, subscriptions and topics to a target assignment.
//!
//! Both first decide how many partitions each member gets, and then let `place` choose the partitions. The priorities are those of
//! KIP-848: balance first, then racks (KIP-881), then stickiness. See
//! docs/internals/design/coordinators.md#assignors-and-regular-expressions.

mod place;
mod range;
mod uniform;

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{PartitionIndex, TopicId};

use crate::consumer::change::{PartitionId, Partitions};

/// An assignor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Assignor {
    /// Gives all members the same number of partitions, as far as their subscriptions allow, and moves few partitions.
    Uniform,
    /// Divides each topic among its subscribers. Topics of equal size are divided alike, so that they can be joined.
    Range,
}

/// The input of an assignor.
#[derive(Clone, Debug)]
pub(crate) struct Input<'a> {
    pub(crate) topics: Vec<Topic<'a>>,
    /// The distinct subscriptions, as indexes into `topics`.
    pub(crate) subscriptions: Vec<BTreeSet<usize>>,
    /// The members, sorted by member id.
    pub(crate) members: Vec<Member<'a>>,
}

#[derive(Clone, Debug)]
pub(crate) struct Topic<'a> {
    pub(crate) id: TopicId,
    /// For each partition, the racks of its replicas.
    pub(crate) racks: Vec<Vec<&'a str>>,
}

#[derive(Clone, Debug)]
pub(crate) struct Member<'a> {
    pub(crate) instance: Option<&'a str>,
    pub(crate) rack: Option<&'a str>,
    /// An index into the subscriptions.
    pub(crate) subscription: usize,
    /// Its part of the previous target assignment.
    pub(crate) previous: &'a Partitions,
}

/// Topics that have the same subscribers, so that their partitions are interchangeable. A homogeneous group has one pool.
struct Pool<'i, 'a> {
    topics: Vec<&'i Topic<'a>>,
    /// The subscribers, as sorted indexes into the members.
    members: Vec<usize>,
}

impl Assignor {
    /// Returns the name by which members and `group.consumer.assignors` refer to the assignor.
    pub fn name(self) -> &'static str {
        match self {
            Assignor::Uniform => "uniform",
            Assignor::Range => "range",
        }
    }

    /// Returns the assignor with this name.
    pub fn named(name: &str) -> Option<Assignor> {
        [Assignor::Uniform, Assignor::Range].into_iter().find(|assignor| assignor.name() == name)
    }

    /// Returns the partitions of each member, in the order of the members.
    pub(crate) fn assign(self, input: &Input<'_>) -> Vec<Partitions> {
        match self {
            Assignor::Uniform => uniform::assign(input),
            Assignor::Range => range::assign(input),
        }
    }
}

impl<'a> Input<'a> {
    /// Returns the pools of the subscribed topics, those with the fewest subscribers first.
    fn pools(&self) -> Vec<Pool<'_, 'a>> {
        let mut members_of = vec![Vec::new(); self.subscriptions.len()];
        for (index, member) in self.members.iter().enumerate() {
            members_of[member.subscription].push(index);
        }
        let mut subscriptions_of = vec![Vec::new(); self.topics.len()];
        for (index, topics) in self.subscriptions.iter().enumerate() {
            topics.iter().for_each(|topic| subscriptions_of[*topic].push(index));
        }
        let mut topics_of: BTreeMap<Vec<usize>, Vec<&Topic<'a>>> = BTreeMap::new();
        for (topic, subscriptions) in self.topics.iter().zip(subscriptions_of) {
            topics_of.entry(subscriptions).or_default().push(topic);
        }
        let pools = topics_of.into_iter().map(|(subscriptions, topics)| {
            let mut members: Vec<usize> = subscriptions.iter().flat_map(|index| &members_of[*index]).copied().collect();
            members.sort_unstable();
            Pool { topics, members }
        });
        let mut pools: Vec<_> = pools.filter(|pool| !pool.members.is_empty()).collect();
        pools.sort_by_key(|pool| pool.members.len());
        pools
    }
}

impl Topic<'_> {
    fn partition(&self, index: usize) -> PartitionId {
        (self.id, PartitionIndex(index as i32))
    }
}

#[cfg(test)]
mod tests;
