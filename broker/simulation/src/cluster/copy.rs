//! Reads a replica's log directly from its disk, bypassing the process and all faults, for the checks in
//! [`committed`](super::committed).

use std::path::{Path, PathBuf};

use ottla_records::{Decompressor, batches};

use super::member::DIRECTORIES;
use crate::disk::image::{Image, Inode, Name};

/// The fields of a batch that distinguish two logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Batch {
    /// The offset of its first record.
    pub(super) base: i64,
    /// The offset after its last record.
    pub(super) next: i64,
    /// The epoch of the leader that appended it.
    pub(super) epoch: i32,
    /// The checksum of its content.
    pub(super) crc: u32,
}

/// A replica's log, as far as it was read.
#[derive(Debug, Default)]
pub(super) struct Copy {
    segments: Vec<Segment>,
    /// The base offset of its first segment.
    pub(super) start: i64,
    /// All complete batches, in order.
    pub(super) batches: Vec<Batch>,
}

/// A segment file, and how much of it was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Segment {
    inode: Inode,
    rewrites: u64,
    bytes: usize,
}

impl Copy {
    /// Reads what was written since the last call. Returns how many of the previously known batches remain.
    pub(super) fn read(&mut self, image: &Image, folder: &Path) -> usize {
        let (bases, segments): (Vec<i64>, Vec<Inode>) = segments(image, folder).unzip();
        let same = |(known, inode): (&Segment, &Inode)| {
            known.inode == *inode
                && known.rewrites == image.rewrites(*inode)
                && known.bytes <= image.bytes(*inode).len()
        };
        let is_new = self.segments.is_empty();
        if !is_new && self.segments.len() <= segments.len() && self.segments.iter().zip(&segments).all(same) {
            let known = self.batches.len();
            self.read_on(image, &segments);
            return known;
        }
        let start = bases.first().copied().unwrap_or(0);
        let before = std::mem::replace(self, Copy { start, ..Copy::default() });
        self.read_on(image, &segments);
        before.batches.iter().zip(&self.batches).take_while(|(before, now)| before == now).count()
    }

    fn read_on(&mut self, image: &Image, segments: &[Inode]) {
        for (place, inode) in segments.iter().enumerate() {
            if self.segments.len() == place {
                self.segments.push(Segment { inode: *inode, rewrites: image.rewrites(*inode), bytes: 0 });
            }
            let segment = &mut self.segments[place];
            // An incomplete batch is partly written or torn, and so not part of the log.
            for batch in batches(&image.bytes(*inode)[segment.bytes..]).map_while(Result::ok) {
                if batch.check_crc().is_err() {
                    break;
                }
                let header = batch.header();
                segment.bytes += batch.bytes().len();
                self.batches.push(Batch {
                    base: header.base_offset.0,
                    next: header.next_offset().0,
                    epoch: header.partition_leader_epoch.0,
                    crc: header.crc,
                });
            }
        }
    }
}

/// Iterates over the base offsets and files of a log's segments, in order.
pub(super) fn segments(image: &Image, folder: &Path) -> impl Iterator<Item = (i64, Inode)> {
    image.names_in(folder).filter_map(|(path, name)| {
        let base = path.file_name()?.to_str()?.strip_suffix(".log")?.parse::<i64>().ok()?;
        if let Name::File(inode) = name { Some((base, inode)) } else { None }
    })
}

/// Returns the folder of a partition in either log directory. A failed disk may keep a deleted folder while the
/// partition is recreated in the other directory, so the folder with the newest file wins. Inodes are compared because
/// clocks jump.
pub(super) fn folder(image: &Image, partition: &str) -> PathBuf {
    let [first, second] = DIRECTORIES.map(|directory| Path::new(directory).join(partition));
    let youngest = |folder: &Path| {
        let files = image.names_in(folder).filter_map(|(_, name)| match name {
            Name::File(inode) => Some(inode),
            Name::Folder => None,
        });
        files.max()
    };
    if youngest(&first) < youngest(&second) { second } else { first }
}

/// A record of a replica's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stored {
    /// Its offset.
    pub offset: i64,
    /// The epoch of the leader that appended it.
    pub epoch: i32,
    /// Its value.
    pub value: Vec<u8>,
}

/// Returns the records of a log on disk, committed or not.
pub(super) fn stored(image: &Image, folder: &Path) -> Vec<Stored> {
    let mut all = Vec::new();
    let mut decompressor = Decompressor::new();
    for (path, name) in image.names_in(folder) {
        let Name::File(inode) = name else { continue };
        if path.extension().is_none_or(|end| end != "log") {
            continue;
        }
        for batch in batches(image.bytes(inode)).map_while(Result::ok) {
            let header = *batch.header();
            for record in batch.records(&mut decompressor, 1 << 20).into_iter().flatten().flatten() {
                let (offset, epoch) = (record.offset.0, header.partition_leader_epoch.0);
                all.push(Stored { offset, epoch, value: record.value.unwrap_or_default().to_vec() });
            }
        }
    }
    all
}
