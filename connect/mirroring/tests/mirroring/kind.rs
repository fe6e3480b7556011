//! The classes of connectors, and the division of their work into tasks.

use ottla_mirroring::kind::{assigned_partitions, source_tasks};
use ottla_mirroring::{Kind, PartitionName};

#[test]
fn every_partition_goes_to_exactly_one_task() {
    let partitions: Vec<PartitionName> = (0..5).map(|number| ("my-topic-1".to_owned(), number)).collect();
    for (tasks_max, count) in [(1, 1), (2, 2), (9, 5)] {
        let tasks = source_tasks(&partitions, tasks_max);
        let mut assigned: Vec<_> = tasks.iter().flat_map(|task| assigned_partitions(task).unwrap()).collect();
        assigned.sort();
        assert_eq!((tasks.len(), &assigned), (count, &partitions));
    }
    assert!(source_tasks(&[], 3).is_empty());
}

#[test]
fn a_class_is_found_by_each_of_its_names() {
    for name in [Kind::Source.class(), "MirrorSourceConnector", "MirrorSource"] {
        assert_eq!(Kind::of_class(name), Some(Kind::Source));
    }
    assert_eq!(Kind::of_class("com.example.MirrorSourceConnector"), None);
}
