//! Shared support for the suites that start processes: Apache Kafka, Ottla brokers, Java class paths, free ports and
//! the download cache.
//!
//! Creating a Kubernetes is in `xtask`, and the client programs are in `tests/clients`.
//!
//! A missing prerequisite is an error that says how to fix it. No test skips itself.
//!
//! Reading order: [`cache`], [`ports`], [`process`], [`java`], [`apache_kafka`], [`ottla_broker`], [`certificates`], [`definitions`].

pub mod apache_kafka;
pub mod cache;
pub mod certificates;
pub mod cgroup;
pub mod conda;
pub mod definitions;
pub mod http;
pub mod java;
pub mod kdc;
pub mod keycloak;
pub mod opa;
pub mod ottla_broker;
pub mod pages;
pub mod ports;
pub mod process;
pub mod quick_start;
pub mod s3;
pub mod separate;
pub mod small_disk;
pub mod volume;

pub use apache_kafka::ApacheKafka;
pub use ottla_broker::OttlaBroker;
