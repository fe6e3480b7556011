//! Snapshots of the plans for the manifests in `cases/`, for line-by-line review. The snapshot of `connect` is complete,
//! and the others are diffs against it. `cargo insta review` shows the effect of a change.

use ottla_crds::raw::WorkerResource;
use ottla_model::ObjectKind;
use serde_json::json;
use similar::TextDiff;

use crate::support::{CERTIFICATE, Namespace};

const CASES: [(&str, &str); 5] = [
    ("connect", include_str!("cases/connect.yaml")),
    ("everything", include_str!("cases/everything.yaml")),
    ("plugins", include_str!("cases/plugins.yaml")),
    ("build", include_str!("cases/build.yaml")),
    ("mirror", include_str!("cases/mirror.yaml")),
];

fn text(manifest: &str) -> String {
    let mut resource: WorkerResource = serde_yaml::from_str(manifest).unwrap();
    resource.metadata.uid = Some("uid-of-resource".to_owned());
    let mut namespace = Namespace::default();
    namespace.secret("ca", &[("ca.crt", CERTIFICATE)]);
    namespace.secret("user", &[("user.crt", CERTIFICATE), ("user.key", "key"), ("password", "secret")]);
    namespace.secret("registry", &[(".dockerconfigjson", "{}")]);
    let rules = "lowercaseOutputName: true\nrules:\n- pattern: kafka.connect<type=(.+)>\n";
    namespace.put(ObjectKind::ConfigMap.named("metrics"), json!({"data": {"rules.yaml": rules}}));
    namespace.plan(&resource).plan.to_string()
}

#[test]
fn cases() {
    let base = text(CASES[0].1);
    for (name, manifest) in CASES {
        let text = text(manifest);
        let shown = match name {
            // These share hardly a line with the base.
            "connect" | "build" | "mirror" => text,
            _ => TextDiff::from_lines(&base, &text).unified_diff().context_radius(1).to_string(),
        };
        insta::assert_snapshot!(name, shown);
    }
}
