//! Plants [`Mutant::EarlierBatchesForgotten`](super::Mutant) in the files of a process that has ended.

use std::path::{Path, PathBuf};

use ottla_commit_log::files::{Durability, replace_whole};
use ottla_records::crc::crc32c;

use crate::cluster::{copy, mixed};
use crate::disk::SimulatedDisk;
use crate::disk::image::Image;

/// A producer snapshot has a version, a checksum and a count, and then entries that begin with a producer id.
const HEADER_BYTES: usize = 10;
const ENTRY_BYTES: usize = 46;

/// Leaves only each producer's last batch in the snapshots of the mixed topics.
pub(in crate::cluster) fn keep_last_batches(disk: &SimulatedDisk) {
    for topic in mixed::TOPICS {
        let snapshots: Vec<(PathBuf, Vec<u8>)> = disk.inspect(|image| {
            let folder = copy::folder(image, &format!("{topic}-0"));
            image.names_in(&folder).filter_map(|(path, _)| Some((path.to_owned(), shortened(image, path)?))).collect()
        });
        for (path, bytes) in snapshots {
            replace_whole(disk, &path, &bytes, Durability::Synced).expect("this disk refuses nothing yet");
        }
    }
}

/// Returns the new content of a file, if it is an intact snapshot.
fn shortened(image: &Image, path: &Path) -> Option<Vec<u8>> {
    let bytes = image.bytes(image.inode(path)?);
    let (entries, _) = bytes.get(HEADER_BYTES..)?.as_chunks::<ENTRY_BYTES>();
    if path.extension()? != "snapshot" || bytes[2..6] != crc32c(&bytes[6..]).to_be_bytes() {
        return None;
    }
    let last: Vec<_> = entries.chunk_by(|one, next| one[..8] == next[..8]).filter_map(<[_]>::last).copied().collect();
    let counted = [&(last.len() as u32).to_be_bytes(), last.as_flattened()].concat();
    Some([&bytes[..2], &crc32c(&counted).to_be_bytes(), &counted].concat())
}
