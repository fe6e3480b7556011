//! `ottla check`: its output and its exit status. The tests of `ottla-local` have the single findings.

use std::io::Write;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;

use crate::examples::run_examples;
use crate::shell::Shell;

const KAFKA: &str = "\
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {name: shop}
spec:
  entityOperator: {topicOperator: {}}
  kafka:
    replicas: 1
    storage: {type: persistent-claim, size: 1Gi}
    listeners: [{name: plain, port: 9092, type: internal, tls: false}]
    template: {pod: {metadata: {annotations: {audited: 'yes'}}}}
";

fn with_topic(spec: &str) -> Shell {
    let shell = Shell::new("");
    let metadata = "{name: orders, labels: {strimzi.io/cluster: shop}}";
    let topic = format!("apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nmetadata: {metadata}\nspec:\n  {spec}\n");
    std::fs::create_dir(shell.folder.path().join("topics")).unwrap();
    std::fs::write(shell.folder.path().join("topics/orders.yaml"), topic).unwrap();
    std::fs::write(shell.folder.path().join("kafka.yaml"), KAFKA).unwrap();
    shell
}

#[test]
fn the_examples_run_and_the_objects_can_be_read_again() {
    let shell = with_topic("partitions: 3");
    run_examples(&shell, "check");
    let objects = ottla_yaml::values(&shell.run("ottla check --objects -f kafka.yaml")).unwrap();
    let set = objects.iter().find(|object| object["kind"] == "StatefulSet").unwrap();
    assert_eq!(set["spec"]["template"]["metadata"]["annotations"]["audited"], "yes");
    assert!(!shell.folder.path().join(".ottla").exists());
}

#[test]
fn standard_input_may_be_a_socket() {
    let shell = Shell::new("");
    let with_password =
        "ottla contexts create shop -b 127.0.0.1:1 -X sasl.mechanism=SCRAM-SHA-512 --user ann --password-file -";
    let with_config = "ottla contexts create bank -b 127.0.0.1:1 --command-config /dev/stdin";
    for (line, input) in [("ottla check -", KAFKA), (with_password, "pencil\n"), (with_config, "client.id=a\n")] {
        let (mut ours, theirs) = UnixStream::pair().unwrap();
        ours.write_all(input.as_bytes()).unwrap();
        drop(ours);
        let output = shell.command(line).stdin(OwnedFd::from(theirs)).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
    }
}

#[test]
fn errors_fail_and_warnings_fail_only_on_request() {
    let shell = with_topic("partition: 3");
    let printed = shell.run("ottla check topics");
    assert!(
        printed.starts_with("topics/orders.yaml:5: warning: KafkaTopic default/orders: spec.partition "),
        "{printed}"
    );
    assert_eq!(shell.cells("ottla check topics", "level file line"), "warning topics/orders.yaml 5");
    shell.fails("ottla check --strict topics", "0 errors and 1 warning");
    shell.fails("ottla check absent.yaml topics", "1 error and 1 warning");
    shell.fails("ottla check - < /dev/null", "nothing was checked");
}

#[test]
fn a_topic_that_needs_an_object_store_fails_beside_a_kafka_without_one() {
    for key in ["remote.storage.enable", "diskless.enable"] {
        let shell = with_topic(&format!("config: {{{key}: true}}"));
        shell.run("ottla check topics");
        let printed = shell.run("! ottla check kafka.yaml topics");
        assert!(printed.contains(key) && printed.contains("spec.kafka.tieredStorage"), "{printed}");
    }
}

#[test]
fn a_value_cannot_command_the_terminal() {
    let shell = with_topic(r#"config: {cleanup.policy: "\e[2J\u009b\nfine"}"#);
    let printed = shell.run("! ottla check topics");
    assert!(printed.lines().count() == 1 && printed.contains(r"\u{1b}[2J\u{9b}\nfine"), "{printed}");
    assert!(!shell.run("! ottla check topics -o json").contains(['\u{1b}', '\u{9b}']));
}

#[test]
fn a_default_namespace_applies_to_the_resources_that_name_none() {
    let shell = Shell::new("");
    shell.run("ottla init - | sed 's/^  name: my-cluster/&\\n  namespace: kafka/' > rendered.yaml");
    shell.run("ottla check --strict -n kafka - < rendered.yaml");
    shell.fails("ottla check -n other rendered.yaml", "2 errors");
    shell.fails("ottla check -n Kafka rendered.yaml", "lowercase letters");
}

#[test]
fn init_writes_a_faultless_manifest_and_replaces_no_file() {
    let shell = Shell::new("");
    shell.run("ottla init && ottla check --strict kafka.yaml && echo mine > kafka.yaml");
    shell.fails("ottla init", "kafka.yaml already exists");
    assert_eq!(shell.run("cat kafka.yaml"), "mine\n");
}
