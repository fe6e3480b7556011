//! Finds our binaries, and runs processes that log to a file and are killed with the test that started them.

use std::collections::BTreeSet;
use std::fs::File;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

/// Returns one of our programs, such as `ottla-broker`, built from the sources in the checkout.
///
/// A variable such as `OTTLA_BROKER` can name another build, and `OTTLA_PROGRAMS` a folder with all programs.
///
/// # Errors
/// When the program does not compile.
pub fn built(program: &str) -> Result<PathBuf> {
    static UP_TO_DATE: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    if let Some(named) = std::env::var_os(program.to_uppercase().replace('-', "_")) {
        return Ok(named.into());
    }
    if let Some(folder) = std::env::var_os("OTTLA_PROGRAMS") {
        return Ok(Path::new(&folder).join(program));
    }
    let test = std::env::current_exe().context("find the running test's own file")?;
    let output = test.ancestors().skip(1).find(|folder| !folder.ends_with("deps")).context("the test has no folder")?;
    let mut up_to_date = UP_TO_DATE.lock().unwrap_or_else(PoisonError::into_inner);
    if !up_to_date.contains(program) {
        build(program, output)?;
        up_to_date.insert(program.to_owned());
    }
    Ok(output.join(program))
}

/// Builds a program into `output`, which is a profile's folder such as `target/debug`.
fn build(program: &str, output: &Path) -> Result<()> {
    let (Some(target), Some(folder)) = (output.parent(), output.file_name()) else {
        bail!("{} is not the folder of a profile", output.display());
    };
    let mut cargo = Command::new(env!("CARGO"));
    // With `ottla-features`, and with the dev-dependencies that `--examples` turns on, it shares the tests' build.
    cargo.args(["build", "--quiet", "--lib", "--bins", "--examples", "--package", "ottla-features", "--package"]);
    cargo.arg(if program == "ottla" { "ottla-cli" } else { program });
    cargo.arg("--profile").arg(if folder == "debug" { "test".as_ref() } else { folder });
    cargo.arg("--target-dir").arg(target).current_dir(env!("CARGO_MANIFEST_DIR"));
    let built = cargo.output().context("start cargo")?;
    ensure!(built.status.success(), "build {program}:\n{}", String::from_utf8_lossy(&built.stderr));
    Ok(())
}

/// A started process. Dropping it kills it and waits for its end.
#[derive(Debug)]
pub struct Process {
    child: Child,
    name: String,
    log: PathBuf,
}

impl Process {
    /// Starts `command` with both outputs going to the file `log`.
    ///
    /// # Errors
    /// When the file cannot be made or the program cannot be started.
    pub fn start(name: &str, command: &mut Command, log: &Path) -> Result<Process> {
        let output =
            File::options().create(true).append(true).open(log).with_context(|| format!("open {}", log.display()))?;
        let errors = output.try_clone().context("share the log file")?;
        let child = command
            .stdin(Stdio::null())
            .stdout(output)
            .stderr(errors)
            .spawn()
            .with_context(|| format!("start {name}: {command:?}"))?;
        Ok(Process { child, name: name.to_owned(), log: log.to_owned() })
    }

    /// Its process id.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Everything it printed so far.
    pub fn output(&self) -> String {
        std::fs::read(&self.log).map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).unwrap_or_default()
    }

    /// Its exit status, once it has ended.
    ///
    /// # Errors
    /// When the system call fails.
    pub fn ended(&mut self) -> Result<Option<ExitStatus>> {
        self.child.try_wait().with_context(|| format!("ask whether {} has ended", self.name))
    }

    /// Waits until this port of 127.0.0.1 accepts connections.
    ///
    /// # Errors
    /// When the process ends before, or `timeout` runs out; with the end of its log.
    pub fn wait_for_port(&mut self, port: u16, timeout: Duration) -> Result<()> {
        self.wait_until(timeout, &format!("port {port} is open"), |_| TcpStream::connect(("127.0.0.1", port)).is_ok())
    }

    /// Waits until its output contains `text`.
    ///
    /// # Errors
    /// When the process ends before, or `timeout` runs out; with the end of its log.
    pub fn wait_for_output(&mut self, text: &str, timeout: Duration) -> Result<()> {
        self.wait_until(timeout, &format!("it prints `{text}`"), |process| process.output().contains(text))
    }

    fn wait_until(&mut self, timeout: Duration, what: &str, reached: impl Fn(&Process) -> bool) -> Result<()> {
        let deadline = Instant::now() + timeout;
        while !reached(self) {
            if let Some(status) = self.ended()? {
                bail!("{} ended ({status}) before {what}; the end of its log:\n{}", self.name, self.last_lines());
            }
            if Instant::now() > deadline {
                bail!(
                    "{} did not get so far in {timeout:?} that {what}; the end of its log:\n{}",
                    self.name,
                    self.last_lines()
                );
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        Ok(())
    }

    /// Sends SIGTERM and waits for the process to exit.
    ///
    /// # Errors
    /// When it has not ended after `timeout`; with the end of its log.
    pub fn terminate(&mut self, timeout: Duration) -> Result<ExitStatus> {
        self.signal("TERM")?;
        let deadline = Instant::now() + timeout;
        loop {
            if let Some(status) = self.ended()? {
                return Ok(status);
            }
            if Instant::now() > deadline {
                bail!(
                    "{} did not end within {timeout:?} of SIGTERM; the end of its log:\n{}",
                    self.name,
                    self.last_lines()
                );
            }
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    /// Kills it (SIGKILL) and waits for its end.
    ///
    /// # Errors
    /// When the system refuses.
    pub fn kill(&mut self) -> Result<()> {
        self.child.kill().with_context(|| format!("kill {}", self.name))?;
        self.child.wait().with_context(|| format!("wait for {}", self.name))?;
        Ok(())
    }

    /// Sends a signal by its name: `TERM`, `STOP`, `CONT`.
    ///
    /// # Errors
    /// When `kill` fails.
    pub fn signal(&self, signal: &str) -> Result<()> {
        let status = Command::new("kill")
            .args(["-s", signal, &self.id().to_string()])
            .status()
            .with_context(|| format!("send {signal} to {}", self.name))?;
        anyhow::ensure!(status.success(), "send {signal} to {}: kill said {status}", self.name);
        Ok(())
    }

    /// Returns the end of its log.
    pub fn last_lines(&self) -> String {
        let output = self.output();
        let lines: Vec<&str> = output.lines().collect();
        lines[lines.len().saturating_sub(25)..].join("\n")
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // Both calls fail if it has already exited, which is fine.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
