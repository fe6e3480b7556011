//! The heartbeat interval sent to members: short after the group has changed, and the configured value when it is
//! quiet.
//!
//! A member only learns of a change from its next heartbeat, and moving a partition takes one heartbeat from each
//! owner. Kafka always sends the configured interval, so its rebalances take one or two full intervals. See
//! docs/internals/design/coordinators.md#heartbeats.

use ottla_vocabulary::{Duration, MemberId};

use super::draft::Draft;

/// The shortest interval. librdkafka also uses the interval as the timeout of its next heartbeat, so it must be well above the time
/// that a write to `__consumer_offsets` takes.
const INTERVAL_MIN: Duration = Duration::from_millis(250);

/// Raises the shortest interval in large groups, so that a rebalance causes at most 1,000 heartbeats per second.
const INTERVAL_PER_MEMBER: Duration = Duration::from_millis(1);

/// Returns the shortest interval in a group of this size.
pub(crate) fn shortest_interval(members: usize) -> Duration {
    INTERVAL_MIN.max(INTERVAL_PER_MEMBER.saturating_mul(u32::try_from(members).unwrap_or(u32::MAX)))
}

impl Draft<'_> {
    /// Returns half the time since the group last changed, within bounds. That costs each member about seven more heartbeats per change.
    pub(super) fn heartbeat_interval(&self, id: &MemberId) -> Duration {
        let group = self.group();
        let quiet_for = match group.notes.changed_at {
            _ if self.has_changes() => Duration::ZERO,
            Some(changed_at) => self.now.instant.since(changed_at),
            // The former coordinator may have left a rebalance unfinished. Its first step here counts as a change.
            None => Duration::MAX,
        };
        let wanted = match group.needs_target() {
            // Nothing can happen to this member before the next target is computed.
            true if group.is_reconciled(id) => self.wait_for_next_target(),
            true => self.wait_for_next_target().min(quiet_for / 2),
            false => quiet_for / 2,
        };
        wanted.max(shortest_interval(group.members.profiles.len())).min(self.timing.heartbeat_interval)
    }
}
