//! The web console with exactly the chart's objects and permissions: its watches and changes, and the whole way from the
//! operator to a visitor.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use std::path::PathBuf;
use std::process::Command;
use std::sync::{Arc, Mutex};

use ottla_console_cluster::kubernetes::{ChangeError, Platform};
use ottla_console_kubernetes::{Found, Settings, watch_with};
use ottla_harness::process::{self, Process};
use ottla_test_kubernetes::console::Browser;
use ottla_test_kubernetes::operator::{Operator, eventually, kubeconfig, service_account};
use ottla_test_kubernetes::pods::Pods;
use ottla_test_kubernetes::{api_server, checkout, documents, use_ecdsa, with_hosts};
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::shared;

/// The objects of `deploy/console.yaml` in a namespace of their own.
struct Installation {
    namespace: String,
    kubeconfig: PathBuf,
    properties: String,
}

impl Installation {
    fn new(name: &str) -> Installation {
        let (server, mut objects) = (api_server(), documents(&checkout().join("deploy/console.yaml")));
        let namespace = server.namespace(name);
        for object in &mut objects {
            object["metadata"]["namespace"] = json!(namespace);
            object.pointer_mut("/subjects/0/namespace").into_iter().for_each(|home| *home = json!(namespace));
        }
        let is_kind = |kind: &'static str| move |object: &Value| object["kind"] == kind;
        let deployment = objects.iter().position(is_kind("Deployment")).unwrap();
        // The API server judges the pod, which then runs as a process of the test.
        let arguments = ["create", "--dry-run=server", "--warnings-as-errors", "-f", "-"];
        server.try_run(&arguments, &objects.remove(deployment).to_string()).unwrap();
        server.apply_all(&objects);
        let properties = objects.iter().find_map(|object| object["data"]["console.properties"].as_str()).unwrap();
        let properties = properties.replace("namespaces=kafka", &format!("namespaces={namespace}"));
        Installation { kubeconfig: kubeconfig(server, &namespace, "ottla-console"), namespace, properties }
    }

    fn run(&self, arguments: &[&str]) -> String {
        api_server().run(&[&["--namespace", &self.namespace], arguments].concat())
    }

    fn apply(&self, manager: &str, mut document: Value) {
        document["metadata"]["namespace"] = json!(self.namespace);
        let arguments =
            ["apply", "--server-side", "--force-conflicts", "--validate=false", "--field-manager", manager, "-f", "-"];
        api_server().try_run(&arguments, &document.to_string()).unwrap();
    }

    fn get(&self, kind: &str, name: &str) -> Value {
        api_server().get(&self.namespace, kind, name)
    }

    /// Creates a Kafka and its entry without an operator, and returns the clusters that the watches find.
    fn watch(&self, runtime: &Runtime) -> Arc<Mutex<Vec<Found>>> {
        api_server().apply_cluster(&self.namespace);
        let uid = &self.get("kafka", "my-cluster")["metadata"]["uid"];
        let entry = json!({"uid": uid, "topicsNamespace": self.namespace, "nodes": {"my-cluster-a-0": 7}});
        let patch = json!({"stringData": {format!("Kafka.{}.my-cluster", self.namespace): entry.to_string()}});
        self.run(&["patch", "secret", "ottla-console", "--type=merge", "--patch", &patch.to_string()]);
        let file = kube::config::Kubeconfig::read_from(&self.kubeconfig).unwrap();
        let config = runtime.block_on(kube::Config::from_custom_kubeconfig(file, &Default::default())).unwrap();
        let (secret, namespaces) = ("ottla-console".to_owned(), Some(vec![self.namespace.clone()]));
        let (settings, found) =
            (Settings { secret, namespaces, allows_unguarded_changes: false }, Arc::<Mutex<Vec<Found>>>::default());
        let latest = Arc::clone(&found);
        runtime.spawn(Box::pin(watch_with(config, settings, move |all| *latest.lock().unwrap() = all)));
        eventually("the cluster is found", || found.lock().unwrap().len() == 1);
        found
    }
}

fn member(kind: &str, name: &str, spec: &Value) -> Value {
    let metadata = json!({"name": name, "labels": {"strimzi.io/cluster": "my-cluster"}});
    json!({"apiVersion": "kafka.strimzi.io/v1beta2", "kind": kind, "metadata": metadata, "spec": spec})
}

#[test]
fn a_topic_is_changed_in_its_resource_unless_a_tool_owns_it_or_somebody_was_faster() {
    let (_shared, console, runtime) = (shared(), Installation::new("console-topics"), Runtime::new().unwrap());
    let spec = json!({"partitions": 1, "config": {"retention.ms": 1000}});
    console.apply("kubectl", member("KafkaTopic", "free", &spec));
    console.apply("argocd-controller", member("KafkaTopic", "synced", &spec));
    let deep = (0..200).fold(json!(1), |inner, _| json!([inner]));
    console.apply("kubectl", member("KafkaTopic", "deep", &json!({"config": {"a": deep}})));
    let found = console.watch(&runtime);
    let platform: Arc<dyn Platform> = found.lock().unwrap()[0].kubernetes.clone();
    let topic = |name: &str| platform.facts().topics[name].clone();
    assert_eq!((platform.facts().topics.len(), &platform.facts().gaps), (3, &Vec::new()));

    let patch = json!({"partitions": 2, "config": {"retention.ms": null}});
    let (change, stale) = (topic("free").change_spec(patch.clone()), topic("free").delete());
    assert_eq!(runtime.block_on(platform.check(&change)), Ok(()));
    assert_eq!(console.get("kafkatopic", "free")["spec"], spec, "a check changes nothing");
    console.run(&[
        "patch",
        "kafkatopic/free",
        "--subresource=status",
        "--type=merge",
        r#"--patch={"status":{"topicId":"a"}}"#,
    ]);
    assert_eq!(runtime.block_on(platform.apply(&change)), Ok(()), "a new status is no conflict");
    assert_eq!(console.get("kafkatopic", "free")["spec"], change.manifest["spec"]);
    assert_eq!(runtime.block_on(platform.apply(&stale)), Err(ChangeError::Outdated));
    eventually("the change is seen", || topic("free").spec()["partitions"] == 2);
    let invalid = runtime.block_on(platform.apply(&topic("free").change_spec(json!({"partitions": "many"}))));
    assert!(matches!(&invalid, Err(ChangeError::Invalid(why)) if why.contains("spec.partitions")), "{invalid:?}");

    let mut owned = topic("synced").change_spec(patch);
    assert!(owned.yaml().starts_with("apiVersion: kafka.strimzi.io/v1beta2\n"), "{}", owned.yaml());
    // As if the watch had not shown the owner yet.
    assert_eq!(owned.owner.take().unwrap().to_string(), "Argo CD");
    assert!(matches!(runtime.block_on(platform.apply(&owned)), Err(ChangeError::Owned(_))));
    assert_eq!(console.get("kafkatopic", "synced")["spec"], spec);

    let create = platform.facts().create_topic("My_Orders", spec).unwrap();
    assert_eq!([(); 2].map(|()| runtime.block_on(platform.apply(&create))), [Ok(()), Err(ChangeError::Outdated)]);
    assert_eq!(runtime.block_on(platform.apply(&topic("free").delete())), Ok(()));
    eventually("both are seen", || platform.facts().topics.keys().eq(["My_Orders", "deep", "synced"]));
    console.run(&["delete", "kafka/my-cluster"]);
    eventually("the cluster is gone", || found.lock().unwrap().is_empty());
}

#[test]
fn pods_are_found_by_node_and_by_address_and_are_not_patched_by_default() {
    let (_shared, console, runtime) = (shared(), Installation::new("console-pods"), Runtime::new().unwrap());
    api_server().run(&["label", "namespace", &console.namespace, "pod-security.kubernetes.io/enforce-"]);
    let platform = console.watch(&runtime).lock().unwrap()[0].kubernetes.clone();
    let pods = [
        ("my-cluster-a-0", "Running", "10.1.0.1"),
        ("billing", "Running", "10.1.0.2"),
        ("ended", "Succeeded", "10.1.0.3"),
    ];
    for (name, phase, address) in pods {
        let labels = ottla_model::names::labels(name.trim_end_matches("-a-0"));
        let spec = json!({"serviceAccountName": "ottla-console", "containers": [{"name": "a", "image": "a"}]});
        console.apply(
            "kubectl",
            json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": labels}, "spec": spec}),
        );
        let status =
            format!("--patch={}", json!({"status": {"phase": phase, "podIP": address, "podIPs": [{"ip": address}]}}));
        console.run(&["patch", "pod", name, "--subresource=status", "--type=merge", &status]);
        let about = json!({"apiVersion": "v1", "kind": "Pod", "namespace": console.namespace, "name": name});
        let event = json!({"apiVersion": "v1", "kind": "Event", "metadata": {"name": name}, "involvedObject": about, "type": "Warning"});
        console.apply("kubectl", event);
    }
    eventually("the node's pod and event are seen", || {
        !platform.facts().pods.is_empty() && !platform.facts().events.is_empty()
    });
    let facts = platform.facts();
    assert_eq!((facts.pods.len(), facts.events.len(), &*facts.events[0].name), (1, 1, "my-cluster-a-0"));
    let addresses = || [2, 3, 4].map(|last| [10, 1, 0, last].into()).into();
    eventually("the address is found", || {
        runtime.block_on(platform.pods_at(addresses())).values().map(|pod| &pod.name).eq(["billing"])
    });

    let restart = facts.restart(NodeId(7)).unwrap();
    assert!(matches!(runtime.block_on(platform.check(&restart)), Err(ChangeError::Forbidden(_))));
    // The rule of console.allowRestarts.
    let rule = json!([{"op": "add", "path": "/rules/-", "value": {"apiGroups": [""], "resources": ["pods"], "verbs": ["get", "patch"]}}]);
    console.run(&["patch", "role/ottla-console", "--type=json", "--patch", &rule.to_string()]);
    eventually("the restart is asked for", || runtime.block_on(platform.apply(&restart)).is_ok());
    eventually("the request is seen", || platform.facts().pods[0].is_restart_requested);
}

#[test]
fn a_kafka_user_logs_in_to_a_cluster_that_the_operator_has_prepared_and_changes_a_kafka_topic() {
    let (_shared, console, server) = (shared(), Installation::new("console"), api_server());
    let (namespace, folder) = (&console.namespace, tempfile::tempdir().unwrap());
    let mut pods = Pods::new(server, namespace);
    apply_cluster_with_alice(namespace);
    let settings =
        [crate::ALONE[0], ("STRIMZI_OPERATOR_NAMESPACE", namespace), ("OTTLA_CONSOLE_SECRET", "ottla-console")];
    let _operator = Operator::start_seeing(
        &service_account(server, namespace, Some(&[namespace])),
        namespace,
        &settings,
        &pods.hosts(),
    );

    let file = folder.path().join("console.properties");
    std::fs::write(&file, console.properties.replace(":8080", ":0").replace("http://:8081", "http://127.0.0.1:0"))
        .unwrap();
    let mut command = Command::new(process::built("ottla-console").unwrap());
    command.arg("--config-file").arg(&file).env("KUBECONFIG", &console.kubeconfig);
    let process =
        Process::start("console", &mut with_hosts(&command, &pods.hosts()), &folder.path().join("log")).unwrap();
    let address = || Some(process.output().split_once("listens at http://")?.1.split_whitespace().next()?.to_owned());
    eventually("the console listens", || address().is_some());
    let mut browser = Browser::new(&address().unwrap());
    let mut until = |what: &str, step: &mut dyn FnMut() -> Result<(), String>| {
        eventually(what, || {
            pods.sync();
            step().inspect_err(|why| eprintln!("{what}: {why}\n{}", process.last_lines())).is_ok()
        });
    };
    let password = |secret| server.secret_entry(namespace, secret, "password").ok_or("no password yet");
    until("the console's own user logs in", &mut || {
        browser.log_in("my-cluster", "ottla_console", &password("my-cluster-ottla-console")?).map(drop)
    });
    until("the cluster is healthy", &mut || {
        let sentence = browser.sentence("my-cluster")?;
        // The broker's volume is the disk of this machine.
        (sentence.starts_with("The cluster is healthy") || sentence.contains("% full")).then_some(()).ok_or(sentence)
    });
    until("alice logs in", &mut || browser.log_in("my-cluster", "alice", &password("alice")?).map(drop));
    let mut change = |topic: &str| {
        let action = json!({"step": "apply", "input": {"topic": topic, "values": {"segment.ms": "1 hour"}}});
        browser.call("/api/clusters/my-cluster/topics/settings", Some(&action))
    };
    until("alice changes her topic", &mut || {
        change("orders").and_then(|done| done["done"].is_string().then_some(()).ok_or(done.to_string()))
    });
    assert!(console.get("kafkatopic", "orders")["spec"]["config"]["segment.ms"].to_string().contains("3600000"));
    let forged = change("salaries");
    assert!(console.get("kafkatopic", "salaries")["spec"]["config"].is_null(), "{forged:?}");
    check_that_a_new_rule_goes_to_the_kafka_user(&console, &mut browser);
    // The console's own user needs rights for this.
    until("the change is in the journal's topic", &mut || {
        let changes = browser.call("/api/clusters/my-cluster/changes", None)?.to_string();
        (changes.contains("alice") && !changes.contains(r#""isUnsaved":true"#)).then_some(()).ok_or(changes)
    });
    assert!(!process.output().contains("forbidden"), "{}", process.output());

    console.run(&["annotate", "kafka/my-cluster", "ottla.io/console=false"]);
    eventually("the cluster leaves the console", || {
        browser.call("/api/login", None).unwrap()["passwordClusters"] == json!([])
    });
}

/// Applies a cluster with ACLs, two topics, and a user who may change one of them.
fn apply_cluster_with_alice(namespace: &str) {
    let mut cluster = documents(&checkout().join("tests/scenarios/manifests/kafka-with-logins.yaml"));
    use_ecdsa(&mut cluster[0]);
    cluster[1]["spec"]["storage"] = json!({"type": "ephemeral"});
    let acls = json!([
        {"resource": {"type": "topic", "name": "orders"}, "operations": ["All"]},
        {"resource": {"type": "cluster"}, "operations": ["Alter"]},
    ]);
    let user = json!({"authentication": {"type": "scram-sha-512"}, "authorization": {"type": "simple", "acls": acls}});
    cluster.push(member("KafkaUser", "alice", &user));
    cluster.extend(["orders", "salaries"].map(|name| member("KafkaTopic", name, &json!({"partitions": 1}))));
    cluster.iter_mut().for_each(|document| document["metadata"]["namespace"] = json!(namespace));
    api_server().apply_all(&cluster);
}

fn check_that_a_new_rule_goes_to_the_kafka_user(console: &Installation, browser: &mut Browser) {
    let rule = json!({"principal": "alice", "isDenial": false, "operations": ["Read"], "kind": "group", "name": "a",
        "isPrefix": true, "host": ""});
    let added =
        browser.call("/api/clusters/my-cluster/access/rules", Some(&json!({"step": "apply", "input": {"add": rule}})));
    let acls = &console.get("kafkauser", "alice")["spec"]["authorization"]["acls"];
    assert_eq!(acls[2]["resource"], json!({"type": "group", "name": "a", "patternType": "prefix"}), "{added:?}");
}
