//! The custom resources (Kafka, KafkaTopic, KafkaConnect and the other [`Kind`]s) in all of their API versions:
//! schemas, CustomResourceDefinitions, and the types that the operator reads them into.
//!
//! The meaning of fields is defined in `ottla-plan`. This crate has no Kubernetes client.
//!
//! Reading order: `schema/README.md` (the notation) and `schema/*.schema` (all fields), [`schema`], [`notation`],
//! [`kind`] (the definitions), [`resource`] (the types), [`manifest`] (the files that hold them). `yaml/` is generated from these by `cargo xtask crds`.
//!
//! ```
//! use ottla_crds::{Kafka, Kind};
//! let kafka = Kafka::new("streams", "my-cluster", serde_json::json!({"kafka": {"listeners": 9092}}));
//! let document = serde_json::to_value(&kafka).unwrap();
//! let problems = Kind::Kafka.schema().field("spec").unwrap().check(&document["spec"]);
//! assert_eq!(problems[0].to_string(), "kafka.listeners must be a list or an object, and is 9092");
//! ```

pub mod kind;
pub mod manifest;
pub mod notation;
pub mod resource;
pub mod schema;
pub mod shallow;
mod workers;

pub use kind::{GROUP, Kind, RELEASE, STORED_VERSION};
pub use resource::{
    CustomResource, Kafka, KafkaAccess, KafkaConnector, KafkaNodePool, KafkaRebalance, KafkaTopic, KafkaUser,
    SchemaResource,
};
pub use schema::{Fault, Leaf, Path, Problem, Schema, Step};
pub use workers::{ServerResource, WorkerResource};
