//! A copy-on-write map for one writer and many readers.
//!
//! The map is split into reference-counted pieces. Cloning it increments one count per piece. A change copies only the
//! piece that contains the key, and only if a reader still holds it. Publishing an image after each of 10,000 topic
//! creations thus copies 1/64 of the names each time, and a request that creates 1,000 topics copies each piece once.
//!
//! A persistent tree would copy less, but add a dependency and slow down every lookup. No measurement calls for it.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_vocabulary::{Principal, TopicId, TopicName, Uuid};

/// The number of pieces. A clone costs this many reference counts, and the next change copies one piece.
const PIECES: usize = 64;

/// A key that maps to the same piece in every run.
pub trait Sharded: Ord + Clone {
    /// Returns a hash whose lowest bits select the piece.
    fn shard(&self) -> u64;
}

/// Hashes bytes to spread keys over the pieces (FNV-1a). An attacker who chooses colliding names only degrades the map
/// to a single piece.
pub fn spread(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3))
}

impl Sharded for TopicName {
    fn shard(&self) -> u64 {
        spread(self.as_str().as_bytes())
    }
}

impl Sharded for TopicId {
    fn shard(&self) -> u64 {
        self.0.shard()
    }
}

impl Sharded for Uuid {
    fn shard(&self) -> u64 {
        spread(&self.0)
    }
}

impl Sharded for Principal {
    fn shard(&self) -> u64 {
        spread(self.name().as_bytes())
    }
}

impl Sharded for String {
    fn shard(&self) -> u64 {
        spread(self.as_bytes())
    }
}

/// An ordered map split into copy-on-write pieces.
#[derive(Clone, Debug)]
pub struct Shards<K, V> {
    pieces: Vec<Arc<BTreeMap<K, V>>>,
    len: usize,
}

impl<K: PartialEq, V: PartialEq> PartialEq for Shards<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len == other.len && self.pieces.iter().zip(&other.pieces).all(|(a, b)| Arc::ptr_eq(a, b) || a == b)
    }
}

impl<K, V> Default for Shards<K, V> {
    fn default() -> Self {
        let empty = Arc::new(BTreeMap::new());
        Shards { pieces: vec![empty; PIECES], len: 0 }
    }
}

impl<K: Sharded, V: Clone> Shards<K, V> {
    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns whether the map is empty.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the value of a key.
    pub fn get(&self, key: &K) -> Option<&V> {
        self.pieces[piece_of(key)].get(key)
    }

    /// Returns a mutable reference to the value of a key.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        let piece = &mut self.pieces[piece_of(key)];
        if !piece.contains_key(key) {
            return None; // avoids copying a shared piece
        }
        Arc::make_mut(piece).get_mut(key)
    }

    /// Inserts a value, and returns the previous one.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        let former = Arc::make_mut(&mut self.pieces[piece_of(&key)]).insert(key, value);
        self.len += usize::from(former.is_none());
        former
    }

    /// Removes a key, and returns its value.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        let piece = &mut self.pieces[piece_of(key)];
        if !piece.contains_key(key) {
            return None;
        }
        let former = Arc::make_mut(piece).remove(key);
        self.len -= usize::from(former.is_some());
        former
    }

    /// Iterates over all entries, in an arbitrary but deterministic order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&K, &V)> {
        self.pieces.iter().flat_map(|piece| piece.iter())
    }

    /// Iterates over the entries that may differ from `former`, which are those of the pieces that the two do not
    /// share. Yields the key, the former value and the current value.
    pub fn differing<'a>(&'a self, former: &'a Self) -> impl Iterator<Item = (&'a K, Option<&'a V>, Option<&'a V>)> {
        self.pieces.iter().zip(&former.pieces).filter(|(now, then)| !Arc::ptr_eq(now, then)).flat_map(|(now, then)| {
            let gone =
                then.iter().filter(|(key, _)| !now.contains_key(*key)).map(|(key, value)| (key, Some(value), None));
            now.iter().map(|(key, value)| (key, then.get(key), Some(value))).chain(gone)
        })
    }
}

fn piece_of(key: &impl Sharded) -> usize {
    (key.shard() % PIECES as u64) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Sharded for u32 {
        fn shard(&self) -> u64 {
            u64::from(*self)
        }
    }

    #[test]
    fn a_copy_does_not_see_what_comes_later() {
        let mut map = Shards::default();
        for key in 0..1000u32 {
            map.insert(key, key);
        }
        let copy = map.clone();
        assert_eq!(map.insert(7, 70), Some(7));
        *map.get_mut(&8).unwrap() = 80;
        assert_eq!(map.remove(&9), Some(9));
        assert_eq!(map.remove(&5000), None);
        map.insert(1000, 1);
        assert_eq!((copy.len(), copy.get(&7), copy.get(&8), copy.get(&9)), (1000, Some(&7), Some(&8), Some(&9)));
        assert_eq!((map.len(), map.get(&7), map.get(&8), map.get(&9)), (1000, Some(&70), Some(&80), None));
    }

    #[test]
    fn differences_are_found_among_the_touched_pieces() {
        let mut map = Shards::default();
        for key in 0..1000u32 {
            map.insert(key, key);
        }
        let former = map.clone();
        map.insert(7, 70);
        map.remove(&8);
        map.insert(2000, 1);
        let mut seen = 0;
        let mut differing: Vec<_> =
            map.differing(&former).inspect(|_| seen += 1).filter(|(_, then, now)| then != now).collect();
        differing.sort();
        assert_eq!(differing, [(&7, Some(&7), Some(&70)), (&8, Some(&8), None), (&2000, None, Some(&1))]);
        assert!(seen < 60, "{seen} entries were compared");
    }

    #[test]
    fn a_change_copies_one_piece_and_only_while_it_is_shared() {
        let mut map = Shards::default();
        for key in 0..64u32 {
            map.insert(key, key);
        }
        let copy = map.clone();
        map.insert(64, 0); // the piece of 0
        let shared = map.pieces.iter().zip(&copy.pieces).filter(|(a, b)| Arc::ptr_eq(a, b)).count();
        assert_eq!(shared, 63);
        let piece = Arc::as_ptr(&map.pieces[0]);
        map.insert(128, 0);
        assert_eq!(Arc::as_ptr(&map.pieces[0]), piece, "the second change finds it unshared");
    }
}
