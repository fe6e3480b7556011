//! A directory that all brokers share, as a store. Every write is synced, because the brokers then delete their copies.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::ensure;
use ottla_config::broker::tiered::StoreConfig;
use ottla_store::{ObjectStore, Stored};
use tokio::sync::Semaphore;

/// The most threads that a hanging mount can block.
const THREADS_MAX: usize = 16;
/// A file that an administrator creates in the root. An empty mount point and a pod's own directory lack it.
pub const MARKER: &str = "ottla-store";
/// The suffix of a file that is being written.
const PARTIAL: &str = ".partial";

#[derive(Clone, Debug)]
pub(crate) struct Directory {
    root: PathBuf,
    timeout: Duration,
    threads: Arc<Semaphore>,
}

impl Directory {
    pub(crate) fn new(config: &StoreConfig) -> Directory {
        Directory {
            root: PathBuf::from(&config.location),
            timeout: config.timeout,
            threads: Arc::new(Semaphore::new(THREADS_MAX)),
        }
    }

    fn request<T: Send + 'static>(
        &self,
        verb: &str,
        key: &str,
        act: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
    ) -> Stored<T> {
        let Directory { root, timeout, threads } = self.clone();
        let path = root.join(key.trim_start_matches('/'));
        crate::bounded(timeout, format!("{verb} {}", path.display()), async move {
            let thread = threads.acquire_owned().await?;
            let work = move || {
                let _held = thread;
                let marker = root.join(MARKER);
                ensure!(
                    marker.exists(),
                    "{} does not exist; mount the shared volume, and create that file once",
                    marker.display()
                );
                Ok(act(&path)?)
            };
            tokio::task::spawn_blocking(work).await?
        })
    }
}

fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

impl ObjectStore for Directory {
    fn put(&self, key: &str, bytes: Vec<u8>) -> Stored<()> {
        let root = self.root.clone();
        self.request("write", key, move |path| {
            let folder = path.parent().unwrap_or(&root);
            fs::create_dir_all(folder)?;
            let partial = folder.join(format!("{:x}{PARTIAL}", fastrand::u64(..)));
            let mut file = File::create_new(&partial)?;
            let written =
                file.write_all(&bytes).and_then(|()| file.sync_all()).and_then(|()| fs::rename(&partial, path));
            written.inspect_err(|_| drop(fs::remove_file(&partial)))?;
            folder.ancestors().take_while(|one| one.starts_with(&root)).try_for_each(|one| File::open(one)?.sync_all())
        })
    }

    fn get(&self, key: &str) -> Stored<Option<Vec<u8>>> {
        self.request("read", key, |path| if_found(fs::read(path)))
    }

    fn get_range(&self, key: &str, range: Range<u64>) -> Stored<Option<Vec<u8>>> {
        self.request("read", key, move |path| {
            let Some(mut file) = if_found(File::open(path))? else { return Ok(None) };
            file.seek(SeekFrom::Start(range.start))?;
            let mut bytes = Vec::new();
            file.take(range.end - range.start).read_to_end(&mut bytes)?;
            Ok(Some(bytes))
        })
    }

    fn list(&self, folder: &str) -> Stored<Vec<String>> {
        self.request("list", folder, |path| {
            let mut names = Vec::new();
            for entry in if_found(fs::read_dir(path))?.into_iter().flatten() {
                names.extend(entry?.file_name().into_string().ok().filter(|name| !name.ends_with(PARTIAL)));
            }
            // A writer may have died between its rename and its sync.
            if_found(File::open(path))?.map_or(Ok(()), |folder| folder.sync_all())?;
            Ok(names)
        })
    }

    fn delete(&self, key: &str) -> Stored<()> {
        self.request("delete", key, |path| if_found(fs::remove_file(path)).map(drop))
    }

    fn delete_folder(&self, folder: &str) -> Stored<()> {
        self.request("delete", folder, |path| if_found(fs::remove_dir_all(path)).map(drop))
    }
}
