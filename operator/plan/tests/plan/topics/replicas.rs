//! Changes of the replication factor.

use ottla_balance::{Broker, Partition, Replica, ReplicaState, Signals, Step, World};
use ottla_plan::topics::replicas::{Change, decide};
use ottla_vocabulary::{NodeId, Timestamp, TopicName, TopicPartition};

fn world(partitions: usize) -> World {
    let name = |index| TopicPartition::from_folder(&format!("orders-{index}")).unwrap();
    let partitions = (0..partitions).map(|index| Partition::new(name(index), &[NodeId(0)], 1000)).collect();
    World { brokers: (0..3).map(|id| Broker::new(NodeId(id))).collect(), partitions }
}

fn change(world: &World, factor: usize) -> (Step, Change) {
    let factors = [(TopicName::new("orders").unwrap(), factor)].into();
    let (step, changes) = decide(world, &Signals::default(), &factors, Timestamp(0));
    (step, changes.into_values().next().unwrap())
}

#[test]
fn a_topic_gets_its_replicas_in_small_batches() {
    let (mut world, mut batches) = (world(20), 0);
    while let (step, Change::Ongoing) = change(&world, 3) {
        assert!((1..=5).contains(&step.start.len()), "{} moves leave broker 0", step.start.len());
        world.complete(&step.start);
        batches += 1;
    }
    assert!(4 <= batches);
    assert_eq!(change(&world, 3).1, Change::Done);
    assert!(world.partitions.iter().all(|partition| partition.replicas.len() == 3));
}

#[test]
fn a_change_lasts_until_the_new_replica_is_in_sync_and_an_ordinary_move_is_none() {
    let mut world = world(1);
    let added = Replica { state: ReplicaState::Adding, is_in_sync: false, ..Replica::new(NodeId(1), 0) };
    world.partitions[0].replicas.push(added);
    assert_eq!(change(&world, 2).1, Change::Ongoing);
    world.partitions[0].replicas[0].state = ReplicaState::Removing;
    assert_eq!(change(&world, 1).1, Change::Done);
}

#[test]
fn more_replicas_than_brokers_change_nothing() {
    let (step, change) = change(&world(2), 4);
    let message = "spec.replicas: must not exceed the 3 available brokers (got 4)".to_owned();
    assert_eq!((step.start, change), (Vec::new(), Change::Impossible(message)));
}
