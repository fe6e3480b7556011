//! A PostgreSQL server on loopback, with logical replication. It runs as `nobody` if the tests run as root.

use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use ottla_harness::ports;
use ottla_harness::process::Process;
use ottla_test_clients::place::said;
use tempfile::TempDir;

use crate::until;

/// The name of the superuser, who needs no password.
pub const USER: &str = "postgres";

/// The user and group id of `nobody`.
const NOBODY: u32 = 65_534;

/// A running server. Dropping it ends the server and removes its data.
#[derive(Debug)]
pub struct Postgres {
    /// The port on 127.0.0.1.
    pub port: u16,
    process: Option<Process>,
    programs: PathBuf,
    log: PathBuf,
    folder: TempDir,
}

impl Postgres {
    /// Initializes and starts a server that logs to `log`.
    ///
    /// # Errors
    /// When PostgreSQL is not installed or does not start.
    pub fn start(log: &Path) -> Result<Postgres> {
        let versions = std::fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
        let programs =
            versions.map(|version| version.path().join("bin")).filter(|bin| bin.join("initdb").exists()).max();
        let programs = programs.context("find PostgreSQL; install it with: apt-get install postgresql")?;
        // The default folder for temporary files may be closed to other users.
        let folder = tempfile::tempdir_in("/tmp").context("create a folder for PostgreSQL")?;
        if rustix::process::geteuid().is_root() {
            std::os::unix::fs::chown(&folder, Some(NOBODY), Some(NOBODY)).context("give the folder to nobody")?;
        }
        let [port] = ports::free()?;
        let mut postgres = Postgres { port, process: None, programs, log: log.to_owned(), folder };
        said(postgres.server_program("initdb").args([
            "-D",
            "data",
            "-U",
            USER,
            "--auth=trust",
            "--no-sync",
            "-E",
            "UTF8",
        ]))?;
        postgres.launch()?;
        Ok(postgres)
    }

    /// Ends the server without a checkpoint, as in a crash, and waits until it has recovered.
    ///
    /// # Errors
    /// When it does not come back.
    pub fn restart(&mut self) -> Result<()> {
        self.end()?;
        self.launch()
    }

    /// Runs SQL, and returns the rows as lines.
    ///
    /// # Errors
    /// With the server's message.
    pub fn query(&self, database: &str, sql: &str) -> Result<String> {
        said(self.client("psql", database).args(["--no-psqlrc", "--no-align", "--tuples-only", "--command", sql]))
    }

    /// Returns the command of a client program, such as `pgbench`, that connects to a database.
    pub fn client(&self, program: &str, database: &str) -> Command {
        let mut command = Command::new(self.programs.join(program));
        let port = self.port.to_string();
        command.envs([
            ("PGHOST", "127.0.0.1"),
            ("PGPORT", &port),
            ("PGUSER", USER),
            ("PGDATABASE", database),
            ("LC_ALL", "C"),
        ]);
        command
    }

    fn launch(&mut self) -> Result<()> {
        let mut command = self.server_program("postgres");
        command.args(["-D", "data", "-h", "127.0.0.1", "-p", &self.port.to_string(), "-k", ""]);
        command.args(["--wal_level=logical", "--fsync=off", "--shared_buffers=32MB", "--timezone=UTC"]);
        self.process = Some(Process::start("PostgreSQL", &mut command, &self.log)?);
        until("PostgreSQL accepts connections", || self.query("postgres", "select 1")).map(drop)
    }

    /// Unlike SIGKILL, SIGQUIT also ends the server's children and releases its shared memory.
    fn end(&mut self) -> Result<()> {
        let Some(mut process) = self.process.take() else { return Ok(()) };
        process.signal("QUIT")?;
        until("PostgreSQL ends", || process.ended()?.context("it still runs")).map(drop)
    }

    fn server_program(&self, program: &str) -> Command {
        let mut command = Command::new(self.programs.join(program));
        command.current_dir(&self.folder).env("LC_ALL", "C");
        if rustix::process::geteuid().is_root() {
            command.uid(NOBODY).gid(NOBODY);
        }
        command
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        // If this fails, dropping the process kills it.
        let _ = self.end();
    }
}
