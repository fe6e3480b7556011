//! The laws of failing over and back. Producers write to both clusters, and either mirror lags or is killed at any point, so
//! the histories include planned switches, disasters, and any number of each.

mod clusters;
mod order;

use std::collections::{BTreeMap, BTreeSet};

use ottla_mirroring::failback::{Claim, Copies, Refusal, Walk, decide_first_start, narrow_tail};
use ottla_mirroring::offsets::Stored;
use ottla_mirroring::recovery::Logs;
use ottla_mirroring::runs::{Page, Run, TopicIds};
use ottla_mirroring::topics::follows_log_start;
use ottla_mirroring::translation::Pages;
use ottla_mirroring::{FAILBACK, Kind, Settings, validate};
use ottla_vocabulary::{Offset, ProducerId, TopicId, Uuid};
use proptest::prelude::*;

use crate::config;
use clusters::{Clusters, Side};

/// An event on one side: in its log, or in the mirror that writes to it.
#[derive(Clone, Copy, Debug)]
enum Step {
    Produce { count: u32, gap: i64 },
    Fetch(usize),
    Send,
    Save { completes: bool },
    CatchUp,
    Kill,
    Compact,
    Expire(i64),
    ThinOut,
}

fn steps(removes: bool) -> impl Strategy<Value = Vec<(usize, Step)>> {
    let removal = prop_oneof![Just(Step::Compact), (1..8_i64).prop_map(Step::Expire), Just(Step::ThinOut)];
    let step = prop_oneof![
        6 => (0..4_u32, 0..3_i64).prop_map(|(count, gap)| Step::Produce { count, gap }),
        5 => (1..6_usize).prop_map(Step::Fetch),
        6 => Just(Step::Send),
        4 => prop::bool::weighted(0.8).prop_map(|completes| Step::Save { completes }),
        2 => Just(Step::CatchUp),
        2 => Just(Step::Kill),
        2 => removal.prop_map(move |step| if removes { step } else { Step::Send }),
    ];
    prop::collection::vec((0..2_usize, step), 1..80)
}

/// Plays a history that begins with a mirror from side 0 to side 1, and ends when both mirrors have caught up.
fn play(steps: &[(usize, Step)], mut inspect: impl FnMut(&Clusters)) -> Clusters {
    let mut clusters = Clusters::default();
    clusters.produce(0, 2, 1);
    clusters.catch_up(1);
    for &(side, step) in steps.iter().chain(&[0, 1, 0, 1].map(|side| (side, Step::CatchUp))) {
        match step {
            Step::Produce { count, gap } => clusters.produce(side, count, gap),
            Step::Fetch(batches_max) => clusters.fetch(side, batches_max),
            Step::Send => drop(clusters.send(side)),
            Step::Save { completes } => clusters.save(side, completes),
            Step::CatchUp => clusters.catch_up(side),
            Step::Kill => clusters.sides[side].kill_mirror(),
            Step::Compact => clusters.sides[side].compact(),
            Step::Expire(offsets) => clusters.sides[side].expire(offsets),
            Step::ThinOut => clusters.sides[side].thin_out(),
        }
        inspect(&clusters);
    }
    clusters
}

/// Checks every offset that a group may have on either side. `check` gets the offset of the first record on the other side
/// that the group has not consumed, or else the end, and the offset of the first record that it reads there. Of a record
/// that a killed mirror repeats, the group needs only the last copy in the `outcome` of the history.
fn for_all_groups(clusters: &Clusters, outcome: &Clusters, check: fn(Offset, Offset) -> bool) {
    for target in 0..2 {
        let (source, side) = (&clusters.sides[1 - target], &clusters.sides[target]);
        let last = BTreeMap::from_iter(outcome.sides[target].history.iter().map(|entry| (entry.number, entry.offset)));
        let (mut consumed, mut records) = (BTreeSet::new(), source.history.iter().peekable());
        for committed in (0..=source.end).map(Offset) {
            consumed.extend(records.next_if(|entry| entry.offset < committed).map(|entry| entry.number));
            let translated = clusters.translate(target, committed);
            let needed =
                side.kept().find(|entry| !consumed.contains(&entry.number) && last[&entry.number] == entry.offset);
            let read = side.kept().find(|entry| translated <= entry.offset);
            let [needed, read] = [needed, read].map(|entry| entry.map_or(Offset(side.end), |entry| entry.offset));
            assert!(check(needed, read), "a group from {committed} needs {needed} of side {target}, and reads {read}");
        }
    }
}

fn numbers(side: &Side) -> BTreeSet<u32> {
    side.history.iter().map(|entry| entry.number).collect()
}

proptest! {
    /// A translation passes only consumed records and stays within the log, so all that arrives later is read too.
    #[test]
    fn no_consumer_skips_a_record(steps in steps(true)) {
        let outcome = play(&steps, |_| {});
        play(&steps, |clusters| for_all_groups(clusters, &outcome, |needed, read| read <= needed));
        let sides = outcome.sides;
        for (side, other) in [(&sides[0], numbers(&sides[1])), (&sides[1], numbers(&sides[0]))] {
            prop_assert!(side.kept().all(|entry| other.contains(&entry.number)), "a record never arrived");
        }
    }

    #[test]
    fn each_cluster_gets_every_record_once_and_groups_continue_at_their_first_unread_one(steps in steps(false)) {
        let clusters = play(&steps, |_| {});
        prop_assert_eq!(numbers(&clusters.sides[0]), numbers(&clusters.sides[1]));
        for side in &clusters.sides {
            prop_assert_eq!(side.history.len(), numbers(side).len());
        }
        for_all_groups(&clusters, &clusters, |needed, read| read == needed);
    }
}

#[test]
fn a_claim_is_no_page_and_restarts_of_an_import_add_no_keys() {
    let claim = |id| Claim { ids: TopicIds::default(), producer: ProducerId(id), is_import: true, fails_back: false };
    let [(key, value), (later_key, _)] = [1, 2].map(|id| claim(id).encode(&("orders".into(), 0)));
    assert_eq!((Page::decode(&value), key), (None, later_key));
}

#[test]
fn records_between_runs_that_no_task_has_inspected_are_returned() {
    let (mut pages, name, ids) = (Pages::default(), ("orders".to_owned(), 0), TopicIds::default());
    let runs =
        [(0, 0), (10, 15)].map(|(source, target)| Run { source: Offset(source), target: Offset(target), count: 10 });
    let (key, value) = Page { ids, number: 0, runs: runs.into() }.encode(&name);
    pages.replay(&key, &value);
    let copies = Copies::find(&pages, &name, ids).unwrap();
    assert_eq!([0, 12, 15, 30].map(|position| copies.skip(Offset(position)).0), [10, 12, 25, 30]);
}

#[test]
fn a_start_repeats_neither_a_restored_topic_nor_the_copies_of_java() {
    let (mut pages, name) = (Pages::default(), ("orders".to_owned(), 0));
    let ids = |target| TopicIds { source: TopicId(Uuid([9; 16])), target: TopicId(Uuid([target; 16])) };
    let logs = |target, end| Logs { ids: ids(target), source_start: Offset(0), initial: None, target_end: Offset(end) };
    let start = |stored, logs, known: (Option<&Copies>, bool)| {
        decide_first_start(stored, (logs, Offset(50)), known, ProducerId(1))
    };
    let of_java =
        [false, true].map(|is_original| start(Stored::Position(Offset(50)), logs(1, 50), (None, is_original)));
    assert!(matches!(of_java, [Ok(None), Ok(Some(_))]));

    let write = |pages: &mut Pages, target, first, count| {
        let runs = vec![Run { source: Offset(first), target: Offset(first), count }];
        let (key, value) = Page { ids: ids(target).reversed(), number: first, runs }.encode(&name);
        pages.replay(&key, &value);
    };
    let idle = Stored::Cursor(start(Stored::Nothing, logs(1, 0), (None, true)).unwrap().unwrap().cursor());
    write(&mut pages, 1, 0, 50);
    assert!(matches!(narrow_tail(idle, logs(1, 60), &pages, &name), Stored::Cursor(one) if one.target_end.0 == 50));

    // The opposite mirror continues in the restored topic, which has a new id.
    write(&mut pages, 2, 50, 0);
    let copies = Copies::find(&pages, &name, ids(2));
    for (stored, copies) in [(Stored::Nothing, copies.as_ref()), (idle, copies.as_ref()), (idle, None)] {
        assert_eq!(start(stored, logs(2, 50), (copies, true)), Err(Refusal::Unrelated));
        assert!(start(stored, logs(2, 0), (copies, true)).is_ok());
    }
}

#[test]
fn a_group_does_not_pass_the_copies_of_a_cluster_that_was_set_up_again() {
    let (mut pages, name) = (Pages::default(), ("orders".to_owned(), 0));
    let ids = |source| TopicIds { source: TopicId(Uuid([source; 16])), target: TopicId(Uuid([9; 16])) };
    for (source, target, count) in [(1, 0, 10), (2, 15, 0)] {
        let runs = vec![Run { source: Offset::ZERO, target: Offset(target), count }];
        let (key, value) = Page { ids: ids(source), number: target, runs }.encode(&name);
        pages.replay(&key, &value);
    }
    let mut walk = Walk::new(Offset::ZERO, Some(Offset(7)), Some(Offset(15)), pages.mixed(&name, ids(2)));
    assert_eq!(walk.advance(&pages, &name, ids(2)), Some(Offset(7)..Offset(15)));
}

const BACK: &str = "source.cluster.alias=west\ntarget.cluster.alias=east\nottla.failback.to=east";

#[test]
fn a_copy_returns_to_its_original_and_deletes_nothing_there() {
    let text = format!("{BACK}\ntopics=ord.*,.*north.*\ntopics.exclude=ordeals\nottla.identical.offsets=true");
    let settings = Settings::parse(&config(&text)).unwrap();
    for (topic, expected) in [
        ("east.orders", Some("orders")),
        ("orders", Some("west.orders")),
        ("east.north.orders", Some("north.orders")),
        ("north.east.orders", None),
        ("east.ordeals", None),
        ("east.payments", None),
        ("east.heartbeats", None),
        ("east.__north", None),
    ] {
        assert_eq!(settings.mirrored_name(topic).as_deref(), expected, "{topic}");
    }
    assert_eq!(["east.orders", "orders"].map(|topic| follows_log_start(&settings, topic)), [false, true]);
}

#[test]
fn settings_that_would_skip_records_are_rejected() {
    assert_eq!(validate(Kind::Source, &config(BACK)), []);
    for (kind, line, expected) in [
        (Kind::Source, "ottla.failback.to=true", "west or east; got \"true\""),
        (Kind::Source, "source.cluster.alias=east", "different aliases"),
        (Kind::Source, "consumer.auto.offset.reset=latest", "auto.offset.reset"),
        (Kind::Source, "ottla.initial.offsets.group=old", "ottla.initial.offsets.group"),
        (Kind::Source, "emit.offset-syncs.enabled=false", "emit.offset-syncs.enabled"),
        (Kind::Checkpoint, "ottla.skip.foreign.records.topics=.*", "ottla.skip.foreign.records.topics"),
    ] {
        let errors = validate(kind, &config(&format!("{BACK}\n{line}")));
        assert!(matches!(&errors[..], [one] if one.key == FAILBACK && one.message.contains(expected)), "{errors:?}");
    }
}
