//! The produces that a stand-in keeps, from their arrival until their receipt.
//!
//! Each leader has a stream, which numbers them when they can be delivered. Uploads end in any order, but a produce
//! waits for all that arrived before it, or for those of its connection if it is urgent.
//! A stream that fails takes all its produces with it, so none of them overtakes a lost one.

use std::collections::{BTreeMap, BTreeSet};

use futures_channel::oneshot;
use ottla_parcels::Pointer;
use ottla_vocabulary::{NodeId, PartitionIndex, TopicId};
use ottla_waiting::Account;

use crate::produce::{Batch, Outcome, Produce};

/// From this many queued bytes on, the connections that have the most wait for their responses before they add more. With a
/// store like S3, that is at about 200 MiB/s.
const PAUSE_BYTES: usize = 64 << 20;

/// From this many on, their batches are refused with an error that clients retry. At twice as many, all are.
const REFUSAL_BYTES: usize = 128 << 20;

/// Whether a connection may add to the outbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Room {
    Plenty,
    /// For one more request.
    Little,
    None,
}

#[derive(Debug, Default)]
pub(crate) struct Outbox {
    streams: BTreeMap<NodeId, Stream>,
    last_serial: i64,
    /// The batches that wait for the end of the window. `None` while no task packs.
    collected: Option<Vec<(Ticket, Batch)>>,
    /// The number of queued batches of each connection and partition.
    counts: BTreeMap<(u32, TopicId, PartitionIndex), usize>,
    /// The memory of each connection, and of all.
    connections: BTreeMap<u32, usize>,
    bytes: usize,
}

#[derive(Debug, Default)]
struct Stream {
    serial: i64,
    /// By their place in the order of arrival.
    entries: BTreeMap<i64, Entry>,
    next_arrival: i64,
    /// The arrival and the connection of each entry without a number, in order.
    waiting: Vec<(i64, u32)>,
    /// The arrivals of the others, by number.
    numbered: BTreeMap<i64, i64>,
    next_number: i64,
    /// The leader has taken the produces before this number.
    delivered: i64,
}

#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) produce: Produce,
    /// One for each batch.
    pub(crate) replies: Vec<oneshot::Sender<Outcome>>,
    /// Set if the client has a request quota.
    pub(crate) account: Option<Account>,
    /// It does not wait for an upload.
    pub(crate) is_ready: bool,
}

/// Finds a batch again after its upload.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ticket {
    pub(crate) leader: NodeId,
    serial: i64,
    arrival: i64,
    place: usize,
}

/// The tasks to start for a new produce.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Starts {
    /// The task of a stream with this serial number. Only that task ends the stream.
    pub(crate) stream: Option<i64>,
    pub(crate) packing: bool,
}

impl Outbox {
    /// Spares the connections below the average, so that a stalled partition slows only its own producers.
    pub(crate) fn room(&self, connection: u32, budget_bytes: usize) -> Room {
        let is_heavy = self.connections.get(&connection).is_some_and(|own| self.bytes <= own * self.connections.len());
        let limits = [
            PAUSE_BYTES.min(budget_bytes / 2),
            REFUSAL_BYTES.min(budget_bytes / 4 * 3),
            (2 * REFUSAL_BYTES).min(budget_bytes),
        ];
        match limits.iter().skip(usize::from(!is_heavy)).filter(|limit| **limit <= self.bytes).count() {
            0 => Room::Plenty,
            1 => Room::Little,
            _ => Room::None,
        }
    }

    /// Returns the serial number and the end of each stream.
    pub(crate) fn ends(&self) -> BTreeMap<i64, i64> {
        self.streams.values().map(|stream| (stream.serial, stream.next_arrival)).collect()
    }

    /// Returns whether a produce from before these [`Outbox::ends`] is still queued.
    pub(crate) fn has_produce_before(&self, ends: &BTreeMap<i64, i64>) -> bool {
        self.streams
            .values()
            .any(|one| ends.get(&one.serial).is_some_and(|end| one.entries.range(..end).next().is_some()))
    }

    pub(crate) fn has_undelivered(&self) -> bool {
        self.streams.values().any(|stream| stream.delivered < stream.next_arrival)
    }

    /// Returns whether a connection has a queued batch for a partition.
    pub(crate) fn has_batch(&self, connection: u32, topic: TopicId, index: PartitionIndex) -> bool {
        self.counts.contains_key(&(connection, topic, index))
    }

    pub(crate) fn push(&mut self, leader: NodeId, entry: Entry) -> Starts {
        let mut starts = Starts { stream: None, packing: !entry.is_ready && self.collected.is_none() };
        let stream = self.streams.entry(leader).or_insert_with(|| {
            self.last_serial += 1;
            starts.stream = Some(self.last_serial);
            Stream { serial: self.last_serial, ..Stream::default() }
        });
        for (place, batch) in entry.produce.batches.iter().enumerate() {
            *self.counts.entry((entry.produce.fields.connection, batch.topic, batch.index)).or_default() += 1;
            if !entry.is_ready {
                let ticket = Ticket { leader, serial: stream.serial, arrival: stream.next_arrival, place };
                self.collected.get_or_insert_default().push((ticket, batch.clone()));
            }
        }
        *self.connections.entry(entry.produce.fields.connection).or_default() += size(&entry.produce);
        self.bytes += size(&entry.produce);
        stream.push(entry);
        starts
    }

    /// Ends a window. Returns `None` if it was empty, and the task that packs must end.
    pub(crate) fn take_collected(&mut self) -> Option<Vec<(Ticket, Batch)>> {
        self.collected.take_if(|batches| batches.is_empty());
        self.collected.as_mut().map(std::mem::take)
    }

    /// Handles the end of the uploads of a window. A batch without a pointer travels as bytes.
    pub(crate) fn on_shipped(&mut self, shipped: impl IntoIterator<Item = (Ticket, Option<Pointer>)>) {
        for (ticket, pointer) in shipped {
            let stream = self.streams.get_mut(&ticket.leader).filter(|stream| stream.serial == ticket.serial);
            if let Some(entry) = stream.and_then(|stream| stream.entries.get_mut(&ticket.arrival)) {
                entry.produce.batches[ticket.place].relayed.pointer = pointer;
                entry.is_ready = true;
            }
        }
        self.streams.values_mut().for_each(Stream::number_ready);
    }

    /// Returns the next produces for a leader with the number of the first, if there are any.
    pub(crate) fn next_delivery(&self, leader: NodeId, bytes_max: usize) -> Option<(i64, Vec<Produce>)> {
        let (stream, mut bytes) = (self.streams.get(&leader)?, 0);
        let entries =
            stream.numbered.range(stream.delivered..).map(|(number, arrival)| (number, &stream.entries[arrival]));
        let entries = entries.take_while(|(number, entry)| {
            bytes += size(&entry.produce);
            **number == stream.delivered || bytes <= bytes_max
        });
        let produces = Vec::from_iter(entries.map(|(_, entry)| entry.produce.clone()));
        (!produces.is_empty()).then_some((stream.delivered, produces))
    }

    /// Notes that a leader has taken the produces before a number.
    pub(crate) fn on_delivered(&mut self, leader: NodeId, end: i64) {
        self.streams.entry(leader).and_modify(|stream| stream.delivered = end);
    }

    /// Returns the end of the delivered numbers, if a leader owes a receipt.
    pub(crate) fn owed(&self, leader: NodeId) -> Option<i64> {
        let stream = self.streams.get(&leader)?;
        stream.numbered.range(..stream.delivered).next().map(|_| stream.delivered)
    }

    /// Removes the produce that a receipt names.
    pub(crate) fn remove(&mut self, leader: NodeId, number: i64) -> Option<Entry> {
        let stream = self.streams.get_mut(&leader)?;
        let entry = stream.entries.remove(&stream.numbered.remove(&number)?)?;
        self.release(&entry.produce);
        Some(entry)
    }

    /// Ends a stream if it is empty. Returns whether it has ended.
    pub(crate) fn end_if_idle(&mut self, leader: NodeId) -> bool {
        self.streams.extract_if(leader..=leader, |_, stream| stream.entries.is_empty()).next().is_some()
    }

    /// Removes all produces of a stream that has failed.
    pub(crate) fn drain(&mut self, leader: NodeId) -> Vec<Entry> {
        let entries = self.streams.get_mut(&leader).map(|stream| {
            stream.waiting.clear();
            stream.numbered.clear();
            std::mem::take(&mut stream.entries)
        });
        entries.unwrap_or_default().into_values().inspect(|entry| self.release(&entry.produce)).collect()
    }

    fn release(&mut self, produce: &Produce) {
        self.bytes -= size(produce);
        subtract(&mut self.connections, produce.fields.connection, size(produce));
        for batch in &produce.batches {
            subtract(&mut self.counts, (produce.fields.connection, batch.topic, batch.index), 1);
        }
    }
}

impl Stream {
    fn push(&mut self, entry: Entry) {
        let connection = entry.produce.fields.connection;
        if entry.is_ready && self.waiting.iter().all(|(_, other)| entry.produce.is_urgent && *other != connection) {
            self.number(self.next_arrival);
        } else {
            self.waiting.push((self.next_arrival, connection));
        }
        self.entries.insert(self.next_arrival, entry);
        self.next_arrival += 1;
    }

    fn number_ready(&mut self) {
        let mut blocked = BTreeSet::new();
        for (arrival, connection) in std::mem::take(&mut self.waiting) {
            let entry = &self.entries[&arrival];
            if entry.is_ready && (blocked.is_empty() || (entry.produce.is_urgent && !blocked.contains(&connection))) {
                self.number(arrival);
            } else {
                blocked.insert(connection);
                self.waiting.push((arrival, connection));
            }
        }
    }

    fn number(&mut self, arrival: i64) {
        self.numbered.insert(self.next_number, arrival);
        self.next_number += 1;
    }
}

fn size(produce: &Produce) -> usize {
    produce.batches.iter().map(|batch| produce.fields.size_of(batch.bytes.len())).sum()
}

/// Lowers a sum, and removes it at zero.
fn subtract<K: Ord>(sums: &mut BTreeMap<K, usize>, key: K, amount: usize) {
    if let Some(sum) = sums.remove(&key).filter(|sum| amount < *sum) {
        sums.insert(key, sum - amount);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::produce::tests::{produce, text};

    const LEADER: NodeId = NodeId(1);

    /// Queues a produce in a window of its own, and returns the result of a failed upload.
    fn window(outbox: &mut Outbox, text: &'static str) -> Vec<(Ticket, Option<Pointer>)> {
        outbox.push(LEADER, Entry { produce: produce(7, text), replies: Vec::new(), account: None, is_ready: false });
        outbox.take_collected().unwrap().into_iter().map(|(ticket, _)| (ticket, None)).collect()
    }

    fn next(outbox: &Outbox) -> Option<(i64, String)> {
        outbox.next_delivery(LEADER, 1 << 20).map(|(first, produces)| (first, produces.iter().map(text).collect()))
    }

    #[test]
    fn produces_are_delivered_in_their_order_whenever_their_uploads_end() {
        let mut outbox = Outbox::default();
        let [a, b, c] = ["a", "b", "c"].map(|text| window(&mut outbox, text));
        outbox.on_shipped(b);
        assert_eq!(next(&outbox), None);
        outbox.on_shipped(a);
        assert_eq!((next(&outbox), outbox.owed(LEADER)), (Some((0, "ab".into())), None));
        outbox.on_delivered(LEADER, 2);
        outbox.on_shipped(c);
        assert_eq!((next(&outbox), outbox.owed(LEADER)), (Some((2, "c".into())), Some(2)));
        for number in [1, 0, 2] {
            assert!(outbox.has_batch(7, TopicId::default(), PartitionIndex(0)) && !outbox.end_if_idle(LEADER));
            outbox.remove(LEADER, number).unwrap();
        }
        assert!(
            outbox.counts.is_empty()
                && outbox.connections.is_empty()
                && outbox.bytes == 0
                && outbox.end_if_idle(LEADER)
        );
    }

    #[test]
    fn an_urgent_produce_overtakes_only_those_of_other_connections() {
        let mut outbox = Outbox::default();
        let first = window(&mut outbox, "a");
        for (connection, text, is_urgent) in [(9, "b", false), (7, "c", true), (8, "d", true), (9, "e", true)] {
            let produce = Produce { is_urgent, ..produce(connection, text) };
            outbox.push(LEADER, Entry { produce, replies: Vec::new(), account: None, is_ready: is_urgent });
        }
        assert_eq!(next(&outbox), Some((0, "d".into())));
        outbox.on_shipped(first);
        assert_eq!(next(&outbox), Some((0, "dac".into())));
        assert_eq!(text(&outbox.remove(LEADER, 0).unwrap().produce), "d");
    }

    #[test]
    fn the_connections_that_hold_the_most_are_held_back_first() {
        let room = |mebibytes: usize, budget_bytes| {
            let connections = BTreeMap::from([(0, (mebibytes - 1) << 20), (1, 1 << 20)]);
            let outbox = Outbox { connections, bytes: mebibytes << 20, ..Outbox::default() };
            [0, 1].map(|connection| outbox.room(connection, budget_bytes))
        };
        use Room::{Little, None, Plenty};
        let expected = [[Plenty, Plenty], [Little, Plenty], [None, Little], [None, None]];
        assert_eq!([63, 64, 128, 256].map(|queued| room(queued, usize::MAX)), expected);
        assert_eq!([7, 8, 12, 16].map(|queued| room(queued, 16 << 20)), expected);
    }

    #[test]
    fn an_upload_of_a_failed_stream_does_not_release_a_produce_of_the_next() {
        let mut outbox = Outbox::default();
        let lost = window(&mut outbox, "a");
        assert_eq!((outbox.drain(LEADER).len(), outbox.end_if_idle(LEADER)), (1, true));
        let later = window(&mut outbox, "b");
        outbox.on_shipped(lost);
        assert_eq!(next(&outbox), None);
        outbox.on_shipped(later);
        assert_eq!(next(&outbox), Some((0, "b".into())));
    }
}
