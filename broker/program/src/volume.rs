//! Makes a node's volume describe itself: `--keep` copies a file onto it, and `ottla-broker volume` prints that copy with
//! the ids of the node. The operator has its record of the cluster kept this way; the node does not interpret it.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context, Result};
use ottla_commit_log::files::{Durability, replace_whole};
use ottla_commit_log::layout::META_PROPERTIES;
use ottla_config::Properties;
use ottla_disk::Disk;
use ottla_logging::FollowedFile;

use crate::options::Volume;

/// The name of the copy. Like Ottla, Kafka ignores unknown files in a log directory.
const KEPT: &str = "ottla-kept";
/// The delay after a failed write, as on a full disk.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// Keeps a current copy of `source` in a log directory.
pub(crate) async fn keep(source: PathBuf, directory: PathBuf) {
    let mut file = FollowedFile::new(source.clone());
    loop {
        let (text, path) = (file.next().await, directory.join(KEPT));
        let written = tokio::task::spawn_blocking(move || write(&path, &text)).await;
        if let Err(error) = written.unwrap_or_else(|error| Err(error.into())) {
            tracing::warn!("cannot keep a copy of {}, and will try again: {error:#}", source.display());
            tokio::time::sleep(RETRY_INTERVAL).await;
            file = FollowedFile::new(source.clone());
        }
    }
}

/// Writes the time and the text. An unchanged text keeps its time, so that a restart does not make it the newest.
fn write(path: &Path, text: &str) -> Result<()> {
    let present = std::fs::read_to_string(path).unwrap_or_default();
    if present.split_once("\n\n").is_none_or(|(_, kept)| kept != text) {
        let copy = format!("kept.at={}\n\n{text}", UNIX_EPOCH.elapsed()?.as_millis());
        replace_whole(&Disk::new(4), path, copy.as_bytes(), Durability::Synced)?;
    }
    Ok(())
}

/// Returns the lines that describe a volume. There are none if it has no formatted log directory.
///
/// # Errors
/// If the volume cannot be read.
pub(crate) fn describe(options: &Volume) -> Result<Vec<String>> {
    if options.hold {
        std::thread::sleep(Duration::MAX);
    }
    let found = log_directory(&options.path).with_context(|| format!("read {}", options.path.display()))?;
    let Some(directory) = found else { return Ok(Vec::new()) };
    let mut lines = ids(&directory).with_context(|| format!("read {META_PROPERTIES} in {}", directory.display()))?;
    match std::fs::read(directory.join(KEPT)) {
        Ok(copy) => lines.push(String::from_utf8_lossy(&copy).into_owned()),
        Err(error) if error.kind() == ErrorKind::NotFound => {}
        Err(error) => return Err(error).with_context(|| format!("read {KEPT} in {}", directory.display())),
    }
    Ok(lines)
}

/// Returns the lines with the two ids. [`Disk`] cannot read them from a read-only mount, because it opens files for writing.
fn ids(directory: &Path) -> Result<Vec<String>> {
    let meta = Properties::parse(&std::fs::read_to_string(directory.join(META_PROPERTIES))?)?;
    let line = |key| meta.get(key).map(|id| format!("{key}={id}")).with_context(|| format!("it has no {key}"));
    ["cluster.id", "node.id"].into_iter().map(line).collect()
}

/// Returns the log directory that was formatted last. A volume has several if it has served nodes with different ids.
fn log_directory(volume: &Path) -> std::io::Result<Option<PathBuf>> {
    let mut formatted = Vec::new();
    for entry in std::fs::read_dir(volume)? {
        let entry = entry?;
        let meta = entry.path().join(META_PROPERTIES);
        if entry.file_name().to_string_lossy().starts_with("kafka-log") && meta.try_exists()? {
            formatted.push((meta.metadata()?.modified()?, entry.path()));
        }
    }
    Ok(formatted.into_iter().max().map(|(_, path)| path))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The paused clock advances only while no file is being read or written.
    #[tokio::test(start_paused = true)]
    async fn a_volume_shows_its_ids_and_the_latest_copy_even_after_a_failed_write() {
        let folder = tempfile::tempdir().unwrap();
        let (source, directory) = (folder.path().join("source"), folder.path().join("kafka-log7"));
        let described = async || {
            tokio::time::sleep(2 * RETRY_INTERVAL).await;
            describe(&Volume { path: folder.path().to_owned(), hold: false }).unwrap().join("\n")
        };
        std::fs::write(&source, "first").unwrap();
        tokio::spawn(keep(source.clone(), directory.clone()));
        assert_eq!(described().await, "");

        std::fs::create_dir(&directory).unwrap();
        std::fs::write(directory.join(META_PROPERTIES), "version=1\ncluster.id=abc\nnode.id=7\n").unwrap();
        let text = described().await;
        assert!(text.starts_with("cluster.id=abc\nnode.id=7\nkept.at=") && text.ends_with("\n\nfirst"), "{text}");
        std::fs::write(&source, "second").unwrap();
        assert!(described().await.ends_with("\n\nsecond"));

        std::fs::write(directory.join(KEPT), "kept.at=1\n\nsecond").unwrap();
        tokio::spawn(keep(source, directory));
        assert!(described().await.ends_with("kept.at=1\n\nsecond"), "a restart does not date the copy again");
    }
}
