//! Short runs of the fuzz targets, and attacks on a running broker.
//!
//! Tests marked `ignored` are the full versions, which also judge times; `cargo xtask long hostile` runs them.

#![expect(clippy::unwrap_used, reason = "a test may fail by it")]
#![expect(clippy::print_stdout, reason = "long runs record the results")]

mod broker;
mod frames;
mod fuzz;
mod half_open;
mod limits;
mod overload;
mod scanners;
mod wrong_ways;
