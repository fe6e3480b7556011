//! The search for keys whose tombstones a mirror has missed.

use ottla_mirroring::audit::{Reach, Scope, Suspects};
use ottla_mirroring::recovery::{Logs, begin_run};
use ottla_mirroring::runs::{Page, Run, TopicIds};
use ottla_mirroring::sharing::Foreign;
use ottla_mirroring::translation::Pages;
use ottla_records::{BatchBuilder, BatchOptions, BatchView, Decompressor};
use ottla_vocabulary::{Offset, ProducerId, Timestamp};

const MIRROR: ProducerId = ProducerId(1);

/// Returns a scope that contains everything that the mirror has written.
fn whole_scope() -> Scope {
    let name = ("table".to_owned(), 0);
    let logs = Logs { ids: TopicIds::default(), source_start: Offset::ZERO, initial: None, target_end: Offset(6) };
    let cursor = begin_run(Some(Offset(12)), 1, logs, MIRROR).cursor();
    Scope::new(&cursor, (&name, &name), (&Pages::default(), &Pages::default()), Offset::ZERO)
}

fn batch_of(producer_id: ProducerId, offset: i64, key: u8, value: Option<&[u8]>) -> Vec<u8> {
    let options = BatchOptions { base_offset: Offset(offset), producer_id, ..BatchOptions::default() };
    let mut builder = BatchBuilder::new(options);
    builder.push(Timestamp(5), Some(&[key]), value, &[]);
    builder.finish().unwrap()
}

/// Returns the suspects of a target in which the mirror has written these keys at these offsets.
fn suspects_of(keys: &[(u8, i64)]) -> Suspects {
    let mut suspects = Suspects::default();
    for (count, (key, offset)) in (1..).zip(keys) {
        let batch = batch_of(MIRROR, *offset, *key, Some(b"value"));
        let added = suspects.add(&whole_scope(), &BatchView::parse(&batch).unwrap(), &mut Decompressor::new());
        assert_eq!(added.unwrap(), count);
    }
    suspects
}

#[test]
fn a_key_stays_suspect_if_its_last_record_is_a_tombstone_that_the_mirror_has_passed() {
    let (scope, mut suspects) = (whole_scope(), suspects_of(&[(3, 0), (1, 1), (2, 2)]));
    let records = [(1, true), (2, false), (2, true), (3, true), (3, false), (4, true)];
    for (offset, (key, is_tombstone)) in (0..).zip(records) {
        let batch = batch_of(ProducerId(2), offset, key, (!is_tombstone).then_some(b"value"));
        suspects.remove(&scope, &BatchView::parse(&batch).unwrap(), Offset(12), &mut Decompressor::new()).unwrap();
    }
    assert_eq!(suspects.conclude(&scope), Some((2, Offset(1))), "keys 1 and 2 are left");
}

#[test]
fn expired_records_and_those_that_the_source_never_had_are_not_audited() {
    let name = ("table".to_owned(), 0);
    let ids = TopicIds::default();
    let pages = |runs: &[[i64; 2]]| {
        let runs = runs.iter().map(|run| Run { source: Offset(run[0]), target: Offset(run[1]), count: 2 }).collect();
        let (key, value) = Page { ids, number: 0, runs }.encode(&name);
        let mut pages = Pages::default();
        pages.replay(&key, &value);
        pages
    };
    let mut own = pages(&[[0, 0], [10, 4]]);
    let (key, value) = Foreign { topic: ids.target, offsets: Offset(2)..Offset(4) }.encode(&name);
    own.replay(&key, &value);
    let logs = Logs { ids, source_start: Offset::ZERO, initial: None, target_end: Offset(6) };
    let cursor = begin_run(Some(Offset(12)), 1, logs, ProducerId(1)).cursor();
    let audited = |opposite: Pages, expired| {
        let scope = Scope::new(&cursor, (&name, &name), (&own, &opposite), Offset(expired));
        Vec::from_iter((0..8).filter(|offset| scope.contains(ProducerId(2), Offset(*offset))))
    };
    assert_eq!(audited(Pages::default(), 0), [0, 1, 4, 5]);
    assert_eq!(audited(Pages::default(), 11), [5]);
    assert_eq!(audited(pages(&[[2, 2]]), 0), [0, 1, 2, 3, 4, 5]);
    assert_eq!(audited(pages(&[[2, 2]]), 3), [3, 4, 5]);
    let after_kill = Scope::new(&cursor, (&name, &name), (&pages(&[[0, 0], [10, 4]]), &Pages::default()), Offset(9));
    assert!(!after_kill.contains(cursor.producer, Offset(3)), "no run covers this copy");
    let suspects = suspects_of(&[(1, 1), (5, 5)]);
    assert_eq!(suspects.conclude(&after_kill), Some((1, Offset(5))), "one original has expired during the audit");
    let mut shared = pages(&[[10, 4]]);
    let is_audited = |own: &Pages| {
        Scope::new(&cursor, (&name, &name), (own, &Pages::default()), Offset::ZERO).contains(ProducerId(2), Offset(1))
    };
    assert!(is_audited(&shared), "an inherited record counts as a copy");
    let (key, value) = Foreign { topic: ids.target, offsets: Offset(6)..Offset(8) }.encode(&name);
    shared.replay(&key, &value);
    assert!(!is_audited(&shared), "the other writer may have written it");
}

#[test]
fn a_failback_misses_only_the_tombstones_that_did_not_come_from_the_target() {
    let name = ("table".to_owned(), 0);
    let ids = TopicIds::default();
    let runs = vec![Run { source: Offset::ZERO, target: Offset::ZERO, count: 2 }];
    let (key, value) = Page { ids, number: 0, runs }.encode(&name);
    let mut opposite = Pages::default();
    opposite.replay(&key, &value);
    let logs = Logs { ids, source_start: Offset::ZERO, initial: None, target_end: Offset(2) };
    let cursor = begin_run(Some(Offset(3)), 1, logs, ProducerId(1)).cursor();
    let scope = Scope::new(&cursor, (&name, &name), (&Pages::default(), &opposite), Offset::ZERO);
    let batch = |base_offset, value: Option<&[u8]>| {
        let mut builder = BatchBuilder::new(BatchOptions { base_offset, ..BatchOptions::default() });
        builder.push(Timestamp(5), Some(b"key"), value, &[]);
        builder.finish().unwrap()
    };
    let kept = batch(Offset::ZERO, Some(b"value".as_slice()));
    let mut decompressor = Decompressor::new();
    for (offset, is_missed) in [(1, false), (2, true), (3, false)] {
        let mut suspects = Suspects::default();
        assert_eq!(suspects.add(&scope, &BatchView::parse(&kept).unwrap(), &mut decompressor).unwrap(), 1);
        let tombstone = batch(Offset(offset), None);
        suspects.remove(&scope, &BatchView::parse(&tombstone).unwrap(), Offset(3), &mut decompressor).unwrap();
        assert_eq!(suspects.conclude(&scope).is_some(), is_missed, "at offset {offset}");
    }
}

#[test]
fn an_audit_waits_only_for_the_transactions_that_hide_the_copies_up_to_the_holes() {
    let first = Reach { copied: Offset(15), target_end: Offset(5) };
    let latest = Reach { copied: Offset(19), target_end: Offset(9) };
    let visible = [4, 5, 9].map(|stable| latest.visible(Some(first), Offset(stable)));
    assert_eq!(visible, [None, Some(Offset(15)), Some(Offset(19))]);
    assert_eq!(latest.visible(None, Offset(8)), None);
}
