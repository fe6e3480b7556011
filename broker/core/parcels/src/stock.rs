//! The batches of stand-ins that a broker will soon need. All replicas download a batch at the same time, so a follower
//! has it when the leader's pointer arrives. A broker needs each batch once, and taking it removes it.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::{ParcelId, Pointer};

/// The most bytes in stock. Further batches are downloaded when they are needed, which costs only time.
const BYTES_MAX: u64 = 128 << 20;

/// Batches by their parcel and position.
#[derive(Debug, Default)]
pub struct Stock {
    /// The length of each, and `None` during its download.
    slots: BTreeMap<(ParcelId, u32), (u32, Option<Stocked>)>,
    bytes: u64,
}

/// The state of a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stocked {
    /// Its verified bytes.
    Here(Bytes),
    /// Its download has failed. A second attempt would delay its producer by another timeout.
    Lost,
    /// It must be downloaded.
    Absent,
}

impl Stock {
    /// Reserves room for a batch. If this returns true, [`Stock::fill`] must follow.
    pub fn reserve(&mut self, pointer: &Pointer, budget_bytes: u64) -> bool {
        let is_new = self.bytes < BYTES_MAX.min(budget_bytes) && !self.slots.contains_key(&key(pointer));
        if is_new {
            self.bytes += u64::from(pointer.length);
            self.slots.insert(key(pointer), (pointer.length, None));
        }
        is_new
    }

    /// Handles the end of a download.
    pub fn fill(&mut self, pointer: &Pointer, bytes: Option<Bytes>) {
        if let Some((_, slot)) = self.slots.get_mut(&key(pointer)) {
            *slot = Some(bytes.map_or(Stocked::Lost, Stocked::Here));
        }
    }

    /// Removes batches. Returns `None`, and removes nothing, while one of them is being downloaded.
    pub fn take(&mut self, pointers: &[Pointer]) -> Option<Vec<Stocked>> {
        let must_wait = pointers.iter().any(|pointer| matches!(self.slots.get(&key(pointer)), Some((_, None))));
        (!must_wait).then(|| pointers.iter().map(|pointer| self.remove(pointer)).collect())
    }

    /// Removes a batch in any state.
    pub fn remove(&mut self, pointer: &Pointer) -> Stocked {
        let (length, stocked) = self.slots.remove(&key(pointer)).unwrap_or_default();
        self.bytes -= u64::from(length);
        stocked.unwrap_or(Stocked::Absent)
    }
}

fn key(pointer: &Pointer) -> (ParcelId, u32) {
    (pointer.parcel, pointer.position)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pack::tests::ids;

    #[test]
    fn batches_are_taken_together_and_once_and_free_their_room() {
        let (mut stock, parcel, length) = (Stock::default(), ids()(), BYTES_MAX as u32 / 2);
        let pointers = [0, 1, 2].map(|position| Pointer { parcel, position, length, checksum: 0, header: None });
        assert_eq!([0, 0, 1, 2].map(|one| stock.reserve(&pointers[one], u64::MAX)), [true, false, true, false]);
        stock.fill(&pointers[0], Some("batch".into()));
        assert_eq!(stock.take(&pointers), None);
        stock.fill(&pointers[1], None);
        assert_eq!(stock.take(&pointers), Some(vec![Stocked::Here("batch".into()), Stocked::Lost, Stocked::Absent]));
        assert_eq!(stock.take(&pointers), Some(vec![Stocked::Absent; 3]));
        assert_eq!([2, 1].map(|one| stock.reserve(&pointers[one], 1000)), [true, false]);
    }
}
