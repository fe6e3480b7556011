//! Rebalances as a function: a cluster's KafkaRebalances and its observed replicas in; moves, statuses and events out.
//!
//! `ottla-balance` decides which replica moves where, and when. This crate decides which request runs, and gives it
//! the states, annotations and status fields of Strimzi. Scaling and healing generate KafkaRebalances, which then run
//! like those of users. The shell is `ottla_administration::balancer`.
//!
//! Reading order:
//!
//! - `pass` is one pass over a [`Cluster`], on one page.
//! - `state` and `spec` read a KafkaRebalance, and `rebalance` decides its next status.
//! - `job` runs one approved rebalance at a time, and `memory` is what survives a restart of the operator.
//! - `emptied` keeps new topics off the brokers and volumes that a rebalance has emptied.
//! - `figures` renders proposals and progress, and `skew` decides when a cluster is reported as uneven.
//! - [`automatic`] decides which generated KafkaRebalances exist.

mod cluster;
mod pass;

mod rebalance;
mod spec;
mod state;

mod emptied;
mod job;
mod memory;

pub mod automatic;

mod figures;
mod skew;

#[cfg(test)]
mod tests;

pub use cluster::Cluster;
pub use emptied::decide_emptied;
pub use figures::{Balance, Entries, Gauges, config_map_names, refer_to_config_map, render_config_map};
pub use memory::Memory;
pub use pass::{Event, Inputs, Observed, Pass, Update, plan_pass};
pub use rebalance::unserved;
pub use spec::check;
pub use state::{ANNOTATION, AUTO_APPROVAL, State, TEMPLATE, awaits_release, is_active, is_auto_approved, is_template};
