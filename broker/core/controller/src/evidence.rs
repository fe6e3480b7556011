//! Three small files beside the metadata log, with what a node must remember to notice that metadata was lost. Kafka and
//! older releases ignore them. `history` draws the conclusions.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_commit_log::{FileError, Files, LogFile};
use ottla_quorum::LogEnd;
use ottla_records::crc::crc32c;
use ottla_vocabulary::{LeaderEpoch, Offset};

/// Holds the high watermark, the epoch of the record before it, and their checksum. The file is overwritten at each commit
/// and never synced: after a power failure, an older or a damaged one merely proves less.
const COMMITTED: &str = "ottla-committed";
const COMMITTED_BYTES: usize = 16;
/// Marks the log of a controller that began empty, until it has caught up.
pub(crate) const NEW: &str = "ottla-new";
/// Marks a log with committed records that a leader lacked, until it has caught up with another.
pub(crate) const DIVERGED: &str = "ottla-diverged";

/// The files of one metadata log.
#[derive(Debug)]
pub(crate) struct Evidence {
    files: Arc<dyn Files>,
    folder: PathBuf,
    committed: Arc<dyn LogFile>,
    /// The marks that exist.
    marks: Vec<&'static str>,
}

/// Returns whether the log in a folder is marked as diverged.
pub(crate) fn has_diverged(files: &dyn Files, folder: &Path) -> Result<bool, FileError> {
    Ok(files.facts(&folder.join(DIVERGED))?.is_some())
}

impl Evidence {
    /// Finds the marks among the names of a folder's files.
    pub(crate) fn open(files: &Arc<dyn Files>, folder: &Path, has_file: impl Fn(&str) -> bool) -> Evidence {
        let marks = [NEW, DIVERGED].into_iter().filter(|name| has_file(name)).collect();
        let committed = files.file(&folder.join(COMMITTED));
        Evidence { files: files.clone(), folder: folder.to_owned(), committed, marks }
    }

    /// Reads the end of the committed records. Returns `None` if the file is missing or damaged.
    pub(crate) fn read_committed(&self) -> Option<LogEnd> {
        let mut bytes = [0; COMMITTED_BYTES];
        self.committed.read_at(0, &mut bytes).ok()?;
        let (offset, rest) = bytes.split_first_chunk()?;
        let end =
            LogEnd::new(LeaderEpoch(i32::from_be_bytes(*rest.first_chunk()?)), Offset(i64::from_be_bytes(*offset)));
        (encode(end) == bytes).then_some(end)
    }

    /// Stores the end of the committed records. A full disk must not stop commits, so errors are only logged.
    pub(crate) fn write_committed(&mut self, end: LogEnd) {
        let bytes = encode(end);
        let written = match self.committed.write_at(0, &[IoSlice::new(&bytes)]) {
            Err(error) if error.is_not_found() => self.files.create(&self.folder.join(COMMITTED)).and_then(|file| {
                self.committed = file;
                self.committed.write_at(0, &[IoSlice::new(&bytes)])
            }),
            written => written,
        };
        if let Err(error) = written {
            tracing::debug!("store the high watermark of the metadata log: {error}");
        }
    }

    pub(crate) fn is_marked(&self, name: &'static str) -> bool {
        self.marks.contains(&name)
    }

    /// Removes the marks, because the log has caught up with a leader. A mark that stays is removed after the next start.
    pub(crate) fn clear_marks(&mut self) {
        for name in self.marks.drain(..) {
            let removed = self.files.remove(&self.folder.join(name));
            if let Err(error) = removed.and_then(|()| self.files.sync_folder(&self.folder)) {
                tracing::warn!("cannot record that the metadata log has caught up: {error}");
            }
        }
    }

    pub(crate) fn mark(&mut self, name: &'static str) -> Result<(), FileError> {
        if !self.is_marked(name) {
            self.files.create(&self.folder.join(name))?.sync()?;
            self.files.sync_folder(&self.folder)?;
            self.marks.push(name);
        }
        Ok(())
    }
}

fn encode(end: LogEnd) -> Vec<u8> {
    let fields = [&end.offset.0.to_be_bytes()[..], &end.epoch.0.to_be_bytes()].concat();
    [&fields[..], &crc32c(&fields).to_be_bytes()].concat()
}
