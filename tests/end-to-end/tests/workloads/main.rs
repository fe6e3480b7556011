//! Clusters at work on a real Kubernetes. These tests mostly wait for pods, so they share one binary and run in parallel.
//! They start in alphabetical order, which puts the longest first.
//!
//! The tests in `end_to_end.rs` run separately, because they kill the shared operator and check its log.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

mod accounts;
mod backup;
mod connect;
mod disruptions;
mod growth;
mod hibernation_and_recovery;
mod listeners;
mod mirror;
mod safety_net;
mod scenarios;
mod strangers;
mod tutorial;
