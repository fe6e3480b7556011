//! A server on loopback, and clients that write bytes. Logins are tested with the registry, against a broker.

// In tests, a panic is the way to fail.
#![allow(clippy::unwrap_used)]

mod bad_input;
mod exchanges;
mod rig;
mod tls;
