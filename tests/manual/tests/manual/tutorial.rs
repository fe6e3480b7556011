//! Plays the tutorial up to its part on Kubernetes, which `tests/end-to-end` plays.

use std::process::Command;

use ottla_harness::http;
use ottla_harness::process::{self, Process};
use ottla_test_local::Local;
use ottla_test_local::local::TIMEOUT;

/// A reader's terminal in a new folder. Dropping it stops the cluster.
struct Terminal(Local);

impl Terminal {
    fn shell(&self, line: &str) -> Command {
        let ottla = process::built("ottla", "OTTLA", "ottla-cli").unwrap();
        // On the test's own address, the page's ports are free.
        let line = line.replace("ottla up ", &format!("ottla up --host {} ", self.0.host()));
        let mut shell = Command::new("bash");
        shell.args(["-o", "pipefail", "-c", &line]).current_dir(self.0.manifests());
        shell.env_clear().env("PATH", format!("{}:/usr/bin:/bin", ottla.parent().unwrap().display()));
        shell
    }

    /// Checks that the console serves its page. Its command does not end by itself.
    fn visit_console(&self, command: &str) {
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
        let _ = self.shell("ottla down").output();
    }
}

#[test]
fn the_commands_print_what_the_page_shows() {
    let terminal = Terminal(Local::new());
    let mut steps = ottla_test_manual::prepare(&terminal.0.manifests()).unwrap();
    steps.retain(|step| !step.needs_kubernetes());
    assert!(!steps.is_empty(), "the tutorial has no commands");
    for step in steps {
        if step.command == "ottla console" {
            terminal.visit_console(&step.command);
        } else {
            step.check(&mut terminal.shell(&step.command), (terminal.0.host(), "127.0.0.1")).unwrap();
        }
    }
    assert!(terminal.0.nodes().unwrap().is_empty(), "the tutorial leaves its cluster running");
}
