//! Support for tests that cover every message of `wire`: a table of all codecs, and random values drawn from the
//! schema, with their expected JSON and `Debug` output.
//!
//! The tests are in `tests/`. They compare with Kafka's Java classes and with the `kafka-protocol` crate, decode
//! mutated bytes, and check the memory limit of decoding. The fuzz targets use the table too.
//!
//! Reading order: [`codec`], [`random`], [`value`], [`draw`], [`render`], [`encode`](mod@encode),
//! [`decode`](mod@decode), [`schema`].

pub mod codec;
pub mod decode;
pub mod draw;
pub mod encode;
pub mod random;
pub mod render;
pub mod schema;
pub mod value;
