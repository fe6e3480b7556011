//! KafkaUsers against in-memory Secrets and brokers: certificates, passwords, access rules, and the final status.

mod events;
mod rights;

use k8s_openapi::ByteString;
use ottla_config::jaas::LoginModule;
use ottla_model::names;
use ottla_model::users::name_of;
use ottla_pki::{FORCE_RENEW, Renewal, Secret};
use ottla_plan::users::{PasswordChange, UserChange};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

use crate::support::users::{Cluster, RANDOM, user, words};
use crate::support::{messages, state};

fn tls() -> Value {
    json!({"authentication": {"type": "tls"}})
}

fn scram() -> Value {
    json!({"authentication": {"type": "scram-sha-512"}})
}

/// Returns a spec with one rule that allows reading a topic, with `more` fields overridden.
fn rule(more: &Value) -> Value {
    let mut rule = json!({"resource": {"type": "topic", "name": "my-topic"}, "operation": "Read"});
    more.as_object().expect("fields").iter().for_each(|(name, value)| rule[name] = value.clone());
    json!({"authorization": {"type": "simple", "acls": [rule]}})
}

#[test]
fn a_certificate_names_the_user_and_is_signed_by_the_clients_ca() {
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", tls()));
    cluster.settle(&mut alice);
    let certificate = cluster.certificate("alice");
    let authority = ottla_pki::Certificate::read_all(cluster.entry("alice", "ca.crt").as_bytes()).expect("its issuer");
    assert_eq!(certificate.subject, "CN=alice");
    assert!(certificate.is_signed_by(&authority[0]));
    assert_eq!((state(alice.status.json()).as_str(), &alice.status.json()["username"]), ("Ready", &json!("CN=alice")));
    assert_eq!(alice.status.json()["secret"], "alice");
}

#[test]
fn a_certificate_is_renewed_when_it_is_due_and_only_then() {
    let days = json!({"authentication": {"type": "tls", "validityDays": 100, "renewalDays": 10}});
    let windows = ("maintenanceTimeWindows", json!(["* * * ? * MON *"]));
    // 2026-01-01 is a Thursday. The certificate expires on the 11th of April, a Saturday.
    for (spec, fields, days, is_renewed) in [
        (tls(), vec![], 334, false),
        (tls(), vec![], 336, true),
        (tls(), vec![("clientsCa", json!({"validityDays": 50, "renewalDays": 5}))], 46, true),
        (days.clone(), vec![], 89, false),
        (days.clone(), vec![], 91, true),
        (days.clone(), vec![windows.clone()], 91, false),
        (days.clone(), vec![windows.clone()], 95, true),
        (days, vec![windows], 97, true),
    ] {
        let (mut cluster, mut alice) = (Cluster::asking(&fields), user("alice", spec.clone()));
        cluster.settle(&mut alice);
        let before = cluster.certificate("alice");
        cluster.pass(days);
        let plan = cluster.settle(&mut alice);
        assert_eq!(cluster.certificate("alice") != before, is_renewed, "{spec} {fields:?} after {days} days");
        assert_eq!(plan.issued.is_some(), is_renewed);
    }
}

#[test]
fn a_certificate_outlives_those_of_its_authority_but_not_its_key() {
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", tls()));
    cluster.settle(&mut alice);
    let before = (cluster.certificate("alice"), cluster.entry("alice", "ca.crt"));
    cluster.pass(1);
    cluster.renew_authority(&Renewal::RenewCertificate(ottla_pki::Cause::Requested));
    assert_eq!(cluster.settle(&mut alice).issued, None);
    assert_eq!(cluster.certificate("alice"), before.0);
    assert_ne!(cluster.entry("alice", "ca.crt"), before.1, "clients are told the new one");
    // Like a user-provided CA, this one does not keep its previous key.
    cluster.renew_authority(&Renewal::ReplaceKey(ottla_pki::Cause::Requested));
    let trusting = |generation| ottla_pki::Carried { trusts: Some(generation), uses: None };
    cluster.controller.trust = [trusting(0), trusting(1)].into();
    cluster.pass(100);
    assert_eq!(cluster.settle(&mut alice).issued, None, "some brokers do not know the new key yet");
    let mut bob = user("bob", tls());
    assert_eq!(cluster.settle(&mut bob).issued, None);
    assert!(bob.status.json().to_string().contains("once all brokers have loaded it"), "{:#}", bob.status.json());
    cluster.controller.trust = [trusting(1)].into();
    assert!(cluster.settle(&mut bob).issued.is_some());
    assert!(cluster.settle(&mut alice).issued.is_some_and(|why| why.ends_with("it was signed by another CA")));
    assert_ne!(cluster.certificate("alice"), before.0);
}

#[test]
fn an_authority_that_cannot_sign_takes_nothing_away() {
    let (mut cluster, mut alice, mut bob) = (Cluster::default(), user("alice", tls()), user("bob", tls()));
    cluster.settle(&mut alice);
    let key = cluster.secrets.remove("my-cluster-clients-ca").expect("there is one");
    assert_eq!(cluster.settle(&mut alice).secret, None);
    assert_eq!(state(alice.status.json()), "Ready");
    cluster.settle(&mut bob);
    assert_eq!(state(bob.status.json()), "NotReady InvalidConfigurationException");
    assert!(
        messages(bob.status.json())[0].contains("Secret my-cluster-clients-ca, entry ca.key"),
        "{:#}",
        bob.status.json()
    );
    cluster.secrets.insert("my-cluster-clients-ca".to_owned(), key);
    cluster.settle(&mut bob);
    assert_eq!(state(bob.status.json()), "Ready");
}

#[test]
fn a_password_is_random_and_stays_until_another_is_asked_for() {
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", scram()));
    cluster.settle(&mut alice);
    assert_eq!(cluster.passwords["alice"], RANDOM);
    assert_eq!(cluster.entry("alice", "password"), RANDOM);
    let jaas = "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"alice\" password=\"something-random\";";
    assert_eq!(cluster.entry("alice", "sasl.jaas.config"), jaas);
    assert_eq!((state(alice.status.json()).as_str(), &alice.status.json()["username"]), ("Ready", &json!("alice")));

    let stored = &mut cluster.secrets.get_mut("alice").expect("it is there").body;
    stored["data"]["password"] = json!(ByteString(b"an older one".to_vec()));
    stored["metadata"]["annotations"][FORCE_RENEW] = json!("true");
    let plan = cluster.settle(&mut alice);
    assert!(matches!(plan.change.password, Some(PasswordChange::Set { .. })), "{plan:?}");
    assert!(!cluster.stored("alice").annotations.contains_key(FORCE_RENEW), "the request is taken back");
}

#[test]
fn the_secret_of_a_recreated_user_replaces_a_restored_password() {
    let mut cluster = Cluster::default();
    cluster.settle(&mut user("alice", scram()));
    cluster.passwords.insert("alice".to_owned(), "an older one".to_owned());
    let mut alice = user("alice", scram());
    alice.metadata.uid = Some("another".to_owned());
    cluster.settle(&mut alice);
    assert_eq!(cluster.passwords["alice"], cluster.entry("alice", "password"));
}

#[test]
fn a_password_of_the_user_s_choice_is_followed() {
    let key = json!({"name": "chosen", "key": "secret"});
    let spec = json!({"authentication": {"type": "scram-sha-512", "password": {"valueFrom": {"secretKeyRef": key}}}});
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", spec));
    let mut choose = |cluster: &mut Cluster, entry: &str, text: &str| {
        let secret = Secret { data: [(entry.to_owned(), text.as_bytes().to_vec())].into(), ..Secret::named("chosen") };
        cluster.store(&secret, &json!({}));
        cluster.settle(&mut alice);
        (state(alice.status.json()), messages(alice.status.json()).join("\n"))
    };
    let path = "spec.authentication.password.valueFrom.secretKeyRef";
    for (entry, text, expected, words) in [
        (
            "other",
            "x",
            "NotReady InvalidResourceException",
            "names the key secret, which the Secret chosen does not have",
        ),
        (
            "secret",
            "",
            "NotReady InvalidResourceException",
            "names the key secret of the Secret chosen, which holds no text",
        ),
        ("secret", "open sesame", "Ready", ""),
        ("secret", "\u{feff}open sesame", "Ready", "the password begins with a byte order mark"),
        ("secret", "a \"b\" \\c\n", "Ready", "the password ends with a line break"),
    ] {
        let (state, said) = choose(&mut cluster, entry, text);
        assert_eq!(state, expected, "{text:?}");
        assert!(said.contains(words) && (words.is_empty() || said.starts_with(path)), "{said}");
    }
    assert_eq!(cluster.passwords["alice"], "a \"b\" \\c\n");
    let jaas = LoginModule::parse(&cluster.entry("alice", "sasl.jaas.config")).expect("it can be read");
    assert_eq!(jaas.options["password"].reveal(), cluster.passwords["alice"]);
}

#[test]
fn nothing_remains_of_another_kind_of_user() {
    let acls = rule(&json!({}));
    let spec =
        |authentication: Value| json!({"authentication": authentication, "authorization": acls["authorization"]});
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", Value::Null));
    for (authentication, principal, has_password, secret) in [
        (json!({"type": "scram-sha-512"}), "User:alice", true, Some("password")),
        (json!({"type": "tls"}), "User:CN=alice", false, Some("user.key")),
        (json!({"type": "scram-sha-512"}), "User:alice", true, Some("password")),
        (json!({"type": "tls-external"}), "User:CN=alice", false, None),
        (Value::Null, "User:alice", false, None),
    ] {
        alice.spec = spec(authentication).into();
        cluster.settle(&mut alice);
        let principals: Vec<&str> = cluster.rules.iter().map(|rule| rule.principal.as_str()).collect();
        assert_eq!((principals, cluster.passwords.contains_key("alice")), (vec![principal], has_password));
        let entries: Vec<String> = cluster.stored("alice").data.into_keys().collect();
        assert_eq!(secret.is_some_and(|entry| entries.iter().any(|name| name == entry)), secret.is_some());
        assert_eq!(entries.is_empty(), secret.is_none(), "{entries:?}");
        assert_eq!(alice.status.json()["secret"].is_string(), secret.is_some());
    }
}

#[test]
fn rules_are_made_to_match_and_those_of_others_stay() {
    let rules = json!([
        {"resource": {"type": "topic", "name": "a", "patternType": "prefix"}, "operations": ["Read", "Describe"]},
        {"resource": {"type": "cluster"}, "operation": "IdempotentWrite", "host": "10.0.0.0/8", "type": "deny"},
        {"resource": {"type": "transactionalId", "name": "*"}, "operations": ["All"]},
    ]);
    let authorization = |acls: &Value| json!({"authorization": {"type": "simple", "acls": acls}});
    let (mut cluster, mut alice, mut bob) =
        (Cluster::default(), user("alice", authorization(&rules)), user("bob", rule(&json!({}))));
    cluster.settle(&mut bob);
    let of_bob = cluster.rules.clone();
    let plan = cluster.settle(&mut alice);
    let created: Vec<String> = plan.change.create.iter().map(words).collect();
    assert_eq!(
        created,
        [
            "Allow Read Topic a… to User:alice from *",
            "Allow Describe Topic a… to User:alice from *",
            "Deny IdempotentWrite Cluster kafka-cluster to User:alice from 10.0.0.0/8",
            "Allow All TransactionalId * to User:alice from *",
        ]
    );
    alice.spec = authorization(&json!([rules[0]])).into();
    let plan = cluster.settle(&mut alice);
    assert_eq!((plan.change.create.len(), plan.change.delete.len()), (0, 2));
    alice.spec = json!({}).into();
    cluster.settle(&mut alice);
    assert_eq!(cluster.rules, of_bob);
}

#[test]
fn a_user_with_rules_waits_until_the_brokers_have_their_authorizer() {
    let mut spec = rule(&json!({}));
    spec["authentication"] = json!({"type": "tls"});
    let (mut cluster, mut alice) = (Cluster { has_authorizer: false, ..Cluster::default() }, user("alice", spec));
    let plan = cluster.settle(&mut alice);
    assert!(plan.is_waiting && state(alice.status.json()) == "NotReady NoAuthorization", "{:#}", alice.status.json());
    cluster.has_authorizer = true;
    cluster.settle(&mut alice);
    assert_eq!((state(alice.status.json()).as_str(), cluster.rules.len()), ("Ready", 1));
}

#[test]
fn a_wrong_resource_names_the_field_and_changes_nothing() {
    let long = "n".repeat(65);
    for (name, spec, words) in [
        (long.as_str(), tls(), "metadata.name has 65 characters, and the name in a certificate at most 64"),
        ("a", json!({"authentication": {"type": "tsl"}}), "spec.authentication.type must be"),
        (
            "a",
            json!({"authentication": {"type": "tls", "validityDays": 20}}),
            "spec.authentication.renewalDays: must be less than validityDays (got 30 and 20)",
        ),
        (
            "a",
            json!({"authentication": {"type": "scram-sha-512", "password": {"valueFrom": {"secretKeyRef": {"name": "x"}}}}}),
            "spec.authentication.password.valueFrom.secretKeyRef.key is missing",
        ),
        ("a", rule(&json!({"operations": ["Read"]})), "spec.authorization.acls[0] must have either operations"),
        ("a", rule(&json!({"typ": "deny"})), "spec.authorization.acls[0].typ is not a field of KafkaUser"),
        ("a", rule(&json!({"operation": null})), "spec.authorization.acls[0] must have either operations"),
        ("a", rule(&json!({"resource": {"type": "group"}})), "spec.authorization.acls[0].resource.name is missing"),
        (
            "a",
            json!({"template": {"secret": {"metadata": {"annotations": {FORCE_RENEW: "true"}}}}}),
            "spec.template.secret.metadata.annotations[\"strimzi.io/force-renew\"] is reserved for the operator",
        ),
    ] {
        let (mut cluster, mut wrong) = (Cluster::default(), user(name, spec));
        let plan = cluster.settle(&mut wrong);
        assert!(plan.secret.is_none() && plan.change == UserChange::default(), "{words}");
        assert_eq!(state(wrong.status.json()), "NotReady InvalidResourceException", "{words}");
        assert!(messages(wrong.status.json())[0].contains(words), "{:#}", wrong.status.json());
    }
}

#[test]
fn what_has_no_effect_is_warned_of() {
    for (spec, words) in [
        (json!({"quota": {}}), "spec.quota is not a field of KafkaUser: did you mean quotas?"),
        (
            rule(&json!({"resource": {"type": "group", "name": "g"}, "operation": "Write"})),
            "spec.authorization.acls[0].operation is Write, which does not apply to a group: the valid operations are Read, Describe,",
        ),
        (rule(&json!({"host": "example.com"})), "spec.authorization.acls[0].host is example.com, and never matches"),
        (
            rule(&json!({"resource": {"type": "cluster", "name": "mine"}, "operation": "Create"})),
            "spec.authorization.acls[0].resource.name has no effect",
        ),
        (
            json!({"authentication": {"type": "scram-sha-512", "validityDays": 9}}),
            "spec.authentication.validityDays has no effect",
        ),
    ] {
        let (mut cluster, mut alice) = (Cluster::default(), user("alice", spec));
        cluster.settle(&mut alice);
        let said = messages(alice.status.json());
        assert!(state(alice.status.json()) == "Ready" && said.len() == 1 && said[0].starts_with(words), "{said:#?}");
    }
}

#[test]
fn a_user_that_is_paused_or_about_to_go_is_left_alone() {
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", tls()));
    alice.metadata.annotations = Some(names::keys([(names::PAUSE, "true")]));
    assert_eq!(cluster.settle(&mut alice).secret, None);
    assert_eq!(state(alice.status.json()), "ReconciliationPaused");
    let mut bob = user("bob", tls());
    bob.metadata.deletion_timestamp = Some(k8s_openapi::apimachinery::pkg::apis::meta::v1::Time(Default::default()));
    assert_eq!(cluster.settle(&mut bob).status, None);
}

#[test]
fn a_secret_of_somebody_else_is_not_touched_and_strimzi_s_is_taken_over() {
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", scram()));
    let stored = Secret { data: [("password".to_owned(), b"before".to_vec())].into(), ..Secret::named("alice") };
    let other = Secret { data: [("token".to_owned(), b"mine".to_vec())].into(), ..Secret::named("alice") };
    cluster.store(&other, &json!({"labels": {"app": "mine"}}));
    cluster.settle(&mut alice);
    assert_eq!(state(alice.status.json()), "NotReady ForeignObject");
    assert!(messages(alice.status.json())[0].starts_with("Secret alice exists and was not made for this KafkaUser"));
    assert_eq!((cluster.stored("alice"), cluster.passwords.len()), (other, 0));

    let labels = json!({"strimzi.io/kind": "KafkaUser", "strimzi.io/cluster": "my-cluster"});
    cluster.store(&stored, &json!({"labels": labels}));
    // The brokers may have been given another password since.
    cluster.passwords.insert("alice".to_owned(), "after".to_owned());
    cluster.settle(&mut alice);
    assert_eq!((state(alice.status.json()).as_str(), cluster.passwords["alice"].as_str()), ("Ready", "before"));
    assert_eq!(cluster.entry("alice", "password"), "before");
}

#[test]
fn secrets_have_the_prefix_of_the_cluster_and_what_the_template_adds() {
    let metadata = json!({"labels": {"team": "a"}, "annotations": {"note": "b"}});
    let mut spec = scram();
    spec["template"] = json!({"secret": {"metadata": metadata}});
    let (mut cluster, mut alice) =
        (Cluster::asking(&[("entityOperator.userOperator.secretPrefix", json!("kafka-"))]), user("alice", spec));
    alice.metadata.labels.get_or_insert_default().insert("tier".to_owned(), "gold".to_owned());
    cluster.settle(&mut alice);
    let found = &cluster.secrets["kafka-alice"].body["metadata"];
    assert_eq!((&found["labels"]["team"], &found["labels"]["tier"]), (&json!("a"), &json!("gold")));
    assert_eq!((&found["annotations"]["note"], &alice.status.json()["secret"]), (&json!("b"), &json!("kafka-alice")));
}

#[test]
fn brokers_forget_users_without_a_resource_but_for_those_that_are_meant_to_stay() {
    for (principal, name) in [
        ("User:alice", Some("alice")),
        ("User:CN=alice", Some("alice")),
        ("CN=alice", Some("alice")),
        ("User:*", None),
        ("User:CN=my-cluster-kafka,O=io.strimzi", None),
        ("Group:admins", None),
        ("User:svc_Orders", None),
        ("User:shop/checkout", Some("shop/checkout")),
        ("User:kafka/host@REALM", None),
    ] {
        assert_eq!(name_of(principal), name, "{principal}");
    }
    let variable = json!([{"name": "STRIMZI_IGNORED_USERS_PATTERN", "value": "team-.*"}]);
    let container = "entityOperator.template.userOperatorContainer.env";
    let controller = Cluster::asking(&[
        (container, variable),
        ("kafka.authorization", json!({"type": "simple", "superUsers": ["CN=root", "User:admin"]})),
    ]);
    let controller = controller.controller;
    let forgotten = ["alice", "team-a", "my-team-a", "root", "admin", "ANONYMOUS"].map(|name| controller.forgets(name));
    assert_eq!(forgotten, [true, false, true, false, false, false]);
    assert!(!controller.forgets("svc_Orders"), "no KafkaUser could keep this user's password");
    let wrong = json!([{"name": "STRIMZI_IGNORED_USERS_PATTERN", "value": "team-("}]);
    assert!(!Cluster::asking(&[(container, wrong)]).controller.forgets("alice"), "a slip must not delete anybody");
    let source = json!({"configMapKeyRef": {"name": "users", "key": "ignored"}});
    let unread = json!([{"name": "STRIMZI_IGNORED_USERS_PATTERN", "valueFrom": source}]);
    assert!(!Cluster::asking(&[(container, unread)]).controller.forgets("alice"), "the pattern is unknown");
    let elsewhere = [("entityOperator.userOperator.watchedNamespace", json!("apps"))];
    assert!(!Cluster::asking(&elsewhere).controller.forgets("alice"), "her KafkaUser is not looked for");
}

#[test]
fn a_status_keeps_the_time_of_what_did_not_change() {
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", scram()));
    cluster.settle(&mut alice);
    let before = alice.status.clone();
    cluster.now = Timestamp(cluster.now.0 + 60_000);
    cluster.settle(&mut alice);
    assert_eq!(alice.status, before);
}

fn with_password_from(name: &str, key: &str) -> Value {
    let password = json!({"valueFrom": {"secretKeyRef": {"name": name, "key": key}}});
    json!({"authentication": {"type": "scram-sha-512", "password": password}})
}

#[test]
fn the_key_of_a_ca_is_not_copied_as_a_password() {
    let mut mallory = user("mallory", with_password_from("my-cluster-clients-ca", "ca.key"));
    assert_eq!(Cluster::default().settle(&mut mallory).secret, None);
    assert!(messages(mallory.status.json())[0].contains("holds a private key"), "{:#}", mallory.status.json());
}

#[test]
fn rights_are_revoked_while_the_source_of_the_password_is_missing() {
    let mut spec = rule(&json!({}));
    spec["authentication"] = json!({"type": "scram-sha-512"});
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", spec));
    cluster.settle(&mut alice);
    assert_eq!(cluster.rules.len(), 1);
    alice.spec = with_password_from("missing", "password").into();
    cluster.settle(&mut alice);
    assert_eq!((state(alice.status.json()).as_str(), cluster.rules.len()), ("NotReady InvalidResourceException", 0));
}

#[test]
fn a_password_is_not_read_by_an_invalid_name() {
    let mallory = user("mallory", with_password_from("../../other/secrets/a", "password"));
    assert_eq!(ottla_plan::users::secrets(&mallory, &Cluster::default().controller).1, None);
}

#[test]
fn a_copied_password_carries_the_consent_of_its_source_until_it_is_replaced() {
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", with_password_from("database", "password")));
    let consent = |cluster: &Cluster| cluster.stored("alice").annotations.remove(names::PASSWORD_CONSENT);
    let source = Secret { data: [("password".to_owned(), b"chosen".to_vec())].into(), ..Secret::named("database") };
    let shared = Secret { annotations: names::keys([(names::ALLOW_ACCESS_FROM, "shop")]), ..source.clone() };
    for (source, expected) in [(shared, "shop"), (source, "")] {
        cluster.store(&source, &json!({}));
        cluster.settle(&mut alice);
        assert_eq!(consent(&cluster).as_deref(), Some(expected));
    }
    alice.spec = scram().into();
    cluster.settle(&mut alice);
    assert_eq!((cluster.passwords["alice"].as_str(), consent(&cluster).as_deref()), ("chosen", Some("")));
    cluster.secrets.get_mut("alice").unwrap().body["metadata"]["annotations"][FORCE_RENEW] = json!("true");
    cluster.settle(&mut alice);
    assert_eq!((cluster.passwords["alice"].as_str(), consent(&cluster)), (RANDOM, None));
}

#[test]
fn a_password_is_set_again_when_a_change_that_failed_halfway_is_taken_back() {
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", scram()));
    cluster.settle(&mut alice);
    // The brokers accepted a new password, and the API server rejected its Secret.
    cluster.passwords.insert("alice".to_owned(), "never written".to_owned());
    alice.status = ottla_model::condition::not_ready(
        alice.status.json(),
        alice.status.json(),
        ottla_plan::REFUSED,
        "immutable",
        cluster.now,
    )
    .into();
    cluster.settle(&mut alice);
    assert_eq!((cluster.passwords["alice"].as_str(), state(alice.status.json()).as_str()), (RANDOM, "Ready"));
}

#[test]
fn a_prefix_that_no_secret_can_have_is_refused() {
    let mut kafka = crate::support::smallest();
    kafka.spec.json_mut()["entityOperator"] = json!({"userOperator": {"secretPrefix": "Team/"}});
    let status = crate::support::Namespace::default().plan(&kafka, &[]).status;
    assert!(status.to_string().contains("secretPrefix must be the start of a valid Secret name"), "{status:#}");
}
