//! The operator of the HTTP bridge and the schema registry as a function: resources and observed state in, a plan out.
//! It has no client, clock, thread or randomness. What these servers have in common with Connect workers, such as
//! credentials, templates and probes, comes from `ottla-connect-plan`.
//!
//! Reading order:
//!
//! - [`plan`] is the pipeline on one page.
//! - `validate` builds the `model` from a KafkaBridge or a SchemaRegistry, and `conflict` compares registries.
//! - `cluster` connects a registry to the Kafka that its label names, and `login` makes its callers log in if that Kafka's must.
//! - `certificate` protects those logins with a certificate from the cluster's CA.
//! - `configuration` builds the files that a server reads, `render` the objects, and `status` the report.
//! - `slot` keeps the files of old servers apart from those of new ones.
//! - [`schema`] decides the calls that register one Schema.

pub mod plan;
pub mod schema;

mod certificate;
mod cluster;
mod configuration;
mod conflict;
mod login;
mod model;
mod render;
mod slot;
mod status;
mod validate;

pub use cluster::kafka_of;
pub use model::management_port;
pub use plan::{Inputs, RegistryApi, ServersPlan, Trust, plan_servers};
