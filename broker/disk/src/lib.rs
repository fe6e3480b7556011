//! Real files behind the commit log's seam: [`Disk`] implements `commit-log`'s `Files` on the operating system.
//!
//! Nothing here knows the content of a file. Calls block on the disk, so callers that must not block use a separate
//! thread.
//!
//! Reading order: [`disk`] (paths and folders), [`handle`] (reading and writing), [`descriptors`] (the budget of open
//! files), [`lock`] (the directory lock), `reserve` (space for the metadata log) and `fault` (error mapping).

pub mod cached;
mod descriptors;
pub mod disk;
mod fault;
pub mod file_system;
mod handle;
pub mod lock;
mod reserve;

pub use descriptors::{budget_of_process, raise_descriptor_limit};
pub use disk::Disk;
pub use handle::{Handle, OpenFile};
pub use lock::DirectoryLock;
