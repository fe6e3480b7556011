//! Plays the guides to Kafka's features and to troubleshooting, and finds examples that would escape validation. Each program
//! parses its own command lines of the pages, and the planners' tests validate the manifests.

use ottla_crds::Kind;
use ottla_harness::pages::{self, Block};
use ottla_test_local::Local;
use ottla_test_manual::prepare_page;

use crate::kubectl;
use crate::terminal::Terminal;

const CLUSTER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../deploy/examples/kafka-ephemeral.yaml");
pub(crate) const FOLDERS: [&str; 9] =
    ["start", "develop", "run", "secure", "observe", "integrate", "features", "migrate", "recipes"];
/// The pages among the guides that describe no task.
const OVERVIEWS: [&str; 2] = ["docs/start/comparison.md", "docs/start/concepts.md"];
/// Pages and a text of the example that `cli/tests/program/scripts.rs` and `operator/plan/tests/plan/gitops.rs` run.
const RUN_ELSEWHERE: [(&str, &str); 2] =
    [("docs/start/containers.md", "kafka-topics"), ("docs/run/gitops.md", "health.lua")];

#[test]
fn the_features_work_as_their_guides_show() {
    let terminal = Terminal(Local::new(), &[".ottla"]);
    let mut steps = Vec::new();
    for page in ["docs/observe/troubleshooting.md", "docs/features/"] {
        let commands = prepare_page(page, &terminal.0.manifests(), terminal.0.host()).unwrap();
        assert!(!commands.is_empty(), "{page} has no commands");
        steps.extend(commands);
    }
    let started = terminal.shell(&format!("ottla up --detach -f '{CLUSTER}'")).output().unwrap();
    assert!(started.status.success(), "{started:?}");
    for step in steps {
        step.check(&mut terminal.shell(&step.command), (terminal.0.host(), "127.0.0.1")).unwrap();
    }
}

#[test]
fn a_deleted_topic_comes_back_as_its_guide_shows() {
    let terminal = Terminal(Local::new(), &[".ottla"]);
    let steps = prepare_page("docs/run/undelete.md", &terminal.0.manifests(), terminal.0.host()).unwrap();
    assert!(!steps.is_empty(), "the guide has no commands");
    std::fs::copy(CLUSTER, terminal.0.manifests().join("kafka.yaml")).unwrap();
    terminal.keep_trash("kafka.yaml");
    let started = terminal.shell("ottla up --detach -f kafka.yaml").output().unwrap();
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

#[test]
fn every_guide_has_an_example_that_a_test_checks() {
    let blocks = pages::blocks().unwrap();
    for folder in FOLDERS {
        let guides = pages::files(&[format!("docs/{folder}/*.md").as_str()]).unwrap();
        assert!(!guides.is_empty(), "docs/{folder} has no guides");
        for (page, _) in guides.iter().filter(|(page, _)| !OVERVIEWS.contains(&page.as_str())) {
            let has_example = blocks.iter().any(|block| block.place.starts_with(page.as_str()) && is_checked(block));
            assert!(has_example, "{page} needs an example of a kind that CONTRIBUTING.md lists");
        }
    }
}

fn is_checked(block: &Block) -> bool {
    let is_example = |line: &str| match block.language.as_str() {
        "yaml" => line.strip_prefix("kind: ").or(line.strip_prefix("# Part of a ")).and_then(Kind::from_name).is_some(),
        "sh" => line.starts_with("ottla ") || line.starts_with("ottla-broker ") || kubectl::check(line).is_some(),
        _ => line.starts_with("$ ottla "),
    };
    block.text.lines().any(is_example)
        || RUN_ELSEWHERE.into_iter().any(|(page, text)| block.place.starts_with(page) && block.text.contains(text))
}
