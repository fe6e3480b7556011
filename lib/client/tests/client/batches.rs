//! The records in fetched batches.

use ottla_client::internals::BatchReader;
use ottla_records::control::{ControlRecordType, control_batch};
use ottla_records::{BatchBuilder, BatchError, BatchOptions, BatchView, Decompressor, batches};
use ottla_vocabulary::{Offset, ProducerEpoch, ProducerId, Timestamp};

/// Builds a transactional batch of two records.
fn records(producer: i64, base_offset: i64) -> Vec<u8> {
    let mut builder = BatchBuilder::new(options(producer, base_offset));
    for offset in [base_offset, base_offset + 1] {
        builder.push(Timestamp(5), None, Some(format!("{producer}-{offset}").as_bytes()), &[]);
    }
    builder.finish().unwrap()
}

fn options(producer: i64, base_offset: i64) -> BatchOptions {
    BatchOptions {
        base_offset: Offset(base_offset),
        producer_id: ProducerId(producer),
        producer_epoch: ProducerEpoch(0),
        is_transactional: true,
        ..BatchOptions::default()
    }
}

fn marker(producer: i64, offset: i64, kind: ControlRecordType) -> Vec<u8> {
    control_batch(options(producer, offset), kind, Timestamp(5), &[0; 6]).unwrap()
}

fn read(bytes: &[u8], from: i64, aborted: &[(i64, i64)]) -> Vec<String> {
    let aborted = aborted.iter().map(|(producer, first)| (ProducerId(*producer), Offset(*first))).collect();
    let mut reader = BatchReader::new("flights".into(), 0, 1000, aborted);
    let mut decompressor = Decompressor::new();
    let read = batches(bytes).map(Result::unwrap).flat_map(|batch| {
        let rest = reader.open(&batch, &mut decompressor).unwrap();
        rest.map_or(Vec::new(), |mut rest| reader.take(&batch, &mut rest, Offset(from), None).unwrap().records)
    });
    read.map(|record| String::from_utf8(record.value.unwrap()).unwrap()).collect()
}

#[test]
fn aborted_transactions_and_control_records_are_left_out() {
    let log = [
        records(1, 0),
        records(2, 2),
        marker(1, 4, ControlRecordType::Abort),
        records(1, 5),
        marker(2, 7, ControlRecordType::Commit),
        marker(1, 8, ControlRecordType::Commit),
        records(1, 9),
        marker(1, 11, ControlRecordType::Abort),
    ]
    .concat();
    assert_eq!(read(&log, 0, &[(1, 0), (1, 9)]), ["2-2", "2-3", "1-5", "1-6"]);
    assert_eq!(read(&log, 3, &[]), ["2-3", "1-5", "1-6", "1-9", "1-10"], "all are read when none is named");
}

#[test]
fn a_damaged_batch_is_refused() {
    let mut bytes = records(1, 0);
    *bytes.last_mut().unwrap() ^= 1;
    let batch = BatchView::parse(&bytes).unwrap();
    let mut reader = BatchReader::new("flights".into(), 0, 1000, Vec::new());
    let refused = reader.open(&batch, &mut Decompressor::new()).map(drop);
    assert!(matches!(refused, Err(BatchError::Crc { .. })), "{refused:?}");
}
