//! How many batches of a partition are sent at once.

use ottla_mirroring::copier::{Copier, IN_FLIGHT_MAX};
use ottla_mirroring::offsets::Stored;
use ottla_mirroring::recovery::{Logs, Recovery, decide_recovery};
use ottla_mirroring::runs::TopicIds;
use ottla_records::{BatchBuilder, BatchOptions, BatchView, Decompressor};
use ottla_vocabulary::{Offset, ProducerId, Timestamp};

/// Returns a copier that has queued one batch for each timestamp.
fn copier(timestamps: impl Iterator<Item = i64>) -> Copier {
    let logs = Logs { ids: TopicIds::default(), source_start: Offset::ZERO, initial: None, target_end: Offset::ZERO };
    let Recovery::Ready(progress, _) = decide_recovery(Stored::Nothing, logs, ProducerId(1)) else { unreachable!() };
    let cursor = progress.cursor();
    let mut copier = Copier::new(progress, Some(cursor), None);
    for (timestamp, offset) in timestamps.zip(0..) {
        let mut builder = BatchBuilder::new(BatchOptions { base_offset: Offset(offset), ..BatchOptions::default() });
        builder.push(Timestamp(timestamp), None, Some(b"value"), &[]);
        let bytes = builder.finish().unwrap();
        let batches = [BatchView::parse(&bytes).unwrap()];
        copier.accept((&batches, Offset(offset + 1)), usize::MAX, &mut Decompressor::new()).unwrap();
    }
    copier
}

#[test]
fn a_batch_is_sent_alone_while_the_target_may_not_know_the_producer() {
    const DAY: i64 = 24 * 60 * 60 * 1000;
    let mut copier = copier([1, 2].into_iter().chain(DAY..DAY + 10));
    for (offset, expected) in (0..).zip([1, IN_FLIGHT_MAX, 1, IN_FLIGHT_MAX]) {
        assert_eq!(copier.sendable().count(), expected, "at offset {offset}");
        copier.acknowledge(Offset(offset));
    }
}

#[test]
fn a_batch_is_sent_alone_after_a_failure() {
    let mut copier = copier(0..10);
    copier.acknowledge(Offset(0));
    copier.on_failed();
    assert_eq!(copier.sendable().count(), 1);
    copier.acknowledge(Offset(1));
    assert_eq!(copier.sendable().count(), IN_FLIGHT_MAX);
}
