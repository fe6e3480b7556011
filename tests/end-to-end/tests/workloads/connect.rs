//! Java workers in pods: the two ways to get plugins without a registry, racks, metrics, and the conditions that only a
//! kubelet can cause. `cargo xtask demo connect` runs the database example.

use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;

use ottla_harness::java::Jars;
use ottla_harness::ports;
use ottla_harness::process::Process;
use ottla_test_clients::Record;
use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::kubernetes::{kubernetes, run};
use ottla_test_end_to_end::namespace::condition;
use serde_json::{Value, json};
use tempfile::TempDir;

const CONNECT: &str = "kafkaconnect/my-cluster";
const WORKER: &str = "my-cluster-connect-0";
const IMAGE: &str = "localhost/ottla/test-plugin:1";

/// A web server that pods can reach, with the archive of one of Debezium's connectors.
struct Download {
    url: String,
    checksum: String,
    _server: (Process, TempDir),
}

impl Download {
    fn serve(namespace: &Namespace, connector: &str) -> Download {
        let node = namespace.get("node/node1").unwrap();
        let host = node["status"]["addresses"][0]["address"].as_str().unwrap();
        let ([port], folder, file) = (ports::free_on(host).unwrap(), tempfile::tempdir().unwrap(), archive(connector));
        std::os::unix::fs::symlink(&file, folder.path().join("plugin.tgz")).unwrap();
        let address = SocketAddr::new(host.parse().unwrap(), port);
        let mut httpd = Command::new("busybox");
        httpd.args(["httpd", "-f", "-p", &address.to_string()]).current_dir(&folder);
        let server = Process::start("httpd", &mut httpd, &folder.path().join("log")).unwrap();
        let checksum = run(Command::new("sha512sum").arg(file)).unwrap()[..128].to_owned();
        Download { url: format!("http://{address}/plugin.tgz"), checksum, _server: (server, folder) }
    }
}

fn archive(connector: &str) -> PathBuf {
    let mut files = fs::read_dir(Jars::Debezium.folder().unwrap()).unwrap().map(|entry| entry.unwrap().path());
    files.find(|file| file.to_string_lossy().contains(&format!("debezium-connector-{connector}-"))).unwrap()
}

/// Loads an image that holds nothing but Debezium's PostgreSQL connector.
fn load_plugin_image() {
    let context = tempfile::tempdir().unwrap();
    fs::copy(archive("postgres"), context.path().join("plugin.tar.gz")).unwrap();
    fs::write(context.path().join("Dockerfile"), "FROM scratch\nADD plugin.tar.gz /\n").unwrap();
    kubernetes().build_image(context.path(), IMAGE).unwrap();
}

#[test]
fn a_worker_runs_a_connector_with_plugins_from_an_image_and_a_download() {
    let namespace = Namespace::new("connect");
    let download = Download::serve(&namespace, "jdbc");
    load_plugin_image();
    let bootstrap = namespace.cluster("kafka-ephemeral.yaml").unwrap();
    let manifest = include_str!("connect.yaml").replace("IMAGE", IMAGE).replace("URL", &download.url);
    namespace.apply(&manifest.replace("CHECKSUM", &download.checksum)).unwrap();
    let record = Record { value: Some("through the worker".to_owned()), ..Record::default() };
    namespace.produce(&bootstrap, "my-topic", &[record]).unwrap();

    namespace.wait_ready(CONNECT).unwrap();
    let has_plugins = |found: &Value| {
        let plugins = found["status"]["connectorPlugins"].to_string();
        plugins.contains("PostgresConnector") && plugins.contains("JdbcSinkConnector")
    };
    namespace.wait(CONNECT, "listing both plugins", has_plugins).unwrap();
    namespace.wait_ready("kafkaconnector/to-file").unwrap();
    // A connector is ready before the worker lists its tasks.
    let has_task = |found: &Value| found["status"]["connectorStatus"]["tasks"][0]["state"] == "RUNNING";
    namespace.wait("kafkaconnector/to-file", "running a task", has_task).unwrap();
    let written = || namespace.ask(&["exec", WORKER, "--", "cat", "/tmp/records.txt"]).unwrap_or_default();
    let pod = namespace.wait(&format!("pod/{WORKER}"), "writing", |_| written() == "through the worker\n").unwrap();
    assert_eq!(pod["status"]["containerStatuses"][0]["restartCount"], 0);

    let zone = pod["spec"]["nodeName"].as_str().unwrap().replace("node", "zone-");
    let log = namespace.ask(&["logs", WORKER]).unwrap();
    assert!(log.contains(&format!("client.rack = {zone}")), "no consumer is in {zone}");
    let metrics = namespace.metrics(WORKER).unwrap();
    assert!(metrics.contains("kafka_connect_worker_task_count 1.0"), "{metrics}");
    namespace.discard().unwrap();
}

/// Creates the Secret `rest`, with a certificate that is its own CA.
fn create_rest_certificate(namespace: &Namespace) {
    let kafka = namespace.get("kafka/my-cluster").unwrap();
    let home = kafka["metadata"]["namespace"].as_str().unwrap();
    let folder = tempfile::tempdir().unwrap();
    let arguments = format!(
        "req -x509 -newkey rsa:2048 -nodes -subj /CN=rest -keyout key -out crt -addext basicConstraints=critical,CA:FALSE \
         -addext subjectAltName=DNS:my-cluster-connect-api.{home}.svc,DNS:*.my-cluster-connect.{home}.svc"
    );
    run(Command::new("openssl").args(arguments.split_whitespace()).current_dir(&folder)).unwrap();
    let read = |name: &str| fs::read_to_string(folder.path().join(name)).unwrap();
    let entries = json!({"tls.crt": read("crt"), "tls.key": read("key"), "ca.crt": read("crt")});
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "rest"}, "stringData": entries});
    namespace.apply(&secret.to_string()).unwrap();
}

#[test]
fn connectors_are_managed_over_tls_and_resolve_only_the_secrets_that_the_workers_may_read() {
    let namespace = Namespace::new("connect-secrets");
    namespace.cluster("kafka-ephemeral.yaml").unwrap();
    create_rest_certificate(&namespace);
    namespace.apply(include_str!("connect-secrets.yaml")).unwrap();
    namespace.wait_ready(CONNECT).unwrap();
    assert!(namespace.get(CONNECT).unwrap()["status"]["url"].as_str().unwrap().starts_with("https://"));
    for name in ["granted", "withheld"] {
        let config = json!({"topics": "my-topic", "file": format!("${{strimzisecrets:{name}:file}}")});
        let connector = json!({
            "apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaConnector",
            "metadata": {"name": name, "labels": {"strimzi.io/cluster": "my-cluster"}},
            "spec": {"class": "org.apache.kafka.connect.file.FileStreamSinkConnector", "config": config},
        });
        namespace.apply(&connector.to_string()).unwrap();
    }
    let files = || namespace.ask(&["exec", WORKER, "--", "ls", "/tmp"]).unwrap_or_default();
    namespace.wait(&format!("pod/{WORKER}"), "opening the file", |_| files().contains("granted.txt")).unwrap();
    let is_denied = |found: &Value| found["status"].to_string().contains("Failed to retrieve");
    let denied = namespace.wait("kafkaconnector/withheld", "denied its Secret", is_denied).unwrap();
    assert!(!format!("{denied} {}", files()).contains("withheld.txt"));
    namespace.discard().unwrap();
}

#[test]
fn a_wrong_checksum_and_a_worker_out_of_memory_are_named_with_their_remedies() {
    let namespace = Namespace::new("connect-bad-input");
    let download = Download::serve(&namespace, "postgres");
    let wrong = "0".repeat(128);
    let artifact = json!({"type": "tgz", "url": download.url, "sha512sum": wrong});
    let build = json!({"plugins": [{"name": "tampered", "artifacts": [artifact]}]});
    // Both fail before they need a broker. Under a small memory limit, the JVM would thrash for minutes before it is killed.
    let cases = [
        ("checksum", ("build", build), "PluginsNotInstalled", ["plugin tampered", &download.checksum]),
        (
            "memory",
            ("jvmOptions", json!({"-Xmx": "4m"})),
            "OutOfMemory",
            ["pod memory-connect-0", "raise spec.jvmOptions.-Xmx"],
        ),
    ];
    for (name, (field, value), ..) in &cases {
        let spec = json!({
            "replicas": 1, "bootstrapServers": "127.0.0.1:9092", "groupId": name, "configStorageTopic": format!("{name}-c"),
            "offsetStorageTopic": format!("{name}-o"), "statusStorageTopic": format!("{name}-s"), *field: value,
        });
        let resource = json!({"apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaConnect", "metadata": {"name": name}, "spec": spec});
        namespace.apply(&resource.to_string()).unwrap();
    }
    for (name, _, reason, parts) in cases {
        let has_reason = |found: &Value| condition(found, "NotReady").is_some_and(|it| it["reason"] == reason);
        let found = namespace.wait(&format!("kafkaconnect/{name}"), reason, has_reason).unwrap();
        let message = condition(&found, "NotReady").unwrap()["message"].as_str().unwrap();
        assert!(parts.iter().all(|part| message.contains(part)), "{message}");
    }
    namespace.discard().unwrap();
}
