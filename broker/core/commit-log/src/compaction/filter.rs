//! The rules of compaction: whether each batch is kept, rewritten or dropped.
//!
//! - A record is kept if it is the last committed one of its key. Records without a key and aborted records are
//!   removed.
//! - The first pass that keeps a tombstone stores a delete horizon in its batch (KIP-534). The first pass after the
//!   horizon removes it, unless a replica still needs it.
//! - A transaction marker expires in the same way, starting with the first pass that finds no batch of the transaction.
//! - A batch keeps its first and last offset. An empty batch is dropped, with two exceptions: the last batches of a live
//!   producer hold that producer's sequences and epoch, and the last batch before the uncompacted part lets readers and
//!   followers reach the log end.
//! - A message from before Kafka 0.11 stays as it is until it changes, and then becomes a batch.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use ottla_records::{BatchHeader, BatchView, Codec, HEADER_BYTES, PREFIX_BYTES};
use ottla_vocabulary::{Offset, ProducerEpoch, ProducerId, Timestamp};

use super::offset_map::{Fingerprint, OffsetMap};
use super::source::{Source, Unpacker};
use super::{CompactionError, Removals};
use crate::producer_state::ProducerState;
use crate::walk::marker_of;

/// Keys are looked up in chunks of this size. A compressed batch can have millions, and each takes 32 bytes here.
const KEYS_AT_ONCE: usize = 1024;
/// The start of the year 2200. A horizon replaces its batch's base timestamp, and Sarama keeps each record's distance from
/// that in 64-bit nanoseconds, which span 292 years. A retention that ends later counts as unlimited.
const HORIZON_MAX: Timestamp = Timestamp(7_258_118_400_000);

/// The decision about a batch.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Disposition {
    /// The batch is copied unchanged.
    Keep,
    /// The batch is a marker, and is copied together with its entry in the transaction index.
    KeepIndexed,
    Drop,
    /// The batch is replaced by these bytes.
    Replace(Vec<u8>),
}

/// The batches of a segment that hold the state of a live producer.
#[derive(Default)]
pub(super) struct LastBatches {
    /// The last offsets of batches with records.
    data: BTreeSet<Offset>,
    /// The last offsets of the batches before those, which an idempotent producer may resend too.
    earlier: BTreeSet<Offset>,
    /// Producers that have only markers, and no records, in their current epoch.
    markers: BTreeSet<(ProducerId, ProducerEpoch)>,
}

/// The state of a pass that the rules need.
pub(super) struct Filter {
    pub(super) map: OffsetMap,
    unpacker: Unpacker,
    /// The offsets whose records are in the map.
    pub(super) mapped: Range<Offset>,
    /// The end of the compactable part of the log.
    pub(super) limit: Offset,
    /// The position in the map of each segment's first mapped batch.
    places: BTreeMap<Offset, u32>,
    /// The position in the map of the next mapped batch to filter.
    pub(super) place: u32,
    wall: Option<Timestamp>,
    delete_retention_ms: i64,
    /// Tombstones and markers from this offset on do not expire.
    pub(super) removable_end: Offset,
    /// The tombstones and markers that the current group loses.
    pub(super) removed: Option<Removals>,
    /// Producers with a mapped batch whose marker is beyond the map.
    pub(super) unended: BTreeSet<ProducerId>,
    /// Producers with a batch since their last marker.
    in_transaction: BTreeSet<ProducerId>,
    last_batches: LastBatches,
    /// Keys waiting for a bulk insert or lookup, at most [`KEYS_AT_ONCE`].
    keys: Vec<Option<Fingerprint>>,
    /// One flag per record of the current batch. Both vectors are fields so that their allocations are reused.
    stays: Vec<bool>,
    is_tombstone: Vec<bool>,
}

impl LastBatches {
    pub(super) fn of(producers: &ProducerState, offsets: Range<Offset>) -> LastBatches {
        let mut last = LastBatches::default();
        for (producer, entry) in producers.producers() {
            let earlier = entry.earlier_batches().iter().map(|batch| batch.last_offset);
            last.earlier.extend(earlier.filter(|offset| offsets.contains(offset)));
            match entry.last_batch() {
                Some(batch) => last.data.extend(Some(batch.last_offset).filter(|offset| offsets.contains(offset))),
                None => last.markers.extend([(producer, entry.epoch)]),
            }
        }
        last
    }

    fn contain(&self, header: &BatchHeader) -> bool {
        match header.attributes.is_control() {
            true => self.markers.contains(&(header.producer_id, header.producer_epoch)),
            // Only ended transactions are compacted, and their batches are not resent.
            false if !header.attributes.is_transactional() && self.earlier.contains(&header.last_offset()) => true,
            false => self.data.contains(&header.last_offset()),
        }
    }
}

/// The first phase: mapping the dirty part.
impl Filter {
    pub(super) fn new(
        map: OffsetMap,
        unpacker: Unpacker,
        dirty: Range<Offset>,
        wall: Option<Timestamp>,
        delete_retention_ms: i64,
    ) -> Filter {
        Filter {
            map,
            unpacker,
            mapped: dirty.start..dirty.start,
            limit: dirty.end,
            places: BTreeMap::new(),
            place: 0,
            wall,
            delete_retention_ms,
            removable_end: Offset::ZERO,
            removed: None,
            unended: BTreeSet::new(),
            in_transaction: BTreeSet::new(),
            last_batches: LastBatches::default(),
            keys: Vec::new(),
            stays: Vec::new(),
            is_tombstone: Vec::new(),
        }
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.map.memory_bytes() + self.stays.capacity() + self.is_tombstone.capacity()
    }

    pub(super) fn begin_mapping(&mut self, segment: Offset) {
        self.places.insert(segment, self.map.next_place());
    }

    /// Adds the batches of a buffer to the map until the map is full. Returns the number of bytes consumed.
    pub(super) fn map(&mut self, source: &mut Source, mut bytes: &[u8]) -> Result<u64, CompactionError> {
        let from = source.position;
        while !self.map.is_full()
            && let Some(batch) = source.take(&mut bytes)?
        {
            let header = batch.header();
            if !header.attributes.is_control() && source.aborted(header).is_none() {
                self.map_batch(&batch)?;
            }
            if header.attributes.is_control() {
                self.unended.remove(&header.producer_id);
            } else if header.attributes.is_transactional() {
                self.unended.insert(header.producer_id);
            }
            self.mapped.end = header.next_offset();
        }
        if source.is_at_end() {
            self.mapped.end = source.end;
        }
        Ok(u64::from(source.position - from))
    }

    fn map_batch(&mut self, batch: &BatchView<'_>) -> Result<(), CompactionError> {
        let place = self.map.begin_batch();
        self.keys.clear();
        self.unpacker.visit(batch, &self.map.hasher(), |key, is_tombstone| {
            self.keys.push(key);
            if self.keys.len() == KEYS_AT_ONCE {
                self.map.add_records(&self.keys);
                self.keys.clear();
            }
            if is_tombstone {
                self.map.mark_tombstones(place);
            }
        })?;
        self.map.add_records(&self.keys);
        Ok(())
    }
}

/// The second phase: filtering.
impl Filter {
    pub(super) fn enter_segment(&mut self, segment: Offset, last_batches: LastBatches) {
        self.place = self.places.get(&segment).copied().unwrap_or_default();
        self.last_batches = last_batches;
    }

    /// Decides the fate of the next batch. A batch that changes may be passed again after [`Filter::place`] is
    /// restored.
    pub(super) fn decide(&mut self, batch: &BatchView<'_>, is_aborted: bool) -> Result<Disposition, CompactionError> {
        let header = batch.header();
        if self.mapped.end <= header.base_offset {
            // Older values of these keys remain, so a tombstone here must not begin to expire.
            return Ok(if header.attributes.is_control() { Disposition::KeepIndexed } else { Disposition::Keep });
        }
        if header.attributes.is_control() {
            return self.decide_control(batch);
        }
        if header.attributes.is_transactional() {
            self.in_transaction.insert(header.producer_id);
        }
        if is_aborted { Ok(self.emptied(header)) } else { self.decide_data(batch) }
    }

    fn decide_control(&mut self, batch: &BatchView<'_>) -> Result<Disposition, CompactionError> {
        let header = batch.header();
        if header.records_count == 0 {
            return Ok(self.emptied(header));
        }
        if marker_of(batch).is_none() {
            return Ok(Disposition::Keep);
        }
        if self.in_transaction.remove(&header.producer_id) {
            return Ok(Disposition::KeepIndexed);
        }
        if self.has_expired(header) {
            self.removed = Some(self.removed_with(header));
            return Ok(self.emptied(header));
        }
        match self.horizon().filter(|_| header.delete_horizon().is_none()) {
            Some(horizon) => self.unpacker.retain(batch, &[true], Some(horizon)).map(Disposition::Replace),
            None => Ok(Disposition::Keep),
        }
    }

    fn decide_data(&mut self, batch: &BatchView<'_>) -> Result<Disposition, CompactionError> {
        let header = batch.header();
        let is_mapped = self.mapped.start <= header.last_offset();
        self.stays.clear();
        if is_mapped {
            let count = u32::try_from(header.records_count).unwrap_or(0);
            if self.map.next_place() <= self.place.saturating_add(count) {
                let reason = "the segment or its transaction index changed during the pass";
                return Err(CompactionError::batch(header.base_offset, reason));
            }
            let has_tombstones = self.map.read_batch(&mut self.place, count, &mut self.stays);
            if !self.stays.contains(&true) {
                return Ok(self.emptied(header));
            }
            if !has_tombstones && !self.stays.contains(&false) {
                return Ok(Disposition::Keep);
            }
            if !has_tombstones {
                return self.unpacker.retain(batch, &self.stays, header.delete_horizon()).map(Disposition::Replace);
            }
        }
        // A horizon in the dirty part was copied from a leader. This log has served the older values until now, so their
        // readers need the whole retention.
        let expired = (!is_mapped && self.has_expired(header)).then(|| self.removed_with(header));
        let new_horizon = self.horizon().filter(|_| is_mapped || header.delete_horizon().is_none());
        self.keys.clear();
        self.is_tombstone.clear();
        self.unpacker.visit(batch, &self.map.hasher(), |key, is_tombstone| {
            if !is_mapped {
                self.keys.push(key);
            }
            if self.keys.len() == KEYS_AT_ONCE {
                self.map.look_up(&self.keys, &mut self.stays);
                self.keys.clear();
            }
            self.is_tombstone.push(is_tombstone);
        })?;
        self.map.look_up(&self.keys, &mut self.stays);
        let has_tombstone = self.stays.iter().zip(&self.is_tombstone).any(|(stays, is_tombstone)| stays & is_tombstone);
        if has_tombstone && expired.is_some() {
            self.removed = expired;
            self.stays.iter_mut().zip(&self.is_tombstone).for_each(|(stays, is_tombstone)| *stays &= !is_tombstone);
        }
        if !self.stays.contains(&true) {
            return Ok(self.emptied(header));
        }
        let new_horizon = new_horizon.filter(|_| has_tombstone);
        if new_horizon.is_none() && !self.stays.contains(&false) {
            return Ok(Disposition::Keep);
        }
        self.unpacker.retain(batch, &self.stays, new_horizon.or(header.delete_horizon())).map(Disposition::Replace)
    }

    fn has_expired(&self, header: &BatchHeader) -> bool {
        header.delete_horizon().zip(self.wall).is_some_and(|(horizon, wall)| horizon <= wall)
            && header.next_offset() <= self.removable_end
            // An unlimited retention has not replaced a horizon that was copied from a leader.
            && self.horizon().is_some()
    }

    fn removed_with(&self, header: &BatchHeader) -> Removals {
        self.removed.unwrap_or_default().changed(header.next_offset(), self.wall.map_or(0, |wall| wall.0))
    }

    /// Returns the horizon for a batch that begins to expire now, or `None` if nothing expires.
    fn horizon(&self) -> Option<Timestamp> {
        Some(Timestamp(self.wall?.0.saturating_add(self.delete_retention_ms))).filter(|horizon| *horizon < HORIZON_MAX)
    }

    /// Decides the fate of a batch that has no records left.
    fn emptied(&self, header: &BatchHeader) -> Disposition {
        if header.next_offset() != self.limit && !self.last_batches.contain(header) {
            return Disposition::Drop;
        }
        if header.records_count == 0 {
            return Disposition::Keep;
        }
        let mut empty = BatchHeader {
            batch_length: (HEADER_BYTES - PREFIX_BYTES) as i32,
            attributes: header.attributes.with_codec(Codec::None).with_delete_horizon(false),
            base_timestamp: Timestamp::NONE,
            records_count: 0,
            ..*header
        };
        empty.seal(&[]);
        Disposition::Replace(empty.to_bytes().to_vec())
    }
}

#[cfg(test)]
mod tests {
    use ottla_records::{BatchBuilder, BatchOptions};

    use super::*;
    use crate::settings::LogSettings;

    const COUNT: u16 = 20_000;

    /// Builds a batch of tombstones with these keys.
    fn batch(base_offset: Offset, keys: impl Iterator<Item = u16>) -> Vec<u8> {
        let mut builder = BatchBuilder::new(BatchOptions { base_offset, ..BatchOptions::default() });
        for key in keys {
            builder.push(Timestamp(0), Some(&key.to_be_bytes()), None, &[]);
        }
        builder.finish().unwrap()
    }

    #[test]
    fn an_unlimited_retention_sets_no_horizon_and_reaches_none() {
        const WALL: Timestamp = Timestamp(1_800_000_000_000);
        let decide = |bytes: &[u8], retention_ms| {
            let (map, unpacker) = (OffsetMap::new(1 << 20, 0.9), Unpacker::new(&LogSettings::default()));
            let mut filter = Filter::new(map, unpacker, Offset(5)..Offset(5), Some(WALL), retention_ms);
            filter.removable_end = Offset(5);
            filter.decide(&BatchView::parse(bytes).unwrap(), false).unwrap()
        };
        let fresh = batch(Offset::ZERO, 0..1);
        let Disposition::Replace(due) = decide(&fresh, 0) else { panic!("the batch gets a horizon") };
        assert_eq!(decide(&due, 0), Disposition::Drop);
        for retention_ms in [i64::MAX, i64::MAX / 1_000_000] {
            assert_eq!([&fresh, &due].map(|bytes| decide(bytes, retention_ms)), [Disposition::Keep, Disposition::Keep]);
        }
    }

    #[test]
    fn a_batch_of_tiny_records_takes_a_few_bytes_for_each() {
        let dirty = Offset(COUNT.into())..Offset(2 * i64::from(COUNT));
        let batches = [batch(Offset::ZERO, 0..COUNT), batch(dirty.start, (0..COUNT).map(|key| key % 5000))];
        let [old, new] = batches.each_ref().map(|bytes| BatchView::parse(bytes).unwrap());
        let (map, unpacker) = (OffsetMap::new(1 << 20, 0.9), Unpacker::new(&LogSettings::default()));
        let mut filter = Filter::new(map, unpacker, dirty.clone(), None, 0);
        filter.map_batch(&new).unwrap();
        filter.mapped = dirty;
        for (batch, left) in [(old, 15_000), (new, 5000)] {
            let Ok(Disposition::Replace(bytes)) = filter.decide(&batch, false) else { panic!("the batch changes") };
            assert_eq!(BatchHeader::parse(&bytes).unwrap().records_count, left);
        }
        let key_bytes = filter.keys.capacity() * size_of::<Option<Fingerprint>>();
        let bytes = key_bytes + filter.stays.capacity() + filter.is_tombstone.capacity();
        assert!(bytes < 6 * usize::from(COUNT), "{bytes} bytes");
    }
}
