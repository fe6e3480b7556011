//! Says how a cluster or a consumer group is doing: what is wrong, since when, why, and what to do.
//!
//! [`inspect_cluster`] and [`inspect_group`] take facts and return a [`Report`]. Every fact carries the time at which
//! it was read. An [`Observed`] fact that is stale or missing has a [`Gap`], which the report names, so that "nothing was
//! found" is never mistaken for "all is well". Deliberately not here: reading the facts (`console/observer`).
//!
//! Reading order: `report`, [`cluster`], [`group`], [`zones`], `words`.

pub mod access;
pub mod audit;
pub mod brokers;
pub mod changes;
pub mod cluster;
pub mod connectors;
pub mod group;
pub mod groups;
pub mod messages;
mod report;
pub mod schemas;
pub mod topics;
mod words;
pub mod zones;

pub use cluster::{ClusterFacts, inspect_cluster};
pub use group::{GroupFacts, inspect_group};
pub use report::{Fact, Finding, Gap, Kind, Lead, Observed, Report, Seen, Severity, Since};
pub use words::{count, duration, list, quoted};

/// A partition by its topic and number.
pub type PartitionName = (String, i32);
