//! Requests that name a topic, a group or a partition more than once.

use std::cell::Cell;
use std::cmp::Ordering;

use ottla_api::internals::distinct_partitions;
use ottla_wire::create_partitions_request::CreatePartitionsTopic;
use ottla_wire::describe_producers_request::TopicRequest;
use ottla_wire::{
    CreatePartitionsRequest, CreatePartitionsResponse, DescribeGroupsRequest, DescribeGroupsResponse,
    DescribeProducersRequest, DescribeProducersResponse, ErrorCode,
};

use crate::world::{World, read};

#[test]
fn the_first_occurrence_is_distinguished_from_repeats() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!(["a", "b", "c"].map(|name| world.create(name, 1)), [0; 3]);
    let topic = |name: &'static str| CreatePartitionsTopic { name: name.into(), count: 2, assignments: None };
    let topics = ["b", "a", "b", "c", "b"].into_iter().map(topic).collect();
    let bytes = world.ask(&CreatePartitionsRequest { topics, timeout_ms: 1000, validate_only: false }, 3);
    let response = read::<CreatePartitionsResponse<'_>>(&bytes, 3);
    let results = Vec::from_iter(response.results.iter().map(|result| (result.name, result.error_code)));
    assert_eq!(results, [("a".into(), 0), ("c".into(), 0), ("b".into(), ErrorCode::InvalidRequest.code())]);
}

#[test]
fn repeats_are_removed_and_the_order_is_kept() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    let groups = ["b", "a", "b", "c", "b", "a"].into_iter().map(Into::into).collect();
    let bytes = world.ask(&DescribeGroupsRequest { groups, ..Default::default() }, 5);
    let response = read::<DescribeGroupsResponse<'_>>(&bytes, 5);
    assert_eq!(Vec::from_iter(response.groups.iter().map(|group| group.group_id)), ["b", "a", "c"]);

    let topic =
        |name: &'static str, indexes: Vec<i32>| TopicRequest { name: name.into(), partition_indexes: indexes.into() };
    let topics = vec![topic("a", vec![1, 0, 1]), topic("b", vec![1]), topic("a", vec![1, 2])].into();
    let bytes = world.ask(&DescribeProducersRequest { topics }, 0);
    let response = read::<DescribeProducersResponse<'_>>(&bytes, 0);
    let found =
        response.topics.iter().map(|topic| Vec::from_iter(topic.partitions.iter().map(|one| one.partition_index)));
    assert_eq!(Vec::from_iter(found), [vec![1, 0], vec![1], vec![2]]);
}

/// A name that counts how often it is compared.
#[derive(Clone, PartialEq, Eq)]
struct Name<'a>(&'a str, &'a Cell<u32>);

impl Ord for Name<'_> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.1.set(self.1.get() + 1);
        self.0.cmp(other.0)
    }
}

impl PartialOrd for Name<'_> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

#[test]
fn names_are_not_compared_for_each_partition() {
    let comparisons = Cell::new(0);
    let topics = ["a", "b"].into_iter().map(|name| (Name(name, &comparisons), vec![1; 1000].into()));
    assert_eq!(Vec::from_iter(distinct_partitions(topics).map(|(_, partitions)| partitions.len())), [1, 1]);
    assert!(comparisons.get() < 10);
}
