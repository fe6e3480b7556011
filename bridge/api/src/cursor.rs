//! A consumer's place in its partitions. It guarantees that each record is either confirmed or still ahead of the consumer.
//!
//! ```text
//!   confirmed                 sent                      fetched
//!   ────────┤ offered to the ├────── in the backlog ──────┤ at the broker
//!             HTTP client
//! ```
//!
//! Only confirmed positions are committed. If an offer does not reach the client, the consumer is rewound to them. The Kafka
//! client knows the fetched positions, so they are an argument.

use std::collections::VecDeque;

use ottla_records::owned::{Header, Record};

use crate::failure::Failure;
use crate::format::{Format, place};
use crate::{Offsets, PartitionName};

/// The bytes of records at which nothing more is fetched or added to a response. One larger record is still delivered.
const BYTES_MAX: usize = 4 * 1024 * 1024;

/// The records that were fetched and are not confirmed yet.
#[derive(Debug, Default)]
pub struct Cursor {
    backlog: VecDeque<Record>,
    backlog_bytes: usize,
    backlog_headers: usize,
    /// The first offset of each partition that was offered and is not confirmed.
    unconfirmed: Offsets,
    /// The first offset of each partition that was offered since the last call of [`Cursor::confirm_older`].
    recent: Offsets,
    /// The first offsets of each earlier interval that is not confirmed, oldest first.
    earlier: VecDeque<Offsets>,
}

/// What one response or event may hold.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The number of records.
    pub records_max: usize,
    /// The size of the JSON array.
    pub bytes_max: usize,
}

/// Records for a response or an event.
#[derive(Debug, Default)]
pub struct Offer {
    /// The JSON array, in one line.
    pub body: Vec<u8>,
    /// For each run of records of one topic: its name, the number of records, and their size in Kafka.
    pub topics: Vec<(String, usize, usize)>,
}

impl Cursor {
    /// Adds fetched records.
    pub fn receive(&mut self, records: impl IntoIterator<Item = Record>) {
        for record in records {
            self.backlog_bytes += record.payload_bytes();
            self.backlog_headers += record.headers.len();
            self.backlog.push_back(record);
        }
    }

    /// Returns the memory that the backlog takes.
    pub fn memory_bytes(&self) -> usize {
        self.backlog_bytes + self.backlog.len() * size_of::<Record>() + self.backlog_headers * size_of::<Header>()
    }

    /// Frees the backlog, and leaves the offers as they are. Returns where the Kafka client must seek.
    pub fn drop_backlog(&mut self, fetched: Offsets) -> Offsets {
        let sent = self.sent(fetched);
        (self.backlog, self.backlog_bytes, self.backlog_headers) = (VecDeque::new(), 0, 0);
        sent
    }

    /// Returns whether there are records to offer.
    pub fn has_records(&self) -> bool {
        !self.backlog.is_empty()
    }

    /// Returns whether the backlog would fill a response.
    pub fn is_full(&self, limits: Limits) -> bool {
        let has_enough =
            limits.records_max <= self.backlog.len() || limits.bytes_max.min(BYTES_MAX) <= self.backlog_bytes;
        self.has_records() && has_enough
    }

    /// Takes the next records, up to the first that does not fit or cannot be written in the format.
    ///
    /// # Errors
    /// If that is the very next record. It stays in place.
    pub fn offer(&mut self, format: Format, limits: Limits) -> Result<Offer, Failure> {
        let (mut offer, mut count) = (Offer { body: b"[".to_vec(), topics: Vec::new() }, 0);
        while let Some(record) = self.backlog.front().filter(|_| count < limits.records_max) {
            let before = offer.body.len();
            offer.body.extend((0 < count).then_some(b','));
            let written = format.write(record, &mut offer.body).and_then(|()| match offer.body.len() + 1 {
                bytes if bytes <= limits.bytes_max && (count == 0 || bytes <= BYTES_MAX) => Ok(()),
                bytes => Err(too_large(record, bytes, limits.bytes_max)),
            });
            match written {
                Ok(()) => self.take_first(&mut offer),
                Err(failure) if count == 0 => return Err(failure),
                Err(_) => {
                    offer.body.truncate(before);
                    break;
                }
            }
            count += 1;
        }
        if self.backlog.is_empty() {
            self.backlog.shrink_to_fit();
        }
        offer.body.push(b']');
        Ok(offer)
    }

    fn take_first(&mut self, offer: &mut Offer) {
        let record = self.backlog.pop_front().expect("the record was written");
        let (name, bytes) = ((record.topic.to_string(), record.partition), record.payload_bytes());
        self.backlog_bytes -= bytes;
        self.backlog_headers -= record.headers.len();
        match offer.topics.last_mut().filter(|(topic, ..)| *topic == name.0) {
            Some((_, count, sum)) => (*count, *sum) = (*count + 1, *sum + bytes),
            None => offer.topics.push((name.0.clone(), 1, bytes)),
        }
        lower(&mut self.unconfirmed, &name, &record);
        lower(&mut self.recent, &name, &record);
    }

    /// Confirms all offers.
    pub fn confirm(&mut self) {
        self.unconfirmed.clear();
        self.recent.clear();
        self.earlier.clear();
    }

    /// Ends an interval of a stream, and confirms the offers that were made before the last `intervals` ones.
    pub fn confirm_older(&mut self, intervals: usize) {
        self.earlier.push_back(std::mem::take(&mut self.recent));
        self.earlier.drain(..self.earlier.len().saturating_sub(intervals));
        self.unconfirmed.clear();
        for (name, offset) in self.earlier.iter().flatten() {
            let first = self.unconfirmed.entry(name.clone()).or_insert(*offset);
            *first = (*first).min(*offset);
        }
    }

    /// Confirms the offered records before these offsets.
    pub fn confirm_before(&mut self, offsets: &Offsets, fetched: Offsets) {
        let sent = self.sent(fetched);
        for (name, first) in self.offers().flatten() {
            if let (Some(offset), Some(sent)) = (offsets.get(name), sent.get(name)) {
                *first = (*first).max(*offset.min(sent));
            }
        }
    }

    /// Returns the positions after all offers.
    pub fn sent(&self, mut fetched: Offsets) -> Offsets {
        let mut name = PartitionName::default();
        for record in &self.backlog {
            name.0.replace_range(.., &record.topic);
            name.1 = record.partition;
            lower(&mut fetched, &name, record);
        }
        fetched
    }

    /// Returns the positions after all confirmed offers.
    pub fn confirmed(&self, fetched: Offsets) -> Offsets {
        let mut positions = self.sent(fetched);
        for (name, position) in &mut positions {
            *position = self.unconfirmed.get(name).map_or(*position, |first| *first.min(position));
        }
        positions
    }

    /// Moves to these offsets, and other partitions back to their unconfirmed offers. Returns where the Kafka client must seek.
    pub fn resume(&mut self, offsets: &Offsets, fetched: Offsets) -> Offsets {
        let mut wanted = self.confirmed(fetched.clone());
        wanted.extend(offsets.clone());
        self.confirm();
        self.seek(wanted, fetched)
    }

    /// Moves to these offsets. Returns where the Kafka client must seek, which is nowhere if the consumer is already there.
    pub fn seek(&mut self, mut offsets: Offsets, fetched: Offsets) -> Offsets {
        let sent = self.sent(fetched);
        self.offers().for_each(|firsts| firsts.retain(|name, _| !offsets.contains_key(name)));
        offsets.retain(|name, offset| sent.get(name) != Some(&*offset));
        if !offsets.is_empty() {
            self.backlog.retain(|record| !offsets.contains_key(&(record.topic.to_string(), record.partition)));
            self.backlog_bytes = self.backlog.iter().map(Record::payload_bytes).sum();
            self.backlog_headers = self.backlog.iter().map(|record| record.headers.len()).sum();
        }
        offsets
    }

    /// Returns the first offsets of all unconfirmed offers, and those of each interval.
    fn offers(&mut self) -> impl Iterator<Item = &mut Offsets> {
        [&mut self.unconfirmed, &mut self.recent].into_iter().chain(&mut self.earlier)
    }
}

/// Lowers a partition's entry to a record's offset. Offsets rise, except after a log was truncated.
fn lower(offsets: &mut Offsets, name: &PartitionName, record: &Record) {
    match offsets.get_mut(name) {
        Some(offset) => *offset = record.offset.min(*offset),
        None => drop(offsets.insert(name.clone(), record.offset)),
    }
}

fn too_large(record: &Record, bytes: usize, bytes_max: usize) -> Failure {
    let rule = format!("must be at least {bytes} for the record at {}", place(record));
    Failure::new(422, format!("max_bytes: {rule}; got {bytes_max}; raise it, or seek past the record"))
}

#[cfg(test)]
mod tests;
