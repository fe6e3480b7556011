//! The format of backups, and the rules for what they keep and what a restore writes. `ottla-backup` does the I/O.
//!
//! A backup is one [`manifest`], which lists immutable chunks of batches. Later backups list the same chunks again.
//! [`retain`] decides what is copied anew and what expires. [`point`] combines the two backups around a point in time,
//! and [`cut`] selects their records. [`excerpt`] gives groups the offsets that match those records, and [`defaults`] gives
//! topics the original's retention. [`document`] adds a checksum to a manifest.
//!
//! A deleted topic can also come from the brokers' [`trash`], whose batches [`salvage`] selects. For both sources,
//! [`verdict`] decides whether one topic can be restored into a running cluster, and [`expiry`] whether its records would stay.
//!
//! Offsets and times are plain integers here, as in the stored JSON. Times are milliseconds since the Unix epoch.

pub mod cut;
pub mod defaults;
pub mod document;
pub mod excerpt;
pub mod expiry;
pub mod manifest;
pub mod point;
pub mod retain;
pub mod salvage;
pub mod trash;
pub mod verdict;
