//! The state folder, which holds the persistent state, the data of nodes, and the view that other commands read. A lock
//! restricts it to one process at a time.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use ottla_crds::raw::Kafka;
use ottla_model::Object;
use ottla_plan::platform::{LOOPBACK, Machine, Platform};
use ottla_plan::{Access, World};
use rustix::fs::{FlockOperation, flock};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::files;
use crate::localize::MOUNTS;
use crate::manifests::Sources;
use crate::state::State;
use crate::supervisor::WORKERS;

/// The state that the next run continues from.
const STATE: &str = "state.json";
/// The view that other commands read.
const VIEW: &str = "view.json";
/// One line about a long step of the supervisor, during which it writes no view.
const PROGRESS: &str = "progress";
/// The sources of this run, once `ottla apply` or `ottla delete` has changed them.
const SOURCES: &str = "sources.json";
/// The manifest that runs if the user gives none.
pub const DEFAULT_MANIFEST: &str = "default.yaml";
/// Locked by the process that uses the folder, and holds its process id. Its presence marks a folder as a state folder.
const LOCK: &str = "ottla.lock";
/// The log of `ottla up --detach`.
pub const LOG: &str = "up.log";
/// Keeps keys and data out of Git if a cluster is started inside a repository.
const IGNORE: &str = ".gitignore";

/// A locked state folder. Dropping it releases the lock.
#[derive(Debug)]
pub struct Folder {
    path: PathBuf,
    _lock: File,
}

/// Why a folder cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum FolderError {
    /// Another process holds the lock.
    #[error("{path} is in use: `ottla up` already runs there as process {process}; `ottla down` ends it")]
    Busy {
        /// The folder.
        path: String,
        /// The id of the other process.
        process: String,
    },
    /// The folder is not empty and is not a state folder.
    #[error("{0} is not empty and is not an Ottla state folder; choose another folder with --state")]
    Foreign(String),
    /// The path cannot be written into a broker's configuration.
    #[error("{0}: the path of the state folder must be valid UTF-8 without commas; choose another with --state")]
    Unusable(String),
    /// An I/O error.
    #[error("{path}: {cause}")]
    Refused {
        /// The file.
        path: String,
        /// The underlying error.
        cause: io::Error,
    },
    /// A state file cannot be parsed.
    #[error("{path} is damaged: {cause}; the nodes' data next to it was not touched")]
    Damaged {
        /// The file.
        path: String,
        /// The parser's error.
        cause: serde_json::Error,
    },
}

impl Folder {
    /// Locks a folder, creating it if necessary.
    ///
    /// # Errors
    /// When another process holds the lock, the folder has unrelated contents, or I/O fails.
    pub fn open(path: &Path) -> Result<Folder, FolderError> {
        files::create_folder(path).map_err(refused(path))?;
        let path = path.canonicalize().map_err(refused(path))?;
        // `log.dirs` is a comma-separated list.
        if path.to_str().is_none_or(|text| text.contains(',')) {
            return Err(FolderError::Unusable(path.display().to_string()));
        }
        if !path.join(LOCK).exists() && path.read_dir().map_err(refused(&path))?.next().is_some() {
            return Err(FolderError::Foreign(path.display().to_string()));
        }
        let file = path.join(LOCK);
        let mut lock = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .mode(0o600)
            .open(&file)
            .map_err(refused(&file))?;
        // `process_of` holds the lock for a moment, so retry briefly.
        let is_locked = || {
            std::thread::sleep(Duration::from_millis(20));
            flock(&lock, FlockOperation::NonBlockingLockExclusive).is_err()
        };
        if flock(&lock, FlockOperation::NonBlockingLockExclusive).is_err() && (0..5).all(|_| is_locked()) {
            let mut process = String::new();
            lock.read_to_string(&mut process).map_err(refused(&file))?;
            return Err(FolderError::Busy { path: path.display().to_string(), process });
        }
        disown_view(&path);
        let process = std::process::id().to_string();
        let written = lock.rewind().and_then(|()| lock.set_len(0)).and_then(|()| lock.write_all(process.as_bytes()));
        written.map_err(refused(&file))?;
        let ignore = path.join(IGNORE);
        files::write(&ignore, b"*\n").map_err(refused(&ignore))?;
        for of_last_run in [PROGRESS, SOURCES] {
            let _ = std::fs::remove_file(path.join(of_last_run));
        }
        Ok(Folder { path, _lock: lock })
    }

    /// Returns the canonical path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Loads the state, or returns the default for a new folder.
    pub(crate) fn load<T: DeserializeOwned + Default>(&self) -> Result<T, FolderError> {
        Ok(read(&self.path.join(STATE))?.unwrap_or_default())
    }

    /// Saves the state if it has changed.
    pub(crate) fn save(&self, state: &impl Serialize) -> Result<(), FolderError> {
        let file = self.path.join(STATE);
        let text = serde_json::to_string(state).expect("the state is a tree of plain values");
        files::write(&file, text.as_bytes()).map_err(refused(&file))
    }

    /// Publishes the view for other commands.
    pub(crate) fn show(&self, view: &impl Serialize) -> Result<(), FolderError> {
        let file = self.path.join(VIEW);
        let text = serde_json::to_string(view).expect("a view is a tree of plain values");
        // On a full disk, overwrite the previous view in place rather than leave it stale.
        files::write(&file, text.as_bytes()).or_else(|_| std::fs::write(&file, &text)).map_err(refused(&file))
    }

    /// Publishes the progress of a long step, or its end. A failure costs only the message.
    pub(crate) fn show_progress(&self, line: Option<&str>) {
        let file = self.path.join(PROGRESS);
        let _ = line.map_or_else(|| std::fs::remove_file(&file), |line| std::fs::write(&file, line));
    }

    /// Returns whether the folder still exists.
    pub(crate) fn exists(&self) -> bool {
        self.path.join(LOCK).exists()
    }
}

/// Keeps the last run's view from passing for that of this process, which has the same id in a restarted container.
/// After a failure, the first view of this run corrects it.
fn disown_view(path: &Path) {
    if let Ok(Some(mut view)) = view::<Value>(path)
        && view["process"] == std::process::id()
    {
        view["process"] = 0.into();
        let _ = files::write(&path.join(VIEW), view.to_string().as_bytes());
    }
}

/// Returns the id of the process that holds a folder's lock, if any.
///
/// # Errors
/// When the lock file cannot be read.
pub fn process_of(path: &Path) -> Result<Option<i32>, FolderError> {
    let file = path.join(LOCK);
    let mut lock = match File::open(&file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        lock => lock.map_err(refused(&file))?,
    };
    if flock(&lock, FlockOperation::NonBlockingLockShared).is_ok() {
        return Ok(None);
    }
    let mut text = String::new();
    lock.read_to_string(&mut text).map_err(refused(&file))?;
    Ok(text.trim().parse().ok())
}

/// Reads the view of the clusters in a folder. Returns `None` if nothing was ever started there.
///
/// # Errors
/// When the view cannot be read.
pub fn view<T: DeserializeOwned>(path: &Path) -> Result<Option<T>, FolderError> {
    read(&path.join(VIEW))
}

/// Returns a value that changes whenever the view in a folder does. Reading a view of many topics is slow.
pub fn view_stamp(path: &Path) -> Option<(u64, u64, SystemTime)> {
    let facts = path.join(VIEW).metadata().ok()?;
    Some((facts.ino(), facts.len(), facts.modified().ok()?))
}

/// Returns the progress of the supervisor of a folder, if it is in a long step.
pub fn progress(path: &Path) -> Option<String> {
    std::fs::read_to_string(path.join(PROGRESS)).ok().filter(|line| !line.is_empty())
}

/// Returns the sources that the supervisor of a folder was last asked to follow, if they have changed in this run.
///
/// # Errors
/// When they cannot be read.
pub fn requested_sources(path: &Path) -> Result<Option<Sources>, FolderError> {
    read(&path.join(SOURCES))
}

/// Changes the sources that the supervisor of a folder follows. `initial` are those of its start, with absolute paths.
///
/// # Errors
/// When `change` or I/O fails, or a path is not UTF-8. Nothing has changed then.
pub fn change_sources<T, E: From<FolderError>>(
    path: &Path,
    initial: Sources,
    change: impl FnOnce(&mut Sources) -> Result<T, E>,
) -> Result<T, E> {
    let file = path.join(SOURCES);
    // Several commands may make changes at once.
    let turn = File::open(path).map_err(refused(path))?;
    flock(&turn, FlockOperation::LockExclusive).map_err(io::Error::from).map_err(refused(path))?;
    let mut sources = requested_sources(path)?.unwrap_or(initial);
    let outcome = change(&mut sources)?;
    let text = serde_json::to_vec(&sources).map_err(io::Error::other);
    text.and_then(|text| files::write(&file, &text)).map_err(refused(&file))?;
    Ok(outcome)
}

/// Returns whether a folder has the resources of an earlier run. After [`delete`], it has at most their volumes.
///
/// # Errors
/// When the state cannot be read.
pub fn has_resources(path: &Path) -> Result<bool, FolderError> {
    Ok(read::<State>(&path.join(STATE))?.is_some_and(|state| state.has_resources()))
}

/// Returns whether a folder is a state folder of this user. That of another user could send commands anywhere.
pub fn is_own(path: &Path) -> bool {
    let is_own = |path: &Path| path.metadata().is_ok_and(|facts| facts.uid() == rustix::process::geteuid().as_raw());
    is_own(path) && is_own(&path.join(LOCK))
}

/// Returns the objects stored in a folder, with the data of Secrets redacted.
///
/// # Errors
/// When the state cannot be read.
pub fn objects(path: &Path) -> Result<Vec<Value>, FolderError> {
    let state: State = read(&path.join(STATE))?.unwrap_or_default();
    let shown = |home: &str, object: Object| {
        let mut body = object.shown();
        // Pods and claims are stored as their templates have them.
        if body["kind"].is_null() {
            (body["apiVersion"], body["kind"]) = ("v1".into(), object.key.kind.name().into());
            body["metadata"]["namespace"] = home.into();
        }
        body
    };
    let namespaces = state.namespaces.iter();
    Ok(namespaces.flat_map(|(home, namespace)| namespace.objects.iter().map(|object| shown(home, object))).collect())
}

/// Returns the operator's own access to a cluster that runs in a folder. It works whatever authentication the client
/// listeners require.
///
/// # Errors
/// When the state cannot be read.
pub fn access(path: &Path, kafka: &Kafka) -> Result<Access, FolderError> {
    Ok(Access::within(&world(path, kafka.namespace())?, kafka.name(), kafka.namespace()))
}

/// Returns the objects of a namespace in a folder, including its Secrets.
///
/// # Errors
/// When the state cannot be read.
pub fn world(path: &Path, namespace: &str) -> Result<World, FolderError> {
    let mut state: State = read(&path.join(STATE))?.unwrap_or_default();
    let namespace = state.namespaces.remove(namespace).unwrap_or_default();
    let mut world = namespace.world();
    let machine = Machine { host: LOOPBACK, folder: String::new(), ports: namespace.ports() };
    world.platform = Platform::Machine(machine);
    Ok(world)
}

/// Returns when the state and the view in a folder last changed.
pub fn changed(path: &Path) -> [Option<SystemTime>; 2] {
    [STATE, VIEW].map(|file| path.join(file).metadata().and_then(|file| file.modified()).ok())
}

/// Deletes everything. Volumes without `deleteClaim` stay unless `deletes_volumes` is set, and a later cluster of the same
/// name reuses them. Returns their names.
///
/// # Errors
/// When I/O fails. The deletion can be retried.
pub fn delete(folder: &Folder, deletes_volumes: bool) -> Result<Vec<String>, FolderError> {
    let mut state: State = folder.load()?;
    let (mut kept, path) = (Vec::new(), folder.path());
    for (home, namespace) in &mut state.namespaces {
        let of_namespace = if deletes_volumes { Vec::new() } else { namespace.release() };
        let place = path.join(home);
        for entry in files::names(&place.join("volumes")).map_err(refused(&place))? {
            if !of_namespace.contains(&entry) {
                let volume = place.join("volumes").join(&entry);
                files::remove_folder(&volume).map_err(refused(&volume))?;
            }
        }
        for part in ["nodes", "users", "bindings", WORKERS, MOUNTS] {
            files::remove_folder(&place.join(part)).map_err(refused(&place))?;
        }
        kept.extend(of_namespace);
    }
    state.forget_resources();
    // The view names the manifests, which `ottla apply` would start again.
    let _ = std::fs::remove_file(path.join(VIEW));
    if !kept.is_empty() {
        folder.save(&state)?;
        return Ok(kept);
    }
    // Remove only our own files, and only empty folders.
    for home in state.namespaces.keys() {
        let _ = std::fs::remove_dir(path.join(home).join("volumes"));
        let _ = std::fs::remove_dir(path.join(home));
    }
    // A folder of format 3 may also have `added.json`, whose paths are in the view too.
    for file in [STATE, DEFAULT_MANIFEST, LOG, IGNORE, "added.json", LOCK] {
        let _ = std::fs::remove_file(path.join(file));
    }
    let _ = std::fs::remove_dir(path);
    Ok(kept)
}

fn read<T: DeserializeOwned>(file: &Path) -> Result<Option<T>, FolderError> {
    let text = match std::fs::read_to_string(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        text => text.map_err(refused(file))?,
    };
    let parsed = serde_json::from_str(&text);
    parsed.map(Some).map_err(|cause| FolderError::Damaged { path: file.display().to_string(), cause })
}

fn refused(path: &Path) -> impl Fn(io::Error) -> FolderError {
    let path = path.display().to_string();
    move |cause| FolderError::Refused { path: path.clone(), cause }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_view_of_an_earlier_process_with_the_same_id_is_not_current() {
        let place = tempfile::tempdir().unwrap();
        let earlier = json!({"process": std::process::id(), "files": ["kafka.yaml"]});
        Folder::open(place.path()).unwrap().show(&earlier).unwrap();
        let _folder = Folder::open(place.path()).unwrap();
        assert_eq!(view(place.path()).unwrap(), Some(json!({"process": 0, "files": ["kafka.yaml"]})));
    }

    #[test]
    fn one_program_at_a_time_has_a_folder_and_no_foreign_one_is_taken() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("state");
        assert_eq!(process_of(&path).unwrap(), None);
        let folder = Folder::open(&path).unwrap();
        let busy = Folder::open(&path).unwrap_err().to_string();
        assert!(busy.contains(&std::process::id().to_string()), "{busy}");
        assert_eq!(process_of(&path).unwrap(), i32::try_from(std::process::id()).ok());
        drop(folder);
        assert_eq!(process_of(&path).unwrap(), None);
        Folder::open(&path).unwrap();
        std::fs::write(place.path().join("thesis.txt"), "").unwrap();
        assert!(matches!(Folder::open(place.path()), Err(FolderError::Foreign(_))));
    }
}
