//! Validates the examples of the five kinds in the Markdown pages. A fragment whose first line is `# Part of a KIND` is
//! merged into a minimal resource of that kind.

use ottla_crds::Kind;
use ottla_harness::pages;
use ottla_model::finding::Reason;
use ottla_plan::platform::Platform;

use crate::support::{self, lines};

#[test]
fn the_resources_in_the_pages_are_valid() {
    let ours =
        |name: &str| Kind::from_name(name).filter(|kind| Kind::WORKERS.contains(kind) || *kind == Kind::KafkaConnector);
    let mut checked = 0;
    for block in pages::blocks().unwrap().iter().filter(|block| block.language == "yaml") {
        let documents = match block.text.lines().next().and_then(|line| ours(line.strip_prefix("# Part of a ")?)) {
            Some(kind) => vec![support::minimal(kind, &block.text)],
            None => ottla_yaml::values(&block.text).unwrap(),
        };
        for document in documents.iter().filter(|document| document["kind"].as_str().and_then(ours).is_some()) {
            let (model, mut findings) = support::any(document, &Platform::Kubernetes);
            findings.warnings.retain(|warning| warning.reason != Reason::DeprecatedObjects);
            assert!(model.is_some() && findings.warnings.is_empty(), "{}: {}", block.place, lines(&findings));
            checked += 1;
        }
    }
    assert!(3 <= checked, "only {checked} examples were found");
}
