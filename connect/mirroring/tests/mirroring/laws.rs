//! The laws of mirroring and of translation, over random histories with kills at every point.

use std::collections::BTreeMap;

use ottla_mirroring::formats::{Checkpoint, OffsetSync};
use ottla_mirroring::runs::{Page, Run, TopicIds};
use ottla_mirroring::sharing::Extents;
use ottla_mirroring::translation::{Pages, Syncs, supersedes, translate};
use ottla_vocabulary::{Offset, TopicId, Uuid};
use proptest::prelude::*;

use crate::model::{Entry, Model};

#[derive(Clone, Debug)]
enum Step {
    Append { gap: u8, count: u8, holes: u16, shape: u8 },
    Fetch(usize),
    Send { arriving: usize, is_answered: bool },
    Save { completes: bool },
    Kill,
    DeliverLate,
    WriteForeign,
    Compact,
}

fn steps(compacts: bool) -> impl Strategy<Value = Vec<Step>> {
    let holes = prop_oneof![3 => Just(0), 1 => any::<u16>()];
    let append = (prop_oneof![Just(0), 0..4_u8], 1..12_u8, holes, any::<u8>());
    let step = prop_oneof![
        8 => append.prop_map(|(gap, count, holes, shape)| Step::Append { gap, count, holes, shape }),
        6 => (1..6_usize).prop_map(Step::Fetch),
        8 => (1..6_usize, prop::bool::weighted(0.8)).prop_map(|(arriving, is_answered)| Step::Send { arriving, is_answered }),
        4 => prop::bool::weighted(0.8).prop_map(|completes| Step::Save { completes }),
        2 => Just(Step::Kill),
        2 => Just(Step::DeliverLate),
        1 => Just(Step::WriteForeign),
        1 => Just(if compacts { Step::Compact } else { Step::Fetch(1) }),
    ];
    prop::collection::vec(step, 1..120)
}

fn apply(model: &mut Model, step: &Step) {
    match *step {
        Step::Append { gap, count, holes, shape } => model.append(gap, (count, holes), shape),
        Step::Fetch(batches_max) => model.fetch(batches_max),
        Step::Send { arriving, is_answered } => model.send(arriving, is_answered),
        Step::Save { completes } => model.save(completes),
        Step::Kill => model.kill(),
        Step::DeliverLate => model.deliver_late(),
        Step::WriteForeign => model.write_foreign(),
        Step::Compact => model.compact_source(),
    }
}

/// Returns the values of the entries from an offset on.
fn values_from(entries: &[Entry], offset: i64) -> Vec<&[u8]> {
    entries.iter().filter(|entry| offset <= entry.offset).map(|entry| &entry.value[..]).collect()
}

proptest! {
    #[test]
    fn the_target_equals_the_source_and_translation_is_exact(steps in steps(false), is_monotonous in any::<bool>()) {
        let mut model = Model::default();
        model.is_monotonous = is_monotonous;
        let mut earlier = Vec::new();
        for (step, committed) in steps.iter().zip(0..) {
            apply(&mut model, step);
            earlier.extend(model.translate(committed).map(|translated| (committed, translated)));
        }
        model.catch_up();
        model.deliver_late();
        let (source, target) = (model.source_entries(), model.mirrored_entries());
        for committed in 0..=model.source_end() {
            let translated = model.translate(committed).unwrap();
            prop_assert_eq!(values_from(&source, committed), values_from(&target, translated), "at {}", committed);
        }
        for (committed, translated) in earlier {
            let is_complete = values_from(&target, translated).ends_with(&values_from(&source, committed));
            prop_assert!(is_complete, "stale knowledge has translated {} to {}", committed, translated);
        }
    }

    #[test]
    fn whatever_the_target_loses_is_copied_again(steps in steps(false), lost in 1..12_usize) {
        let mut model = Model::default();
        steps.iter().for_each(|step| apply(&mut model, step));
        model.catch_up();
        model.lose_target(lost);
        model.catch_up();
        let (source, target) = (model.source_entries(), model.mirrored_entries());
        for committed in 0..=model.source_end() {
            let translated = model.translate(committed).unwrap();
            prop_assert_eq!(values_from(&source, committed), values_from(&target, translated), "at {}", committed);
        }
    }

    #[test]
    fn compaction_during_a_restart_skips_nothing(steps in steps(true)) {
        let mut model = Model::default();
        model.is_compacted = true;
        steps.iter().for_each(|step| apply(&mut model, step));
        model.catch_up();
        model.deliver_late();
        model.catch_up();
        let (source, target) = (model.source_entries(), model.mirrored_entries());
        let last = |entries: &[Entry]| entries.iter().map(|one| (one.key, one.value.clone())).collect::<BTreeMap<_, _>>();
        prop_assert_eq!(last(&source), last(&target));
        for committed in 0..=model.source_end() {
            let read = values_from(&target, model.translate(committed).unwrap());
            let skipped = values_from(&source, committed).into_iter().find(|value| !read.contains(value));
            prop_assert_eq!(skipped, None, "at {}", committed);
        }
    }
}

fn ids(source: u8) -> TopicIds {
    TopicIds { source: TopicId(Uuid([source; 16])), target: TopicId(Uuid([9; 16])) }
}

fn write(pages: &mut Pages, ids: TopicIds, number: i64, (source, target, count): (i64, i64, i64)) {
    let runs = vec![Run { source: Offset(source), target: Offset(target), count }];
    let (key, value) = Page { ids, number, runs }.encode(&("copy".into(), 0));
    pages.replay(&key, &value);
}

fn translated(pages: &Pages, syncs: &Syncs, ids: TopicIds, committed: i64) -> Option<i64> {
    translate((pages, syncs), &("original".into(), 0), ("copy", ids), Offset(committed)).map(|found| found.target.0)
}

#[test]
fn a_recreated_or_renamed_source_is_no_other_source() {
    let (mut pages, mut extents, copy) = (Pages::default(), Extents::default(), ("copy".to_owned(), 0));
    write(&mut pages, ids(1), 0, (0, 0, 50));
    write(&mut pages, ids(2), 1, (0, 50, 10));
    assert_eq!(pages.foreign_end(&copy, ids(2)), None);
    write(&mut pages, ids(1), 2, (50, 60, 10));
    assert_eq!(pages.foreign_end(&copy, ids(2)), Some(Offset(70)));

    let runs = vec![Run { source: Offset(0), target: Offset(0), count: 50 }];
    let (key, value) = Page { ids: ids(1), number: 0, runs }.encode(&copy);
    extents.replay(&key, &value);
    let new_target = TopicIds { target: TopicId(Uuid([8; 16])), ..ids(2) };
    assert_eq!([ids(1), ids(2), new_target].map(|ids| extents.foreign_end(&copy, ids)), [None, Some(Offset(50)), None]);
}

#[test]
fn old_history_is_thinned_out_towards_earlier_offsets() {
    let (mut pages, count) = (Pages::default(), 5000);
    // Each page has nine records, which are followed by a marker.
    (0..count).for_each(|number| write(&mut pages, ids(1), number, (number * 10, number * 9, 9)));
    let mut exact = 0;
    for number in 0..count {
        let found = translated(&pages, &Syncs::default(), ids(1), number * 10 + 4).unwrap();
        assert!(found <= number * 9 + 4);
        assert!(found == number * 9 + 4 || number < count - 64, "page {number} is recent");
        exact += i64::from(found == number * 9 + 4);
    }
    assert!((65..80).contains(&exact), "{exact} pages are kept");
}

#[test]
fn the_syncs_of_java_cover_the_records_before_the_first_run() {
    let (mut pages, mut syncs) = (Pages::default(), Syncs::default());
    let sync = OffsetSync { partition: ("original".into(), 0), source: Offset(100), target: Offset(80) };
    let (key, value) = sync.encode();
    syncs.replay(&key, &value);
    assert_eq!(translated(&pages, &syncs, ids(1), 150), Some(81));
    write(&mut pages, ids(1), 160, (200, 160, 50));
    let found = [50, 150, 200, 210, 300].map(|committed| translated(&pages, &syncs, ids(1), committed));
    assert_eq!(found, [None, Some(81), Some(160), Some(170), Some(210)]);
    assert_eq!(translated(&pages, &syncs, ids(2), 210), None, "neither applies to a recreated topic");
}

#[test]
fn runs_that_the_target_has_lost_are_not_used() {
    let mut pages = Pages::default();
    write(&mut pages, ids(1), 0, (0, 0, 100));
    write(&mut pages, ids(1), 1, (60, 60, 0));
    write(&mut pages, ids(1), 2, (60, 65, 10));
    let found = [50, 65, 90].map(|committed| translated(&pages, &Syncs::default(), ids(1), committed));
    assert_eq!(found, [Some(50), Some(70), Some(75)]);
}

#[test]
fn a_checkpoint_goes_back_for_a_recreated_target_but_not_for_thinned_history() {
    let checkpoint = |source, target| Checkpoint {
        group: "readers".into(),
        partition: ("copy".into(), 0),
        source: Offset(source),
        target,
        metadata: String::new(),
    };
    // The previous checkpoint is from a time when both topics had equal offsets.
    let goes_back = |pages: &Pages, committed| {
        let found = translate((pages, &Syncs::default()), &("original".into(), 0), ("copy", ids(1)), Offset(committed));
        let found = found.unwrap();
        supersedes(&checkpoint(committed, found.target), found, &checkpoint(committed, Offset(committed)))
    };
    let mut thinned = Pages::default();
    write(&mut thinned, ids(1), 0, (0, 0, 50));
    write(&mut thinned, ids(1), 70, (900, 900, 50));
    assert!(!goes_back(&thinned, 100));

    // The new copy begins with source offset 500, and a marker follows its last record.
    let mut refilled = Pages::default();
    let runs = [(0, 0), (500, 400)].map(|(source, count)| Run { source: Offset(source), target: Offset::ZERO, count });
    let (key, value) = Page { ids: ids(1), number: 0, runs: runs.into() }.encode(&("copy".into(), 0));
    refilled.replay(&key, &value);
    assert!(goes_back(&refilled, 901));
    write(&mut refilled, ids(1), 1, (901, 400, 50));
    assert!(goes_back(&refilled, 100));
}
