//! Prepares the process of a Connect worker: writes its files, installs Apache's worker, and downloads its plugins.
//!
//! Each step is a command of `ottla-connect`, the program that does the same in images and pods.

use std::convert::Infallible;
use std::io;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use ottla_connect_plan::WantedWorker;
use ottla_connect_plan::model::Runtime;
use ottla_connect_plan::names::START_LIST_FILE;
use rustix::process::{Pid, Signal, kill_process_group};
use tokio::process::Command;
use tokio::time::{sleep, timeout};

use super::{NodeRunner, Phase, Recipe};
use crate::files;

/// A step that takes longer is shown to the user. One that finds everything in place takes milliseconds.
const QUIET_MAX: Duration = Duration::from_secs(1);
/// The time for one step, which may download a few hundred megabytes.
const STEP_MAX: Duration = Duration::from_secs(30 * 60);
/// A native worker is ready within a second, or once its group has waited for a killed member to expire.
const NATIVE_START_MAX: Duration = Duration::from_secs(30);
/// The file in which `ottla-connect` says why it ended, like the termination message of a container.
const TERMINATION_LOG: &str = "termination-log";
/// The file with the plugins to download.
const PLUGINS: &str = "plugins.json";

/// Kills a step together with its children, such as Maven, if the step is abandoned.
struct StepGuard(Option<Pid>);

impl NodeRunner {
    /// Returns the command that runs the worker, or why it cannot run.
    pub(super) async fn prepare_worker(
        &self,
        worker: &WantedWorker,
        log: &Path,
    ) -> io::Result<Result<Command, String>> {
        files::write(&self.folder.join(TERMINATION_LOG), b"")?;
        let mut command = self.worker_command(worker, log)?;
        command.args(&worker.arguments).arg("--stop-with-stdin").current_dir(&self.folder);
        if worker.runtime == Runtime::Native {
            return Ok(Ok(command));
        }
        let mut install = self.worker_command(worker, log)?;
        install.arg("install");
        let home = match self.step(install, "installing Apache's Connect worker with Maven (only once)", log).await? {
            Ok(printed) => std::path::absolute(printed.lines().last().unwrap_or_default())?,
            Err(why) => return Ok(Err(why)),
        };
        command.arg("--home").arg(&home);
        files::create_folder(Path::new(&worker.plugins_folder))?;
        // Fetching also removes the plugins that are no longer wanted.
        if worker.plugins.as_array().is_none_or(Vec::is_empty)
            && files::names(Path::new(&worker.plugins_folder))?.is_empty()
        {
            return Ok(Ok(command));
        }
        files::write(&self.folder.join(PLUGINS), worker.plugins.to_string().as_bytes())?;
        let mut fetch = self.worker_command(worker, log)?;
        fetch.args(["plugins", "fetch", "--directory", &worker.plugins_folder]);
        fetch.arg("--plugins-file").arg(self.folder.join(PLUGINS)).arg("--home").arg(&home);
        Ok(self.step(fetch, "downloading plugins", log).await?.map(|_| command))
    }

    /// Reports a native worker that does not become ready. Unlike Apache's, it does not exit if it cannot reach its
    /// brokers.
    pub(super) async fn report_if_stuck(&self, recipe: &Recipe, log: &Path) -> Infallible {
        if matches!(recipe, Recipe::Worker(worker) if worker.runtime == Runtime::Native) {
            sleep(NATIVE_START_MAX).await;
            if !self.node_states.borrow().is_ready {
                self.show(|node_state| node_state.trouble = Some(self.describe("it is not ready", log)));
            }
        }
        std::future::pending().await
    }

    /// Describes the end of a worker or of a step: in its own words, or else by the end of its log.
    pub(super) fn describe_worker(&self, what: &str, log: &Path) -> String {
        let said = std::fs::read_to_string(self.folder.join(TERMINATION_LOG)).unwrap_or_default();
        if said.is_empty() { self.describe(what, log) } else { said.trim().to_owned() }
    }

    fn worker_command(&self, worker: &WantedWorker, log: &Path) -> io::Result<Command> {
        // The arguments of a server start with its subcommand.
        let mut command = self.command(if worker.is_server() { &[] } else { &self.program.worker_arguments }, log)?;
        command.envs(&worker.environment).env("OTTLA_TERMINATION_LOG", self.folder.join(TERMINATION_LOG));
        Ok(command)
    }

    /// Runs a step to its end. Returns its standard output, or why it has failed.
    async fn step(
        &self,
        mut command: Command,
        activity: &'static str,
        log: &Path,
    ) -> io::Result<Result<String, String>> {
        let child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
        let mut guard = StepGuard(child.id().and_then(|id| Pid::from_raw(id.cast_signed())));
        let mut ending = std::pin::pin!(child.wait_with_output());
        let mut ended = timeout(QUIET_MAX, &mut ending).await;
        if ended.is_err() {
            self.enter(Phase::Preparing(activity));
            ended = timeout(STEP_MAX, &mut ending).await;
            self.enter(Phase::Running);
        }
        let Ok(output) = ended else {
            return Ok(Err(format!("{activity} took more than {} minutes", STEP_MAX.as_secs() / 60)));
        };
        guard.0 = None;
        let output = output?;
        Ok(match output.status.success() {
            true => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
            false => Err(self.describe_worker(&format!("{activity} failed"), log)),
        })
    }
}

impl Drop for StepGuard {
    fn drop(&mut self) {
        if let Some(group) = self.0 {
            // The step may just have ended.
            let _ = kill_process_group(group, Signal::KILL);
        }
    }
}

/// Writes the files that a worker reads, and removes those that only its previous version had.
pub(super) fn write_files(folder: &Path, worker: &WantedWorker, previous: Option<&WantedWorker>) -> io::Result<()> {
    for (name, content) in &worker.files {
        let path = folder.join(name);
        files::create_folder(path.parent().unwrap_or(folder))?;
        files::write(&path, &content.0)?;
    }
    // An earlier run may have left a start list.
    for name in previous.iter().flat_map(|previous| previous.files.keys()).map(String::as_str).chain([START_LIST_FILE])
    {
        if !worker.files.contains_key(name) && folder.join(name).exists() {
            std::fs::remove_file(folder.join(name))?;
        }
    }
    Ok(())
}
