//! Several nodes in one virtual time.

#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a test fails by the one and tells its figures by the other"
)]

mod configs;
mod coordinators;
mod directories;
mod disks;
mod fencing;
mod history;
mod mutants;
mod nearest;
mod quorum;
mod quotas;
mod scenarios;
mod throttle;
mod tombstones;
mod trouble;
