//! Retention that a crash interrupts.

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::{Checkpointed, Log, LogDirectory, LogSettings, NewBatch, Origin};
use ottla_records::control::control_batch;
use ottla_records::{BatchBuilder, BatchOptions, BatchView, ControlRecordType, EndTransactionMarker};
use ottla_simulation::{Fault, SimulatedDisk};
use ottla_vocabulary::{LeaderEpoch, Now, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp, TopicId, Uuid};

use crate::script::partition;

/// The offset after the aborted transaction.
const END: Offset = Offset(2);

/// Returns a synced log whose only segment with records holds an aborted transaction, and is sealed or still active.
pub(crate) fn aborted(disk: &SimulatedDisk, is_sealed: bool) -> Log {
    let (settings, now) = (Arc::new(LogSettings::default()), Now::default());
    let mut directory = LogDirectory::open(Arc::new(disk.clone()), Path::new("/data")).unwrap();
    let mut log = directory.create_log(&partition(), TopicId(Uuid::ONE), settings, now).unwrap();
    let (producer_id, producer_epoch) = (ProducerId(1), ProducerEpoch(0));
    let options = BatchOptions { producer_id, producer_epoch, is_transactional: true, ..BatchOptions::default() };
    let mut records = BatchBuilder::new(BatchOptions { base_sequence: Sequence(0), ..options });
    records.push(Timestamp(1000), None, Some(b"a flight"), &[]);
    let value = EndTransactionMarker { coordinator_epoch: 0 }.to_bytes();
    for bytes in [records.finish(), control_batch(options, ControlRecordType::Abort, Timestamp(1000), &value)] {
        let bytes = bytes.unwrap();
        let batch = BatchView::parse(&bytes).unwrap();
        let batch = NewBatch { header: *batch.header(), records: batch.records_bytes() };
        log.append(batch, LeaderEpoch(0), Origin::Coordinator, now).unwrap();
    }
    if is_sealed {
        log.roll(now).unwrap();
    }
    log.advance_high_watermark(END);
    log.flush().unwrap();
    log
}

#[test]
fn aborted_records_do_not_come_back_without_their_index() {
    [true, false].into_iter().for_each(check_removal);
}

fn check_removal(is_sealed: bool) {
    let expired = Now { wall: Timestamp(1 << 40), ..Now::default() };
    for operation in 0.. {
        let disk = SimulatedDisk::new(1);
        let mut log = aborted(&disk, is_sealed);
        disk.plan(disk.operations() + operation, Fault::PowerLoss);
        let removed = log.retain(true, expired);
        for after in (0..8).map(|seed| disk.after_power_loss(seed)).chain([disk.after_kill(0)]) {
            let checkpointed = Checkpointed { recovery_point: END, ..Checkpointed::default() };
            let opened =
                Log::open(Arc::new(after), log.folder().to_owned(), Arc::default(), checkpointed, Now::default());
            let (mut log, _) = opened.unwrap();
            let is_known = !log.aborted_transactions(Offset(0), END).unwrap().is_empty();
            assert!(is_known || log.log_start() == END, "after a crash at operation {operation}");
        }
        if disk.has_power() {
            return assert_eq!(removed, Ok(1));
        }
    }
}

#[test]
fn records_without_timestamps_age_from_their_append() {
    let at = |wall| Now { wall: Timestamp(wall), ..Now::default() };
    let settings = Arc::new(LogSettings { retention_ms: 1000, ..LogSettings::default() });
    let mut directory = LogDirectory::open(Arc::new(SimulatedDisk::new(1)), Path::new("/data")).unwrap();
    let mut log = directory.create_log(&partition(), TopicId(Uuid::ONE), settings, at(0)).unwrap();
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp::NONE, None, Some(b"a flight"), &[]);
    log.append_replicated(&builder.finish().unwrap(), at(5000)).unwrap();
    log.advance_high_watermark(Offset(1));
    log.roll(at(5500)).unwrap();
    assert_eq!([6000, 6001].map(|wall| log.retain(true, at(wall)).unwrap()), [0, 1]);
}
