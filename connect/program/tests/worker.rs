//! The launcher with Apache's worker, started as a pod starts it.
#![allow(clippy::unwrap_used, reason = "a panic fails the test")]

use std::fs;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use ottla_administration::connectors::{Call, RestApi};
use ottla_connect::distribution;
use ottla_connect_plan::{configuration, rest_tls};
use ottla_harness::certificates::Certificates;
use ottla_harness::ottla_broker::OttlaBroker;
use ottla_harness::process::Process;
use ottla_harness::{http, ports};

const PATIENCE: Duration = Duration::from_secs(300);

/// Returns the launcher under its name in pods, for the properties in `folder`.
fn launcher(folder: &Path, properties: &str) -> Command {
    let home = distribution::default_directory().unwrap();
    distribution::install(&home).unwrap();
    fs::write(folder.join("worker.properties"), properties).unwrap();
    let mut command = Command::new(ottla_harness::process::built("ottla-connect").unwrap());
    command.arg0("/opt/kafka/kafka_connect_run.sh").arg(folder.join("worker.properties")).arg("--scratch").arg(folder);
    command.env("KAFKA_HOME", home).env("OTTLA_JAVA_PROFILE", "short").env("OTTLA_TERMINATION_LOG", folder.join("why"));
    command
}

fn group_properties(broker: &OttlaBroker) -> String {
    let topic = |kind| format!("{kind}.storage.topic={kind}\n{kind}.storage.replication.factor=-1\n");
    format!(
        "bootstrap.servers={}\ngroup.id=g\n{}\
         key.converter=org.apache.kafka.connect.storage.StringConverter\n\
         value.converter=org.apache.kafka.connect.storage.StringConverter\n",
        broker.bootstrap,
        ["config", "offset", "status"].map(topic).concat()
    )
}

fn eventually(what: &str, log: &Path, mut condition: impl FnMut() -> bool) {
    let began = Instant::now();
    while !condition() {
        assert!(began.elapsed() < PATIENCE, "waited for {what}:\n{}", fs::read_to_string(log).unwrap());
        std::thread::sleep(Duration::from_millis(200));
    }
}

#[test]
#[ignore = "needs java"]
fn a_worker_runs_a_connector_serves_metrics_and_stops_with_its_supervisor() {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name);
    let broker = OttlaBroker::start(&file("broker"), &[]).unwrap();
    let [rest, metrics] = ports::free().unwrap().map(|port| format!("127.0.0.1:{port}"));
    let properties = format!(
        "{}listeners=http://{rest}\n\
         config.providers=secrets\nconfig.providers.secrets.class=io.strimzi.kafka.KubernetesSecretConfigProvider",
        group_properties(&broker)
    );
    let mut command = launcher(folder.path(), &properties);
    distribution::archive_classes(&distribution::default_directory().unwrap(), &broker.bootstrap).unwrap();
    let rule =
        r#"{"pattern": "kafka.connect<type=source-task-metrics.*><>source-record-write-total", "name": "written"}"#;
    fs::write(file("metrics-config.json"), format!(r#"{{"rules": [{rule}]}}"#)).unwrap();
    command.args(["--stop-with-stdin", "--metrics", &metrics]).env("KAFKA_CONNECT_JMX_EXPORTER_ENABLED", "true");
    // With this option, the JVM fails unless it can use the class archive.
    command.env("KAFKA_OPTS", "-Xshare:on");
    let log = fs::File::create(file("log")).unwrap();
    let mut worker = command.stdin(Stdio::piped()).stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap();

    let call =
        |address, method, path, body: &str| http::call(address, method, path, body, PATIENCE).unwrap_or_default();
    eventually("health", &file("log"), || call(&rest, "GET", "/health", "").0 == 200);
    assert!(fs::read_to_string(file("log")).unwrap().contains("plugin.discovery = service_load"));
    let (_, plugins) = call(&rest, "GET", "/connector-plugins", "");
    let mirror = format!(r#"MirrorSourceConnector","type":"source","version":"{}""#, distribution::KAFKA_VERSION);
    assert!(plugins.contains(&mirror), "{plugins}");
    fs::write(file("lines"), "a\nb\nc\n").unwrap();
    let config = serde_json::json!({"connector.class": "FileStreamSource", "file": file("lines"), "topic": "lines"});
    assert_eq!(call(&rest, "PUT", "/connectors/lines/config", &config.to_string()).0, 201);
    eventually("metrics", &file("log"), || call(&metrics, "GET", "/metrics", "").1.contains("\nwritten 3.0"));

    drop(worker.stdin.take());
    eventually("the end", &file("log"), || worker.try_wait().unwrap().is_some());
    assert_eq!(worker.wait().unwrap().code(), Some(143));
}

#[tokio::test]
#[ignore = "needs java, openssl"]
async fn workers_with_different_certificates_of_one_ca_serve_the_operator_and_each_other() {
    let root = tempfile::tempdir().unwrap();
    let broker = OttlaBroker::start(&root.path().join("broker"), &[]).unwrap();
    let certificates = Certificates::create(root.path()).unwrap();
    let mut workers = [&certificates.broker, &certificates.client].map(|identity| {
        let [port] = ports::free().unwrap();
        let folder = root.path().join(port.to_string());
        fs::create_dir(&folder).unwrap();
        let mut secret = ottla_pki::Secret::named("rest");
        for (key, file) in [("tls.crt", identity), ("tls.key", identity), ("ca.crt", &certificates.authority)] {
            secret.data.insert(key.to_owned(), fs::read(file).unwrap());
        }
        for (name, content) in rest_tls::files(&secret, &["localhost"]).unwrap() {
            fs::write(folder.join(name), content).unwrap();
        }
        let url = format!("https://localhost:{port}");
        let mut properties = rest_tls::properties(folder.to_str().unwrap());
        properties.insert("listeners".to_owned(), url.clone());
        configuration::add_providers(&mut properties);
        let logging = configuration::logging::without_settings(include_str!("../java/log4j2.properties"));
        fs::write(folder.join("log4j2.properties"), logging).unwrap();
        let mut command = launcher(&folder, &(group_properties(&broker) + &configuration::text(&properties)));
        (url, Process::start("worker", &mut command, &folder.join("log")).unwrap())
    });
    for (_, worker) in &mut workers {
        worker.wait_for_output("Kafka Connect started", PATIENCE).unwrap();
        worker.wait_for_output("Finished starting connectors and tasks", PATIENCE).unwrap();
    }
    let authorities = fs::read_to_string(&certificates.authority).unwrap();
    let foreign = fs::read_to_string(Certificates::create(root.path()).unwrap().authority).unwrap();
    // One of the two forwards its request to the other, which leads.
    for (number, (url, worker)) in workers.iter().enumerate() {
        let config =
            serde_json::json!({"connector.class": "FileStreamSource", "file": root.path().join("in"), "topic": "t"});
        let api = RestApi::trusting(url, Some(&authorities));
        let update = Call::Update(config);
        let began = Instant::now();
        // The rebalance after a join or a new connector can outlast the retries of one call.
        let created = loop {
            match api.call(&number.to_string(), &update).await {
                Err(error) if error.is_transient() && began.elapsed() < PATIENCE => {}
                settled => break settled,
            }
        };
        assert!(created.is_ok(), "{created:?}\n{}", worker.last_lines());
        assert!(RestApi::trusting(url, Some(&foreign)).names().await.is_err());
        assert!(RestApi::new(&url.replace("https", "http")).names().await.is_err());
        let port = url.rsplit(':').next().unwrap();
        let log = fs::read_to_string(root.path().join(port).join("log")).unwrap();
        assert!(!log.contains("Config values:"), "the log lists settings, which may come from Secrets");
    }
}

#[test]
fn a_pod_whose_rack_never_arrives_starts_without_one() {
    let empty = tempfile::NamedTempFile::new().unwrap();
    let mut command = Command::new(ottla_harness::process::built("ottla-connect").unwrap());
    assert!(command.args(["await-rack", "--seconds=1"]).arg(empty.path()).status().unwrap().success());
}

#[test]
#[ignore = "needs java"]
fn a_worker_out_of_memory_exits_and_says_why() {
    let folder = tempfile::tempdir().unwrap();
    // Scanning the class path needs far more than this heap.
    let mut command = launcher(folder.path(), "plugin.discovery=only_scan");
    let output = command.env("KAFKA_HEAP_OPTS", "-Xmx6m").output().unwrap();
    assert_eq!(output.status.code(), Some(3), "{output:?}");
    let why = fs::read_to_string(folder.path().join("why")).unwrap();
    assert!(why.starts_with("The worker ran out of memory (java.lang.OutOfMemoryError) with a heap of 6 MiB. Raise"));
}

#[test]
#[ignore = "needs java"]
fn the_launchers_own_errors_become_the_termination_message() {
    for (name, value, expected) in [
        ("JAVA_HOME", "/nowhere", "cannot run java. Install Java 17 or later"),
        ("KAFKA_HOME", "/nowhere", "--home: /nowhere is not a Kafka Connect distribution"),
        ("KAFKA_CONNECT_METRICS_ENABLED", "true", "metrics are enabled, but"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(launcher(folder.path(), "").env(name, value).output().unwrap().status.code(), Some(1));
        let why = fs::read_to_string(folder.path().join("why")).unwrap();
        assert!(why.starts_with(expected), "{why}");
    }
}
