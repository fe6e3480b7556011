//! The part of docs/start/tutorial.md on Kubernetes. `tests/manual` plays the rest.

use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::kubernetes::kubernetes;
use ottla_test_manual::Step;

#[test]
fn the_manifests_of_the_tutorial_run_on_kubernetes() {
    let (namespace, folder) = (Namespace::new("tutorial"), tempfile::tempdir().unwrap());
    let mut steps = ottla_test_manual::prepare(folder.path()).unwrap();
    steps.retain(Step::needs_kubernetes);
    assert!(!steps.is_empty(), "the tutorial has no commands for Kubernetes");
    for step in steps {
        let line = step.command.replace("--namespace kafka", &format!("--namespace {}", namespace.name()));
        let mut shell = kubernetes().command("bash");
        shell.args(["-c", &line]).current_dir(&folder);
        step.check(&mut shell, (namespace.name(), "kafka")).unwrap();
    }
    namespace.discard().unwrap();
}
