//! Tests of the ISR and the high watermark.

use super::super::{Place, TopicKey};
use super::*;

const LAG_MAX: Duration = Duration::from_secs(30);

fn at(millis: u64) -> Instant {
    Instant::from_millis(millis)
}

fn node(id: i32, life: i64) -> Follower {
    Follower { node: NodeId(id), epoch: Some(BrokerEpoch(life)) }
}

/// Node 1 leads since offset 10. Node 2 is in sync and node 3 is not.
fn leading() -> Followers {
    let described = Described {
        replicas: [1, 2, 3].map(NodeId).into(),
        isr: [1, 2].map(NodeId).into(),
        leader: Some(NodeId(1)),
        ..Described::default()
    };
    Followers::new(NodeId(1), described, at(0))
}

fn fetch(followers: &mut Followers, from: Follower, offset: i64, end: i64, millis: u64) {
    let asked = PartitionRequest {
        place: Place { topic: TopicKey::Name("flights".into()), partition: PartitionIndex(0) },
        offset: Offset(offset),
        log_start: Offset(5),
        bytes_max: 1,
        current_epoch: followers.role().epoch,
        last_fetched_epoch: LeaderEpoch::NONE,
    };
    followers.on_fetch(from, &asked, (Some(Offset(10)), Offset(end)), Offset(5), at(millis));
}

fn proposed(followers: &mut Followers, end: i64, millis: u64, lives: [i64; 3]) -> Option<Vec<i32>> {
    let place = (TopicId::default(), PartitionIndex(0));
    let is_eligible = |node: NodeId, life: Option<BrokerEpoch>| life == Some(BrokerEpoch(lives[node.0 as usize - 1]));
    let ends = (Some(Offset(10)), Offset(end));
    let asked = followers.propose(place, ends, LAG_MAX, at(millis), is_eligible)?;
    Some(asked.isr.iter().map(|(node, _)| node.0).collect())
}

#[test]
fn a_caught_up_replica_joins_and_counts_towards_the_high_watermark() {
    let mut followers = leading();
    fetch(&mut followers, node(2, 1), 20, 20, 1);
    assert_eq!(followers.committed(Offset(20), 2), Some(Offset(20)));
    fetch(&mut followers, node(3, 1), 15, 20, 2);
    assert_eq!(proposed(&mut followers, 20, 3, [1, 1, 1]), None, "it lacks what is committed");
    fetch(&mut followers, node(3, 1), 20, 20, 4);
    fetch(&mut followers, node(2, 1), 30, 30, 5);
    assert_eq!(followers.committed(Offset(30), 2), Some(Offset(20)), "nothing more without it");
    assert_eq!(proposed(&mut followers, 30, 6, [1, 1, 1]), Some(vec![1, 2, 3]));
}

#[test]
fn a_broker_that_returns_to_a_kafka_without_broker_epochs_in_its_fetches_still_counts() {
    let mut followers = leading();
    fetch(&mut followers, node(2, 1), 20, 20, 1);
    fetch(&mut followers, Follower { node: NodeId(2), epoch: None }, 30, 30, 2);
    assert_eq!(followers.committed(Offset(30), 2), Some(Offset(30)));
}

#[test]
fn a_replica_that_lagged_from_the_start_is_no_shrink_of_the_isr() {
    let mut followers = leading();
    let mut described = followers.described.clone();
    followers.describe(&described, at(1));
    assert_eq!(followers.census().shrinks, 0);
    described.isr.pop();
    followers.describe(&described, at(2));
    assert_eq!(followers.census().shrinks, 1);
}

#[test]
fn a_replica_that_restarts_with_fewer_records_does_not_join() {
    let mut followers = leading();
    fetch(&mut followers, node(2, 1), 20, 20, 1);
    fetch(&mut followers, node(3, 1), 20, 20, 1);
    followers.committed(Offset(20), 2);
    fetch(&mut followers, node(3, 2), 12, 20, 2);
    assert_eq!(proposed(&mut followers, 20, 3, [1, 1, 2]), None);
}

#[test]
fn a_fetch_that_lowers_the_offset_is_reported_once() {
    let mut followers = leading();
    for (offset, has_regressed) in [(12, false), (20, false), (20, false), (12, true), (20, false)] {
        fetch(&mut followers, node(2, 1), offset, 20, 1);
        assert_eq!(followers.take_regressed(), has_regressed, "at {offset}");
    }
}

#[test]
fn a_replica_does_not_join_by_a_fetch_from_before_a_deletion() {
    let mut followers = leading();
    fetch(&mut followers, node(2, 1), 20, 20, 1);
    fetch(&mut followers, node(3, 1), 20, 20, 1);
    assert_eq!(proposed(&mut followers, 20, 2, [1, 1, 2]), None);
    followers.progress.get_mut(&NodeId(2)).unwrap().start = Offset(9);
    assert_eq!(followers.start_in_sync(Offset(9)), Offset(9));
    assert_eq!(proposed(&mut followers, 20, 3, [1, 1, 1]), None);
}

#[test]
fn a_delayed_fetch_from_before_a_restart_commits_nothing() {
    let mut followers = leading();
    fetch(&mut followers, node(2, 2), 12, 20, 1);
    fetch(&mut followers, node(2, 1), 20, 20, 2);
    assert_eq!(followers.committed(Offset(20), 2), Some(Offset(12)));
}

#[test]
fn a_replica_that_was_removed_while_it_joined_holds_nothing_back() {
    let mut followers = leading();
    fetch(&mut followers, node(2, 1), 20, 20, 1);
    fetch(&mut followers, node(3, 1), 20, 20, 1);
    assert_eq!(followers.committed(Offset(21), 2), Some(Offset(20)));
    // The response has the new epoch but not the replicas.
    let changed = Described {
        replicas: [1, 2].map(NodeId).into(),
        leader_epoch: LeaderEpoch(1),
        partition_epoch: 1,
        ..followers.described.clone()
    };
    followers.on_answer(&Ok(Described { replicas: Vec::new(), ..changed.clone() }), at(2));
    fetch(&mut followers, node(3, 1), 20, 20, 2);
    followers.describe(&changed, at(2));
    fetch(&mut followers, node(2, 1), 21, 21, 3);
    assert_eq!(followers.committed(Offset(21), 2), Some(Offset(21)));
}

#[test]
fn a_replica_that_was_removed_and_added_again_joins_only_by_a_new_fetch() {
    let mut followers = leading();
    fetch(&mut followers, node(2, 1), 20, 20, 1);
    fetch(&mut followers, node(3, 1), 20, 20, 1);
    // The response shows the removal of node 3 only as a new leader epoch. In the next image, node 3 is a replica again.
    let removed = Described { leader_epoch: LeaderEpoch(1), partition_epoch: 1, ..followers.described.clone() };
    followers.on_answer(&Ok(Described { replicas: Vec::new(), ..removed.clone() }), at(2));
    followers.describe(&Described { partition_epoch: 2, ..removed }, at(3));
    assert_eq!(followers.role().led_since, LeaderEpoch(0));
    assert_eq!(proposed(&mut followers, 20, 4, [1, 1, 1]), None, "its log was deleted");
    fetch(&mut followers, node(3, 1), 20, 20, 5);
    assert_eq!(proposed(&mut followers, 20, 6, [1, 1, 1]), Some(vec![1, 2, 3]));
}

#[test]
fn a_move_raises_the_minimum_isr_only_while_a_replica_may_be_eligible() {
    let (mut followers, nodes) = (leading(), |ids: &[i32]| ids.iter().copied().map(NodeId).collect());
    let moving = Described { adding: nodes(&[2, 3]), ..followers.described.clone() };
    followers.describe(&moving, at(1));
    let shrunk = Described { isr: nodes(&[1]), partition_epoch: 1, ..moving };
    followers.on_answer(&Ok(shrunk.clone()), at(2));
    assert_eq!(followers.committed(Offset(20), 2), None);
    followers.describe(&Described { elr: nodes(&[2]), ..shrunk.clone() }, at(2));
    assert_eq!(followers.committed(Offset(20), 2), None);
    followers.describe(&shrunk, at(3));
    assert_eq!((followers.committed(Offset(20), 2), followers.role().in_sync_cap), (Some(Offset(20)), 1));
}

#[test]
fn a_replica_that_died_while_it_joined_holds_nothing_back() {
    let mut followers = leading();
    fetch(&mut followers, node(2, 1), 20, 20, 1);
    fetch(&mut followers, node(3, 1), 20, 20, 1);
    // Node 3 has restarted and has not fetched since.
    assert_eq!(proposed(&mut followers, 20, 2, [1, 1, 2]), None);
    fetch(&mut followers, node(2, 1), 21, 21, 3);
    assert_eq!(followers.committed(Offset(21), 2), Some(Offset(21)));
}

#[test]
fn consumers_are_sent_to_the_most_caught_up_follower_near_them() {
    let near = |followers: &Followers, nodes: &[i32], offset: i64| {
        let nodes: Vec<NodeId> = nodes.iter().copied().map(NodeId).collect();
        followers.nearest(&nodes, Offset(offset)).map(|node| node.0)
    };
    let mut followers = leading();
    assert_eq!(near(&followers, &[2], 10), None, "it has not fetched yet");
    fetch(&mut followers, node(2, 1), 20, 30, 1);
    fetch(&mut followers, node(3, 1), 30, 30, 1);
    assert_eq!(near(&followers, &[2, 3], 10), Some(2), "the other is not in sync");
    assert_eq!(near(&followers, &[1, 2], 10), None, "the leader is as near");
    assert_eq!(near(&followers, &[4], 10), None);
    assert_eq!([4, 5, 20, 21].map(|offset| near(&followers, &[2], offset)), [None, Some(2), Some(2), None]);
    followers.described.isr.push(NodeId(3));
    assert_eq!(near(&followers, &[2, 3], 10), Some(3));
}
