//! An in-memory disk with the failure modes of real ones. A power loss can drop any part of the unsynced writes. A sync
//! can fail and discard its data without a second error. The disk can fill up, return errors, and flip bits.
//!
//! It is deterministic for a given seed and fault plan. [`SimulatedDisk`] implements the `Files` trait of `commit-log`,
//! so it runs the same log code as real disks.
//!
//! Reading order: [`image`] (contents and durability), [`fault`] (the faults), [`files`] (the `Files`
//! implementation).

pub mod fault;
pub mod files;
pub mod image;
mod names;

pub use fault::{DishonestSyncs, Fault, Refusal};
pub use files::SimulatedDisk;
