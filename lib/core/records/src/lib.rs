//! Record batches, Kafka's unit of writing, storing and reading. This crate parses, validates, builds and compresses
//! them.
//!
//! It works on bytes only, and takes every limit as an argument. Batches are stored by `commit-log`, framed in requests
//! by `wire`, and interpreted by `metadata` and `groups`. The legacy formats, magic 0 and 1, are read only by
//! [`stored_batches`] and [`BatchView::parse_stored`]. Everything else rejects them with a specific error.
//!
//! Reading order: [`batch`] (the 61-byte header), [`record`] (one record), [`view`] and [`stream`] (iteration), [`builder`] and
//! [`control`] (writing), [`patch`] (the fields that a broker changes), [`validate`] and [`inspect`] (the produce checks),
//! [`import`] (batches that keep their offsets), and [`compression`] (the four codecs). [`varint`] and [`crc`] are underneath.
//!
//! ```
//! use ottla_records::{BatchBuilder, BatchOptions, Decompressor, batches};
//! use ottla_vocabulary::Timestamp;
//!
//! let mut builder = BatchBuilder::new(BatchOptions::default());
//! builder.push(Timestamp(5), Some(b"key"), Some(b"value"), &[]);
//! let bytes = builder.finish().unwrap();
//!
//! let mut decompressor = Decompressor::new();
//! for batch in batches(&bytes) {
//!     let batch = batch.unwrap();
//!     batch.check_crc().unwrap();
//!     for record in batch.records(&mut decompressor, 1 << 20).unwrap() {
//!         assert_eq!(record.unwrap().value, Some(&b"value"[..]));
//!     }
//! }
//! ```

mod aborted;
pub mod batch;
pub mod builder;
pub mod compression;
pub mod control;
pub mod crc;
pub mod import;
pub mod inspect;
mod legacy;
pub mod owned;
pub mod patch;
pub mod record;
pub mod stream;
pub mod validate;
pub mod varint;
pub mod view;
mod walk;

pub use aborted::AbortedFilter;
pub use batch::{Attributes, BatchError, BatchHeader, HEADER_BYTES, PREFIX_BYTES, TimestampType};
pub use builder::{BatchBuilder, BatchOptions, BuildError};
pub use compression::{Codec, Compression, Cost, DecompressError, Decompressor};
pub use control::{ControlRecordType, EndTransactionMarker};
pub use inspect::Inspector;
pub use record::{Header, Headers, Record, RecordError};
pub use validate::{
    ProduceRules, RecordRefusal, Refusal, Rejection, ValidBatch, validate_import, validate_inspected, validate_produce,
};
pub use view::{BatchView, Batches, Records, batches, stored_batches};
