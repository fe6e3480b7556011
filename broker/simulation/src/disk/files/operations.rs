//! The file operations of the simulated disk: its implementations of the `commit-log` traits.

use std::io::IoSlice;
use std::ops::Range;
use std::os::fd::BorrowedFd;
use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::{
    Descriptor, Entry, FileError, FileFault, FileMetadata, FileOperation, Files, HeldLock, LogFile,
};
use ottla_vocabulary::Timestamp;

use super::{SimulatedDescriptor, SimulatedDisk, SimulatedFile, SimulatedLock};
use crate::disk::fault::Fault;
use crate::disk::image::Name;

impl Files for SimulatedDisk {
    fn file(&self, path: &Path) -> Arc<dyn LogFile> {
        Arc::new(SimulatedFile { disk: self.clone(), path: path.into() })
    }

    fn create(&self, path: &Path) -> Result<Arc<dyn LogFile>, FileError> {
        self.change(FileOperation::Create, path, |state, fault| {
            let has_folder = path.parent().is_none_or(|folder| state.image.name(folder) == Some(Name::Folder));
            if !has_folder {
                return Err(FileFault::NotFound);
            }
            if state.faults.capacity.is_some_and(|capacity| state.image.used() >= capacity) {
                return Err(FileFault::Full);
            }
            if fault.is_none() || (fault == Some(Fault::PowerLoss) && state.random.percent(50)) {
                match state.image.inode(path) {
                    Some(inode) => state.image.truncate(inode, 0),
                    None => {
                        let inode = state.image.create_file(path);
                        state.image.set_modified(inode, state.now.wall);
                    }
                }
            }
            Ok(())
        })?;
        Ok(self.file(path))
    }

    fn facts(&self, path: &Path) -> Result<Option<FileMetadata>, FileError> {
        self.look(FileOperation::Measure, path, |state| {
            Ok(state.image.name(path).map(|name| match name {
                Name::Folder => FileMetadata { is_folder: true, length: 0, modified: Timestamp(0) },
                Name::File(inode) => FileMetadata {
                    is_folder: false,
                    length: state.image.length(inode),
                    modified: state.image.modified(inode),
                },
            }))
        })
    }

    fn list(&self, folder: &Path) -> Result<Vec<Entry>, FileError> {
        self.look(FileOperation::List, folder, |state| {
            if state.image.name(folder) != Some(Name::Folder) {
                return Err(FileFault::NotFound);
            }
            let entry = |(path, name): (&Path, Name)| {
                let last = path.file_name()?.to_str()?.to_owned();
                Some(Entry { name: last, is_folder: name == Name::Folder })
            };
            Ok(state.image.names_in(folder).filter_map(entry).collect())
        })
    }

    fn create_folder(&self, path: &Path) -> Result<(), FileError> {
        if self.facts(path)?.is_some() {
            return Ok(());
        }
        self.change_names(FileOperation::Create, path, |state| state.image.create_folder(path))
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), FileError> {
        if self.facts(from)?.is_none() {
            return Err(FileError::new(FileOperation::Rename, from, FileFault::NotFound));
        }
        self.change_names(FileOperation::Rename, from, |state| state.image.rename(from, to))
    }

    fn remove(&self, path: &Path) -> Result<(), FileError> {
        if self.facts(path)?.is_none() {
            return Ok(());
        }
        self.change_names(FileOperation::Remove, path, |state| state.image.remove(path))
    }

    fn remove_folder(&self, path: &Path) -> Result<(), FileError> {
        self.remove(path)
    }

    fn sync_folder(&self, folder: &Path) -> Result<(), FileError> {
        self.change(FileOperation::Sync, folder, |state, fault| {
            if state.image.name(folder) != Some(Name::Folder) {
                return Err(FileFault::NotFound);
            }
            if fault.is_none() {
                state.image.sync_folder(folder);
            }
            Ok(())
        })
    }

    fn memory(&self) -> Option<String> {
        Some(self.state.lock().memory.to_string())
    }

    fn lock(&self, path: &Path) -> Result<Box<dyn HeldLock>, FileError> {
        if self.facts(path)?.is_none() {
            self.create(path)?;
        }
        if !self.state.lock().locks.insert(path.to_owned()) {
            return Err(FileError::new(FileOperation::Lock, path, FileFault::Locked));
        }
        Ok(Box::new(SimulatedLock { disk: self.clone(), path: path.to_owned() }))
    }
}

impl HeldLock for SimulatedLock {
    fn sync_together(&self, folders: &[&Path]) -> Result<bool, FileError> {
        if self.disk.state.lock().memory.is_multiple_of(2) {
            return Ok(false); // half of all machines cannot
        }
        // Each step is an operation of its own, so that a fault can interrupt the call anywhere.
        for folder in folders {
            self.disk.list(folder)?.iter().try_for_each(|entry| self.disk.file(&folder.join(&entry.name)).sync())?;
            folder.ancestors().take(2).try_for_each(|folder| self.disk.sync_folder(folder))?;
        }
        Ok(true)
    }
}

impl Drop for SimulatedLock {
    fn drop(&mut self) {
        self.disk.state.lock().locks.remove(&self.path);
    }
}

impl SimulatedFile {
    fn open(&self) -> Result<SimulatedDescriptor, FileError> {
        let inode = self
            .disk
            .look(FileOperation::Open, &self.path, |state| state.image.inode(&self.path).ok_or(FileFault::NotFound))?;
        Ok(SimulatedDescriptor { disk: self.disk.clone(), path: self.path.clone(), inode })
    }
}

impl LogFile for SimulatedFile {
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> Result<usize, FileError> {
        self.open()?.read_at(position, buffer)
    }

    fn write_at(&self, position: u64, slices: &[IoSlice<'_>]) -> Result<(), FileError> {
        let mut bytes: Vec<u8> = slices.iter().flat_map(|slice| slice.iter().copied()).collect();
        self.disk.change(FileOperation::Write, &self.path, |state, fault| {
            let inode = state.image.inode(&self.path).ok_or(FileFault::NotFound)?;
            state.faults.tamper(&self.path, &mut bytes);
            state.write(inode, position, &bytes, fault)
        })
    }

    fn sync(&self) -> Result<(), FileError> {
        self.disk.sync_inode(&self.path, |image| image.inode(&self.path))
    }

    fn forget_cached(&self, from: u64) -> Result<(), FileError> {
        let inode = self.open()?.inode;
        self.disk.state.lock().image.forget_cached(inode, from as usize);
        Ok(())
    }

    fn length(&self) -> Result<u64, FileError> {
        self.disk.look(FileOperation::Measure, &self.path, |state| {
            let inode = state.image.inode(&self.path).ok_or(FileFault::NotFound)?;
            Ok(state.image.length(inode))
        })
    }

    fn truncate(&self, length: u64) -> Result<(), FileError> {
        self.disk.change(FileOperation::Truncate, &self.path, |state, fault| {
            let inode = state.image.inode(&self.path).ok_or(FileFault::NotFound)?;
            if fault.is_none() || (fault == Some(Fault::PowerLoss) && state.random.percent(50)) {
                state.image.truncate(inode, length);
            }
            Ok(())
        })
    }

    fn unreadable(&self) -> Option<Range<u64>> {
        let state = self.disk.state.lock();
        let (path, stretch, is_known) = state.faults.spoiled.as_ref()?;
        (*is_known && *path == *self.path).then(|| stretch.clone())
    }

    fn descriptor(&self) -> Result<Arc<dyn Descriptor>, FileError> {
        Ok(Arc::new(self.open()?))
    }
}

impl Descriptor for SimulatedDescriptor {
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> Result<usize, FileError> {
        if let Some((path, stretch, is_known)) = &mut self.disk.state.lock().faults.spoiled
            && *path == *self.path
            && stretch.start < position + buffer.len() as u64
            && position < stretch.end
        {
            *is_known = true;
            let fault = FileFault::Io("input/output error".to_owned());
            return Err(FileError::new(FileOperation::Read, path, fault));
        }
        let read = self.disk.look(FileOperation::Read, &self.path, |state| {
            let bytes = state.image.bytes(self.inode);
            let from = usize::try_from(position).unwrap_or(usize::MAX).min(bytes.len());
            let read = buffer.len().min(bytes.len() - from);
            buffer[..read].copy_from_slice(&bytes[from..from + read]);
            Ok(read)
        })?;
        self.disk.state.lock().bytes_read += read as u64;
        Ok(read)
    }

    fn read_cached(&self, position: u64, buffer: &mut [u8]) -> Result<Option<usize>, FileError> {
        let is_cold = self.disk.state.lock().faults.is_cold;
        if is_cold { Ok(None) } else { self.read_at(position, buffer).map(Some) }
    }

    fn sync(&self) -> Result<(), FileError> {
        self.disk.sync_inode(&self.path, |_| Some(self.inode))
    }

    fn fd(&self) -> Option<BorrowedFd<'_>> {
        None
    }
}
