//! The law that every copy of a partition obeys, and its checker. A copy is a replica, a tiered or diskless log, a
//! restored backup, or a mirror.
//!
//! Between the start that retention keeps and the last stable offset, every copy gives a `read_committed` reader the same
//! records. If the topic is or was compacted, it gives the same last value of each key. A mirror has other offsets and
//! may repeat records, but skips none.
//!
//! A [`View`] holds the records that a reader sees, and a [`History`] derives one from the acknowledgements of producers.
//! [`View::check`], [`View::compare`] and [`View::check_mirror`] return the first [`Difference`]. [`scan`] applies the
//! same law to copies that do not fit into memory, and that change while they are read.

mod view;

mod history;
mod law;
pub mod scan;

pub use history::History;
pub use law::{Delivery, Difference, Law};
pub use ottla_records::owned::NewRecord;
pub use view::View;

#[cfg(test)]
mod tests;
