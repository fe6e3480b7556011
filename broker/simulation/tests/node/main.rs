//! One node on a simulated disk, for faults that need an exact order of events, which random seeds rarely produce.

#![allow(clippy::unwrap_used, clippy::print_stdout, reason = "tests fail by panicking and print their figures")]

mod buffers;
mod chance;
mod cleaner;
mod cost;
mod deletions;
mod descriptors;
mod erasure;
mod fetches;
mod journal;
mod laws;
mod power;
mod restarts;
mod room;
mod sharing;
mod start;
mod timeouts;
mod trash;
mod world;
mod worlds;
