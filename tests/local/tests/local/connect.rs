//! Runs Connect workers, connectors and mirrors with `ottla up`. The Java workers need Java and Maven.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::Path;
use std::process::Stdio;

use ottla_test_local::Local;
use ottla_test_local::local::{signal, wait};
use ottla_test_scenarios::Driver;
use ottla_test_scenarios::play::name_of;
use serde_json::{Value, json};

/// The manifests of a test, in one file, so that several changes appear at once.
struct Files {
    local: Local,
    documents: BTreeMap<String, Value>,
}

impl Files {
    fn up(documents: Vec<Value>) -> Files {
        let documents = documents.into_iter().map(|document| (name_of(&document), document)).collect();
        let files = Files { local: Local::new(), documents };
        files.save();
        files.local.up().unwrap();
        files
    }

    fn save(&self) {
        let texts: Vec<String> = self.documents.values().map(|one| serde_yaml::to_string(one).unwrap()).collect();
        self.local.write("all.yaml", &texts.join("---\n")).unwrap();
    }

    fn edit(&mut self, resource: &str, change: impl FnOnce(&mut Value)) {
        change(self.documents.entry(resource.to_owned()).or_default());
        self.save();
    }

    fn until(&self, what: &str, mut holds: impl FnMut() -> bool) {
        let waited = wait(what, || Ok(holds().then_some(())));
        waited.unwrap_or_else(|error| panic!("{error:#}\n{}", self.local.diagnosis()));
    }

    fn get(&self, resource: &str) -> Value {
        self.local.get(resource).unwrap()
    }

    fn await_condition(&self, resource: &str, condition: &str, words: &str) -> Value {
        self.local.await_condition(resource, condition, words).unwrap_or_else(|error| panic!("{error:#}"))
    }

    fn await_file(&self, file: &Path, text: &str) {
        self.until(&format!("{} is {text:?}", file.display()), || {
            std::fs::read_to_string(file).is_ok_and(|has| has == text)
        });
    }

    fn produce(&self, cluster: &str, topic: &str, text: &str) {
        let mut command = self.local.command(&["produce", topic, "--cluster", cluster]).unwrap();
        let mut child = command.stdin(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(text.as_bytes()).unwrap();
        assert!(child.wait().unwrap().success());
    }

    fn await_records(&self, cluster: &str, topic: &str, text: &str) {
        let records = || self.local.said(&["consume", topic, "--end", "--cluster", cluster]).unwrap_or_default();
        self.until(&format!("{topic} has {text:?}"), || text.len() <= records().len());
        assert_eq!(records(), text);
    }

    /// Returns the id and the command line of a worker's process.
    fn worker(&self, pod: &str) -> Option<(u32, Vec<String>)> {
        let is_of_worker = |word: &String| word.contains(&format!("/workers/{pod}/"));
        self.local.processes().unwrap().into_iter().find(|(_, command)| command.iter().any(is_of_worker))
    }
}

fn resource(kind: &str, name: &str, cluster: &str, spec: Value) -> Value {
    let version = if kind == "KafkaMirrorMaker" { "v1beta2" } else { "v1" };
    let mut resource =
        json!({"apiVersion": format!("kafka.strimzi.io/{version}"), "kind": kind, "metadata": {"name": name}});
    resource["spec"] = spec;
    if !cluster.is_empty() {
        resource["metadata"]["labels"] = json!({"strimzi.io/cluster": cluster});
    }
    resource
}

fn kafka(name: &str) -> Value {
    let listeners = json!([
        {"name": "plain", "port": 9092, "type": "internal", "tls": false},
        {"name": "tls", "port": 9093, "type": "internal", "tls": true, "authentication": {"type": "tls"}},
    ]);
    let config = json!({"group.initial.rebalance.delay.ms": 0, "group.min.session.timeout.ms": 1000});
    let kafka = json!({"replicas": 1, "listeners": listeners, "config": config, "storage": {"type": "ephemeral"}});
    resource("Kafka", name, "", json!({"kafka": kafka, "entityOperator": {"topicOperator": {}, "userOperator": {}}}))
}

/// Returns the settings of a group of workers, which KafkaConnect and KafkaMirrorMaker2 share.
fn group(bootstrap: &str) -> Value {
    json!({
        "bootstrapServers": bootstrap, "groupId": "workers",
        "configStorageTopic": "configs", "offsetStorageTopic": "offsets", "statusStorageTopic": "statuses",
        "config": {"offset.storage.partitions": 1, "status.storage.partitions": 1},
    })
}

fn connect(bootstrap: &str) -> Value {
    let mut connect = resource("KafkaConnect", "my", "", group(bootstrap));
    connect["metadata"]["annotations"] = json!({"strimzi.io/use-connector-resources": "true"});
    connect["spec"]["replicas"] = json!(1);
    connect
}

fn connector(name: &str, class: &str, mut config: Value) -> Value {
    config["value.converter"] = json!("org.apache.kafka.connect.storage.StringConverter");
    resource(
        "KafkaConnector",
        name,
        "my",
        json!({"class": format!("org.apache.kafka.connect.file.{class}"), "config": config}),
    )
}

#[test]
fn connectors_follow_their_resources() {
    let data = tempfile::tempdir().unwrap();
    let [input, first, second] = ["input", "missing/first", "second"].map(|name| data.path().join(name));
    std::fs::write(&input, "one\ntwo\n").unwrap();
    let mut workers = connect("a-kafka-bootstrap:9092");
    workers["spec"]["config"]["config.providers"] = json!("secrets");
    workers["spec"]["config"]["config.providers.secrets.class"] =
        json!("io.strimzi.kafka.KubernetesSecretConfigProvider");
    let mut files = Files::up(vec![
        kafka("a"),
        workers,
        resource("KafkaTopic", "lines", "a", json!({"partitions": 1})),
        json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "paths"}, "stringData": {"output": first, "input": input}}),
        connector(
            "source",
            "FileStreamSourceConnector",
            json!({"file": "${strimzisecrets:paths:input}", "topic": "lines"}),
        ),
        connector(
            "sink",
            "FileStreamSinkConnector",
            json!({"file": "${secrets:default/paths:output}", "topics": "lines"}),
        ),
        connector("typo", "FileSteamSinkConnector", json!({})),
    ]);
    let (source, sink) = ("kafkaconnector/source", "kafkaconnector/sink");
    files.await_condition(
        "kafkaconnector/typo",
        "NotReady",
        "(org.apache.kafka.connect.file.FileStreamSinkConnector, ",
    );
    files.await_records("a", "lines", "one\ntwo\n");

    // A failed task stays failed until its restart is requested.
    files.await_condition(sink, "NotReady", "task 0 has failed: org.apache.kafka.connect.errors.ConnectException");
    std::fs::create_dir(first.parent().unwrap()).unwrap();
    files.edit(sink, |sink| sink["metadata"]["annotations"] = json!({"strimzi.io/restart": "includeTasks,onlyFailed"}));
    files.await_file(&first, "one\ntwo\n");
    assert_eq!(files.await_condition(sink, "Ready", "")["metadata"]["annotations"], json!({}));

    rewind_one_line(&mut files, source);
    files.await_file(&first, "one\ntwo\ntwo\n");

    // Only a restart of the task makes the sink open another file.
    files.edit("secret/paths", |secret| secret["stringData"]["output"] = json!(second));
    files.await_file(&second, "");
    files.produce("a", "lines", "three\n");
    files.await_file(&second, "three\n");

    let url = files.await_condition("kafkaconnect/my", "Ready", "")["status"]["url"].as_str().unwrap().to_owned();
    files.documents.remove(sink);
    files.save();
    let names = || ottla_harness::http::get(url.trim_start_matches("http://"), "/connectors").unwrap();
    files.until("the sink is deleted", || names().contains(r#"["source"]"#));
    files.until("the status shows the resumed task", || {
        let status = files.local.said(&["status"]).unwrap();
        status.contains("source     RUNNING  1/1") && status.contains("my-connect-0")
    });
    files.local.down(&["--delete"]).unwrap();
    assert!(!files.local.state().exists());
}

/// Stops a file source, lists its offsets, moves them back by one line, and resumes it.
fn rewind_one_line(files: &mut Files, source: &str) {
    files.edit(source, |source| source["spec"]["state"] = json!("stopped"));
    files.until("the source stops", || files.get(source)["status"]["connectorStatus"]["tasks"] == json!([]));
    files.edit(source, |source| {
        source["spec"]["listOffsets"] = json!({"toConfigMap": {"name": "listed"}});
        source["spec"]["alterOffsets"] = json!({"fromConfigMap": {"name": "altered"}});
        source["metadata"]["annotations"] = json!({"strimzi.io/connector-offsets": "list"});
    });
    files.until("the offsets are listed", || !files.get("configmap/listed").is_null());
    let listed = files.get("configmap/listed")["data"]["offsets.json"].as_str().unwrap().to_owned();
    assert!(listed.contains("\"position\": 8"), "{listed}");
    let altered = json!({"offsets.json": listed.replace("\"position\": 8", "\"position\": 4")});
    files.edit("configmap/altered", |map| {
        *map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "altered"}, "data": altered});
    });
    files.edit(source, |source| {
        source["metadata"]["annotations"] = json!({"strimzi.io/connector-offsets": "alter", "step": "alter"});
    });
    files.until("the offsets are altered", || files.get(source)["metadata"]["annotations"] == json!({"step": "alter"}));
    files.edit(source, |source| source["spec"]["state"] = json!("running"));
}

#[test]
fn a_plugin_is_downloaded_only_if_its_checksum_matches() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/driver", server.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut stream in server.incoming().flatten() {
            BufReader::new(&stream).lines().map_while(Result::ok).find(String::is_empty);
            let _ = stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 6\r\nConnection: close\r\n\r\ndriver");
        }
    });
    let mut workers = connect("127.0.0.1:1");
    let artifact = json!({"type": "other", "url": url, "fileName": "driver.txt", "sha512sum": "0".repeat(128)});
    workers["spec"]["build"] = json!({"plugins": [{"name": "db", "artifacts": [artifact]}]});
    let mut files = Files::up(vec![workers]);
    files.await_condition("kafkaconnect/my", "NotReady", "sha512sum");
    files.edit("kafkaconnect/my", |workers| {
        workers["spec"]["build"]["plugins"][0]["artifacts"][0].as_object_mut().unwrap().remove("sha512sum");
    });
    let plugin = files.local.state().join("default/workers/my-connect-0/plugins/db");
    let mut has_file =
        || plugin.read_dir().into_iter().flatten().flatten().any(|one| one.path().join("driver.txt").exists());
    files.until("the plugin is downloaded", &mut has_file);

    files.until("Java runs", || files.worker("my-connect-0").is_some_and(|(_, command)| command[0].ends_with("java")));
    files.local.kill_up().unwrap();
    files.until("the worker ends with `ottla up`", || files.local.processes().unwrap().is_empty());
}

#[test]
fn a_mirror_continues_after_a_kill_and_after_each_change_of_its_runtime() {
    let mut target = group("b-kafka-bootstrap:9092");
    target["alias"] = json!("b");
    target["config"]["session.timeout.ms"] = json!(3000);
    target["config"]["heartbeat.interval.ms"] = json!(500);
    let identity = json!({"secretName": "reader", "certificate": "user.crt", "key": "user.key"});
    let source = json!({
        "alias": "a", "bootstrapServers": "a-kafka-bootstrap:9093",
        "tls": {"trustedCertificates": [{"secretName": "a-cluster-ca-cert", "pattern": "*.crt"}]},
        "authentication": {"type": "tls", "certificateAndKey": identity},
    });
    let mirrors = json!([{"source": source, "sourceConnector": {}, "topicsPattern": "orders"}]);
    let mut files = Files::up(vec![
        kafka("a"),
        kafka("b"),
        resource("KafkaTopic", "orders", "a", json!({"partitions": 1})),
        resource("KafkaUser", "reader", "a", json!({"authentication": {"type": "tls"}})),
        resource("KafkaMirrorMaker2", "my", "", json!({"replicas": 1, "target": target, "mirrors": mirrors})),
    ]);
    let (mirror, pod, mut sent) = ("kafkamirrormaker2/my", "my-mirrormaker2-0", String::new());
    assert_eq!(files.await_condition(mirror, "Ready", "")["status"]["runtime"], "native");
    let mut check = |files: &Files, line: &str| {
        files.produce("a", "orders", line);
        sent += line;
        files.await_records("b", "a.orders", &sent);
    };
    check(&files, "native\n");
    for (runtime, is_java) in [("java", true), ("native", false)] {
        files.edit(mirror, |mirror| mirror["metadata"]["annotations"] = json!({"ottla.io/runtime": runtime}));
        files.until(runtime, || {
            files.worker(pod).is_some_and(|(_, command)| command.contains(&"-cp".to_owned()) == is_java)
        });
        check(&files, &format!("{runtime} after a change\n"));
    }
    signal("KILL", files.worker(pod).unwrap().0).unwrap();
    check(&files, "after a kill\n");
    files.await_condition(mirror, "Ready", "");

    files.documents.remove(mirror);
    files.save();
    files.until("the worker stops", || {
        files.worker(pod).is_none() && files.get("statefulset/my-mirrormaker2").is_null()
    });
    files.local.end().unwrap();
}

#[test]
fn a_mirror_maker_of_old_runs_without_a_kafka_resource_and_keeps_topic_names() {
    let topic = resource("KafkaTopic", "orders", "a", json!({"partitions": 1}));
    let brokers = Files::up(vec![kafka("a"), kafka("b"), topic]);
    let address =
        |name| brokers.await_condition(name, "Ready", "")["status"]["listeners"][0]["bootstrapServers"].clone();
    let config = json!({"auto.offset.reset": "earliest"});
    let consumer = json!({"bootstrapServers": address("kafka/a"), "groupId": "old", "config": config});
    let spec = json!({"replicas": 1, "include": "orders", "consumer": consumer, "producer": {"bootstrapServers": address("kafka/b")}});
    brokers.await_condition("kafkatopic/orders", "Ready", "");
    brokers.produce("a", "orders", "one\n");

    let mirror = Local::new();
    mirror.write("old.yaml", &serde_yaml::to_string(&resource("KafkaMirrorMaker", "old", "", spec)).unwrap()).unwrap();
    let said =
        mirror.said(&["up", "--detach", "--host", mirror.host(), "-f", mirror.manifests().to_str().unwrap()]).unwrap();
    assert!(said.contains("old is ready after"), "{said}");
    brokers.await_records("b", "orders", "one\n");
    mirror.await_condition("kafkamirrormaker/old", "Warning", "KafkaMirrorMaker2").unwrap();
    mirror.end().unwrap();
    brokers.local.end().unwrap();
}
