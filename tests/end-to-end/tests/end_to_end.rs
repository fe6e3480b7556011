//! Tests that need a real Kubernetes: images, permissions, disks, events, DNS, other operators. Each test has its own
//! namespace. Other user workflows are scripts in `tests/scenarios`.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use ottla_harness::process::{self, Process};
use ottla_test_clients::Record;
use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::kubernetes::{OPERATOR_NAMESPACE, OWN_OPERATOR, checkout, kubernetes, resizes_pods, run};
use ottla_test_end_to_end::load::kafka;
use ottla_test_end_to_end::namespace::{CLUSTER, condition, pod_address};
use ottla_test_kubernetes::console::Browser;
use serde_json::{Value, json};

/// Held by a test that kills the shared operator, or checks its events or its log. An operator that is killed may lose an
/// event, and its successor has no log until its container runs.
static OPERATOR: Mutex<()> = Mutex::new(());

fn records() -> Vec<Record> {
    let record = |number: u32| Record {
        key: Some(format!("key-{}", number % 7)),
        value: Some(format!("value {number} äöü")),
        headers: vec![("number".to_owned(), number.to_string())],
        ..Record::default()
    };
    (0..300).map(record).collect()
}

fn values(records: &[Record]) -> Vec<Option<&str>> {
    let mut values: Vec<_> = records.iter().map(|record| record.value.as_deref()).collect();
    values.sort_unstable();
    values
}

#[test]
fn a_cluster_serves_records_and_deleting_resources_deletes_topics_and_objects() {
    let namespace = Namespace::new("persistent");
    let bootstrap = namespace.cluster("kafka-persistent.yaml").unwrap();
    namespace.produce(&bootstrap, "my-topic", &records()).unwrap();
    let read = namespace.consume(&bootstrap, "my-topic", "readers", 300).unwrap();
    assert_eq!(values(&read), values(&records()));

    namespace.ask(&["delete", "kafkatopic/my-topic", "--wait=true", "--timeout=60s"]).unwrap();
    // The topic is deleted within seconds of its resource.
    let arguments = ["--bootstrap-server", &bootstrap, "--describe", "--topic", "my-topic"];
    let deadline = Instant::now() + Duration::from_secs(60);
    while namespace.kafka_tool("org.apache.kafka.tools.TopicCommand", &arguments).is_ok() {
        assert!(Instant::now() < deadline, "the topic outlives its resource");
    }

    namespace.ask(&["delete", &kafka(), "--wait=true"]).unwrap();
    let kinds = "statefulsets,services,configmaps,poddisruptionbudgets,networkpolicies,serviceaccounts,pods";
    namespace
        .wait(kinds, "without anything of the cluster", |found| {
            let mut items = found["items"].as_array().into_iter().flatten();
            items.all(|item| item["metadata"]["labels"]["strimzi.io/cluster"] != CLUSTER)
        })
        .unwrap();
    namespace.remove().unwrap();
}

#[test]
fn removing_a_volume_loses_no_records() {
    let namespace = Namespace::new("volume");
    let bootstrap = namespace.cluster("kafka-jbod.yaml").unwrap();
    // Half of the partitions end up on the second volume.
    namespace.patch("kafkatopic/my-topic", &json!({"spec": {"partitions": 8}})).unwrap();
    namespace.wait_ready("kafkatopic/my-topic").unwrap();
    namespace.produce(&bootstrap, "my-topic", &records()).unwrap();
    let claim = format!("pvc/data-1-{CLUSTER}-dual-role-0");
    let one =
        json!([{"id": 0, "type": "persistent-claim", "size": "10Gi", "deleteClaim": false, "kraftMetadata": "shared"}]);
    let second = json!({"id": 1, "type": "persistent-claim", "size": "10Gi", "deleteClaim": true});
    let volumes = |volumes: &[&Value]| json!({"spec": {"storage": {"type": "jbod", "volumes": volumes}}});
    namespace.patch("kafkanodepool/dual-role", &volumes(&[&one[0], &second])).unwrap();
    let is_owned = |found: &Value| found["metadata"]["ownerReferences"][0]["kind"] == "Kafka";
    namespace.wait(&claim, "to be deleted with the cluster", is_owned).unwrap();

    namespace.patch("kafkanodepool/dual-role", &volumes(&[&one[0]])).unwrap();
    namespace.wait(&claim, "gone", Value::is_null).unwrap();
    namespace.wait(&kafka(), "whole again", |found| found["status"]["phase"] == "Ready").unwrap();
    let pod = namespace.pod().unwrap().to_string();
    assert!(pod.contains("/var/lib/kafka/data-0") && !pod.contains("/var/lib/kafka/data-1"), "{pod}");
    let read = namespace.consume(&bootstrap, "my-topic", "readers", 300).unwrap();
    assert_eq!(values(&read), values(&records()));
    namespace.discard().unwrap();
}

#[test]
fn a_setting_that_needs_a_restart_restarts_the_broker_and_says_why() {
    let namespace = Namespace::new("restart");
    namespace.cluster("kafka-persistent.yaml").unwrap();
    let before = namespace.pod().unwrap();
    let _operator = OPERATOR.lock().unwrap_or_else(PoisonError::into_inner);
    // This setting requires a restart. So do the first resources, which change the pod's QoS class.
    let part = json!({"config": {"num.partitions": 4}, "resources": resources("10m", "512Mi")});
    namespace.patch(&kafka(), &json!({"spec": {"kafka": part}})).unwrap();
    let name = before["metadata"]["name"].as_str().unwrap();
    namespace
        .wait(&format!("pod/{name}"), "another", |found| {
            !found.is_null() && found["metadata"]["uid"] != before["metadata"]["uid"]
        })
        .unwrap();
    namespace.wait_ready(&kafka()).unwrap();
    // The operator publishes an event after it has deleted the pod, and the status is still Ready until then.
    let await_event = |reason: &str| {
        let has_it = |list: &Value| list["items"].as_array().into_iter().flatten().any(|one| one["reason"] == reason);
        namespace.wait("events", &format!("showing {reason}"), has_it).unwrap();
    };
    await_event("ConfigChangeRequiresRestart");
    let described = namespace.ask(&["describe", &kafka()]).unwrap();
    assert!(described.contains("ConfigChangeRequiresRestart"), "the event is on the Kafka resource: {described}");

    let before = namespace.pod().unwrap();
    namespace.ask(&["annotate", "pod", name, "strimzi.io/manual-rolling-update=true"]).unwrap();
    namespace
        .wait(&format!("pod/{name}"), "another", |found| {
            !found.is_null() && found["metadata"]["uid"] != before["metadata"]["uid"]
        })
        .unwrap();
    namespace.wait_ready(&kafka()).unwrap();
    await_event("ManualRollingUpdate");

    // This setting changes the pod template, and needs no restart.
    let before = namespace.pod().unwrap();
    namespace.patch(&kafka(), &json!({"spec": {"kafka": {"config": {"log.retention.ms": 7_200_000}}}})).unwrap();
    let is_rolled_out = |set: &Value| {
        set["spec"]["template"].to_string().contains("log.retention.ms")
            && set["status"]["observedGeneration"] == set["metadata"]["generation"]
            && set["status"]["updatedReplicas"] == set["spec"]["replicas"]
    };
    namespace.wait(&format!("statefulset/{CLUSTER}-dual-role"), "rolled out", is_rolled_out).unwrap();
    let is_labelled = |pod: &Value| pod["metadata"]["labels"]["strimzi.io/pod-name"] == name;
    let after = namespace.wait(&format!("pod/{name}"), "labelled", is_labelled).unwrap();
    assert_eq!(after["metadata"]["uid"], before["metadata"]["uid"]);
    if resizes_pods() {
        resize_in_place(&namespace, &format!("pod/{name}"));
    }
    let log = kubernetes().operator_log().unwrap();
    assert!(!log.contains("is forbidden: User"), "the chart gives the rights that are needed:\n{log}");
    namespace.discard().unwrap();
}

fn resources(cpu: &str, memory: &str) -> Value {
    json!({"requests": {"cpu": cpu, "memory": "64Mi"}, "limits": {"memory": memory}})
}

/// Raises the CPU and memory of a running container. Its status has the values that the container runtime reports.
fn resize_in_place(namespace: &Namespace, pod: &str) {
    namespace.ask(&["annotate", &kafka(), "strimzi.io/in-place-resizing=true"]).unwrap();
    let has_base = |found: &Value| found["metadata"]["annotations"]["ottla.io/revision-without-resources"].is_string();
    namespace.wait(pod, "resizable", has_base).unwrap();
    let before = namespace.wait_ready(pod).unwrap();
    let larger = resources("20m", "640Mi");
    namespace.patch(&kafka(), &json!({"spec": {"kafka": {"resources": larger}}})).unwrap();
    let status = |found: &Value| found["status"]["containerStatuses"][0].clone();
    let hash = |found: &Value| found["metadata"]["labels"]["controller-revision-hash"].clone();
    let is_current = |found: &Value| status(found)["resources"] == larger && hash(found) != hash(&before);
    let after = namespace.wait(pod, "resized", is_current).unwrap();
    assert_eq!(status(&after)["containerID"], status(&before)["containerID"]);
    assert!(after["metadata"]["deletionTimestamp"].is_null(), "{after:#}");
}

#[test]
fn what_another_operator_runs_is_not_touched() {
    let namespace = Namespace::new("stranger");
    namespace
        .apply(&format!(
            "apiVersion: v1\nkind: Service\nmetadata: {{name: {CLUSTER}-kafka-brokers}}\nspec: {{clusterIP: None, ports: [{{port: 1}}]}}\n"
        ))
        .unwrap();
    let stranger = format!("service/{CLUSTER}-kafka-brokers");
    let before = namespace.get(&stranger).unwrap();
    namespace.apply_example("kafka-ephemeral.yaml").unwrap();
    let refused = namespace.wait(&kafka(), "refused", |found| condition(found, "NotReady").is_some()).unwrap();
    let message = condition(&refused, "NotReady").unwrap()["message"].as_str().unwrap().to_owned();
    assert!(message.contains(&format!("{CLUSTER}-kafka-brokers")), "{message}");
    assert_eq!(namespace.get(&stranger).unwrap()["metadata"]["resourceVersion"], before["metadata"]["resourceVersion"]);
    assert_eq!(
        namespace.ask(&["get", "statefulsets,serviceaccounts,pods", "--output=name"]).unwrap().trim(),
        "serviceaccount/default"
    );
    namespace.discard().unwrap();
}

#[test]
fn a_new_operator_takes_over_from_a_killed_one() {
    let namespace = Namespace::new("takeover");
    namespace.cluster("kafka-ephemeral.yaml").unwrap();
    let before = namespace.pod().unwrap();
    let _operator = OPERATOR.lock().unwrap_or_else(PoisonError::into_inner);
    let mut kill = kubernetes().command("kubectl");
    kill.args(["--namespace", OPERATOR_NAMESPACE, "delete", "pod", "--grace-period=0", "--force"]);
    run(kill.args(["--selector", "strimzi.io/kind=cluster-operator"])).unwrap();
    namespace.patch("kafkatopic/my-topic", &json!({"spec": {"partitions": 4}})).unwrap();
    namespace.wait_ready("kafkatopic/my-topic").unwrap();
    assert_eq!(namespace.pod().unwrap()["metadata"]["uid"], before["metadata"]["uid"], "nothing restarts for that");
    namespace.discard().unwrap();
}

#[test]
fn a_namespace_with_its_own_operator_and_console_serves_a_visitor_and_is_deleted_within_a_minute() {
    let namespace = Namespace::new("own-operator");
    kubernetes().install_operator_into(namespace.name()).unwrap();
    let example = format!("--filename={}", checkout().join("deploy/examples/kafka-ephemeral.yaml").display());
    let label = format!("{OWN_OPERATOR}=true");
    namespace.apply(&namespace.ask(&["label", "--local", &example, &label, "--output=json"]).unwrap()).unwrap();
    namespace.wait_ready(&kafka()).unwrap();
    namespace.apply_example("topic.yaml").unwrap();
    namespace.wait_ready("kafkatopic/my-topic").unwrap();
    visit_console(&namespace);
    // The operator, its permissions and the topics are deleted in any order, and none may block another.
    namespace.remove().unwrap();
}

/// A process that leads its group. Dropping it ends the whole group.
struct Leader(Process);

impl Drop for Leader {
    fn drop(&mut self) {
        let _ = Command::new("kill").args(["-TERM", "--", &format!("-{}", self.0.id())]).status();
    }
}

/// Follows the chart's notes: forwards a port, logs in as the console's own user, and reads the first sentence.
fn visit_console(namespace: &Namespace) {
    let secret = format!("secret/{CLUSTER}-ottla-console");
    namespace.wait(&secret, "there", Value::is_object).unwrap();
    let password = namespace.ask(&["get", &secret, "--output=go-template={{.data.password | base64decode}}"]).unwrap();
    let (program, folder) = (process::built("ottla").unwrap(), tempfile::tempdir().unwrap());
    let mut ottla = kubernetes().command(program.to_str().unwrap());
    ottla.args(["console", "--kubernetes", namespace.name(), "--port=0", "--no-browser"]).process_group(0);
    let mut forward = Leader(Process::start("ottla console", &mut ottla, &folder.path().join("log")).unwrap());
    forward.0.wait_for_output("until you press Ctrl-C", Duration::from_secs(60)).unwrap();
    let output = forward.0.output();
    let address = output.lines().find_map(|line| line.strip_prefix("http://")).unwrap();
    let mut browser = Browser::new(address.trim_end_matches('/'));
    let deadline = Instant::now() + Duration::from_secs(120);
    loop {
        let sentence =
            browser.log_in(CLUSTER, "ottla_console", password.trim()).and_then(|_| browser.sentence(CLUSTER));
        // The broker's volume is the disk of this machine.
        let is_well = |sentence: &String| sentence.starts_with("The cluster is healthy") || sentence.contains("% full");
        if sentence.as_ref().is_ok_and(is_well) {
            break;
        }
        assert!(Instant::now() < deadline, "{sentence:?}\n{:?}", namespace.ask(&["logs", "deployment/ottla-console"]));
        std::thread::sleep(Duration::from_secs(1));
    }
    let session = browser.call("/api/session", None).unwrap();
    assert_eq!(session["clusters"][0]["readOnly"], true, "the example has no authorization: {session}");
}

#[test]
fn names_are_resolved_inside_the_brokers_image() {
    let namespace = Namespace::new("names");
    let path = r#"--output=jsonpath={.spec.template.spec.containers[0].env[?(@.name=="OTTLA_BROKER_IMAGE")].value}"#;
    let mut kubectl = kubernetes().command("kubectl");
    kubectl.args(["--namespace", OPERATOR_NAMESPACE, "get", "deployment/ottla-cluster-operator", path]);
    let image = run(kubectl).unwrap();
    // The broker binds its listener to its own host name, which only the cluster's DNS can resolve.
    let name = format!("alone.brokers.{}.svc", namespace.name());
    let listeners = format!("listeners=PLAINTEXT://{name}:9092,CONTROLLER://127.0.0.1:9093");
    let labels = json!({"app": "alone"});
    let service = json!({
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": "brokers"},
        "spec": {"clusterIP": "None", "publishNotReadyAddresses": true, "selector": labels, "ports": [{"port": 9092}]},
    });
    let pod = json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "alone", "labels": labels},
        "spec": {
            "hostname": "alone",
            "subdomain": "brokers",
            "securityContext": {"runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}},
            "volumes": [{"name": "data", "emptyDir": {}}],
            "containers": [{
                "name": "broker",
                "image": image.trim(),
                "args": ["--dev", "--data-dir", "/data/log", "--override", listeners, "--metrics", "0.0.0.0:9404"],
                "volumeMounts": [{"name": "data", "mountPath": "/data"}],
                "readinessProbe": {"httpGet": {"path": "/readyz", "port": 9404}, "periodSeconds": 1},
                "securityContext": {
                    "allowPrivilegeEscalation": false,
                    "readOnlyRootFilesystem": true,
                    "capabilities": {"drop": ["ALL"]},
                },
            }],
        },
    });
    namespace.apply(&service.to_string()).unwrap();
    namespace.apply(&pod.to_string()).unwrap();
    namespace.wait_ready("pod/alone").unwrap();
    namespace.produce(&format!("{name}:9092"), "my-topic", &records()).unwrap();
    let log = namespace.ask(&["logs", "alone"]).unwrap();
    let address = pod_address(&namespace.get("pod/alone").unwrap(), 9092).unwrap();
    assert!(log.contains(&format!("address={address}")), "{log}");
    namespace.discard().unwrap();
}
