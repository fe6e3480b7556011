//! Bad input: each case is a fragment of a spec, and the snapshots show what the user is told.

use ottla_crds::Kind;
use ottla_plan::platform::Platform;

use crate::support::{self, lines, minimal};

/// Returns each fragment with its findings. All cases must be refused, or else all must be accepted with a warning.
fn check(kind: Kind, is_refused: bool, fragments: &[&str]) -> String {
    let mut text = String::new();
    for fragment in fragments {
        let (model, mut findings) = support::any(&minimal(kind, fragment), &Platform::Kubernetes);
        findings.warnings.retain(|warning| !warning.message.starts_with(kind.name()));
        assert_eq!(model.is_none(), is_refused, "{fragment}: {}", lines(&findings));
        assert!(is_refused || !findings.warnings.is_empty(), "{fragment}");
        text += &format!("# {}: {fragment}\n{}", kind.name(), lines(&findings));
    }
    text
}

const REFUSED_CONNECTS: [&str; 22] = [
    "metadata: {name: my.connect}",
    "metadata: {name: a-name-that-leaves-no-room-for-the-suffix-of-pods}",
    "metadata: {annotations: {ottla.io/runtime: native}}",
    "spec: {bootstrapServers: my-cluster-kafka-bootstrap}",
    "spec: {replicas: 4000000000}",
    "spec: {groupId: ''}",
    "spec: {configStorageTopic: state, config: {offset.storage.topic: state}}",
    "spec: {statusStorageTopic: my status}",
    "spec: {config: {value: {converter: json}}}",
    "spec: {tls: {trustedCertificates: [{secretName: ca}]}}",
    "spec: {authentication: {type: tls, certificateAndKey: {secretName: me, certificate: user.crt, key: user.key}}}",
    "spec: {authentication: {type: scram-sha-512}}",
    "spec: {authentication: {type: plain, username: me, passwordSecret: {secretName: Me, password: 'p@ss}'}}}",
    "spec: {authentication: {type: oauth, clientId: me, readTimeoutSeconds: 0}}",
    "spec: {jvmOptions: {-Xms: 2g, -Xmx: 512m}}",
    "spec: {jvmOptions: {-Xmx: 2Gi}}",
    "spec: {logging: {type: external}}",
    "spec: {externalConfiguration: {volumes: [{name: ../libs}]}}",
    "spec: {build: {plugins: [{name: db, artifacts: [{type: jar, url: 'file://example.com/a.jar', sha512sum: abc}]}]}}",
    "spec: {build: {plugins: [{name: db, artifacts: [{type: maven, group: com.example, artifact: db}]}]}}",
    "spec: {build: {plugins: [{name: db, artifacts: [{type: other, url: 'https://example.com/a', fileName: ../a}]}]}}",
    "spec: {plugins: [{name: db, artifacts: [{type: image, reference: db}]}], build: {plugins: [{name: db, artifacts: []}]}}",
];

#[test]
fn refusals_name_the_field_the_rule_and_the_remedy() {
    let connectors = ["spec: {class: null}", "spec: {tasksMax: 0}", "spec: {listOffsets: {toConfigMap: {}}}"];
    let mirrors = [
        "metadata: {annotations: {ottla.io/runtime: rust}}",
        "{metadata: {annotations: {ottla.io/runtime: native}}, spec: {tracing: {type: opentelemetry}}}",
        "spec: {target: null}",
        "spec: {target: null, connectCluster: north}",
        "spec: {clusters: [{alias: a, bootstrapServers: 'a:1'}, {alias: a, bootstrapServers: 'b:1'}]}",
        "spec: {mirrors: [{targetCluster: north}]}",
        "spec: {mirrors: [{}, {source: {alias: east, bootstrapServers: 'east-kafka-bootstrap:9092'}, sourceConnector: {}}]}",
        "spec: {mirrors: [{}, {source: {alias: east, bootstrapServers: 'other:9092'}}]}",
        "spec: {mirrors: [{}, {source: {alias: again, bootstrapServers: 'other:9092'}}, {sourceConnector: {}}]}",
    ];
    let mirror_makers = ["spec: {include: null}", "spec: {producer: {bootstrapServers: 'east-kafka-bootstrap:9093'}}"];
    let text = [
        check(Kind::KafkaConnect, true, &REFUSED_CONNECTS),
        check(Kind::KafkaConnector, true, &connectors),
        check(Kind::KafkaMirrorMaker2, true, &mirrors),
        check(Kind::KafkaMirrorMaker, true, &mirror_makers),
    ];
    insta::assert_snapshot!("refusals", text.concat());
}

#[test]
fn warnings_name_the_field_without_effect() {
    let connects = [
        "metadata: {annotations: {strimzi.io/use-connector-resources: 'on'}}",
        "spec: {replica: 1}",
        "spec: {groupId: one, config: {group.id: other}}",
        "spec: {config: {sasl.mechanism: PLAIN, ssl.protocol: TLSv1.3, plugin.path: /plugins}}",
        "spec: {image: 'strimzi/kafka:0.45.0-kafka-3.9.0'}",
        "spec: {image: 'harbor.test/streaming/kafka:0.44.0-kafka-3.8.0'}",
        "spec: {image: 'harbor.test/with-plugins:0.44.0-kafka-3.8.0'}",
        "spec: {image: 'example.com/connect:7', version: 3.5.1}",
        "spec: {plugins: [{name: db, artifacts: []}]}",
        "spec: {authentication: {type: custom, username: me, config: {ssl.truststore.location: /ca}}}",
        "spec: {build: {output: {type: imagestream, image: db}, plugins: [{name: db, artifacts: [{type: zip, url: 'https://example.com/a', version: '1'}]}]}}",
        "spec: {template: {buildPod: {priorityClassName: batch}}}",
    ];
    let connectors = [
        "spec: {state: running, pause: true}",
        "spec: {autoRestart: {maxRestarts: -1}}",
        "spec: {config: {name: other, connector.class: FileStreamSink}}",
    ];
    let mirrors = [
        "spec: {mirrors: [{sourceConnector: null}]}",
        "spec: {mirrors: [{source: {alias: west}, sourceConnector: {config: {replication.policy.class: org.apache.kafka.connect.mirror.IdentityReplicationPolicy}}}]}",
        "spec: {mirrors: [{topicsExcludePattern: a, topicsBlacklistPattern: b}]}",
        "spec: {mirrors: [{checkpointConnector: {config: {replication.policy.separator: _}}}]}",
    ];
    let text = [
        check(Kind::KafkaConnect, false, &connects),
        check(Kind::KafkaConnector, false, &connectors),
        check(Kind::KafkaMirrorMaker2, false, &mirrors),
    ];
    insta::assert_snapshot!("warnings", text.concat());
}

#[test]
fn a_user_name_cannot_end_its_jaas_value() {
    let fragment =
        r#"spec: {authentication: {type: plain, username: 'a" b\', passwordSecret: {secretName: s, password: p}}}"#;
    let workers = support::workers(&minimal(Kind::KafkaConnect, fragment)).0.unwrap();
    let jaas = &ottla_connect_plan::client::properties(&workers.connection, None)["sasl.jaas.config"];
    assert!(jaas.contains(r#" username="a\" b\\" password="#), "{jaas}");
}

#[test]
fn a_level_that_log4j_1_does_not_have_is_named() {
    let text = check(Kind::KafkaConnect, false, &["spec: {logging: {type: inline, loggers: {log4j.logger.a: LOUD}}}"]);
    assert!(text.contains("it must be OFF, FATAL") && text.contains("(got \"LOUD\")"), "{text}");
}
