//! The indexes and counts of topics.

use ottla_metadata::image::Topics;
use ottla_metadata::{Metadata, Record};
use ottla_replicated::Machine;
use ottla_vocabulary::{NodeId, TopicId, TopicName, Uuid};
use ottla_wire::{PartitionRecord, RemoveTopicRecord, TopicRecord};

use crate::replay;

const ID: Uuid = Uuid([1; 16]);
const OTHER_ID: Uuid = Uuid([2; 16]);

fn name(text: &str) -> TopicName {
    TopicName::new(text).unwrap()
}

fn topic(name: &'static str, topic_id: Uuid) -> Record {
    TopicRecord { name: name.into(), topic_id }.into()
}

fn partition(partition_id: i32, replicas: &[i32], removing: &[i32]) -> Record {
    let (replicas, removing_replicas) = (replicas.to_vec().into(), removing.to_vec().into());
    PartitionRecord { topic_id: ID, partition_id, replicas, removing_replicas, ..Default::default() }.into()
}

#[test]
fn topics_are_found_by_name_and_by_id_until_they_are_gone() {
    let mut metadata = Metadata::default();
    replay(&mut metadata, [topic("a.b", ID), partition(0, &[], &[])]);
    let of_no_topic = PartitionRecord { topic_id: OTHER_ID, partition_id: 0, ..Default::default() };
    assert!(metadata.replay(metadata.image().end, &of_no_topic.into()).unwrap_err().what.ends_with("not known"));
    let topics = &metadata.image().topics;
    assert_eq!(topics.by_text("a.b").unwrap().id, TopicId(ID));
    assert_eq!(topics.get(TopicId(ID)).unwrap().name, name("a.b"));
    assert_eq!(topics.by_text("a b"), None);
    assert_eq!(topics.partition_count(), 1);
    replay(&mut metadata, [RemoveTopicRecord { topic_id: ID }.into()]);
    let topics = &metadata.image().topics;
    assert_eq!((topics.len(), topics.partition_count(), topics.by_name(&name("a.b"))), (0, 0, None));
    assert_eq!(topics.collision(&name("a_b")), None);
}

#[test]
fn holdings_follow_reassignments_and_deletions() {
    let held = |metadata: &Metadata| {
        [1, 2, 3].map(|id| metadata.image().topics.holdings(NodeId(id))).map(|held| (held.replicas, held.leaders))
    };
    let mut metadata = Metadata::default();
    replay(&mut metadata, [topic("a", ID), partition(0, &[1, 2], &[]), partition(1, &[1, 3], &[])]);
    assert_eq!(held(&metadata), [(2, 2), (1, 0), (1, 0)]);
    replay(&mut metadata, [partition(0, &[3, 2, 1], &[1])]);
    assert_eq!(held(&metadata), [(1, 1), (1, 0), (2, 1)]);
    replay(&mut metadata, [RemoveTopicRecord { topic_id: ID }.into()]);
    assert_eq!(metadata.image().topics, Topics::default());
}

#[test]
fn names_that_differ_in_dots_and_underscores_collide() {
    let mut metadata = Metadata::default();
    replay(&mut metadata, [topic("a.b", ID), topic("ab", OTHER_ID)]);
    let topics = &metadata.image().topics;
    assert_eq!(topics.collision(&name("a_b")), Some(&name("a.b")));
    assert_eq!(topics.collision(&name("ab")), None);
    assert_eq!(topics.collision(&name("a-b")), None);
}
