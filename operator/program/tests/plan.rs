//! Tests of `ottla-operator plan`, which prints the plan for a manifest without Kubernetes.

use std::path::Path;
use std::process::Command;

/// Returns whether the manifest is accepted, and the command's output.
fn plan(file: &str) -> (bool, String) {
    let mut command = Command::new(ottla_harness::process::built("ottla-operator").expect("the operator compiles"));
    command.env_clear().args(["plan", "-f"]).arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(file));
    let output = command.output().expect("the operator starts");
    (output.status.success(), String::from_utf8_lossy(&output.stdout).into_owned())
}

#[test]
fn a_plan_is_shown_without_any_cluster() {
    let (is_planned, text) = plan("deploy/examples/kafka-persistent.yaml");
    assert!(is_planned && text.contains("apply    StatefulSet my-cluster-dual-role"), "{text}");
    assert!(text.contains("\nkind: StatefulSet\n"), "{text}");
    let (is_planned, text) = plan("operator/plan/tests/cases/wrong/kafka.yaml");
    assert!(!is_planned && text.contains("NotReady=True"), "{text}");
}
