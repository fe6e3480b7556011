//! Notices changes of a file of settings by reading it periodically. The kubelet replaces the files of a mounted
//! ConfigMap through a link further up their path, which file notifications miss.

use std::io::ErrorKind;
use std::path::PathBuf;
use std::time::Duration;

/// The time between two reads. It is short enough for a person who waits for a new level.
const INTERVAL: Duration = Duration::from_secs(2);

/// A file, and the text that was last seen in it.
#[derive(Debug)]
pub struct FollowedFile {
    path: PathBuf,
    seen: Option<String>,
    /// True if the last read could not decode the file. This keeps the error from being logged again.
    is_invalid: bool,
}

impl FollowedFile {
    /// Follows a file that has not been read yet.
    pub fn new(path: PathBuf) -> FollowedFile {
        FollowedFile { path, seen: None, is_invalid: false }
    }

    /// Waits until the file has another text than the last one returned. A missing or unreadable file is no change.
    pub async fn next(&mut self) -> String {
        loop {
            let path = self.path.clone();
            let read =
                tokio::task::spawn_blocking(|| ottla_text::read_properties(path, ottla_text::FILE_BYTES_MAX)).await;
            match read.unwrap_or_else(|error| Err(error.into())) {
                Ok(text) => {
                    self.is_invalid = false;
                    if self.seen.as_ref() != Some(&text) {
                        return self.seen.insert(text).clone();
                    }
                }
                Err(why) if why.kind() == ErrorKind::InvalidData && !self.is_invalid => {
                    self.is_invalid = true;
                    tracing::warn!("{} has no effect: {why}", self.path.display());
                }
                Err(_) => {}
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_new_text_is_a_change() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        let mut file = FollowedFile::new(path.clone());
        for (text, expected) in [(None, None), (Some("a"), Some("a")), (Some("a"), None), (Some("b"), Some("b"))] {
            if let Some(text) = text {
                std::fs::write(&path, text).unwrap();
            }
            assert_eq!(tokio::time::timeout(INTERVAL * 3, file.next()).await.ok().as_deref(), expected);
        }
    }
}
