//! Snapshots of the models and findings for manifests of every API version, for line-by-line review.

use ottla_connect_plan::model::{Connector, JvmOptions, Properties, Workers};
use ottla_connect_plan::{client, validate};
use ottla_crds::Kind;
use serde_json::{Value, json};

use crate::support::{self, lines};

fn properties(properties: &Properties) -> String {
    properties.iter().map(|(key, value)| format!("  {key}={value}\n")).collect()
}

fn describe_connector(connector: &Connector) -> String {
    let Connector { name, config, state, auto_restart, list_offsets_to, alter_offsets_from } = connector;
    let offsets = [list_offsets_to, alter_offsets_from];
    format!("connector {name}: {state:?}, {auto_restart:?}, offsets {offsets:?}\n{}", properties(config))
}

fn describe_workers(workers: &Workers) -> String {
    let mut text = format!("{} workers; {}\n", workers.replicas, workers.runtime_reason);
    text += &format!("group {}, topics {:?}\n", workers.group_id, workers.topics.all());
    text += &properties(&client::properties(&workers.connection, None));
    text += &properties(&workers.config);
    text += &format!("logging: {:?}\n", workers.logging);
    let build = workers.build.as_ref();
    let output = build.and_then(|build| build.output.as_ref());
    let sections = [
        ("image", workers.image.clone()),
        ("metrics", workers.metrics.as_ref().map(|metrics| format!("{metrics:?}"))),
        ("jvm", (workers.jvm != JvmOptions::default()).then(|| format!("{:?}", workers.jvm))),
        ("mounted", workers.mounted_plugins.first().map(|plugin| format!("{plugin:?}"))),
        ("downloaded", build.map(|build| json!(build.plugins).to_string())),
        (
            "pushed",
            output.map(|output| format!("{}, {:?}, insecure {}", output.image, output.push_secret, output.is_insecure)),
        ),
    ];
    text.extend(sections.into_iter().filter_map(|(name, value)| Some(format!("{name}: {}\n", value?))));
    text.extend(workers.connectors.iter().map(describe_connector));
    text
}

fn describe(document: &Value) -> String {
    let (model, findings) = if document["kind"] == Kind::KafkaConnector.name() {
        let (connector, findings) = validate::connector(&serde_json::from_value(document.clone()).unwrap());
        (connector.as_ref().map(describe_connector), findings)
    } else {
        let (workers, findings) = support::workers(document);
        (workers.as_ref().map(describe_workers), findings)
    };
    let model = model.unwrap_or_else(|| panic!("{}", lines(&findings)));
    format!("# {} {}\n{model}{}\n", document["kind"].as_str().unwrap(), document["metadata"]["name"], lines(&findings))
}

#[test]
fn manifests() {
    let manifests = support::manifests();
    assert!(7 <= manifests.len());
    for (name, documents) in manifests {
        insta::assert_snapshot!(name, documents.iter().map(describe).collect::<String>());
    }
}

#[test]
fn a_machine_reports_the_fields_that_need_pods() {
    let manifests = support::manifests();
    let findings = |file: &str| lines(&support::any(&manifests[file][0], &support::machine()).1);
    insta::assert_snapshot!("machine", findings("v1beta2-connect-build") + "\n" + &findings("v1-connect"));
}

#[test]
fn the_successor_that_a_mirror_maker_shows_continues_its_work() {
    let documents = support::manifests().into_values().flatten();
    let originals: Vec<Value> =
        documents.filter(|document| document["kind"] == Kind::KafkaMirrorMaker.name()).collect();
    assert_eq!(originals.len(), 3);
    for mut document in originals {
        let (original, findings) = support::workers(&document);
        let (_, shown) = findings.warnings.iter().find_map(|warning| warning.message.split_once("spec: ")).unwrap();
        let tracing = document["spec"]["tracing"].take();
        document["kind"] = json!(Kind::KafkaMirrorMaker2.name());
        document["spec"] = serde_json::from_str(shown).unwrap();
        document["spec"]["tracing"] = tracing;
        let (successor, findings) = support::workers(&document);
        assert_eq!(lines(&findings), "");
        let state = |workers: Workers| {
            (workers.connection, workers.group_id, workers.topics, workers.config, workers.connectors)
        };
        assert_eq!(state(successor.unwrap()), state(original.unwrap()));
    }
}
