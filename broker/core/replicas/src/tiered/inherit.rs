//! The segments that Kafka wrote with Aiven's plug-in: indexing, reading and deleting them
//! (docs/internals/design/storage.md#segments-that-kafka-has-tiered).
//!
//! A leader indexes them from the newest to the oldest, because an index also lists the transactions that were aborted
//! after its segment. All progress is in the store, so the next leader continues there.

use ottla_commit_log::AbortedTransaction;
use ottla_commit_log::offload::Offloaded;
use ottla_tiering::plugin::{self, INDEXES, Indexes, LOG, MANIFEST, Manifest, Source};
use ottla_tiering::{Chunk, Deletion, Index, Lineage, Run};
use ottla_vocabulary::{LeaderEpoch, Offset};
use ottla_waiting::Work;

use super::copy::empty_batch;
use super::upkeep::committed;
use super::{Failure, Tiered};

/// The most segments that one turn indexes, so that other partitions get theirs.
const SEGMENTS_MAX: usize = 64;

impl Tiered {
    /// Indexes some of the plug-in's segments as the leader of an epoch, and returns whether more are waiting.
    pub(super) async fn inherit(&self, epoch: LeaderEpoch) -> Result<bool, Failure> {
        if *self.remote.inherited_in.lock() == Some(epoch) {
            return Ok(false);
        }
        let listed = plugin::parse_listing(&self.tier.store.list(&self.plugin_folder()).await?);
        let lineage = self.on_log(|_, log| Ok(committed(log))).await?;
        let offloaded = self.remote.offloaded();
        // No record from here on needs an index. Local ones get one too, which saves copying them again.
        let mut done = listed.last().map_or(Offset::ZERO, |last| last.base.next()).min(lineage.end).max(offloaded.end);
        let (mut segments, mut failure) = (0, None);
        for one in listed.iter().rev().filter(|one| one.is_complete) {
            let base = one.base.max(lineage.start());
            if segments < SEGMENTS_MAX && !self.is_stored(&lineage, base, done) {
                match self.inherit_segment(&one.name, &lineage, epoch).await {
                    Ok(is_new) => segments += usize::from(is_new),
                    // Another segment may have the same records.
                    Err(found @ (Failure::Damaged(_) | Failure::Unreadable(..))) => failure = failure.or(Some(found)),
                    Err(found) => return Err(found),
                }
            }
            if self.is_stored(&lineage, base, done) {
                done = done.min(base);
            }
        }
        if 0 < segments {
            let left = listed.partition_point(|one| one.base.max(lineage.start()) < done);
            tracing::info!(partition = %self.partition.name, segments, "indexed segments of Kafka's plug-in; {left} remain");
            return Ok(true);
        }
        let missing = self.remote.catalog().stored_end(&offloaded, offloaded.start());
        if missing < offloaded.end {
            *self.remote.listed_in.lock() = None; // someone may restore the objects
            return Err(
                failure.unwrap_or_else(|| Failure::Absent(missing, self.remote.folder.0.clone(), self.plugin_folder()))
            );
        }
        *self.remote.inherited_in.lock() = Some(epoch);
        Ok(false)
    }

    /// Drops the offloaded part of a topic that is not tiered, unless the store has segments of the partition.
    pub(super) async fn verify_offloaded(&self) -> Result<(), Failure> {
        if !self.remote.catalog().segments().is_empty()
            || !self.remote.list().await?.segments().is_empty()
            || !self.tier.store.list(&self.plugin_folder()).await?.is_empty()
        {
            return Ok(());
        }
        self.on_log(|this, log| Ok(this.partition.drop_false_offloaded(log)?)).await
    }

    fn is_stored(&self, lineage: &Lineage, base: Offset, end: Offset) -> bool {
        end <= base || self.remote.catalog().pieces(lineage, base).any(|piece| end <= piece.offsets.end)
    }

    /// Writes an index for each run of a segment that needs one, and returns whether there was any.
    async fn inherit_segment(&self, name: &str, lineage: &Lineage, epoch: LeaderEpoch) -> Result<bool, Failure> {
        let (tier, manifest) = (&self.tier, self.read_manifest(name).await?);
        let mut runs = manifest.runs(lineage);
        runs.retain(|run| !self.is_stored(lineage, run.base, run.end));
        let Some(end) = runs.last().map(|last| last.end) else { return Ok(false) };
        let (key, described) = (self.plugin_key(name, INDEXES), manifest.clone());
        let bytes = tier.store.get(&key).await?;
        let parse =
            move |_: &Tiered| bytes.and_then(|bytes| Indexes::parse(&described, &bytes)).ok_or(Failure::Damaged(key));
        let mut indexes = self.on_disk(parse).await?;
        // The log may have lost the rest of the segment, with its markers.
        indexes.aborted.retain(|one| one.last_offset < end);
        if indexes.has_open_transaction || end < manifest.offsets.end {
            indexes.aborted.extend(self.aborted_across(end, lineage).await?);
        }
        self.check_leads(epoch)?;
        tier.mark(self.remote.topic).await?;
        tier.mark_inherited(self.remote.topic, self.partition.name.topic.as_str()).await?;
        for run in runs.into_iter().rev() {
            let (chunks, positions) = indexes.chunks(&manifest, run, tier.config(|config| config.store.chunk_bytes));
            let overlaps = |one: &AbortedTransaction| run.base <= one.last_offset && one.first_offset < run.end;
            let has_producers = run.end == manifest.offsets.end;
            let producers = if has_producers { indexes.producers.clone() } else { Vec::new() };
            let mut state = Offloaded::new(lineage.epochs.clone(), run.end, producers);
            state.epochs.truncate_from_end(run.end);
            let source = Some(Source { name: name.to_owned(), framing: manifest.framing.clone(), positions });
            let aborted = indexes.aborted.iter().copied().filter(overlaps).collect();
            let index = Index { chunks, aborted, log_end: None, source, state };
            let segment = manifest.segment(run, has_producers);
            tier.store.put(&self.remote.folder.index(&segment), index.render()).await?;
            self.remote.change_catalog(|catalog| catalog.insert(segment));
        }
        Ok(true)
    }

    /// Returns the transactions that began before an offset, and were aborted at or after it.
    async fn aborted_across(&self, offset: Offset, lineage: &Lineage) -> Result<Vec<AbortedTransaction>, Failure> {
        let piece = self.remote.catalog().pieces(lineage, offset).next();
        let mut aborted = if let Some(piece) = piece {
            self.remote.read_index(&piece.segment).await?.aborted
        } else {
            let unknown = Failure::Damaged(format!("the end of a transaction that is open at offset {offset}"));
            let local = self.on_log(move |_, log| {
                let first_open = log.producers().first_unstable();
                if offset < log.log_start() || first_open.is_some_and(|first| first < offset) {
                    return Err(unknown);
                }
                Ok(log.aborted_transactions(offset, offset.next())?)
            });
            local.await?
        };
        aborted.retain(|one| one.first_offset < offset && offset <= one.last_offset);
        Ok(aborted)
    }

    /// Reads and verifies the batches of a chunk in one of the plug-in's segments.
    pub(super) async fn read_inherited(
        &self,
        run: Run,
        chunks: &[Chunk],
        source: &Source,
        chunk: Chunk,
    ) -> Result<Vec<u8>, Failure> {
        let place = chunks.partition_point(|one| one.end < chunk.end);
        let offsets = chunks[..place].last().map_or(run.base, |previous| previous.end)..chunk.end;
        let span = source.positions[place]..source.positions[place].saturating_add(chunk.bytes);
        let (key, framing) = (self.plugin_key(&source.name, LOG), source.framing.clone());
        let stored = match span.is_empty() {
            true => Some(Vec::new()),
            false => self.tier.store.get_range(&key, framing.stored(&span)).await?,
        };
        let extract = move || {
            let (mut bytes, end) = framing.extract(&stored?, &span, &offsets)?;
            if end < chunk.end {
                bytes.extend(empty_batch(Run { end: chunk.end, ..run })?);
            }
            Some(bytes)
        };
        self.tier.on_disk(self.partition.disk(), Work::Serve, || extract().ok_or(Failure::Damaged(key))).await
    }

    /// Deletes the plug-in's segments that a deletion covers. Objects without a readable manifest go with the last of them.
    pub(super) async fn delete_inherited(&self, names: &[String], deletion: Deletion) -> Result<(), Failure> {
        let listed = plugin::parse_listing(names);
        let mut is_needed = listed.last().is_some_and(|last| deletion.before <= last.base);
        for one in listed.iter().take_while(|one| one.base < deletion.before) {
            match self.read_manifest(&one.name).await {
                Ok(manifest) if deletion.before < manifest.offsets.end => is_needed = true,
                Ok(_) => {
                    for suffix in [LOG, INDEXES, MANIFEST] {
                        self.tier.store.delete(&self.plugin_key(&one.name, suffix)).await?;
                    }
                }
                Err(failure @ Failure::Store(_)) => return Err(failure),
                Err(_) => {}
            }
        }
        if !names.is_empty() && !is_needed && self.is_past_inherited(deletion).await? {
            self.tier.store.delete_folder(&self.plugin_folder()).await?;
        }
        Ok(())
    }

    /// Returns whether the records that a deletion leaves need none of the plug-in's objects.
    async fn is_past_inherited(&self, deletion: Deletion) -> Result<bool, Failure> {
        let catalog = self.remote.catalog();
        let offloaded = self.remote.offloaded();
        if catalog.stored_end(&offloaded, deletion.before) < offloaded.end {
            return Ok(false);
        }
        let Some(first) = catalog.segments().iter().find(|one| !deletion.covers(one.run)) else { return Ok(true) };
        Ok(self.remote.read_index(first).await?.source.is_none())
    }

    async fn read_manifest(&self, name: &str) -> Result<Manifest, Failure> {
        let key = self.plugin_key(name, MANIFEST);
        let Some(bytes) = self.tier.store.get(&key).await? else { return Err(Failure::Damaged(key)) };
        Manifest::parse(&bytes).map_err(|why| Failure::Unreadable(key, why))
    }

    pub(super) fn plugin_folder(&self) -> String {
        let name = &self.partition.name;
        format!("{}/{}", self.tier.plugin_folder(name.topic.as_str(), self.remote.topic), name.partition)
    }

    pub(super) fn plugin_key(&self, name: &str, suffix: &str) -> String {
        format!("{}/{name}{suffix}", self.plugin_folder())
    }
}
