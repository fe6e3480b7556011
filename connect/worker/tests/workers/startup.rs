//! What a worker waits for when it starts, and what it refuses.

use ottla_client::group::classic::{ClassicMember, Protocol};
use ottla_client::{GroupSettings, NewTopic};
use ottla_harness::certificates::Certificates;
use ottla_harness::ports;

use crate::rig::{PATIENCE, Rig, eventually};

#[test]
fn a_worker_tells_what_it_waits_for() {
    let rig = Rig::start();
    let [closed] = ports::free().unwrap();
    for (more, text) in [
        (format!("bootstrap.servers=127.0.0.1:{closed}"), "cannot reach the brokers"),
        ("status.storage.replication.factor=3".to_owned(), "set status.storage.replication.factor to -1"),
    ] {
        let worker = rig.spawn(&more);
        worker.await_health(503, text);
        worker.stop();
    }
}

#[test]
#[ignore = "needs openssl"]
fn a_worker_logs_in_over_tls_with_secrets_from_files() {
    const MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
    let (folder, [port]) = (tempfile::tempdir().unwrap(), ports::free().unwrap());
    let certificates = Certificates::create(folder.path()).unwrap();
    let listener = format!(
        "listeners+=SECURE://127.0.0.1:{port}\nsasl.enabled.mechanisms=PLAIN\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_SSL\n\
         listener.name.secure.plain.sasl.jaas.config={MODULE} user_mirror=\"right\";"
    );
    let properties: Vec<String> = listener.lines().map(str::to_owned).chain(certificates.broker_properties()).collect();
    let mut rig = Rig::with_properties(&properties);
    std::fs::copy(&certificates.authority, rig.folder.path().join("ca")).unwrap();
    let secrets = rig.folder.path().display();
    let security = format!(
        "bootstrap.servers=127.0.0.1:{port}\nsecurity.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n\
         sasl.jaas.config={MODULE} username=\"mirror\" password=\"${{dir:{secrets}:password}}\";\n\
         ssl.truststore.type=PEM\nssl.truststore.certificates=${{dir:{secrets}:ca}}"
    );
    std::fs::write(rig.folder.path().join("password"), "wrong").unwrap();
    rig.spawn(&security).await_health(503, "cannot log in");
    std::fs::write(rig.folder.path().join("password"), "right").unwrap();
    let worker = rig.worker(&security);
    worker.expect(201, "PUT", "/config", &rig.config(1));
    rig.check_mirroring();
}

#[test]
fn a_worker_joins_only_after_apaches_workers_have_left() {
    let rig = Rig::start();
    let settings = GroupSettings { session: 5 * PATIENCE, ..GroupSettings::default() };
    let (mut java, _) =
        ClassicMember::new(&rig.bootstrap(), settings, "mirror", Protocol { kind: "connect", name: "sessioned" });
    let members = eventually(|| rig.runtime.block_on(java.join(b"")), Result::is_ok).unwrap();
    rig.runtime.block_on(java.sync(members.unwrap())).unwrap();
    let worker = rig.spawn("");
    worker.await_health(503, "cannot share a group with Apache's workers");
    rig.runtime.block_on(java.leave()).unwrap();
    worker.await_health(200, "ready");
}

#[test]
fn a_worker_refuses_what_would_lose_data_or_be_ignored() {
    let rig = Rig::start();
    rig.create_topic(&NewTopic { name: "expiring".to_owned(), partitions: Some(1), ..NewTopic::default() });
    for (more, text) in [
        ("config.storage.topic=flights", "config.storage.topic: the topic must have exactly one partition"),
        ("internal.topics.automatic.creation.enable=false", "config.storage.topic: the topic must exist"),
        ("offset.storage.topic=expiring", "offset.storage.topic: the topic must have cleanup.policy=compact"),
        ("exactly.once.source.support=enabled", "exactly.once.source.support: "),
    ] {
        let mut worker = rig.spawn(more);
        assert!(!eventually(|| worker.process.ended().unwrap(), Option::is_some).unwrap().success());
        assert!(worker.process.output().contains(text), "{more}");
    }
}

#[test]
fn no_error_quotes_the_value_of_a_placeholder() {
    let rig = Rig::start();
    std::fs::write(rig.folder.path().join("password"), "(hunter2\n").unwrap();
    let placeholder = format!("${{dir:{}:password}}", rig.folder.path().display());
    let assert_concealed = |text: &str| {
        assert!(text.contains(&placeholder) && !text.to_lowercase().contains("hunter2"), "{text}");
    };
    let worker = rig.worker("");
    for key in ["tasks.max", "enabled", "topics"] {
        let mut config = rig.config(1);
        config[key] = placeholder.as_str().into();
        assert_concealed(&worker.expect(400, "PUT", "/config", &config).to_string());
    }
    // Only the running connector reads this setting.
    let mut config = rig.config(1);
    config["source.cluster.security.protocol"] = placeholder.as_str().into();
    worker.expect(201, "PUT", "/config", &config);
    assert_concealed(&worker.await_states(&["FAILED"]).to_string());

    let refused = rig.spawn(&format!("session.timeout.ms={placeholder}"));
    let log = rig.folder.path().join(format!("{}.log", refused.address.rsplit(':').next().unwrap()));
    assert_concealed(&eventually(|| std::fs::read_to_string(&log).unwrap(), |log| log.contains("(got ")));
}

#[test]
fn a_connector_that_the_start_list_omits_is_paused_before_it_runs() {
    let mut rig = Rig::start();
    let list = rig.folder.path().join("start-list.json");
    std::fs::write(&list, r#"["a->b"]"#).unwrap();
    let worker = rig.worker("");
    worker.expect(201, "PUT", "/config", &rig.config(1));
    worker.stop();
    let worker = rig.worker("");
    rig.check_mirroring();
    worker.stop();

    let copied = rig.values("a.flights").len();
    let pauses = |rig: &Rig| rig.values("mirror-config").iter().filter(|value| value.contains("PAUSED")).count();
    rig.produce();
    std::fs::write(&list, "[]").unwrap();
    let worker = rig.worker("");
    assert_eq!(pauses(&rig), 1);
    worker.await_states(&["PAUSED", "PAUSED"]);
    assert_eq!(rig.values("a.flights").len(), copied);
    worker.expect(202, "PUT", "/resume", &serde_json::Value::Null);
    rig.check_mirroring();
    worker.stop();

    // The launcher of Apache's worker does the same, despite settings that need Java.
    let file = list.with_file_name("java.properties");
    let java = "config.providers=vault\nconfig.providers.vault.class=example.Vault\nproducer.client.id=${vault:id}";
    let text = format!("bootstrap.servers={}\nconfig.storage.topic=mirror-config\n{java}", rig.broker.bootstrap);
    std::fs::write(&file, text).unwrap();
    ottla_worker::apply_start_list(&file).unwrap();
    assert_eq!(pauses(&rig), 2);
}
