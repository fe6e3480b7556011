//! The lock order: a thread may take only locks of a higher rank than those it holds.
//!
//! Locks up to [`LOG`] are held during I/O, so only threads that may block take them. The others are held briefly and
//! may be taken anywhere.

use crate::Rank;

/// The metadata that this broker has replayed.
pub const REPLAYED: Rank = Rank(1);
/// The controller, with the metadata log.
pub const CONTROLLER: Rank = Rank(2);
/// The shard of a coordinator, held while its records are appended.
pub const COORDINATOR: Rank = Rank(3);
/// Held while a log that was found at startup is recovered.
pub const RECOVERY: Rank = Rank(3);
/// The checkpoints and other shared files of a log directory.
pub const DIRECTORY: Rank = Rank(4);
/// A partition's log.
pub const LOG: Rank = Rank(5);

/// A leader's view of its followers. Held only briefly, sometimes while the partition's log is locked.
pub const FOLLOWERS: Rank = Rank(6);

/// Where followers and producers with acks=1 wait for appends. The partition's standing is read while it is held.
pub const APPENDED: Rank = Rank(7);

/// The lookup tables: partitions, coordinators, fetch sessions, producer ids.
pub const TABLE: Rank = Rank(10);
/// The published state of a partition, the controller or the broker, with its waiters.
pub const PUBLISHED_STATE: Rank = Rank(11);
