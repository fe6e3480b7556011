//! One node on a simulated disk, for faults that need an exact order of events, which random seeds rarely produce.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

mod cleaner;
mod cost;
mod descriptors;
mod power;
mod room;
mod start;
mod world;
