//! This operator renders the nodes of each release exactly as the operator of that release did.
//!
//! `releases/VERSION.yaml` has the pod templates and the configurations that the first release of a series made of
//! `releases/clusters.yaml`. A sample never changes after its release.
//! `OTTLA_ACCEPT=1` writes that of the present series if it is missing.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use ottla_config::key::{Support, Update};
use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::ObjectKind;
use ottla_plan::settings::Variables;
use serde_json::{Value, json};
use similar::TextDiff;

use crate::support::{Namespace, Resources};

/// The environment of the operators that made the samples.
const VARIABLES: [(&str, &str); 6] = [
    ("OTTLA_BROKER_IMAGE", "localhost/ottla/broker:sample"),
    ("STRIMZI_IMAGE_PULL_POLICY", "Always"),
    ("STRIMZI_IMAGE_PULL_SECRETS", "registry"),
    ("OTTLA_ARCHITECTURE", "amd64"),
    ("OTTLA_CONSOLE_SECRET", "console"),
    ("NO_PROXY", ".svc"),
];
const PRESENT: &str = concat!(env!("CARGO_PKG_VERSION_MAJOR"), ".", env!("CARGO_PKG_VERSION_MINOR"), ".0");

fn file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/releases/{name}.yaml"))
}

/// Returns the pod templates and the configurations of a cluster, by the names of their objects.
fn render(version: &str, kafka: &Kafka, pools: &[KafkaNodePool]) -> Value {
    let variable = |name: &str| VARIABLES.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned());
    let mut namespace = Namespace::default();
    namespace.settings = Variables(&variable).settings().unwrap();
    version.clone_into(&mut namespace.settings.operator_version);
    // Only a cluster that exists can be held.
    let mut kafka = kafka.clone();
    kafka.status = json!({"operatorLastSuccessfulVersion": version}).into();
    let plan = namespace.plan(&kafka, pools);
    assert_eq!(plan.refusals, []);
    let parts = plan.objects.iter().filter_map(|object| match object.key.kind {
        ObjectKind::StatefulSet => Some((&object.key.name, object.body["spec"]["template"].clone())),
        ObjectKind::ConfigMap => Some((&object.key.name, object.body["data"].clone())),
        _ => None,
    });
    parts.collect()
}

#[test]
fn the_nodes_of_a_release_never_change() {
    let Resources { kafkas, pools, .. } = Resources::read(&std::fs::read_to_string(file("clusters")).unwrap());
    if !file(PRESENT).exists() {
        assert!(std::env::var_os("OTTLA_ACCEPT").is_some(), "{PRESENT} has no sample; run this with OTTLA_ACCEPT=1");
        let sample = BTreeMap::from_iter(kafkas.iter().map(|kafka| (kafka.name(), render(PRESENT, kafka, &pools))));
        std::fs::write(file(PRESENT), ottla_yaml::write(&json!(sample))).unwrap();
    }
    let paths = std::fs::read_dir(file(PRESENT).parent().unwrap()).unwrap().map(|entry| entry.unwrap().path());
    for path in paths.filter(|path| *path != file("clusters")) {
        let version = path.file_stem().unwrap().to_str().unwrap();
        let sample: BTreeMap<String, Value> = serde_yaml::from_slice(&std::fs::read(&path).unwrap()).unwrap();
        for (name, released) in sample {
            let rendered = render(version, kafkas.iter().find(|kafka| kafka.name() == name).unwrap(), &pools);
            let [released, rendered] = [released, rendered].map(|nodes| ottla_yaml::write(&nodes));
            assert!(
                released == rendered,
                "this changes cluster {name} while it is held at {version}; see src/release/changes.rs\n{}",
                TextDiff::from_lines(&released, &rendered).unified_diff()
            );
        }
    }
}

/// The samples cannot set every key. A key that begins to take effect may also enter the fingerprint of the configuration.
#[test]
fn the_keys_that_nodes_read_at_startup_are_known() {
    let keys = ottla_config::catalogue::broker_keys().filter(|key| matches!(key.support, Support::By(_)));
    let fixed = keys.filter(|key| key.update == Update::ReadOnly).map(|key| key.name);
    let own = ottla_config::ottla::KEYS.iter().chain(ottla_config::broker::shared_quotas::KEYS);
    let fixed = BTreeSet::from_iter(fixed.chain(own.map(|(name, ..)| *name)));
    let description = "Before you accept a new key, add it to NEWER_KEYS in src/release/changes.rs.";
    insta::assert_snapshot!("keys", Vec::from_iter(fixed).join("\n"), description);
}
