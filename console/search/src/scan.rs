//! Reads one window of one partition. Kafka reads only forwards, so a search for the newest messages takes windows from
//! the end, and reads each of them forwards.

use std::collections::VecDeque;
use std::ops::{Add, Range, Sub};

use ottla_records::{BatchView, Decompressor, Record};
use ottla_vocabulary::{Offset, Timestamp};

use crate::decode::Decoder;
use crate::filter::{Filter, Matcher, Verdict};
use crate::merge::Order;
use crate::schemas::Lookup;

/// The size of one fetch. Each worker holds it twice: as a response and as batches.
const FETCH_BYTES: Range<u64> = 32 << 10..2 << 20;
/// A decompressed batch. Producers bound batches to about 1 MiB, before or after compression.
const BATCH_BYTES_MAX: usize = 32 << 20;
/// The records that a forward scan keeps. An export keeps all of each.
const KEPT_BYTES_MAX: usize = 4 << 20;

/// The offsets that a worker reads next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Window {
    /// The partition.
    pub partition: i32,
    pub(crate) order: Order,
    pub(crate) offsets: Range<i64>,
    /// The window may grow down to here, to the beginning of its first batch, which would otherwise be fetched twice.
    pub(crate) floor: i64,
    pub(crate) hits_max: usize,
    /// The size of an offset in the previous window, or 0.
    pub(crate) offset_bytes: u64,
}

/// Counts of messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// The number of messages read within the search's time range.
    pub read: u64,
    /// The number of possible matches that could not be decoded or evaluated.
    pub unchecked: u64,
}

/// A message that matches.
#[derive(Debug)]
pub struct Match<'m> {
    /// Its partition.
    pub partition: i32,
    /// Its record.
    pub record: &'m Record<'m>,
    /// Its batch.
    pub batch: &'m BatchView<'m>,
    /// The decoder of its topic.
    pub decoder: &'m Decoder,
}

/// Returns what a search keeps of a match, or the schema that is needed for that.
pub type Keep<'k, T> = &'k dyn Fn(&Match<'_>) -> Result<T, Lookup>;

/// Why a scan has paused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pause {
    /// The same batches must be fed again, once this schema was looked up.
    Schema(Lookup),
    /// The search has ended.
    Cancelled,
}

/// The reading of one window.
#[derive(Debug)]
pub struct Scan<T> {
    pub(crate) window: Window,
    position: i64,
    /// Until `finish`, each hit has the tally from the window's start: up to it, and with it if the newest come first.
    pub(crate) hits: VecDeque<Hit<T>>,
    pub(crate) tally: Tally,
    /// The tally of the beginning that was cut off, because the window had too many hits.
    cut_off: Tally,
    kept_bytes: usize,
    weigh: fn(&T) -> usize,
    /// The bytes and the offsets of the batches that were fetched.
    pub(crate) fetched: (u64, u64),
    /// The time at the end of the window at which the search continues.
    pub(crate) reached: Option<Timestamp>,
    pub(crate) first_failure: Option<String>,
}

#[derive(Debug)]
pub(crate) struct Hit<T> {
    pub(crate) offset: i64,
    pub(crate) time: Timestamp,
    /// This message and those after it, up to the next hit.
    pub(crate) tally: Tally,
    pub(crate) kept: T,
}

impl<T> Scan<T> {
    /// Begins a window. `weigh` returns a hit's size in bytes, since a decoded hit can be far larger than its record.
    pub fn new(window: Window, weigh: fn(&T) -> usize) -> Scan<T> {
        let (position, hits, tally) = (window.offsets.start, VecDeque::new(), Tally::default());
        let (fetched, reached, first_failure) = Default::default();
        Scan { window, position, hits, tally, cut_off: tally, kept_bytes: 0, weigh, fetched, reached, first_failure }
    }

    /// Returns the offset and the size of the next fetch; `None` once the window is read.
    pub fn wanted(&self) -> Option<(Offset, usize)> {
        let left = u64::try_from(self.window.offsets.end - self.position).ok().filter(|left| 0 < *left)?;
        let bytes = left.saturating_mul(self.offset_bytes());
        Some((
            Offset(self.position),
            bytes.saturating_add(bytes / 16).clamp(FETCH_BYTES.start, FETCH_BYTES.end) as usize,
        ))
    }

    /// Reads fetched batches. `next` is the offset after them, and after any hidden batches that follow.
    ///
    /// # Errors
    /// When it must pause. It continues with the record at which it paused.
    pub fn feed(
        &mut self,
        (batches, next): (&[BatchView<'_>], Offset),
        (filter, decoder, decompressor): (&Filter, &Decoder, &mut Decompressor),
        keep: Keep<'_, T>,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<(), Pause> {
        if let Some(first) =
            batches.first().filter(|_| self.fetched == (0, 0) && self.position == self.window.offsets.start)
        {
            self.position = first.header().base_offset.0.clamp(self.window.floor, self.position);
            self.window.offsets.start = self.position;
        }
        let mut matcher = filter.matcher(decoder);
        for batch in batches {
            let header = batch.header();
            if self.window.offsets.end <= header.base_offset.0.max(self.position) {
                break;
            }
            if header.next_offset().0 <= self.position {
                continue;
            }
            // A header has no lowest timestamp, so only batches before the times can be skipped.
            if filter.times.start <= header.max_timestamp.0 {
                let mut reading = Reading { matcher: &mut matcher, batch, keep, is_cancelled };
                self.read_batch(&mut reading, decompressor)?;
            }
            self.fetched.0 += batch.bytes().len() as u64;
            self.fetched.1 += u64::from(header.last_offset_delta.unsigned_abs()) + 1;
            self.skip_to(header.next_offset());
        }
        self.skip_to(next);
        Ok(())
    }

    /// Continues at an offset, because the partition has no records before it.
    pub fn skip_to(&mut self, offset: Offset) {
        self.position = self.position.max(offset.0);
    }

    /// Puts the hits in the order of the search. Leaves in `tally` the messages before the first hit.
    pub(crate) fn finish(&mut self) {
        if self.window.order == Order::Newest {
            let mut earlier = self.cut_off;
            for hit in &mut self.hits {
                (hit.tally, earlier) = (hit.tally - earlier, hit.tally);
            }
            self.tally = self.tally - earlier;
            self.hits.make_contiguous().reverse();
        } else {
            for hit in self.hits.iter_mut().rev() {
                (hit.tally, self.tally) = (self.tally - hit.tally, hit.tally);
            }
        }
    }

    pub(crate) fn offset_bytes(&self) -> u64 {
        if self.fetched.1 == 0 { self.window.offset_bytes } else { self.fetched.0.div_ceil(self.fetched.1) }
    }

    fn read_batch(&mut self, reading: &mut Reading<'_, '_, T>, decompressor: &mut Decompressor) -> Result<(), Pause> {
        let header = reading.batch.header();
        let failure = match reading.batch.records(decompressor, BATCH_BYTES_MAX) {
            Err(error) => error,
            Ok(mut records) => loop {
                match records.next() {
                    None => return Ok(()),
                    Some(Err(error)) => break error,
                    Some(Ok(record)) if self.window.offsets.end <= record.offset.0 => return Ok(()),
                    Some(Ok(record)) if record.offset.0 < self.position => {}
                    Some(Ok(_)) if (reading.is_cancelled)() => return Err(Pause::Cancelled),
                    Some(Ok(record)) => self.read_record(reading, &record).map_err(Pause::Schema)?,
                }
            },
        };
        let unread = header.next_offset().0.min(self.window.offsets.end) - header.base_offset.0.max(self.position);
        let unread = unread.min(header.records_count.into()).max(0).cast_unsigned();
        self.tally = self.tally + Tally { read: unread, unchecked: unread };
        self.note_failure(header.base_offset, &format!("Its batch cannot be read: {failure}."));
        Ok(())
    }

    fn read_record(&mut self, reading: &mut Reading<'_, '_, T>, record: &Record<'_>) -> Result<(), Lookup> {
        let (partition, order) = (self.window.partition, self.window.order);
        let is_in_time = reading.matcher.filter.times.contains(&record.timestamp.0);
        let verdict = if is_in_time { reading.matcher.test(partition, record)? } else { Verdict::Miss };
        let is_full = self.window.hits_max <= self.hits.len();
        let before = self.tally;
        let after =
            before + Tally { read: is_in_time.into(), unchecked: matches!(verdict, Verdict::Unchecked(_)).into() };
        match verdict {
            Verdict::Miss => {}
            Verdict::Unchecked(reason) => self.note_failure(record.offset, &reason),
            Verdict::Match if order == Order::Oldest && (is_full || KEPT_BYTES_MAX < self.kept_bytes) => {
                self.window.offsets.end = record.offset.0;
                self.position = record.offset.0;
                return Ok(());
            }
            Verdict::Match => {
                let kept = (reading.keep)(&Match {
                    partition,
                    record,
                    batch: reading.batch,
                    decoder: reading.matcher.decoder,
                })?;
                if let Some(dropped) = self.hits.pop_front_if(|_| is_full) {
                    (self.window.offsets.start, self.cut_off) = (dropped.offset + 1, dropped.tally);
                    self.reached = Some(dropped.time);
                }
                let tally = if order == Order::Newest { after } else { before };
                self.kept_bytes += record.bytes.max((self.weigh)(&kept));
                self.hits.push_back(Hit { offset: record.offset.0, time: record.timestamp, tally, kept });
            }
        }
        if order == Order::Oldest || self.reached.is_none() {
            self.reached = Some(record.timestamp);
        }
        (self.tally, self.position) = (after, record.offset.0 + 1);
        Ok(())
    }

    fn note_failure(&mut self, offset: Offset, reason: &str) {
        let partition = self.window.partition;
        self.first_failure.get_or_insert_with(|| format!("Partition {partition}, offset {}: {reason}", offset.0));
    }
}

/// All that is needed to read the records of one batch.
struct Reading<'r, 'f, T> {
    matcher: &'r mut Matcher<'f>,
    batch: &'r BatchView<'r>,
    keep: Keep<'r, T>,
    is_cancelled: &'r dyn Fn() -> bool,
}

impl Add for Tally {
    type Output = Tally;

    fn add(self, other: Tally) -> Tally {
        Tally { read: self.read.saturating_add(other.read), unchecked: self.unchecked.saturating_add(other.unchecked) }
    }
}

impl Sub for Tally {
    type Output = Tally;

    fn sub(self, other: Tally) -> Tally {
        Tally { read: self.read - other.read, unchecked: self.unchecked - other.unchecked }
    }
}
