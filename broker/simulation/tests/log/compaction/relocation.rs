//! Moving a compacted log to another log directory.

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::{LogCopy, LogDirectory, NewBatch, Origin};
use ottla_records::{BatchBuilder, BatchOptions, BatchView};
use ottla_vocabulary::{LeaderEpoch, Offset, TopicId, Uuid};

use super::{Table, Writer, settings};
use crate::check::contents;
use crate::script::{now, partition};

/// Copies all batches of the log to another directory.
fn copy_of(table: &mut Table) -> LogCopy {
    let other = LogDirectory::open(Arc::new(table.disk.clone()), Path::new("/other")).unwrap();
    let begun = other.begin_copy(&partition(), TopicId(Uuid::ONE), Arc::new(settings()), Uuid([2; 16]), now(0));
    let mut copy = begun.unwrap();
    for batch in contents(&mut table.log, "copied") {
        copy.append(&batch.bytes, now(0)).unwrap();
    }
    copy
}

#[test]
fn a_moved_log_keeps_the_epochs_whose_records_were_compacted_away() {
    let mut table = Table::new(settings());
    for epoch in 0..3 {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.push(now(0).wall, Some(b"a"), Some(b"1"), &[]);
        let bytes = builder.finish().unwrap();
        let view = BatchView::parse(&bytes).unwrap();
        let batch = NewBatch { header: *view.header(), records: view.records_bytes() };
        table.log.append(batch, LeaderEpoch(epoch), Origin::Client, now(0)).unwrap();
    }
    table.roll();
    table.settle();
    table.pass().unwrap();
    let copy = copy_of(&mut table);
    assert_eq!(copy.log.epochs().entries().len(), 1, "only the last batch is left");
    copy.replace(&mut table.log, Uuid([3; 16]), now(0)).unwrap();
    assert_eq!(table.log.epoch_end_offset(LeaderEpoch(0)), Some((LeaderEpoch(0), Offset(1))));
}

#[test]
fn a_copy_keeps_only_open_transactions_in_memory() {
    let mut table = Table::new(settings());
    table.write(Writer::Transactional(1), &[("a", Some("1"))]);
    table.end(1, true, true);
    table.write(Writer::Transactional(1), &[("a", Some("2"))]);
    let copy = copy_of(&mut table);
    assert_eq!(copy.log.producers().first_unstable(), Some(Offset(2)));
    copy.replace(&mut table.log, Uuid([3; 16]), now(0)).unwrap();
    assert_eq!(table.log.high_watermark(), Offset::ZERO, "the move commits nothing");
}
