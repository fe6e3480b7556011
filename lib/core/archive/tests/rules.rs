//! The rules of backups, without a cluster or a store.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use ottla_archive::cut::Markers;
use ottla_archive::excerpt::{Entry, Excerpt};
use ottla_archive::expiry::Retention;
use ottla_archive::manifest::{Chunk, Commit, Config, Group, Log, Manifest, Topic};
use ottla_archive::verdict::Verdict;
use ottla_archive::{document, point, retain};
use ottla_records::{BatchBuilder, BatchHeader, BatchOptions, BatchView, Decompressor, batches, import};
use ottla_vocabulary::{Offset, ProducerEpoch, ProducerId, Timestamp};

/// Builds a log. `@5,7` is a batch with two timestamps, `a1@5` a batch of producer a in epoch 1, and `A2@9` its marker.
fn log(text: &str) -> Vec<u8> {
    let (mut bytes, mut next) = (Vec::new(), 0);
    for (producer, times) in text.split(' ').map(|word| word.split_once('@').unwrap()) {
        let mut options = BatchOptions { base_offset: Offset(next), ..BatchOptions::default() };
        if let [letter, epoch] = producer.as_bytes() {
            options.producer_id = ProducerId(letter.to_ascii_lowercase().into());
            options.producer_epoch = ProducerEpoch((epoch - b'0').into());
            (options.is_transactional, options.is_control) = (true, letter.is_ascii_uppercase());
        }
        let mut builder = BatchBuilder::new(options);
        for time in times.split(',') {
            next = builder.push(Timestamp(time.parse().unwrap()), None, None, &[]).0 + 1;
        }
        bytes.extend(builder.finish().unwrap());
    }
    bytes
}

/// Checks the offsets and the end of each log at time 1000, and that a restore resumes after every import.
#[track_caller]
fn check(settled: i64, texts: &[&str], expected: &str) {
    check_with(&Log { settled, ..Log::default() }, texts, expected);
}

#[track_caller]
fn check_with(bounds: &Log, texts: &[&str], expected: &str) {
    // Chunks may overlap, so every batch is offered twice.
    let logs: Vec<Vec<u8>> = texts.iter().map(|text| log(text).repeat(2)).collect();
    let mut markers = Markers::new(1000);
    for (index, log) in logs.iter().enumerate() {
        batches(log).for_each(|batch| markers.on_batch(index, bounds, batch.unwrap().header()));
    }
    let transactions = markers.decide();
    let imports = |index: usize, end| {
        let mut cut = transactions.cut(index, bounds);
        let skipped = cut.resume(end);
        let needed = batches(&logs[index]).map(Result::unwrap).filter(|batch| skipped < batch.header().next_offset());
        let mut imports: Vec<_> = needed.filter_map(|batch| cut.on_batch(&batch).unwrap()).collect();
        imports.extend(cut.finish());
        imports
    };
    let describe = |index| {
        let (all, mut end, mut offsets) = (imports(index, Offset::ZERO), Offset::ZERO, Vec::new());
        for (place, bytes) in all.iter().enumerate() {
            let batch = BatchView::parse(bytes).unwrap();
            assert_eq!(import::follows(batch.header()), Some(end));
            end = batch.header().next_offset();
            assert_eq!(imports(index, end), all[place + 1..]);
            offsets.extend(batch.records(&mut Decompressor::new(), 1000).unwrap().map(|one| one.unwrap().offset.0));
        }
        format!("{offsets:?}..{}", end.0)
    };
    assert_eq!((0..logs.len()).map(describe).collect::<Vec<_>>().join(" "), expected);
}

#[test]
fn a_partition_ends_before_its_first_late_record() {
    check(0, &["@1 @999,1000,1001,2 @3", "@1001 @1"], "[0, 1, 2]..3 []..0");
}

#[test]
fn settled_offsets_are_restored_whatever_their_timestamps() {
    check(3, &["@9000 a1@9000 A2@9000 @9000"], "[0, 1]..3");
}

#[test]
fn a_transaction_counts_by_its_first_marker_in_any_partition() {
    check(0, &["a1@1 A2@1000 a2@2 A3@1001", "@1001 a1@5000 @1 A2@9000", "a1@1"], "[0]..1 [1]..2 [0]..1");
    check(0, &["a1@1 b1@2 B2@3 @4 A2@1001", "a1@1 A2@1002"], "[1, 3]..4 []..0");
}

#[test]
fn a_slow_clock_does_not_split_a_transaction_with_a_settled_record() {
    let bounds = Log { settled: 1, decided: 2, ..Log::default() };
    check_with(&bounds, &["a1@1 A2@9000 a2@1 A3@9001", "@1 a1@1 A2@9000"], "[0]..1 [0, 1]..2");
}

#[test]
fn an_older_producer_is_cut_in_a_pause_between_its_markers() {
    check(0, &["a1@1 A1@999 a1@2 A1@1200", "a1@1 A1@1003 a1@2 A1@1201"], "[0]..1 [0]..1");
    check(0, &["a1@1 A1@500 a1@2 A1@1001", "a1@2 A1@1002"], "[0]..1 []..0");
}

/// Returns a backup of one partition, whose chunks end at these offsets and start at these times, and of one group.
fn backup(id: &str, start: i64, chunks: &[(i64, i64)], (group, offset): (&str, i64)) -> Manifest {
    let end = chunks.last().unwrap().0;
    let chunks =
        chunks.iter().map(|(end, time)| Chunk { end: *end, first_time: Some(*time), bytes: 10, ..Chunk::default() });
    let log = Log { start, settled: end, end, copied_at: 100, chunks: chunks.collect(), ..Log::default() };
    let commits = vec![Commit { topic: "t".into(), offset, ..Commit::default() }];
    Manifest {
        topics: [("t".into(), Topic { id: id.into(), logs: vec![log], ..Topic::default() })].into(),
        groups: [(group.into(), Group { is_share: false, commits })].into(),
        ..Manifest::default()
    }
}

#[test]
fn the_later_backup_only_adds_what_was_written_in_time() {
    let plan = |later| {
        let plan = point::plan(backup("old", 2, &[(10, 1)], ("g", 12)), Some(later), 1000);
        let ends: Vec<_> = plan.chunks().map(|chunk| chunk.end).collect();
        let offsets: Vec<_> = plan.groups.values().map(|group| group.commits[0].offset).collect();
        format!("{} {ends:?}, groups at {offsets:?}, {} warnings", plan.topics["t"].id, plan.warnings.len())
    };
    let mut grown = backup("old", 2, &[(10, 1), (20, 900)], ("h", 20));
    assert_eq!(plan(grown.clone()), "old [10, 20], groups at [10, 2], 0 warnings");
    grown.topics.get_mut("t").unwrap().logs[0].truncated_at = Some(5);
    assert_eq!(plan(grown), "old [10], groups at [10, 2], 1 warnings");
    assert_eq!(plan(Manifest::default()), "old [10], groups at [10], 0 warnings");
    assert_eq!(plan(backup("old", 15, &[(20, 900)], ("g", 20))), "old [10, 20], groups at [10], 1 warnings");
    assert_eq!(plan(backup("new", 0, &[(30, 1001)], ("g", 30))), "old [10], groups at [10], 0 warnings");
    assert_eq!(plan(backup("new", 0, &[(30, 1000)], ("g", 30))), "new [30], groups at [0], 1 warnings");
}

#[test]
fn chunks_are_reused_only_while_they_match_the_partition() {
    let inherited = |id: &str| {
        let mut topics = [("t".into(), Topic { id: id.into(), logs: vec![Log::default()], ..Topic::default() })].into();
        retain::inherit(&mut topics, backup("old", 0, &[(10, 1), (20, 2)], ("g", 0)).topics);
        topics["t"].logs[0].clone()
    };
    assert_eq!((inherited("new").bytes(), inherited("new").start_at(5)), (0, 0));
    let mut log = inherited("old");
    assert!(!log.has_doubled(20) && log.has_doubled(19));
    assert_eq!((log.start_at(10), log.bytes(), log.end), (0, 10, 20));
    assert_eq!((log.start_at(25), log.bytes(), log.end), (5, 0, 25));
    assert_eq!((log.start_at(3), log.end), (0, 3), "a new leader may have reused these offsets");
}

#[test]
fn every_time_within_the_retention_stays_restorable() {
    assert_eq!([5, 19, 20, 99].map(|oldest| retain::expired(&[10, 20, 30], oldest).len()), [0, 0, 1, 2]);
}

#[test]
fn a_manifest_stores_its_excerpts_under_the_released_key() {
    let manifest = Manifest { excerpts: vec![Excerpt { settled: 7, ..Excerpt::default() }], ..Manifest::default() };
    assert_eq!(serde_json::to_value(manifest).unwrap()["journals"][0]["settled"], 7);
}

#[test]
fn any_damage_to_a_manifest_is_noticed() {
    let bytes = document::encode(&backup("old", 0, &[(10, 1)], ("g", 0)));
    assert_eq!(document::decode::<Manifest>(&bytes).unwrap().bytes(), 10);
    for place in 0..bytes.len() {
        let mut flipped = bytes.clone();
        flipped[place] ^= 1;
        assert!(
            document::decode::<Manifest>(&flipped).is_err() && document::decode::<Manifest>(&bytes[..place]).is_err()
        );
    }
}

#[test]
fn records_before_the_start_are_cut_from_their_batch() {
    check_with(&Log { start: 2, ..Log::default() }, &["@1 @1,1,1 @1"], "[2, 3, 4]..5");
}

#[test]
fn every_offset_without_a_record_is_a_gap() {
    for (base, records_count, gap_end) in [(5, 3, 0), (4, 3, 0), (6, 3, 6), (5, 2, 8), (5, 0, 8)] {
        let mut log = Log { end: 5, ..Log::default() };
        log.on_batch(&BatchHeader { records_count, ..import::empty(Offset(base), 2) });
        assert_eq!((log.gap_end, log.may_lack_tombstones), (gap_end, 0 < gap_end));
    }
}

#[test]
fn a_copy_is_suspect_only_if_a_removal_has_overtaken_it() {
    for (end, removals, is_suspect) in [(5, (9, 2), true), (5, (9, 1), false), (9, (9, 2), false), (0, (9, 2), false)] {
        let mut log = Log { end, removals: Some((9, 1)), ..Log::default() };
        log.on_removals(Some(removals));
        assert_eq!(log.may_lack_tombstones, is_suspect, "{end} {removals:?}");
    }
}

/// Checks a group whose saved offset is 7. Each batch of the excerpt commits 11 more than its own offset.
#[track_caller]
fn check_group(bounds: &Excerpt, excerpt: &str, data: &str, expected: &str) {
    let entry = |batch: BatchView<'_>| {
        let header = batch.header();
        let commit = Commit { topic: "t".into(), offset: 11 + header.base_offset.0, ..Commit::default() };
        Entry::new(header, Vec::from_iter((!header.attributes.is_control()).then(|| ("g".into(), commit))))
    };
    let entries = batches(&log(excerpt)).map(Result::unwrap).map(entry).collect();
    let excerpts = vec![Excerpt { entries, ..bounds.clone() }];
    let plan = Manifest { time: 1000, excerpts, ..backup("old", 0, &[(10, 1)], ("g", 7)) };
    let mut markers = plan.markers();
    batches(&log(data)).for_each(|batch| markers.on_batch(0, &Log::default(), batch.unwrap().header()));
    let transactions = markers.decide();
    let groups = plan.groups_after(&transactions, &[(("t".into(), 0), Offset(14))].into());
    let warning = if plan.repeating_groups(&transactions, Some("t")).is_empty() { "" } else { ", repeats" };
    assert_eq!(plan.repeating_groups(&transactions, None), plan.repeating_groups(&transactions, Some("t")));
    assert!(plan.repeating_groups(&transactions, Some("other")).is_empty());
    assert_eq!(format!("{}{warning}", groups["g"].commits[0].offset), expected);
}

#[test]
fn a_group_gets_the_offsets_of_the_restored_transactions() {
    let bounds = &Excerpt::default();
    check_group(bounds, "a1@1 A2@999 a2@1 A3@1001", "a2@1 A3@1001", "11");
    check_group(bounds, "a1@1 A2@999 a2@1 A3@1001", "a2@1 A3@1000", "13");
    check_group(bounds, "a1@1 A2@1001", "@1", "7");
    // The restored partition ends at 14.
    check_group(bounds, "a1@1 A2@998 a2@1 A3@999 a3@1 A4@1000", "a3@1 A4@1001", "14");
    // The backup may lack records of a transaction that does not end in the excerpt.
    check_group(bounds, "a1@1", "a1@1 A2@999", "7, repeats");
}

#[test]
fn the_group_of_an_older_producer_repeats_a_transaction_that_may_be_split() {
    let bounds = |settled, decided| Excerpt { settled, decided, ..Excerpt::default() };
    check_group(&bounds(0, 2), "a1@990 A1@999", "a1@1 A1@2500", "7, repeats");
    check_group(&bounds(1, 2), "a1@990 A1@999", "a1@1 A1@2500", "7, repeats");
    check_group(&bounds(0, 2), "a1@990 A1@999 a1@1301 A1@1302", "a1@1 A1@1300", "7, repeats");
    check_group(&bounds(0, 4), "a1@1 A1@2 b1@3 B2@4", "a1@1 A1@2500", "7, repeats");

    let two = "a1@1 A1@999 a1@1 A1@1500";
    check_group(&bounds(2, 2), two, two, "11");
    check_group(&bounds(0, 3), two, two, "11");
    check_group(&Excerpt { completed: [b'a'.into()].into(), ..bounds(0, 2) }, two, two, "11");
    check_group(&Excerpt { completed: [b'a'.into()].into(), ..bounds(0, 1) }, two, two, "7, repeats");
}

#[test]
fn records_beyond_a_limit_need_consent_unless_the_user_has_chosen_it() {
    let config = |text: &str| -> Config {
        text.split(' ').filter_map(|pair| pair.split_once('=')).map(|(key, value)| (key.into(), value.into())).collect()
    };
    // The only record is 999 ms old, and its partition has 10 bytes.
    for (inherited, own, chosen, losses, names) in [
        ("retention.ms=999 retention.bytes=10", "", "", 0, ""),
        ("retention.ms=998", "", "", 1, "expired-records"),
        ("retention.ms=998", "retention.ms=-1", "", 0, ""),
        ("retention.ms=998 cleanup.policy=compact", "", "", 0, ""),
        ("retention.ms=998 cleanup.policy=compact", "cleanup.policy=compact,delete", "", 1, "expired-records"),
        ("retention.ms=-1", "retention.ms=5", "retention.ms=5", 1, ""),
        ("retention.bytes=9", "retention.ms=5", "retention.ms=5", 2, "expired-records"),
    ] {
        let saved = backup("old", 0, &[(10, 1)], ("g", 0)).topics["t"].clone();
        let topic = Topic { effective: config(inherited), config: config(own), ..saved };
        let verdict = Verdict { losses: topic.expiry(&config(chosen), 1000), ..Verdict::default() };
        assert_eq!((verdict.losses.len(), verdict.loss_names().as_str()), (losses, names), "{inherited}, {own}");
    }
    let inherited = Retention::new(&Config::new(), &config("log.retention.hours=168 log.retention.minutes=2"));
    assert_eq!(inherited, Retention { ms: Some(120_000), bytes: None });
}

#[test]
fn no_default_deletes_the_records_of_an_older_release_at_once() {
    for (tombstone_ms, defaults, expected) in [
        (None, ["delete", "-1", "999"], ""),
        (None, ["compact", "9", "998"], "cleanup.policy=delete retention.bytes=-1 retention.ms=-1"),
        (Some(5), ["delete", "9", "998"], "cleanup.policy=compact delete.retention.ms=5"),
    ] {
        let topic = Topic { tombstone_ms, ..backup("old", 0, &[(10, 1)], ("g", 0)).topics["t"].clone() };
        let keys = ["cleanup.policy", "retention.bytes", "retention.ms"].map(str::to_owned);
        let overrides = topic.overrides(&keys.into_iter().zip(defaults.map(str::to_owned)).collect(), 1000);
        assert_eq!(Vec::from_iter(overrides.iter().map(|(key, value)| format!("{key}={value}"))).join(" "), expected);
    }
}
