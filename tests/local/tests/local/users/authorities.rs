//! Both authorities of a running cluster get new keys. No node restarts, and a user can connect at all times.

use std::path::Path;

use ottla_client::{Admin, ClientError, Settings, Tls};
use ottla_test_local::Local;
use ottla_test_local::example::{KAFKA, consume, manifest, produce, start};
use ottla_test_local::local::{TIMEOUT, wait};

const CLUSTER: &str = "
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: my-cluster, annotations: {ottla.io/ca-trust-seconds: '0'}}
spec:
  kafka:
    listeners: [{name: tls, port: 9093, type: internal, tls: true, authentication: {type: tls}}]
    authorization: {type: simple, superUsers: [CN=alice]}
  entityOperator: {topicOperator: {}, userOperator: {}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: voters, labels: {strimzi.io/cluster: my-cluster}}
spec: {replicas: 1, roles: [controller], storage: {type: persistent-claim, size: 1Gi}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: brokers, labels: {strimzi.io/cluster: my-cluster}}
spec: {replicas: 2, roles: [broker], storage: {type: persistent-claim, size: 1Gi}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: alice, labels: {strimzi.io/cluster: my-cluster}}
spec: {authentication: {type: tls}}
";

const REQUESTS: &str = "
apiVersion: v1
kind: Secret
metadata: {name: my-cluster-cluster-ca, annotations: {strimzi.io/force-replace: 'true'}}
---
apiVersion: v1
kind: Secret
metadata: {name: my-cluster-clients-ca, annotations: {strimzi.io/force-replace: 'true'}}
";

/// Returns the user's trusted CA certificates, and its own key and certificate.
fn files(folder: &Path) -> [String; 2] {
    ["cluster-ca.crt", "user.pem"].map(|name| std::fs::read_to_string(folder.join(name)).unwrap())
}

/// Makes one request over a new connection to each broker.
fn reach(brokers: &str, [trusted, own]: &[String; 2]) -> Result<(), ClientError> {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
        for broker in brokers.split(',') {
            let tls = Some(Tls::new(trusted.as_bytes(), Some(own.as_bytes()))?);
            let settings = Settings { tls, timeout: TIMEOUT, ..Settings::default() };
            Admin::connect(&[broker.to_owned()], settings).await?.cluster().await?;
        }
        Ok(())
    })
}

#[test]
fn new_keys_of_both_authorities_restart_nothing_and_shut_nobody_out() {
    let local = Local::new();
    local.write("kafka.yaml", CLUSTER).unwrap();
    local.write("topic.yaml", &manifest("topic.yaml")).unwrap();
    start(&local);
    local.await_condition("kafkauser/alice", "Ready", "").unwrap();
    let folder = local.state().join("default/users/alice");
    let login = folder.join("client.properties");
    let properties = std::fs::read_to_string(&login).unwrap();
    let brokers = properties.lines().find_map(|line| line.strip_prefix("bootstrap.servers=")).unwrap();
    assert_eq!(brokers.split(',').count(), 2);
    assert!(properties.contains("\nrequest.timeout.ms=10000\n"));
    let way = ["--bootstrap-server", brokers, "--command-config", login.to_str().unwrap()];
    produce(&local, &way, 0..10);
    let (nodes, before) = (local.nodes().unwrap(), files(&folder));

    local.write("requests.yaml", REQUESTS).unwrap();
    let replaced = wait("the old cluster CA is gone and the user has a new certificate", || {
        let now = files(&folder);
        // A delayed client may have missed a whole phase, but one with the current files must be able to connect.
        if let Err(error) = reach(brokers, &now) {
            assert!(files(&folder)[0] != now[0], "{error}\n{}", local.log_of_up());
        }
        Ok((!now[0].contains(&before[0]) && now[1] != before[1]).then_some(now))
    });
    let [trusted, _] = replaced.unwrap_or_else(|error| panic!("{error}\n{}", local.log_of_up()));

    reach(brokers, &before).expect_err("brokers have certificates of the new key");
    reach(brokers, &[trusted, before[1].clone()]).expect("the user's previous certificate is valid until it expires");
    local.await_condition(KAFKA, "Ready", "").unwrap();
    produce(&local, &way, 10..20);
    assert_eq!(consume(&local, &way), (0..20).collect());
    assert_eq!(local.nodes().unwrap(), nodes, "a node was restarted");
    local.end().unwrap();
}
