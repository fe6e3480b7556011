//! The difference between two images.

use std::sync::Arc;

use ottla_metadata::image::{Resource, Topic};
use ottla_metadata::{Delta, Metadata};
use ottla_vocabulary::{NodeId, Offset, Uuid};
use ottla_wire::{
    AbortTransactionRecord, BeginTransactionRecord, ConfigRecord, FeatureLevelRecord, MetadataRecord,
    PartitionChangeRecord, PartitionRecord, RegisterBrokerRecord, RemoveTopicRecord, TopicRecord,
};

use crate::replay;

fn topic(name: &'static str, id: u8) -> [MetadataRecord<'static>; 2] {
    let topic_id = Uuid([id; 16]);
    let partition =
        PartitionRecord { partition_id: 0, topic_id, replicas: vec![1].into(), leader: 1, ..Default::default() };
    [TopicRecord { name: name.into(), topic_id }.into(), partition.into()]
}

fn config(topic: &'static str, value: &'static str) -> MetadataRecord<'static> {
    let (name, value) = ("retention.ms".into(), Some(value.into()));
    ConfigRecord { resource_type: 2, resource_name: topic.into(), name, value }.into()
}

#[test]
fn creations_changes_and_deletions_are_told_apart() {
    let mut metadata = Metadata::default();
    replay(&mut metadata, topic("kept", 1).into_iter().chain(topic("again", 2)).chain([config("again", "1")]));
    let before = metadata.image().clone();
    assert!(Delta::between(&before, metadata.image()).is_empty());

    replay(&mut metadata, [RemoveTopicRecord { topic_id: Uuid([2; 16]) }.into()]);
    replay(&mut metadata, topic("again", 3).into_iter().chain([config("kept", "5")]));
    let change = PartitionChangeRecord { partition_id: 0, topic_id: Uuid([1; 16]), leader: -1, ..Default::default() };
    replay(&mut metadata, [change.into(), FeatureLevelRecord { name: "x".into(), feature_level: 1 }.into()]);
    replay(&mut metadata, [RegisterBrokerRecord { broker_id: 4, ..Default::default() }.into()]);
    let delta = Delta::between(&before, metadata.image());
    let ids = |topics: &[Arc<Topic>]| topics.iter().map(|topic| topic.id.0.0[0]).collect::<Vec<_>>();
    assert_eq!((ids(&delta.created), ids(&delta.deleted)), (vec![3], vec![2]));
    assert_eq!(delta.partitions.len(), 1);
    let changed = &delta.partitions[0];
    assert_ne!(changed.before.as_ref().map(|before| before.leader_epoch), Some(changed.now.leader_epoch));
    assert_eq!(delta.configs, [Resource::topic("again"), Resource::topic("kept")]);
    assert_eq!((delta.brokers, delta.features, delta.quotas), (vec![NodeId(4)], true, false));
}

#[test]
fn a_deleted_topic_takes_its_configuration_along_silently() {
    let mut metadata = Metadata::default();
    replay(&mut metadata, topic("gone", 1).into_iter().chain([config("gone", "1")]));
    let before = metadata.image().clone();
    replay(&mut metadata, [RemoveTopicRecord { topic_id: Uuid([1; 16]) }.into()]);
    let delta = Delta::between(&before, metadata.image());
    assert_eq!((delta.deleted.len(), delta.configs), (1, vec![]));
}

#[test]
fn an_unfinished_transaction_is_not_published_and_an_aborted_one_never_was() {
    let mut metadata = Metadata::default();
    let before = metadata.published().clone();
    replay(&mut metadata, [BeginTransactionRecord::default().into()]);
    replay(&mut metadata, topic("a", 1));
    assert_eq!(metadata.open_transaction(), Some(Offset(0)));
    assert_eq!(metadata.image().topics.len(), 1);
    assert!(Delta::between(&before, metadata.published()).is_empty());
    replay(&mut metadata, [AbortTransactionRecord::default().into()]);
    assert_eq!(metadata.published().topics.len(), 0);
    assert_eq!((metadata.open_transaction(), metadata.image().end), (None, Offset(4)));
}
