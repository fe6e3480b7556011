//! The examples in the help run as they are written.

use ottla_test_cluster::{Cluster, Shape};

use crate::shell::Shell;

/// Ordered so that each command finds what the earlier ones created.
const COMMANDS: &str = "topics produce consume status why groups configs quotas transactions reassign balance log-dirs quorum features perf completion";
/// These are tested in `tests/local` and in the server's tests.
const OF_LOCAL_CLUSTERS: &str = "up logs get down broker bridge registry help";

fn run_examples(shell: &Shell, command: &str) {
    let help = shell.run(&format!("ottla {command} --help"));
    let (_, examples) = help.split_once("Examples:\n").unwrap_or_else(|| panic!("{command} has no examples"));
    for line in examples.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
        shell.run(line);
    }
}

#[test]
fn every_command_has_examples_that_run() {
    let mut cluster = Cluster::start(Shape::Combined(3)).unwrap();
    cluster.create("all-brokers-are-there", 1, 3, 1).unwrap();
    let shell = Shell::new(&cluster.brokers()[&1]);
    let help = shell.run("ottla --help");
    let listed = help.split_once("Commands:\n").unwrap().1.lines().map_while(|line| line.split_whitespace().next());
    for command in listed {
        let known = format!("{COMMANDS} dump-log {OF_LOCAL_CLUSTERS}");
        assert!(known.split(' ').any(|one| one == command), "the examples of {command} are not run");
    }
    COMMANDS.split(' ').for_each(|command| run_examples(&shell, command));
    assert!(shell.run("ottla topics create --help").contains("ottla topics create orders"));

    let directory = shell.cells("ottla log-dirs describe --broker-list 1", "directory");
    std::os::unix::fs::symlink(directory, shell.folder.path().join("data")).unwrap();
    cluster.end_node(1).unwrap();
    run_examples(&shell, "dump-log");
}
