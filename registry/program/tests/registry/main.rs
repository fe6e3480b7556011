//! Registries as processes on one broker: ours, or with `OTTLA_TEST_AGAINST=apache-kafka` Apache Kafka. The test of
//! permissions needs ours, because Apache Kafka validates access tokens only with a plugin.

// In tests, a panic is the way to fail.
#![allow(clippy::unwrap_used)]
#![allow(clippy::print_stdout, reason = "long runs record the results")]

mod callers;
mod failures;
mod migration;
mod openapi;
mod permissions;
mod rig;
mod serializers;
mod startup;
mod takeover;
