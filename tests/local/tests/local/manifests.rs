//! Runs the manifests that are otherwise checked only by their rendered output: the golden cases of `operator/plan` and
//! the examples in `deploy`. Each cluster is started, used, changed and stopped. A manifest that the plan rejects must
//! be rejected here with the same message.

use std::collections::BTreeSet;
use std::path::Path;

use ottla_test_local::Local;
use ottla_test_scenarios::play::{name_of, play_steps};
use ottla_test_scenarios::{Driver, checkout, scenarios};
use serde::Deserialize;
use serde_json::{Value, json};

mod case {
    ottla_test_scenarios::scenarios! { super::plays_case:
        authorized configuration ephemeral exposed jbod listeners pool quantities rack smallest templates wrong
    }
    pub(crate) const ALL: &[&str] = SCENARIOS;
}

scenarios! { plays_example:
    kafka_ephemeral kafka_jbod kafka_persistent kafka_three_brokers kafka_v1beta1 kafka_v1beta2
}

#[test]
fn every_case_and_every_example_is_played() {
    let names = |folder: &str| -> BTreeSet<String> {
        let entries = std::fs::read_dir(checkout().join(folder)).unwrap().flatten();
        entries.map(|entry| entry.path().file_stem().unwrap().to_string_lossy().replace('-', "_")).collect()
    };
    let is_played = |played: &[&str], name: &String| played.contains(&name.as_str());
    assert!(names("operator/plan/tests/cases").iter().all(|name| is_played(case::ALL, name)));
    let mut examples = names("deploy/examples");
    examples.retain(|name| name.starts_with("kafka_"));
    assert!(examples.iter().all(|name| is_played(SCENARIOS, name)), "{examples:?}");
}

fn plays_example(name: &str) {
    serves(&checkout().join("deploy/examples").join(name.replace('_', "-")).with_extension("yaml"), &[]);
}

fn plays_case(name: &str) {
    let tests = checkout().join("operator/plan/tests");
    let golden = std::fs::read_to_string(tests.join(format!("plan/snapshots/plan__golden__case-{name}.snap"))).unwrap();
    // The snapshot shows conditions as `+#   Warning=True Reason A message.`, usually in a diff against another case.
    let lines = golden.lines().filter_map(|line| line.trim_start_matches(['+', ' ']).strip_prefix("#   "));
    let conditions: Vec<(&str, &str)> = lines
        .filter_map(|line| {
            let (condition, rest) = line.split_once("=True ")?;
            let (_, message) = rest.split_once(' ')?;
            Some((condition, message)).filter(|(_, message)| !message.contains("being deployed"))
        })
        .collect();
    let file = tests.join("cases").join(name).join("kafka.yaml");
    if conditions.iter().any(|(condition, _)| *condition == "NotReady") {
        refuses(&file, &conditions);
    } else {
        serves(&file, &conditions);
    }
}

fn documents(file: &Path) -> Vec<Value> {
    let text = std::fs::read_to_string(file).unwrap();
    serde_yaml::Deserializer::from_str(&text).map(|document| Value::deserialize(document).unwrap()).collect()
}

fn refuses(file: &Path, conditions: &[(&str, &str)]) {
    let local = Local::new();
    local.apply(&documents(file)).unwrap();
    let kafka = name_of(&documents(file)[0]);
    for (condition, message) in conditions {
        local.await_condition(&kafka, condition, message).unwrap();
    }
    local.end().unwrap();
}

/// Checks that the file's cluster accepts records, keeps them across a rolling restart if its storage is persistent,
/// and has the expected warnings.
fn serves(file: &Path, conditions: &[(&str, &str)]) {
    let local = Local::new();
    let (mut text, mut kafka) = (String::new(), String::new());
    let is_ephemeral = std::fs::read_to_string(file).unwrap().contains("type: ephemeral");
    for mut document in documents(file) {
        if document["kind"] == "Kafka" {
            kafka = name_of(&document);
            // Enable KafkaTopics, and let groups start without a delay.
            document["spec"]["entityOperator"] = json!({"topicOperator": {}});
            document["spec"]["kafka"]["config"]["group.initial.rebalance.delay.ms"] = json!(0);
        }
        text += &format!("---\n{}", serde_yaml::to_string(&document).unwrap());
    }
    let manifest = local.state().with_file_name("adapted.yaml");
    std::fs::write(&manifest, text).unwrap();
    let read = "read my-topic readers\n";
    let (early, late) = if is_ephemeral { (read, "") } else { ("", read) };
    let steps = format!(
        "apply {}\n\
         apply tests/scenarios/manifests/topic.yaml\n\
         await {kafka} Ready\n\
         await kafkatopic/my-topic Ready\n\
         write my-topic 100\n\
         {early}\
         set {kafka} spec.kafka.config[\"num.partitions\"] = 7\n\
         await {kafka} Ready\n\
         restarted all\n\
         {late}",
        manifest.display()
    );
    play_steps(&local, &steps).unwrap_or_else(|error| panic!("{error:#}"));
    for (condition, message) in conditions {
        local.await_condition(&kafka, condition, message).unwrap();
    }
    local.end().unwrap();
}
