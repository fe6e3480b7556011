//! The rules for restoring a deleted topic, without a cluster.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use ottla_archive::manifest::Topic;
use ottla_archive::salvage::Salvage;
use ottla_archive::trash::{Options, Plan, Trash};
use ottla_archive::verdict::{Destination, Existing, Loss, LossKind, Obstacle, PENDING, Wanted};
use ottla_records::control::control_batch;
use ottla_records::{BatchBuilder, BatchOptions, BatchView, ControlRecordType, import};
use ottla_vocabulary::{NodeId, Offset, ProducerEpoch, ProducerId, Timestamp};
use ottla_wire::DescribeLogDirsResponse;
use ottla_wire::describe_log_dirs_response::{
    TrashDirectory, TrashedAbortedTransaction, TrashedConfig, TrashedOffset, TrashedOpenTransaction, TrashedReplica,
    TrashedTopic,
};

fn replica(role: &str, last_epoch: i32, log_end_offset: i64) -> TrashedReplica<'static> {
    TrashedReplica {
        was_leader: role == "leader",
        was_in_sync: role != "stale",
        last_epoch,
        log_end_offset,
        ..Default::default()
    }
}

fn topic(replica: TrashedReplica<'_>) -> TrashedTopic<'_> {
    TrashedTopic { partition_count: 1, replication_factor: 3, replicas: vec![replica].into(), ..Default::default() }
}

/// Plans from the reports of the brokers 0, 1 and so on.
fn plan<'a>(reports: impl IntoIterator<Item = TrashedTopic<'a>>, options: &Options) -> Plan {
    let mut trash = Trash::default();
    for (broker, report) in (0..).zip(reports) {
        let directory = TrashDirectory { topics: vec![report].into(), ..Default::default() };
        trash.on_response(
            NodeId(broker),
            &DescribeLogDirsResponse { trash: vec![directory].into(), ..Default::default() },
        );
    }
    trash.topics.pop().unwrap().plan(options)
}

#[test]
fn the_best_copy_is_chosen_and_a_stale_one_is_a_loss() {
    for (better, worse) in [
        (replica("leader", 1, 5), replica("follower", 1, 9)),
        (replica("follower", 2, 5), replica("follower", 1, 9)),
        (replica("follower", 1, 6), replica("follower", 1, 5)),
        (replica("follower", 1, 5), replica("stale", 2, 9)),
    ] {
        let is_stale = !worse.was_in_sync;
        let reports = [better, worse].map(topic);
        let best = plan(reports.clone(), &Options::default());
        assert_eq!(best.chosen[&0].broker, NodeId(0));
        assert!(best.verdict.losses.is_empty());
        let other = plan(reports, &Options { excluded_brokers: vec![NodeId(0)], ..Options::default() });
        assert_eq!(other.verdict.losses, Vec::from_iter(is_stale.then_some(Loss::StaleCopy { partition: 0, end: 9 })));
        assert_ne!(best.wanted().source, other.wanted().source, "one copy must not continue another");
    }
}

#[test]
fn the_settings_come_from_one_broker_that_has_seen_the_deletion() {
    let report = |role: &str, deleted_at_ms: i64, key: &'static str| TrashedTopic {
        deleted_at_ms,
        configs: vec![TrashedConfig { name: key.into(), value: "1".into() }].into(),
        ..topic(replica(role, 0, 5))
    };
    let outdated = TrashedTopic { replication_factor: 5, ..report("stale", 2, "retention.ms") };
    let unknown = TrashedTopic { partition_count: -1, replication_factor: -1, ..Default::default() };
    for current in [report("follower", 3, "segment.ms"), report("stale", 1, "segment.ms")] {
        for reports in [[&current, &outdated, &unknown], [&unknown, &outdated, &current]] {
            let restored = plan(reports.into_iter().cloned(), &Options::default()).wanted().topic;
            assert_eq!(restored.replicas, 3);
            assert_eq!(Vec::from_iter(restored.config.into_keys()), ["segment.ms"]);
        }
    }
}

#[test]
fn missing_parts_are_losses_and_no_group_passes_the_end() {
    let saved = [(9, 2, false), (1, 1, false), (3, 3, true)].map(|(offset, committed_at_ms, is_pending)| {
        TrashedOffset { group_id: "g".into(), offset, committed_at_ms, is_pending, ..Default::default() }
    });
    let report = TrashedTopic {
        partition_count: 2,
        was_evicted: true,
        coordinator_count: 2,
        saved_coordinators: vec![1].into(),
        offsets: saved.into_iter().collect(),
        ..topic(replica("leader", 0, 5))
    };
    let found = plan([report], &Options::default());
    assert_eq!(found.verdict.losses, [Loss::Partition(1), Loss::Offsets, Loss::PendingOffsets("g".to_owned())]);
    assert_eq!(found.verdict.loss_names(), "missing-partitions,missing-offsets,pending-offsets");
    assert!(!found.verdict.is_covered_by(&[LossKind::MissingOffsets, LossKind::PendingOffsets]));
    assert_eq!(found.groups["g"].commits[0].offset, 5);
    assert!(found.verdict.warnings.concat().ends_with("ottla.trash.disk.used.percent.max: 0"));
}

/// Builds a log with one offset for each letter: a record, an abort or a commit of one producer, or a plain record.
fn log(letters: &str) -> Vec<u8> {
    let batches = (0..).zip(letters.chars()).flat_map(|(offset, letter)| {
        let options = BatchOptions {
            base_offset: Offset(offset),
            producer_id: ProducerId(if letter == 'p' { 2 } else { 1 }),
            producer_epoch: ProducerEpoch(0),
            is_transactional: letter != 'p',
            ..BatchOptions::default()
        };
        if letter.is_uppercase() {
            let kind = if letter == 'A' { ControlRecordType::Abort } else { ControlRecordType::Commit };
            return control_batch(options, kind, Timestamp(5), &[0; 6]).unwrap();
        }
        let mut builder = BatchBuilder::new(options);
        builder.push(Timestamp(5), None, None, &[]);
        builder.finish().unwrap()
    });
    batches.collect()
}

#[test]
fn only_committed_records_are_imported_wherever_a_restore_continues() {
    let open_transactions = vec![TrashedOpenTransaction { producer_id: 1, first_offset: 5 }].into();
    let report = topic(TrashedReplica { log_start_offset: 1, open_transactions, ..replica("leader", 0, 8) });
    let response = DescribeLogDirsResponse {
        trash_records: log("prArCrpr").into(),
        trash_aborted: vec![TrashedAbortedTransaction { producer_id: 1, first_offset: 1 }].into(),
        ..Default::default()
    };
    for (includes_open_transactions, reached, expected) in
        [(false, 0, vec![3, 6]), (false, 4, vec![6]), (false, 7, vec![]), (true, 0, vec![3, 5, 6, 7])]
    {
        let found = plan([report.clone()], &Options { includes_open_transactions, ..Options::default() });
        assert_eq!(found.verdict.losses.is_empty(), includes_open_transactions);
        let mut end = Offset(reached);
        let mut salvage = Salvage::new(&found.chosen[&0], end);
        let imports = salvage.on_response(&response).unwrap();
        assert_eq!(salvage.position(), None);
        let mut offsets: Vec<i64> = Vec::new();
        for bytes in imports.into_iter().chain(salvage.finish()) {
            let header = *BatchView::parse(&bytes).unwrap().header();
            assert_eq!(import::follows(&header), Some(end));
            offsets.extend((0 < header.records_count).then_some(header.base_offset.0));
            end = header.next_offset();
        }
        assert_eq!((offsets, end), (expected, Offset(8)));
    }
}

#[test]
fn a_damaged_or_truncated_batch_is_an_error() {
    let found = plan([topic(replica("leader", 0, 1))], &Options::default());
    let mut damaged = log("p");
    *damaged.last_mut().unwrap() ^= 1;
    for bytes in [&damaged[..], &damaged[..20]] {
        let response = DescribeLogDirsResponse { trash_records: bytes.into(), ..Default::default() };
        assert!(Salvage::new(&found.chosen[&0], Offset::ZERO).on_response(&response).is_err());
    }
}

#[test]
fn only_an_unused_topic_or_the_same_restore_is_filled() {
    let wanted = Wanted { source: "ours".to_owned(), ..Wanted::default() };
    for (imports, source, is_written, expected) in [
        (false, None, false, None),
        (false, None, true, Some(Obstacle::NameTaken(String::new()))),
        (true, None, false, Some(Obstacle::NameTaken(String::new()))),
        (true, Some("ours"), true, None),
        (true, Some(PENDING), false, None),
        (true, Some("other"), false, Some(Obstacle::OtherRestore(String::new()))),
    ] {
        let existing = Existing { imports, source: source.map(str::to_owned), is_written, ..Existing::default() };
        assert_eq!(wanted.conflict(&existing), expected);
    }
}

#[test]
fn every_broker_that_may_get_a_replica_needs_room() {
    let wanted = Wanted { sizes: vec![30, 30], topic: Topic { replicas: 2, ..Topic::default() }, ..Wanted::default() };
    let room = [(NodeId(1), 60), (NodeId(2), 1000), (NodeId(3), 39)].into();
    let mut destination = Destination { brokers: 3, room, ..Destination::default() };
    assert_eq!(wanted.decide(&destination).obstacles, [Obstacle::NoRoom { needed: 40, free: 39 }]);
    destination.existing = Some(Existing { placement: vec![vec![NodeId(1)]; 2], ..Existing::default() });
    let verdict = wanted.decide(&destination);
    assert!(verdict.obstacles.is_empty());
    assert_eq!(verdict.losses, [Loss::Replicas { old: 2, new: 1 }]);
}
