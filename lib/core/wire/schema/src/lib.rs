//! A parser for the schema notation of Kafka's messages, which is described in this crate's `README.md`.
//!
//! [`parse()`] turns the text of one `.schema` file into a [`Message`], or reports the faulty line. `xtask` reads the
//! folders and generates Rust from the model. The oracle tests interpret the same model to generate random values.
//!
//! Reading order: [`model`], [`parse`](mod@parse).
//!
//! ```
//! let text = "data Pair\nversions 0-1\nflexible none\n\nfields\n  Left int32 0+\n  Right string 1+, nullable 1+\n";
//! let message = ottla_wire_schema::parse(text).unwrap();
//! assert_eq!(message.top().fields[1].name, "Right");
//! ```

pub mod model;
pub mod parse;

pub use model::{Field, Kind, Message, Struct, Type, Versions};
pub use parse::{ParseError, parse};
