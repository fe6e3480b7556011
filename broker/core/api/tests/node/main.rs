//! Tests of a node on one thread in virtual time, without a server. They pass in frames and advance the clock.

#![expect(clippy::unwrap_used, reason = "a test may fail by it")]

mod acls;
mod answers;
mod audit;
mod configs;
mod consumer_groups;
mod controller;
mod coordinator_errors;
mod delegation_tokens;
mod directories;
mod disk;
mod diskless;
mod envelopes;
mod features;
mod holds;
mod large;
mod late;
mod nearest;
mod offsets;
mod producer_memory;
mod queues;
mod quotas;
mod reassignments;
mod relocations;
mod repeats;
mod requests;
mod rights;
mod sasl;
mod share_groups;
mod sizes;
mod start;
mod streams_groups;
mod tables;
mod telemetry;
mod throttle;
mod timestamps;
mod transactions;
mod verdicts;
mod versions;
mod wide;
mod world;
mod zones;
