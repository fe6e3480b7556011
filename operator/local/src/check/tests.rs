//! Tests of the remarks about specs.

use std::path::{Path, PathBuf};

use super::*;
use crate::manifests::{Sources, survey};

const KAFKA: &str = "\
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: shop}
spec:
  entityOperator: {topicOperator: {}, userOperator: {}}
  kafka:
    listeners: [{name: tls, port: 9093, type: internal, tls: true, authentication: {type: tls}}]
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: all, labels: {strimzi.io/cluster: shop}}
spec:
  replicas: 1
  roles: [controller, broker]
  storage: {type: persistent-claim, size: 1Gi}
";

fn check_text(text: &str) -> Checked {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    check(&survey(&Sources::new(&[file.path().to_owned()], None)), &Settings::default()).unwrap()
}

/// Returns a resource of the cluster, whose spec is on its fifth line.
fn member(kind: &str, name: &str, spec: &str) -> String {
    let version = Kind::from_name(kind).unwrap().api_version();
    let labels = "{strimzi.io/cluster: shop}";
    format!("---\napiVersion: {version}\nkind: {kind}\nmetadata: {{name: {name}, labels: {labels}}}\nspec: {spec}\n")
}

#[track_caller]
fn assert_remarks(text: &str, starts: &[&str]) {
    let line = |one: &Remark| format!("{:?} {} {}", one.level, one.line.unwrap(), one.statement());
    let lines: Vec<String> = check_text(text).remarks.iter().map(line).collect();
    let is_so = lines.len() == starts.len() && lines.iter().zip(starts).all(|(line, start)| line.starts_with(start));
    assert!(is_so, "{text}\n{lines:#?}");
}

#[test]
fn a_refusal_is_at_the_line_of_its_field_in_the_resource_that_has_it() {
    assert_remarks(KAFKA, &[]);
    let wrong = KAFKA.replace("replicas: 1", "replicas: one").replace("entityOperator", "entityOperater");
    let starts =
        ["Warning 5 Kafka default/shop: spec.entityOperater", "Error 13 KafkaNodePool default/all: spec.replicas"];
    assert_remarks(&wrong, &starts);
}

#[test]
fn the_members_of_a_cluster_are_checked_with_and_without_it() {
    for (kind, spec, start) in [
        ("KafkaTopic", "{partitions: '3'}", "Error 5 KafkaTopic default/a: spec.partitions must be"),
        ("KafkaTopic", "{config: {retention.sm: 1}}", "Error 5 KafkaTopic default/a: spec.config[\"retention.sm\"]"),
        ("KafkaTopic", "{partition: 3}", "Warning 5 KafkaTopic default/a: spec.partition is not a field"),
        ("KafkaUser", "{authentication: {type: pin}}", "Error 5 KafkaUser default/a: spec.authentication.type"),
        ("KafkaAccess", "{kafka: {name: Shop}}", "Error 5 KafkaAccess default/a: spec.kafka.name"),
        ("KafkaConnector", "{class: A, tasksMax: many}", "Error 5 KafkaConnector default/a: spec.tasksMax"),
        ("Schema", "{registry: r}", "Error 5 Schema default/a: spec must have either"),
    ] {
        assert_remarks(&member(kind, "a", spec), &[start]);
        assert_remarks(&format!("{}---\n{KAFKA}", member(kind, "a", spec)), &[start]);
    }
}

#[test]
fn members_must_fit_their_cluster() {
    let topic = member("KafkaTopic", "a", "{replicas: 3}");
    assert_remarks(&topic, &[]);
    for (text, start) in [
        (topic.clone(), "Error 5 KafkaTopic default/a: spec.replicas must be at most 1"),
        (
            topic.replace("shop", "shpo"),
            "Warning 4 KafkaTopic default/a: metadata.labels[\"strimzi.io/cluster\"] names",
        ),
        (topic.replace("io/cluster", "io/kluster"), "Error 4 KafkaTopic default/a: metadata.labels must have"),
        (
            member("KafkaTopic", "a", "{}") + &member("KafkaTopic", "b", "{topicName: a}"),
            "Error 7 KafkaTopic default/b",
        ),
        (member("KafkaRebalance", "a", "{}"), "Error 2 KafkaRebalance default/a: Kafka resource lacks 'cruiseControl'"),
    ] {
        assert_remarks(&format!("{text}---\n{KAFKA}"), &[start]);
    }
}

#[test]
fn a_secret_outside_of_the_files_is_a_note_and_a_generated_one_is_found() {
    let trusting = |secret: &str, entry: &str| {
        let tls = format!("{{trustedCertificates: [{{secretName: {secret}, certificate: {entry}}}]}}");
        let bridge = member("KafkaBridge", "a", &format!("{{replicas: 1, bootstrapServers: 'a:1', tls: {tls}}}"));
        format!("{bridge}---\n{KAFKA}")
    };
    assert_remarks(&trusting("shop-cluster-ca-cert", "ca.crt"), &[]);
    assert_remarks(&trusting("elsewhere", "ca.crt"), &["Note 5 KafkaBridge default/a: tls.trustedCertificates"]);
    assert_remarks(
        &trusting("shop-cluster-ca-cert", "ca.pem"),
        &["Error 5 KafkaBridge default/a: tls.trustedCertificates"],
    );
    let checked = check_text(&member("KafkaUser", "ada", "{authentication: {type: tls}}"));
    assert_eq!((checked.remarks, checked.secrets[0].key.name.as_str()), (Vec::new(), "ada"));
}

#[test]
fn a_missing_secret_does_not_hide_the_refusal_that_it_is_joined_with() {
    let (refusal, missing) = ("spec.a is wrong; correct it", "tls: Secret b does not exist; create it");
    assert_eq!(parts(&[refusal, missing, refusal].join("; ")), [refusal, missing, refusal]);
}

#[test]
fn no_example_has_an_error() {
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../deploy/examples");
    let files: Vec<PathBuf> = examples.read_dir().unwrap().map(|entry| entry.unwrap().path()).collect();
    assert!(5 < files.len());
    for file in files.into_iter().filter(|file| file.extension().is_some_and(|ending| ending == "yaml")) {
        let mut remarks = check(&survey(&Sources::new(&[file], None)), &Settings::default()).unwrap().remarks;
        remarks.retain(|remark| remark.level == Level::Error);
        assert_eq!(remarks, []);
    }
}

#[test]
fn the_resources_of_a_tenant_are_checked_against_its_grant_if_that_is_in_the_files() {
    let grant =
        "  tenants: [{namespace: a, maxPartitions: 3, maxUsers: 1}]\n  kafka:\n    authorization: {type: simple}\n";
    let (topic, user) = ("{partitions: 2}", "{authentication: {type: scram-sha-512}}");
    let members = [
        ("KafkaTopic", "a.x, namespace: a", topic),
        ("KafkaTopic", "a.y, namespace: a", topic),
        ("KafkaTopic", "z, namespace: a", topic),
        ("KafkaTopic", "b.x, namespace: b", topic),
        ("KafkaUser", "x, namespace: a", user),
        ("KafkaUser", "z, namespace: a", user),
        ("KafkaUser", "x, namespace: b", user),
    ];
    let members = members.map(|(kind, name, spec)| member(kind, name, spec)).concat();
    let members = members.replace("shop", "shop, strimzi.io/cluster-namespace: default");
    assert_remarks(&members, &[]);
    let starts = [
        "Error 10 KafkaTopic a/a.y: spec.partitions must keep",
        "Error 14 KafkaTopic a/z: metadata.name must start",
        "Error 20 KafkaTopic b/b.x: Kafka default/shop does not exist, or has no grant",
        "Error 29 KafkaUser a/z: metadata.namespace may have at most 1",
        "Error 35 KafkaUser b/x: Kafka default/shop does not exist, or has no grant",
    ];
    assert_remarks(&format!("{members}---\n{}", KAFKA.replace("  kafka:\n", grant)), &starts);
}

#[test]
fn topics_and_users_count_as_served_exactly_where_the_plan_serves_them() {
    for (sections, expected) in [
        ("entityOperator: {topicOperator: {watchedNamespace: b}, userOperator: {watchedNamespace: b}}", [true, true]),
        ("topicOperator: {watchedNamespace: b}", [true, false]),
        // Only the topic operator has an old layout.
        ("userOperator: {}", [false, false]),
    ] {
        let cluster = KAFKA.replace("entityOperator: {topicOperator: {}, userOperator: {}}", sections);
        let checked = check_text(&[cluster, member("KafkaTopic", "t", "{}"), member("KafkaUser", "u", "{}")].concat());
        let Plan { topics, users, .. } = &checked.plans[0].plan;
        let planned =
            [topics.as_ref().map(|one| one.namespace.as_str()), users.as_ref().map(|one| one.namespace.as_str())];
        assert_eq!(planned, expected.map(|is_served| is_served.then_some("default")), "{sections}");
        let is_silent = |words: &str| !checked.remarks.iter().any(|remark| remark.statement().contains(words));
        assert_eq!(["manages no topics", "manages no users"].map(is_silent), expected, "{sections}");
    }
}

#[test]
fn a_malformed_topic_operator_is_no_error_of_the_topics() {
    let cluster = KAFKA.replace("topicOperator: {}", "topicOperator: true");
    let remarks = check_text(&(cluster + &member("KafkaTopic", "t", "{}"))).remarks;
    let says = |words: &str| remarks.iter().any(|remark| remark.statement().contains(words));
    assert_eq!(["topicOperator must be an object", "manages no topics"].map(says), [true, false]);
}
