//! Runs command lines in bash, with the program on the path and its brokers in the environment.

use std::path::Path;
use std::process::{Command, Output, Stdio};

use ottla_harness::OttlaBroker;
use ottla_test_cluster::until;
use serde_json::Value;
use tempfile::TempDir;

/// A working directory and the address of a cluster.
pub(crate) struct Shell {
    pub(crate) folder: TempDir,
    pub(crate) bootstrap: String,
}

impl Shell {
    pub(crate) fn new(bootstrap: &str) -> Shell {
        Shell { folder: tempfile::tempdir().unwrap(), bootstrap: bootstrap.to_owned() }
    }

    /// Starts a single broker, whose directory is `data` in the working directory.
    pub(crate) fn with_broker(properties: &[&str]) -> (Shell, OttlaBroker) {
        let folder = tempfile::tempdir().unwrap();
        let quick = [
            "group.initial.rebalance.delay.ms=0",
            "offsets.topic.num.partitions=1",
            "transaction.state.log.num.partitions=1",
        ];
        let properties: Vec<String> = quick.iter().chain(properties).map(|one| (*one).to_owned()).collect();
        let broker = OttlaBroker::start_configured(folder.path(), &properties).unwrap();
        (Shell { folder, bootstrap: broker.bootstrap.clone() }, broker)
    }

    pub(crate) fn command(&self, line: &str) -> Command {
        let programs = Path::new(env!("CARGO_BIN_EXE_ottla")).parent().unwrap();
        let mut command = Command::new("bash");
        command.args(["-o", "pipefail", "-c", line]).current_dir(self.folder.path()).stdin(Stdio::null());
        command.env("PATH", format!("{}:{}", programs.display(), std::env::var("PATH").unwrap()));
        command.env("OTTLA_BOOTSTRAP_SERVER", &self.bootstrap);
        command.env("XDG_CONFIG_HOME", self.folder.path().join("config")).env_remove("OTTLA_CONTEXT");
        command.env("KCAT_CONFIG", "/dev/null");
        command
    }

    /// Runs a line that must succeed, and returns its output.
    #[track_caller]
    pub(crate) fn run(&self, line: &str) -> String {
        let Output { status, stdout, stderr } = self.command(line).output().unwrap();
        assert!(status.success(), "{line}: {}", String::from_utf8_lossy(&stderr));
        String::from_utf8(stdout).unwrap()
    }

    /// Runs a line that must fail with `words` in its standard error.
    #[track_caller]
    pub(crate) fn fails(&self, line: &str, words: &str) {
        let Output { status, stderr, .. } = self.command(line).output().unwrap();
        let said = String::from_utf8_lossy(&stderr);
        assert!(!status.success() && said.contains(words), "{line}: {status}: {said}");
    }

    /// Returns some columns of a command's JSON: cells separated by spaces, rows by semicolons.
    #[track_caller]
    pub(crate) fn cells(&self, line: &str, columns: &str) -> String {
        let rows: Vec<Value> = serde_json::from_str(&self.run(&format!("{line} --output json"))).unwrap();
        let cell = |value: &Value| value.as_str().map_or(value.to_string(), str::to_owned);
        let row = |row: &Value| columns.split(' ').map(|key| cell(row.get(key).unwrap())).collect::<Vec<_>>().join(" ");
        rows.iter().map(row).collect::<Vec<_>>().join("; ")
    }

    /// Waits until [`Shell::cells`] returns what is expected.
    #[track_caller]
    pub(crate) fn await_cells(&self, line: &str, columns: &str, expected: &str) {
        let mut found = String::new();
        let waited = until(line, || {
            found = self.cells(line, columns);
            Ok((found == expected).then_some(()))
        });
        assert!(waited.is_ok(), "{line}: expected {expected}, found {found}");
    }
}
