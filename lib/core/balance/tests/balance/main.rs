//! The planner's tests. `cases` shows its behavior, `laws` checks invariants on generated clusters, `optimum` compares
//! it with exact solvers, `jobs` runs the executor against a model of Kafka, and `placing` covers new partitions.

#![allow(clippy::unwrap_used, clippy::print_stdout)]

mod worlds;

mod cases;
mod jobs;
mod laws;
mod optimum;
mod placing;
