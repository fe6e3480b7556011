//! Finds the keys that a copy still has although its source has deleted them.
//!
//! A source removes tombstones whether or not a mirror has read them. That leaves *holes* in its offsets, but so does every
//! overwritten value. After holes, an *audit* therefore looks for the copy's keys in the source.

use std::collections::BTreeMap;
use std::hash::Hash;
use std::ops::Range;

use ottla_records::{BatchError, BatchView, Decompressor};
use ottla_vocabulary::{Offset, ProducerId};

use crate::batches::records;
use crate::failback::Copies;
use crate::kind::PartitionName;
use crate::progress::Cursor;
use crate::recovery::hash;
use crate::translation::Pages;

/// The records of a target partition that the source has had too, and that its retention has not deleted.
#[derive(Debug)]
pub struct Scope {
    producer: ProducerId,
    /// The offsets from the first copy whose original is retained to the end of the saved ones.
    copied: Range<Offset>,
    /// The offsets among them that may have other writers.
    mixed: Vec<Range<Offset>>,
    /// The offsets whose originals the opposite mirror has copied into the retained part of the source.
    returned: Range<Offset>,
    /// The records of the source that came from the target. A failback skips them on purpose.
    skipped: Option<Copies>,
}

/// A point of a mirror's progress, up to which an audit expects the target to be complete.
#[derive(Clone, Copy, Debug)]
pub struct Reach {
    /// The source's offset before which nothing was left to write.
    pub copied: Offset,
    /// The end of the target at that time.
    pub target_end: Offset,
}

/// Hashes of keys that have a value in the target and were not found in the source yet, with the value's writer and offset.
#[derive(Debug, Default)]
pub struct Suspects {
    missing: BTreeMap<u64, (ProducerId, Offset)>,
    /// The keys that were found, but that a missed tombstone may still follow.
    found: BTreeMap<u64, (ProducerId, Offset)>,
}

/// Returns whether some offsets of a fetch from `offset` have no record, not even an aborted one.
pub fn has_holes<'a>(mut batches: impl Iterator<Item = BatchView<'a>>, mut offset: Offset) -> bool {
    batches.any(|batch| {
        let header = batch.header();
        let expected = std::mem::replace(&mut offset, header.next_offset());
        expected < header.base_offset || header.records_count <= header.last_offset_delta
    })
}

impl Reach {
    /// Returns the source's offset before which all copies precede the target's last stable offset, or `None` while an open
    /// transaction hides some. The `first` point after the holes is enough: a busy mirror may always be ahead of a transaction.
    pub fn visible(self, first: Option<Reach>, stable: Offset) -> Option<Offset> {
        let visible = [self].into_iter().chain(first).find(|reach| reach.target_end <= stable)?;
        Some(visible.copied.min(self.copied))
    }
}

impl Scope {
    /// Finds the scope from the runs of both mirrors. The source's records before `expired` are left out.
    pub fn new(
        cursor: &Cursor,
        (source, target): (&PartitionName, &PartitionName),
        (own, opposite): (&Pages, &Pages),
        expired: Offset,
    ) -> Scope {
        let ids = cursor.ids;
        let returned = |end| opposite.mirrored_before(source, ids.reversed(), end).unwrap_or(Offset::ZERO);
        // Without runs, only the cursor's is known.
        let (first, last) = own.extent(target, ids).unwrap_or((cursor.run.target, cursor.run));
        // Copies that no run covers, such as a killed task's, may be of expired records.
        let retained = own.runs(target, ids).chain([cursor.run]).filter(|run| expired < run.source_end());
        let start = retained.map(|run| Offset(run.target.0 + (expired.0 - run.source.0).max(0))).min();
        let start = if expired == Offset::ZERO { expired } else { start.unwrap_or(cursor.target_end) };
        let mut mixed = own.mixed(target, ids);
        // Inherited records count as copies only if the runs show no other writer.
        if own.extent(target, ids).is_none() || !mixed.is_empty() {
            mixed.push(Offset::ZERO..first);
        }
        Scope {
            producer: cursor.producer,
            copied: start..last.target_end(),
            mixed,
            returned: returned(expired)..returned(Offset(i64::MAX)),
            skipped: Copies::find(opposite, source, ids),
        }
    }

    /// Returns whether the record that this producer wrote at this offset of the target is audited.
    pub fn contains(&self, producer: ProducerId, offset: Offset) -> bool {
        let is_copy = offset < self.copied.end && !self.mixed.iter().any(|mixed| mixed.contains(&offset));
        if producer == self.producer || is_copy { self.copied.start <= offset } else { self.returned.contains(&offset) }
    }
}

impl Suspects {
    /// Adds the next batch of the target, and returns the number of keys.
    ///
    /// # Errors
    /// If the batch is corrupt.
    pub fn add(
        &mut self,
        scope: &Scope,
        batch: &BatchView<'_>,
        decompressor: &mut Decompressor,
    ) -> Result<usize, BatchError> {
        for record in records(batch, decompressor)? {
            let record = record?;
            let key = hash(|hasher| record.key.hash(hasher));
            if record.key.and(record.value).is_some() && scope.contains(batch.header().producer_id, record.offset) {
                self.missing.insert(key, (batch.header().producer_id, record.offset));
            } else {
                self.missing.remove(&key);
            }
        }
        Ok(self.missing.len())
    }

    /// Removes the keys of a batch of the source, or of a later one of the target. Returns whether later batches matter.
    ///
    /// The target should have all original tombstones before `copied`, so those keep their keys suspect. The mirror may have
    /// fetched from a former leader, which had removed them already.
    ///
    /// # Errors
    /// If the batch is corrupt.
    pub fn remove(
        &mut self,
        scope: &Scope,
        batch: &BatchView<'_>,
        copied: Offset,
        decompressor: &mut Decompressor,
    ) -> Result<bool, BatchError> {
        let is_skipped = scope.skipped.as_ref().is_some_and(|copies| copies.contains(batch));
        for record in records(batch, decompressor)? {
            let record = record?;
            let is_passed_tombstone = !is_skipped && record.value.is_none() && record.offset < copied;
            self.on_record(hash(|hasher| record.key.hash(hasher)), is_passed_tombstone);
        }
        Ok(!self.missing.is_empty() || (!self.found.is_empty() && batch.header().next_offset() < copied))
    }

    fn on_record(&mut self, key: u64, is_passed_tombstone: bool) {
        if is_passed_tombstone {
            self.missing.extend(self.found.remove_entry(&key));
        } else {
            self.found.extend(self.missing.remove_entry(&key));
        }
    }

    /// Returns the number of keys and the lowest offset, if any are left in a scope.
    pub fn conclude(&self, scope: &Scope) -> Option<(usize, Offset)> {
        let left = self.missing.values().filter(|(producer, offset)| scope.contains(*producer, *offset));
        Some((left.clone().count(), left.map(|(_, offset)| *offset).min()?))
    }
}
