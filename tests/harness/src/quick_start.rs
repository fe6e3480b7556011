//! Runs the commands of `./quick-start` with any build of `ottla`, in a new folder outside the checkout.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;

/// The data set that the commands write and read.
const DATA: &str = "deploy/data/weather.csv";

/// A folder with the quick start's cluster. Dropping it stops the cluster.
#[derive(Debug)]
pub struct QuickStart {
    folder: TempDir,
    programs: PathBuf,
}

impl QuickStart {
    /// Runs the commands with the `ottla` in the folder `programs`, on copies of the files that they name.
    ///
    /// # Errors
    /// When a command fails, or the last one does not print the end of the data set.
    pub fn play(programs: &Path) -> Result<QuickStart> {
        let checkout = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let read = |file: &str| fs::read_to_string(checkout.join(file)).with_context(|| format!("read {file}"));
        let script = read("quick-start")?;
        let commands: Vec<&str> =
            script.lines().filter_map(|line| line.strip_prefix("run '")?.strip_suffix('\'')).collect();
        ensure!(commands.len() == 3, "the quick start has three commands; found {commands:?}");

        let started = QuickStart { folder: tempfile::tempdir().context("make a folder")?, programs: programs.into() };
        for file in commands.iter().flat_map(|command| command.split(' ')).filter(|word| word.contains('/')) {
            let copy = started.folder.path().join(file);
            fs::create_dir_all(copy.parent().context("the copy is in a folder")?).context("make a folder")?;
            fs::write(&copy, read(file)?).with_context(|| format!("write {}", copy.display()))?;
        }
        let mut printed = String::new();
        for command in commands {
            printed = started.run(command)?;
        }
        ensure!(
            printed.lines().count() == 3 && read(DATA)?.ends_with(&printed),
            "{DATA} does not end with:\n{printed}"
        );
        Ok(started)
    }

    /// Runs a command line in the folder, and returns its output.
    ///
    /// # Errors
    /// When it fails; with its error output.
    pub fn run(&self, line: &str) -> Result<String> {
        let mut shell = Command::new("bash");
        shell.args(["-o", "pipefail", "-c", line]).current_dir(&self.folder).stdin(Stdio::null());
        // No variable of the caller may name another cluster, and no other `ottla` may be found.
        shell.env_clear().env("PATH", format!("{}:/usr/bin:/bin", self.programs.display()));
        let output = shell.output().context("start bash")?;
        ensure!(output.status.success(), "{line}: {}:\n{}", output.status, String::from_utf8_lossy(&output.stderr));
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }
}

impl Drop for QuickStart {
    fn drop(&mut self) {
        // It fails only if nothing could be started.
        let _ = self.run("ottla down");
    }
}
