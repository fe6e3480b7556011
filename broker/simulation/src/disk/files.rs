//! The simulated disk: its state, its controls for tests, and the injection of faults into operations.

mod operations;

use std::collections::BTreeSet;
use std::fmt;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_commit_log::{FileError, FileFault, FileOperation};
use ottla_vocabulary::Now;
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
#[derive(Debug)]
struct SimulatedFile {
    disk: SimulatedDisk,
    path: Arc<Path>,
}

/// An open file, which stays valid if the file is renamed or removed.
#[derive(Debug)]
struct SimulatedDescriptor {
    disk: SimulatedDisk,
    path: Arc<Path>,
    inode: Inode,
}

/// The lock on a directory.
#[derive(Debug)]
struct SimulatedLock {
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
    bytes_read: u64,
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
            bytes_read: 0,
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

    /// Returns the number of bytes that this process has read.
    pub fn bytes_read(&self) -> u64 {
        self.state.lock().bytes_read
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

    /// Sets whether every read needs the disk. Half of all machines start like that after a power loss.
    pub fn set_cold(&self, is_cold: bool) {
        self.state.lock().faults.is_cold = is_cold;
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
        let disk = SimulatedDisk::of(image, seed, seed, state.now);
        disk.set_cold(random.percent(50));
        disk
    }

    /// Runs an operation that changes or syncs something. `change` gets the fault that interrupts it, if any.
    fn change<T>(
        &self,
        act: FileOperation,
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
        act: FileOperation,
        path: &Path,
        change: impl FnOnce(&mut State, Option<Fault>) -> Result<T, FileFault>,
    ) -> Result<T, FileError> {
        let refuse = |fault| FileError::new(act, path, fault);
        if state.is_without_power {
            return Err(refuse(without_power()));
        }
        if state.faults.is_unopenable(path)
            && matches!(
                act,
                FileOperation::Create | FileOperation::Write | FileOperation::Truncate | FileOperation::Sync
            )
        {
            // As on a real disk, failing to open a file for a sync is not a failed sync.
            let act = if act == FileOperation::Sync { FileOperation::Open } else { act };
            return Err(FileError::new(act, path, FileFault::Descriptors));
        }
        let operation = state.operations;
        state.operations += 1;
        let mut fault = state.faults.planned.get(&operation).copied();
        let is_broken = state.faults.broken.as_ref().is_some_and(|folder| path.starts_with(folder));
        if is_broken || (act == FileOperation::Sync && state.faults.syncs_fail) {
            fault = fault.or(Some(Fault::Io));
        }
        state.faults_met += u64::from(fault.is_some());
        if let Some(story) = &mut state.story {
            let fault = fault.map_or(String::new(), |fault| format!(": {fault:?}"));
            story.push(format!("disk {operation}: {act:?} {}{fault}", path.display()));
        }
        if fault.is_some() && act == FileOperation::Sync {
            state.syncs_failed.push(path.to_owned());
        }
        let is_folder = state.image.name(path) == Some(Name::Folder);
        let is_affected = |dishonest: &DishonestSyncs| match dishonest {
            DishonestSyncs::Skipped(part) => path.to_string_lossy().contains(part),
            DishonestSyncs::OfFoldersSkipped => is_folder,
            DishonestSyncs::FailuresHidden => true,
        };
        let dishonest = state
            .faults
            .dishonest
            .filter(|_| act == FileOperation::Sync && fault != Some(Fault::PowerLoss))
            .filter(is_affected);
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
    fn change_names(&self, act: FileOperation, path: &Path, change: impl FnOnce(&mut State)) -> Result<(), FileError> {
        self.change(act, path, |state, fault| {
            if fault.is_none() || (fault == Some(Fault::PowerLoss) && state.random.percent(50)) {
                change(state);
            }
            Ok(())
        })
    }

    fn look<T>(
        &self,
        act: FileOperation,
        path: &Path,
        look: impl FnOnce(&State) -> Result<T, FileFault>,
    ) -> Result<T, FileError> {
        let state = &mut *self.state.lock();
        let looked = if state.is_without_power {
            Err(without_power())
        } else if matches!(act, FileOperation::Open | FileOperation::Read) && state.faults.is_unopenable(path) {
            Err(FileFault::Descriptors)
        } else if act == FileOperation::Read && state.faults.reads_fail {
            Err(FileFault::Io("input/output error".to_owned()))
        } else {
            look(state)
        };
        let looked = looked.map_err(|fault| FileError::new(act, path, fault));
        state.note(&looked);
        looked
    }

    fn sync_inode(&self, path: &Path, find: impl FnOnce(&Image) -> Option<Inode>) -> Result<(), FileError> {
        self.change(FileOperation::Sync, path, |state, fault| {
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

fn without_power() -> FileFault {
    FileFault::Io("the machine is without power".to_owned())
}
