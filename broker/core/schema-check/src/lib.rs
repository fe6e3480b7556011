//! Schema validation: checks that each key or value of a produced batch carries the id of a schema that is registered
//! under the subject that its topic expects. Payloads are not parsed.
//!
//! [`Schemas`] is replayed from the registry's topic, which `replicas` reads. A [`Check`] inspects one batch while
//! `records` validates it.
//!
//! Reading order: `names`, `schemas`, `check`.

mod check;
mod names;
mod schemas;

pub use check::{Check, Rejected};
pub use schemas::Schemas;

#[cfg(test)]
mod tests;
