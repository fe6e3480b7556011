//! Tests of the plans for bridges, registries and Schemas, against a simulated namespace.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

mod callers;
mod certificates;
mod golden;
mod laws;
mod registries;
mod rollouts;
mod schemas;
mod support;
