//! Kubernetes as the OAuth provider, by the recipe in docs/secure/authentication.md.

use std::fs;

use ottla_test_clients::{Client, Record, client};
use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::kubernetes::{checkout, kubernetes};
use ottla_test_end_to_end::load::{await_names, kafka};
use ottla_test_kubernetes::documents;
use serde_json::Value;

/// Returns the listeners of the recipe.
fn documented_listeners() -> Value {
    let page = fs::read_to_string(checkout().join("docs/secure/authentication.md")).unwrap();
    let (_, section) = page.split_once("## Kubernetes as the provider").unwrap();
    let block = section.split("```").nth(1).unwrap().strip_prefix("yaml").unwrap();
    serde_yaml::from_str::<Value>(block).unwrap()["spec"]["kafka"]["listeners"].take()
}

#[test]
fn a_client_logs_in_with_the_token_of_a_service_account() {
    let (namespace, folder) = (Namespace::new("accounts"), tempfile::tempdir().unwrap());
    let root = namespace.wait("configmap/kube-root-ca.crt", "there", |_| true).unwrap();
    let literal = format!("--from-literal=ca.crt={}", root["data"]["ca.crt"].as_str().unwrap());
    namespace.ask(&["create", "secret", "generic", "kubernetes-ca", &literal]).unwrap();
    namespace.ask(&["create", "serviceaccount", "shop"]).unwrap();
    for mut document in documents(&checkout().join("deploy/examples/kafka-ephemeral.yaml")) {
        if document["kind"] == "Kafka" {
            document["spec"]["kafka"]["listeners"] = documented_listeners();
        }
        namespace.apply(&document.to_string()).unwrap();
    }
    let ready = namespace.wait_ready(&kafka()).unwrap();
    await_names(&namespace);

    let (listener, authority) = (&ready["status"]["listeners"][0], folder.path().join("ca.crt"));
    fs::write(&authority, listener["certificates"][0].as_str().unwrap()).unwrap();
    let produce = |audience: &str| {
        let token = namespace.ask(&["create", "token", "shop", "--audience", audience]).unwrap();
        let mut command = Client::Franz.command().unwrap();
        command.env("CLIENT_AUTHORITY", &authority).env("CLIENT_LOGIN", format!("OAUTHBEARER shop {}", token.trim()));
        let record = Record { value: Some("hello".to_owned()), ..Record::default() };
        let bootstrap = listener["bootstrapServers"].as_str().unwrap();
        client::produce(kubernetes().within(&command), bootstrap, "orders", "none", &[record])
    };
    produce("kafka").unwrap();
    assert!(produce("another-service").is_err());
    namespace.discard().unwrap();
}
