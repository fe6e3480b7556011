//! The choice between the leader of a source partition and the follower that it names.

use ottla_client::relay::{Fetched, Found, Position, Relay, Route};
use ottla_mirror::source::side::{FOLLOWER_QUIET_MAX, Side};
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset, TopicId};

const LEADER: NodeId = NodeId(1);
const NEAR: NodeId = NodeId(2);

fn referred() -> Side {
    let partition = ("orders".to_owned(), 0);
    let mut side = Side::new(partition.clone(), "read", "a");
    side.route = Some(Route { partition, topic_id: TopicId::default(), leader: LEADER, epoch: LeaderEpoch(0) });
    let mut referral = Fetched::default();
    referral.preferred_replica = Some(NEAR);
    assert!(!side.choose_replica(Some(&Found::Batches(referral))));
    assert_eq!(side.broker(), Some(NEAR));
    side
}

#[test]
fn only_the_leader_may_doubt_the_position() {
    let diverged = Found::Truncated(Position { offset: Offset::ZERO, last_epoch: LeaderEpoch(0) });
    for doubt in [Some(&diverged), None] {
        let mut side = referred();
        assert!(!side.choose_replica(doubt));
        assert_eq!((side.broker(), side.accepts_follower()), (Some(LEADER), false));
        assert!(side.choose_replica(doubt));
    }
}

#[tokio::test(start_paused = true)]
async fn a_follower_without_batches_is_left_and_its_late_response_is_ignored() {
    let mut side = referred();
    tokio::time::advance(FOLLOWER_QUIET_MAX).await;
    assert!(side.choose_replica(Some(&Found::Batches(Fetched::default()))));
    side.begin_request();
    side.check_follower(&Relay::new(&[], Default::default()), false);
    assert_eq!((side.broker(), side.accepts_follower()), (Some(LEADER), true));
    assert!(!side.end_request(NEAR));
}
