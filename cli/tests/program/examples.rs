//! The examples in the help run as they are written.

use ottla_test_cluster::{Cluster, Shape};

use crate::shell::Shell;

/// Ordered so that each command finds what the earlier ones created.
const COMMANDS: &str = "topics produce consume status why groups configs quotas users contexts transactions reassign balance compare-replicas log-dirs quorum features perf completion";
/// These are tested in `adopt`, `check` and `plugin`, in `tests/local`, on Kubernetes, in the console's journeys and in the server's tests.
const TESTED_ELSEWHERE: &str =
    "adopt up apply delete diff init check console logs get down broker bridge registry recover help";

pub(crate) fn examples(shell: &Shell, command: &str) -> Vec<String> {
    let help = shell.run(&format!("ottla {command} --help"));
    let (_, examples) = help.split_once("Examples:\n").unwrap_or_else(|| panic!("{command} has no examples"));
    examples
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .map(str::to_owned)
        .collect()
}

pub(crate) fn run_examples(shell: &Shell, command: &str) {
    for line in examples(shell, command) {
        shell.run(&line);
    }
}

#[test]
fn every_command_has_examples_that_run() {
    // The examples move replicas between the brokers, and empty one of them.
    let mut cluster =
        Cluster::start_with(Shape::Combined(3), |_| vec!["default.replication.factor=1".to_owned()]).unwrap();
    cluster.create("all-brokers-are-there", 1, 3, 1).unwrap();
    let shell = Shell::new(&cluster.brokers()[&1]);
    let help = shell.run("ottla --help");
    let listed = help.split_once("Commands:\n").unwrap().1.lines().map_while(|line| line.split_whitespace().next());
    for command in listed {
        let known = format!("{COMMANDS} acls audit tokens dump-log backup restore migrate {TESTED_ELSEWHERE}");
        let known = format!("{known} {}", crate::services::COMMANDS);
        assert!(known.split(' ').any(|one| one == command), "the examples of {command} are not run");
    }
    COMMANDS.split(' ').for_each(|command| run_examples(&shell, command));
    assert!(shell.run("ottla topics create --help").contains("ottla topics create orders"));

    let directory = shell.cells("ottla log-dirs describe --broker-list 1", "directory");
    std::os::unix::fs::symlink(directory, shell.folder.path().join("data")).unwrap();
    cluster.end_node(1).unwrap();
    run_examples(&shell, "dump-log");
}

#[test]
fn the_examples_for_rules_and_tokens_run_on_a_secured_broker() {
    let login = "org.apache.kafka.common.security.plain.PlainLoginModule required username=ada password=pencil";
    let (shell, _broker) = Shell::with_broker(&[
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        &format!("listener.name.plaintext.plain.sasl.jaas.config={login} user_ada=pencil;"),
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ada;User:ANONYMOUS",
        "delegation.token.secret.key=secret",
    ]);
    let properties = format!("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={login};\n");
    std::fs::write(shell.folder.path().join("ada.properties"), properties).unwrap();
    let as_ada = |line: &str| format!("{line} --command-config ada.properties");
    let list = as_ada("ottla acls list");
    for (line, rules) in examples(&shell, "acls").iter().chain(&examples(&shell, "tokens")).zip([1, 2, 1, 1, 1]) {
        shell.run(&as_ada(line));
        // The broker learns of a rule a moment after the controller.
        shell.await_cells(&list, "principal", &vec!["User:bob"; rules].join("; "));
    }
    assert_eq!(shell.cells(&list, "operation patternType name"), "Read Prefixed orders-");
    shell.fails(&as_ada("ottla acls remove --deny-principal User:bob --operation Read --topic a"), "no such rule");
    shell.fails(&as_ada("ottla tokens revoke -unknown"), "there is no token -unknown");
}
