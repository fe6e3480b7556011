//! The entries that are held in memory, within bounds on their age and size. It does no I/O.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use super::RETENTION_MS;
use super::entry::{Entry, Undo};

/// The most that one entry may take as JSON. It holds the old offsets of 10,000 partitions, and fits Kafka's default
/// limit on a batch.
pub(super) const ENTRY_BYTES_MAX: usize = 768 << 10;

/// How far the clock of another console may be ahead. A forged entry from the far future would never expire.
const CLOCK_SKEW_MS: i64 = 3_600_000;

/// The size of a record in the topic beyond its value, if it has a batch of its own.
const RECORD_OVERHEAD_BYTES: u64 = 128;

/// Entries in two rooms. Those that can be put back have their own, so that sending messages cannot push them out. In a
/// full room, the actor with the most gives way, so that nobody can push out the entries of another.
#[derive(Debug)]
pub(super) struct Shelf {
    rooms: [Room; 2],
    bytes_max: usize,
    /// The size of all records that were replayed.
    replayed_bytes: u64,
    /// The time of the newest entry that was dropped for lack of room.
    pub(super) dropped_until: Option<i64>,
}

/// The entries of each actor. No pile is empty.
type Room = BTreeMap<Option<String>, Pile>;

/// Entries in the order of their time.
#[derive(Debug, Default)]
struct Pile {
    entries: BTreeMap<(i64, String), Held>,
    bytes: usize,
}

#[derive(Debug)]
struct Held {
    entry: Arc<Entry>,
    bytes: usize,
    is_saved: bool,
    /// The value of [`Shelf::replayed_bytes`] at its latest record.
    replayed_at: Option<u64>,
}

impl Shelf {
    /// Returns an empty shelf whose rooms each hold `bytes_max` of JSON.
    pub(super) fn new(bytes_max: usize) -> Shelf {
        Shelf { rooms: Default::default(), bytes_max, replayed_bytes: 0, dropped_until: None }
    }

    /// Adds an entry, and drops old ones as needed. An entry that is known is never replaced.
    pub(super) fn put(&mut self, entry: Arc<Entry>, bytes: usize, is_saved: bool, now: i64) {
        if now + CLOCK_SKEW_MS < entry.at {
            return;
        }
        let pile = self.room(&entry).entry(entry.who.clone()).or_default();
        pile.entries.entry((entry.at, entry.id.clone())).or_insert_with(|| {
            pile.bytes += bytes;
            Held { entry, bytes, is_saved, replayed_at: None }
        });
        self.expire(now);
    }

    /// Adds the entry that a record holds. Ignores anything else, such as an entry of a later version.
    pub(super) fn replay(&mut self, value: &[u8], now: i64) {
        let replayed_at = self.replayed_bytes;
        self.replayed_bytes += value.len() as u64 + RECORD_OVERHEAD_BYTES;
        if let Some(entry) = (value.len() <= ENTRY_BYTES_MAX).then(|| serde_json::from_slice(value).ok()).flatten() {
            let entry: Arc<Entry> = Arc::new(entry);
            self.put(Arc::clone(&entry), value.len(), true, now);
            if let Some(held) = self.held(&entry) {
                held.replayed_at = Some(replayed_at);
            }
        }
    }

    /// Drops the entries that are too old, and the oldest ones of the largest piles while there are too many.
    pub(super) fn expire(&mut self, now: i64) {
        for room in &mut self.rooms {
            for pile in room.values_mut() {
                while pile.oldest().is_some_and(|at| at < now - RETENTION_MS) {
                    pile.drop_oldest();
                }
            }
            while self.bytes_max < room.values().map(|pile| pile.bytes).sum::<usize>() {
                // An actor's newest entry does not count, or a large one would be dropped at once.
                let older_bytes =
                    |pile: &Pile| pile.bytes - pile.entries.values().next_back().map_or(0, |held| held.bytes);
                let filled = room.values_mut().filter(|pile| !pile.entries.is_empty());
                let largest = filled.max_by_key(|pile| (older_bytes(pile), Reverse(pile.oldest())));
                self.dropped_until = self.dropped_until.max(largest.and_then(Pile::drop_oldest));
            }
            room.retain(|_, pile| !pile.entries.is_empty());
        }
    }

    /// Returns the entries, each with whether the topic has it.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&Arc<Entry>, bool)> {
        self.all().map(|held| (&held.entry, held.is_saved))
    }

    /// Returns the entries after whose latest record more than `bytes` have been replayed.
    pub(super) fn buried(&self, bytes: u64) -> Vec<Arc<Entry>> {
        let buried = self.all().filter(|held| held.replayed_at.is_some_and(|at| at + bytes < self.replayed_bytes));
        buried.map(|held| Arc::clone(&held.entry)).collect()
    }

    /// Notes that the topic has an entry.
    pub(super) fn mark_saved(&mut self, entry: &Entry) {
        if let Some(held) = self.held(entry) {
            held.is_saved = true;
        }
    }

    fn all(&self) -> impl Iterator<Item = &Held> {
        self.rooms.iter().flat_map(Room::values).flat_map(|pile| pile.entries.values())
    }

    fn held(&mut self, entry: &Entry) -> Option<&mut Held> {
        self.room(entry).get_mut(&entry.who)?.entries.get_mut(&(entry.at, entry.id.clone()))
    }

    fn room(&mut self, entry: &Entry) -> &mut Room {
        let has_old_values = !matches!(entry.change.undo, Undo::Nothing | Undo::Impossible { .. });
        &mut self.rooms[usize::from(has_old_values)]
    }
}

impl Pile {
    fn oldest(&self) -> Option<i64> {
        self.entries.keys().next().map(|(at, _)| *at)
    }

    /// Returns the time of the entry that it has dropped.
    fn drop_oldest(&mut self) -> Option<i64> {
        let ((at, _), held) = self.entries.pop_first()?;
        self.bytes -= held.bytes;
        Some(at)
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
        let without_ids = serde_json::from_str(r#"{"kind": "offsets", "topics": {}}"#).unwrap();
        let change = Change::new(Subject::Cluster, "Moved.").with_undo(without_ids);
        let entry = Entry { id: "z".to_owned(), at: NOW - 9, who: None, puts_back: None, change };
        shelf.put(Arc::new(entry), shelf.bytes_max, true, NOW);
        for (id, at) in [("a", NOW - 2), ("b", NOW - 1)] {
            shelf.replay(&record(id, at), NOW);
        }
        assert_eq!(ids(&shelf), "bz");
    }

    #[test]
    fn an_actor_pushes_out_only_its_own_entries_and_a_large_new_one_stays() {
        let mut shelf = Shelf::new(10);
        let mut put = |id: &str, who: &str, at: i64, bytes: usize| {
            let change = Change::new(Subject::Cluster, "Changed something.");
            let entry = Entry { id: id.to_owned(), at: NOW + at, who: Some(who.to_owned()), puts_back: None, change };
            shelf.put(Arc::new(entry), bytes, true, NOW);
            ids(&shelf)
        };
        put("a", "alice", 0, 1);
        put("b", "alice", 1, 1);
        let last = (2..100).map(|at| put("m", "mallory", at, 2)).collect::<Vec<_>>().pop();
        assert_eq!(last.unwrap(), "abmmmm");
        assert_eq!(put("c", "carol", 100, 6), "abcm");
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
        assert_eq!((ids(&shelf).as_str(), shelf.rooms[0].len(), shelf.dropped_until), ("", 0, None));
    }
}
