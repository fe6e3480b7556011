//! The users of a cluster.

mod brokers;

pub use self::brokers::{COMPUTED_MAX, KnownUsers, Refused};
pub(crate) use self::brokers::{change_one, login};
