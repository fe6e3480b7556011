//! The entries that are held in memory, within bounds on their age and size. It does no I/O.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::RETENTION_MS;
use super::entry::{Entry, Undo};

/// The most that one entry may take as JSON. It holds the old offsets of 10,000 partitions, and fits Kafka's default
/// limit on a batch.
pub(super) const ENTRY_BYTES_MAX: usize = 768 << 10;

/// How far the clock of another console may be ahead. A forged entry from the far future would never expire.
const CLOCK_SKEW_MS: i64 = 3_600_000;

/// Entries in two rooms. Those that can be put back have their own, so that sending messages cannot push them out.
#[derive(Debug)]
pub(super) struct Shelf {
    rooms: [Room; 2],
    bytes_max: usize,
    /// The time of the newest entry that was dropped for lack of room.
    pub(super) dropped_until: Option<i64>,
}

/// Entries in the order of their time.
#[derive(Debug, Default)]
struct Room {
    entries: BTreeMap<(i64, String), Held>,
    bytes: usize,
}

#[derive(Debug)]
struct Held {
    entry: Arc<Entry>,
    bytes: usize,
    is_saved: bool,
}

impl Shelf {
    /// Returns an empty shelf whose rooms each hold `bytes_max` of JSON.
    pub(super) fn new(bytes_max: usize) -> Shelf {
        Shelf { rooms: Default::default(), bytes_max, dropped_until: None }
    }

    /// Adds an entry, and drops the oldest ones as needed. An entry that is known is never replaced.
    pub(super) fn put(&mut self, entry: Arc<Entry>, bytes: usize, is_saved: bool, now: i64) {
        if now + CLOCK_SKEW_MS < entry.at {
            return;
        }
        let room = self.room(&entry);
        room.entries.entry((entry.at, entry.id.clone())).or_insert_with(|| {
            room.bytes += bytes;
            Held { entry, bytes, is_saved }
        });
        self.expire(now);
    }

    /// Adds the entry that a record holds. Ignores anything else, such as an entry of a later version.
    pub(super) fn replay(&mut self, value: &[u8], now: i64) {
        if let Some(entry) = (value.len() <= ENTRY_BYTES_MAX).then(|| serde_json::from_slice(value).ok()).flatten() {
            self.put(Arc::new(entry), value.len(), true, now);
        }
    }

    /// Drops the entries that are too old, and the oldest ones while there are too many.
    pub(super) fn expire(&mut self, now: i64) {
        for room in &mut self.rooms {
            while let Some(oldest) = room.entries.first_entry() {
                let at = oldest.key().0;
                if now - RETENTION_MS <= at {
                    if room.bytes <= self.bytes_max {
                        break;
                    }
                    self.dropped_until = self.dropped_until.max(Some(at));
                }
                room.bytes -= oldest.remove().bytes;
            }
        }
    }

    /// Returns the entries, each with whether the topic has it.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&Arc<Entry>, bool)> {
        self.rooms.iter().flat_map(|room| room.entries.values()).map(|held| (&held.entry, held.is_saved))
    }

    /// Notes that the topic has an entry.
    pub(super) fn mark_saved(&mut self, entry: &Entry) {
        if let Some(held) = self.room(entry).entries.get_mut(&(entry.at, entry.id.clone())) {
            held.is_saved = true;
        }
    }

    fn room(&mut self, entry: &Entry) -> &mut Room {
        let has_old_values = !matches!(entry.change.undo, Undo::Nothing | Undo::Impossible { .. });
        &mut self.rooms[usize::from(has_old_values)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::journal::{Change, Subject};

    const NOW: i64 = 2 * RETENTION_MS;

    fn record(id: &str, at: i64) -> Vec<u8> {
        let change = Change::new(Subject::Cluster, "Changed something.");
        serde_json::to_vec(&Entry { id: id.to_owned(), at, who: None, puts_back: None, change }).unwrap()
    }

    fn ids(shelf: &Shelf) -> String {
        shelf.iter().map(|(entry, _)| entry.id.as_str()).collect()
    }

    #[test]
    fn the_oldest_entries_make_room_and_a_repeated_record_takes_none() {
        let mut shelf = Shelf::new(2 * record("a", NOW).len());
        for (id, at) in [("b", NOW - 2), ("a", NOW - 3), ("a", NOW - 3)] {
            shelf.replay(&record(id, at), NOW);
        }
        assert_eq!((ids(&shelf).as_str(), shelf.dropped_until), ("ab", None));
        shelf.replay(&record("c", NOW - 1), NOW);
        assert_eq!((ids(&shelf).as_str(), shelf.dropped_until), ("bc", Some(NOW - 3)));
    }

    #[test]
    fn other_entries_do_not_push_out_one_that_can_be_put_back() {
        let mut shelf = Shelf::new(record("a", NOW).len());
        let change = Change::new(Subject::Cluster, "Moved.").with_undo(Undo::Offsets { topics: BTreeMap::new() });
        let entry = Entry { id: "z".to_owned(), at: NOW - 9, who: None, puts_back: None, change };
        shelf.put(Arc::new(entry), shelf.bytes_max, true, NOW);
        for (id, at) in [("a", NOW - 2), ("b", NOW - 1)] {
            shelf.replay(&record(id, at), NOW);
        }
        assert_eq!(ids(&shelf), "bz");
    }

    #[test]
    fn entries_last_thirty_days_and_forged_times_do_not_prolong_that() {
        let mut shelf = Shelf::new(1 << 20);
        for value in [record("a", NOW), record("b", i64::MAX), record("c", i64::MIN), b"{".to_vec()] {
            shelf.replay(&value, NOW);
        }
        shelf.expire(NOW + RETENTION_MS);
        assert_eq!(ids(&shelf), "a");
        shelf.expire(NOW + RETENTION_MS + 1);
        assert_eq!((ids(&shelf).as_str(), shelf.rooms[0].bytes, shelf.dropped_until), ("", 0, None));
    }
}
