//! Checks the YAML examples of the Markdown pages against the schemas and the operator's validation.
//!
//! An example is either a complete resource, or a fragment whose first line is `# Part of a KIND`. A fragment is merged into a minimal
//! resource of that kind. `operator/connect-plan` checks the kinds of Kafka Connect and MirrorMaker, and `operator/http-plan` those of bridges and registries.

use ottla_crds::Kind;
use ottla_harness::pages;
use ottla_plan::binding::Binding;
use ottla_plan::topics::plan_topic;
use serde_json::{Value, json};

use crate::support::{NOW, Namespace, Resources, pooled, smallest, users};

/// Condition reasons that mean that the example itself is wrong. Others, such as a missing Secret, depend on its surroundings.
const FAULTS: [&str; 4] = ["InvalidResourceException", "NotSupported", "UnknownFields", "UnsupportedFields"];

fn is_of_connect(kind: Kind) -> bool {
    kind == Kind::KafkaConnector || kind == Kind::Schema || kind.runs_clients()
}

fn merge(target: &mut Value, fragment: &Value) {
    match fragment.as_object() {
        Some(fields) if target.is_object() => {
            for (name, value) in fields {
                merge(&mut target[name.as_str()], value);
            }
        }
        _ => *target = fragment.clone(),
    }
}

fn complete(kind: &str, fragment: &Value) -> Value {
    let spec = match kind {
        "Kafka" => smallest().spec.into_json(),
        "KafkaNodePool" => json!({"replicas": 1, "roles": ["broker", "controller"], "storage": {"type": "ephemeral"}}),
        "KafkaTopic" | "KafkaUser" => json!({}),
        _ => panic!("there is no minimal {kind}"),
    };
    let metadata = json!({"name": "my-cluster", "labels": {"strimzi.io/cluster": "my-cluster"}});
    let mut resource = json!({"apiVersion": "kafka.strimzi.io/v1", "kind": kind, "metadata": metadata, "spec": spec});
    merge(&mut resource, fragment);
    resource
}

/// Returns the statuses that the operator would report for the resources, as text.
fn statuses(documents: &[String]) -> String {
    let mut resources = Resources::read(&documents.join("\n---\n"));
    if resources.kafkas.is_empty() && !resources.pools.is_empty() {
        resources.kafkas.push(pooled());
    }
    let mut text = String::new();
    for kafka in &resources.kafkas {
        let plan = Namespace::default().plan(kafka, &resources.pools);
        text += &json!([plan.status, plan.pool_statuses]).to_string();
    }
    for topic in &resources.topics {
        text += &format!("{:?}", plan_topic(topic, &[], None, NOW));
    }
    for user in &resources.users {
        text += &users::summary(user);
    }
    for access in resources.others.into_iter().filter(|other| other["kind"] != "KafkaRebalance") {
        if let Err(status) = Binding::read(&serde_json::from_value(access).unwrap(), NOW) {
            text += &status.to_string();
        }
    }
    text
}

#[test]
fn the_resources_in_the_pages_are_valid() {
    let mut checked = 0;
    for block in pages::blocks().unwrap().iter().filter(|block| block.language == "yaml") {
        let place = &block.place;
        let documents = ottla_yaml::values(&block.text).unwrap_or_else(|error| panic!("{place}: {error}"));
        let part_of = block.text.lines().next().and_then(|line| line.strip_prefix("# Part of a "));
        if part_of.and_then(Kind::from_name).is_some_and(is_of_connect) {
            continue;
        }
        let mut resources = Vec::new();
        for document in documents {
            let resource = part_of.map_or_else(|| document.clone(), |kind| complete(kind, &document));
            if let Some(kind) = resource["kind"].as_str().and_then(Kind::from_name).filter(|kind| !is_of_connect(*kind))
            {
                let problems = kind.schema().check(&json!({"spec": resource["spec"]}));
                assert!(problems.is_empty(), "{place}: {problems:?}");
                resources.push(resource.to_string());
            }
        }
        if !resources.is_empty() {
            let statuses = statuses(&resources);
            assert!(!FAULTS.iter().any(|fault| statuses.contains(fault)), "{place}: {statuses}");
            checked += 1;
        }
    }
    assert!(10 <= checked, "only {checked} examples were found");
}
