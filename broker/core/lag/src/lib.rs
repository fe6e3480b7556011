//! Consumer lag in records and in seconds, and a status for each group.
//!
//! A broker measures the groups that it coordinates, in rounds. A [`Tracker`] takes their committed offsets, says which
//! offsets to look up at the partitions' leaders, takes the answers, and returns a [`Report`]. Deliberately not here:
//! sending the lookups (`node`) and naming the metrics (`program`).
//!
//! Reading order: `report`, `tracker`, `room` (which groups fit), `skips` (transaction markers), `trend` (the status).

mod report;
mod room;
mod skips;
mod tracker;
mod trend;

pub use ottla_groups::progress::GroupProgress;
pub use report::{GroupLag, PartitionLag, Report, Status, TopicLag};
pub use tracker::{Answer, Lookup, Probe, Tracker};

#[cfg(test)]
mod tests;
