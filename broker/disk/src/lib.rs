//! Real files behind the commit log's seam: [`Disk`] implements `commit-log`'s `Files` on the operating system.
//!
//! Nothing here knows the content of a file. A call that waits for the disk first hands the other tasks of its thread
//! over ([`ottla_waiting::blocking`]).
//!
//! Reading order: [`disk`] (paths and folders), `handle` (reading and writing), [`descriptors`] (the budget of open
//! files), [`lock`] (the directory lock), `cached` (calls that never wait), `file_system` (syncing many logs at once),
//! `reserve` (space for the metadata log) and `fault` (error mapping).

mod cached;
pub mod descriptors;
pub mod disk;
mod fault;
mod file_system;
mod handle;
pub mod lock;
mod reserve;

pub use descriptors::{budget_of_process, raise_descriptor_limit};
pub use disk::Disk;
pub use lock::DirectoryLock;
