//! The registry of a Kafka with logins refuses strangers, and serves the operator, the commands and a migration without set-up.

use std::time::Duration;

use ottla_harness::http;
use ottla_test_local::Local;
use ottla_test_local::local::wait;
use ottla_test_scenarios::Driver;

/// Returns a cluster with a registry, both of this name.
fn cluster(name: &str, port: u16, authentication: &str) -> String {
    let metadata = format!("metadata: {{name: {name}, labels: {{strimzi.io/cluster: {name}}}}}");
    format!(
        "
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
{metadata}
spec: {{replicas: 1, roles: [controller, broker], storage: {{type: ephemeral}}}}
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {{name: {name}, annotations: {{ottla.io/key-algorithm: ECDSA}}}}
spec:
  kafka:
    listeners: [{{name: main, port: {port}, type: internal, tls: false, {authentication}}}]
    config: {{group.initial.rebalance.delay.ms: 0}}
  entityOperator: {{userOperator: {{}}}}
---
apiVersion: ottla.io/v1alpha1
kind: SchemaRegistry
{metadata}
spec: {{}}
"
    )
}

fn schema(subject: &str, registry: &str) -> String {
    format!(
        "apiVersion: ottla.io/v1alpha1\nkind: Schema\nmetadata: {{name: {subject}}}\nspec: {{registry: {registry}, schema: '\"long\"'}}"
    )
}

#[test]
fn a_registry_beside_logins_refuses_strangers_and_takes_the_schemas_of_a_migration() {
    let local = Local::new();
    local.write("old.yaml", &cluster("old", 9092, "")).unwrap();
    local.write("new.yaml", &cluster("new", 9093, "authentication: {type: scram-sha-512}")).unwrap();
    local.write("schema.yaml", &schema("orders-value", "old")).unwrap();
    local.up().unwrap();
    let ready = |resource: &str| local.await_condition(resource, "Ready", "").unwrap()["status"].take();
    ready("schema/orders-value");
    let [old, new] = ["old", "new"].map(|name| ready(&format!("schemaregistry/{name}")));
    let [old_url, new_url] = [&old, &new].map(|status| status["url"].as_str().unwrap());
    let anonymous = |url: &str| http::call(&url["http://".len()..], "GET", "/subjects", "", Duration::from_secs(60));
    assert_eq!([old_url, new_url].map(|url| anonymous(url).unwrap().0), [200, 401]);

    local.said(&["topics", "create", "orders", "--cluster", "old"]).unwrap();
    let (file, brokers) = (local.state().join("old.properties"), old["bootstrapServers"].as_str().unwrap());
    std::fs::write(&file, format!("bootstrap.servers={brokers}\nschema.registry.url={old_url}")).unwrap();
    let plan = ["migrate", "plan", "--cluster", "new", "--from", file.to_str().unwrap()];
    let manifests = local.said(&plan).unwrap();
    for registry in ["new", new_url] {
        assert_eq!(local.said(&[&plan[..], &["--registry", registry]].concat()).unwrap(), manifests);
    }
    local.write("migration.yaml", &manifests).unwrap();
    let has_arrived =
        || Ok(local.said(&["schemas", "list", "--registry", "new"])?.contains("orders-value").then_some(()));
    wait("the schema has arrived", has_arrived).unwrap_or_else(|error| panic!("{error:#}\n{}", local.diagnosis()));
    local.end().unwrap();
}
