//! Backs up a cluster to an object store, and restores it to a point in time. It is an ordinary client of the cluster.
//!
//! [`store`] names and checks the objects. [`create`] takes a backup: `copy` uploads the partitions that `source` reads,
//! `tail` adds the records behind open transactions, `consumer_offsets` reads the offsets of transactions, and `lease` lets runs
//! overlap and resume. [`restore`] fills a new cluster: `import` writes the records, `defaults` compares the retention,
//! [`expiry`] refuses records that it would delete, `pins` protects it from KafkaTopics, and `marker` holds the state.
//! `metadata` reads and writes everything but records. The format and the rules are in `ottla-archive`.
//!
//! One topic returns to a running cluster from a backup through [`single`], or from the brokers' `trash` through
//! [`undelete`]. Both fill a `target`, while `room` watches the disks.

mod cluster;
mod consumer_offsets;
mod copy;
pub mod create;
mod defaults;
pub mod expiry;
mod import;
mod lease;
mod marker;
mod metadata;
mod pins;
pub mod restore;
mod room;
pub mod single;
mod source;
pub mod store;
mod tail;
mod target;
mod trash;
pub mod undelete;

pub use cluster::Cluster;

/// Receives the work done and the total, in offsets for a backup and in bytes otherwise.
pub type Progress<'a> = &'a dyn Fn(u64, u64);

/// The result of a backup or a restore.
#[derive(Debug)]
pub struct Outcome {
    /// The point in time, in milliseconds since the Unix epoch.
    pub time: i64,
    /// The size of the chunks that were transferred.
    pub bytes: u64,
    /// One sentence for people.
    pub summary: String,
    /// Messages about everything that was left out or changed.
    pub warnings: Vec<String>,
}

/// The most partitions or objects in transfer.
const PARALLEL: usize = 8;
/// The memory for chunks in transfer.
const TRANSFER_BYTES: u64 = 256 << 20;

/// Returns how many partitions are transferred at a time. Each needs memory for about four chunks.
fn parallelism(chunk_bytes: u64) -> usize {
    ((TRANSFER_BYTES / 4 / chunk_bytes.max(1)) as usize).clamp(1, PARALLEL)
}

fn now() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

fn shown(time: i64) -> String {
    jiff::Timestamp::from_millisecond(time).map_or_else(|_| time.to_string(), |time| format!("{time:.3}"))
}

/// Lists the first few names. A Job's whole message must fit into 4 KiB.
fn some_of(names: &[impl AsRef<str>]) -> String {
    let (first, rest) = names.split_at(names.len().min(5));
    let first = Vec::from_iter(first.iter().map(AsRef::as_ref)).join(", ");
    if rest.is_empty() { first } else { format!("{first} and {} more", rest.len()) }
}

fn contents(manifest: &ottla_archive::manifest::Manifest) -> String {
    let (topics, groups, users) = (manifest.topics.len(), manifest.groups.len(), manifest.metadata.users.len());
    format!("topics: {topics}, groups: {groups}, passwords: {users}")
}

#[cfg(test)]
mod tests {
    #[test]
    fn larger_chunks_get_fewer_workers() {
        assert_eq!([0, 4, 16, 64, 128].map(|mib| super::parallelism(mib << 20)), [8, 8, 4, 1, 1]);
    }
}
