//! Tests of the user controller against a fake API server and a fake broker: the resulting users, and the number of
//! requests.

mod broker;

use std::collections::BTreeSet;

use ottla_administration::users::REMOVALS_MAX;
use ottla_crds::raw::Kafka;
use ottla_plan::{Action, Plan, Question, World, plan_kafka};
use ottla_wire::ApiKey;
use serde_json::json;

use self::broker::Broker;
use super::*;
use crate::fake_api::{NAMESPACE, Server, State};
use crate::members::GRACE;
use crate::session::KNOWN_MAX;

/// Returns the plan for a new Kafka resource.
fn plan_of(server: &Server) -> Plan {
    let spec = json!({
        "kafka": {
            "replicas": 1,
            "listeners": [{"name": "plain", "port": 9092, "type": "internal", "tls": false}],
            "storage": {"type": "ephemeral"},
            "authorization": {"type": "simple", "superUsers": ["CN=root", "admin"]},
        },
        "entityOperator": {"userOperator": {"reconciliationIntervalMs": 3_600_000}},
    });
    let (kafka, settings, mut world) =
        (Kafka::new(NAMESPACE, "my-cluster", spec), server.context().settings.plan, World::default());
    loop {
        let plan = plan_kafka(&kafka, &[], &world, &settings, now());
        if plan.questions.is_empty() {
            return plan;
        }
        for question in plan.questions {
            assert!(matches!(question, Question::PrivateKey { .. }), "{question}");
            let key = ottla_pki::PrivateKey::sample().unwrap();
            world.learn(question, ottla_plan::Answer::PrivateKey(key));
        }
    }
}

/// Runs an operator until `work` completes. Creates the cluster's Secrets first.
async fn operate(server: &Server, broker: &Broker, work: impl Future<Output = ()>) {
    let context = Arc::new(server.context());
    let plan = plan_of(server);
    if server.state().secrets.is_empty() {
        let applied = plan.actions.into_iter().filter_map(|action| match action {
            Action::Apply(object) if object.key.kind == ObjectKind::Secret => Some((object.key.name, object.body)),
            _ => None,
        });
        server.state().secrets.extend(applied);
    }
    let link = Link::new(ottla_plan::Access::plaintext(&broker.address), None, true).with_users(plan.users);
    context.clusters.learn(NAMESPACE, "my-cluster", link);
    let running = run(context, Some(NAMESPACE.to_owned()), std::future::pending());
    tokio::select! {
        () = running => panic!("the controller stopped unexpectedly"),
        done = tokio::time::timeout(Duration::from_secs(60), work) => done.expect("it takes too long"),
    }
}

fn spec(authentication: &str) -> Value {
    let rule = json!({"resource": {"type": "topic", "name": "my-topic"}, "operation": "Read"});
    let authorization = json!({"type": "simple", "acls": [rule]});
    json!({"spec": {"authentication": {"type": authentication}, "authorization": authorization}})
}

fn is_ready(state: &State, name: &str) -> bool {
    state.resources[name]["status"]["conditions"][0]["type"] == "Ready"
}

fn all_ready(state: &State) -> bool {
    state.resources.keys().all(|name| is_ready(state, name))
}

fn principals(broker: &Broker) -> Vec<String> {
    broker.state().rules.iter().map(|(principal, _)| principal.clone()).collect()
}

#[tokio::test]
async fn the_number_of_requests_follows_what_changed_and_not_what_exists() {
    const USERS: usize = 400;
    let (server, broker) = (Server::start().await, Broker::start().await);
    let name = |number: usize| format!("user-{number:04}");
    (0..USERS).for_each(|number| server.state().apply(&name(number), &spec("tls")));
    let began = Instant::now();
    operate(&server, &broker, server.until(all_ready)).await;
    assert_eq!(broker.state().rules.len(), USERS);
    let asked = std::mem::take(&mut broker.state().requests);
    // One request opens the connection, and three read rules, passwords and quotas whenever the cache has expired.
    let reads = if began.elapsed() < KNOWN_MAX { 1 } else { USERS / 200 };
    assert!(asked.len() <= 1 + 3 * reads + USERS / 200, "{asked:?} for {USERS} new users");
    let requests = std::mem::take(&mut server.state().requests);
    let (secrets, statuses) = (requests["PATCH secrets"], requests["PATCH kafkausers/status"]);
    assert_eq!((secrets, statuses), (USERS, USERS), "{requests:?}");

    // A restarted operator has nothing to do. Change one user, so that there is something to wait for.
    server.state().apply(&name(7), &json!({"metadata": {"generation": 2}, "spec": {"authorization": null}}));
    operate(&server, &broker, server.until(|state| state.resources[&name(7)]["status"]["observedGeneration"] == 2))
        .await;
    let requests = &server.state().requests;
    assert_eq!((requests.get("PATCH secrets"), requests["PATCH kafkausers/status"]), (None, 1), "{requests:?}");
    let changes: Vec<ApiKey> =
        broker.state().requests.iter().copied().filter(|api| *api == ApiKey::DeleteAcls).collect();
    assert_eq!((changes.len(), broker.state().rules.len()), (1, USERS - 1));
}

#[tokio::test]
async fn brokers_forget_a_user_whose_resource_is_deleted_and_one_that_never_had_any() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    let rule = |principal: &str| (principal.to_owned(), "my-topic".to_owned());
    let others = ["User:stray", "User:CN=root", "User:CN=node,O=x", "User:*"].map(rule);
    broker.state().rules.extend(others);
    broker.state().passwords.insert("stray".to_owned(), Vec::new());
    ["deleted", "replaced", "kept"].iter().for_each(|name| server.state().apply(name, &spec("scram-sha-512")));
    let kept = ["User:*", "User:CN=node,O=x", "User:CN=root"];
    operate(&server, &broker, async {
        server.until(all_ready).await;
        let of_users = ["User:deleted", "User:kept", "User:replaced"];
        assert_eq!(principals(&broker), [&kept[..], &of_users].concat());
        let mut before = broker.state().passwords.clone();
        assert_eq!(before.keys().collect::<Vec<_>>(), ["deleted", "kept", "replaced"]);
        let password = || server.state().secrets["replaced"]["data"]["password"].as_str().unwrap().to_owned();
        let old_password = password();
        ["deleted", "replaced"].iter().for_each(|name| server.state().delete(name));
        server.state().apply("replaced", &spec("scram-sha-512"));
        server.until(all_ready).await;
        assert_eq!(password(), old_password);
        // It is sent again with a new salt, because a restore may have replaced it.
        before.insert("replaced".to_owned(), broker.state().passwords["replaced"].clone());
        assert_eq!(broker.state().passwords, before, "a resource that comes back at once keeps its user");
        tokio::time::pause();
        tokio::time::advance(GRACE).await;
        tokio::time::resume();
        // Wait for the pass that deletes the user.
        while broker.state().passwords.contains_key("deleted") {
            tokio::task::yield_now().await;
        }
    })
    .await;
    assert_eq!(principals(&broker), [&kept[..], &["User:kept", "User:replaced"]].concat());
}

#[tokio::test]
async fn a_deleted_super_user_loses_its_password_and_nobody_loses_a_denial() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    let denials = ["User:admin", "User:stray"].map(|principal| (principal.to_owned(), "denied".to_owned()));
    broker.state().rules.extend(denials.clone());
    server.state().apply("admin", &spec("scram-sha-512"));
    operate(&server, &broker, async {
        server.until(all_ready).await;
        server.state().delete("admin");
        // Once this user is ready, the operator has seen the deletion.
        server.state().apply("later", &json!({"spec": {}}));
        server.until(all_ready).await;
        tokio::time::pause();
        tokio::time::advance(GRACE).await;
        tokio::time::resume();
        while broker.state().passwords.contains_key("admin") {
            tokio::task::yield_now().await;
        }
    })
    .await;
    assert_eq!(broker.state().rules, BTreeSet::from(denials));
}

#[tokio::test]
async fn a_super_user_that_is_deleted_while_no_operator_runs_loses_its_password() {
    for was_marked in [true, false] {
        let (server, broker) = (Server::start().await, Broker::start().await);
        broker.state().passwords.insert("root".to_owned(), b"set by hand".into());
        server.state().apply("admin", &spec("scram-sha-512"));
        operate(&server, &broker, server.until(all_ready)).await;
        let restart = async |witness: &str| {
            server.state().apply(witness, &json!({"spec": {}}));
            operate(&server, &broker, server.until(all_ready)).await;
        };
        if !was_marked {
            // Strimzi sets no mark. Adding it must not touch the password, or the user's tokens would end.
            broker.state().passwords.remove("KafkaUser:admin").unwrap();
            let password = broker.state().passwords["admin"].clone();
            restart("first").await;
            assert_eq!(broker.state().passwords["admin"], password);
        }
        server.state().delete("admin");
        restart("second").await;
        assert_eq!(Vec::from_iter(broker.state().passwords.keys()), ["root"]);

        broker.state().passwords.insert("admin".to_owned(), b"set by hand".into());
        restart("third").await;
        assert_eq!(Vec::from_iter(broker.state().passwords.keys()), ["admin", "root"]);
    }
}

#[tokio::test]
async fn a_refused_user_does_not_take_the_password_of_an_administrator_with_it() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    broker.state().passwords.insert("admin".to_owned(), b"set by hand".into());
    broker.state().refused = Some("User:admin");
    server.state().apply("admin", &spec("scram-sha-512"));
    operate(&server, &broker, server.until(|state: &State| state.resources["admin"]["status"].is_object())).await;
    assert_eq!(Vec::from_iter(broker.state().passwords.keys()), ["admin"]);
}

#[tokio::test]
async fn a_refusal_is_reported_on_the_affected_user_only() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    broker.state().refused = Some("User:CN=odd");
    ["even", "odd"].iter().for_each(|name| server.state().apply(name, &spec("tls")));
    let told = |state: &State| state.resources["odd"]["status"].is_object() && is_ready(state, "even");
    operate(&server, &broker, server.until(told)).await;
    let conditions = server.state().resources["odd"]["status"]["conditions"].clone();
    assert_eq!((&conditions[0]["type"], &conditions[0]["reason"]), (&json!("NotReady"), &json!("KafkaError")));
    assert!(conditions[0]["message"].as_str().unwrap().contains("CreateAcls refused"), "{conditions}");
    let secrets: BTreeSet<String> = server.state().secrets.keys().filter(|name| !name.contains('-')).cloned().collect();
    assert_eq!(secrets, BTreeSet::from(["even".to_owned()]), "nobody gets credentials for rights that are missing");
}

#[tokio::test]
async fn a_user_whose_secret_cannot_be_read_is_told_so() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    server.state().forbidden_secret = Some("alice");
    server.state().apply("alice", &spec("scram-sha-512"));
    operate(&server, &broker, server.until(|state| state.resources["alice"]["status"].is_object())).await;
    let status = server.state().resources["alice"]["status"].clone();
    let condition = &status["conditions"][0];
    assert_eq!((&condition["type"], &condition["reason"]), (&json!("NotReady"), &json!(REFUSED)));
    assert!(condition["message"].as_str().unwrap().ends_with("alice in a: forbidden"), "{status}");
    assert_eq!(status["observedGeneration"], 1);
    assert!(broker.state().passwords.is_empty());
}

#[tokio::test]
async fn users_of_a_cluster_that_manages_none_are_told_so() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    server.state().apply("alice", &spec("tls"));
    let context = Arc::new(server.context());
    context.clusters.learn(
        NAMESPACE,
        "my-cluster",
        Link::new(ottla_plan::Access::plaintext(&broker.address), None, true),
    );
    tokio::select! {
        () = run(context, None, std::future::pending()) => panic!("the controller stopped unexpectedly"),
        () = server.until(|state| state.resources["alice"]["status"].is_object()) => {}
    }
    let message = server.state().condition("alice").1;
    assert_eq!(
        message,
        format!(
            "Kafka {NAMESPACE}/my-cluster does not manage users: add `userOperator: {{}}` to its spec.entityOperator"
        )
    );
    assert!(broker.state().requests.is_empty() && server.state().secrets.is_empty());
}

#[tokio::test]
async fn acls_stay_where_the_operator_does_not_manage_them() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    broker.state().rules.extend([("User:stray".to_owned(), "my-topic".to_owned())]);
    broker.state().passwords.insert("stray".to_owned(), Vec::new());
    server.state().apply("alice", &spec("scram-sha-512"));
    let context = Arc::new(server.context());
    let users = plan_of(&server).users.map(|users| UserController { manages_acls: false, ..users });
    let link = Link::new(ottla_plan::Access::plaintext(&broker.address), None, true).with_users(users);
    context.clusters.learn(NAMESPACE, "my-cluster", link);
    tokio::select! {
        () = run(context, Some(NAMESPACE.to_owned()), std::future::pending()) => panic!("the controller stopped unexpectedly"),
        () = server.until(|state| state.resources["alice"]["status"].is_object()) => {}
    }
    assert_eq!(principals(&broker), ["User:stray"]);
    assert!(!broker.state().passwords.contains_key("stray"));
}

#[tokio::test]
async fn a_refused_rule_widens_no_rights_and_changes_no_password() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    let held = |topic: &str| ("User:alice".to_owned(), topic.to_owned());
    broker.state().rules.extend(["kept", "revoked", "denied-old"].map(held));
    broker.state().passwords.insert("alice".to_owned(), b"old".to_vec());
    broker.state().refused = Some("denied-new");
    let rule = |kind: &str, topic: &str| json!({"type": kind, "resource": {"type": "topic", "name": topic}, "operation": "Read"});
    let mut alice = spec("scram-sha-512");
    alice["spec"]["authorization"]["acls"] =
        json!([rule("allow", "kept"), rule("allow", "*"), rule("deny", "denied-new")]);
    server.state().apply("alice", &alice);
    let status = json!({"username": "alice", "appliedDenials": ["READ on TOPIC:LITERAL:denied-old from *"]});
    server.state().resources.get_mut("alice").unwrap()["status"] = status;
    operate(&server, &broker, server.until(|state| state.resources["alice"]["status"]["conditions"].is_array())).await;
    assert_eq!(broker.state().rules, BTreeSet::from(["kept", "denied-old"].map(held)));
    assert_eq!(broker.state().passwords["alice"], b"old");
}

#[tokio::test]
async fn old_rules_stay_while_new_ones_fail_for_a_passing_reason() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    let old = BTreeSet::from([("User:alice".to_owned(), "*".to_owned())]);
    broker.state().rules.clone_from(&old);
    broker.state().refused = Some("my-topic");
    broker.state().refusal = Some(ottla_wire::ErrorCode::NotController);
    server.state().apply("alice", &spec("scram-sha-512"));
    operate(&server, &broker, async {
        while broker.state().requests.iter().filter(|api| **api == ApiKey::CreateAcls).count() < 2 {
            tokio::task::yield_now().await;
        }
    })
    .await;
    assert_eq!(broker.state().rules, old);
}

#[tokio::test]
async fn users_beyond_the_limit_of_one_pass_are_removed_without_waiting_for_the_interval() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    broker.state().passwords.extend((0..=REMOVALS_MAX).map(|number| (format!("user-{number}"), Vec::new())));
    operate(&server, &broker, async {
        while !broker.state().passwords.is_empty() {
            tokio::task::yield_now().await;
        }
    })
    .await;
}

#[tokio::test]
async fn users_are_restored_as_soon_as_brokers_that_lost_them_are_ready_again() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    server.state().apply("alice", &spec("scram-sha-512"));
    let (context, users) = (Arc::new(server.context()), plan_of(&server).users);
    let learn = |is_ready| {
        let link = Link::new(ottla_plan::Access::plaintext(&broker.address), None, is_ready);
        context.clusters.learn(NAMESPACE, "my-cluster", link.with_users(users.clone()));
    };
    learn(true);
    let work = async {
        server.until(all_ready).await;
        learn(false);
        broker.state().rules.clear();
        broker.state().passwords.clear();
        learn(true);
        while broker.state().passwords.is_empty() {
            tokio::task::yield_now().await;
        }
    };
    tokio::select! {
        () = run(Arc::clone(&context), None, std::future::pending()) => panic!("the controller stopped unexpectedly"),
        done = tokio::time::timeout(Duration::from_secs(60), work) => done.expect("the user is restored"),
    }
    assert_eq!(principals(&broker), ["User:alice"]);
}

#[tokio::test]
async fn a_user_that_was_ready_under_strimzi_reports_that_its_cluster_is_gone() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    server.state().apply("old", &spec("tls"));
    operate(&server, &broker, server.until(all_ready)).await;
    server.state().attribute_to_strimzi("old");
    operate(&server, &broker, async {
        // Passes run one at a time, so the first is over when the second of these users is ready.
        for name in ["second", "third"] {
            server.state().apply(name, &spec("tls"));
            server.until(all_ready).await;
        }
    })
    .await;
    let old: CompactUser = serde_json::from_value(server.state().resources["old"].clone()).unwrap();
    let gone = crate::unserved::Served::Nowhere { why: "there is no Kafka".to_owned(), is_certain: true };
    assert!(gone.why_not(&old.resource()).is_some());
}

/// Returns the reason, the kind of the resource and the note of each event so far.
fn events(state: &State) -> Vec<[&str; 3]> {
    let fields = state.published.iter().map(|event| [&event["reason"], &event["regarding"]["kind"], &event["note"]]);
    fields.map(|fields| fields.map(|field| field.as_str().unwrap())).collect()
}

#[tokio::test]
async fn a_changed_secret_takes_effect_long_before_the_periodic_pass() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    let mut bob = spec("scram-sha-512");
    bob["spec"]["authentication"]["password"] = json!({"valueFrom": {"secretKeyRef": {"name": "own", "key": "text"}}});
    let own = |text: &str| json!({"metadata": {"name": "own", "resourceVersion": text}, "data": {"text": text}});
    operate(&server, &broker, async {
        server.state().secrets.insert("own".to_owned(), own("b25l"));
        server.state().apply("alice", &spec("scram-sha-512"));
        server.state().apply("bob", &bob);
        server.until(all_ready).await;
        let before = broker.state().passwords.clone();
        server.state().secrets.insert("own".to_owned(), own("dHdv"));
        server.state().secrets.entry("alice".to_owned()).and_modify(|secret| {
            secret["metadata"]["annotations"][ottla_pki::FORCE_RENEW] = json!("true");
            secret["metadata"]["resourceVersion"] = json!("2");
        });
        tokio::time::pause();
        tokio::time::advance(poll::INTERVAL).await;
        tokio::time::resume();
        server.until(|state| state.published.len() == 2).await;
        assert!(["alice", "bob"].iter().all(|name| broker.state().passwords[*name] != before[*name]));
    })
    .await;
    assert!(events(&server.state()).iter().all(|event| event[..2] == ["PasswordChanged", "KafkaUser"]));
}

#[tokio::test]
async fn deleted_users_share_an_event_on_their_kafka() {
    let (server, broker) = (Server::start().await, Broker::start().await);
    broker.state().passwords.extend(["one", "two"].map(|name| (name.to_owned(), Vec::new())));
    operate(&server, &broker, server.until(|state| !state.published.is_empty())).await;
    let note = "users without a KafkaUser have lost their permissions, quotas and passwords (2 in all): one, two";
    assert_eq!(events(&server.state()), [["UserDeleted", "Kafka", note]]);
}
