//! Clusters that `ottla up` runs from manifests.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

mod connect;
mod listeners;
mod manifests;
mod registry;
mod scenarios;
mod up;
mod users;
