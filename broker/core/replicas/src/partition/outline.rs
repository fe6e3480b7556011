//! Reading for share groups, whose members get single records. The leader chooses them by the batch headers alone.

use std::ops::Range;
use std::sync::Arc;

use ottla_commit_log::{AbortedTransaction, Log, ReadError, ReadLimits, Span};
use ottla_records::BatchHeader;
use ottla_vocabulary::{LeaderEpoch, Offset};
use ottla_waiting::{Inbox, Seen, Ticket};
use ottla_wire::ErrorCode;

use super::read::read_code;
use super::{Isolation, Partition, Phase};

/// The most headers that one read visits while it holds the log's lock.
pub(super) const BATCHES_MAX: usize = 4096;

/// The offsets that a leader can serve.
#[derive(Clone, Debug)]
pub struct Readable {
    /// From the log's start to the end of what the reader may see. Empty while the log is being opened.
    pub offsets: Range<Offset>,
    /// The leader epoch.
    pub epoch: LeaderEpoch,
    /// The leader epoch since which this node has led without interruption.
    pub led_since: LeaderEpoch,
    /// The state to watch from for a change.
    pub seen: Seen,
}

/// A span of the log, and its first batches.
#[derive(Debug)]
pub struct Outline {
    /// The span.
    pub span: Span,
    /// The batches at its start.
    pub batches: Vec<BatchOutline>,
}

/// The place of a batch.
#[derive(Clone, Debug)]
pub struct BatchOutline {
    /// Its offsets.
    pub offsets: Range<i64>,
    /// Its size.
    pub bytes: u32,
    /// Whether it has records that the reader's application sees.
    pub is_visible: bool,
}

impl Outline {
    /// Returns the part of the span whose batches overlap these offsets.
    pub fn into_span(mut self, offsets: &Range<i64>) -> Span {
        self.span.length = 0;
        for batch in self.batches.iter().take_while(|batch| batch.offsets.start < offsets.end) {
            if batch.offsets.end <= offsets.start {
                self.span.position += u64::from(batch.bytes);
            } else {
                self.span.length += batch.bytes;
            }
        }
        self.span
    }
}

impl Partition {
    /// Returns the readable offsets, without touching the disk.
    ///
    /// # Errors
    /// When the partition is not led here, or its log cannot be opened.
    pub fn readable(&self, isolation: Isolation) -> Result<Readable, ErrorCode> {
        let (status, seen) = self.read_and_mark();
        status.role.check(LeaderEpoch::NONE)?;
        let end = match status.phase {
            Phase::Refused | Phase::Closed => return Err(status.absence()),
            Phase::Opening => status.log_start,
            Phase::Open if isolation == Isolation::ReadCommitted => status.last_stable,
            Phase::Open => seen.mark,
        };
        Ok(Readable {
            offsets: status.log_start..end,
            epoch: status.role.epoch,
            led_since: status.role.led_since,
            seen,
        })
    }

    /// Notifies an inbox when the result of [`Partition::readable`] may have changed.
    pub fn watch_readable(&self, seen: Seen, inbox: &Arc<Inbox>, key: u32) -> Ticket {
        self.status.watch(seen, inbox, key)
    }

    /// Cancels [`Partition::watch_readable`].
    pub fn unwatch_readable(&self, ticket: Ticket) {
        self.status.unwatch(ticket);
    }

    /// Outlines the batches with the wanted offsets, and more to make up for markers and gaps. Returns `None`
    /// if there is no batch within the limits.
    ///
    /// # Errors
    /// When the partition is not led here, the offsets are outside of the log, or the log cannot be read.
    /// OFFSET_MOVED_TO_TIERED_STORAGE if they need [`Partition::outline_offloaded`].
    pub fn outline(
        &self,
        wanted: Range<i64>,
        isolation: Isolation,
        limits: ReadLimits,
    ) -> Result<Option<Outline>, ErrorCode> {
        self.serve(LeaderEpoch::NONE, |state, _| {
            if (state.log.partition_start()..state.log.log_start()).contains(&Offset(wanted.start)) {
                return Err(ErrorCode::OffsetMovedToTieredStorage);
            }
            outline(&mut state.log, wanted, isolation, limits).map_err(|error| read_code(&error, &self.name))
        })
    }

    /// Counts bytes that are sent to a share group, for metrics and for the balancer.
    pub fn on_delivered(&self, bytes: u32) {
        self.counts.fetched(bytes.into());
        self.on_fetched(bytes.into());
    }
}

fn outline(
    log: &mut Log,
    wanted: Range<i64>,
    isolation: Isolation,
    limits: ReadLimits,
) -> Result<Option<Outline>, ReadError> {
    let from = Offset(wanted.start);
    let Some(span) = log.read(from, limits)? else { return Ok(None) };
    let (mut headers, mut left) = (Vec::new(), wanted.end - wanted.start);
    log.visit_headers(&span, |header| {
        headers.push(*header);
        if !header.attributes.is_control() {
            left -= header.next_offset().0 - header.base_offset.max(from).0;
        }
        0 < left && headers.len() < BATCHES_MAX
    })?;
    let aborted = match headers.iter().rfind(|header| header.attributes.is_transactional()) {
        Some(last) if isolation == Isolation::ReadCommitted => log.aborted_transactions(from, last.next_offset())?,
        _ => Vec::new(),
    };
    Ok(Some(Outline { span, batches: outline_batches(&headers, aborted) }))
}

/// Outlines batches for a reader that skips these transactions.
pub(crate) fn outline_batches(headers: &[BatchHeader], mut aborted: Vec<AbortedTransaction>) -> Vec<BatchOutline> {
    aborted.sort_unstable_by_key(|one| (one.producer, one.last_offset));
    let batches = headers.iter().map(|header| {
        let next =
            aborted.partition_point(|one| (one.producer, one.last_offset) < (header.producer_id, header.base_offset));
        let is_aborted = header.attributes.is_transactional()
            && aborted
                .get(next)
                .is_some_and(|one| one.producer == header.producer_id && one.first_offset <= header.last_offset());
        BatchOutline {
            offsets: header.base_offset.0..header.next_offset().0,
            bytes: header.batch_bytes() as u32,
            is_visible: !is_aborted && !header.attributes.is_control() && 0 < header.records_count,
        }
    });
    batches.collect()
}
