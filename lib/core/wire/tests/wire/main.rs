//! The encoding of values, frames and records, on bytes that are written by hand.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

mod api;
mod array;
mod error_facts;
mod exchange;
mod frame;
mod reader;
mod union;
mod writer;
