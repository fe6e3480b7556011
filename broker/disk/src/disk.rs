//! Path and folder operations on a real file system.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use ottla_commit_log::{Entry, FileError, FileMetadata, FileOperation, Files, HeldLock, LogFile};
use ottla_vocabulary::Timestamp;
use ottla_waiting::blocking;

use crate::descriptors::Descriptors;
use crate::fault::refuse;
use crate::handle::Handle;
use crate::lock::DirectoryLock;
use crate::reserve::Reserve;
use crate::{cached, file_system};

/// The file system of this machine. All log directories of a process share one, and with it the budget of open files.
#[derive(Clone, Debug)]
pub struct Disk {
    descriptors: Arc<Descriptors>,
    memory: Option<String>,
    reserve: Option<Arc<Reserve>>,
}

impl Disk {
    /// Creates a disk that keeps at most this many files open.
    pub fn new(descriptors_budget: usize) -> Disk {
        Disk { descriptors: Arc::new(Descriptors::new(descriptors_budget)), memory: memory(), reserve: None }
    }

    /// Sets space aside, so that the metadata log in this folder can still be written when the disk is full.
    #[must_use]
    pub fn with_reserve_for(self, folder: PathBuf) -> Disk {
        Disk { reserve: Some(Arc::new(Reserve::new(folder))), ..self }
    }

    /// Returns the number of files that its handles have open.
    pub fn open_files(&self) -> usize {
        self.descriptors.open()
    }

    fn handle(&self, path: &Path) -> Arc<Handle> {
        Handle::new(path, &self.descriptors, self.reserve.as_ref().filter(|reserve| reserve.covers(path)).cloned())
    }

    fn entries(&self, folder: &Path) -> io::Result<Vec<Entry>> {
        let mut entries = Vec::new();
        for entry in self.descriptors.open_with_room(|| fs::read_dir(folder))? {
            let entry = entry?;
            let Ok(name) = entry.file_name().into_string() else { continue };
            let mut is_folder = entry.file_type()?.is_dir();
            if entry.file_type()?.is_symlink() {
                is_folder = fs::metadata(entry.path()).is_ok_and(|target| target.is_dir());
            }
            entries.push(Entry { name, is_folder });
        }
        Ok(entries)
    }
}

impl Files for Disk {
    fn file(&self, path: &Path) -> Arc<dyn LogFile> {
        self.handle(path)
    }

    fn create(&self, path: &Path) -> Result<Arc<dyn LogFile>, FileError> {
        Ok(self.handle(path).create()?)
    }

    fn facts(&self, path: &Path) -> Result<Option<FileMetadata>, FileError> {
        let metadata = match cached::metadata(path).unwrap_or_else(|| blocking(|| fs::metadata(path))) {
            Ok(metadata) => metadata,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(refuse(FileOperation::Measure, path, &error)),
        };
        let modified = metadata.modified().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
        let modified = modified.and_then(|since| i64::try_from(since.as_millis()).ok()).unwrap_or(0);
        Ok(Some(FileMetadata { is_folder: metadata.is_dir(), length: metadata.len(), modified: Timestamp(modified) }))
    }

    fn list(&self, folder: &Path) -> Result<Vec<Entry>, FileError> {
        blocking(|| self.entries(folder)).map_err(|error| refuse(FileOperation::List, folder, &error))
    }

    fn create_folder(&self, path: &Path) -> Result<(), FileError> {
        blocking(|| fs::create_dir_all(path)).map_err(|error| refuse(FileOperation::Create, path, &error))
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), FileError> {
        let rename = || blocking(|| fs::rename(from, to)).map_err(|error| refuse(FileOperation::Rename, from, &error));
        // On XFS a rename needs space too, and every deletion begins with one.
        match self.reserve.as_ref().filter(|reserve| reserve.is_beside(from)) {
            Some(reserve) => reserve.spend(from, rename),
            None => rename(),
        }
    }

    fn remove(&self, path: &Path) -> Result<(), FileError> {
        gone(blocking(|| fs::remove_file(path)), path)
    }

    fn remove_folder(&self, path: &Path) -> Result<(), FileError> {
        gone(blocking(|| fs::remove_dir_all(path)), path)
    }

    fn sync_folder(&self, folder: &Path) -> Result<(), FileError> {
        let opened = self.descriptors.open_with_room(|| blocking(|| File::open(folder)));
        let opened = opened.map_err(|error| refuse(FileOperation::Open, folder, &error))?;
        blocking(|| opened.sync_all()).map_err(|error| refuse(FileOperation::Sync, folder, &error))
    }

    fn memory(&self) -> Option<String> {
        self.memory.clone()
    }

    fn lock(&self, path: &Path) -> Result<Box<dyn HeldLock>, FileError> {
        Ok(Box::new(blocking(|| DirectoryLock::take(path))?))
    }
}

impl HeldLock for DirectoryLock {
    fn sync_together(&self, folders: &[&Path]) -> Result<bool, FileError> {
        blocking(|| file_system::sync(self, folders))
    }
}

/// Identifies the page cache by the machine's boot id and the pod. A replacement pod may get its volumes back from
/// another machine, or from one that had lost them. `/dev/shm` is mounted once per pod and survives container restarts,
/// so its creation time distinguishes pods.
fn memory() -> Option<String> {
    let machine = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    let mounted = fs::metadata("/dev/shm").ok()?.created().ok()?;
    let mounted = mounted.duration_since(UNIX_EPOCH).ok()?;
    Some(format!("{} {}", machine.trim(), mounted.as_nanos()))
}

fn gone(removed: io::Result<()>, path: &Path) -> Result<(), FileError> {
    match removed {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(refuse(FileOperation::Remove, path, &error)),
        _ => Ok(()),
    }
}
