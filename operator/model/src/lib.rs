//! The terms that the operator's planners, its shells and the console share. Nothing here decides anything.
//!
//! - [`names`] has the names, labels and annotations of objects, and [`Object`] is one of them with its kind.
//! - [`document`] reads a spec, and [`finding`] collects its faults. [`quantity`] and [`window`] parse two kinds of
//!   its values.
//! - [`view`] reads observed objects, and [`condition`] writes the conditions of statuses. Both use [`time`].
//! - [`fingerprint`] detects changes.
//! - [`hibernation`], [`users`], [`tenancy`] and [`console`] hold the facts on which the operator and the console must
//!   agree.

pub mod condition;
pub mod console;
pub mod document;
pub mod finding;
pub mod fingerprint;
pub mod hibernation;
pub mod names;
mod object;
pub mod quantity;
pub mod tenancy;
pub mod time;
pub mod users;
pub mod view;
pub mod window;

pub use object::{Object, ObjectKey, ObjectKind};
