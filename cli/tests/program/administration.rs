//! Topics, configurations, quotas, features and the quorum.

use crate::shell::Shell;

#[test]
fn a_topic_is_created_grown_trimmed_and_deleted() {
    let (shell, _broker) = Shell::with_broker(&[]);
    assert_eq!(shell.run("ottla topics -o json"), "[]\n");
    shell.run("ottla topics --topic a --create --partitions 2 --config retention.ms=5000000");
    shell.fails("ottla topics create a", "hint: --if-not-exists");
    assert_eq!(shell.run("ottla topics create a --if-not-exists"), "topic a exists already\n");
    shell.run("ottla topics alter a --partitions 3");
    assert_eq!(
        shell.run("ottla topics"),
        "TOPIC  PARTITIONS  REPLICATION-FACTOR  UNDER-REPLICATED\na      3           1                   0\n"
    );
    assert_eq!(shell.cells("ottla topics --describe --topic a", "partition leader isr"), "0 1 [1]; 1 1 [1]; 2 1 [1]");
    assert_eq!(shell.cells("ottla topics describe --unavailable-partitions", "topic"), "");

    shell.run("seq 5 | ottla produce a --partition 1");
    shell.fails("ottla topics delete-records a --partition 7 --all", "has no partition 7");
    shell.run("ottla topics delete-records a --partition 1 --before 2");
    let offsets = shell.cells("ottla topics offsets a --time 2001-01-01", "logStartOffset logEndOffset offsetAtTime");
    assert_eq!(offsets, "0 0 null; 2 5 2; 0 0 null");
    let sizes = shell.cells("ottla log-dirs describe --topic-list a", "size");
    assert!(sizes.starts_with("0; ") && sizes != "0; 0; 0", "{sizes}");
    let start_after =
        |time| shell.cells(&format!("ottla topics delete-records a --before-time {time}"), "logStartOffset");
    assert_eq!([start_after("2001-01-01"), start_after("2201-01-01")], ["0; 2; 0", "0; 5; 0"]);

    shell.run("ottla topics delete a");
    shell.fails("ottla topics delete a", "there is no topic a");
    shell.fails("ottla topics -b 127.0.0.1:1", "hint: check the address");
}

#[test]
fn every_type_of_resource_is_configured() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run("ottla topics create a");
    for (resource, key, value, source) in [
        ("--topic a", "cleanup.policy", "compact,delete", "topic"),
        ("--entity-type topics --entity-name a", "retention.ms", "1000000", "topic"),
        ("--broker 1", "message.max.bytes", "2000000", "broker"),
        ("--broker-defaults", "log.retention.ms", "3000000", "broker-defaults"),
        ("--group g", "consumer.session.timeout.ms", "50000", "group"),
        ("--client-metrics m", "interval.ms", "60000", "client-metrics"),
    ] {
        let describe = format!("ottla configs describe {resource}");
        let before = shell.cells(&describe, "key value source");
        shell.run(&format!("ottla configs alter {resource} --add-config {key}={value} --dry-run"));
        assert_eq!(shell.cells(&describe, "key value source"), before, "{resource}");
        shell.run(&format!("ottla configs {resource} --alter --add-config {key}={value}"));
        assert_eq!(shell.cells(&format!("{describe} {key}"), "value source"), format!("{value} {source}"));
        shell.run(&format!("ottla configs alter {resource} --delete-config {key}"));
        assert_eq!(shell.cells(&describe, "key value source"), before, "{resource}");
    }
    let loggers = shell.cells("ottla configs describe --broker-logger 1", "key");
    let logger = loggers.split("; ").last().unwrap();
    shell.run(&format!("ottla configs alter --broker-logger 1 --add-config {logger}=ERROR"));
    assert_eq!(shell.cells(&format!("ottla configs describe --broker-logger 1 {logger}"), "value"), "ERROR");
    assert_eq!(shell.cells("ottla configs list topics", "name"), "a");
    shell.fails("ottla configs alter --topic a --add-config retention.ms=soon", "hint: `ottla configs describe");
    shell.fails("ottla configs describe --broker 9", "the running brokers are 1");
    shell.fails("ottla configs --describe --entity-type users --entity-name a", "ottla quotas");
}

#[test]
fn quotas_and_features_are_changed_and_the_quorum_is_shown() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run("ottla quotas alter --user alice --client-defaults --add-config producer_byte_rate=2KiB,request_percentage=12.5");
    shell.run("ottla quotas alter --ip 192.0.2.1 --add-config connection_creation_rate=5");
    shell.run("ottla quotas alter --user bob --add-config producer_byte_rate=1 --dry-run");
    shell.run("ottla quotas alter --user alice --client-defaults --delete-config request_percentage");
    assert_eq!(
        shell.cells("ottla quotas", "user clientId ip value"),
        "alice <default> null 2048.0; null null 192.0.2.1 5.0"
    );
    assert_eq!(shell.cells("ottla quotas describe --user alice", "quota"), "producer_byte_rate");
    shell.fails("ottla quotas alter --user alice --add-config speed=1", "the quotas are producer_byte_rate");

    let has_level =
        |level: &str| shell.cells("ottla features", "feature level").contains(&format!("transaction.version {level}"));
    shell.run("ottla features downgrade --feature transaction.version=1 --dry-run");
    assert!(has_level("2"));
    shell.fails("ottla features upgrade --feature transaction.version=1", "hint: `ottla features`");
    shell.run("ottla features downgrade --feature transaction.version=1");
    assert!(has_level("1"));
    let upgraded = shell.run("ottla features upgrade --feature transaction.version=2");
    assert_eq!(upgraded, "changed transaction.version from 1 to 2\n");

    shell.run("echo bootstrap.servers=$OTTLA_BOOTSTRAP_SERVER > other.properties");
    let line = "env -u OTTLA_BOOTSTRAP_SERVER ottla quorum --command-config other.properties --cluster dev";
    shell.fails(line, "--cluster dev cannot be combined");

    assert_eq!(shell.cells("ottla quorum", "node role lag"), "1 Leader 0");
    assert_eq!(shell.cells("ottla quorum describe --status", "leader voters"), "1 [1]");
}
