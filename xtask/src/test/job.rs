//! A job is one process of a test run. Its output goes to a file in `target/test-logs`, so that parallel jobs do not mix
//! their lines.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};

use super::binaries::Binary;
use crate::{build, packages, place};

/// The path of this program. It is read only once, because a build may replace the file.
static XTASK: LazyLock<PathBuf> = LazyLock::new(|| std::env::current_exe().expect("Linux knows a process's program"));

/// Ends a test binary that hangs, with the exit status [`TIMED_OUT`]. The slowest takes a few minutes.
/// BusyBox's `timeout` always runs its command in the foreground, and lacks the option.
static WITH_TIME_LIMIT: LazyLock<&[&str]> = LazyLock::new(|| {
    if packages::succeeds("timeout --foreground 1m true") {
        &["timeout", "--foreground", "20m"]
    } else {
        &["timeout", "1200"]
    }
});

const TIMED_OUT: i32 = 124;

/// The variable by which the processes of a job are found. A process group would keep Ctrl-C from reaching them.
const LOG_VARIABLE: &str = "OTTLA_TEST_LOG";

/// The duration of a clock tick in `/proc`.
pub const TICK: Duration = Duration::from_millis(10);

/// A process to run.
pub struct Job {
    /// The command that a person types to run the same.
    pub name: String,
    /// The program's arguments.
    pub arguments: Vec<String>,
    program: PathBuf,
    directory: PathBuf,
    /// The command that starts the program, if any.
    wrapper: &'static [&'static str],
}

/// A started job. Dropping it kills the process.
pub struct Running {
    child: Child,
    log: PathBuf,
    began: Instant,
}

/// The result of a job.
pub struct Finished {
    /// Its exit status.
    pub status: ExitStatus,
    /// Its standard output and standard error, interleaved.
    pub output: String,
    /// The time from its start until its end was noticed.
    pub wall: Duration,
    /// The CPU time of the process and of the children that it waited for.
    pub cpu: Duration,
}

impl Job {
    /// Returns a job that runs cargo.
    pub fn cargo(arguments: &[&str]) -> Job {
        Job::in_checkout("cargo", env!("CARGO").into(), arguments)
    }

    /// Returns a job that runs another command of this program.
    pub fn xtask(arguments: &[&str]) -> Job {
        Job::in_checkout("cargo xtask", XTASK.clone(), arguments)
    }

    /// Returns a job that runs a test binary.
    pub fn test(binary: Binary) -> Job {
        Job {
            name: format!("cargo test -p {} {}", binary.package, binary.target),
            arguments: Vec::new(),
            program: binary.executable,
            directory: binary.directory,
            wrapper: *WITH_TIME_LIMIT,
        }
    }

    fn in_checkout(name: &str, program: PathBuf, arguments: &[&str]) -> Job {
        Job {
            name: format!("{name} {}", arguments.join(" ")),
            arguments: arguments.iter().map(|&argument| argument.to_owned()).collect(),
            program,
            directory: place::checkout().to_owned(),
            wrapper: &[],
        }
    }

    /// Lets the job take as long as it needs.
    pub fn without_time_limit(self) -> Job {
        Job { wrapper: &[], ..self }
    }

    /// Starts the process.
    pub fn start(&self) -> Result<Running> {
        let logs = place::target().join("test-logs");
        fs::create_dir_all(&logs).with_context(|| format!("create {}", logs.display()))?;
        let words: Vec<&str> = self.name.split([' ', '-', '/', ':']).filter(|word| !word.is_empty()).collect();
        let log = logs.join(format!("{}.log", words.join("-")));
        let file = File::create(&log).with_context(|| format!("create {}", log.display()))?;
        let mut command = self.command()?;
        command.stdout(file.try_clone().context("share the log")?).stderr(file);
        let child = command.env(LOG_VARIABLE, &log).spawn().with_context(|| format!("start {}", self.name))?;
        Ok(Running { child, log, began: Instant::now() })
    }

    /// Returns the command that starts the process.
    pub fn command(&self) -> Result<Command> {
        let mut words = self.wrapper.iter().map(OsStr::new).chain([self.program.as_os_str()]);
        let mut command = Command::new(words.next().expect("there is at least the program"));
        // With GOGC, Go's programs, from kubectl to the API server, spend less time collecting garbage.
        command.args(words).args(&self.arguments).env("GOGC", "300");
        command.env("RUST_MIN_STACK", super::STACK_BYTES.to_string());
        packages::download_into_cache(&mut command)?;
        // Compiling the images' programs again would take a large part of the run
        // (docs/internals/design/tests.md#unoptimized-images).
        if std::env::var_os(build::PROFILE).is_none() {
            command.env(build::PROGRAMS, XTASK.parent().context("this program is in a directory")?);
        }
        // Tests call this program directly. Through cargo, they would wait for its lock and compile it again.
        command.env("OTTLA_XTASK", &*XTASK).current_dir(&self.directory).stdin(Stdio::null());
        Ok(command)
    }
}

impl Running {
    /// Waits until the process has exited.
    pub fn wait(mut self) -> Result<Finished> {
        // The process's times can be read until it is reaped.
        let id = WaitId::Pid(Pid::from_child(&self.child));
        waitid(id, WaitIdOptions::EXITED | WaitIdOptions::NOWAIT).context("wait for the process")?;
        let cpu = cpu_time(self.child.id()).unwrap_or_default();
        let status = self.child.wait().context("reap the process")?;
        if status.code() == Some(TIMED_OUT) {
            self.kill_orphans()?;
        }
        let output = fs::read(&self.log).with_context(|| format!("read {}", self.log.display()))?;
        Ok(Finished { status, output: String::from_utf8_lossy(&output).into_owned(), wall: self.began.elapsed(), cpu })
    }

    /// Kills the brokers and other servers that a killed test has left, which would slow down all later tests.
    fn kill_orphans(&self) -> Result<()> {
        let mark = [LOG_VARIABLE.as_bytes(), b"=", self.log.as_os_str().as_encoded_bytes()].concat();
        for entry in fs::read_dir("/proc").context("list the processes")?.flatten() {
            let id = entry.file_name().to_str().and_then(|name| Pid::from_raw(name.parse().ok()?));
            let (Some(id), Ok(variables)) = (id, fs::read(entry.path().join("environ"))) else { continue };
            if variables.split(|&byte| byte == 0).any(|variable| variable == mark) {
                // It may have ended meanwhile.
                let _ = kill_process(id, Signal::KILL);
            }
        }
        Ok(())
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // A compiler that the process started keeps running until it finishes.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn cpu_time(process_id: u32) -> Option<Duration> {
    let stat = fs::read_to_string(format!("/proc/{process_id}/stat")).ok()?;
    // Fields 14 to 17 of proc(5). The first two end with the name, which may contain spaces.
    let fields = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(4);
    Some(TICK * fields.map(|field| field.parse::<u32>().ok()).sum::<Option<u32>>()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_job_is_reported_with_both_outputs() {
        let mut job = Job::in_checkout("a failing", "sh".into(), &["-c"]);
        job.arguments.push("echo one; echo two >&2; exit 3".to_owned());
        let finished = job.start().unwrap().wait().unwrap();
        assert_eq!((finished.status.code(), finished.output.as_str()), (Some(3), "one\ntwo\n"));
    }

    #[test]
    fn a_job_that_times_out_leaves_no_process() {
        let mut job = Job::in_checkout("a hanging", "sh".into(), &["-c"]);
        job.arguments.push(format!("{{ while :; do sleep 1; done; }} & echo $!; exit {TIMED_OUT}"));
        let orphan = job.start().unwrap().wait().unwrap().output;
        let deadline = Instant::now() + Duration::from_secs(10);
        // The command line of a process that nobody has reaped yet is empty.
        while fs::read(format!("/proc/{}/cmdline", orphan.trim())).is_ok_and(|line| !line.is_empty()) {
            assert!(Instant::now() < deadline, "process {orphan} still runs");
            std::thread::yield_now();
        }
    }
}
