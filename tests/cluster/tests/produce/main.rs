//! When a cluster acknowledges a produce, and when it refuses one.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

mod acks;
mod schemas;
