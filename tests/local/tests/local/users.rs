//! Users of a local cluster: each logs in with the credentials generated for its KafkaUser, and has exactly its rights.

mod authorities;
mod external;
mod opa;
mod secrets;

use ottla_harness::kdc::{Kdc, REALM};
use ottla_test_clients::place::said;
use ottla_test_local::Local;
use ottla_test_local::example::{consume, manifest, produce, start};
use ottla_test_local::local::wait;
use ottla_test_scenarios::checkout;

/// A SCRAM user that may read what `my-user` writes.
const READER: &str = "
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: reader, labels: {strimzi.io/cluster: my-cluster}}
spec:
  authentication: {type: scram-sha-512}
  authorization: {type: simple, acls: [{resource: {type: topic, name: my-topic}, operations: [Read, Describe]}]}
";

const ACCESS: &str = "
apiVersion: access.strimzi.io/v1alpha1
kind: KafkaAccess
metadata: {name: app}
spec:
  kafka: {name: my-cluster}
  user: {apiGroup: kafka.strimzi.io, kind: KafkaUser, name: reader}
";

/// Reads the topic with nothing but the files of a KafkaAccess, then renames the resource.
fn check_binding(local: &Local) {
    local.await_condition("kafkaaccess/app", "Ready", "").unwrap();
    let folder = local.state().join("default/bindings/app");
    let entry = |name: &str| std::fs::read_to_string(folder.join(name)).unwrap();
    let copied =
        ["security.protocol", "sasl.mechanism", "sasl.jaas.config"].map(|key| format!("{key}={}\n", entry(key)));
    let trust = format!("ssl.truststore.type=PEM\nssl.truststore.location={}/ssl.truststore.crt\n", folder.display());
    let file = local.manifests().join("app.properties");
    std::fs::write(&file, copied.concat() + &trust).unwrap();
    let way = ["--bootstrap-server", &entry("bootstrap.servers"), "--command-config", file.to_str().unwrap()];
    assert_eq!(consume(local, &way), (0..10).collect());

    local.write("access.yaml", &ACCESS.replace("name: app", "name: renamed")).unwrap();
    local.await_condition("kafkaaccess/renamed", "Ready", "").unwrap();
    assert!(!folder.exists() && folder.with_file_name("renamed").exists());
}

/// Gives the reader quotas, changes them, removes the field, and deletes a reader that has quotas.
fn check_quotas(local: &Local) {
    let await_quotas = |expected: &str| {
        let rows = || local.said(&["quotas"]).map(|said| said.split_whitespace().skip(5).collect::<Vec<_>>().join(" "));
        wait(&format!("the quotas are `{expected}`"), || Ok((rows()? == expected).then_some(()))).unwrap();
    };
    local.write("reader.yaml", &format!("{READER}  quotas: {{consumerByteRate: 2048}}\n")).unwrap();
    await_quotas("reader - - consumer_byte_rate 2048");
    local.write("reader.yaml", &format!("{READER}  quotas: {{controllerMutationRate: 2.5}}\n")).unwrap();
    await_quotas("reader - - controller_mutation_rate 2.5");
    local.write("reader.yaml", READER).unwrap();
    await_quotas("");
    local.write("reader.yaml", &format!("{READER}  quotas: {{requestPercentage: 55}}\n")).unwrap();
    await_quotas("reader - - request_percentage 55");
    std::fs::remove_file(local.manifests().join("reader.yaml")).unwrap();
    await_quotas("");
}

/// Grants a namespace whose user has the name of the owner's, and then withdraws the grant.
fn check_tenant(local: &Local, kafka: &str) {
    let topic = "apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nspec: {partitions: 1, topicName: shop.orders}\n\
                 metadata: {name: my-topic, labels: {strimzi.io/cluster: my-cluster}}\n---";
    let resources = format!("{topic}{}", READER.replace("reader", "my-user").replace("my-topic", "shop.orders"));
    let labelled = resources.replace("labels: {", "namespace: shop, labels: {strimzi.io/cluster-namespace: default, ");
    local.write("shop.yaml", &labelled).unwrap();
    let granting = kafka.replace("  entityOperator:", "  tenants: [{namespace: shop}]\n  entityOperator:");
    local.write("kafka.yaml", &granting).unwrap();
    let login = local.state().join("shop/users/my-user/client.properties");
    let topics = || local.said(&["topics", "--command-config", login.to_str().unwrap()]).ok();
    let seen = wait("the tenant sees its topic", || Ok(topics().filter(|said| said.contains("shop.orders")))).unwrap();
    assert!(!seen.contains("my-topic"), "{seen}");
    local.write("kafka.yaml", kafka).unwrap();
    wait("the tenant cannot log in", || Ok(topics().is_none().then_some(()))).unwrap();
    assert!(local.said(&["topics"]).unwrap().contains("shop.orders"));
}

#[test]
fn users_log_in_by_certificate_and_by_password_and_do_no_more_than_they_may() {
    let local = Local::new();
    let plain = "    - name: plain\n      port: 9092\n      type: internal\n      tls: false\n";
    let secured = "    - {name: certified, port: 9093, type: internal, tls: true, authentication: {type: tls}}\n    \
                   - {name: secret, port: 9094, type: internal, tls: true, authentication: {type: scram-sha-512}}\n    \
                   authorization: {type: simple}\n";
    let kafka = manifest("kafka.yaml");
    assert!(kafka.contains(plain));
    let topics = "    topicOperator: {}\n";
    let kafka = kafka.replace(plain, secured).replace(topics, &format!("{topics}    userOperator: {{}}\n"));
    local.write("kafka.yaml", &kafka).unwrap();
    local.write("topic.yaml", &manifest("topic.yaml")).unwrap();
    let user = std::fs::read_to_string(checkout().join("tests/manifests/kafka-user.yaml")).unwrap();
    local.write("user.yaml", &user).unwrap();
    local.write("reader.yaml", READER).unwrap();
    local.write("access.yaml", ACCESS).unwrap();
    start(&local);
    for user in ["kafkauser/my-user", "kafkauser/reader"] {
        local.await_condition(user, "Ready", "").unwrap();
    }

    let way = |user: &str, port: u16| {
        let login = local.state().join(format!("default/users/{user}/client.properties"));
        let address = format!("{}:{port}", local.host());
        ["--bootstrap-server".to_owned(), address, "--command-config".to_owned(), login.display().to_string()]
    };
    let (writer, reader) = (way("my-user", 9093), way("reader", 9094));
    let [writer, reader] = [&writer, &reader].map(|way| way.each_ref().map(String::as_str));
    produce(&local, &writer, 0..10);
    assert_eq!(consume(&local, &reader), (0..10).collect());

    for way in [&writer, &reader] {
        let output = local.run(&[&["consume", "other", "--end"], &way[..]].concat()).unwrap();
        let refusal = String::from_utf8_lossy(&output.stderr);
        assert!(refusal.contains("Topic authorization failed"), "{refusal}");
    }
    check_binding(&local);
    check_quotas(&local);
    check_tenant(&local, &kafka);
    local.end().unwrap();
}

#[test]
fn a_custom_listener_accepts_kerberos_tickets() {
    let (local, realm) = (Local::new(), tempfile::tempdir().unwrap());
    let kdc = Kdc::start(realm.path()).unwrap();
    let keytab = kdc.add(&format!("kafka/{}", local.host()), "kafka.keytab").unwrap();
    let module = "com.sun.security.auth.module.Krb5LoginModule";
    let listener = serde_json::json!({
        "name": "kerberos", "port": 9094, "type": "internal", "tls": false,
        "authentication": {"type": "custom", "sasl": true, "listenerConfig": {
            "sasl.enabled.mechanisms": "GSSAPI",
            "sasl.kerberos.service.name": "kafka",
            "sasl.kerberos.principal.to.local.rules": ["RULE:[2:$1]", "DEFAULT"],
            "gssapi.sasl.jaas.config": format!("{module} required keyTab={keytab:?} principal=\"kafka/*@{REALM}\";"),
        }},
    });
    let last = "      tls: false\n";
    local.write("kafka.yaml", &manifest("kafka.yaml").replace(last, &format!("{last}    - {listener}\n"))).unwrap();
    local.write("topic.yaml", &manifest("topic.yaml")).unwrap();
    start(&local);
    let mut kcat = kdc.kcat(&kdc.add("alice", "alice.keytab").unwrap(), "kafka");
    let listed = said(kcat.args(["-L", "-m", "60", "-b", &format!("{}:9094", local.host())])).unwrap();
    assert!(listed.contains("my-topic"), "{listed}");
    local.end().unwrap();
}
