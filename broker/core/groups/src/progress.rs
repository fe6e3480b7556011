//! A copy of each group's committed offsets and assignment, from which its lag is measured.

use std::collections::{BTreeMap, BTreeSet};

use ottla_metadata::image::Topic;
use ottla_vocabulary::{GroupId, Offset, PartitionIndex, Timestamp, TopicId, TopicName};

use crate::consumer::PROTOCOL_TYPE;
use crate::consumer::change::{Partitions, by_topic};
use crate::shard::Shard;

/// How far a group has read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupProgress {
    /// The group's id.
    pub id: GroupId,
    /// The number of members.
    pub members: usize,
    /// The existing topics on which it has committed or, as a share group, has a state; sorted by name.
    pub topics: Vec<TopicProgress>,
}

/// How far a group has read one topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicProgress {
    /// The topic's name.
    pub name: TopicName,
    /// The topic's id.
    pub id: TopicId,
    /// The number of its partitions.
    pub partition_count: usize,
    /// The committed offsets, none of which is negative, each with the time of its commit. A share group has its start
    /// offsets here, without times.
    pub commits: BTreeMap<PartitionIndex, (Offset, Timestamp)>,
    /// For each partition of a share group, the number of finished records after the start offset. A shard knows only
    /// the partitions: the numbers and the start offsets come from the share coordinators.
    pub finished: BTreeMap<PartitionIndex, i64>,
    /// The partitions that are assigned to a member.
    pub assigned: BTreeSet<PartitionIndex>,
}

impl<To> Shard<To> {
    /// Returns the progress of every group in [`Shard::list`].
    pub fn progress(&self) -> Vec<GroupProgress> {
        let classic = self.groups.iter().map(|(id, group)| {
            let consumers = group.members.values().filter(|_| group.protocol_type.as_deref() == Some(PROTOCOL_TYPE));
            let assigned = consumers.flat_map(|member| self.cluster.assigned_partitions(&member.assignment));
            self.progress_of(id, group.members.len(), &assigned.collect())
        });
        let simple = self.simple_groups().map(|id| self.progress_of(id, 0, &Partitions::new()));
        let consumers = self.consumers.iter().map(|(id, group)| {
            let assigned = group.members.iter().flat_map(|(member, _)| group.current(member).held());
            self.progress_of(id, group.members.profiles.len(), &assigned.collect())
        });
        let streams = self.streams.iter().map(|(id, group)| {
            self.progress_of(id, group.members.profiles.len(), &group.assigned_partitions(&self.cluster))
        });
        let shares = self.shares.iter().map(|(id, group)| {
            let (members, assigned) = group.stored.assignment();
            let initialized = by_topic(group.stored.inventory().initialized.iter().copied());
            let topics = initialized.into_iter().filter_map(|(topic, indexes)| {
                let finished = indexes.into_iter().map(|index| (PartitionIndex(index), 0)).collect();
                Some(TopicProgress { finished, ..without_commits(self.cluster.image().topics.get(topic)?, &assigned) })
            });
            let mut topics: Vec<_> = topics.collect();
            topics.sort_by(|one, other| one.name.cmp(&other.name));
            GroupProgress { id: id.clone(), members, topics }
        });
        classic.chain(simple).chain(consumers).chain(streams).chain(shares).collect()
    }

    fn progress_of(&self, id: &GroupId, members: usize, assigned: &Partitions) -> GroupProgress {
        let mut topics: Vec<TopicProgress> = Vec::new();
        for ((name, index), committed) in self.offsets.get(id).into_iter().flatten() {
            let Some(topic) = self.cluster.image().topics.by_name(name) else { continue };
            if committed.offset < Offset::ZERO || self.is_of_former_topic(name, committed) {
                continue;
            }
            if topics.last().is_none_or(|last| last.id != topic.id) {
                topics.push(without_commits(topic, assigned));
            }
            let last = topics.last_mut().expect("it was just added");
            last.commits.insert(*index, (committed.offset, committed.at));
        }
        topics.shrink_to_fit();
        GroupProgress { id: id.clone(), members, topics }
    }
}

fn without_commits(topic: &Topic, assigned: &Partitions) -> TopicProgress {
    let assigned = assigned.range((topic.id, PartitionIndex(0))..=(topic.id, PartitionIndex(i32::MAX)));
    TopicProgress {
        name: topic.name.clone(),
        id: topic.id,
        partition_count: topic.partitions.len(),
        commits: BTreeMap::new(),
        finished: BTreeMap::new(),
        assigned: assigned.map(|(_, index)| *index).collect(),
    }
}
