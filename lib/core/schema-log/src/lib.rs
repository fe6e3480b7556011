//! The topic `_schemas`: its records in Confluent's format, and the state that replaying them builds. No schema is parsed
//! here, so the broker can link this crate.
//!
//! [`State`] is all that a registry knows. [`Index`] is the part without schema texts, which is enough to check the id in
//! a record. Both also read the logs of Karapace and Redpanda. [`Framing`] is the only reader of that id.
//!
//! Reading order: [`subject`], [`schema`], [`contract`], [`config`], [`record`], [`index`], [`state`], [`framing`].

pub mod config;
pub mod contract;
pub mod framing;
pub mod index;
pub mod record;
pub mod schema;
pub mod state;
pub mod subject;

pub use config::{Config, Level, Mode, Policy};
pub use contract::{Metadata, Rule, RuleSet};
pub use framing::{Framing, SchemaId, Side};
pub use index::{Index, Version};
pub use record::{Entry, Record, Registration, Skipped};
pub use schema::{Guid, Reference, Schema};
pub use state::{Conflict, Restoration, State};

/// The default name of the topic. It has one partition and is compacted.
pub const TOPIC: &str = "_schemas";

/// Deserializes `null` like a missing field. Other registries and many clients write `null` for an empty collection.
///
/// # Errors
/// If the value is neither `null` nor a `T`.
pub fn null_as_default<'de, D, T>(deserializer: D) -> Result<T, D::Error>
where
    D: serde::Deserializer<'de>,
    T: serde::Deserialize<'de> + Default,
{
    Ok(<Option<T> as serde::Deserialize>::deserialize(deserializer)?.unwrap_or_default())
}

#[cfg(test)]
mod tests;
