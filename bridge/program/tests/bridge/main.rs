//! The program `ottla-bridge` with a real broker. Every response is checked against the routes from which the OpenAPI document
//! is generated.

// In tests, a panic is the way to fail.
#![allow(clippy::unwrap_used)]

mod rig;

mod callers;
mod consume;
mod logins;
mod openapi;
mod produce;
mod replicas;
mod streams;
mod strimzi;
