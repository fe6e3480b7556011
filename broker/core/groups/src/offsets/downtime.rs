//! Keeps the time for which the cluster was stopped from counting towards `offsets.retention.minutes`.
//!
//! No consumer could renew its offsets meanwhile. So a coordinator that starts after such a time stores the aging offsets
//! again, with times that are later by that much. Later coordinators then need not know about it, nor does Apache Kafka.

use std::ops::Range;

use ottla_vocabulary::{Duration, GroupId, Now, Timestamp};

use super::pending::Place;
use crate::record::Record;
use crate::request::Committed;
use crate::shard::{Purpose, Shard};
use crate::timers::Timer;

/// Downtime of less than this part of the retention counts, so that an ordinary restart writes nothing.
const NEGLIGIBLE_PART: u128 = 100;
/// The interval between attempts. An append fails until enough replicas are back.
const RETRY: Duration = Duration::from_secs(1);

/// An offset that has yet to be stored with a later time. No offset expires while one is left.
#[derive(Debug)]
pub(crate) struct Postponed {
    group: GroupId,
    place: Place,
    /// The time of its commit. Another time shows that it was stored or committed again.
    committed_at: Timestamp,
    /// The time from which it ages.
    since: Timestamp,
    delay_ms: i64,
}

impl<To> Shard<To> {
    /// Postpones the expiry of the loaded offsets by the `downtimes` of this node. Only the part after `last_stored_at`
    /// counts: a coordinator wrote an offset at that time, so it has dealt with any earlier downtime.
    pub fn discount_downtime(&mut self, now: Now, downtimes: &[Range<Timestamp>], last_stored_at: Timestamp) {
        let down_ms_after = |time: Timestamp| {
            let parts = downtimes.iter().map(|one| one.end.0.saturating_sub(one.start.max(time).0).max(0));
            parts.fold(0, i64::saturating_add)
        };
        let negligible_ms = self.settings.offsets_retention.as_millis() / NEGLIGIBLE_PART;
        if u128::from(down_ms_after(last_stored_at).unsigned_abs()) <= negligible_ms {
            return;
        }
        let mut postponed = Vec::new();
        for group in self.offsets.keys() {
            for (place, committed, since) in self.aging(group) {
                // A group may have become empty after its last commit, or even after the start of this node.
                let delay_ms = down_ms_after(since.max(last_stored_at));
                if 0 < delay_ms {
                    let (group, place) = (group.clone(), place.clone());
                    postponed.push(Postponed { group, place, committed_at: committed.at, since, delay_ms });
                }
            }
        }
        if !postponed.is_empty() {
            self.postponed = postponed;
            self.timers.at(now.instant, Timer::PostponeExpiry);
        }
    }

    /// Stores the postponed offsets that are still as they were loaded.
    pub(crate) fn postpone_expiry(&mut self, now: Now) {
        let (mut left, mut records) = (Vec::new(), Vec::new());
        for one in std::mem::take(&mut self.postponed) {
            let stored = self.offsets.get(&one.group).and_then(|offsets| offsets.get(&one.place));
            let Some(stored) = stored.filter(|stored| stored.at == one.committed_at) else { continue };
            // A record after a transaction's commit would take its place, and one after the binding would undo that.
            if !self.pending.contains(&one.group, &one.place) && !stored.topic_id.0.is_zero() {
                let later = |time: Timestamp| Timestamp(time.0.saturating_add(one.delay_ms));
                let (at, expires) = (later(one.since), stored.expires.map(later));
                let committed = Some(Committed { at, expires, ..Committed::clone(stored) });
                records.push(Record::offset(&one.group, &one.place, committed));
            }
            left.push(one);
        }
        if !left.is_empty() {
            self.postponed = left;
            self.timers.at(now.instant + RETRY, Timer::PostponeExpiry);
        }
        let appends = self.background_batches(records, || Purpose::Keep);
        self.actions.extend(appends);
    }
}
