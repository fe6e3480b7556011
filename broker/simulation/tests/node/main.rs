//! One node on a simulated disk, for faults that need an exact order of events: the worlds of a seed meet them too rarely.

#![allow(clippy::unwrap_used, reason = "a test fails by it")]

mod cleaner;
mod descriptors;
mod power;
mod room;
mod start;
mod world;
