//! The API of the HTTP bridge, without I/O. Its paths, bodies and status codes are those of Strimzi's bridge.
//!
//! A request is matched to a [`route`], checked against the route's [`shape`], and read into a [`call`]. The server carries
//! out the call and writes a [`response`] or a [`Failure`]. The [`openapi`] document is generated from the same routes and shapes.
//!
//! Reading order: [`route`], [`shape`], [`call`], [`mod@format`], [`cursor`]; then [`events`], [`replicas`] and [`config`].

pub mod route;
pub mod shape;

pub mod call;
pub mod format;

pub mod cursor;

pub mod config;
pub mod events;
pub mod failure;
mod json;
pub mod openapi;
pub mod replicas;
pub mod response;

use std::collections::BTreeMap;

pub use failure::Failure;
pub use ottla_vocabulary::Offset;

/// A topic and the number of one of its partitions.
pub type PartitionName = (String, i32);
/// Offsets of partitions.
pub type Offsets = BTreeMap<PartitionName, Offset>;

/// The media type of all bodies that hold no records.
pub const V2_JSON: &str = "application/vnd.kafka.v2+json";
/// The media type of server-sent events.
pub const EVENT_STREAM: &str = "text/event-stream";
