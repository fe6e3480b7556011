//! Finds partitions that begin with messages in the formats before Kafka 0.11, which the broker cannot read.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

use ottla_records::{BatchError, BatchHeader, HEADER_BYTES};

use super::{Finding, Kind};

const OLD: &str = "has messages in a format from before Kafka 0.11; delete those records, or mirror the cluster";

/// Returns the obstacles in a log directory. Kafka may be removing files meanwhile.
pub(super) fn inspect(directory: &Path) -> Vec<Finding> {
    let judge = |path: &Path, is_old: io::Result<bool>| {
        let detail = match is_old {
            Ok(true) => OLD.to_owned(),
            Err(error) if error.kind() != ErrorKind::NotFound => {
                format!("cannot be read: {error}; run the check as Kafka's user")
            }
            Ok(false) | Err(_) => return None,
        };
        Some(Kind::Obstacle.of(path.display().to_string(), detail))
    };
    match list(directory) {
        Ok(paths) => {
            paths.iter().filter(|path| is_partition(path)).filter_map(|path| judge(path, begins_old(path))).collect()
        }
        Err(error) => Vec::from_iter(judge(directory, Err(error))),
    }
}

fn list(folder: &Path) -> io::Result<Vec<PathBuf>> {
    folder.read_dir()?.map(|entry| Ok(entry?.path())).collect()
}

fn is_partition(path: &Path) -> bool {
    path.to_string_lossy().rsplit_once('-').is_some_and(|(_, number)| number.parse::<u32>().is_ok()) && path.is_dir()
}

fn begins_old(folder: &Path) -> io::Result<bool> {
    let mut segments = list(folder)?;
    segments.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
    segments.sort();
    for segment in segments {
        let mut header = Vec::new();
        if 0 < File::open(segment)?.take(HEADER_BYTES as u64).read_to_end(&mut header)? {
            return Ok(matches!(BatchHeader::parse(&header), Err(BatchError::Legacy { .. })));
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_partition_with_old_messages_is_an_obstacle() {
        let directory = tempfile::tempdir().unwrap();
        for (name, magic) in [("old-0", 1), ("new-0", 2), ("old-1.0a-delete", 1)] {
            let (folder, mut header) = (directory.path().join(name), [0; HEADER_BYTES]);
            (header[11], header[16]) = (49, magic);
            std::fs::create_dir(&folder).unwrap();
            std::fs::write(folder.join("00000000000000000000.log"), []).unwrap();
            std::fs::write(folder.join("00000000000000000007.log"), header).unwrap();
        }
        let old = directory.path().join("old-0").display().to_string();
        assert_eq!(inspect(directory.path()), [Kind::Obstacle.of(old, OLD)]);
    }
}
