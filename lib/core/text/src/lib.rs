//! Reads text as people save and type it. Every program reads its users' files, times and durations through this crate.
//!
//! | input | function |
//! |---|---|
//! | a text file, or its bytes | [`read`], [`decode`] |
//! | a file of Java's properties | [`read_properties`], [`decode_properties`] |
//! | a password, whose bytes must not change | [`read_secret`], [`decode_secret`] |
//! | bytes that may be binary, or that must be UTF-8 unless a byte order mark says otherwise | [`unmarked`] |
//! | a stream, or its lines | [`Stream`], [`Lines`] |
//! | a spreadsheet's CSV | [`table::rows`] |
//! | a duration, a size, a time | [`duration::parse`], [`size::parse`], [`time::Zone`] |
//!
//! Only the functions named `read…` do I/O, so cores may call all others. Deliberately not here: the syntax of properties,
//! YAML and JSON.

pub mod duration;
mod encoding;
mod file;
mod java;
mod lines;
pub mod number;
pub mod size;
mod stream;
pub mod table;
pub mod time;

pub use encoding::{decode, decode_properties, decode_secret, unmarked};
pub use file::{FILE_BYTES_MAX, read, read_at_most, read_bytes, read_properties, read_secret};
pub use java::properties_in_ascii;
pub use lines::Lines;
pub use stream::Stream;
