//! The decisions of the native mirror, which replaces the three connectors of MirrorMaker 2. `ottla-mirror` runs them.
//!
//! | modules | subject |
//! |---|---|
//! | [`kind`], [`settings`], [`client`], [`worker`] | connectors, tasks and their configuration; which settings need Java |
//! | [`filter`], [`policy`], [`topics`], [`acls`] | which topics are mirrored, under which names, with which configuration and ACLs |
//! | [`batches`], [`copier`] | the way of a batch from the source to the target |
//! | [`progress`], [`offsets`], [`recovery`] | continuing after a restart without losing or repeating a record |
//! | [`concealment`] | keeping secrets out of errors |
//! | [`missed`], [`audit`] | the records and tombstones that the source has deleted before they were copied |
//! | [`runs`], [`translation`], [`sharing`], [`formats`] | translating the offsets of groups |
//! | [`identical`] | keeping the offsets of the source, and the cut-over |
//! | [`arrival`], [`migration`] | moving in: the settings that arrive, and when topics and groups change clusters |
//! | [`failback`] | two mirrors in opposite directions: returning records and offsets |

pub mod acls;
pub mod arrival;
pub mod audit;
pub mod batches;
pub mod client;
pub mod concealment;
pub mod copier;
pub mod failback;
pub mod filter;
pub mod formats;
pub mod identical;
pub mod kind;
pub mod migration;
pub mod missed;
pub mod offsets;
pub mod policy;
pub mod progress;
pub mod recovery;
pub mod runs;
pub mod settings;
pub mod sharing;
pub mod topics;
pub mod translation;
pub mod worker;

pub use kind::{Kind, PartitionName};
pub use settings::{
    CUT_OVER, Config, Definition, FAILBACK, IDENTICAL_OFFSETS, SKIP_FOREIGN, START_FROM_GROUP, SettingError, Settings,
    unsupported, validate,
};
