//! A partition's topic id on disk (`partition.metadata`). It distinguishes the leftover folder of a deleted topic from
//! that of a new topic with the same name.

use std::io::IoSlice;
use std::path::Path;

use ottla_vocabulary::TopicId;

use crate::files::{FileError, Files, read_whole};
use crate::layout::PARTITION_METADATA;

/// Two short lines.
const BYTES_MAX: u64 = 4 << 10;

/// Reads the topic id from a partition's folder. Returns `None` if the file is missing or malformed, for example empty
/// after a crash; see [`crate::LogDirectory::is_stray`].
///
/// # Errors
/// On an I/O error.
pub fn read(files: &dyn Files, folder: &Path) -> Result<Option<TopicId>, FileError> {
    Ok(read_whole(files, &folder.join(PARTITION_METADATA), BYTES_MAX)?.and_then(|text| parse(&text)))
}

/// Writes the topic id into a partition's new folder. It is synced together with the first records.
///
/// # Errors
/// On an I/O error.
pub fn write(files: &dyn Files, folder: &Path, topic: TopicId) -> Result<(), FileError> {
    let file = files.create(&folder.join(PARTITION_METADATA))?;
    file.write_at(0, &[IoSlice::new(render(topic).as_bytes())])
}

/// Rewrites the topic id if it never reached the disk. After a failed sync its page counts as clean, so later syncs skip it.
pub(crate) fn rewrite_if_lost(files: &dyn Files, folder: &Path, topic: TopicId) -> Result<(), FileError> {
    files.file(&folder.join(PARTITION_METADATA)).forget_cached(0)?;
    if read(files, folder)? == Some(topic) { Ok(()) } else { write(files, folder, topic) }
}

fn render(topic: TopicId) -> String {
    format!("version: 0\ntopic_id: {topic}")
}

fn parse(text: &[u8]) -> Option<TopicId> {
    let mut lines = str::from_utf8(text).ok()?.lines();
    let version = lines.next()?.strip_prefix("version:")?.trim();
    let topic = lines.next()?.strip_prefix("topic_id:")?.trim();
    let topic = TopicId(topic.parse().ok()?);
    (version == "0" && !topic.0.is_zero()).then_some(topic)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_round_trips_and_a_torn_file_has_none() {
        let topic = TopicId("vPeOCWypqUOSepEvx0cbog".parse().unwrap());
        let text = render(topic);
        assert_eq!(text, "version: 0\ntopic_id: vPeOCWypqUOSepEvx0cbog");
        assert_eq!(parse(text.as_bytes()), Some(topic));
        for torn in 0..text.len() {
            assert_eq!(parse(&text.as_bytes()[..torn]), None);
        }
        assert_eq!(parse(b"version: 1\ntopic_id: vPeOCWypqUOSepEvx0cbog"), None);
        assert_eq!(parse(b"version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAA"), None, "Kafka's word for none");
    }
}
