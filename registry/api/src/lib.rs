//! Confluent's schema registry API, without I/O. `ottla-registry` is its shell.
//!
//! [`route`] turns the head of an HTTP request into a [`Call`]. [`Registry::decide`] answers the call from the replayed
//! state, and says which records must be written first. [`leader`] chooses the replica that may write.
//!
//! ```
//! use ottla_registry_api::{Outcome, Registry, Request, Rights, Settings, route};
//! use ottla_schema_log::State;
//!
//! let request = Request { method: "POST", path: "/subjects/orders-value/versions", ..Request::default() };
//! let call = route(&request).expect("the endpoint exists");
//! let registry = Registry { state: &State::default(), settings: &Settings::default(), has_leader: true };
//! let outcome = registry.decide(&call, br#"{"schema": "\"string\""}"#, &Rights::ALL);
//! assert!(matches!(outcome, Outcome::Write { entries, .. } if entries.len() == 1));
//! ```

mod request;
mod response;
mod routes;

mod decide;
mod quota;
mod rights;
mod scope;

mod candidate;
mod compatibility;
mod configure;
mod delete;
mod list;
mod parse;
mod read;
mod register;

pub mod leader;
mod openapi;

pub use decide::{Outcome, Registry, Settings};
pub use openapi::openapi;
pub use ottla_schema_log::subject::topic_of;
pub use quota::{check_memory, record_memory_max};
pub use request::{Call, Request, route};
pub use response::{Code, Response};
pub use rights::{Access, Rights};

#[cfg(test)]
mod tests;
