//! The operator of Kafka Connect and MirrorMaker as a function: resources and observed state in, a plan out. Like
//! `ottla-plan`, on which it builds, it has no client, clock, thread or randomness.
//!
//! Reading order:
//!
//! - [`model`] describes a cluster of workers and a connector, whatever their kind and API version.
//! - [`validate`] builds the model from a resource, chooses the runtime of a mirror, and finds conflicts.
//! - [`client`] turns a connection into the settings of Kafka's clients, and [`callers`] decides who may call an API.
//! - [`plan`] is the pipeline for workers on one page. [`names`], `references`, `credentials`, `registry_token`, [`rest_tls`] and
//!   `configuration` find what they read, `image` what they run, `render` and `inspect` their objects, and `roll` and `revisions` the next restart.
//!   `interim` decides what changes during a build, and `start_list` which connectors may run when workers return.
//!   `resize` changes CPU and memory in place, and `detached` runs the pods that have templated volumes.
//!   `trouble`, `status` and `applied` report.
//! - [`connector`] decides the REST calls for one connector, and builds its status.
//! - [`adoption`] takes workers and bridges over from Strimzi, and gives them back.
//!
//! `ottla-http-plan` uses the parts that are not specific to workers, starting with [`workload`].

pub mod callers;
pub mod client;
pub mod connector;
pub mod model;
pub mod names;
pub mod validate;
pub mod workload;

pub mod adoption;
pub mod plan;

mod applied;
pub mod configuration;
pub mod credentials;
mod detached;
mod image;
pub mod inspect;
mod interim;
pub mod references;
mod registry_token;
mod render;
mod resize;
pub mod rest_tls;
mod revisions;
pub mod roll;
mod start_list;
pub mod status;
pub mod trouble;

pub use plan::{Api, Inputs, WorkersPlan, plan_workers};
pub use render::WantedWorker;
