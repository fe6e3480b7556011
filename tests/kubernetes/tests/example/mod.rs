//! The example of `ottla-crds`, with the operator and a real broker.

// Its `main` is not called: it would use the developer's own Kubernetes.
#[allow(dead_code)]
#[path = "../../../../crds/examples/topic_and_user.rs"]
mod topic_and_user;

use std::time::Duration;

use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::{Api, Client, Config};
use ottla_crds::KafkaTopic;
use ottla_test_kubernetes::broker::{Brokers, kafka};
use ottla_test_kubernetes::operator::{Operator, service_account};
use ottla_test_kubernetes::{api_server, use_ecdsa};

use self::topic_and_user::{TIMEOUT, await_ready, create};

async fn client() -> Client {
    let kubectl = api_server().program("kubectl");
    let path = kubectl.get_envs().find(|(name, _)| *name == "KUBECONFIG").and_then(|(_, path)| path);
    let file = Kubeconfig::read_from(path.expect("the environment names a configuration")).expect("it can be read");
    let config = Config::from_custom_kubeconfig(file, &KubeConfigOptions::default()).await.expect("it is complete");
    Client::try_from(config).expect("its certificates are valid")
}

#[test]
fn a_topic_and_a_user_become_ready_or_the_error_says_why() {
    let server = api_server();
    let namespace = server.namespace("crds-example");
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let client = runtime.block_on(client());
    let error = runtime.block_on(create(client.clone(), &namespace, "c", Duration::ZERO)).unwrap_err();
    assert!(error.to_string().starts_with("no operator has reported on KafkaTopic orders"), "{error:#}");
    server.run(&["--namespace", &namespace, "delete", "kafkatopic/orders", "kafkauser/checkout"]);

    let mut cluster = kafka(&namespace, "c");
    use_ecdsa(&mut cluster);
    server.apply(&cluster);
    let mut brokers = Brokers::new(&namespace, &["c".to_owned()]);
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let environment = [("STRIMZI_NAMESPACE", namespace.as_str()), ("STRIMZI_LEADER_ELECTION_ENABLED", "false")];
    let _operator = Operator::start_seeing(&kubeconfig, &namespace, &environment, &brokers.hosts());
    brokers.start(server);
    let secret = runtime.block_on(create(client.clone(), &namespace, "c", TIMEOUT)).unwrap();
    assert!(server.secret_entry(&namespace, &secret, "password").is_some());
    assert!(server.get(&namespace, "kafkatopic", "orders")["status"]["topicId"].is_string());

    // The status of the first generation still says Ready until the operator has seen this change.
    let patch = r#"{"spec": {"partitions": 1}}"#;
    server.run(&["--namespace", &namespace, "patch", "kafkatopic/orders", "--type=merge", "--patch", patch]);
    let topics: Api<KafkaTopic> = Api::namespaced(client, &namespace);
    let error = runtime.block_on(await_ready(&topics, "orders", TIMEOUT)).unwrap_err();
    assert!(error.to_string().contains("decreasing partitions is not supported"), "{error:#}");
}
