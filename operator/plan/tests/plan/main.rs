//! Tests of plans against a simulated namespace. They are one binary, so that `support` is compiled once.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

mod adoption;
mod backup;
mod certificates;
mod console;
mod convergence;
mod evictions;
mod exporter;
mod exposure;
mod failure_domains;
mod failures;
mod gitops;
mod golden;
mod growing;
mod guards;
mod healing;
mod hibernation;
mod laws;
mod listeners;
mod logging;
mod metrics;
mod new_disks;
mod nodes;
mod odd;
mod pages;
mod platform;
mod questions;
mod quotas;
mod racks;
mod recovery;
mod removal;
mod resizing;
mod restarts;
mod settling;
mod status;
mod storage;
mod strimzi;
mod support;
mod surroundings;
mod tiered;
mod topics;
mod upgrade;
mod users;
mod volumes;
