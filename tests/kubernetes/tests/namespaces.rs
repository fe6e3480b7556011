//! Deletes a namespace with the real namespace controller, after the operator and its permissions are gone.
//!
//! This is a separate test binary, because the controller acts on every namespace.

use ottla_test_kubernetes::controllers::Controllers;
use ottla_test_kubernetes::operator::{Operator, eventually, service_account};
use ottla_test_kubernetes::{api_server, checkout, documents};
use serde_json::json;

#[test]
fn a_namespace_is_deleted_within_a_minute_after_its_operator_and_its_rights() {
    let server = api_server();
    let namespace = server.namespace("ending");
    server.apply_cluster(&namespace);
    // These topics have the finalizer that Strimzi leaves.
    for name in ["one", "two"] {
        let mut topic = documents(&checkout().join("deploy/examples/topic.yaml")).remove(0);
        topic["metadata"]["name"] = json!(name);
        topic["metadata"]["namespace"] = json!(namespace);
        topic["metadata"]["finalizers"] = json!(["strimzi.io/topic-operator"]);
        server.apply(&topic);
    }
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let environment = [("STRIMZI_NAMESPACE", namespace.as_str()), ("STRIMZI_LEADER_ELECTION_ENABLED", "false")];
    let operator = Operator::start(&kubeconfig, &namespace, &environment);
    let finalizers = "--output=jsonpath={.items[*].metadata.finalizers}";
    let held = || server.run(&["--namespace", &namespace, "get", "kafkatopics", finalizers]);
    eventually("no finalizer is left", || held().is_empty());
    drop(operator);
    server.run(&["--namespace", &namespace, "delete", "rolebindings,serviceaccounts", "--all"]);

    let _controller = Controllers::start(server, "namespace-controller");
    server.run(&["delete", "namespace", &namespace, "--wait=false"]);
    eventually("the namespace is gone", || {
        server.run(&["get", "namespace", &namespace, "--ignore-not-found", "--output=name"]).is_empty()
    });
}
