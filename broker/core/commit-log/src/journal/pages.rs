//! The format of the journal. Each page stands alone, so a write never touches the page of an earlier one, and a
//! client's bytes are never parsed as a header. Numbers are big-endian.
//!
//! ```text
//! file:      two header pages, the pages of the ring
//! page:      CRC-32C of the rest (4), progress, entries, zeros
//! entry:     length of the bytes (2), length of the folder (2), lease (8), segment (8), position (4), folder, bytes
//! progress:  an entry of the highest lease, whose bytes are written (8), freed (8), size of the ring (8)
//! ```
//!
//! A journal of release 1.0 has neither headers nor progress.

use ottla_records::crc::crc32c;
use ottla_vocabulary::Offset;

/// The size of a page. It is part of the format.
pub(super) const PAGE_BYTES: usize = 4096;
/// The pages before the ring. They have only a [`Progress`], and are written in turns, so that a torn write leaves one.
pub(super) const HEADER_PAGES: u64 = 2;
const CRC_BYTES: usize = 4;
const HEADER_BYTES: usize = 24;
/// No log ever holds this lease, so a replay restores nothing from its entries.
const PROGRESS_LEASE: u64 = u64::MAX;

/// The pages of one write to the journal.
#[derive(Debug)]
pub struct Pages {
    bytes: Vec<u8>,
    count_max: usize,
    progress: Progress,
}

/// The durable state of the journal before a write began. Pages are numbered in the order in which they are committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Progress {
    /// The pages below this number were synced, so a power loss cannot have torn them.
    pub(super) written: u64,
    /// The pages below this number are not needed, and may have been overwritten or erased.
    pub(super) freed: u64,
    /// The number of pages in the ring.
    pub(super) page_count: u64,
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
    pub(super) fn new(progress: Progress) -> Pages {
        let count_max = (progress.page_count - (progress.written - progress.freed)) as usize;
        Pages { bytes: Vec::new(), count_max, progress }
    }

    /// Returns a header page.
    pub(super) fn header(progress: Progress) -> Vec<u8> {
        let mut pages = Pages::new(progress);
        pages.begin_page();
        pages.seal()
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
                self.begin_page();
                continue;
            }
            let (piece, rest) = entry.bytes.split_at(room.min(entry.bytes.len()));
            self.append(Entry { bytes: piece, ..entry });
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

    fn begin_page(&mut self) {
        self.bytes.resize(self.bytes.len().next_multiple_of(PAGE_BYTES) + CRC_BYTES, 0);
        let Progress { written, freed, page_count } = self.progress;
        let numbers = [written, freed, page_count].map(u64::to_be_bytes);
        let bytes = numbers.as_flattened();
        self.append(Entry { folder: "", lease: PROGRESS_LEASE, segment: Offset::ZERO, position: 0, bytes });
    }

    fn append(&mut self, entry: Entry<'_>) {
        self.bytes.extend((entry.bytes.len() as u16).to_be_bytes());
        self.bytes.extend((entry.folder.len() as u16).to_be_bytes());
        self.bytes.extend(entry.lease.to_be_bytes());
        self.bytes.extend(entry.segment.0.to_be_bytes());
        self.bytes.extend(entry.position.to_be_bytes());
        self.bytes.extend_from_slice(entry.folder.as_bytes());
        self.bytes.extend_from_slice(entry.bytes);
    }
}

impl Progress {
    /// Returns the index in the file of a numbered page.
    pub(super) fn slot(&self, number: u64) -> u64 {
        HEADER_PAGES + number % self.page_count
    }
}

/// Returns the progress and the entries of a page. A torn, damaged or unused page has neither.
pub(super) fn read(page: &[u8]) -> (Option<Progress>, impl Iterator<Item = Entry<'_>>) {
    let mut rest = page;
    let is_intact = take(&mut rest).map(u32::from_be_bytes) == Some(crc32c(rest));
    let mut entries = std::iter::from_fn(move || if is_intact { take_entry(&mut rest) } else { None }).peekable();
    let progress = entries.next_if(|entry| entry.lease == PROGRESS_LEASE);
    (progress.and_then(|entry| parse_progress(entry.bytes)), entries)
}

fn parse_progress(mut bytes: &[u8]) -> Option<Progress> {
    let mut number = || take(&mut bytes).map(u64::from_be_bytes);
    Some(Progress { written: number()?, freed: number()?, page_count: number().filter(|count| 0 < *count)? })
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

    /// The ring has room for three pages.
    const PROGRESS: Progress = Progress { written: 25, freed: 20, page_count: 8 };

    fn entry(position: usize, bytes: &[u8]) -> Entry<'_> {
        Entry { folder: "flights-0", lease: 3, segment: Offset(7), position: position as u32, bytes }
    }

    #[test]
    fn entries_round_trip_wherever_a_page_ends() {
        let segment: Vec<u8> = (0..9000_u32).map(|index| (index % 251) as u8).collect();
        for split in 3950..4050 {
            let mut pages = Pages::new(PROGRESS);
            assert!(pages.push(entry(0, &segment[..split])));
            assert!(!pages.push(entry(0, &segment)), "it needs a fourth page");
            assert!(pages.push(entry(split, &segment[split..])));
            let mut replayed = Vec::new();
            for found in pages.seal().chunks(PAGE_BYTES).flat_map(|page| read(page).1) {
                assert_eq!(found, entry(replayed.len(), found.bytes));
                replayed.extend_from_slice(found.bytes);
            }
            assert_eq!(replayed, segment);
        }
    }

    #[test]
    fn a_torn_page_has_no_entries() {
        let mut pages = Pages::new(PROGRESS);
        assert!(pages.push(entry(0, &[1; 2000])));
        let mut page = pages.seal();
        assert_eq!((read(&page).0, read(&page).1.count()), (Some(PROGRESS), 1));
        page[512..1024].fill(0);
        assert_eq!((read(&page).0, read(&page).1.count()), (None, 0));
    }
}
