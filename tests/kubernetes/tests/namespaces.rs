//! Deletes a namespace with the real namespace controller, after the operator and its permissions are gone.
//!
//! This is a separate test binary, because the controller acts on every namespace.

use std::process::{Child, Stdio};

use ottla_test_kubernetes::operator::{Operator, eventually, service_account};
use ottla_test_kubernetes::{Kubectl, api_server, checkout, documents};
use serde_json::json;

/// The controller's process. Dropping this stops it.
struct Controller(Child);

impl Controller {
    fn start(server: &Kubectl) -> Controller {
        let mut command = server.program("kube-controller-manager");
        let config = command.get_envs().find(|(name, _)| *name == "KUBECONFIG").and_then(|(_, value)| value);
        let config = config.expect("the environment names a configuration").to_string_lossy().into_owned();
        command
            .arg(format!("--kubeconfig={config}"))
            .args(["--controllers=namespace-controller", "--leader-elect=false"]);
        command.args(["--secure-port=0"]).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        Controller(command.spawn().expect("the controller starts"))
    }
}

impl Drop for Controller {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn a_namespace_is_deleted_within_a_minute_after_its_operator_and_its_rights() {
    let server = api_server();
    let namespace = server.namespace("ending");
    for mut document in documents(&checkout().join("deploy/examples/kafka-ephemeral.yaml")) {
        document["metadata"]["namespace"] = json!(namespace);
        server.apply(&document);
    }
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

    let _controller = Controller::start(server);
    server.run(&["delete", "namespace", &namespace, "--wait=false"]);
    eventually("the namespace is gone", || {
        server.run(&["get", "namespace", &namespace, "--ignore-not-found", "--output=name"]).is_empty()
    });
}
