//! The values of `TrashAction` in DescribeLogDirs, through which clients reach the deleted topics that a broker keeps.

/// Lists the deleted topics and their replicas.
pub const LIST: i8 = 1;
/// Describes one topic, with its settings and its groups' offsets.
pub const DESCRIBE: i8 = 2;
/// Reads the records of one replica.
pub const READ: i8 = 3;
/// Keeps one topic for at least `TrashPinMs`.
pub const PIN: i8 = 4;
/// Erases one topic.
pub const PURGE: i8 = 5;
/// Reports `TrashPurged` and `TrashExpired`. Only brokers send it.
pub const ERASED: i8 = 6;
