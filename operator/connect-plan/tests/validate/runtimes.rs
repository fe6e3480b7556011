//! Which runtime a mirror gets, and the reason that its condition gives.

use ottla_connect_plan::model::{Runtime, Workers};
use ottla_crds::Kind;

use crate::support::{self, lines, minimal};

fn mirror(fragment: &str) -> Workers {
    let (workers, findings) = support::workers(&minimal(Kind::KafkaMirrorMaker2, fragment));
    workers.unwrap_or_else(|| panic!("{fragment}: {}", lines(&findings)))
}

fn with_setting(setting: &str) -> String {
    format!("spec: {{mirrors: [{{sourceConnector: {{config: {{{setting}}}}}}}]}}")
}

#[test]
fn a_mirror_is_native_by_default() {
    for fragment in [
        "spec: {version: 3.9.0, jvmOptions: {-Xmx: 1g}}",
        "spec: {mirrors: [{checkpointConnector: {}, heartbeatConnector: {}}]}",
        "spec: {image: 'strimzi/kafka:0.45.0-kafka-3.9.0'}",
        "metadata: {annotations: {ottla.io/runtime: native}}",
        &with_setting("replication.policy.class: org.apache.kafka.connect.mirror.IdentityReplicationPolicy"),
    ] {
        let workers = mirror(fragment);
        assert_eq!(workers.runtime, Runtime::Native, "{fragment}: {}", workers.runtime_reason);
    }
}

#[test]
fn the_reason_for_java_names_its_cause() {
    for (fragment, cause) in [
        ("metadata: {annotations: {ottla.io/runtime: java}}", "ottla.io/runtime"),
        ("spec: {image: example.com/mirror}", "spec.image"),
        ("spec: {tracing: {type: opentelemetry}}", "spec.tracing"),
        ("spec: {jmxOptions: {}}", "spec.jmxOptions"),
        ("metadata: {annotations: {ottla.io/rest-tls-secret: rest}}", "without TLS"),
        ("spec: {jvmOptions: {javaSystemProperties: [{name: javax.net.ssl.trustStore, value: /ca}]}}", "trustStore"),
        ("spec: {target: {config: {exactly.once.source.support: enabled}}}", "exactly.once.source.support"),
        ("spec: {mirrors: [{sourceConnector: {version: 4.1.0}}]}", "connector.plugin.version"),
        (&with_setting("consumer.sasl.mechanism: GSSAPI"), "sasl."),
        (&with_setting("replication.policy.class: com.example.Policy"), "replication.policy.class"),
        (&with_setting("transforms: rename"), "transforms"),
        (&with_setting("producer.override.partitioner.class: com.example.Partitioner"), "partitioner.class"),
    ] {
        let workers = mirror(fragment);
        assert_eq!(workers.runtime, Runtime::Java, "{fragment}");
        assert!(workers.runtime_reason.contains(cause), "{fragment}: {}", workers.runtime_reason);
    }
}

#[test]
fn a_change_of_runtime_keeps_the_group_the_topics_and_the_connectors() {
    let [native, mut java] =
        ["native", "java"].map(|name| mirror(&format!("metadata: {{annotations: {{ottla.io/runtime: {name}}}}}")));
    let config = &mut java.connectors[0].config;
    let replicas = config.insert("replication.factor".to_owned(), "-1".to_owned());
    assert_eq!(replicas.unwrap(), "${strimzienv:OTTLA_REPLICATION_FACTOR}");
    assert_eq!((native.group_id, native.topics, native.connectors), (java.group_id, java.topics, java.connectors));
}

#[test]
fn java_gets_the_replicas_that_the_user_asks_for_and_copies_acls_as_under_strimzi() {
    let workers = mirror(&with_setting("transforms: rename, replication.factor: 1"));
    let config = &workers.connectors[0].config;
    assert_eq!((config["replication.factor"].as_str(), config.get("sync.topic.acls.enabled")), ("1", None));
}

fn running(fragment: &str, runtime: &str) -> String {
    format!("{fragment}\nstatus: {{conditions: [{{type: Runtime, status: 'True', reason: {runtime}}}]}}")
}

#[test]
fn a_misspelled_key_is_named_and_changes_no_runtime() {
    for (fragment, key) in [
        (with_setting("refresh.topic.interval.seconds: 5"), "refresh.topic.interval.seconds"),
        (with_setting("source.consumer.fetch.max.byte: 5"), "source.consumer.fetch.max.byte"),
        ("spec: {target: {config: {offset.flush.intervall.ms: 5}}}".to_owned(), "offset.flush.intervall.ms"),
    ] {
        let (workers, findings) = support::workers(&minimal(Kind::KafkaMirrorMaker2, &fragment));
        let (workers, said) = (workers.unwrap(), lines(&findings));
        assert!(workers.runtime == Runtime::Native && said.contains(&format!("the setting {key} of")), "{said}");
        assert_eq!(ottla_mirroring::unsupported(&workers.connectors[0].config), None);
    }
}

#[test]
fn a_key_of_librdkafka_is_refused_on_both_runtimes() {
    for fragment in [
        with_setting("source.cluster.metadata.broker.list: elsewhere"),
        with_setting("source.consumer.sasl.oauthbearer.method: oidc, transforms: rename"),
        "spec: {mirrors: [{source: {config: {sasl.username: ada}}}]}".to_owned(),
        "spec: {target: {config: {tls.enabled: true}}}".to_owned(),
    ] {
        let (workers, findings) = support::workers(&minimal(Kind::KafkaMirrorMaker2, &fragment));
        assert!(workers.is_none() && lines(&findings).contains("is a key of librdkafka"), "{fragment}");
    }
}

#[test]
fn a_running_native_mirror_moves_to_java_only_on_request() {
    let fragment = running(&with_setting("transforms: rename"), "Native");
    let (workers, findings) = support::workers(&minimal(Kind::KafkaMirrorMaker2, &fragment));
    let said = lines(&findings);
    assert!(workers.is_none() && said.contains("transforms") && said.contains("ottla.io/runtime to java"), "{said}");
    let forced = |name| format!("{fragment}\nmetadata: {{annotations: {{ottla.io/runtime: {name}}}}}");
    let said = lines(&support::workers(&minimal(Kind::KafkaMirrorMaker2, &forced("native"))).1);
    assert!(said.contains("set it to java"), "{said}");
    assert_eq!(mirror(&forced("java")).runtime, Runtime::Java);
}

#[test]
fn a_mirror_with_a_rack_oauth_iam_or_a_java_store_is_native_even_if_it_runs_on_java() {
    for rack in ["spec: {rack: {topologyKey: zone}}", &with_setting("consumer.client.rack: a")] {
        let workers = mirror(&running(rack, "Java"));
        assert_eq!(workers.runtime, Runtime::Native);
        assert!(workers.connectors[0].config.contains_key("consumer.client.rack"));
    }
    for login in [
        "type: oauth, accessTokenLocation: /token",
        "type: custom, sasl: true, config: {sasl.mechanism: AWS_MSK_IAM}",
        "type: custom, config: {ssl.keystore.location: /a}",
        "type: custom, config: {ssl.keystore.location: /a, ssl.keystore.type: PKCS12}",
        "type: custom, config: {ssl.keystore.location: /a, ssl.keystore.type: PEM}",
    ] {
        let spec = format!("spec: {{mirrors: [{{source: {{tls: {{}}, authentication: {{{login}}}}}}}]}}");
        assert_eq!(mirror(&running(&spec, "Java")).runtime, Runtime::Native, "{login}");
    }
}

#[test]
fn a_failback_and_a_migration_are_refused_on_java() {
    for (key, value) in [("ottla.failback.to", "east"), ("ottla.migration", "true")] {
        let fragment = with_setting(&format!("{key}: {value}, transforms: rename"));
        let said = lines(&support::workers(&minimal(Kind::KafkaMirrorMaker2, &fragment)).1);
        assert!(said.contains(&format!("{key} needs the native mirror")), "{said}");
    }
}

#[test]
fn identical_offsets_are_refused_on_java() {
    assert_eq!(
        mirror(&with_setting("ottla.identical.offsets: true, ottla.cutover.topics: a")).runtime,
        Runtime::Native
    );
    let fragment = with_setting("ottla.identical.offsets: true, transforms: rename");
    let (workers, findings) = support::workers(&minimal(Kind::KafkaMirrorMaker2, &fragment));
    let said = lines(&findings);
    assert!(workers.is_none() && said.contains("needs the native mirror") && said.contains("transforms"), "{said}");
}

#[test]
fn the_checkpoint_connector_learns_that_offsets_are_identical() {
    let fragment =
        "spec: {mirrors: [{sourceConnector: {config: {ottla.identical.offsets: true}}, checkpointConnector: {}}]}";
    assert_eq!(mirror(fragment).connectors[1].config["ottla.identical.offsets"], "true");
}
