//! A coordinator with a memory limit, under a flood of one user.

use ottla_groups::consumer::request::{Answer as Beat, Heartbeat};
use ottla_groups::request::{Join, Leaving, Protocol, Sync};
use ottla_waiting::{Lease, Priority};

use super::*;

const LIMITED: &str = "ottla.memory.limit.bytes=33554432";
const REFUSED: ErrorCode = ErrorCode::CoordinatorNotAvailable;

impl World {
    /// Sends a user's request, and lets a join wait for the initial delay.
    fn send(&self, user: &str, request: Request) -> Answer {
        let coordinators = Arc::clone(&self.coordinators);
        let client = Some(Principal::new("User", user));
        let asked =
            self.runtime.start(async move { coordinators.handle(Some(PartitionIndex(0)), request, client).await });
        self.runtime.run();
        asked.take().unwrap_or_else(|| {
            self.pass(Duration::from_secs(7));
            asked.take().unwrap()
        })
    }

    fn commit_as(&self, user: &str, who: Identity, partition: i32) -> ErrorCode {
        let topic = TopicName::new("t").unwrap();
        let place = ottla_groups::request::Partition {
            topic,
            topic_id: TopicId(Uuid::ONE),
            partition: PartitionIndex(partition),
        };
        let offsets =
            vec![(place, Commit { offset: Offset(1), leader_epoch: LeaderEpoch::NONE, metadata: String::new() })];
        let commit =
            OffsetCommit { who, retention: None, knows_group_not_found: true, is_transactional: false, offsets };
        let Ok(Reply::OffsetCommit(codes)) = self.send(user, Request::OffsetCommit(commit)) else { panic!() };
        codes[0].1
    }

    /// Joins a classic group, syncs, commits and leaves.
    #[track_caller]
    fn consume(&self, user: &str, group: &str) {
        let Reply::Join(joined) = self.send(user, Request::Join(join(group))).unwrap() else { panic!() };
        let who = Identity { member: joined.member.clone(), generation: joined.generation, ..outsider(group) };
        let assignments = vec![(joined.member.clone(), vec![0; 50])];
        let sync = Sync { who: who.clone(), protocol_type: None, protocol_name: None, assignments };
        assert!(matches!(self.send(user, Request::Sync(sync)), Ok(Reply::Sync(one)) if one.error == ErrorCode::None));
        assert_eq!(self.commit_as(user, who, 0), ErrorCode::None);
        let members = vec![Leaving { member: joined.member, instance: None, reason: None }];
        self.send(user, Request::Leave { group: GroupId::new(group), members }).unwrap();
    }

    fn reload(&self) {
        self.coordinators.host.resign(PartitionIndex(0));
        self.runtime.run();
        self.lead();
    }

    /// Returns the charged memory as a percentage of a lone shard's room, which is a third of the budget.
    fn percent(&self) -> u64 {
        let view = &self.coordinators.host.at(PartitionIndex(0)).unwrap().context.view;
        (view.usage(Part::Groups).bytes() * 100).div_ceil(view.config().memory_budget(Part::Groups) / 3)
    }
}

fn outsider(group: &str) -> Identity {
    Identity { group: GroupId::new(group), member: MemberId::new(""), instance: None, generation: -1 }
}

fn join(group: &str) -> Join {
    Join {
        group: GroupId::new(group),
        member: MemberId::new(""),
        instance: None,
        client_id: "client".to_owned(),
        client_host: "/127.0.0.1".to_owned(),
        protocol_type: "consumer".to_owned(),
        protocols: vec![Protocol { name: "range".to_owned(), metadata: vec![0; 50] }],
        session_timeout: Duration::from_secs(60),
        rebalance_timeout: Duration::from_secs(60),
        requires_member_id: false,
        can_skip_assignment: false,
        unique: String::new(),
        reason: None,
    }
}

fn new_offset(world: &World, number: i32) -> ErrorCode {
    world.commit_as("eve", outsider("flood"), number)
}

fn new_group(world: &World, number: i32) -> ErrorCode {
    world.commit_as("eve", outsider(&format!("flood-{number}")), 0)
}

fn new_pending_member(world: &World, _: i32) -> ErrorCode {
    world
        .send("eve", Request::Join(Join { requires_member_id: true, ..join("flood") }))
        .err()
        .unwrap_or(ErrorCode::None)
}

fn new_consumer(world: &World, number: i32) -> ErrorCode {
    let heartbeat = Heartbeat {
        group: GroupId::new("flood"),
        member: MemberId::new(""),
        epoch: 0,
        instance: None,
        rack: None,
        client_id: String::new(),
        client_host: String::new(),
        rebalance_timeout_ms: Some(60_000),
        topics: Some((0..20).map(|topic| format!("{number}-{topic}")).collect()),
        pattern: None,
        assignor: None,
        owned: None,
        resolved: None,
    };
    match world.send("eve", Request::ConsumerHeartbeat(Box::new(heartbeat))).unwrap() {
        Reply::ConsumerHeartbeat(Beat::Refused(refusal)) => refusal.code,
        _ => ErrorCode::None,
    }
}

#[test]
fn a_flood_leaves_room_for_other_users_and_existing_groups_even_after_a_reload() {
    for grow in [new_group, new_offset, new_pending_member, new_consumer] {
        let folder = tempfile::tempdir().unwrap();
        let world = World::with_settings(folder.path(), LIMITED);
        let flood = |from| (from..5000).find(|number| grow(&world, *number) == REFUSED).unwrap();
        world.lead();
        world.consume("eve", "old");
        let accepted = flood(0);
        world.consume("ann", "first");
        world.consume("eve", "old");
        assert!((60..=100).contains(&world.percent()), "{}", world.percent());
        world.reload();
        flood(accepted);
        assert_eq!(world.commit_as("eve", outsider("old"), 0), ErrorCode::None);
        assert!(world.percent() < 88, "the flood is still charged to its user");
        world.consume("ann", "second");
        world.consume("eve", "old");

        world.pass(Duration::from_secs(100));
        for group in world.names().unwrap() {
            world.send("eve", Request::Delete { group: GroupId::new(&group) }).unwrap();
        }
        world.pass(Duration::from_secs(3));
        assert_eq!(world.percent(), 0);
    }
}

/// Grows a lease until it is refused.
fn fill(pool: &Pool, lease: &mut Lease, priority: Priority) {
    while pool.grow(lease, lease.bytes() + 1000, priority, Instant::default()) {}
}

#[test]
fn moving_shards_leave_room_for_existing_state_but_not_for_an_endless_flood() {
    let folder = tempfile::tempdir().unwrap();
    let world = World::with_settings(folder.path(), LIMITED);
    world.lead();
    let Shared { pool, view, .. } = &*world.coordinators.host.at(PartitionIndex(0)).unwrap().context;
    let budget = view.config().memory_budget(Part::Groups);
    let mut lease = pool.lease(Some(&Principal::new("User", "eve")));
    world.consume("eve", "old");
    let mut other_shards = pool.share();
    other_shards.resize(budget / 50 * 49);
    fill(pool, &mut lease, Priority::Creation);
    drop(other_shards);
    assert_eq!(world.commit_as("eve", outsider("old"), 1), ErrorCode::None);
    for _ in 0..10 {
        world.reload();
        fill(pool, &mut lease, Priority::Upkeep);
    }
    assert!(view.usage(Part::Groups).bytes() <= budget);
    world.consume("ann", "new");
}

#[test]
fn groups_beyond_the_budget_are_loaded_and_keep_working() {
    let folder = tempfile::tempdir().unwrap();
    let world = World::with_settings(folder.path(), LIMITED);
    for number in 0..2000 {
        let (key, value) = group(&number.to_string());
        world.append(&[(&key, value.as_deref())]);
    }
    world.lead();
    world.reload(); // the first load must have passed on its turn
    assert!(3 * 100 < world.percent());
    assert_eq!(world.names().unwrap().len(), 2000);
    world.consume("eve", "7");
    assert!((0..2000).any(|number| new_group(&world, number) == REFUSED));
    world.consume("eve", "8");
    world.consume("ann", "new");
}
