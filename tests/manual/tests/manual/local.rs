//! Plays the guides that start a cluster without Kubernetes.

use ottla_test_local::Local;
use ottla_test_manual::prepare_page;

use crate::terminal::Terminal;

#[test]
fn a_cluster_starts_without_a_manifest_and_changes_as_the_guide_shows() {
    let terminal = Terminal(Local::new(), &[".ottla"]);
    let steps = prepare_page("docs/start/local.md", &terminal.0.manifests(), terminal.0.host()).unwrap();
    assert!(!steps.is_empty(), "the guide has no commands");
    for step in steps {
        step.check(&mut terminal.shell(&step.command), (terminal.0.host(), "127.0.0.1")).unwrap();
    }
    assert!(!terminal.0.manifests().join(".ottla").exists(), "the guide leaves its state behind");
}

#[test]
fn the_audit_trail_names_an_author_as_its_guide_shows() {
    let terminal = Terminal(Local::new(), &[".ottla"]);
    let steps = prepare_page("docs/observe/audit.md", &terminal.0.manifests(), terminal.0.host()).unwrap();
    terminal.keep_trash("audited.yaml");
    assert!(!steps.is_empty(), "the guide has no commands");
    for step in steps {
        step.check(&mut terminal.shell(&step.command), (terminal.0.host(), "127.0.0.1")).unwrap();
    }
}
