//! No user has more rights than it was given, or for longer.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff;

use super::*;

fn with_login(mut spec: Value, kind: &str) -> Value {
    spec["authentication"] = json!({"type": kind});
    spec
}

fn denial() -> Value {
    rule(&json!({"type": "deny"}))
}

#[test]
fn a_user_with_rules_gets_no_credentials_from_a_cluster_without_authorization() {
    for kind in ["tls", "scram-sha-512"] {
        let (mut cluster, mut alice) = (Cluster::asking(&[]), user("alice", with_login(rule(&json!({})), kind)));
        cluster.settle(&mut alice);
        assert!(!cluster.secrets.contains_key("alice") && cluster.passwords.is_empty(), "{kind}");
        assert_eq!(state(alice.status.json()), "NotReady NoAuthorization");
    }
}

#[test]
fn a_password_is_invalid_while_nothing_enforces_the_rules_of_its_user() {
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", with_login(rule(&json!({})), "scram-sha-512")));
    cluster.settle(&mut alice);
    let (passwords, secret) = (cluster.passwords.clone(), cluster.stored("alice").data);
    let enforcing = std::mem::replace(&mut cluster.controller, Cluster::asking(&[]).controller);
    cluster.settle(&mut alice);
    assert!(cluster.passwords.is_empty() && cluster.stored("alice").data == secret);
    cluster.controller = enforcing;
    cluster.settle(&mut alice);
    assert_eq!((state(alice.status.json()).as_str(), cluster.passwords), ("Ready", passwords));
}

#[test]
fn a_denial_is_deleted_only_by_the_resource_that_had_it() {
    let (mut cluster, mut first) = (Cluster::default(), user("alice", denial()));
    cluster.settle(&mut first);
    let denials = cluster.rules.clone();
    assert_eq!(cluster.controller.removal(Some(&denials), false, None), UserChange::default());

    let mut successor = user("alice", json!({}));
    cluster.settle(&mut successor);
    assert_eq!(cluster.rules, denials);
    assert!(messages(successor.status.json()).concat().contains("READ on TOPIC:LITERAL:my-topic from *"));

    first.spec = json!({}).into();
    cluster.settle(&mut first);
    assert!(cluster.rules.is_empty());
}

#[test]
fn a_certificate_keeps_its_denials_when_its_user_changes_to_a_password() {
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", with_login(denial(), "tls")));
    cluster.settle(&mut alice);
    alice.spec = with_login(denial(), "scram-sha-512").into();
    cluster.settle(&mut alice);
    let principals = Vec::from_iter(cluster.rules.iter().map(|rule| rule.principal.as_str()));
    assert_eq!((principals, messages(alice.status.json())), (vec!["User:CN=alice", "User:alice"], vec![]));
}

#[test]
fn a_finalizer_does_not_prolong_the_access_of_a_deleted_user() {
    for name in ["alice", "root"] {
        let (mut cluster, mut deleted) =
            (Cluster::default(), user(name, with_login(rule(&json!({})), "scram-sha-512")));
        cluster.settle(&mut deleted);
        deleted.metadata.deletion_timestamp = Some(Time(jiff::Timestamp::from_millisecond(cluster.now.0).unwrap()));
        let early = cluster.plan(&deleted);
        assert!(early.is_waiting && early.change == UserChange::default(), "it may be recreated");
        cluster.now.0 += 5000;
        let change = cluster.plan(&deleted).change;
        assert_eq!((change.password, change.delete), (Some(PasswordChange::Delete), cluster.rules), "{name}");
    }
}
