//! A folder with manifests, and the program `ottla` that runs their clusters.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ottla_harness::process::{self, Process};
use tempfile::TempDir;

/// The timeout for waits. They take a second or two on an idle machine, but may take minutes on one that is compiling.
pub const TIMEOUT: Duration = Duration::from_secs(120);
/// The polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A temporary folder and its clusters. Dropping it kills all of their processes.
#[derive(Debug)]
pub struct Local {
    place: TempDir,
    host: String,
    up: Mutex<Option<Process>>,
}

impl Default for Local {
    fn default() -> Local {
        Local::new()
    }
}

impl Local {
    /// Creates an empty folder, with a loopback address that no other test uses, so that all ports are available.
    ///
    /// # Panics
    /// When the folder cannot be created.
    #[must_use]
    pub fn new() -> Local {
        static COUNT: AtomicU32 = AtomicU32::new(1);
        let [_, high, middle, low] = std::process::id().to_be_bytes();
        let number = COUNT.fetch_add(1, Ordering::Relaxed) % 250 + 2;
        Local::at(&format!("127.{}.{low}.{number}", 1 + (middle ^ high) % 250))
    }

    /// Creates an empty folder whose nodes use this address.
    ///
    /// # Panics
    /// When the folder cannot be created.
    #[must_use]
    pub fn at(host: &str) -> Local {
        let place = tempfile::tempdir().expect("make a folder for temporary files");
        std::fs::create_dir(place.path().join("manifests")).expect("make a folder in one's own");
        Local { place, host: host.to_owned(), up: Mutex::default() }
    }

    /// Returns the address that the nodes listen on.
    pub fn host(&self) -> &str {
        &self.host
    }

    /// Returns the folder of the manifests.
    pub fn manifests(&self) -> PathBuf {
        self.place.path().join("manifests")
    }

    /// Returns the state folder.
    pub fn state(&self) -> PathBuf {
        self.place.path().join("state")
    }

    /// Replaces a manifest atomically.
    ///
    /// # Errors
    /// When I/O fails.
    pub fn write(&self, file: &str, text: &str) -> Result<()> {
        let (new, path) = (self.place.path().join("new"), self.manifests().join(file));
        std::fs::write(&new, text).context("write a manifest")?;
        std::fs::rename(&new, &path).with_context(|| format!("replace {}", path.display()))
    }

    /// Starts `ottla up` and leaves it running.
    ///
    /// # Errors
    /// When it cannot be started.
    pub fn up(&self) -> Result<()> {
        let mut command = self.command(&["up", "--host", &self.host, "--filename"])?;
        let process = Process::start("ottla up", command.arg(self.manifests()), &self.log())?;
        *self.up.lock().unwrap_or_else(PoisonError::into_inner) = Some(process);
        Ok(())
    }

    /// Returns whether [`Local::up`] was called and the process has not been stopped since.
    pub fn is_up(&self) -> bool {
        self.up.lock().unwrap_or_else(PoisonError::into_inner).is_some()
    }

    /// Kills `ottla up`, but not its nodes.
    ///
    /// # Errors
    /// When it does not run.
    pub fn kill_up(&self) -> Result<()> {
        let up = self.up.lock().unwrap_or_else(PoisonError::into_inner).take();
        up.context("`ottla up` does not run")?.kill()
    }

    /// Runs `ottla down` with these arguments, and returns its output.
    ///
    /// # Errors
    /// When it fails, or a process is left.
    pub fn down(&self, arguments: &[&str]) -> Result<String> {
        let said = self.said(&[&["down"], arguments].concat())?;
        let up = self.up.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(mut up) = up {
            let status = wait("`ottla up` has ended", || up.ended())?;
            ensure!(status.success(), "`ottla up` ended with {status}:\n{}", up.output());
        }
        let left = self.processes()?;
        ensure!(left.is_empty(), "`ottla down` leaves {left:#?}");
        Ok(said)
    }

    /// Stops the clusters.
    ///
    /// # Errors
    /// When a process is left.
    pub fn end(&self) -> Result<()> {
        self.down(&[]).map(drop)
    }

    /// Returns an `ottla` command for this state folder.
    ///
    /// # Errors
    /// When it was not built.
    pub fn command(&self, arguments: &[&str]) -> Result<Command> {
        let mut command = Command::new(process::built("ottla")?);
        // Java workers live for seconds here, so the optimizing compiler only costs time.
        command.env("OTTLA_JAVA_PROFILE", "short");
        // The contexts of the developer must not apply.
        command.env("XDG_CONFIG_HOME", self.state()).env_remove("OTTLA_CONTEXT");
        command.arg("--state").arg(self.state()).args(arguments).stdin(Stdio::null());
        Ok(command)
    }

    /// Runs `ottla` and returns its output, even if it fails.
    ///
    /// # Errors
    /// When it cannot be started.
    pub fn run(&self, arguments: &[&str]) -> Result<Output> {
        self.command(arguments)?.output().with_context(|| format!("run ottla {arguments:?}"))
    }

    /// Runs `ottla`, which must succeed, and returns its standard output.
    ///
    /// # Errors
    /// When it fails. The error includes its standard error.
    pub fn said(&self, arguments: &[&str]) -> Result<String> {
        let output = self.run(arguments)?;
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "ottla {arguments:?} ended with {}:\n{errors}", output.status);
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Returns the log of `ottla up`.
    pub fn log_of_up(&self) -> String {
        std::fs::read_to_string(self.log()).unwrap_or_default()
    }

    fn log(&self) -> PathBuf {
        self.place.path().join("up.log")
    }

    /// Returns the command line of every process that uses this folder, by process id.
    ///
    /// # Errors
    /// When processes cannot be listed.
    pub fn processes(&self) -> Result<BTreeMap<u32, Vec<String>>> {
        let place = self.place.path().to_string_lossy().into_owned();
        let mut processes = BTreeMap::new();
        for entry in std::fs::read_dir("/proc").context("list processes")?.flatten() {
            let Some(id) = entry.file_name().to_str().and_then(|name| name.parse().ok()) else { continue };
            // A process that has exited in the meantime has no command line.
            let command = std::fs::read(entry.path().join("cmdline")).unwrap_or_default();
            let command = String::from_utf8_lossy(&command);
            if command.contains(&place) {
                processes.insert(id, command.split_terminator('\0').map(str::to_owned).collect());
            }
        }
        Ok(processes)
    }

    /// Returns the process id and health address of each node, by name.
    ///
    /// # Errors
    /// When processes cannot be listed.
    pub fn nodes(&self) -> Result<BTreeMap<String, (u32, String)>> {
        let node = |(id, command): (u32, Vec<String>)| {
            let after = |option: &str| command.get(command.iter().position(|word| word == option)? + 1);
            let name = Path::new(after("--config")?).parent()?.file_name()?.to_str()?.to_owned();
            // This skips `format` processes, which have no `--metrics`.
            Some((name, (id, after("--metrics")?.clone())))
        };
        Ok(self.processes()?.into_iter().filter_map(node).collect())
    }
}

impl Drop for Local {
    fn drop(&mut self) {
        self.up.get_mut().unwrap_or_else(PoisonError::into_inner).take();
        // Nodes would stop by themselves, but only after a failed test has ended.
        for id in self.processes().unwrap_or_default().into_keys() {
            let _ = signal("KILL", id);
        }
    }
}

/// Sends a signal to a process.
///
/// # Errors
/// When the process does not exist.
pub fn signal(name: &str, id: u32) -> Result<()> {
    let status = Command::new("kill").args(["-s", name, &id.to_string()]).stderr(Stdio::null()).status()?;
    ensure!(status.success(), "send {name} to process {id}: kill said {status}");
    Ok(())
}

/// Polls until `look` returns a value, and returns it.
///
/// # Errors
/// On timeout, or when `look` fails.
pub fn wait<T>(what: &str, mut look: impl FnMut() -> Result<Option<T>>) -> Result<T> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        if let Some(found) = look()? {
            return Ok(found);
        }
        ensure!(Instant::now() < deadline, "timed out waiting until {what}");
        std::thread::sleep(POLL_INTERVAL);
    }
}
