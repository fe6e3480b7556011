//! The coordinators of this node: one for each partition of an internal topic that it leads.
//!
//! `host` keeps the table of coordinators, `hosted` runs one of them, `load` replays its partition and `journal` appends to it. These
//! work for any kind of shard; `groups` adapts the shard of the crate `groups` to them, and [`crate::transactions`] its own.

mod groups;
mod host;
mod hosted;
mod journal;
mod load;

pub(crate) use self::groups::Shared as GroupsShared;
pub use self::groups::{Coordinators, OFFSETS_TOPIC};
pub(crate) use self::host::{Host, some_at_a_time};
pub(crate) use self::hosted::{Coordinator, Hosted, Limits};
pub(crate) use self::journal::{Journal, NewRecord, To};
pub(crate) use self::load::{Entry, Kind, Replayed};
pub use ottla_groups::meters;
