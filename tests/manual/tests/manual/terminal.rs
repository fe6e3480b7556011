//! Runs the commands of a page as its reader would.

use std::process::Command;

use ottla_harness::http;
use ottla_harness::process::{self, Process};
use ottla_test_local::Local;
use ottla_test_local::local::TIMEOUT;

/// A reader's terminal in a new folder. Dropping it stops the clusters in these state directories.
pub(crate) struct Terminal(pub(crate) Local, pub(crate) &'static [&'static str]);

impl Terminal {
    pub(crate) fn shell(&self, line: &str) -> Command {
        let ottla = process::built("ottla").unwrap();
        // On the test's own address, the page's ports are free.
        let line = line.replace("ottla up ", &format!("ottla up --host {} ", self.0.host()));
        let mut shell = Command::new("bash");
        shell.args(["-o", "pipefail", "-c", &line]).current_dir(self.0.manifests());
        shell.env_clear().env("PATH", format!("{}:/usr/bin:/bin", ottla.parent().unwrap().display()));
        shell
    }

    /// Edits a manifest, so that its cluster keeps its trash on a machine whose disk is nearly full.
    pub(crate) fn keep_trash(&self, file: &str) {
        let manifest = std::fs::read_to_string(self.0.manifests().join(file)).unwrap();
        let config = "    config:\n      ottla.trash.disk.used.percent.max: 100\n";
        self.0.write(file, &manifest.replace("    config:\n", config)).unwrap();
    }

    /// Checks that the console serves its page. Its command does not end by itself.
    pub(crate) fn visit_console(&self, command: &str) {
        let mut shell = self.shell(&format!("exec {command} --no-browser --port 0"));
        let mut console = Process::start(command, &mut shell, &self.0.manifests().join("console.log")).unwrap();
        console.wait_for_output("/login#key=", TIMEOUT).unwrap();
        let printed = console.output();
        let (address, _) = printed.split_once("http://").unwrap().1.split_once('/').unwrap();
        let (status, page) = http::call(address, "GET", "/login", "", TIMEOUT).unwrap();
        assert!(status == 200 && page.contains("<script"), "{status}: {page}");
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        // After the last step of the page, nothing is left to stop.
        for state in self.1 {
            let _ = self.shell(&format!("ottla down --state {state}")).output();
        }
    }
}
