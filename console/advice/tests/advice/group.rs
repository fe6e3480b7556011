//! A group that is watched for 20 seconds, with each reason for being behind.

use std::collections::BTreeMap;

use ottla_advice::Kind::{self, *};
use ottla_advice::cluster::TopicSettings;
use ottla_advice::group::{self, GroupFacts, Member, Position, Sample, Unread, inspect_group};
use ottla_advice::{PartitionName, Seen};
use ottla_vocabulary::{Duration, NodeId, Offset, ProducerId};

use crate::{Cases, at, gap, known, seen, value};

/// A partition: its reader, its lag in records and in seconds, and the records per second that are written and read.
type Flow = (Option<usize>, i64, i64, i64, i64);

const COMMITTED: i64 = 100_000;

fn name(number: usize) -> PartitionName {
    ("orders".to_owned(), number as i32)
}

fn member(number: usize) -> (String, Member) {
    let (client_id, host) = (format!("billing-{number}"), format!("/10.0.0.{number}"));
    (format!("m{number}"), Member { client_id, host, ..Member::default() })
}

/// Returns the facts about members that commit every 5 seconds, sampled every second.
fn watched(members: usize, flows: &[Flow]) -> GroupFacts {
    let sample = |time: i64| {
        let mut sample = Sample { members: (0..members).map(member).collect(), ..Sample::default() };
        sample.state = if members == 0 { "Empty" } else { "Stable" }.to_owned();
        for (number, (reader, lag, _, written, read)) in flows.iter().enumerate() {
            let (committed, end) =
                (Offset(COMMITTED + read * time.div_euclid(5) * 5), Offset(COMMITTED + lag + written * time));
            let position =
                Position { leader: NodeId(1), committed: Some(committed), start: Offset(0), stable: end, end };
            sample.partitions.insert(name(number), position);
            if let Some(reader) = reader {
                sample.members.get_mut(&member(*reader).0).unwrap().partitions.insert(name(number));
            }
        }
        Seen { as_of: at(time), value: sample }
    };
    let unread = flows.iter().enumerate().filter(|(_, flow)| 0 < flow.1).map(|(number, flow)| {
        (
            name(number),
            seen(Some(Unread { offset: Offset(COMMITTED), written: Some(at(-flow.2)), bytes_per_record: 1000.0 })),
        )
    });
    let settings = TopicSettings { retention: Some(Duration::from_secs(7 * 86_400)), ..TopicSettings::default() };
    GroupFacts {
        id: "billing".to_owned(),
        earlier: (-20..0).map(sample).collect(),
        latest: sample(0),
        unread: unread.collect(),
        topics: known([("orders".to_owned(), settings)].into()),
        transactions: BTreeMap::new(),
        quotas: known(Vec::new()),
        last_rebalance: None,
        gaps: Vec::new(),
    }
}

fn samples(facts: &mut GroupFacts) -> impl Iterator<Item = &mut Sample> {
    facts.earlier.iter_mut().chain([&mut facts.latest]).map(|sample| &mut sample.value)
}

fn first_positions(facts: &mut GroupFacts) -> impl Iterator<Item = &mut Position> {
    samples(facts).map(|sample| sample.partitions.get_mut(&name(0)).unwrap())
}

fn settings(facts: &mut GroupFacts) -> &mut TopicSettings {
    value(&mut facts.topics).get_mut("orders").unwrap()
}

fn keep_for(facts: &mut GroupFacts, seconds: u64) {
    settings(facts).retention = Some(Duration::from_secs(seconds));
}

fn limit(facts: &mut GroupFacts, client_id: &str, bytes_per_second: f64) {
    let quota = group::Quota { user: None, client_id: Some(Some(client_id.to_owned())), bytes_per_second };
    value(&mut facts.quotas).push(quota);
}

/// Gives the first member a new id at each of these samples.
fn restart(facts: &mut GroupFacts, places: &[usize]) {
    for (place, sample) in samples(facts).enumerate() {
        let first = sample.members.remove("m0").unwrap();
        sample.members.insert(format!("m0-{}", places.partition_point(|at| *at <= place)), first);
    }
}

impl Cases {
    #[track_caller]
    fn group(&mut self, title: &str, kinds: &[Kind], mut facts: GroupFacts, change: impl FnOnce(&mut GroupFacts)) {
        change(&mut facts);
        self.add(title, &inspect_group(&facts, at(1)), kinds);
    }
}

const KEEPS_UP: Flow = (Some(0), 300, 3, 100, 100);
const ABANDONED: Flow = (None, 60_000, 600, 100, 0);
const STUCK: Flow = (Some(0), 60_000, 600, 100, 0);
const SLOW: Flow = (Some(0), 60_000, 600, 100, 50);

#[test]
fn nothing_is_claimed_without_facts() {
    let mut cases = Cases::default();
    cases.group("no lag", &[], watched(0, &[(None, 0, 0, 0, 0)]), |_| ());
    cases.group("records have just arrived", &[], watched(0, &[(None, 300, 3, 0, 0)]), |_| ());
    cases.group("between two commits", &[], watched(1, &[KEEPS_UP]), |_| ());
    cases.group("only a transaction's marker is left", &[], watched(1, &[(Some(0), 1, 600, 0, 0)]), |facts| {
        facts.unread.insert(name(0), seen(None));
    });
    cases.group("no commit yet", &[], watched(1, &[KEEPS_UP]), |facts| {
        first_positions(facts).for_each(|one| (one.committed, one.start) = (None, Offset(COMMITTED)));
    });
    cases.group("a partition has no leader", &[Unchecked], watched(1, &[(Some(0), 0, 0, 0, 0)]), |facts| {
        facts.latest.value.unmeasured.insert(name(1), None);
        facts.gaps.push(gap("partition orders-1", "it has no leader"));
    });
    cases.group("one sample shows no movement", &[], watched(1, &[STUCK]), |facts| facts.earlier.clear());
    cases.group("a consumer without membership reads", &[TooSlow], watched(0, &[(None, 60_000, 600, 100, 50)]), |_| ());
    cases.group("one restart is no churn", &[], watched(1, &[KEEPS_UP]), |facts| restart(facts, &[7]));
    cases.group("records may not be read", &[Unchecked], watched(1, &[KEEPS_UP]), |facts| {
        facts.unread.clear();
        facts.gaps.push(gap("the age of the unread records", "not authorized"));
    });
    cases
        .group("a hostile id", &[NobodyReads], watched(0, &[ABANDONED]), |facts| facts.id = "a'; \u{1b}[2J".to_owned());
    insta::assert_snapshot!(cases.0);
}

#[test]
fn deleted_unread() {
    let mut cases = Cases::default();
    cases.group(
        "nobody reads, and retention is near",
        &[DeletedUnread, NobodyReads],
        watched(0, &[ABANDONED]),
        |facts| keep_for(facts, 3600),
    );
    cases.group("a slow group nears it", &[DeletedUnread, TooSlow], watched(1, &[SLOW]), |facts| keep_for(facts, 900));
    cases.group("a slow group is far from it", &[TooSlow], watched(1, &[SLOW]), |facts| keep_for(facts, 3600));
    cases.group("a fast group escapes it", &[CatchingUp], watched(1, &[(Some(0), 60_000, 600, 100, 300)]), |facts| {
        keep_for(facts, 900);
    });
    cases.group("it has passed", &[DeletedUnread, NobodyReads], watched(0, &[ABANDONED]), |facts| keep_for(facts, 300));
    cases.group("by size", &[DeletedUnread, NobodyReads], watched(0, &[ABANDONED]), |facts| {
        settings(facts).retention_bytes = Some(1 << 30);
    });
    cases.group("already lost", &[DeletedUnread, NobodyReads], watched(0, &[ABANDONED]), |facts| {
        first_positions(facts).for_each(|one| one.start = Offset(COMMITTED + 500));
    });
    insta::assert_snapshot!(cases.0);
}

#[test]
fn not_reading() {
    let mut cases = Cases::default();
    cases.group("the last member has left", &[NobodyReads], watched(0, &[ABANDONED]), |facts| {
        facts.earlier[0].value.members.extend([member(7)]);
    });
    cases.group("a partition is not assigned", &[NobodyReads], watched(1, &[KEEPS_UP, ABANDONED]), |_| ());
    cases
        .group("a member keeps restarting", &[MembersChurn], watched(2, &[STUCK]), |facts| restart(facts, &[3, 9, 15]));
    cases.group("a rebalance does not end", &[MembersChurn], watched(2, &[ABANDONED]), |facts| {
        samples(facts).for_each(|sample| sample.state = "PreparingRebalance".to_owned());
    });
    cases.group("one partition stands still", &[PartitionStuck], watched(1, &[KEEPS_UP, STUCK]), |_| ());
    cases.group("it fails on its first record", &[PartitionStuck], watched(1, &[STUCK]), |facts| {
        first_positions(facts).for_each(|one| (one.committed, one.start) = (None, Offset(COMMITTED)));
    });
    cases.group("a move is no reading", &[NobodyReads], watched(0, &[(None, 500, 600, 0, 0)]), |facts| {
        first_positions(facts).take(9).for_each(|one| one.committed = Some(Offset(COMMITTED - 1)));
    });
    cases.group("all stand still", &[PartitionStuck], watched(1, &[STUCK; 3]), |facts| limit(facts, "billing-0", 10.0));
    let hold = |facts: &mut GroupFacts, id: Option<&str>| {
        first_positions(facts).for_each(|one| one.stable = Offset(COMMITTED));
        let (transactional_id, started) = (id.map(str::to_owned), id.map(|_| at(-610)));
        facts
            .transactions
            .insert(name(0), seen(group::OpenTransaction { producer: ProducerId(7), transactional_id, started }));
    };
    cases.group("an open transaction", &[OpenTransaction], watched(1, &[STUCK]), |facts| hold(facts, Some("importer")));
    cases.group("a hanging one", &[OpenTransaction], watched(1, &[STUCK]), |facts| hold(facts, None));
    cases.group("a later transaction is not the cause", &[PartitionStuck], watched(1, &[STUCK]), |facts| {
        first_positions(facts).for_each(|one| one.stable = Offset(COMMITTED + 9));
    });
    insta::assert_snapshot!(cases.0);
}

#[test]
fn reading_too_slowly() {
    let mut cases = Cases::default();
    cases.group("at a quota", &[Quota, TooSlow], watched(1, &[SLOW; 2]), |facts| limit(facts, "billing-0", 102_400.0));
    cases.group("other quotas are not the cause", &[TooSlow], watched(1, &[SLOW]), |facts| {
        limit(facts, "audit", 50_000.0);
        limit(facts, "billing-0", 500_000.0);
    });
    cases.group("too few members", &[MemberCount, TooSlow], watched(1, &[SLOW; 3]), |_| ());
    cases.group("too many members", &[MemberCount, TooSlow], watched(3, &[SLOW]), |_| ());
    let (fast, other) = ((Some(1), 60_000, 600, 100, 900), (Some(0), 60_000, 600, 100, 200));
    cases.group("a fast partition hides no slow one", &[TooSlow], watched(2, &[SLOW, fast]), |_| ());
    cases.group("catching up", &[CatchingUp], watched(2, &[other, fast]), |_| ());
    insta::assert_snapshot!(cases.0);
}

#[test]
fn a_group_that_only_coordinates_has_no_lag() {
    let mut facts = watched(2, &[]);
    facts.latest.value.is_for_coordination = true;
    let expected = "Group billing only coordinates its members. It reads no topics, so it has no lag.";
    assert_eq!(inspect_group(&facts, at(1)).summary, expected);
}
