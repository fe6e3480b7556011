//! Tests of the plans for workers, against a simulated namespace.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

mod adoption;
mod applied;
mod bad_input;
mod builds;
mod connector;
mod convergence;
mod credentials;
mod golden;
mod machine;
mod network;
mod older_manifests;
mod own_volumes;
mod resize;
mod rest_tls;
mod restarts;
mod support;
