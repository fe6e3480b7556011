//! Tests of simulated clusters.

#![allow(clippy::unwrap_used, clippy::print_stdout, reason = "tests fail by panicking and print their figures")]

mod audit;
mod balancing;
mod configs;
mod coordinators;
mod directories;
mod diskless;
mod disks;
mod fencing;
mod forwarding;
mod free_space;
mod history;
mod holds;
mod interruptions;
mod journal;
mod kafka_peers;
mod lanes;
mod leases;
mod lost_controllers;
mod lost_disks;
mod mixed;
mod moves;
mod mutants;
mod nearest;
mod placement;
mod quorum;
mod quotas;
mod safety_net;
mod scenarios;
mod share_state;
mod throttle;
mod tiered;
mod tombstones;
mod trouble;
