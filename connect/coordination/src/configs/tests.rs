//! The config topic as text, including what compaction and crashes leave of it.

use super::*;
use crate::{lines, replayed};

const CONNECTOR: &str = r#"connector-a-1 {"properties":{"name":"a-1"}}"#;
const TASK_0: &str = r#"task-a-1-0 {"properties":{"n":"0"}}"#;
const TASK_1: &str = r#"task-a-1-1 {"properties":{"n":"1"}}"#;
const COMMIT_1: &str = r#"commit-a-1 {"tasks":1}"#;
const COMMIT_2: &str = r#"commit-a-1 {"tasks":2}"#;

fn configs(records: &[&str]) -> Configs {
    replayed(&records.join("\n"))
}

fn task(number: u32) -> Config {
    Config::from([("n".to_owned(), number.to_string())])
}

#[test]
fn only_complete_commits_of_existing_connectors_give_tasks() {
    for (records, expected) in [
        (&[CONNECTOR, TASK_0, TASK_1, COMMIT_2][..], Some((3, 2))),
        (&[CONNECTOR, TASK_0, TASK_1], None),
        (&[CONNECTOR, TASK_0, COMMIT_1, TASK_0, TASK_1], Some((2, 1))),
        (&[CONNECTOR, TASK_0, COMMIT_1, CONNECTOR], Some((2, 1))),
        // Compacted: a task of an earlier commit remains, or a task of this commit has been overwritten.
        (&[CONNECTOR, TASK_1, TASK_0, COMMIT_1], Some((3, 1))),
        (&[CONNECTOR, TASK_1, COMMIT_2, TASK_0], None),
        // The tasks of a deleted connector, before and after compaction.
        (&[CONNECTOR, TASK_0, COMMIT_1, "connector-a-1", CONNECTOR], None),
        (&[TASK_0, COMMIT_1, CONNECTOR], None),
        (&[CONNECTOR, TASK_0, r#"commit-a-1 {"tasks":4000000000}"#], None),
        (
            &[CONNECTOR, TASK_0, "commit-a-1 {", "task-a {}", r#"tasks-fencing-a-1 {"task-count":1}"#, COMMIT_1],
            Some((5, 1)),
        ),
    ] {
        assert_eq!(configs(records).layout().get("a-1").copied(), expected, "{records:?}");
    }
}

#[test]
fn target_states_are_read_in_both_formats() {
    for (records, expected) in [
        (&[CONNECTOR][..], TargetState::Started),
        (&[r#"target-state-a-1 {"state":"PAUSED"}"#, CONNECTOR], TargetState::Paused),
        (&[CONNECTOR, r#"target-state-a-1 {"state":"PAUSED","state.v2":"STOPPED"}"#], TargetState::Stopped),
        (&[r#"target-state-a-1 {"state":"PAUSED"}"#, r#"target-state-a-1 {"state":"ASLEEP"}"#], TargetState::Paused),
        (&[r#"target-state-a-1 {"state":"PAUSED"}"#, "target-state-a-1", CONNECTOR], TargetState::Started),
    ] {
        assert_eq!(configs(records).target_state("a-1"), expected, "{records:?}");
    }
}

#[test]
fn tasks_are_written_if_they_differ_or_would_not_survive_compaction() {
    let paused = r#"target-state-a-1 {"state":"PAUSED"}"#;
    for (records, version, is_written) in [
        (&[CONNECTOR][..], 0, true),
        (&[CONNECTOR, TASK_0, COMMIT_1], 0, false),
        (&[CONNECTOR, TASK_0, TASK_1, COMMIT_2], 0, true),
        (&[CONNECTOR, TASK_0, COMMIT_1, CONNECTOR], 3, true),
        (&[CONNECTOR, TASK_0, COMMIT_1, TASK_0], 0, true),
        (&[CONNECTOR, CONNECTOR], 0, false),
        (&[CONNECTOR, paused], 0, false),
        (&[CONNECTOR, "connector-a-1"], 0, false),
    ] {
        let written = lines(&configs(records).plan_tasks("a-1", version, &[task(0)]));
        assert_eq!(written, if is_written { vec![TASK_0, COMMIT_1] } else { Vec::new() }, "{records:?}");
    }
}

#[test]
fn records_have_the_bytes_that_apache_writes() {
    let mut entries = vec![
        write_connector("a-1", &Config::from([("name".to_owned(), "a-1".to_owned())])),
        write_target_state("a", TargetState::Stopped),
        write_restart("a", Restart { include_tasks: true, only_failed: false }),
        write_log_level("root", "WARN"),
    ];
    entries.extend(delete_connector("a"));
    let expected = [
        CONNECTOR,
        r#"target-state-a {"state":"PAUSED","state.v2":"STOPPED"}"#,
        r#"restart-connector-a {"include-tasks":true,"only-failed":false}"#,
        r#"logger-cluster-root {"level":"WARN"}"#,
        "connector-a",
        "target-state-a",
    ];
    assert_eq!(lines(&entries), expected);
}
