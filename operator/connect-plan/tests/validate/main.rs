//! Tests of validation: resources in, models and findings out.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

mod conflicts;
mod golden;
mod laws;
mod layouts;
mod migration;
mod pages;
mod rules;
mod runtimes;
mod support;
