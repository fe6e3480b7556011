//! Avro, JSON Schema and Protobuf schemas, as Confluent's schema registry treats them.
//!
//! [`Schema::parse`] takes a text and the texts that it refers to. A [`Schema`] gives its canonical text, which the
//! registry stores and hashes, and [`Schema::reads`] lists the reasons why it cannot read another schema's data.
//! Its [`Codec`] reads and writes that data. Subjects, versions and compatibility levels belong to the registry's API.
//!
//! All input is untrusted: [`Limits`] bound memory and stack, and a [`Budget`] bounds time without a clock.
//!
//! ```
//! use ottla_formats::{Budget, Format, Limits, Policy, Schema, Validation};
//!
//! let limits = Limits::default();
//! let parse = |text| Schema::parse(Format::Avro, text, &[], Validation::New, &limits);
//! let (old, new) = (parse(r#"{"type": "int"}"#)?, parse(r#""long""#)?);
//! assert_eq!(old.canonical(), r#""int""#);
//! assert!(new.reads(&old, Policy::Strict, &mut Budget::new(&limits))?.is_empty());
//! # Ok::<(), ottla_formats::Error>(())
//! ```

mod schema;

mod error;
mod limits;
mod reason;

mod data;
mod value;

mod avro;
mod json;
mod protobuf;

pub use data::{Codec, Datum};
pub use error::{Error, excerpt};
pub use limits::{Budget, Limit, Limits};
pub use reason::{Policy, Reason};
pub use schema::{Dependency, Format, Output, Schema, Validation};
pub use value::{Number, Object, Value};
