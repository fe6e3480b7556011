//! Tests of the controller's decisions, of replay and of the image.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

mod controller;
mod credentials;
mod delta;
mod laws;
mod log;
mod partitions;
mod refusals;
mod scenarios;
mod show;
mod topics;

use ottla_metadata::{Metadata, Record};
use ottla_replicated::Machine;

/// Replays records at the end of the log.
fn replay(metadata: &mut Metadata, records: impl IntoIterator<Item = Record>) {
    for record in records {
        metadata.replay(metadata.image().end, &record).unwrap();
    }
}
