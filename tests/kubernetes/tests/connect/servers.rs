//! Bridges, registries and Schemas: their objects in a real API server, and real servers as their pods.

use std::time::Duration;

use ottla_harness::http;
use ottla_test_kubernetes::operator::{Operator, eventually};
use ottla_test_kubernetes::pods::Pods;
use ottla_test_kubernetes::{api_server, checkout, documents, http_manifests, json_stream, use_ecdsa};
use serde_json::{Value, json};

use crate::Namespace;

fn has(resource: &Value, kind: &str) -> bool {
    let mut conditions = resource["status"]["conditions"].as_array().into_iter().flatten();
    resource["status"]["observedGeneration"] == resource["metadata"]["generation"]
        && conditions.any(|one| one["type"] == kind && one["status"] != "False")
}

#[test]
fn the_objects_of_every_manifest_are_accepted_and_stay_as_they_are() {
    let namespace = Namespace::new("http-manifests");
    let certificate = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----";
    let keys = ["ca.crt", "user.crt", "user.key", "password", "tls.crt", "tls.key"];
    let data = Value::Object(keys.into_iter().map(|key| (key.to_owned(), json!(certificate))).collect());
    let secret =
        |name: &str| json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": data});
    let rules = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "bridge-metrics"}, "data": {"metrics-config.yml": "{}"}});
    namespace.apply(["my-cluster-cluster-ca-cert", "my-user", "server"].map(secret).into_iter().chain([rules]));
    let resources: Vec<Value> = http_manifests().iter().flat_map(|file| documents(file)).collect();
    let create = ["--namespace", &namespace.name, "create", "--validate=strict", "-f", "-"];
    api_server().try_run(&create, &json_stream(&resources)).unwrap();
    let operator = namespace.operator(&[]);
    for resource in &resources {
        let target =
            format!("{}/{}", resource["kind"].as_str().unwrap(), resource["metadata"]["name"].as_str().unwrap());
        namespace.says(&target, "NotReady", "waiting for Kubernetes to create pod");
    }
    // The second pass over each resource follows at once, and would apply whatever the API server had changed.
    namespace.run(&["scale", "kafkabridge/my-bridge", "--replicas=3"]);
    namespace.until("deployment/my-bridge-bridge", "is scaled", |deployment| deployment["spec"]["replicas"] == 3);
    let log = operator.log();
    assert_eq!(log.matches("apply    Deployment").count(), resources.len() + 1, "{log}");
    assert_eq!(log.matches("apply    Service ").count(), 2 * resources.len() - 1, "{log}");

    // A Deployment that was created for rolling updates takes the other strategy.
    namespace.patch(
        "kafkabridge/my-bridge",
        &json!({"spec": {"template": {"deployment": {"deploymentStrategy": "Recreate"}}}}),
    );
    namespace.until("deployment/my-bridge-bridge", "recreates", |deployment| {
        deployment["spec"]["strategy"] == json!({"type": "Recreate"})
    });
}

#[test]
fn a_registry_with_https_and_logins_gets_its_user_and_registers_schemas_that_refer_to_each_other() {
    let namespace = Namespace::new("registry");
    let mut pods = Pods::new(api_server(), &namespace.name);
    let mut cluster = documents(&checkout().join("tests/scenarios/manifests/kafka-with-logins.yaml"));
    use_ecdsa(&mut cluster[0]);
    cluster[1]["spec"]["storage"] = json!({"type": "ephemeral"});
    namespace.apply(cluster);
    let settings = [("STRIMZI_LEADER_ELECTION_ENABLED", "false")];
    let _operator = Operator::start_seeing(&namespace.kubeconfig, &namespace.name, &settings, &pods.hosts());
    let await_condition = |pods: &mut Pods, target: &str, kind: &str| {
        let mut resource = Value::Null;
        eventually(&format!("{target} is {kind}"), || {
            pods.sync();
            resource = namespace.get(target);
            has(&resource, kind)
        });
        resource["status"].take()
    };
    await_condition(&mut pods, "kafka/my-cluster", "Ready");

    let ours = |kind: &str, name: &str, spec: Value| {
        let metadata = json!({"name": name, "labels": {"strimzi.io/cluster": "my-cluster"}});
        json!({"apiVersion": "ottla.io/v1alpha1", "kind": kind, "metadata": metadata, "spec": spec})
    };
    // The operator's own certificate does not name the registry's Service.
    let pair = json!({"secretName": "my-cluster-cluster-operator-certs", "certificate": "cluster-operator.crt", "key": "cluster-operator.key"});
    let record = |name: &str, field: &str| {
        json!({"type": "record", "name": name, "fields": [{"name": "f", "type": field}]}).to_string()
    };
    let references = json!([{"name": "Item", "subject": "item", "version": 1}]);
    namespace.apply([
        ours(
            "SchemaRegistry",
            "r",
            json!({"http": {"tls": {"certificateAndKey": pair}, "authentication": {"type": "basic"}}}),
        ),
        ours(
            "Schema",
            "basket",
            json!({"registry": "r", "schema": record("Basket", "Item"), "references": references}),
        ),
        ours("Schema", "item", json!({"registry": "r", "schema": record("Item", "long")})),
        ours("Schema", "stray", json!({"registry": "absent", "schema": "\"long\""})),
    ]);
    namespace.apply(documents(&checkout().join("deploy/examples/bridge.yaml")));
    let status = await_condition(&mut pods, "schema/basket", "Ready");
    assert_eq!((&status["id"], &status["version"]), (&json!(2), &json!(1)));
    namespace.says("schema/stray", "NotReady", "spec.registry must name a SchemaRegistry");
    namespace.patch("schema/item", &json!({"spec": {"schema": record("Item", "string")}}));
    assert_eq!(await_condition(&mut pods, "schema/item", "Stalled")["conditions"][0]["reason"], "IncompatibleSchema");

    await_condition(&mut pods, "kafkabridge/my-bridge", "Ready");
    let address = pods.all()["my-bridge-bridge-0"].port("rest-api").unwrap();
    let (code, topics) = http::call(&address, "GET", "/topics", "", Duration::from_secs(60)).unwrap();
    assert!(code == 200 && topics.contains("_schemas"), "{code} {topics}");
}
