//! Compares live copies with the same offsets, in bounded memory. The caller fetches their batches.
//!
//! All copies are read side by side. Cleaners work at their own pace, so a record that only some copies of a compacted
//! topic have merely makes its key a *suspect*. A later record that all copies have clears the key. A second pass finds
//! each copy's last value of the remaining suspects. If there are too many suspects, the keys are split by their hash.
//!
//! Cleaners also work during the scan. So a value counts as different only if its copy has no later record of the key up
//! to the highest offset that any cleaner can have seen, and still has the value afterwards.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Range;

use ottla_records::{BatchError, HEADER_BYTES, Record};
use ottla_vocabulary::{Offset, ProducerId};

use crate::law::Law;
use crate::view::visit;

/// The copies of one partition, numbered from 0.
pub trait Copies {
    /// Why a copy cannot be read.
    type Error: From<BatchError>;

    /// Returns the number of copies.
    fn count(&self) -> usize;

    /// Returns the last stable offset of a copy that may never reach the others, as of its latest fetch. It must not be
    /// within the compared range. Nothing is fetched from there on.
    fn end(&self, _copy: usize) -> Option<Offset> {
        None
    }

    /// Fetches with `read_committed`, and waits for at least one batch unless the copy starts after `offset`.
    fn fetch(&mut self, copy: usize, offset: Offset) -> impl Future<Output = Result<Fetched, Self::Error>>;
}

/// The result of one fetch.
#[derive(Clone, Debug, Default)]
pub struct Fetched {
    /// The copy's log start offset and last stable offset.
    pub range: Range<Offset>,
    /// The batches, of which the last may be cut off.
    pub batches: Vec<u8>,
    /// The producer and first offset of each aborted transaction.
    pub aborted: Vec<(ProducerId, Offset)>,
}

/// A place where the copies break the law.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Divergence {
    /// The copies show different records at an offset.
    Record {
        /// The offset.
        offset: Offset,
        /// For each copy, a hash of its record, if it shows one.
        contents: Vec<Option<u64>>,
    },
    /// The copies have different last values of a key.
    Key {
        /// The key.
        key: Vec<u8>,
        /// For each copy, the offset of its last value; `None` if the key is absent or deleted.
        values: Vec<Option<Offset>>,
    },
}

/// A result, or the number of a copy that cannot be read and the reason.
pub type Scanned<T, C> = Result<T, (usize, <C as Copies>::Error)>;

/// Compares a range of offsets, without those that retention deletes meanwhile. At most `keys_max` suspects are in
/// memory, at about 32 bytes each. If they need several passes, the first pass that finds a difference ends the scan.
///
/// # Errors
/// If a copy cannot be read.
pub async fn scan<C: Copies>(
    copies: &mut C,
    range: Range<Offset>,
    law: Law,
    keys_max: usize,
) -> Scanned<Option<Divergence>, C> {
    // The second pass keeps an offset for each key and copy, so it takes fewer keys at a time.
    let followed_max = (keys_max / (4 * copies.count().max(1))).max(1);
    let mut scan = Scan { copies, stable_max: range.end, range };
    let mut next_share = Some(0);
    while let Some(lowest) = next_share.take() {
        let mut suspects = BTreeSet::new();
        let mut pass = scan.begin();
        while let Some(entry) = scan.step(&mut pass).await? {
            let is_everywhere = pass.row.iter().all(Option::is_some);
            let is_changed = pass.row.iter().flatten().any(|content| *content != entry.content);
            if is_changed || (!is_everywhere && law == Law::Records) {
                return Ok(Some(Divergence::Record { offset: entry.offset, contents: pass.row }));
            }
            let is_in_share = |key: &u64| lowest <= *key && next_share.is_none_or(|next| *key < next);
            let Some(key) = entry.key.filter(is_in_share) else { continue };
            if is_everywhere {
                suspects.remove(&key);
            } else if suspects.insert(key) && keys_max.max(1) < suspects.len() {
                next_share = suspects.pop_last();
            }
        }
        scan.clear_rewritten(pass, &mut suspects).await?;
        let mut suspects = suspects.into_iter();
        while 0 < suspects.len() {
            if let Some(divergence) = scan.follow(suspects.by_ref().take(followed_max).collect()).await? {
                return Ok(Some(divergence));
            }
        }
    }
    Ok(None)
}

struct Scan<'c, C> {
    copies: &'c mut C,
    /// The offsets to compare. The start follows the highest log start offset.
    range: Range<Offset>,
    /// The highest last stable offset so far. No cleaner has seen a record beyond it.
    stable_max: Offset,
}

/// One reading of all copies, side by side.
struct Pass {
    cursors: Vec<Cursor>,
    end: Offset,
    /// The content of each copy's record at the current offset.
    row: Vec<Option<u64>>,
}

/// A position in one copy.
#[derive(Clone, Default)]
struct Cursor {
    /// The remaining records of the last fetch.
    entries: VecDeque<Entry>,
    /// The offset of the next fetch.
    next: Offset,
}

/// A committed record, with hashes in place of its bytes.
#[derive(Clone, Copy)]
struct Entry {
    offset: Offset,
    key: Option<u64>,
    content: u64,
    is_tombstone: bool,
}

impl<C: Copies> Scan<'_, C> {
    fn begin(&self) -> Pass {
        let count = self.copies.count();
        Pass { cursors: vec![Cursor::default(); count], end: self.range.end, row: vec![None; count] }
    }

    /// Advances to the next offset at which any copy shows a record, and returns one such record.
    async fn step(&mut self, pass: &mut Pass) -> Scanned<Option<Entry>, C> {
        loop {
            for (copy, cursor) in pass.cursors.iter_mut().enumerate() {
                self.fill(copy, cursor, pass.end).await?;
            }
            let first =
                pass.cursors.iter().filter_map(|cursor| cursor.entries.front()).min_by_key(|entry| entry.offset);
            let Some(first) = first.copied().filter(|first| first.offset < pass.end) else { return Ok(None) };
            for (cursor, content) in pass.cursors.iter_mut().zip(&mut pass.row) {
                *content = cursor.entries.pop_front_if(|entry| entry.offset == first.offset).map(|entry| entry.content);
            }
            if self.range.start <= first.offset {
                return Ok(Some(first));
            }
        }
    }

    /// Fetches until a cursor has a record, or has reached `end`.
    async fn fill(&mut self, copy: usize, cursor: &mut Cursor, end: Offset) -> Scanned<(), C> {
        let end = self.copies.end(copy).map_or(end, |own| own.min(end));
        while cursor.entries.is_empty() && cursor.next.max(self.range.start) < end {
            let offset = cursor.next.max(self.range.start);
            cursor.next = self.read(copy, offset, |record| cursor.entries.push_back(Entry::of(record))).await?;
        }
        Ok(())
    }

    /// Visits the records of one fetch from `offset` on, and returns the offset of the next fetch.
    async fn read(
        &mut self,
        copy: usize,
        offset: Offset,
        mut on_record: impl FnMut(&Record<'_>),
    ) -> Scanned<Offset, C> {
        let Fetched { range, batches, aborted } =
            self.copies.fetch(copy, offset).await.map_err(|error| (copy, error))?;
        self.range.start = self.range.start.max(range.start);
        self.stable_max = self.stable_max.max(range.end);
        if offset < self.range.start {
            return Ok(self.range.start);
        }
        let next = visit(&batches, aborted, |record| {
            if offset <= record.offset {
                on_record(record);
            }
        });
        let stuck = BatchError::Partial { have: batches.len(), need: batches.len() + HEADER_BYTES };
        next.and_then(|next| next.filter(|next| offset < *next).ok_or(stuck)).map_err(|error| (copy, error.into()))
    }

    /// Continues a finished pass, and clears the keys that were written again after the compared range.
    async fn clear_rewritten(&mut self, mut pass: Pass, suspects: &mut BTreeSet<u64>) -> Scanned<(), C> {
        pass.end = self.stable_max;
        while !suspects.is_empty()
            && let Some(entry) = self.step(&mut pass).await?
        {
            if let Some(key) = entry.key {
                suspects.remove(&key);
            }
        }
        Ok(())
    }

    /// Finds each copy's last values of these keys, and returns the difference with the lowest offset.
    async fn follow(&mut self, mut suspects: BTreeSet<u64>) -> Scanned<Option<Divergence>, C> {
        let mut last_values = vec![BTreeMap::new(); self.copies.count()];
        let mut pass = self.begin();
        while let Some(entry) = self.step(&mut pass).await? {
            let Some(key) = entry.key.filter(|key| suspects.contains(key)) else { continue };
            for (values, _) in last_values.iter_mut().zip(&pass.row).filter(|(_, content)| content.is_some()) {
                _ = if entry.is_tombstone { values.remove(&key) } else { values.insert(key, entry.offset) };
            }
        }
        suspects.retain(|key| last_values.iter().any(|values| values.get(key) != last_values[0].get(key)));
        self.clear_rewritten(pass, &mut suspects).await?;

        let mut disputed = Vec::new();
        for (copy, values) in last_values.iter().enumerate() {
            disputed.extend(suspects.iter().filter_map(|key| Some((*values.get(key)?, copy, *key))));
        }
        disputed.sort_unstable();
        let mut cursors = self.begin().cursors;
        for (offset, copy, hash) in disputed {
            if let Some(key) = self.key_at(copy, &mut cursors[copy], offset).await? {
                let values = last_values.iter().map(|values| values.get(&hash).copied()).collect();
                return Ok(Some(Divergence::Key { key, values }));
            }
        }
        Ok(None)
    }

    /// Returns the key at an offset, if the copy still has that record. The cursor saves a fetch for each one that is gone.
    async fn key_at(&mut self, copy: usize, cursor: &mut Cursor, offset: Offset) -> Scanned<Option<Vec<u8>>, C> {
        cursor.entries.drain(..cursor.entries.partition_point(|entry| entry.offset < offset));
        cursor.next = cursor.next.max(offset);
        self.fill(copy, cursor, offset.next()).await?;
        let mut key = None;
        if cursor.entries.front().is_some_and(|entry| entry.offset == offset) {
            let take_key = |record: &Record<'_>| {
                if record.offset == offset {
                    key = record.key.map(Vec::from);
                }
            };
            self.read(copy, offset, take_key).await?;
        }
        Ok(key)
    }
}

impl Entry {
    fn of(record: &Record<'_>) -> Entry {
        let mut hasher = DefaultHasher::new();
        record.key.hash(&mut hasher);
        let key = record.key.map(|_| hasher.finish());
        (record.value, record.timestamp.0).hash(&mut hasher);
        record.headers.iter().for_each(|header| (header.key, header.value).hash(&mut hasher));
        Entry { offset: record.offset, key, content: hasher.finish(), is_tombstone: record.value.is_none() }
    }
}

#[cfg(test)]
mod tests;
