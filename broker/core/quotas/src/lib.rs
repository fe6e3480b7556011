//! Client quotas (KIP-13, 124, 257, 546, 599, 612): which limit applies to a client, and how long the client is throttled.
//!
//! [`Quotas`] holds the configured limits and is part of the metadata image. [`Meters`] holds the usage of clients on
//! one node. Deliberately not here: the cost of a request and which requests are exempt (`api`), and muting a
//! connection (`program`).
//!
//! Reading order: `kind` and `entity` define a quota, `table` finds the limit that applies, and `filter` selects quotas
//! for administrators. `meters` tracks the usage of all clients with `rate` and `bucket`.

mod kind;

mod entity;
mod filter;
mod table;

mod bucket;
mod meters;
mod rate;

pub use entity::Entity;
pub use filter::{Filter, FilterError};
pub use kind::Kind;
pub use meters::{Meters, Reading, Totals};
pub use rate::Windows;
pub use table::{Limit, Quotas};
