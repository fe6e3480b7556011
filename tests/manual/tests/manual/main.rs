//! Keeps the manual true to the product. Each reference has a generator, and a test that fails when its page is stale;
//! `OTTLA_ACCEPT=1` writes the pages first. The commands and the tutorial need the programs to be built.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

mod annotations;
mod commands;
mod conditions;
mod failover;
mod guides;
mod kubectl;
mod local;
mod markdown;
mod migration;
mod plans;
mod released;
mod resources;
mod scripts;
mod servers;
mod sources;
mod surface;
mod tables;
mod terminal;
mod tutorial;
