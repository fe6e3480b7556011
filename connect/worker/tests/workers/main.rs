//! Native workers as processes, against an Ottla broker that is both their source and their target.
//!
//! The comparisons with Apache's worker are in `tests/connect`.
#![allow(clippy::unwrap_used, reason = "the support code fails like the tests that call it")]

mod group;
mod logging;
mod rest;
mod rig;
mod secrets;
mod startup;
