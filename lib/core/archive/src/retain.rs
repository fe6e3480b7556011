//! Decides which chunks the next backup reuses, and which backups expire.

use crate::manifest::{Log, Topics};

/// Gives the cluster's current topics the copies that were made of them before. A recreated topic starts empty.
pub fn inherit(current: &mut Topics, mut earlier: Topics) {
    for (name, topic) in current {
        let same = earlier.remove(name).filter(|earlier| earlier.id == topic.id);
        for (log, copied) in topic.logs.iter_mut().zip(same.into_iter().flat_map(|same| same.logs)) {
            *log = copied;
        }
    }
}

impl Log {
    /// Returns the size of the chunks.
    pub fn bytes(&self) -> u64 {
        self.chunks.iter().map(|chunk| chunk.bytes).sum()
    }

    /// Follows the partition's log start offset. Returns how many offsets were deleted before they were copied.
    pub fn start_at(&mut self, start: i64) -> i64 {
        let missed = if self.copied_at == 0 { 0 } else { (start - self.end).max(0) };
        self.start = start;
        self.chunks.retain(|chunk| start < chunk.end);
        if self.end <= start {
            (self.end, self.epoch) = (start, None);
        }
        missed
    }

    /// Passes over offsets that were deleted after the backup's time. The start and the chunks stay, because the saved
    /// offsets of groups may need them.
    pub fn skip_to(&mut self, start: i64) {
        (self.end, self.epoch) = (start, None);
    }

    /// Forgets the chunks, so that the partition is copied from its start.
    pub fn start_over(&mut self) {
        *self = Log { start: self.start, end: self.start, truncated_at: self.truncated_at, ..Log::default() };
    }

    /// Returns whether a compacted partition with new records must be copied from its start. A tombstone that has come
    /// and gone would leave its key alive in the old chunks; half of its lifetime is reserved for the copying. And
    /// chunks are never compacted, so they would grow without a bound.
    pub fn is_outdated(&self, tombstone_ms: i64, chunk_bytes: u64, now: i64) -> bool {
        tombstone_ms / 2 <= now - self.copied_at || 2 * self.full_bytes + chunk_bytes < self.bytes()
    }
}

/// Returns the backups, of ascending times, that no restore to `oldest` or later needs. The newest never expires.
pub fn expired(times: &[i64], oldest: i64) -> &[i64] {
    &times[..times.partition_point(|time| *time <= oldest).saturating_sub(1)]
}
