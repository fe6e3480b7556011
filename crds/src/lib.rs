//! Strimzi's and Ottla's custom resources as Rust types, for `kube::Api`. Each has the fields of all its API versions.
//!
//! ```
//! use ottla_crds::topic::KafkaTopicSpec;
//! use ottla_crds::{KafkaTopic, Kind};
//!
//! let topic = KafkaTopic::new("orders", KafkaTopicSpec { partitions: Some(0), ..KafkaTopicSpec::default() });
//! let problems = Kind::KafkaTopic.schema().check(&serde_json::json!({"spec": topic.spec}));
//! assert_eq!(problems[0].to_string(), "spec.partitions must be a whole number of at least 1, and is 0");
//! ```
//!
//! The types are the only source of the definitions ([`Kind::definition`]), of the JSON Schemas ([`Kind::json_schema`]), of
//! the [`schema`] that checks manifests, and of the field reference. [`raw`] reads resources that may be invalid. The meaning of
//! fields is defined in `ottla-plan`, and this crate has no Kubernetes client. `README.md` has the rules for declaring a field.

// The doc comment of a field is its description in the definition. tests/explain.rs says which fields need one.
#![allow(missing_docs)]

pub mod access;
pub mod bridge;
pub mod connect;
pub mod connect_s2i;
pub mod connector;
pub mod kafka;
pub mod mirror_maker;
pub mod mirror_maker2;
pub mod node_pool;
pub mod rebalance;
pub mod registry;
pub mod registry_schema;
pub mod shared;
pub mod topic;
pub mod user;

mod definition;
mod json_schema;
mod kind;
mod part;
pub mod raw;
pub mod schema;
mod status;

pub use access::KafkaAccess;
pub use bridge::KafkaBridge;
pub use connect::KafkaConnect;
pub use connect_s2i::KafkaConnectS2I;
pub use connector::KafkaConnector;
pub use definition::RELEASE;
pub use kafka::Kafka;
pub use kind::{GROUP, Kind, Marker, STORED_VERSION};
pub use mirror_maker::KafkaMirrorMaker;
pub use mirror_maker2::KafkaMirrorMaker2;
pub use node_pool::KafkaNodePool;
pub use part::Part;
pub use rebalance::KafkaRebalance;
pub use registry::SchemaRegistry;
pub use registry_schema::SchemaResource;
pub use schema::{Fault, Leaf, Path, Problem, Schema, Step};
pub use status::{CommonStatus, Condition, Status};
pub use topic::KafkaTopic;
pub use user::KafkaUser;
