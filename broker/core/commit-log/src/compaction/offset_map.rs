//! The key map of one pass: the keys in the dirty part of a log, and the last record of each.
//!
//! Records are numbered as they are added. A hash table maps a key's fingerprint to the number of its last record, in
//! 16 bytes, and one bit per record marks whether it is the last of its key. Dirty records are therefore hashed once,
//! and a batch that is kept or dropped as a whole is not decompressed again.
//!
//! A fingerprint collision would lose a record. A fingerprint is 100 bits of SipHash with a new secret for each pass,
//! so producers cannot construct a collision, and a random one occurs once in 10¹⁶ passes over ten million keys.

use std::hash::{BuildHasher, DefaultHasher, Hasher, RandomState};

/// The table grows one shard at a time, so growing needs little temporary memory.
const SHARDS: usize = 32;
/// The slots of a new shard: a pass over a few keys takes 8 KiB.
const SLOTS_MIN: usize = 16;
/// The per-record bits get one part in this many of the memory: with 128 MiB, enough for 67 million records.
const BITS_SHARE: u64 = 16;
/// Sorts after every entry, so a search stops at it.
const EMPTY: u128 = u128::MAX;

/// The hash of a key. The upper 95 bits are stored, and the lowest choose the shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Fingerprint(u128);

/// Computes the fingerprint of a key that arrives in chunks.
#[derive(Clone)]
pub(super) struct KeyHasher(DefaultHasher);

/// The keys and records of the dirty part.
pub(super) struct OffsetMap {
    /// The one source of randomness in the cores that is not an argument: it must be secret, and no outcome depends on it.
    secret: RandomState,
    shards: Vec<Shard>,
    shard_slots_max: usize,
    keys: usize,
    keys_max: usize,
    /// For each batch, one bit for whether it has tombstones, followed by one bit per record.
    bits: Vec<u64>,
    bit_count: u32,
    bit_count_max: u32,
}

/// A table with linear probing and sorted entries, which makes a miss as fast as a hit even when it is nearly full. An
/// entry is a fingerprint with a record number in its lowest 32 bits.
struct Shard {
    /// Grows beyond `homes` when entries are pushed past the last home slot.
    slots: Vec<u128>,
    homes: usize,
    entries: usize,
}

impl KeyHasher {
    pub(super) fn write(&mut self, chunk: &[u8]) {
        self.0.write(chunk);
    }

    pub(super) fn finish(mut self) -> Fingerprint {
        let high = self.0.finish();
        self.0.write_u8(1);
        Fingerprint(u128::from(high) << 64 | u128::from(self.0.finish()))
    }
}

impl Fingerprint {
    fn shard(self) -> usize {
        self.0 as usize % SHARDS
    }

    /// One bit is cleared so that no entry looks like [`EMPTY`].
    fn entry(self, number: u32) -> u128 {
        self.0 >> 33 << 33 | u128::from(number)
    }
}

impl OffsetMap {
    /// Creates an empty map that grows up to `bytes_max`. The batch that fills it may exceed that.
    pub(super) fn new(bytes_max: u64, load_factor: f64) -> OffsetMap {
        let bits_bytes = bytes_max / BITS_SHARE;
        let slots = ((bytes_max - bits_bytes) / size_of::<u128>() as u64) as usize;
        OffsetMap {
            secret: RandomState::new(),
            shards: (0..SHARDS).map(|_| Shard::new(SLOTS_MIN)).collect(),
            shard_slots_max: slots / SHARDS,
            keys: 0,
            // Above 0.95, each insertion would move hundreds of entries.
            keys_max: ((slots as f64 * load_factor.min(0.95)) as usize).max(1),
            bits: Vec::new(),
            bit_count: 0,
            bit_count_max: bits_bytes.saturating_mul(8).clamp(1, i32::MAX as u64) as u32,
        }
    }

    pub(super) fn hasher(&self) -> KeyHasher {
        KeyHasher(self.secret.build_hasher())
    }

    pub(super) fn memory_bytes(&self) -> usize {
        size_of_val(&*self.bits) + self.shards.iter().map(|shard| size_of_val(&*shard.slots)).sum::<usize>()
    }

    pub(super) fn is_full(&self) -> bool {
        self.keys_max <= self.keys || self.bit_count_max <= self.bit_count
    }

    pub(super) fn utilization(&self) -> f64 {
        (self.keys as f64 / self.keys_max as f64).min(1.0)
    }

    /// Returns the position that the next batch will have.
    pub(super) fn next_place(&self) -> u32 {
        self.bit_count
    }

    /// Begins a batch without tombstones, and returns its position.
    pub(super) fn begin_batch(&mut self) -> u32 {
        self.push_bit(false);
        self.bit_count - 1
    }

    /// Marks the batch at `place` as having tombstones.
    pub(super) fn mark_tombstones(&mut self, place: u32) {
        self.bits[place as usize / 64] |= 1 << (place % 64);
    }

    /// Adds records to the current batch. A record without a key is never marked as last.
    pub(super) fn add_records(&mut self, keys: &[Option<Fingerprint>]) {
        self.prefetch(keys);
        for key in keys {
            let number = self.bit_count;
            self.push_bit(key.is_some());
            let Some(key) = key else { continue };
            match self.shards[key.shard()].insert(key.entry(number), self.shard_slots_max) {
                Some(former) => self.bits[former as usize / 64] &= !(1 << (former % 64)),
                None => self.keys += 1,
            }
        }
    }

    /// Appends to `is_last`, for each of the `count` records of the batch at `place`, whether it is the last of its
    /// key. Advances `place` to the next batch. Returns whether the batch has tombstones.
    pub(super) fn read_batch(&self, place: &mut u32, count: u32, is_last: &mut Vec<bool>) -> bool {
        let bit = |number: u32| self.bits[number as usize / 64] & 1 << (number % 64) != 0;
        let first = std::mem::replace(place, *place + 1 + count);
        is_last.extend((first + 1..*place).map(bit));
        bit(first)
    }

    /// Appends to `is_last`, for each record of a batch before the dirty part, whether it is still the last of its key.
    pub(super) fn look_up(&self, keys: &[Option<Fingerprint>], is_last: &mut Vec<bool>) {
        self.prefetch(keys);
        let is_absent = |key: Fingerprint| self.shards[key.shard()].find(key.entry(0)).is_err();
        is_last.extend(keys.iter().map(|key| key.is_some_and(is_absent)));
    }

    /// Loads the slots of all keys in a loop without dependencies, so that their cache misses overlap.
    fn prefetch(&self, keys: &[Option<Fingerprint>]) {
        let loaded = keys.iter().flatten().fold(0, |sum, key| {
            let shard = &self.shards[key.shard()];
            sum ^ shard.slots[shard.home(key.0)] as u64
        });
        std::hint::black_box(loaded);
    }

    fn push_bit(&mut self, bit: bool) {
        let number = self.bit_count as usize;
        if number / 64 == self.bits.len() {
            self.bits.push(0);
        }
        self.bits[number / 64] |= u64::from(bit) << (number % 64);
        self.bit_count += 1;
    }
}

impl Shard {
    fn new(homes: usize) -> Shard {
        let mut slots = Vec::with_capacity(homes + SLOTS_MIN + homes / 1024);
        slots.resize(homes, EMPTY);
        Shard { slots, homes, entries: 0 }
    }

    /// Returns the first slot that may hold an entry. It increases with the fingerprint.
    fn home(&self, entry: u128) -> usize {
        (((entry >> 64) * self.homes as u128) >> 64) as usize
    }

    /// Returns the slot of the entry with this fingerprint, or the slot where it belongs.
    fn find(&self, entry: u128) -> Result<usize, usize> {
        let home = self.home(entry);
        let slot = home + self.slots[home..].iter().take_while(|other| **other >> 32 < entry >> 32).count();
        if self.slots.get(slot).is_some_and(|other| other >> 32 == entry >> 32) { Ok(slot) } else { Err(slot) }
    }

    /// Inserts an entry, and returns the previous record number of its fingerprint.
    fn insert(&mut self, entry: u128, slots_max: usize) -> Option<u32> {
        let slot = match self.find(entry) {
            Ok(slot) => return Some(std::mem::replace(&mut self.slots[slot], entry) as u32),
            Err(slot) => slot,
        };
        let free = slot + self.slots[slot..].iter().take_while(|other| **other != EMPTY).count();
        self.reach(free);
        self.slots.copy_within(slot..free, slot + 1);
        self.slots[slot] = entry;
        self.entries += 1;
        if self.homes < slots_max && self.homes * 3 < self.entries * 4 {
            self.grow((self.homes * 2).min(slots_max));
        } else if self.homes * 49 < self.entries * 50 {
            self.grow(self.homes + self.homes / 8);
        }
        None
    }

    fn grow(&mut self, homes: usize) {
        let former = std::mem::replace(self, Shard { entries: self.entries, ..Shard::new(homes) });
        let mut next = 0;
        for entry in former.slots.into_iter().filter(|entry| *entry != EMPTY) {
            let slot = self.home(entry).max(next);
            self.reach(slot);
            self.slots[slot] = entry;
            next = slot + 1;
        }
    }

    /// Appends a slot if `slot` is just past the end, without doubling the allocation.
    fn reach(&mut self, slot: usize) {
        if slot == self.slots.len() {
            if slot == self.slots.capacity() {
                self.slots.reserve_exact(SLOTS_MIN);
            }
            self.slots.push(EMPTY);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    impl OffsetMap {
        fn fingerprint(&self, key: &[u8]) -> Fingerprint {
            let mut hasher = self.hasher();
            hasher.write(key);
            hasher.finish()
        }
    }

    fn bytes(map: &OffsetMap) -> usize {
        map.shards.iter().map(|shard| shard.slots.capacity() * 16).sum::<usize>() + map.bits.capacity() * 8
    }

    fn keys(map: &OffsetMap, numbers: impl IntoIterator<Item = u32>) -> Vec<Option<Fingerprint>> {
        numbers.into_iter().map(|number| Some(map.fingerprint(&number.to_be_bytes()))).collect()
    }

    #[test]
    fn the_last_record_of_each_key_is_marked_even_beyond_the_limit() {
        for bytes_max in [0, 4096, 1 << 20] {
            let mut map = OffsetMap::new(bytes_max, 0.9);
            let numbers: Vec<u32> = (0..30_000u32).map(|place| place.wrapping_mul(place) % 9973).collect();
            let batch = map.begin_batch();
            map.add_records(&keys(&map, numbers.iter().copied()));
            map.mark_tombstones(batch);
            let last: BTreeMap<u32, usize> = numbers.iter().enumerate().map(|(place, key)| (*key, place)).collect();
            let (mut place, mut is_last) = (0, Vec::new());
            assert!(map.read_batch(&mut place, 30_000, &mut is_last));
            assert_eq!(place, map.next_place());
            assert!(numbers.iter().enumerate().map(|(place, key)| last[key] == place).eq(is_last.drain(..)));
            map.look_up(&keys(&map, 0..12_000), &mut is_last);
            assert!((0..12_000).map(|key| !last.contains_key(&key)).eq(is_last));
        }
    }

    #[test]
    fn memory_follows_the_number_of_keys_up_to_the_limit() {
        let mut map = OffsetMap::new(4 << 20, 0.9);
        for _ in 0..100 {
            map.add_records(&keys(&map, 0..100));
        }
        assert!(bytes(&map) < 32 << 10, "{} bytes for 100 keys", bytes(&map));
        let mut count = 0;
        while !map.is_full() {
            map.add_records(&keys(&map, count..count + 100));
            count += 100;
        }
        assert_eq!(count, 221_200);
        assert!(bytes(&map) <= 4 << 20, "{} bytes", bytes(&map));
    }

    #[test]
    fn each_pass_has_its_own_fingerprints() {
        assert_ne!(OffsetMap::new(0, 0.9).fingerprint(b"key"), OffsetMap::new(0, 0.9).fingerprint(b"key"));
    }
}
