//! The simulated disk, and its implementation of the `Files` trait of `commit-log`.

use std::collections::BTreeSet;
use std::fmt;
use std::io::IoSlice;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_commit_log::{Act, Descriptor, Entry, Facts, FileError, FileFault, Files, LogFile};
use ottla_vocabulary::{Now, Timestamp};
use parking_lot::Mutex;

use super::fault::{DishonestSyncs, Fault, Faults, Refusal};
use super::image::{Image, Inode, Name};
use crate::random::Random;

/// An in-memory disk. Clones share the same state.
#[derive(Clone)]
pub struct SimulatedDisk {
    state: Arc<Mutex<State>>,
}

/// A handle to a file by its name.
#[derive(Clone, Debug)]
pub struct SimulatedFile {
    disk: SimulatedDisk,
    path: PathBuf,
}

/// An open file, which stays valid if the file is renamed or removed.
#[derive(Clone, Debug)]
pub struct SimulatedDescriptor {
    disk: SimulatedDisk,
    path: PathBuf,
    inode: Inode,
}

/// The lock on a directory.
#[derive(Debug)]
pub struct SimulatedLock {
    disk: SimulatedDisk,
    path: PathBuf,
}

#[derive(Debug)]
struct State {
    image: Image,
    faults: Faults,
    random: Random,
    /// The number of operations that changed or synced something.
    operations: u64,
    is_without_power: bool,
    /// Identifies the page cache. It changes with each power loss.
    memory: u64,
    faults_met: u64,
    /// The failed operations, in order.
    refusals: Vec<Refusal>,
    /// The files and folders for which a sync failed.
    syncs_failed: Vec<PathBuf>,
    locks: BTreeSet<PathBuf>,
    /// The time given to new writes and failures.
    now: Now,
    /// The log of operations, once it has been requested.
    story: Option<Vec<String>>,
}

impl fmt::Debug for SimulatedDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Omit the contents, because every file handle includes the disk.
        f.debug_struct("SimulatedDisk").field("operations", &self.operations()).finish_non_exhaustive()
    }
}

impl SimulatedDisk {
    /// Creates an empty disk. The seed determines how writes are torn.
    pub fn new(seed: u64) -> SimulatedDisk {
        SimulatedDisk::of(Image::empty(), seed, seed, Now::default())
    }

    fn of(image: Image, seed: u64, memory: u64, now: Now) -> SimulatedDisk {
        let state = State {
            image,
            faults: Faults::default(),
            random: Random::new(seed),
            operations: 0,
            is_without_power: false,
            memory,
            faults_met: 0,
            refusals: Vec::new(),
            syncs_failed: Vec::new(),
            locks: BTreeSet::new(),
            now,
            story: None,
        };
        SimulatedDisk { state: Arc::new(Mutex::new(state)) }
    }

    /// Returns the number of operations that changed or synced something. [`SimulatedDisk::plan`] uses the same
    /// numbering.
    pub fn operations(&self) -> u64 {
        self.state.lock().operations
    }

    /// Returns the number of operations that hit a fault.
    pub fn faults_met(&self) -> u64 {
        self.state.lock().faults_met
    }

    /// Returns the operations that failed since the process started, in order. "Not found" does not count as a failure.
    pub fn refusals(&self) -> Vec<Refusal> {
        self.state.lock().refusals.clone()
    }

    /// Returns the number of failed operations.
    pub fn refusal_count(&self) -> usize {
        self.state.lock().refusals.len()
    }

    /// Returns the files and folders for which a sync failed.
    pub fn syncs_failed(&self) -> Vec<PathBuf> {
        self.state.lock().syncs_failed.clone()
    }

    /// Returns whether the machine still has power.
    pub fn has_power(&self) -> bool {
        !self.state.lock().is_without_power
    }

    /// Plans a fault for the operation with this number.
    pub fn plan(&self, operation: u64, fault: Fault) {
        self.state.lock().faults.planned.insert(operation, fault);
    }

    /// Sets or removes the capacity limit.
    pub fn set_capacity(&self, capacity: Option<u64>) {
        self.state.lock().faults.capacity = capacity;
    }

    /// Returns the capacity and the free space, if a capacity is set.
    pub fn volume(&self) -> Option<(u64, u64)> {
        let state = self.state.lock();
        state.faults.capacity.map(|capacity| (capacity, capacity.saturating_sub(state.image.used())))
    }

    /// Sets whether all reads fail.
    pub fn set_reads_fail(&self, fail: bool) {
        self.state.lock().faults.reads_fail = fail;
    }

    /// Makes a range of a file unreadable, like a bad sector.
    pub fn spoil(&self, path: &Path, stretch: Range<u64>) {
        self.state.lock().faults.spoiled = Some((path.to_owned(), stretch, false));
    }

    /// Makes opening paths with this suffix fail with "too many open files". `None` clears the fault.
    pub fn set_unopenable(&self, end: Option<&'static str>) {
        self.state.lock().faults.unopenable = end;
    }

    /// Makes every change and sync under a folder fail, as if it were a separate, broken disk.
    pub fn break_folder(&self, folder: &Path) {
        self.state.lock().faults.broken = Some(folder.to_owned());
    }

    /// Returns whether a folder is broken.
    pub fn is_broken(&self) -> bool {
        self.state.lock().faults.broken.is_some()
    }

    /// Sets whether all syncs fail.
    pub fn set_syncs_fail(&self, fail: bool) {
        self.state.lock().faults.syncs_fail = fail;
    }

    /// Sets or clears a way in which syncs falsely report success.
    pub fn set_dishonest(&self, dishonest: Option<DishonestSyncs>) {
        self.state.lock().faults.dishonest = dishonest;
    }

    /// Enables or disables the planted bug that makes compaction drop markers.
    pub fn set_drops_markers(&self, drops: bool) {
        self.state.lock().faults.drops_markers = drops;
    }

    /// Sets the time given to later writes and failures.
    pub fn set_now(&self, now: Now) {
        self.state.lock().now = now;
    }

    /// Returns the operations since the last call, one per line. The first call starts the recording.
    pub fn story(&self) -> Vec<String> {
        self.state.lock().story.replace(Vec::new()).unwrap_or_default()
    }

    /// Flips a random bit of a file. Returns the position of the byte, unless the file is empty or missing.
    pub fn flip_bit(&self, path: &Path) -> Option<u64> {
        let state = &mut *self.state.lock();
        let inode = state.image.inode(path)?;
        state.image.flip_bit(inode, &mut state.random)
    }

    /// Gives a checker access to the disk's contents, bypassing all faults.
    pub(crate) fn inspect<T>(&self, look: impl FnOnce(&Image) -> T) -> T {
        look(&self.state.lock().image)
    }

    /// Returns the total size of all linked files.
    pub fn used(&self) -> u64 {
        self.state.lock().image.used()
    }

    /// Returns the disk as the next process finds it after a kill, which loses nothing.
    #[must_use]
    pub fn after_kill(&self, seed: u64) -> SimulatedDisk {
        let state = self.state.lock();
        SimulatedDisk::of(state.image.clone(), seed, state.memory, state.now)
    }

    /// Returns the disk as the next process finds it after a power loss. The seed chooses which unsynced writes
    /// survive.
    #[must_use]
    pub fn after_power_loss(&self, seed: u64) -> SimulatedDisk {
        let mut random = Random::new(seed);
        let state = self.state.lock();
        let image = state.image.after_power_loss(&mut random);
        let seed = random.number();
        SimulatedDisk::of(image, seed, seed, state.now)
    }

    /// Runs an operation that changes or syncs something. `change` gets the fault that interrupts it, if any.
    fn change<T>(
        &self,
        act: Act,
        path: &Path,
        change: impl FnOnce(&mut State, Option<Fault>) -> Result<T, FileFault>,
    ) -> Result<T, FileError> {
        let state = &mut *self.state.lock();
        let changed = SimulatedDisk::change_in(state, act, path, change);
        state.note(&changed);
        changed
    }

    fn change_in<T>(
        state: &mut State,
        act: Act,
        path: &Path,
        change: impl FnOnce(&mut State, Option<Fault>) -> Result<T, FileFault>,
    ) -> Result<T, FileError> {
        let refuse = |fault| FileError::new(act, path, fault);
        if state.is_without_power {
            return Err(refuse(without_power()));
        }
        if state.faults.is_unopenable(path) && matches!(act, Act::Create | Act::Write | Act::Truncate | Act::Sync) {
            // As on a real disk, failing to open a file for a sync is not a failed sync.
            let act = if act == Act::Sync { Act::Open } else { act };
            return Err(FileError::new(act, path, FileFault::Descriptors));
        }
        let operation = state.operations;
        state.operations += 1;
        let mut fault = state.faults.planned.get(&operation).copied();
        let is_broken = state.faults.broken.as_ref().is_some_and(|folder| path.starts_with(folder));
        if is_broken || (act == Act::Sync && state.faults.syncs_fail) {
            fault = fault.or(Some(Fault::Io));
        }
        state.faults_met += u64::from(fault.is_some());
        if let Some(story) = &mut state.story {
            let fault = fault.map_or(String::new(), |fault| format!(": {fault:?}"));
            story.push(format!("disk {operation}: {act:?} {}{fault}", path.display()));
        }
        if fault.is_some() && act == Act::Sync {
            state.syncs_failed.push(path.to_owned());
        }
        let is_folder = state.image.name(path) == Some(Name::Folder);
        let lies = |dishonest: &DishonestSyncs| match dishonest {
            DishonestSyncs::Skipped(part) => path.to_string_lossy().contains(part),
            DishonestSyncs::OfFoldersSkipped => is_folder,
            DishonestSyncs::FailuresHidden => true,
        };
        let dishonest =
            state.faults.dishonest.filter(|_| act == Act::Sync && fault != Some(Fault::PowerLoss)).filter(lies);
        if dishonest.is_some_and(|dishonest| dishonest != DishonestSyncs::FailuresHidden) {
            fault = Some(Fault::PowerLoss); // with this fault, a sync changes nothing
        }
        let changed = change(state, fault);
        if dishonest.is_some() {
            return changed.map_err(refuse);
        }
        match fault {
            None => changed.map_err(refuse),
            Some(Fault::PowerLoss) => {
                state.is_without_power = true;
                Err(refuse(without_power()))
            }
            Some(Fault::Io) => Err(refuse(FileFault::Io("input/output error".to_owned()))),
            Some(Fault::Full) => Err(refuse(FileFault::Full)),
        }
    }

    /// Changes directory entries atomically. With a power loss, the change may or may not happen.
    fn change_names(&self, act: Act, path: &Path, change: impl FnOnce(&mut State)) -> Result<(), FileError> {
        self.change(act, path, |state, fault| {
            if fault.is_none() || (fault == Some(Fault::PowerLoss) && state.random.percent(50)) {
                change(state);
            }
            Ok(())
        })
    }

    fn look<T>(
        &self,
        act: Act,
        path: &Path,
        look: impl FnOnce(&State) -> Result<T, FileFault>,
    ) -> Result<T, FileError> {
        let state = &mut *self.state.lock();
        let looked = if state.is_without_power {
            Err(without_power())
        } else if matches!(act, Act::Open | Act::Read) && state.faults.is_unopenable(path) {
            Err(FileFault::Descriptors)
        } else if act == Act::Read && state.faults.reads_fail {
            Err(FileFault::Io("input/output error".to_owned()))
        } else {
            look(state)
        };
        let looked = looked.map_err(|fault| FileError::new(act, path, fault));
        state.note(&looked);
        looked
    }

    fn sync_inode(&self, path: &Path, find: impl FnOnce(&Image) -> Option<Inode>) -> Result<(), FileError> {
        self.change(Act::Sync, path, |state, fault| {
            let inode = find(&state.image).ok_or(FileFault::NotFound)?;
            match fault {
                None => state.image.sync(inode),
                Some(Fault::PowerLoss) => {} // what survives is chosen with everything else
                Some(Fault::Io | Fault::Full) => state.image.lose_waiting(inode, &mut state.random),
            }
            Ok(())
        })
    }
}

impl State {
    /// Records a failed operation.
    fn note<T>(&mut self, done: &Result<T, FileError>) {
        if let Err(error) = done
            && !error.is_not_found()
        {
            self.refusals.push(Refusal { at: self.now.instant, error: error.clone() });
        }
    }

    /// Writes the bytes, or only a prefix if the disk is full or there is a fault.
    fn write(&mut self, inode: Inode, position: u64, bytes: &[u8], fault: Option<Fault>) -> Result<(), FileFault> {
        let grows = (position + bytes.len() as u64).saturating_sub(self.image.length(inode));
        let room = self.faults.capacity.map_or(u64::MAX, |capacity| capacity.saturating_sub(self.image.used()));
        let mut written = bytes.len();
        if grows > room {
            written = written.saturating_sub((grows - room) as usize);
        }
        if fault.is_some() {
            written = written.min(self.random.index(bytes.len() + 1));
        }
        self.image.write(inode, position, &bytes[..written]);
        self.image.set_modified(inode, self.now.wall);
        if grows > room { Err(FileFault::Full) } else { Ok(()) }
    }
}

impl Files for SimulatedDisk {
    type File = SimulatedFile;
    type Lock = SimulatedLock;

    fn file(&self, path: &Path) -> SimulatedFile {
        SimulatedFile { disk: self.clone(), path: path.to_owned() }
    }

    fn create(&self, path: &Path) -> Result<SimulatedFile, FileError> {
        self.change(Act::Create, path, |state, fault| {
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

    fn facts(&self, path: &Path) -> Result<Option<Facts>, FileError> {
        self.look(Act::Measure, path, |state| {
            Ok(state.image.name(path).map(|name| match name {
                Name::Folder => Facts { is_folder: true, length: 0, modified: Timestamp(0) },
                Name::File(inode) => {
                    Facts { is_folder: false, length: state.image.length(inode), modified: state.image.modified(inode) }
                }
            }))
        })
    }

    fn list(&self, folder: &Path) -> Result<Vec<Entry>, FileError> {
        self.look(Act::List, folder, |state| {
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
        self.change_names(Act::Create, path, |state| state.image.create_folder(path))
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), FileError> {
        if self.facts(from)?.is_none() {
            return Err(FileError::new(Act::Rename, from, FileFault::NotFound));
        }
        self.change_names(Act::Rename, from, |state| state.image.rename(from, to))
    }

    fn remove(&self, path: &Path) -> Result<(), FileError> {
        if self.facts(path)?.is_none() {
            return Ok(());
        }
        self.change_names(Act::Remove, path, |state| state.image.remove(path))
    }

    fn remove_folder(&self, path: &Path) -> Result<(), FileError> {
        self.remove(path)
    }

    fn sync_folder(&self, folder: &Path) -> Result<(), FileError> {
        self.change(Act::Sync, folder, |state, fault| {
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

    fn lock(&self, path: &Path) -> Result<SimulatedLock, FileError> {
        if self.facts(path)?.is_none() {
            self.create(path)?;
        }
        if !self.state.lock().locks.insert(path.to_owned()) {
            return Err(FileError::new(Act::Lock, path, FileFault::Locked));
        }
        Ok(SimulatedLock { disk: self.clone(), path: path.to_owned() })
    }
}

impl Drop for SimulatedLock {
    fn drop(&mut self) {
        self.disk.state.lock().locks.remove(&self.path);
    }
}

impl LogFile for SimulatedFile {
    type Descriptor = SimulatedDescriptor;

    fn read_at(&self, position: u64, buffer: &mut [u8]) -> Result<usize, FileError> {
        self.descriptor()?.read_at(position, buffer)
    }

    fn write_at(&self, position: u64, slices: &[IoSlice<'_>]) -> Result<(), FileError> {
        let mut bytes: Vec<u8> = slices.iter().flat_map(|slice| slice.iter().copied()).collect();
        self.disk.change(Act::Write, &self.path, |state, fault| {
            let inode = state.image.inode(&self.path).ok_or(FileFault::NotFound)?;
            state.faults.tamper(&self.path, &mut bytes);
            state.write(inode, position, &bytes, fault)
        })
    }

    fn sync(&self) -> Result<(), FileError> {
        self.disk.sync_inode(&self.path, |image| image.inode(&self.path))
    }

    fn forget_cached(&self) -> Result<(), FileError> {
        let inode = self.descriptor()?.inode;
        self.disk.state.lock().image.forget_cached(inode);
        Ok(())
    }

    fn length(&self) -> Result<u64, FileError> {
        self.disk.look(Act::Measure, &self.path, |state| {
            let inode = state.image.inode(&self.path).ok_or(FileFault::NotFound)?;
            Ok(state.image.length(inode))
        })
    }

    fn truncate(&self, length: u64) -> Result<(), FileError> {
        self.disk.change(Act::Truncate, &self.path, |state, fault| {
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
        (*is_known && *path == self.path).then(|| stretch.clone())
    }

    fn descriptor(&self) -> Result<SimulatedDescriptor, FileError> {
        let inode =
            self.disk.look(Act::Open, &self.path, |state| state.image.inode(&self.path).ok_or(FileFault::NotFound))?;
        Ok(SimulatedDescriptor { disk: self.disk.clone(), path: self.path.clone(), inode })
    }
}

impl Descriptor for SimulatedDescriptor {
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> Result<usize, FileError> {
        if let Some((path, stretch, is_known)) = &mut self.disk.state.lock().faults.spoiled
            && *path == self.path
            && stretch.start < position + buffer.len() as u64
            && position < stretch.end
        {
            *is_known = true;
            let fault = FileFault::Io("input/output error".to_owned());
            return Err(FileError::new(Act::Read, path, fault));
        }
        self.disk.look(Act::Read, &self.path, |state| {
            let bytes = state.image.bytes(self.inode);
            let from = usize::try_from(position).unwrap_or(usize::MAX).min(bytes.len());
            let read = buffer.len().min(bytes.len() - from);
            buffer[..read].copy_from_slice(&bytes[from..from + read]);
            Ok(read)
        })
    }

    fn read_cached(&self, position: u64, buffer: &mut [u8]) -> Result<Option<usize>, FileError> {
        self.read_at(position, buffer).map(Some)
    }

    fn sync(&self) -> Result<(), FileError> {
        self.disk.sync_inode(&self.path, |_| Some(self.inode))
    }
}

fn without_power() -> FileFault {
    FileFault::Io("the machine is without power".to_owned())
}
