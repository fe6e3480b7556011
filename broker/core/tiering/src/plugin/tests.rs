//! The cases that one healthy Kafka does not produce. `tests/cluster/tests/tiered` reads the real plug-in's segments.

use ottla_commit_log::producer_state::ProducerState;
use ottla_commit_log::{EpochHistory, producer_snapshot};
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_vocabulary::{LeaderEpoch, Timestamp};
use serde_json::json;

use super::*;
use crate::{Lineage, Run};

fn log(offsets: Range<i64>) -> Vec<u8> {
    let batch = |offset| {
        let mut builder = BatchBuilder::new(BatchOptions { base_offset: Offset(offset), ..BatchOptions::default() });
        builder.push(Timestamp(1), None, None, &[]);
        builder.finish().unwrap()
    };
    offsets.flat_map(batch).collect()
}

/// Describes the offsets 100 to 119, as a follower indexes them that appends four batches at a time.
fn segment() -> (Manifest, Indexes) {
    let entries = [4, 8, 12].into_iter().flat_map(|first| [first as u32 + 3, log(0..first).len() as u32]);
    let mut bytes: Vec<u8> = entries.chain([0, 0]).flat_map(u32::to_be_bytes).collect();
    bytes.extend(producer_snapshot::render(&ProducerState::default()));
    let (offset, snapshot) = (json!({"position": 0, "size": 32}), json!({"position": 32, "size": bytes.len() - 32}));
    let epochs = json!({"8": 100, "9": 105, "10": 105, "11": 115});
    let json = json!({
        "version": "1",
        "compression": false,
        "chunkIndex": {"originalChunkSize": 100, "originalFileSize": log(100..120).len()},
        "segmentIndexes": {"offset": offset, "producerSnapshot": snapshot, "transaction": null},
        "remoteLogSegmentMetadata": {"startOffset": 100, "endOffset": 119, "maxTimestampMs": 1, "segmentLeaderEpochs": epochs},
    });
    let manifest = Manifest::parse(json.to_string().as_bytes()).unwrap();
    let indexes = Indexes::parse(&manifest, &bytes).unwrap();
    (manifest, indexes)
}

#[test]
fn deleted_records_and_those_that_an_election_lost_are_left_out() {
    let runs = |starts: &[(i32, i64)]| {
        let mut epochs = EpochHistory::default();
        starts.iter().for_each(|(epoch, start)| _ = epochs.assign(LeaderEpoch(*epoch), Offset(*start)));
        let runs = segment().0.runs(&Lineage { epochs, end: Offset(200) });
        runs.iter().map(|run| (run.epoch.0, run.base.0..run.end.0)).collect::<Vec<_>>()
    };
    assert_eq!(runs(&[(8, 0), (10, 105), (11, 115)]), [(8, 100..105), (10, 105..115), (11, 115..120)]);
    assert_eq!(runs(&[(10, 107), (12, 110)]), [(10, 107..110)]);
    assert_eq!(runs(&[(7, 0), (12, 90)]), []);
}

#[test]
fn the_chunks_of_any_run_have_each_of_its_batches_once() {
    let ((manifest, indexes), stored) = (segment(), log(100..120));
    for (base, end) in (100..120).flat_map(|base| (base + 1..=120).map(move |end| (base, end))) {
        for chunk_bytes in [1, 400, 10_000] {
            let run = Run { epoch: LeaderEpoch(8), base: Offset(base), end: Offset(end) };
            let ((chunks, positions), mut next) = (indexes.chunks(&manifest, run, chunk_bytes), run.base);
            for (chunk, from) in chunks.iter().zip(positions) {
                let found =
                    manifest.framing.extract(&stored[from as usize..], &(from..from + chunk.bytes), &(next..chunk.end));
                assert_eq!(found, Some((log(next.0..chunk.end.0), chunk.end)));
                next = chunk.end;
            }
            assert_eq!(next, run.end);
        }
    }
}

#[test]
fn damage_never_skips_a_record() {
    let (framing, mut stored) = (segment().0.framing, log(104..108));
    let span = stored.len() as u32..2 * stored.len() as u32;
    let is_read = |stored: &[u8], base, end| framing.extract(stored, &span, &(Offset(base)..Offset(end))).is_some();
    assert!(is_read(&stored, 104, 108));
    assert!(!is_read(&stored, 103, 108) && !is_read(&stored, 104, 109) && !is_read(&log(104..107), 104, 108));
    stored[30] ^= 1;
    assert!(!is_read(&stored, 104, 108));
    assert!(Manifest::parse(br#"{"version": "1", "encryption": {}}"#).unwrap_err().contains("encrypted"));
}
