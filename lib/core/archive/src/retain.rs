//! Decides which chunks the next backup reuses, and which backups expire.

use ottla_records::BatchHeader;

use crate::manifest::{Log, Topics};

/// Gives the cluster's current topics the copies that were made of them before. A recreated topic starts empty.
pub fn inherit(current: &mut Topics, mut earlier: Topics) {
    for (name, topic) in current {
        let Some(same) = earlier.remove(name).filter(|earlier| earlier.id == topic.id) else { continue };
        // Older releases did not look for gaps. And without compaction, a restored topic would keep erased values forever.
        let is_suspect = same.tombstone_ms.is_some() && (same.effective.is_empty() || topic.tombstone_ms.is_none());
        for (log, copied) in topic.logs.iter_mut().zip(same.logs) {
            *log = copied;
            log.may_lack_tombstones |= is_suspect;
        }
    }
}

impl Log {
    /// Returns the size of the chunks.
    pub fn bytes(&self) -> u64 {
        self.chunks.iter().map(|chunk| chunk.bytes).sum()
    }

    /// Moves the end past the next batch of the partition, even an aborted one. Any offset without a record may have held a
    /// tombstone, whatever the topic's settings say now.
    pub fn on_batch(&mut self, header: &BatchHeader) {
        let is_thinned = header.records_count <= header.last_offset_delta;
        if is_thinned || self.end < header.base_offset.0 {
            self.gap_end = if is_thinned { header.next_offset().0 } else { header.base_offset.0 };
            self.may_lack_tombstones = true;
        }
        self.end = header.next_offset().0;
        self.epoch = Some(header.partition_leader_epoch.0);
    }

    /// Notes the removals that the leader reports with the next batches. A copy that has reached their end has seen the
    /// tombstones, and one that has begun after the last removal has none of the erased values.
    pub fn on_removals(&mut self, removals: Option<(i64, i64)>) {
        let is_behind = removals.is_some_and(|(before, _)| self.end < before);
        self.may_lack_tombstones |= is_behind && self.start < self.end && removals != self.removals;
        self.removals = removals;
    }

    /// Follows the partition's log start offset. Returns how many offsets were deleted before they were copied.
    pub fn start_at(&mut self, start: i64) -> i64 {
        let missed = if self.copied_at == 0 { 0 } else { (start - self.end).max(0) };
        // A new leader may start earlier. Without an epoch, nothing tells whether it has other records at those offsets.
        if start < self.start && self.epoch.is_none() {
            self.start = start;
            self.start_over();
        }
        self.start = self.start.max(start);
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

    /// Returns whether a compacted partition must be copied from its start, because chunks are never compacted.
    pub fn has_doubled(&self, chunk_bytes: u64) -> bool {
        2 * self.full_bytes + chunk_bytes < self.bytes()
    }
}

/// Returns the backups, of ascending times, that no restore to `oldest` or later needs. The newest never expires.
pub fn expired(times: &[i64], oldest: i64) -> &[i64] {
    &times[..times.partition_point(|time| *time <= oldest).saturating_sub(1)]
}
