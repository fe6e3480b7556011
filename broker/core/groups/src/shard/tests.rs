//! Memory bounds and invariants of a shard that the scenarios do not show.

// In a test, malformed input should panic.
#![allow(clippy::unwrap_used)]

use std::collections::VecDeque;

use ottla_vocabulary::{Duration, LeaderEpoch, MemberId, Timestamp};

use super::*;
use crate::group::State;
use crate::request::{Commit, Identity, Join, OffsetCommit, Partition, Protocol};

fn at(millis: u64) -> Now {
    Now { instant: Instant::from_millis(millis), wall: Timestamp(millis as i64) }
}

fn join(client_id: &str, unique: usize) -> Join {
    Join {
        group: GroupId::new("g"),
        member: MemberId::new(""),
        instance: None,
        client_id: client_id.to_owned(),
        client_host: "/127.0.0.1".to_owned(),
        protocol_type: "consumer".to_owned(),
        protocols: vec![Protocol { name: "range".to_owned(), metadata: Vec::new() }],
        session_timeout: Duration::from_secs(10),
        rebalance_timeout: Duration::from_secs(60),
        requires_member_id: true,
        can_skip_assignment: false,
        unique: format!("u{unique}"),
        reason: None,
    }
}

fn loaded() -> Shard<()> {
    let mut shard = Shard::new(Settings::default());
    shard.on_loaded(at(0));
    shard
}

/// Sends a join, and returns the error code and member id of an immediate response.
fn ask(shard: &mut Shard<()>, now: Now, join: Join) -> Option<(ErrorCode, MemberId)> {
    let actions = shard.on_request(now, Request::Join(join), ());
    actions.into_iter().find_map(|action| match action {
        Action::Reply { reply: Reply::Join(joined), .. } => Some((joined.error, joined.member)),
        _ => None,
    })
}

#[test]
fn heartbeats_set_no_timers() {
    let mut shard = loaded();
    let _ = ask(&mut shard, at(0), Join { requires_member_id: false, ..join("a", 1) });
    let _ = shard.on_time(at(3000));
    let _ = shard.on_time(at(6000));
    let who = Identity { group: GroupId::new("g"), member: MemberId::new("a-u1"), instance: None, generation: 1 };
    for millis in 6000..16_000 {
        let _ = shard.on_request(at(millis), Request::Heartbeat(who.clone()), ());
    }
    // The member's session, the sync timeout, and offset expiration.
    assert_eq!(shard.timers.len(), 3);
    let _ = shard.on_time(at(16_000));
    assert_eq!(shard.groups[&who.group].members.len(), 1, "the timer that fired found a later deadline");
    let _ = shard.on_time(at(25_999));
    assert_eq!(shard.timers.len(), 1, "an empty group waits for nobody");
}

#[test]
fn rebalances_leave_no_timers_behind() {
    let mut shard = loaded();
    for round in 0..100 {
        let patient = Join { rebalance_timeout: Duration::from_secs(2_000_000), ..join("a", round) };
        let now = at(10_000 * round as u64);
        let _ = ask(&mut shard, now, Join { requires_member_id: false, ..patient });
        let _ = shard.on_time(at(10_000 * round as u64 + 3000));
        let _ = shard.on_time(at(10_000 * round as u64 + 6000));
        let id = MemberId::new(&format!("a-u{round}"));
        let leaving = crate::request::Leaving { member: id, instance: None, reason: None };
        let leave = Request::Leave { group: GroupId::new("g"), members: vec![leaving] };
        let _ = shard.on_request(at(10_000 * round as u64 + 6000), leave, ());
    }
    assert_eq!(shard.timers.len(), 1);
}

#[test]
fn ids_that_nobody_uses_are_bounded_in_memory() {
    let mut shard = loaded();
    let name = "n".repeat(32_000);
    let mut given = Vec::new();
    let refused = loop {
        let (code, id) = ask(&mut shard, at(0), join(&name, given.len())).unwrap();
        if code != ErrorCode::MemberIdRequired {
            break code;
        }
        given.push(id);
        assert!(given.len() < 1000, "without bound");
    };
    assert_eq!(refused, ErrorCode::CoordinatorLoadInProgress);
    assert_eq!(shard.timers.pending_bytes(), given.iter().map(|id| id.as_str().len() + 1).sum::<usize>());

    // A pending id can still be used, which makes room for another.
    let back = Join { member: given[0].clone(), ..join(&name, 0) };
    assert_eq!(ask(&mut shard, at(0), back), None, "the join waits for others");
    assert_eq!(ask(&mut shard, at(0), join(&name, 9000)).unwrap().0, ErrorCode::MemberIdRequired);

    // Unused ids expire, which frees all the room.
    let _ = shard.on_time(at(10_000));
    assert_eq!(shard.timers.pending_bytes(), 0);
    assert_eq!(ask(&mut shard, at(10_000), join(&name, 9001)).unwrap().0, ErrorCode::MemberIdRequired);
}

#[test]
fn an_id_that_no_answer_could_carry_is_refused() {
    let mut shard = loaded();
    let longest = "n".repeat(32_767 - "-u1".len());
    let named = |name: &str| Join { instance: Some(name.to_owned()), requires_member_id: false, ..join("c", 1) };
    let refused = Some((ErrorCode::InvalidRequest, MemberId::new("")));
    assert_eq!(ask(&mut shard, at(0), join(&format!("{longest}n"), 1)), refused);
    assert_eq!(ask(&mut shard, at(0), named(&format!("{longest}n"))), refused);
    assert!(shard.groups.is_empty());
    assert_eq!(ask(&mut shard, at(0), join(&longest, 1)).unwrap().0, ErrorCode::MemberIdRequired);
    assert_eq!(ask(&mut shard, at(0), named(&longest)), None, "it is taken in");
}

#[test]
fn the_metadata_of_a_group_is_bounded_by_what_its_log_can_keep() {
    let mut shard = loaded();
    shard.set_record_bytes_max(1000);
    let with = |client: &str, unique, metadata: usize| Join {
        protocols: vec![Protocol { name: "range".to_owned(), metadata: vec![7; metadata] }],
        requires_member_id: false,
        ..join(client, unique)
    };
    let refused = |id: &str| Some((ErrorCode::GroupMaxSizeReached, MemberId::new(id)));
    assert_eq!(ask(&mut shard, at(0), with("a", 1, 100 << 20)), refused(""), "one frame is no more than one member");
    assert!(shard.groups.is_empty());
    assert_eq!(ask(&mut shard, at(0), with("a", 1, 1500)), None, "it waits for others");
    assert_eq!(ask(&mut shard, at(0), with("b", 2, 1500)), None);
    assert_eq!(ask(&mut shard, at(0), with("c", 3, 1500)), refused(""));

    let again = |metadata| Join { member: MemberId::new("a-u1"), ..with("a", 1, metadata) };
    assert_eq!(ask(&mut shard, at(0), again(3000)), refused("a-u1"));
    let answered = ask(&mut shard, at(0), again(500)).expect("its former join is given up");
    assert_eq!(answered.0, ErrorCode::RebalanceInProgress);
    assert_eq!(ask(&mut shard, at(0), with("c", 4, 1500)), None, "there is room now");
}

#[test]
fn tombstones_with_long_keys_fit_the_batch_limit() {
    let mut shard = loaded();
    let (group, topic) = (GroupId::new(&"g".repeat(30_000)), TopicName::new("t").unwrap());
    for index in 0..100 {
        let committed = Committed {
            offset: Offset(7),
            leader_epoch: LeaderEpoch::NONE,
            metadata: String::new(),
            at: Timestamp(0),
            expires: Some(Timestamp(0)),
            topic_id: ottla_vocabulary::TopicId::default(),
        };
        let (group, topic, partition) = (group.clone(), topic.clone(), PartitionIndex(index));
        let Ok(()) =
            shard.replay(Offset::ZERO, &Record::Offset { group, topic, partition, committed: Some(committed) });
    }

    let mut expired = 0;
    for action in shard.on_time(at(3_600_000)) {
        let Action::Append { records, .. } = action else { panic!("{action:?}") };
        let bytes: usize = records.iter().map(|record| record.to_bytes().unwrap().0.len()).sum();
        assert!(bytes < shard.settings.record_bytes_max, "a batch of {bytes} bytes");
        expired += records.len();
    }
    assert_eq!(expired, 100);
}

/// A deterministic random number generator.
struct Dice(u64);

impl Dice {
    fn below(&mut self, sides: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % sides
    }
}

/// Returns a random request from a member with this id.
fn any_request(dice: &mut Dice, id: &MemberId, generation: i32, unique: usize) -> Request {
    let group = GroupId::new("g");
    let instance = (dice.below(3) == 0).then(|| format!("i{}", dice.below(2)));
    let who = Identity { group: group.clone(), member: id.clone(), instance: instance.clone(), generation };
    let partition = || Partition {
        topic: TopicName::new("t").unwrap(),
        topic_id: ottla_vocabulary::TopicId::default(),
        partition: PartitionIndex(unique as i32 % 5),
    };
    match dice.below(10) {
        0 | 1 => Request::Join(Join { instance, requires_member_id: dice.below(2) == 0, ..join("c", unique) }),
        2 | 3 => Request::Join(Join {
            member: id.clone(),
            instance,
            session_timeout: Duration::from_secs(6 + dice.below(30)),
            rebalance_timeout: Duration::from_secs(dice.below(30)),
            ..join("c", unique)
        }),
        4 | 5 => {
            let assignments = vec![(id.clone(), vec![1])];
            Request::Sync(crate::request::Sync { who, protocol_type: None, protocol_name: None, assignments })
        }
        6 => Request::Heartbeat(who),
        7 => {
            let commit = Commit { offset: Offset(7), leader_epoch: LeaderEpoch(1), metadata: format!("m{unique}") };
            let offsets = vec![(partition(), commit)];
            Request::OffsetCommit(OffsetCommit {
                who,
                retention: None,
                knows_group_not_found: true,
                is_transactional: false,
                offsets,
            })
        }
        8 => Request::OffsetDelete { group, partitions: vec![partition()] },
        _ => Request::Leave {
            group,
            members: vec![crate::request::Leaving { member: id.clone(), instance, reason: None }],
        },
    }
}

/// Sends random requests to one group, and calls `check` with the shard and its log after each step.
fn wander(seed: u64, mut check: impl FnMut(&Shard<()>, &[Record], usize)) {
    let (mut dice, mut shard, mut log) = (Dice(seed), loaded(), Vec::new());
    let (mut millis, mut ids) = (0, vec![MemberId::new("")]);
    for step in 0..300 {
        let generation = shard.groups.get(&GroupId::new("g")).map_or(-1, |group| group.generation);
        let id = ids[ids.len() - 1 - dice.below(ids.len().min(4) as u64) as usize].clone();
        let mut actions = VecDeque::from(if dice.below(3) == 0 {
            millis += dice.below(4000);
            shard.on_time(at(millis))
        } else {
            shard.on_request(at(millis), any_request(&mut dice, &id, generation, step), ())
        });
        while let Some(action) = actions.pop_front() {
            match action {
                Action::Reply { reply: Reply::Join(joined), .. } => ids.push(joined.member),
                Action::Reply { .. } => {}
                Action::Append { then, .. } if dice.below(10) == 0 => {
                    actions.extend(shard.on_append_failed(at(millis), ErrorCode::NotCoordinator, then));
                }
                Action::Append { records, then } => {
                    actions.extend(shard.on_appended(at(millis), Offset::ZERO, &records, then));
                    log.extend(records);
                }
            }
        }
        check(&shard, &log, step);
    }
}

#[test]
fn every_member_has_a_timer_and_no_timer_leaks() {
    for seed in 0..200 {
        wander(seed, |shard, _, step| check_timers(shard, seed, step));
    }
}

#[test]
fn the_live_records_alone_give_the_state_that_the_log_gives() {
    let replay = |records: &[Record]| {
        let mut shard = Shard::<()>::new(Settings::default());
        for record in records {
            let Ok(()) = shard.replay(Offset::ZERO, record);
        }
        shard
    };
    let (mut written, mut live) = (0, 0);
    for seed in 0..200 {
        wander(seed, |shard, log, step| {
            if step % 60 == 59 {
                let records: Vec<Record> = shard.live_records().collect();
                (written, live) = (written + log.len(), live + records.len());
                assert_eq!(format!("{:?}", replay(&records)), format!("{:?}", replay(log)), "seed {seed}, step {step}");
            }
        });
    }
    assert!(1000 < live && live + 1000 < written, "{live} records of {written} are live");
}

/// Checks that every member without a waiting request has a session timer, and that there are no other stray timers.
fn check_timers(shard: &Shard<()>, seed: u64, step: usize) {
    let mut reasons = 1; // offsets expire
    for group in shard.groups.values() {
        reasons += group.pending.len() + usize::from(group.timer.is_some());
        for member in group.members.values() {
            reasons += usize::from(member.timer.is_some());
            let ends = member.timer.is_some_and(|timer| timer.due <= member.deadline);
            assert!(ends || member.is_waiting(), "seed {seed}, step {step}: {member:?}");
        }
        let waits = matches!(group.state, State::PreparingRebalance | State::CompletingRebalance);
        assert!(!waits || group.timer.is_some(), "seed {seed}, step {step}: nothing ends {:?}", group.state);
    }
    assert_eq!(shard.timers.len(), reasons, "seed {seed}, step {step}");
}

#[test]
fn unused_ids_of_one_group_do_not_keep_members_out_of_another() {
    let (mut shard, mut unique) = (loaded(), 0);
    for name in [32_000, 100].map(|length| "n".repeat(length)) {
        while matches!(ask(&mut shard, at(0), join(&name, unique)), Some((ErrorCode::MemberIdRequired, _))) {
            unique += 1;
        }
    }
    let group = GroupId::new("other");
    let honest = Join { group: group.clone(), ..join(&"h".repeat(100), unique) };
    assert_eq!(ask(&mut shard, at(0), honest), None, "the join waits for others");
    assert_eq!(shard.groups[&group].members.len(), 1);
}
