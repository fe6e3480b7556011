//! A voter that was the leader of this epoch and has resigned. It may neither vote nor follow in this epoch.
//!
//! A leader that restarts also begins here: its last appends may have been lost, and leading the same epoch again could
//! write different records at the same offsets.

use ottla_vocabulary::Instant;

/// The state of a resigned leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Resigned {
    /// When it leaves the epoch, unless a new leader appears first.
    pub(crate) election_at: Instant,
}
