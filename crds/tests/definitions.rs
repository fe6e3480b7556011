//! The committed files match the types, and an API server can accept the definitions.

use ottla_crds::{Kind, Schema};
use serde_json::Value;

fn committed(path: &str) -> String {
    let file = format!("{}/{path}", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(file).expect("the file is committed")
}

#[test]
fn the_committed_yaml_is_fresh() {
    for kind in Kind::ALL {
        let path = format!("yaml/{}.yaml", kind.plural());
        assert!(committed(&path) == kind.to_yaml(), "{path} is stale: run `cargo xtask crds`");
    }
}

#[test]
fn the_committed_json_schemas_are_fresh() {
    for kind in Kind::ALL {
        let path = format!("json-schema/{}", kind.json_schema_path());
        assert!(committed(&path) == format!("{:#}\n", kind.json_schema()), "{path} is stale: run `cargo xtask crds`");
    }
}

/// A client-side apply copies a definition into its annotations, which may hold 262,144 bytes. The rest is left for the
/// labels and annotations that tools add.
#[test]
fn a_definition_fits_into_the_annotation_of_a_client_side_apply() {
    for kind in Kind::ALL {
        let text = kind.definition().to_string();
        // Go writes each of these characters as an escape of six bytes.
        let bytes = text.len() + 5 * text.matches(['<', '>', '&']).count();
        assert!(bytes <= 250_000, "{} has {bytes} bytes; make a section that has no effect `shallow`", kind.plural());
    }
}

/// Returns a schema without its descriptions.
fn bare(schema: &Value) -> Value {
    let Some(fields) = schema.as_object() else { return schema.clone() };
    let kept = fields.iter().filter(|(name, value)| *name != "description" || !value.is_string());
    Value::Object(kept.map(|(name, value)| (name.clone(), bare(value))).collect())
}

#[test]
fn every_version_has_the_same_schema_and_one_is_stored() {
    for kind in Kind::ALL {
        let definition = kind.definition();
        let versions = definition["spec"]["versions"].as_array().expect("a list");
        let schema = bare(&versions[0]["schema"]);
        assert!(versions[1..].iter().all(|version| version["schema"] == schema), "{}", kind.name());
        let stored: Vec<_> = versions.iter().filter(|version| version["storage"] == true).collect();
        let expected = match kind {
            Kind::KafkaAccess | Kind::SchemaRegistry | Kind::Schema => "v1alpha1",
            Kind::KafkaMirrorMaker | Kind::KafkaConnectS2I => "v1beta2",
            _ => "v1",
        };
        assert_eq!(stored.len(), 1);
        assert_eq!(stored[0]["name"], expected);
    }
}

/// A validation rule that only some versions have would reject status updates of old objects.
#[test]
fn no_rule_reaches_beyond_one_field() {
    for kind in Kind::ALL {
        assert!(!kind.definition().to_string().contains("x-kubernetes-validations"));
    }
}

#[test]
fn every_leaf_allows_its_samples() {
    for kind in Kind::ALL {
        for leaf in kind.schema().leaves() {
            assert!(!leaf.samples.is_empty(), "{} has no sample", leaf.path);
        }
        assert!(matches!(kind.schema(), Schema::Object(_)));
    }
}

/// The API server shows an empty cell for a path that leads nowhere.
#[test]
fn the_columns_show_observed_figures_from_fields_that_exist() {
    let paths = |kind: Kind| {
        let columns = kind.definition()["spec"]["versions"][0]["additionalPrinterColumns"].take();
        let paths = columns.as_array().expect("a list").iter().filter_map(|column| column["jsonPath"].as_str());
        Vec::from_iter(paths.map(str::to_owned))
    };
    for kind in Kind::ALL {
        for path in paths(kind).iter().filter(|path| !path.starts_with(".metadata") && !path.contains('[')) {
            assert!(path.split('.').skip(1).try_fold(kind.schema(), Schema::field).is_some(), "{kind:?} lacks {path}");
        }
    }
    assert_eq!(paths(Kind::KafkaTopic)[1], ".status.partitions");
    assert!(paths(Kind::Kafka).contains(&".status.offlinePartitions".to_owned()));
    assert!(paths(Kind::KafkaNodePool).iter().any(|path| path.contains("Ready")));
}
