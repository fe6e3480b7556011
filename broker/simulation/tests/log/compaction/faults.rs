//! A temporary lack of space or descriptors must leave a log undamaged.

use ottla_commit_log::layout::REMOVALS;
use ottla_commit_log::{CompactionError, Files, NewBatch, Origin};
use ottla_records::control::control_batch;
use ottla_records::{BatchOptions, BatchView, ControlRecordType, EndTransactionMarker};
use ottla_simulation::Fault;
use ottla_vocabulary::{LeaderEpoch, Offset, ProducerEpoch, ProducerId};

use super::{Table, Writer, settings};
use crate::script::now;

#[test]
fn a_full_disk_refuses_an_abort_marker_until_there_is_room() {
    let (producer_id, producer_epoch) = (ProducerId(2), ProducerEpoch(0));
    let options = BatchOptions { producer_id, producer_epoch, is_transactional: true, ..BatchOptions::default() };
    let value = EndTransactionMarker { coordinator_epoch: 1 }.to_bytes();
    let bytes = control_batch(options, ControlRecordType::Abort, now(0).wall, &value).unwrap();
    let view = BatchView::parse(&bytes).unwrap();
    let marker = NewBatch { header: *view.header(), records: view.records_bytes() };
    // Creating the transaction index, writing its entry, and writing the marker.
    for operation in 0..3 {
        let mut table = Table::new(settings());
        table.write(Writer::Transactional(1), &[("a", Some("1"))]);
        table.write(Writer::Transactional(2), &[("b", Some("1"))]);
        table.disk.plan(table.disk.operations() + operation, Fault::Full);
        assert!(table.log.append(marker, LeaderEpoch(0), Origin::Coordinator, now(0)).is_err());
        assert_eq!((table.log.failure(), table.log.log_end()), (None, Offset(2)), "operation {operation}");
        assert_eq!(table.log.aborted_transactions(Offset(0), Offset(9)).unwrap(), []);
        table.append(&bytes, Origin::Coordinator);
        let aborted = table.log.aborted_transactions(Offset(0), Offset(9)).unwrap();
        let offsets = aborted.iter().map(|one| [one.first_offset.0, one.last_offset.0, one.last_stable_offset.0]);
        assert_eq!(offsets.collect::<Vec<_>>(), [[1, 2, 0]]);
    }
}

#[test]
fn replaced_segments_are_removed_even_if_the_swap_cannot_be_synced_yet() {
    let mut table = Table::new(settings());
    table.write(Writer::Anonymous, &[("a", Some("1")), ("a", Some("2"))]);
    table.roll();
    table.settle();
    // The next flush has to open this snapshot.
    table.write(Writer::Anonymous, &[("b", Some("1"))]);
    table.roll();
    table.disk.set_unopenable(Some(".snapshot"));
    assert!(matches!(table.pass(), Err(CompactionError::Storage(error)) if error.may_be_transient()));
    let files = table.disk.list(table.log.folder()).unwrap();
    assert!(!files.iter().any(|file| file.name.ends_with(".deleted") && file.name != REMOVALS), "{files:?}");
    table.log.advance_high_watermark(table.log.log_end());
    assert_eq!(table.check("after the swap"), 2);
}
