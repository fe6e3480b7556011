//! How fast a group settles with the default settings, in virtual time, and what that costs in heartbeats
//! (docs/internals/design/coordinators.md#heartbeats).
//!
//! The members behave like the stock clients: they wait for the interval of the last response, and acknowledge an assignment at once.

use ottla_groups::consumer::change::Partitions;
use ottla_groups::consumer::request::{Accepted, Answer, Heartbeat};
use ottla_groups::{Action, Reply, Request};
use ottla_vocabulary::{Duration, Instant, Offset};

use super::Words;
use crate::World;

const ROUND_TRIP: Duration = Duration::from_millis(5);

/// How long a client takes to commit offsets and run its callbacks when its assignment changes.
const RECONCILIATION: Duration = Duration::from_millis(100);

#[derive(Default)]
struct Member {
    epoch: i32,
    owned: Partitions,
    /// An assignment that the member is about to acknowledge.
    told: Option<Partitions>,
    next: Instant,
    interval: Duration,
    heartbeats: usize,
}

struct Run {
    world: World,
    members: Vec<Member>,
}

impl Run {
    /// Ten members, which start one after the other, and a topic with 900 partitions.
    fn new(apart_ms: u64) -> Run {
        let mut world = World::new();
        world.obey("topic t partitions=900");
        let members = (0..10).map(|index| Member { next: Instant::from_millis(index * apart_ms), ..Member::default() });
        Run { world, members: members.collect() }
    }

    /// Runs until the given time. Returns when the last member changed its partitions.
    fn until(&mut self, end_ms: u64) -> u64 {
        let mut changed_ms = 0;
        loop {
            let index = (0..self.members.len()).min_by_key(|index| self.members[*index].next).unwrap();
            let now = self.members[index].next;
            if end_ms < now.as_millis() {
                return changed_ms;
            }
            self.world.advance(now);
            if let Some(told) = self.members[index].told.take() {
                self.members[index].owned.clear();
                assert!(self.members.iter().all(|other| other.owned.is_disjoint(&told)), "a partition has two owners");
                (self.members[index].owned, changed_ms) = (told, now.as_millis());
            }
            let accepted = self.heartbeat(index);
            let member = &mut self.members[index];
            member.told = accepted.assignment.filter(|told| *told != member.owned);
            (member.epoch, member.interval) = (accepted.epoch, accepted.interval);
            member.next = now + ROUND_TRIP + if member.told.is_some() { RECONCILIATION } else { accepted.interval };
            member.heartbeats += 1;
        }
    }

    fn heartbeat(&mut self, index: usize) -> Accepted {
        let (member, World { shard, now, .. }) = (&self.members[index], &mut self.world);
        let heartbeat =
            Words(&[&format!("member=m{index}"), &format!("epoch={}", member.epoch), "topics=t"]).heartbeat();
        let heartbeat = Heartbeat { owned: Some(member.owned.clone()), ..heartbeat };
        let mut actions = shard.on_request(*now, Request::ConsumerHeartbeat(Box::new(heartbeat)), String::new());
        loop {
            match actions.pop().unwrap() {
                Action::Append { records, then } => actions = shard.on_appended(*now, Offset::ZERO, &records, then),
                Action::Reply { reply: Reply::ConsumerHeartbeat(Answer::Accepted(accepted)), .. } => return accepted,
                Action::Reply { reply, .. } => panic!("{reply:?}"),
            }
        }
    }
}

#[test]
fn ten_members_share_900_partitions_within_two_seconds() {
    for apart_ms in [0, 1, 10, 50, 100] {
        let mut run = Run::new(apart_ms);
        let settled_ms = run.until(60_000);
        assert!(settled_ms <= 2000, "members that start {apart_ms} ms apart settle after {settled_ms} ms");
        for member in &run.members {
            assert_eq!((member.owned.len(), member.interval), (90, Duration::from_secs(5)));
            assert!(member.heartbeats <= 12 + 15, "{} heartbeats instead of Kafka's 12", member.heartbeats);
        }
    }
}

#[test]
fn members_that_start_seconds_apart_settle_within_two_seconds_of_the_last() {
    for apart_ms in [300, 700, 1100, 2000, 3000] {
        let mut run = Run::new(apart_ms);
        let settled_ms = run.until(60_000) - 9 * apart_ms;
        assert!(settled_ms <= 2000, "members that start {apart_ms} ms apart settle {settled_ms} ms after the last");
        assert!(run.members.iter().all(|member| member.owned.len() == 90));
    }
}
