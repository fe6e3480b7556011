//! Plants [`Mutant::TrailPositionsForgotten`](super::Mutant) in the files of a process that has ended.

use std::path::PathBuf;

use ottla_audit::TOPIC;
use ottla_commit_log::files::{Durability, replace_whole};
use ottla_records::{Decompressor, batches};

use crate::cluster::copy;
use crate::disk::SimulatedDisk;
use crate::disk::image::Image;

/// Sets the last key of the audit topic to zero.
pub(in crate::cluster) fn forget_position(disk: &SimulatedDisk) {
    if let Some((path, bytes)) = disk.inspect(altered_segment) {
        replace_whole(disk, &path, &bytes, Durability::Synced).expect("this disk refuses nothing yet");
    }
}

/// Returns the last segment with its new content. The key keeps its length, so that the indexes stay valid.
fn altered_segment(image: &Image) -> Option<(PathBuf, Vec<u8>)> {
    let folder = copy::folder(image, &format!("{TOPIC}-0"));
    let (base, inode) = copy::segments(image, &folder).last()?;
    let mut whole: Vec<_> = batches(image.bytes(inode)).map_while(Result::ok).collect();
    let batch = whole.pop().filter(|batch| batch.check_crc().is_ok())?;
    let mut decompressor = Decompressor::new();
    let record = batch.records(&mut decompressor, 1 << 20).ok()?.map_while(Result::ok).last()?;
    let key = record.key?;
    let mut records = batch.records_bytes().to_vec();
    let before_value = records.len() - record.value?.len();
    let at = records[..before_value].windows(key.len()).rposition(|window| window == key)?;
    records[at..at + key.len()].fill(b'0');
    let mut header = *batch.header();
    header.seal(&records);
    let mut bytes: Vec<u8> = whole.iter().flat_map(|earlier| earlier.bytes()).copied().collect();
    bytes.extend(header.to_bytes());
    bytes.extend(records);
    Some((folder.join(format!("{base:020}.log")), bytes))
}
