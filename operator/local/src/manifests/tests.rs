//! Tests of the reading of files, up to the specs.

use super::*;

const KAFKA: &str = "apiVersion: kafka.strimzi.io/v1\nkind: Kafka\nmetadata: {name: a}\n---\n";
const TOPIC: &str = "apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\n";

/// Reads a folder with these files. Returns the manifests and their remarks, or the error.
fn read_files(files: &[(&str, &str)]) -> Result<(Manifests, Vec<String>), String> {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in files {
        std::fs::create_dir_all(folder.path().join(name).parent().unwrap()).unwrap();
        std::fs::write(folder.path().join(name), text).unwrap();
    }
    let short = |text: String| text.replace(&format!("{}/", folder.path().display()), "");
    let manifests = read(&Sources::new(&[folder.path().to_owned()], None)).map_err(|error| short(error.to_string()))?;
    let remarks = manifests.remarks.iter().map(|remark| short(remark.to_string())).collect();
    Ok((manifests, remarks))
}

#[track_caller]
fn assert_starts(remarks: &[String], starts: &[&str]) {
    let is_so = remarks.len() == starts.len() && remarks.iter().zip(starts).all(|(one, start)| one.starts_with(start));
    assert!(is_so, "{remarks:#?}");
}

#[test]
fn every_document_is_taken_or_named() {
    let text = format!(
        "{KAFKA}kind: Secret\nmetadata: {{name: s, namespace: other}}\nstringData: {{k: v}}\ndata: {{l: \"dg\\n==\"}}\n---\n\
         {{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {{name: 'a:b'}}}}\n---\n\
         {{apiVersion: batch/v1, kind: Job, metadata: {{generateName: a-}}}}\n---\n\
         {{apiVersion: aiven.io/v1alpha1, kind: KafkaTopic, metadata: {{name: t}}}}\n"
    );
    let (manifests, remarks) = read_files(&[("a.yaml", &text)]).unwrap();
    assert_eq!((manifests.kafkas[0].namespace(), manifests.topics.len()), ("default", 0));
    let [(namespace, secret)] = manifests.objects.as_slice() else { panic!("{:?}", manifests.objects) };
    assert_eq!((namespace.as_str(), &secret.body["data"]), ("other", &serde_json::json!({"k": "dg==", "l": "dg=="})));
    let starts =
        ["a.yaml:10: Role default/a:b: ignored", "a.yaml:12: Job: ignored", "a.yaml:14: KafkaTopic default/t: ignored"];
    assert_starts(&remarks, &starts);
}

#[test]
fn an_error_names_file_line_resource_and_field() {
    for (text, expected) in [
        (
            "metadata:\n  name: 7",
            "8: KafkaTopic default/7: metadata.name must be a string (got a number); put it in quotes",
        ),
        ("metadata: {}", "7: KafkaTopic: metadata.name is missing"),
        ("metadata: {name: t, namespace: ../b}", "7: KafkaTopic ../b/t: metadata.namespace may have only"),
        ("metadata: {name: t, namespace: ottla.lock}", "7: KafkaTopic ottla.lock/t: metadata.namespace may have only"),
        ("metadata: {name: \"\\e[2J\"}", "7: KafkaTopic default/\\u{1b}[2J: metadata.name may have only"),
        (
            "metadata:\n  name: t\n  labels:\n    a.b/c: on",
            "10: KafkaTopic default/t: metadata.labels[\"a.b/c\"] must be a string",
        ),
        ("metadata:\n  name: t\n  labels: [a]", "9: KafkaTopic default/t: metadata.labels must be a map (got a list)"),
        ("metadata:\n  name: t\n  finalizers: a", "9: KafkaTopic default/t: metadata.finalizers must have the form"),
        ("metadata: {name: t}\nspec:\n  config: {a: *}", "9: KafkaTopic default/t: spec.config"),
    ] {
        let error = read_files(&[("a.yaml", &format!("{KAFKA}{TOPIC}{text}"))]).unwrap_err();
        assert!(error.starts_with(&format!("a.yaml:{expected}")), "{error}");
    }
    for (text, expected) in [
        ("- a", "a.yaml:5: a document must be a map"),
        ("replicas: 1", "a.yaml:5: kind is missing"),
        (KAFKA, "a.yaml:5: Kafka default/a: is also defined at a.yaml:1; remove one"),
        ("kind: Kafka\napiVersion: kafka.strimzi.io/v9", "a.yaml:6: Kafka: apiVersion must be a version of Kafka"),
        ("kind: Kafka\napiVersion: kafka.strimiz.io/v1", "a.yaml:6: Kafka: apiVersion must be a version of Kafka"),
        ("apiVersion: kafka.strimzi.io/v1\nkind: KafkaUsers", "did you mean KafkaUser?"),
        (
            "apiVersion: v1\nkind: Configmap",
            "a.yaml:6: Configmap: kind must be a known kind (got \"Configmap\"); did you mean ConfigMap?",
        ),
        (
            "kind: Secret\nmetadata: {name: s}\nstringData:\n  pin: 1234",
            "a.yaml:8: Secret default/s: stringData.pin must be a string (got a number)",
        ),
        (
            "kind: Secret\nmetadata: {name: s}\nstringData: {a: b}\ndata: c",
            "a.yaml:8: Secret default/s: data must be a map",
        ),
        ("1\n---\n2\n---\n3", "(and 2 more: `ottla check` lists them)"),
    ] {
        let error = read_files(&[("a.yaml", &format!("{KAFKA}{text}"))]).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
    let alone = read_files(&[("a.yaml", &format!("{TOPIC}metadata: {{name: t}}"))]).unwrap_err();
    assert!(alone.starts_with("there is no Kafka resource in"), "{alone}");
}

#[test]
fn doubtful_fields_are_taken_with_a_warning() {
    let text = "metadata:\n  name: t\n  labels: {a: b c}\n  annotations:\n    team:\nspec: {replicas: 1,\n  replicas: 2}\nconfig: {}";
    let (manifests, remarks) = read_files(&[("a.yaml", &format!("{KAFKA}{TOPIC}{text}"))]).unwrap();
    assert_eq!(
        (manifests.topics[0].annotation("team"), &manifests.topics[0].spec.json()["replicas"]),
        (Some(""), &2.into())
    );
    let starts = [
        "a.yaml:13: KafkaTopic default/t: spec.replicas is set twice",
        "a.yaml:9: KafkaTopic default/t: metadata.labels.a must have at most 63",
        "a.yaml:14: KafkaTopic default/t: config is not a field",
        "a.yaml:11: KafkaTopic default/t: metadata.annotations.team has no value",
    ];
    assert_starts(&remarks, &starts);
}

#[test]
fn the_skipped_entries_of_a_folder_are_named() {
    let files = [("a.yml", KAFKA), ("b.YAML", "["), ("kustomization.yaml", "resources: []"), ("more/c.yaml", "[")];
    let (_, remarks) = read_files(&[&files[..], &[("README.md", "["), (".git/a.yaml", "[")]].concat()).unwrap();
    assert_starts(&remarks, &["b.YAML: skipped", "more: skipped", "kustomization.yaml: skipped"]);
}

#[test]
fn a_slip_that_would_hide_a_resource_is_an_error() {
    let topic = format!("{TOPIC}metadata: {{name: t, labels: {{strimzi.io/cluster: a}}}}\n");
    for (text, words) in [
        (format!("{topic}apiVersion: v1\nkind: Service\n"), "kind is set twice"),
        (format!("{topic}items: []\n"), "must not have `items`"),
        (topic.replace("kafka.strimzi.io", "kafka.apache.org"), "apiVersion must be a version of KafkaTopic"),
    ] {
        let error = read_files(&[("a.yaml", &format!("{KAFKA}{text}"))]).map(drop).unwrap_err();
        assert!(error.contains(words), "{error}");
    }
}
