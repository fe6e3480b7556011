//! Packs runs of batches into parcels. A parcel has no header or index: only pointers say what it holds.

use std::ops::Range;

use bytes::Bytes;
use ottla_records::crc::crc32c;
use ottla_records::{HEADER_BYTES, stored_batches};
use ottla_vocabulary::Offset;

use crate::ParcelId;

/// The size at which a parcel is full. Larger ones would save few requests, and take longer to transfer.
pub const PARCEL_BYTES_MAX: u32 = 8 << 20;

/// Consecutive whole batches of one log, or a producer's batch that has no offsets yet.
#[derive(Debug)]
pub struct Run {
    offsets: Range<Offset>,
    bytes: Bytes,
    checksum: u32,
}

/// The place of a run in a parcel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pointer {
    /// The parcel.
    pub parcel: ParcelId,
    /// The position of the first byte.
    pub position: u32,
    /// The number of bytes.
    pub length: u32,
    /// Their CRC-32C. A batch's own covers neither its offset nor its leader epoch, and would fit any other batch too.
    pub checksum: u32,
    /// The header in the leader's log, if the run is a producer's batch.
    pub header: Option<[u8; HEADER_BYTES]>,
}

/// An object that is ready for its upload.
#[derive(Debug)]
pub struct Parcel<P> {
    /// Its name.
    pub id: ParcelId,
    /// Its content.
    pub bytes: Vec<u8>,
    /// The partition, the offsets and the place of each run.
    pub runs: Vec<(P, Range<Offset>, Pointer)>,
}

impl Run {
    /// Takes the result of reading a log at an offset. Returns `None` if it is damaged, or has no record from there on.
    pub fn new(from: Offset, bytes: Vec<u8>) -> Option<Run> {
        let end = stored_batches(&bytes).last()?.ok()?.header().next_offset();
        (from < end).then(|| Run { offsets: from..end, checksum: crc32c(&bytes), bytes: bytes.into() })
    }

    /// Takes a producer's batch, which nobody has validated. Returns `None` if it is too short to be one.
    pub fn produced(bytes: Bytes) -> Option<Run> {
        (HEADER_BYTES <= bytes.len()).then(|| Run { offsets: Range::default(), checksum: crc32c(&bytes), bytes })
    }

    /// Returns the offset after its last record.
    pub fn end(&self) -> Offset {
        self.offsets.end
    }
}

impl Pointer {
    /// Returns its range of the parcel.
    pub fn range(&self) -> Range<u64> {
        u64::from(self.position)..u64::from(self.position) + u64::from(self.length)
    }
}

/// Packs runs in their order. Returns no parcel if all of them together have fewer than `bytes_min` bytes, because the
/// requests would cost more than they save.
pub fn pack<P>(runs: Vec<(P, Run)>, bytes_min: u32, mut new_id: impl FnMut() -> ParcelId) -> Vec<Parcel<P>> {
    let (mut parcels, bytes_max) = (Vec::<Parcel<P>>::new(), PARCEL_BYTES_MAX as usize);
    let mut left: usize = runs.iter().map(|(_, run)| run.bytes.len()).sum();
    if left < bytes_min as usize {
        return parcels;
    }
    for (partition, Run { offsets, bytes, checksum }) in runs {
        if parcels.last().is_none_or(|last| bytes_max < last.bytes.len() + bytes.len()) {
            parcels.push(Parcel { id: new_id(), bytes: Vec::with_capacity(left.min(bytes_max)), runs: Vec::new() });
        }
        let parcel = parcels.last_mut().expect("one has been added");
        let (position, length) = (parcel.bytes.len() as u32, bytes.len() as u32);
        parcel.runs.push((partition, offsets, Pointer { parcel: parcel.id, position, length, checksum, header: None }));
        parcel.bytes.extend_from_slice(&bytes);
        left -= bytes.len();
    }
    parcels
}

#[cfg(test)]
pub(crate) mod tests {
    use ottla_records::{BatchBuilder, BatchOptions};
    use ottla_vocabulary::{Timestamp, Uuid};

    use super::*;

    /// Returns batches of one offset each.
    pub(crate) fn batches(offsets: Range<i64>) -> Vec<u8> {
        let batch = |offset| BatchBuilder::new(BatchOptions { base_offset: Offset(offset), ..BatchOptions::default() });
        offsets.flat_map(|offset| batch(offset).finish().unwrap()).collect()
    }

    pub(crate) fn ids() -> impl FnMut() -> ParcelId {
        let mut hours = 0..;
        move || ParcelId { hour: hours.next().unwrap(), ..ParcelId::new(Timestamp(0), Uuid::ONE) }
    }

    /// Packs runs of these sizes, and returns the sizes in each parcel.
    fn packed(mebibytes: &[usize], bytes_min: u32) -> Vec<Vec<u32>> {
        let run =
            |size: &usize| ((), Run { offsets: Offset(0)..Offset(1), bytes: vec![0; size << 20].into(), checksum: 0 });
        let parcels = pack(mebibytes.iter().map(run).collect(), bytes_min, ids());
        parcels.iter().map(|parcel| parcel.runs.iter().map(|(.., pointer)| pointer.length >> 20).collect()).collect()
    }

    #[test]
    fn only_a_single_run_makes_a_parcel_larger_than_the_limit() {
        assert_eq!(packed(&[3, 5, 1, 9, 2, 2], 0), [vec![3, 5], vec![1], vec![9], vec![2, 2]]);
    }

    #[test]
    fn the_minimum_applies_to_all_runs_together() {
        assert_eq!(packed(&[1, 1], 2 << 20), [[1, 1]]);
        assert!(packed(&[1, 1], (2 << 20) + 1).is_empty());
    }

    #[test]
    fn a_run_has_whole_batches_and_a_record_to_send() {
        assert_eq!(Run::new(Offset(5), batches(5..8)).unwrap().end(), Offset(8));
        assert!(Run::new(Offset(8), batches(5..8)).is_none());
        assert!(Run::new(Offset(5), batches(5..8)[..100].to_vec()).is_none());
        assert!(Run::new(Offset(5), Vec::new()).is_none());
    }
}
