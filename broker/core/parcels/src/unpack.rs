//! A follower's side: which ranges to download for the pointers of a response, and the batches in them.

use std::ops::Range;

use bytes::Bytes;
use ottla_records::crc::crc32c;
use ottla_records::{HEADER_BYTES, stored_batches};
use ottla_vocabulary::Offset;

use crate::{ParcelId, Pointer};

/// The most bytes of other followers that a download includes to save a request. They cost only time, and at 100 MB/s
/// far less of it than a request takes.
const GAP_BYTES_MAX: u64 = 256 << 10;

/// A range that the store has returned. It may be shorter than requested, or have other bytes.
#[derive(Debug)]
pub struct Download {
    /// The parcel.
    pub parcel: ParcelId,
    /// The position of the first byte.
    pub start: u64,
    /// The bytes.
    pub bytes: Bytes,
}

impl Download {
    /// Returns the bytes of a pointer, if they are here and intact.
    pub fn verified(&self, pointer: &Pointer) -> Option<Bytes> {
        let start = usize::try_from(pointer.range().start.checked_sub(self.start)?).ok()?;
        let bytes = self.bytes.get(start..)?.get(..pointer.length as usize)?;
        (self.parcel == pointer.parcel && crc32c(bytes) == pointer.checksum).then(|| self.bytes.slice_ref(bytes))
    }
}

/// Groups pointers into few ranges. Returns each range with the indexes of its pointers.
pub fn ranges(pointers: &[Pointer]) -> Vec<(ParcelId, Range<u64>, Vec<usize>)> {
    let mut sorted = Vec::from_iter(pointers.iter().enumerate());
    sorted.sort_by_key(|(_, pointer)| (pointer.parcel, pointer.position));
    let mut ranges: Vec<(ParcelId, Range<u64>, Vec<usize>)> = Vec::new();
    for (index, pointer) in sorted {
        let wanted = pointer.range();
        match ranges.last_mut() {
            Some((parcel, range, indexes))
                if *parcel == pointer.parcel && wanted.start <= range.end + GAP_BYTES_MAX =>
            {
                range.end = range.end.max(wanted.end);
                indexes.push(index);
            }
            _ => ranges.push((pointer.parcel, wanted, vec![index])),
        }
    }
    ranges
}

/// Joins the consecutive runs of a partition, up to the first that is missing. Leaves out the batches before `from`,
/// which the follower has received as bytes. Each run comes with its [`Pointer::header`].
pub fn unpack<'a>(
    runs: impl IntoIterator<Item = (Option<&'a [u8]>, Option<[u8; HEADER_BYTES]>)>,
    from: Offset,
) -> Vec<u8> {
    let mut records = Vec::new();
    for (run, header) in runs {
        let Some(run) = run else { break };
        if let Some(header) = header {
            records.extend_from_slice(&header);
            records.extend_from_slice(run.get(HEADER_BYTES..).unwrap_or_default());
            continue;
        }
        let headers = stored_batches(run).map_while(|batch| Some(*batch.ok()?.header()));
        let known = headers.take_while(|header| header.next_offset() <= from).map(|header| header.batch_bytes());
        records.extend_from_slice(&run[known.sum()..]);
    }
    records
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pack::tests::{batches, ids};
    use crate::{Run, pack};

    #[test]
    fn near_pointers_of_one_parcel_share_a_request() {
        let (mut ids, far) = (ids(), GAP_BYTES_MAX as u32);
        let (one, other) = (ids(), ids());
        let places = [(other, 0), (one, 2 * far + 21), (one, far + 10), (one, 0)];
        let pointers =
            places.map(|(parcel, position)| Pointer { parcel, position, length: 10, checksum: 0, header: None });
        let far = GAP_BYTES_MAX;
        let expected =
            [(one, 0..far + 20, vec![3, 2]), (one, 2 * far + 21..2 * far + 31, vec![1]), (other, 0..10, vec![0])];
        assert_eq!(ranges(&pointers), expected);
    }

    #[test]
    fn a_change_of_any_byte_and_any_truncation_is_noticed() {
        let runs = [0..1, 7..9].map(|offsets| ((), Run::new(Offset(offsets.start), batches(offsets)).unwrap()));
        let parcel = pack(runs.into(), 0, ids()).remove(0);
        let pointer = parcel.runs[1].2;
        let start = pointer.range().start;
        let download = |bytes: &[u8]| Download { parcel: parcel.id, start, bytes: Bytes::copy_from_slice(bytes) };
        let intact = &parcel.bytes[start as usize..];
        assert_eq!(download(intact).verified(&pointer), Some(batches(7..9).into()));
        assert_eq!(download(intact).verified(&parcel.runs[0].2), None);
        for position in 0..intact.len() {
            let mut changed = intact.to_vec();
            changed[position] ^= 1;
            assert_eq!([&changed, &intact[..position]].map(|bytes| download(bytes).verified(&pointer)), [None, None]);
        }
    }

    #[test]
    fn records_begin_at_the_offset_of_the_follower_and_never_skip_a_run() {
        let [first, second, third] = [0..3, 3..5, 5..6].map(batches);
        let stored = |runs: &[Option<&[u8]>], from| unpack(runs.iter().map(|run| (*run, None)), Offset(from));
        assert_eq!(stored(&[Some(&first), Some(&second)], 2), batches(2..5));
        assert_eq!(stored(&[Some(&first), None, Some(&third)], 0), first);
        assert!(stored(&[None, Some(&second)], 0).is_empty());
    }

    #[test]
    fn a_producers_batch_gets_the_header_of_the_leader() {
        let [produced, stored] = [0..1, 7..8].map(|offsets| [batches(offsets), b"records".to_vec()].concat());
        assert_eq!(unpack([(Some(&produced[..]), stored.first_chunk().copied())], Offset(7)), stored);
    }
}
