//! Looking up records by time in a tiered partition. The timestamps of segments and chunks narrow it to one chunk.

use std::cmp::Reverse;
use std::ops::Range;
use std::sync::Arc;

use ottla_commit_log::times::first_in;
use ottla_commit_log::{Span, TimestampOffset};
use ottla_records::{Codec, Decompressor};
use ottla_tiering::{Lineage, Piece};
use ottla_vocabulary::{LeaderEpoch, Offset, Timestamp};
use ottla_waiting::{Inbox, OnDrop, Work, before};
use ottla_wire::ErrorCode;

use super::cache::CachedChunk;
use super::{Miss, Notify, Tiered};
use crate::counts::RemoteCount;
use crate::partition::{Isolation, ListedOffset, OffsetSpec};

/// The state of a search for the first record from some time on, or for the first with the highest timestamp.
#[derive(Clone, Copy)]
struct Search {
    /// No earlier timestamp is of interest.
    from: Timestamp,
    wants_highest: bool,
    found: Option<TimestampOffset>,
}

impl Search {
    /// Orders records, or bounds of records, from the best answer to the worst.
    fn rank(&self, timestamp: Timestamp, offset: Offset) -> (Reverse<Option<Timestamp>>, Offset) {
        (Reverse(self.wants_highest.then_some(timestamp)), offset)
    }

    /// Returns whether records up to this time and from this offset on can improve the answer.
    fn may_improve(&self, latest: Timestamp, first: Offset) -> bool {
        self.from <= latest
            && self.found.is_none_or(|found| self.rank(latest, first) < self.rank(found.timestamp, found.offset))
    }

    /// Searches some offsets of a chunk. Blocks on the disk.
    fn scan(
        mut self,
        chunk: &CachedChunk,
        offsets: &Range<Offset>,
        record_bytes_max: i32,
    ) -> Result<Search, ErrorCode> {
        let mut batches: Vec<_> = chunk.headers.iter().zip(&chunk.positions).collect();
        batches.retain(|(header, _)| offsets.start < header.next_offset() && header.base_offset < offsets.end);
        batches.sort_by_key(|(header, _)| self.rank(header.max_timestamp, header.base_offset));
        for (header, position) in batches {
            if !self.may_improve(header.max_timestamp, header.base_offset) {
                continue;
            }
            let span = Span::detached(chunk.file.clone(), (*position).into(), header.batch_bytes() as u32, false);
            let visit = |record: &TimestampOffset| {
                if offsets.contains(&record.offset) && self.may_improve(record.timestamp, record.offset) {
                    self.found = Some(*record);
                }
                !self.may_improve(header.max_timestamp, record.offset)
            };
            let bytes = span.read().map_err(|_| ErrorCode::KafkaStorageError)?;
            first_in(&bytes, &mut Decompressor::new(), record_bytes_max, visit)
                .map_err(|_| ErrorCode::CorruptMessage)?;
        }
        Ok(self)
    }
}

impl Tiered {
    /// Looks up a time or the highest timestamp, on the disk and in the store.
    pub(crate) async fn search(
        self,
        isolation: Isolation,
        known: LeaderEpoch,
        spec: OffsetSpec,
    ) -> Result<ListedOffset, ErrorCode> {
        let searched = async {
            // The disk comes first, so that a segment which is offloaded meanwhile is searched twice, and not skipped.
            let local = self.partition.search(&self.tier.env.disks, isolation, known, spec);
            let (local, offloaded) = (local.get().await?, self.remote.offloaded());
            let search = match spec {
                OffsetSpec::Time(from) => Search { from, wants_highest: false, found: None },
                _ => Search { from: local.timestamp.max(Timestamp(0)), wants_highest: true, found: None },
            };
            let Some(found) = self.search_offloaded(&offloaded, search).await? else { return Ok(local) };
            let epoch = offloaded.epochs.epoch_of(found.offset).unwrap_or(LeaderEpoch::NONE);
            Ok(ListedOffset { offset: found.offset, timestamp: found.timestamp, epoch })
        };
        let deadline = self.tier.env.disks.sleep(self.tier.config(|config| config.search_timeout));
        // The request's own timeout drops this future.
        let expired = OnDrop::new(|| self.count(RemoteCount::ExpiredSearches, 1));
        let found = before(deadline, searched).await.ok_or(ErrorCode::RequestTimedOut)?;
        expired.disarm();
        found
    }

    async fn search_offloaded(
        &self,
        offloaded: &Arc<Lineage>,
        mut search: Search,
    ) -> Result<Option<TimestampOffset>, ErrorCode> {
        let (mut pieces, mut next) = (Vec::new(), offloaded.start());
        while next < offloaded.end {
            let piece = loaded(|notify| self.piece(offloaded, next, notify)).await?;
            next = piece.offsets.end;
            pieces.push(piece);
        }
        pieces.sort_by_key(|piece| search.rank(piece.segment.latest, piece.offsets.start));
        let record_bytes_max = self.partition.settings.load().log.decompressed_record_bytes_max;
        for Piece { segment, offsets } in pieces {
            if !search.may_improve(segment.latest, offsets.start) {
                continue;
            }
            let (index, mut next) = (loaded(|notify| self.index(segment, Some(notify))).await?, offsets.start);
            let mut chunks: Vec<_> =
                index.chunks_from(next).iter().map(|chunk| (std::mem::replace(&mut next, chunk.end), *chunk)).collect();
            chunks.sort_by_key(|(first, chunk)| search.rank(chunk.latest, *first));
            for (first, chunk) in chunks {
                if first < offsets.end && search.may_improve(chunk.latest, first) {
                    let (chunk, offsets) =
                        (loaded(|notify| self.chunk(segment.run, &index, chunk, Some(notify))).await?, offsets.clone());
                    let is_plain = chunk.headers.iter().all(|header| header.attributes.codec() == Ok(Codec::None));
                    let work = if is_plain { Work::Serve } else { Work::Decompress };
                    let scan = move || search.scan(&chunk, &offsets, record_bytes_max);
                    search = self.tier.env.disks.run_cancellable(self.partition.disk(), work, scan).await?;
                }
            }
        }
        Ok(search.found)
    }
}

/// Repeats a lookup in the cache until its load has ended.
pub(crate) async fn loaded<T>(look_up: impl Fn(Notify<'_>) -> Result<T, Miss>) -> Result<T, ErrorCode> {
    let inbox = Arc::<Inbox>::default();
    loop {
        match look_up((&inbox, 0)) {
            Ok(found) => return Ok(found),
            Err(Miss::Failed(code)) => return Err(code),
            Err(Miss::Loading) => inbox.changed().await,
        }
        inbox.take();
    }
}
