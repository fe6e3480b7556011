//! `ottla audit` finds the author of a change, follows new events, and keeps clients' text within its field.

use std::time::Duration;

use ottla_harness::process::Process;
use ottla_test_cluster::until;
use serde_json::Value;

use crate::examples::run_examples;
use crate::shell::Shell;

#[test]
fn events_are_filtered_and_followed_and_each_takes_one_line() {
    let (shell, _broker) = Shell::with_broker(&["ottla.audit.enable=true", "offsets.topic.replication.factor=1"]);
    shell.run("ottla topics create other && ottla topics create orders --config retention.ms=7d");
    let is_readable = || Ok(shell.command("ottla audit").output()?.status.success().then_some(()));
    until("the brokers have created the trail", is_readable).unwrap();
    let log = shell.folder.path().join("followed");
    let mut follower = Process::start("audit", &mut shell.command("exec ottla audit --follow"), &log).unwrap();
    follower.wait_for_output("Created topic orders", Duration::from_secs(60)).unwrap();
    shell.run("ottla configs alter --topic orders --add-config retention.ms=1d");
    shell.run(r"ottla topics delete orders -X client.id=$'a\n\e[2J b'");
    follower.wait_for_output("Deleted topic orders", Duration::from_secs(60)).unwrap();
    follower.kill().unwrap();

    let query = "ottla audit --topic orders --principal ANONYMOUS --since 1h";
    let text = shell.run(query);
    let lines: Vec<&str> = text.lines().collect();
    assert_eq!(lines.len(), 3, "{text}");
    assert!(lines[1].ends_with("Changed topic orders: retention.ms from 604800000 to 86400000"), "{text}");
    assert!(lines[2].contains(r#"  "a\n\u{1b}[2J b"  Deleted topic orders"#), "{text}");
    let last: Value = serde_json::from_str(&shell.run(&format!("{query} -o json | tail -n 1"))).unwrap();
    assert_eq!(last["author"]["client_id"], "a\n\u{1b}[2J b");
    for filter in ["--principal User:nobody", "--until 1h", "--since 2200-01-01", "--topic order"] {
        assert_eq!(shell.run(&format!("ottla audit {filter}")), "", "{filter}");
    }
    shell.fails("ottla audit --since 1h --until 2h", "--until must be later than --since");
    run_examples(&shell, "audit");
}

#[test]
fn a_cluster_without_a_trail_is_not_taken_for_one_without_changes() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.fails("ottla audit", "set ottla.audit.enable=true");
}

#[test]
fn the_log_has_one_line_with_the_author_of_each_change_even_without_a_trail() {
    let (shell, broker) = Shell::with_broker(&[]);
    shell.run("ottla quotas alter --user alice --add-config producer_byte_rate=123456");
    shell.run("ottla quotas alter --user alice --add-config producer_byte_rate=654321");
    shell.run(r"ottla topics create payments && ottla topics delete payments -X client.id=$'a\nforged'");
    shell.run("ottla topics create last-change");
    let is_logged = || {
        Ok(broker.logs().lines().any(|line| line.contains("last-change") && line.contains("ANONYMOUS")).then_some(()))
    };
    until("the last change is logged", is_logged).unwrap();
    let log = broker.logs();
    for words in [["user=alice", "123456", "654321"], ["payments", "DeleteTopics", "forged"]] {
        let has_all =
            |line: &&str| words.iter().chain(&["User:ANONYMOUS", "127.0.0.1"]).all(|word| line.contains(word));
        assert_eq!(log.lines().filter(has_all).count(), 1, "{words:?}: {log}");
    }
}
