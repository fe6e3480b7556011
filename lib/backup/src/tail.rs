//! Copies the committed records behind an open transaction, which brokers withhold from `read_committed`. Groups have
//! committed the offsets of the input of those records, and would skip it after a restore without them.
//!
//! A first pass finds the transactions without a commit marker, and a second one uploads everything else.

use std::collections::BTreeMap;
use std::ops::Range;

use anyhow::Result;
use ottla_archive::manifest::{Chunk, Log};
use ottla_client::Isolation;
use ottla_records::{AbortedFilter, BatchView, ControlRecordType, Decompressor};

use crate::copy::Copier;
use crate::source::Source;

/// Bounds the memory for a marker, which has about 20 bytes.
const MARKER_BYTES_MAX: usize = 1024;

/// The result of the first pass.
struct Survey {
    /// Hides the aborted and the open transactions.
    filter: AbortedFilter,
    /// The offsets of each chunk, with the size of all their batches.
    parts: Vec<(Range<i64>, usize)>,
}

/// Replaces the tail of a log with one that reaches `end`. Returns false if the brokers have removed records from it.
pub(crate) async fn copy(copier: &Copier<'_>, mut source: Source<'_>, log: &mut Log, end: i64) -> Result<bool> {
    source.isolation = Isolation::ReadUncommitted;
    let earlier = std::mem::take(&mut log.tail);
    let Some(Survey { mut filter, parts }) = survey(&mut source, log.end..end).await? else { return Ok(false) };
    for (offsets, expected_bytes) in parts {
        let mut bytes = Vec::new();
        let mut found_bytes = 0;
        let visit = |batch: &BatchView<'_>| {
            found_bytes += batch.bytes().len();
            if filter.shows(batch, &mut Decompressor::new())? || batch.header().attributes.is_control() {
                bytes.extend(batch.bytes());
            }
            Ok(())
        };
        if source.scan(offsets, visit).await?.is_none() || found_bytes != expected_bytes {
            return Ok(false);
        }
        // A hanging transaction outlasts many backups, which share its tail.
        let is_same =
            |chunk: &&Chunk| **chunk == Chunk { is_tail: true, ..Chunk::describe(&chunk.run, chunk.number, &bytes) };
        match earlier.get(log.tail.len()).filter(is_same) {
            Some(chunk) => log.tail.push(chunk.clone()),
            None if bytes.is_empty() => {}
            None => log.tail.push(copier.put(bytes, true).await?),
        }
    }
    Ok(true)
}

/// Returns `None` if one of these offsets has no record.
async fn survey(source: &mut Source<'_>, offsets: Range<i64>) -> Result<Option<Survey>> {
    let chunk_bytes = source.fetch_bytes_max;
    let mut parts: Vec<(Range<i64>, usize)> = Vec::new();
    let mut open = BTreeMap::new();
    let mut hidden = Vec::new();
    let visit = |batch: &BatchView<'_>| {
        let header = batch.header();
        if header.attributes.is_control() {
            let ended = open.remove_entry(&header.producer_id);
            if !is_commit(batch)? {
                hidden.extend(ended);
            }
        } else if header.attributes.is_transactional() {
            open.entry(header.producer_id).or_insert(header.base_offset);
        }
        let unfilled = parts.pop_if(|(_, bytes)| *bytes < chunk_bytes);
        let (start, bytes) = unfilled.map_or((header.base_offset.0, 0), |(part, bytes)| (part.start, bytes));
        parts.push((start..header.next_offset().0, bytes + batch.bytes().len()));
        Ok(())
    };
    let scanned = source.scan(offsets.clone(), visit).await?;
    hidden.extend(open);
    let is_whole = scanned.is_some_and(|log| log.start == offsets.start && log.gap_end == 0);
    Ok(is_whole.then(|| Survey { filter: AbortedFilter::new(hidden), parts }))
}

fn is_commit(marker: &BatchView<'_>) -> Result<bool> {
    let mut decompressor = Decompressor::new();
    let record = marker.records(&mut decompressor, MARKER_BYTES_MAX)?.next().transpose()?;
    Ok(record.and_then(|record| ControlRecordType::of(&record)) == Some(ControlRecordType::Commit))
}
