//! Every field of a listener, in both forms, ends up where it takes effect. `laws.rs` would also accept a warning.

use std::collections::BTreeMap;

use ottla_crds::{Kind, Step};
use ottla_pki::Certificate;
use serde_json::{Value, json};

use crate::support::{messages, pool, pooled, state, with};

/// Returns the cases. Each lists, by object, the text fragments that the object must contain.
fn cases() -> Vec<Value> {
    ottla_yaml::values(include_str!("cases.yaml")).unwrap()
}

#[test]
fn every_field_takes_effect() {
    for case in cases() {
        let mut kafka = with(&pooled(), "/kafka/listeners", case["listeners"].clone());
        let mut namespace = super::complete();
        namespace.converge(&mut kafka, &mut [pool("a", 2, &json!(["controller", "broker"]))]);
        assert_eq!(state(kafka.status.json()), "Ready", "{:#}", kafka.status.json());
        // `laws.rs` checks which limits brokers enforce.
        let is_complaint = |message: &String| message.contains("listener") && !message.contains("maxConnection");
        assert_eq!(messages(kafka.status.json()).into_iter().find(is_complaint), None);

        let objects =
            namespace.world.iter().map(|(key, body)| (key.to_string().replace("my-cluster-", ""), body.to_string()));
        let mut texts: BTreeMap<String, String> = objects.collect();
        let chain = Certificate::read_all(&namespace.data("my-cluster-a-node-certs")["my-cluster-a-1.pem"]).unwrap();
        texts.insert("certificate".to_owned(), format!("{:?}", chain[0].names));
        texts.insert("status".to_owned(), kafka.status.json()["listeners"].to_string());
        for (object, pieces) in case["expected"].as_object().unwrap() {
            let text = texts
                .get(object)
                .unwrap_or_else(|| panic!("{object} is not among {:?}", texts.keys()))
                .replace('"', "");
            for piece in pieces.as_str().unwrap().split_whitespace() {
                assert!(text.contains(piece), "{object} lacks {piece}: {text}");
            }
        }
    }
}

#[test]
fn the_cases_cover_the_schema() {
    let cases = cases();
    let mut missing = Vec::new();
    for leaf in Kind::Kafka.schema().leaves() {
        let path = leaf.path.to_string();
        // These two are tested in `listeners.rs`.
        if !path.starts_with("spec.kafka.listeners")
            || path.contains(".authentication")
            || path.contains(".brokerCertChainAndKey")
        {
            continue;
        }
        let steps = leaf.path.steps()[2..].iter().map(|step| match step {
            Step::Field(name) => format!("/{name}"),
            Step::Element(index) => format!("/{index}"),
        });
        let pointer: String = steps.collect();
        // Peers are copied as a whole.
        let pointer = pointer.split_inclusive("networkPolicyPeers").next().unwrap();
        missing.extend(cases.iter().all(|case| case.pointer(pointer).is_none()).then_some(path));
    }
    assert_eq!(missing, [""; 0]);
}
