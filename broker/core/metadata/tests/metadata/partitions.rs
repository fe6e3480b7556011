//! A partition and its records.

use std::num::NonZeroU64;

use ottla_metadata::image::features::ELIGIBLE_LEADER_REPLICAS;
use ottla_metadata::image::{Features, LeaderRecovery, MetadataVersion, Partition, directory};
use ottla_vocabulary::{LeaderEpoch, NodeId, Uuid};
use ottla_wire::PartitionChangeRecord;

#[test]
fn a_change_keeps_the_fields_that_it_omits() {
    let partition = Partition {
        replicas: vec![NodeId(1), NodeId(2)],
        directories: vec![Uuid([1; 16]), Uuid([2; 16])],
        isr: vec![NodeId(1), NodeId(2)],
        leader: Some(NodeId(1)),
        leader_epoch: LeaderEpoch(4),
        partition_epoch: 9,
        ..Partition::default()
    };
    let isr = PartitionChangeRecord { isr: Some(vec![1].into()), ..Default::default() };
    let shrunk = partition.changed(&isr).unwrap();
    assert_eq!((shrunk.isr.len(), shrunk.leader_epoch.0, shrunk.partition_epoch), (1, 4, 10));
    assert_eq!(shrunk.directories, partition.directories);
    let offline = shrunk.changed(&PartitionChangeRecord { leader: -1, ..Default::default() }).unwrap();
    assert_eq!((offline.leader, offline.leader_epoch.0, offline.partition_epoch), (None, 5, 11));
    let wrong = PartitionChangeRecord { directories: Some(vec![Uuid::ONE].into()), ..Default::default() };
    assert_eq!(partition.changed(&wrong), None, "two replicas need two directories");
    let unknown = PartitionChangeRecord { leader_recovery_state: 7, ..Default::default() };
    assert_eq!(partition.changed(&unknown), None);
}

#[test]
fn the_bound_for_the_rate_ends_with_the_reassignment() {
    let adding = |nodes: Vec<i32>| PartitionChangeRecord { adding_replicas: Some(nodes.into()), ..Default::default() };
    let moving = Partition::default().changed(&PartitionChangeRecord { move_rate_max: 9, ..adding(vec![2]) }).unwrap();
    let elected = moving.changed(&PartitionChangeRecord { leader: 1, ..Default::default() }).unwrap();
    let features = Features { metadata_version: Some(MetadataVersion::LATEST), ..Features::default() };
    let restored = Partition::from_record(&elected.to_record(Uuid::ONE, 0, &features)).unwrap();
    assert_eq!(restored.move_rate_max, NonZeroU64::new(9));
    assert_eq!(restored.changed(&adding(vec![])).unwrap().move_rate_max, None);
}

#[test]
fn a_partition_survives_its_record() {
    let partition = Partition {
        replicas: vec![NodeId(3)],
        directories: vec![Uuid([1; 16])],
        recovery: LeaderRecovery::Recovering,
        elr: vec![NodeId(3)],
        former_isr: vec![NodeId(3)],
        emptied: vec![NodeId(4)],
        ..Partition::default()
    };
    let mut features = Features { metadata_version: Some(MetadataVersion::LATEST), ..Features::default() };
    features.levels.insert(ELIGIBLE_LEADER_REPLICAS.to_owned(), 1);
    assert_eq!(Partition::from_record(&partition.to_record(Uuid::ONE, 0, &features)), Some(partition.clone()));
    let old = Features { metadata_version: Some(MetadataVersion::MINIMUM), ..Features::default() };
    let read = Partition::from_record(&partition.to_record(Uuid::ONE, 0, &old)).unwrap();
    assert_eq!((&read.directories[..], &read.elr[..]), (&[directory::MIGRATING][..], &[][..]));
}
