//! The layout of tiered partitions in an object store. `replicas` decides when to copy, read and delete.
//!
//! ```text
//! <key prefix><cluster id>/<topic id>/exists                       a metadata offset at which the topic existed
//!                                    /inherited                    the topic's name, if Kafka's plug-in has a folder for it
//!                                    /<partition>/chunks/<run>/…   record batches, as in a log, or a leader's state
//!                                    /<partition>/segments/<run>_… the index, written after the chunks
//!                                    /<partition>/segments/deleted_<epoch>_<offset>
//! ```
//!
//! A leader epoch and an offset identify a record, and the name of an object says which records it holds. So any
//! number of leaders may write at once, and one listing tells a replica which of its records are stored.
//!
//! Reading order: [`Segment`], [`Index`], [`Catalog`], [`plugin`].

mod catalog;
mod index;
pub mod plugin;
mod segment;

pub use catalog::{Catalog, Lineage, Piece, Retention};
pub use index::{Chunk, Index};
pub use segment::{Deletion, Folder, Run, Segment, Stamp};
