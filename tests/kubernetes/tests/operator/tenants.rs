//! The team `shop` tries every way past its grant, against the owner and the team `bank`.
//!
//! Deletions in one namespace are handled in order. So a topic is known to stay once a later deletion has happened.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

mod site;

use ottla_test_kubernetes::api_server;
use ottla_test_kubernetes::operator::{SERVING_ROLE, eventually};
use serde_json::{Value, json};

use self::site::{Site, Team};
use crate::shared;

#[test]
fn a_tenant_stays_within_its_grant_and_loses_no_data() {
    let _shared = shared();
    let mut site = Site::start();
    both_sides_consent(&site);
    clients_reach_only_their_own(&site);
    users_gain_nothing(&site);
    caps_hold(&site);
    topics_of_others_stay_theirs(&site);
    a_withdrawn_grant_revokes_users_and_keeps_topics(&site);
    lost_namespaces_keep_their_topics(&mut site);
}

/// Grants each team its prefix, with this quota.
fn grant(site: &Site, teams: &[(&Team, &str)], rate: u32) {
    let grants = teams.iter().map(|(team, prefix)| {
        json!({"namespace": team.namespace, "prefix": prefix, "maxPartitions": 6, "maxStorage": "20Mi", "maxUsers": 2,
            "quotas": {"producerByteRate": rate}})
    });
    site.owner
        .kubectl(&format!("patch kafka c --type=merge -p {}", json!({"spec": {"tenants": Vec::from_iter(grants)}})));
}

fn grant_all(site: &Site, rate: u32) {
    grant(site, &[(&site.shop, "shop."), (&site.bank, "bank."), (&site.lab, "lab.")], rate);
}

/// Returns the spec of a topic that takes 2 MiB for each partition.
fn topic(partitions: u32) -> Value {
    let config = json!({"cleanup.policy": "delete", "retention.bytes": 1 << 20, "segment.bytes": 1 << 20});
    json!({"partitions": partitions, "replicas": 1, "config": config})
}

fn user(authentication: &str, kind: &str, prefix: &str, operations: &[&str]) -> Value {
    let rule = json!({"resource": {"type": kind, "name": prefix, "patternType": "prefix"}, "operations": operations});
    json!({"authentication": {"type": authentication}, "authorization": {"type": "simple", "acls": [rule]}})
}

fn create_topic(team: &Team, name: &str) {
    team.apply("KafkaTopic", &[(name, topic(1))]);
    team.await_ready(&format!("kafkatopic/{name}"));
}

fn await_record_in(site: &Site, team: &Team, topic: &str) {
    let read = || site.ottla(team, &format!("consume {topic} --end")).inspect_err(|error| eprintln!("{error}"));
    eventually(&format!("{topic} has its record"), || read().as_deref() == Ok("record\n"));
}

/// Every team has a user with the name of the owner's super user.
fn both_sides_consent(site: &Site) {
    let Site { owner, shop, bank, lab, .. } = site;
    owner.apply("KafkaUser", &[("admin", json!({"authentication": {"type": "scram-sha-512"}}))]);
    ["scratch", "lab.results"].into_iter().for_each(|name| create_topic(owner, name));
    shop.apply("KafkaUser", &[("admin", user("scram-sha-512", "topic", "shop.", &["Read", "Write"]))]);
    bank.apply("KafkaUser", &[("admin", user("tls", "topic", "bank.", &["Read", "Write"]))]);
    shop.apply("KafkaTopic", &[("shop.orders", topic(1))]);
    shop.await_status("kafkauser/admin", "has no grant");
    shop.await_status("kafkatopic/shop.orders", "has no grant");
    assert!(shop.find("secret/admin").is_null());

    grant_all(site, 1_000_000);
    shop.await_ready("kafkatopic/shop.orders");
    create_topic(bank, "bank.accounts");
    [owner, shop, bank].into_iter().for_each(|team| site.log_in(team));
    // The owner hands a topic over.
    owner.await_status("kafkatopic/lab.results", "ResourceConflict");
    owner.kubectl("delete kafkatopic lab.results scratch");
    create_topic(lab, "lab.results");
    for (team, topic) in [(shop, "shop.orders"), (bank, "bank.accounts"), (owner, "lab.results")] {
        eventually("the broker has the user", || site.ottla(team, &format!("topics describe {topic}")).is_ok());
        site.ottla(team, &format!("produce {topic}")).unwrap();
        await_record_in(site, team, topic);
    }
}

fn clients_reach_only_their_own(site: &Site) {
    for command in [
        "consume bank.accounts --end",
        "consume bank.absent --end",
        "produce bank.accounts",
        "produce shop.automatic",
        "consume shop.orders --end --group bank.readers",
        "topics delete bank.accounts",
        "topics create shop.direct",
        "topics alter shop.orders --partitions 50",
        "topics alter shop.orders --config retention.bytes=10GiB",
        "acls list",
        "quotas describe",
    ] {
        let error = site.ottla(&site.shop, command).expect_err(command);
        assert!(error.to_lowercase().contains("authoriz"), "{command}: {error}");
    }
    assert_eq!(Vec::from_iter(site.topics(&site.shop)), ["shop.orders"]);
    assert_eq!(Vec::from_iter(site.topics(&site.bank)), ["bank.accounts"]);
    let grants = site.shop.try_kubectl(&format!("get kafka c --namespace={}", site.owner.namespace), "");
    assert!(grants.unwrap_err().contains("Forbidden"));
    let metrics = site.operator.as_ref().unwrap().get("/metrics");
    let counted = format!("strimzi_resources{{kind=\"KafkaTopic\",namespace=\"{}\"}} 1", site.bank.namespace);
    assert!(metrics.contains(&counted), "{metrics}");
    let mut of_bank = metrics.lines().filter(|line| line.contains(&site.bank.namespace));
    assert_eq!(of_bank.find(|line| line.contains("accounts") || line.contains("admin")), None);
}

fn users_gain_nothing(site: &Site) {
    let Site { owner, shop, bank, .. } = site;
    let password = json!({"valueFrom": {"secretKeyRef": {"name": "c-cluster-ca-cert", "key": "ca.password"}}});
    let attempts = [
        ("reader", user("tls", "topic", "bank.", &["Read"]), "must start with"),
        ("wide", user("tls", "topic", "s", &["Read"]), "must start with"),
        ("member", user("tls", "group", "bank.", &["Read"]), "must start with"),
        ("fencer", user("tls", "transactionalId", "bank.", &["Write"]), "must start with"),
        ("creator", user("tls", "topic", "shop.", &["Create"]), "may allow only"),
        ("ruler", user("tls", "cluster", "shop.", &["Alter"]), "may allow only"),
        ("greedy", json!({"quotas": {"producerByteRate": 1_000_001}}), "must be at most"),
        (
            "copier",
            json!({"authentication": {"type": "scram-sha-512", "password": password}}),
            "not exist in this namespace",
        ),
    ];
    shop.apply("KafkaUser", &attempts.clone().map(|(name, spec, _)| (name, spec)));
    for (name, _, refusal) in attempts {
        shop.await_status(&format!("kafkauser/{name}"), refusal);
        assert!(shop.find(&format!("secret/{name}")).is_null(), "{name}");
    }
    let rules = site.ottla(owner, "acls list").unwrap();
    assert!(rules.contains(&shop.namespace) && !rules.contains(&format!("CN={}", shop.namespace)), "{rules}");
    for victim in [owner, bank] {
        let user = json!({"apiGroup": "kafka.strimzi.io", "kind": "KafkaUser", "name": "admin", "namespace": victim.namespace});
        shop.apply(
            "KafkaAccess",
            &[("copy", json!({"kafka": {"name": "c", "namespace": owner.namespace}, "user": user}))],
        );
        shop.await_status("kafkaaccess/copy", "does not allow access");
        assert!(shop.find("secret/copy").is_null());
    }
}

fn caps_hold(site: &Site) {
    let shop = &site.shop;
    shop.apply("KafkaUser", &[("second", json!({}))]);
    shop.await_ready("kafkauser/second");
    shop.apply("KafkaUser", &[("third", json!({}))]);
    shop.await_status("kafkauser/third", "at most 2 users");
    shop.kubectl("delete kafkauser third second");

    // A topic counts even without its resource.
    create_topic(shop, "shop.released");
    shop.kubectl("annotate kafkatopic shop.released strimzi.io/managed=false");
    shop.await_status("kafkatopic/shop.released", "Unmanaged");
    shop.kubectl("delete kafkatopic shop.released");
    for (partitions, key, value, refusal) in [
        (5, "retention.bytes", 0, "within 6 partitions (got 5, for a total of 7)"),
        (1, "retention.bytes", 16 << 20, "within 20971520 bytes"),
        (1, "retention.bytes", -1, "must have retention.bytes"),
        (1, "flush.messages", 1, "is not granted"),
    ] {
        let mut spec = topic(partitions);
        spec["config"][key] = json!(value);
        shop.apply("KafkaTopic", &[("shop.large", spec)]);
        shop.await_status("kafkatopic/shop.large", refusal);
    }
    // Each of these fits alone.
    shop.apply("KafkaTopic", &[("shop.one", topic(3)), ("shop.two", topic(3))]);
    shop.await_ready("kafkatopic/shop.one");
    shop.await_status("kafkatopic/shop.two", "within 6 partitions");
}

fn topics_of_others_stay_theirs(site: &Site) {
    let Site { owner, shop, bank, .. } = site;
    site.ottla(owner, "topics create shop_hidden").unwrap();
    shop.apply("KafkaTopic", &["bank.accounts", "shop.hidden"].map(|name| (name, topic(1))));
    shop.apply("KafkaTopic", &[("thief", json!({"topicName": "lab.results", "config": {"retention.ms": 1}}))]);
    for name in ["bank.accounts", "thief"] {
        let refusal = shop.await_status(&format!("kafkatopic/{name}"), "must start with");
        assert!(!refusal.contains(&bank.namespace) && !refusal.contains(&site.lab.namespace), "{refusal}");
    }
    assert!(!shop.await_status("kafkatopic/shop.hidden", "is not available").contains("shop_hidden"));

    // Topics are deleted by id, and a refused resource has none but that in its status.
    let forged = json!({"status": {"topicId": bank.find("kafkatopic/bank.accounts")["status"]["topicId"]}});
    for name in ["thief", "shop.large", "shop.two"] {
        shop.kubectl(&format!("patch kafkatopic {name} --subresource=status --type=merge -p {forged}"));
        shop.kubectl(&format!("patch kafkatopic {name} --type=merge -p {}", json!({"spec": {"partitions": 9}})));
        shop.await_status(&format!("kafkatopic/{name}"), "NotGranted");
    }
    shop.kubectl("delete kafkatopic thief bank.accounts shop.hidden shop.large shop.two shop.one");
    ["shop.one", "scratch"].into_iter().for_each(|topic| site.await_deletion(topic));
    await_record_in(site, bank, "bank.accounts");
    eventually("a deleted user is removed", || !site.ottla(owner, "quotas describe").unwrap().contains("/second"));
}

fn a_withdrawn_grant_revokes_users_and_keeps_topics(site: &Site) {
    let Site { owner, shop, bank, lab, .. } = site;
    shop.kubectl("annotate kafkauser admin strimzi.io/pause-reconciliation=true");
    // A KafkaTopic goes together with the grant, whose removal takes effect late.
    create_topic(shop, "shop.kept");
    owner.kubectl("annotate kafka c strimzi.io/pause-reconciliation=true");
    grant(site, &[(bank, "bank."), (lab, "lab.")], 1_000_000);
    shop.kubectl("delete kafkatopic shop.kept");
    eventually("the deletion is handled", || !site.record(shop)["data"].to_string().contains("shop.kept"));
    assert!(site.topics(shop).contains("shop.kept"));
    owner.kubectl("annotate kafka c strimzi.io/pause-reconciliation-");
    shop.await_status("kafkatopic/shop.orders", "has no grant");
    eventually("the user cannot log in", || site.ottla(shop, "topics list").is_err());
    assert!(!site.ottla(owner, "acls list").unwrap().contains(&shop.namespace));
    site.await_record(shop, false);
    shop.kubectl("delete kafkatopic shop.orders");

    grant_all(site, 1_000_000);
    shop.kubectl("annotate kafkauser admin strimzi.io/pause-reconciliation-");
    await_record_in(site, shop, "shop.orders");
}

/// While no operator runs, `shop` deletes a KafkaTopic, `bank` locks the operator out, and `lab` is created anew.
fn lost_namespaces_keep_their_topics(site: &mut Site) {
    create_topic(&site.shop, "shop.last");
    site.await_record(&site.lab, true);
    site.operator = None;
    site.shop.kubectl("delete kafkatopic shop.last");
    site.bank.kubectl(&format!("delete rolebinding {}-{SERVING_ROLE}", site.owner.namespace));
    // This control plane has no namespace controller.
    let (server, lab) = (api_server(), &site.lab.namespace);
    site.lab.kubectl("delete kafkatopics --all");
    server.run(&["delete", "namespace", lab, "--wait=false"]);
    let finalized = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": lab}}).to_string();
    server
        .try_run(&["replace", "--raw", &format!("/api/v1/namespaces/{lab}/finalize"), "-f", "-"], &finalized)
        .unwrap();
    server.run(&["create", "namespace", lab]);
    grant_all(site, 777_777);
    site.start_operator();

    site.await_deletion("shop.last");
    site.await_record(&site.lab, false);
    eventually("the lower quota reaches the unreadable namespace", || {
        let quotas = site.ottla(&site.owner, "quotas describe").unwrap();
        quotas.lines().any(|line| line.contains(&site.bank.namespace) && line.contains("777777"))
    });
    await_record_in(site, &site.bank, "bank.accounts");
    await_record_in(site, &site.owner, "lab.results");

    // A namespace is deleted while the operator runs.
    create_topic(&site.shop, "shop.orders");
    server.run(&["delete", "namespace", &site.shop.namespace, "--wait=false"]);
    site.shop.kubectl("delete kafkatopics --all");
    site.await_record(&site.shop, false);
    await_record_in(site, &site.owner, "shop.orders");
}
