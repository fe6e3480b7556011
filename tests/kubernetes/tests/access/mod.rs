//! A KafkaAccess in another namespace than its cluster, with a real broker and the permissions of the chart.

use ottla_test_kubernetes::broker::{Brokers, kafka};
use ottla_test_kubernetes::operator::{Operator, eventually, service_account};
use ottla_test_kubernetes::{api_server, use_ecdsa};
use serde_json::json;

#[test]
fn a_binding_follows_consent_and_new_passwords_without_polling() {
    let server = api_server();
    let (home, shop) = (server.namespace("access-home"), server.namespace("access-shop"));
    let mut cluster = kafka(&home, "c");
    use_ecdsa(&mut cluster);
    server.apply(&cluster);
    let mut brokers = Brokers::new(&home, &["c".to_owned()]);
    let kubeconfig = service_account(server, &home, Some(&[&home, &shop]));
    let environment = [
        ("STRIMZI_NAMESPACE", &*format!("{home},{shop}")),
        ("STRIMZI_LEADER_ELECTION_ENABLED", "false"),
        ("STRIMZI_FULL_RECONCILIATION_INTERVAL_MS", "3600000"),
    ];
    let _operator = Operator::start_seeing(&kubeconfig, &home, &environment, &brokers.hosts());
    brokers.start(server);
    server.apply(&json!({
        "apiVersion": "kafka.strimzi.io/v1",
        "kind": "KafkaUser",
        "metadata": {"name": "alice", "namespace": home, "labels": {"strimzi.io/cluster": "c"}},
        "spec": {"authentication": {"type": "scram-sha-512"}},
    }));
    server.apply(&json!({
        "apiVersion": "access.strimzi.io/v1alpha1",
        "kind": "KafkaAccess",
        "metadata": {"name": "app", "namespace": shop},
        "spec": {
            "kafka": {"name": "c", "namespace": home},
            "user": {"apiGroup": "kafka.strimzi.io", "kind": "KafkaUser", "name": "alice", "namespace": home},
        },
    }));
    let says = |words: &str| {
        let message = || server.get(&shop, "kafkaaccess", "app")["status"]["conditions"][0]["message"].clone();
        eventually(words, || message().as_str().is_some_and(|message| message.starts_with(words)));
    };
    let annotate = |resource: &str, annotation: &str| {
        server.run(&["--namespace", &home, "annotate", "--overwrite", resource, annotation])
    };
    let (original, copy) =
        (|| server.secret_entry(&home, "alice", "password"), || server.secret_entry(&shop, "app", "password"));
    eventually("the user has a password", || original().is_some());
    says("spec.kafka: ");
    annotate("kafka/c", "ottla.io/allow-access-from=*");
    says("spec.user: ");
    assert_eq!(copy(), None);
    annotate("kafkauser/alice", &format!("ottla.io/allow-access-from={shop}"));
    says("Ready");
    let first = original();
    assert_eq!(copy(), first);
    assert_eq!(
        server.secret_entry(&shop, "app", "ssl.truststore.crt"),
        server.secret_entry(&home, "c-cluster-ca-cert", "ca.crt")
    );

    annotate("secret/alice", "strimzi.io/force-renew=true");
    eventually("the new password is copied", || original() != first && copy() == original());
    annotate("kafkauser/alice", "ottla.io/allow-access-from-");
    says("spec.user: ");
    assert_eq!(copy(), None);
}
