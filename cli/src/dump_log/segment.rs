//! Walks the batches of one file and verifies each: its frame, its checksum, its records and the order of its offsets.

use std::fs::File;
use std::io::{BufReader, Read, Write};
use std::path::Path;

use indicatif::ProgressBar;
use ottla_records::{BatchError, BatchView, ControlRecordType, Decompressor};
use ottla_vocabulary::Offset;

use super::decode::Printer;
use super::indexes::Indexes;

/// The maximum decompressed size of a batch. A few damaged bytes can expand to gigabytes.
const RECORDS_BYTES_MAX: usize = 1 << 30;
/// Verification of a file stops after this many problems, because more would add no information.
const PROBLEMS_MAX: usize = 20;
/// The bytes up to the format version, which all formats have in common. An old message can be shorter than a header.
const START_BYTES: usize = 17;

/// The result of verifying a file.
#[derive(Debug, Default)]
pub(super) struct Summary {
    /// The first and the last offset, unless the file is empty.
    pub(super) offsets: Option<(Offset, Offset)>,
    pub(super) batches: u64,
    pub(super) records: u64,
    pub(super) problems: Vec<String>,
}

/// Verifies a file whose offsets begin at `first_min` or later, together with its indexes.
pub(super) fn walk(
    path: &Path,
    first_min: Offset,
    mut indexes: Indexes,
    printer: &mut Printer<impl Write>,
    bar: &ProgressBar,
) -> std::io::Result<Summary> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    let mut file = BufReader::with_capacity(1 << 20, file.take(length));
    let (mut summary, mut bytes, mut decompressor) = (Summary::default(), Vec::new(), Decompressor::new());
    let (mut position, mut next_min) = (0, first_min);
    printer.begin(path)?;
    while position < length && summary.problems.len() < PROBLEMS_MAX {
        let batch = match read_batch(&mut file, length - position, &mut bytes)?
            .and_then(|()| BatchView::parse_stored(&bytes))
        {
            Ok(batch) => batch,
            // With `log.preallocate`, zeros follow the last batch.
            Err(_) if bytes.iter().all(|byte| *byte == 0) && is_zeros(&mut file)? => break,
            Err(error) => {
                summary
                    .problems
                    .push(format!("position {position}: {error}; the last {} bytes are unreadable", length - position));
                break;
            }
        };
        let header = batch.header();
        let last = Offset(header.base_offset.0.saturating_add(header.last_offset_delta.into()));
        if header.base_offset < next_min || last < header.base_offset {
            let first = header.base_offset;
            summary.problems.push(format!(
                "position {position}: offsets {first} to {last} are out of order; expected {next_min} or later"
            ));
        }
        printer.batch(&batch, position, last)?;
        let mut is_abort = false;
        match visit_records(&batch, &mut decompressor, printer, &mut is_abort)? {
            Ok(count) => summary.records += count,
            Err(error) => summary.problems.push(format!("position {position}: {error}")),
        }
        indexes.see(position, header, last, is_abort);
        summary.batches += 1;
        summary.offsets = Some((summary.offsets.map_or(header.base_offset, |(first, _)| first), last));
        next_min = Offset(last.0.saturating_add(1));
        position += bytes.len() as u64;
        bar.inc(bytes.len() as u64);
    }
    bar.inc(length - position);
    // Indexes cannot be verified against a damaged segment.
    if summary.problems.is_empty() {
        summary.problems = indexes.problems(next_min);
    }
    printer.flush()?;
    Ok(summary)
}

/// Reads the next batch into `bytes`. Checks its length against the `left` bytes of the file before allocating.
fn read_batch(file: &mut impl Read, left: u64, bytes: &mut Vec<u8>) -> std::io::Result<Result<(), BatchError>> {
    bytes.clear();
    let mut wanted = START_BYTES;
    loop {
        file.by_ref().take((wanted - bytes.len()) as u64).read_to_end(bytes)?;
        match BatchView::parse_stored(bytes) {
            Err(BatchError::Partial { need, .. }) if left < need as u64 => {
                return Ok(Err(BatchError::Partial { have: left as usize, need }));
            }
            Err(BatchError::Partial { need, .. }) if wanted < need => wanted = need,
            parsed => return Ok(parsed.map(drop)),
        }
    }
}

/// Checks and prints the records of a batch. Returns their number.
fn visit_records(
    batch: &BatchView<'_>,
    decompressor: &mut Decompressor,
    printer: &mut Printer<impl Write>,
    is_abort: &mut bool,
) -> std::io::Result<Result<u64, BatchError>> {
    let records = match batch.check_crc().and_then(|()| batch.records(decompressor, RECORDS_BYTES_MAX)) {
        Ok(records) => records,
        Err(error) => return Ok(Err(error)),
    };
    let is_control = batch.header().attributes.is_control();
    let mut count = 0;
    for record in records {
        let record = match record {
            Ok(record) => record,
            Err(error) => return Ok(Err(error)),
        };
        *is_abort |= is_control && ControlRecordType::of(&record) == Some(ControlRecordType::Abort);
        printer.record(&record, is_control)?;
        count += 1;
    }
    Ok(Ok(count))
}

fn is_zeros(file: &mut BufReader<impl Read>) -> std::io::Result<bool> {
    file.bytes().find(|byte| !matches!(byte, Ok(0))).transpose().map(|other| other.is_none())
}
