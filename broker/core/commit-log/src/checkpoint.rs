//! Checkpoint files: small text files with a version line, a count line and one line per entry. Log directories and
//! partitions both have them.
//!
//! This module renders and parses the format, and reads and writes the files that hold one offset per partition. Each
//! file is replaced atomically.

use std::collections::BTreeMap;
use std::fmt::{self, Write};
use std::path::Path;

use ottla_vocabulary::{Offset, PartitionIndex, TopicName, TopicPartition};

use crate::files::{Durability, FileError, Files, read_whole, replace_whole};

/// Enough for about 300,000 partitions with names of maximum length.
const BYTES_MAX: u64 = 128 << 20;

/// The only version of the format.
const VERSION: i32 = 0;

/// Why a checkpoint file cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CheckpointError {
    /// The file could not be read.
    #[error(transparent)]
    File(#[from] FileError),
    /// The file is not a valid checkpoint.
    #[error("line {line} of checkpoint {path} is {what}")]
    Malformed {
        /// The file.
        path: String,
        /// The line number, starting at 1.
        line: usize,
        /// A description of the problem.
        what: String,
    },
    /// The file holds only zero bytes, as some file systems leave it after a power failure.
    #[error("checkpoint {path} holds only zero bytes")]
    Zeroed {
        /// The file.
        path: String,
    },
}

/// Renders a checkpoint from the lines of its entries.
pub(crate) fn render(entries: impl ExactSizeIterator<Item = impl fmt::Display>) -> String {
    let mut text = format!("{VERSION}\n{}\n", entries.len());
    for entry in entries {
        let _infallible = writeln!(text, "{entry}");
    }
    text
}

/// Parses the entries of a checkpoint. An empty file has none: Kafka creates the file before it has anything to write.
pub(crate) fn parse<T>(path: &Path, text: &[u8], entry: impl Fn(&str) -> Option<T>) -> Result<Vec<T>, CheckpointError> {
    let malformed = |line: usize, what: &str| {
        let what = what.to_owned();
        CheckpointError::Malformed { path: path.display().to_string(), line, what }
    };
    let text = str::from_utf8(text).map_err(|_| malformed(1, "not UTF-8"))?;
    let mut lines = text.lines();
    let Some(version) = lines.next() else { return Ok(Vec::new()) };
    if version.parse() != Ok(VERSION) {
        return Err(malformed(1, "an unknown version"));
    }
    let Some(count) = lines.next() else { return Ok(Vec::new()) };
    let count: usize = count.parse().map_err(|_| malformed(2, "not a count of entries"))?;
    let mut entries = Vec::new();
    for (place, line) in lines.enumerate() {
        entries.push(entry(line).ok_or_else(|| malformed(place + 3, "not an entry"))?);
    }
    if entries.len() != count {
        return Err(malformed(2, &format!("a count of {count}, but there are {} entries", entries.len())));
    }
    Ok(entries)
}

/// Reads a checkpoint of offsets by partition. A missing file counts as empty.
///
/// # Errors
/// If the file cannot be read or is malformed.
pub fn read_offsets(files: &dyn Files, path: &Path) -> Result<BTreeMap<TopicPartition, Offset>, CheckpointError> {
    let Some(text) = read_whole(files, path, BYTES_MAX)? else { return Ok(BTreeMap::new()) };
    if !text.is_empty() && text.iter().all(|byte| *byte == 0) {
        return Err(CheckpointError::Zeroed { path: path.display().to_string() });
    }
    let entries = parse(path, &text, |line| {
        let mut words = line.split_whitespace();
        let topic = TopicName::new(words.next()?).ok()?;
        let partition = words.next()?.parse().ok().filter(|index| *index >= 0)?;
        let offset = words.next()?.parse().ok().filter(|offset| *offset >= 0)?;
        let partition = TopicPartition::new(topic, PartitionIndex(partition));
        words.next().is_none().then_some((partition, Offset(offset)))
    })?;
    Ok(entries.into_iter().collect())
}

/// Durably replaces a checkpoint of offsets by partition.
///
/// # Errors
/// On an I/O error. The file then has either its old or its new content.
pub fn write_offsets(
    files: &dyn Files,
    path: &Path,
    offsets: &BTreeMap<TopicPartition, Offset>,
) -> Result<(), FileError> {
    let lines = offsets.iter().map(|(partition, offset)| {
        fmt::from_fn(move |f| write!(f, "{} {} {offset}", partition.topic, partition.partition))
    });
    replace_whole(files, path, render(lines).as_bytes(), Durability::Synced)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_malformed_checkpoint_is_reported_with_its_line() {
        let number = |line: &str| line.parse::<i32>().ok();
        let parse = |text: &str| parse(Path::new("x"), text.as_bytes(), number).map_err(|error| error.to_string());
        assert_eq!(parse(""), Ok(vec![]));
        assert_eq!(parse("0\n"), Ok(vec![]));
        assert_eq!(parse("0\n0\n"), Ok(vec![]));
        assert_eq!(parse("0\n2\n7\n8\n"), Ok(vec![7, 8]));
        assert_eq!(parse("1\n0\n"), Err("line 1 of checkpoint x is an unknown version".into()));
        assert_eq!(parse("0\nx\n"), Err("line 2 of checkpoint x is not a count of entries".into()));
        assert_eq!(parse("0\n1\nx\n"), Err("line 3 of checkpoint x is not an entry".into()));
        assert_eq!(
            parse("0\n3\n1\n2\n"),
            Err("line 2 of checkpoint x is a count of 3, but there are 2 entries".into())
        );
    }
}
