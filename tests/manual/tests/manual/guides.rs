//! Plays the guides to Kafka's features, and finds examples that would escape validation. Each program parses its own command
//! lines of the pages, and the planners' tests validate the manifests.

use ottla_harness::pages;
use ottla_test_local::Local;
use ottla_test_manual::prepare_page;

use crate::terminal::Terminal;

const CLUSTER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../deploy/examples/kafka-ephemeral.yaml");

#[test]
fn the_features_work_as_their_guides_show() {
    let terminal = Terminal(Local::new(), &[".ottla"]);
    let steps = prepare_page("docs/features/", &terminal.0.manifests(), terminal.0.host()).unwrap();
    assert!(!steps.is_empty(), "the guides have no commands");
    let started = terminal.shell(&format!("ottla up --detach -f '{CLUSTER}'")).output().unwrap();
    assert!(started.status.success(), "{started:?}");
    for step in steps {
        step.check(&mut terminal.shell(&step.command), (terminal.0.host(), "127.0.0.1")).unwrap();
    }
}

#[test]
fn every_fragment_of_a_manifest_names_its_kind() {
    let mut unchecked = Vec::new();
    for block in pages::blocks().unwrap() {
        let has_key = |key: &str| block.text.lines().any(|line| line.trim_start().starts_with(key));
        let is_fragment = block.language == "yaml" && has_key("spec:") && !has_key("kind:");
        // The pages on GitOps show parts of Flux's resources.
        if is_fragment && !block.text.starts_with("# Part of a ") && !block.place.contains("/gitops.md") {
            unchecked.push(block.place);
        }
    }
    assert!(unchecked.is_empty(), "these need an unindented first line such as `# Part of a Kafka`: {unchecked:?}");
}
