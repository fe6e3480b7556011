//! Snapshots of the plans for the manifests in `tests/manifests/http`, and the examples of the pages. The snapshots of
//! `my-bridge` and `schemas` are complete, and the others are diffs against the first.

use ottla_crds::Kind;
use ottla_crds::raw::{Kafka, SchemaResource, ServerResource};
use ottla_harness::pages;
use ottla_http_plan::schema::Pass;
use serde_json::{Value, json};
use similar::TextDiff;

use crate::support::{NOW, Namespace};

const MANIFESTS: [&str; 4] = [
    include_str!("../../../../tests/manifests/http/v1alpha1-bridge.yaml"),
    include_str!("../../../../tests/manifests/http/v1beta2-bridge.yaml"),
    include_str!("../../../../tests/manifests/http/v1-bridge.yaml"),
    include_str!("../../../../tests/manifests/http/v1alpha1-registry.yaml"),
];

fn servers(mut document: Value) -> ServerResource {
    (document["metadata"]["namespace"], document["metadata"]["uid"]) = (json!("streams"), json!("uid"));
    serde_json::from_value(document).unwrap()
}

#[test]
fn manifests() {
    let mut base = None;
    for mut resource in MANIFESTS.into_iter().flat_map(|text| ottla_yaml::values(text).unwrap()).map(servers) {
        let name = resource.name().to_owned();
        if resource.kind == Kind::KafkaBridge {
            // With one name for all, the diffs show only what the specs change.
            resource.metadata.name = Some("my-bridge".to_owned());
        }
        let text = Namespace::new().plan(&resource).plan.to_string();
        let shown = match base.as_ref().filter(|_| resource.kind == Kind::KafkaBridge) {
            Some(base) => TextDiff::from_lines(base, &text).unified_diff().context_radius(1).to_string(),
            None => text.clone(),
        };
        base.get_or_insert(text);
        insta::assert_snapshot!(name, shown);
    }
}

#[test]
fn the_resources_in_the_pages_are_valid() {
    let (mut namespace, mut checked) = (Namespace::new(), 0);
    let listener = json!({"name": "tls", "port": 9093, "type": "internal", "tls": true, "authentication": {"type": "scram-sha-512"}});
    let plain = json!({"name": "plain", "port": 9092, "type": "internal", "tls": false});
    let spec = json!({"kafka": {"listeners": [plain, listener]}, "entityOperator": {"userOperator": {}}});
    namespace.kafka = Some(Kafka::new("streams", "my-cluster", spec));
    for block in pages::blocks().unwrap().iter().filter(|block| block.language == "yaml") {
        for document in ottla_yaml::values(&block.text).unwrap() {
            let status = match document["kind"].as_str().and_then(Kind::from_name) {
                Some(Kind::KafkaBridge | Kind::SchemaRegistry) => namespace.plan(&servers(document)).plan.status,
                Some(Kind::Schema) => {
                    let schema: SchemaResource = serde_json::from_value(document).unwrap();
                    Pass::start(&schema, &[], &namespace.world, NOW).err().unwrap_or_default()
                }
                _ => continue,
            };
            let text = status.to_string();
            assert!(!text.contains("Stalled") && !text.contains("Warning"), "{}: {text}", block.place);
            checked += 1;
        }
    }
    assert!(3 <= checked, "only {checked} examples were found");
}
