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
    ] {
        let workers = mirror(fragment);
        assert_eq!(workers.runtime, Runtime::Java, "{fragment}");
        assert!(workers.runtime_reason.contains(cause), "{fragment}: {}", workers.runtime_reason);
    }
}

#[test]
fn a_change_of_runtime_keeps_the_group_the_topics_and_the_connectors() {
    let [native, java] =
        ["native", "java"].map(|name| mirror(&format!("metadata: {{annotations: {{ottla.io/runtime: {name}}}}}")));
    assert_eq!((native.group_id, native.topics, native.connectors), (java.group_id, java.topics, java.connectors));
}

#[test]
fn a_mirror_with_a_rack_is_native_unless_it_already_runs_on_java() {
    for rack in ["spec: {rack: {topologyKey: zone}}", &with_setting("consumer.client.rack: a")] {
        let workers = mirror(rack);
        assert_eq!(workers.runtime, Runtime::Native);
        assert!(workers.connectors[0].config.contains_key("consumer.client.rack"));
        let on_java = format!("{rack}\nstatus: {{conditions: [{{type: Runtime, status: 'True', reason: Java}}]}}");
        assert_eq!(mirror(&on_java).runtime, Runtime::Java);
        let forced = format!("{on_java}\nmetadata: {{annotations: {{ottla.io/runtime: native}}}}");
        assert_eq!(mirror(&forced).runtime, Runtime::Native);
    }
}

#[test]
fn a_mirror_with_oauth_iam_or_a_java_store_is_native_unless_it_already_runs_on_java() {
    for (login, runtime) in [
        ("type: oauth, accessTokenLocation: /token", Runtime::Java),
        ("type: custom, sasl: true, config: {sasl.mechanism: AWS_MSK_IAM}", Runtime::Java),
        ("type: custom, config: {ssl.keystore.location: /a}", Runtime::Java),
        ("type: custom, config: {ssl.keystore.location: /a, ssl.keystore.type: PKCS12}", Runtime::Java),
        ("type: custom, config: {ssl.keystore.location: /a, ssl.keystore.type: PEM}", Runtime::Native),
    ] {
        let spec = format!("spec: {{mirrors: [{{source: {{tls: {{}}, authentication: {{{login}}}}}}}]}}");
        assert_eq!(mirror(&spec).runtime, Runtime::Native, "{login}");
        let on_java = format!("{spec}\nstatus: {{conditions: [{{type: Runtime, status: 'True', reason: Java}}]}}");
        assert_eq!(mirror(&on_java).runtime, runtime, "{login}");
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
