//! Tests the whole product on a real Kubernetes, the way a user runs it: the local cluster of `cargo xtask kubernetes`,
//! the images of `cargo xtask images`, the chart, manifests, and unmodified clients.
//!
//! [`kubernetes`] is the cluster with the operator, set up once per run. [`namespace`] isolates one test, and runs the
//! scripts of `tests/scenarios` ([`driver`]). [`load`] produces records during a test. [`edge`] provides the load
//! balancers and routers that the local Kubernetes lacks, using [`proxy`] and [`backend`]. [`strimzi`] reproduces a
//! cluster that Strimzi runs, and [`pipeline`] keeps clients connected while it is adopted.
//!
//! On a machine that cannot run Kubernetes, the tests fail; nothing is skipped.

pub mod backend;
pub mod driver;
pub mod edge;
pub mod kubernetes;
pub mod load;
pub mod namespace;
pub mod pipeline;
pub mod proxy;
pub mod repeater;
pub mod strimzi;

pub use kubernetes::Kubernetes;
pub use namespace::Namespace;
