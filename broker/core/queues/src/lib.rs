//! Delivers the records of the partitions that this node leads to share groups (KIP-932).
//!
//! The decisions are in the crate `delivery`. This crate runs them on the logs of `replicas`, and saves their state with
//! the share coordinator. See docs/internals/design/coordinators.md#queues.
//!
//! Reading order: [`Queues`] holds the sessions, and a `queue` for each group and partition. `fetch` acquires records
//! from several queues. `upkeep` is the task of one queue, which loads and saves it and expires its locks.
//! `dead_letters` writes the records that have failed, in the format of `letter`.

mod dead_letters;
mod fetch;
mod letter;
mod meters;
mod queue;
mod queues;
mod upkeep;

pub use fetch::{Delivered, Fetch, Fetched};
pub use meters::{GroupMeters, MeteredQueue, QueueMeters};
pub use queues::{QueueMetrics, Queues};
