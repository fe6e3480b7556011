//! The errors of the program when there is no cluster to run, and that it leaves no files. `tests/local` tests
//! clusters.

use std::path::Path;
use std::process::Command;

/// Runs the program, expects it to fail, and returns its standard error.
fn refused(folder: &Path, arguments: &[&str]) -> String {
    let mut program = Command::new(env!("CARGO_BIN_EXE_ottla"));
    program.env("XDG_CONFIG_HOME", folder).env_remove("OTTLA_CONTEXT");
    let output = program.current_dir(folder).args(arguments).output();
    let output = output.expect("the program starts");
    assert!(!output.status.success(), "{arguments:?} succeeds");
    String::from_utf8(output.stderr).expect("it speaks in text")
}

#[test]
fn files_that_cannot_be_used_are_named_before_anything_is_written() {
    let place = tempfile::tempdir().expect("a folder for temporary files");
    std::fs::write(
        place.path().join("topic.yaml"),
        "apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nmetadata: {name: a}\n",
    )
    .expect("it is written");
    std::fs::write(place.path().join("broken.yaml"), "kind: [").expect("it is written");
    for (file, words) in [
        ("missing.yaml", "missing.yaml: cannot be read"),
        ("broken.yaml", "broken.yaml:1: kind: not valid YAML"),
        ("topic.yaml", "there is no Kafka resource in topic.yaml"),
    ] {
        let said = refused(place.path(), &["up", "-f", file]);
        assert!(said.starts_with("ottla: ") && said.contains(words), "{file}: {said}");
    }
    assert!(!place.path().join(".ottla").exists());
}

#[test]
fn commands_without_a_cluster_say_how_to_start_one() {
    let place = tempfile::tempdir().expect("a folder for temporary files");
    for command in [&["status"][..], &["get"], &["logs", "0"], &["consume", "a"]] {
        let said = refused(place.path(), command);
        assert!(said.contains("nothing was started in .ottla yet: `ottla up`"), "{command:?}: {said}");
    }
}
