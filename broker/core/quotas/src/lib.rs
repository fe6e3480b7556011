//! Client quotas (KIP-13, 124, 257, 546, 599, 612): which limit applies to a client, and how long the client is throttled.
//!
//! [`Quotas`] holds what administrators have set and is part of the metadata image. [`Meters`] holds what clients have used on
//! one node. Deliberately not here: what a request costs and which requests are exempt (`api`), and muting a connection (`server`).
//!
//! Reading order: `kind` what can be limited, `entity` for whom, `table` which limit applies, `filter` how administrators
//! search; `meters` the usage of all clients, measured by `rate` and `bucket`.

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
