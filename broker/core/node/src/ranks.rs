//! The order in which locks are taken: one of a higher rank while holding one of a lower, never the other way round.
//!
//! Those up to [`LOG`] are held during work on a disk, so they are taken only where that may wait. The others are held
//! for a moment, and may be taken anywhere.

use ottla_waiting::Rank;

/// The metadata that this broker has replayed.
pub(crate) const REPLAYED: Rank = Rank(1);
/// The controller, with the metadata log.
pub(crate) const CONTROLLER: Rank = Rank(2);
/// The shard of a coordinator, held while its records are appended.
pub(crate) const COORDINATOR: Rank = Rank(3);
/// The files of a log directory that speak of all its logs.
pub(crate) const DIRECTORY: Rank = Rank(4);
/// A partition's log.
pub(crate) const LOG: Rank = Rank(5);

/// A leader's state of its followers. Held only briefly, also while the partition's log is locked.
pub(crate) const FOLLOWERS: Rank = Rank(6);

/// Where followers and producers with acks=1 wait for appends. The partition's standing is read while it is held.
pub(crate) const APPENDED: Rank = Rank(7);

/// The tables of what there is: partitions, coordinators, fetch sessions, producer ids.
pub(crate) const TABLE: Rank = Rank(10);
/// What is known of a partition, of the controller or of the broker, and who waits for it.
pub(crate) const STANDING: Rank = Rank(11);
