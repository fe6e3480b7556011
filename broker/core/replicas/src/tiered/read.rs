//! Reading offloaded records by offset: from the catalog to an index, to a chunk, to its batches.

use std::io::IoSlice;
use std::ops::Range;
use std::sync::Arc;

use ottla_commit_log::{AbortedTransaction, Descriptor, FileError, ReadLimits, Span};
use ottla_records::{BatchHeader, stored_batches};
use ottla_tiering::{Chunk, Index, Lineage, Piece, Run, Segment};
use ottla_vocabulary::Offset;
use ottla_waiting::Work;

use super::cache::{CachedChunk, Loaded};
use super::memory::MemoryFile;
use super::{Failure, Miss, Notify, Tiered};
use crate::partition::Isolation;

/// Bounds the work of each read if chunks are tiny.
const CHUNKS_AHEAD_MAX: u64 = 32;

/// Consecutive batches of a cached chunk; at least one.
pub(crate) struct Batches {
    pub(crate) span: Span,
    chunk: Arc<CachedChunk>,
    places: Range<usize>,
    index: Arc<Index>,
}

impl Batches {
    pub(crate) fn headers(&self) -> &[BatchHeader] {
        &self.chunk.headers[self.places.clone()]
    }

    /// Returns the aborted transactions that overlap the batches.
    pub(crate) fn aborted(&self) -> impl Iterator<Item = AbortedTransaction> {
        let (first, last) = (self.headers()[0].base_offset, self.chunk.headers[self.places.end - 1].last_offset());
        self.index.aborted.iter().copied().filter(move |one| first <= one.last_offset && one.first_offset <= last)
    }
}

impl Tiered {
    /// Returns the batches from an offloaded offset on, or `None` if there are none within the limits.
    pub(crate) fn read(
        &self,
        offset: Offset,
        isolation: Isolation,
        limits: ReadLimits,
        notify: Notify<'_>,
    ) -> Result<Option<Batches>, Miss> {
        if limits.bytes_max == 0 && !limits.at_least_one {
            return Ok(None);
        }
        let offloaded = self.remote.offloaded();
        let Piece { segment, offsets } = self.piece(&offloaded, offset, notify)?;
        let mut index = self.index(segment, Some(notify))?;
        let stored = *index.chunks_from(offset).first().ok_or(Miss::UNAVAILABLE)?;
        let chunk = self.chunk(segment.run, &index, stored, Some(notify));
        self.read_ahead(&offloaded, stored.end.min(offsets.end));
        let chunk = chunk?;
        let (headers, positions) = (&chunk.headers, &chunk.positions);
        let first = headers.partition_point(|header| header.next_offset() <= offset);
        // In a topic that was once compacted, the next batch can lie beyond the piece.
        let of_piece = headers.partition_point(|header| header.base_offset < offsets.end).max(first + 1);
        let visible = headers.partition_point(|header| header.base_offset < limits.upper_bound);
        let fitting = positions.partition_point(|end| *end <= positions[first].saturating_add(limits.bytes_max)) - 1;
        let end = fitting.max(first + usize::from(limits.at_least_one)).min(of_piece).min(visible);
        if end <= first {
            return Ok(None);
        }
        if isolation == Isolation::ReadCommitted
            && headers[first..end].iter().any(|one| one.attributes.is_transactional())
        {
            index = self.with_outcomes(index, segment, offsets.end, notify)?;
        }
        if end == headers.len() {
            self.tier.cache.lock().on_spent(&self.remote.folder.chunk(segment.run, &stored));
        }
        let has_more = headers[end - 1].next_offset() < limits.upper_bound;
        let span =
            Span::detached(chunk.file.clone(), positions[first].into(), positions[end] - positions[first], has_more);
        Ok(Some(Batches { span, chunk, places: first..end, index }))
    }

    fn read_ahead(&self, offloaded: &Lineage, from: Offset) {
        let (catalog, bytes) = (self.remote.catalog(), self.tier.config(|config| config.store.read_ahead_bytes));
        let (mut left, cost_min) = (bytes, bytes.div_ceil(CHUNKS_AHEAD_MAX));
        for Piece { segment, offsets } in catalog.pieces(offloaded, from) {
            if left == 0 {
                return;
            }
            let Ok(index) = self.index(segment, None) else {
                left = left.saturating_sub(segment.bytes.max(cost_min));
                continue;
            };
            for chunk in index.chunks_from(offsets.start) {
                let _loading = self.chunk(segment.run, &index, *chunk, None);
                left = left.saturating_sub(cost_min.max(chunk.bytes.into()));
                if left == 0 || offsets.end <= chunk.end {
                    break;
                }
            }
        }
    }

    /// Returns the piece that starts at an offloaded offset. Lists the store if the catalog lacks it.
    pub(super) fn piece(&self, offloaded: &Arc<Lineage>, offset: Offset, notify: Notify<'_>) -> Result<Piece, Miss> {
        let find = || self.remote.catalog().pieces(offloaded, offset).next();
        if let Some(piece) = find() {
            return Ok(piece);
        }
        let offloaded = Arc::clone(offloaded);
        self.cached(self.remote.folder.segments(), 0, Some(notify), |this| async move {
            let is_stored = offset < this.remote.list().await?.stored_end(&offloaded, offset);
            let missing = || Failure::Damaged(format!("offset {offset} in {}", this.remote.folder.segments()));
            is_stored.then_some(Loaded::Nothing).ok_or_else(missing)
        })?;
        find().ok_or(Miss::UNAVAILABLE)
    }

    pub(super) fn index(&self, segment: Segment, notify: Option<Notify<'_>>) -> Result<Arc<Index>, Miss> {
        let loaded = self.cached(self.remote.folder.index(&segment), 0, notify, |this| async move {
            let mut index = this.remote.read_index(&segment).await?;
            index.state.producers = Vec::new(); // only followers need the state
            index.state.epochs.clear();
            Ok(Loaded::Index(Arc::new(index)))
        })?;
        if let Loaded::Index(index) = loaded { Ok(index) } else { Err(Miss::UNAVAILABLE) }
    }

    pub(super) fn chunk(
        &self,
        run: Run,
        index: &Arc<Index>,
        chunk: Chunk,
        notify: Option<Notify<'_>>,
    ) -> Result<Arc<CachedChunk>, Miss> {
        let index = Arc::clone(index);
        let loaded = self.cached(self.remote.folder.chunk(run, &chunk), chunk.bytes, notify, |this| async move {
            let (tier, key) = (Arc::clone(&this.tier), this.remote.folder.chunk(run, &chunk));
            tier.pace(&tier.fetching, &tier.fetch_throttles, |config| config.fetch_rate_max, chunk.bytes).await;
            let began = tier.env.now().instant;
            let bytes = match &index.source {
                Some(source) => Some(this.read_inherited(run, &index.chunks, source, chunk).await?),
                None => tier.store.get(&key).await?,
            };
            tier.reads.record(began, tier.env.now().instant);
            let saved = tier.on_disk(this.partition.disk(), Work::Serve, move || {
                let bytes = bytes.filter(|bytes| index.source.is_some() || chunk.matches(bytes));
                this.save(&format!("{run}_{}_{}", chunk.end, chunk.crc), &bytes.ok_or(Failure::Damaged(key))?)
            });
            Ok(Loaded::Chunk(Arc::new(saved.await?)))
        })?;
        if let Loaded::Chunk(chunk) = loaded { Ok(chunk) } else { Err(Miss::UNAVAILABLE) }
    }

    /// Keeps a chunk on the partition's disk, or in memory if that is full.
    fn save(&self, name: &str, bytes: &[u8]) -> Result<CachedChunk, Failure> {
        let (mut headers, mut positions) = (Vec::new(), vec![0]);
        for batch in stored_batches(bytes) {
            let header = *batch.map_err(|_| Failure::Damaged(format!("a batch of chunk {name}")))?.header();
            positions.push(positions[headers.len()] + header.batch_bytes() as u32);
            headers.push(header);
        }
        let (file, disk) = match self.write_unnamed(name, bytes) {
            Err(error) if error.may_be_transient() => (MemoryFile::create(bytes, &self.tier).ok_or(error)?, None),
            file => (file?, Some(self.partition.disk())),
        };
        Ok(CachedChunk { file, disk, headers, positions })
    }

    /// If a crash leaves the file's name behind, the next start removes it.
    fn write_unnamed(&self, name: &str, bytes: &[u8]) -> Result<Arc<dyn Descriptor>, FileError> {
        let folder = self.remote.trashed_as.clone().unwrap_or_else(|| self.partition.name.to_string());
        let path = self.partition.directory().path.join(format!("{folder}/chunk_{name}.deleted"));
        let file = self.tier.env.files.create(&path)?;
        let file = file.write_at(0, &[IoSlice::new(bytes)]).and_then(|()| file.descriptor());
        self.tier.env.files.remove(&path)?;
        file
    }
}
