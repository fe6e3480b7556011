//! The format of the journal. Each page stands alone, so a write never touches the page of an earlier one, and a
//! client's bytes are never parsed as a header. Numbers are big-endian.
//!
//! ```text
//! page:   CRC-32C of the rest (4), entries, zeros
//! entry:  length of the bytes (2), length of the folder (2), lease (8), segment (8), position (4), folder, bytes
//! ```

use ottla_records::crc::crc32c;
use ottla_vocabulary::Offset;

/// The size of a page. It is part of the format.
pub(super) const PAGE_BYTES: usize = 4096;
const CRC_BYTES: usize = 4;
const HEADER_BYTES: usize = 24;

/// The pages of one write to the journal.
#[derive(Debug)]
pub struct Pages {
    bytes: Vec<u8>,
    count_max: usize,
}

/// A range of a segment's bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Entry<'a> {
    /// The name of the partition's folder.
    pub(super) folder: &'a str,
    pub(super) lease: u64,
    /// The base offset of the segment.
    pub(super) segment: Offset,
    pub(super) position: u32,
    pub(super) bytes: &'a [u8],
}

impl Pages {
    pub(super) fn new(count_max: usize) -> Pages {
        Pages { bytes: Vec::new(), count_max }
    }

    /// Returns the size so far.
    pub fn bytes(&self) -> usize {
        self.bytes.len()
    }

    /// Adds an entry, split at the ends of pages. Returns false, and adds nothing, if the journal has no room for it.
    pub(super) fn push(&mut self, mut entry: Entry<'_>) -> bool {
        let former_length = self.bytes.len();
        let overhead = HEADER_BYTES + entry.folder.len();
        while !entry.bytes.is_empty() {
            let page_end = self.bytes.len().next_multiple_of(PAGE_BYTES);
            let room = (page_end - self.bytes.len()).saturating_sub(overhead);
            if room == 0 {
                if self.count_max <= page_end / PAGE_BYTES {
                    self.bytes.truncate(former_length);
                    return false;
                }
                self.bytes.resize(page_end + CRC_BYTES, 0);
                continue;
            }
            let (piece, rest) = entry.bytes.split_at(room.min(entry.bytes.len()));
            self.bytes.extend((piece.len() as u16).to_be_bytes());
            self.bytes.extend((entry.folder.len() as u16).to_be_bytes());
            self.bytes.extend(entry.lease.to_be_bytes());
            self.bytes.extend(entry.segment.0.to_be_bytes());
            self.bytes.extend(entry.position.to_be_bytes());
            self.bytes.extend_from_slice(entry.folder.as_bytes());
            self.bytes.extend_from_slice(piece);
            entry.position += piece.len() as u32;
            entry.bytes = rest;
        }
        true
    }

    /// Returns whole pages with their checksums.
    pub(super) fn seal(mut self) -> Vec<u8> {
        self.bytes.resize(self.bytes.len().next_multiple_of(PAGE_BYTES), 0);
        for page in self.bytes.chunks_mut(PAGE_BYTES) {
            let (crc, rest) = page.split_at_mut(CRC_BYTES);
            crc.copy_from_slice(&crc32c(rest).to_be_bytes());
        }
        self.bytes
    }
}

/// Iterates over the entries of a page. A torn or unused page has none.
pub(super) fn entries(page: &[u8]) -> impl Iterator<Item = Entry<'_>> {
    let mut rest = page;
    let is_intact = take(&mut rest).map(u32::from_be_bytes) == Some(crc32c(rest));
    std::iter::from_fn(move || if is_intact { take_entry(&mut rest) } else { None })
}

fn take_entry<'a>(rest: &mut &'a [u8]) -> Option<Entry<'a>> {
    let length = take(rest).map(u16::from_be_bytes).filter(|length| 0 < *length)?;
    let folder_length = u16::from_be_bytes(take(rest)?);
    let lease = u64::from_be_bytes(take(rest)?);
    let segment = Offset(i64::from_be_bytes(take(rest)?));
    let position = u32::from_be_bytes(take(rest)?);
    let (folder, after) = rest.split_at_checked(usize::from(folder_length))?;
    let (bytes, after) = after.split_at_checked(usize::from(length))?;
    *rest = after;
    Some(Entry { folder: str::from_utf8(folder).ok()?, lease, segment, position, bytes })
}

fn take<const N: usize>(rest: &mut &[u8]) -> Option<[u8; N]> {
    let (first, after) = rest.split_first_chunk::<N>()?;
    *rest = after;
    Some(*first)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(position: usize, bytes: &[u8]) -> Entry<'_> {
        Entry { folder: "flights-0", lease: 3, segment: Offset(7), position: position as u32, bytes }
    }

    #[test]
    fn entries_round_trip_wherever_a_page_ends() {
        let segment: Vec<u8> = (0..9000_u32).map(|index| (index % 251) as u8).collect();
        for split in 4000..4100 {
            let mut pages = Pages::new(3);
            assert!(pages.push(entry(0, &segment[..split])));
            assert!(!pages.push(entry(0, &segment)), "it needs a fourth page");
            assert!(pages.push(entry(split, &segment[split..])));
            let mut replayed = Vec::new();
            for found in pages.seal().chunks(PAGE_BYTES).flat_map(entries) {
                assert_eq!(found, entry(replayed.len(), found.bytes));
                replayed.extend_from_slice(found.bytes);
            }
            assert_eq!(replayed, segment);
        }
    }

    #[test]
    fn a_torn_page_has_no_entries() {
        let mut pages = Pages::new(1);
        assert!(pages.push(entry(0, &[1; 2000])));
        let mut page = pages.seal();
        assert_eq!(entries(&page).count(), 1);
        page[512..1024].fill(0);
        assert_eq!(entries(&page).count(), 0);
    }
}
