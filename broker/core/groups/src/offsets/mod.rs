//! Committed offsets: committing, fetching, deleting and expiring them.

mod bind;
mod commit;
mod delete;
mod downtime;
mod expire;
mod fetch;
mod pending;

pub(crate) use self::delete::Deletion;
pub(crate) use self::downtime::Postponed;
pub(crate) use self::pending::{PendingOffsets, Place};
