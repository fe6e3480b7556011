//! A running Strimzi cluster is adopted and returned. The operator is interrupted after every write.

mod gaps;
mod releases;
mod restarts;
mod tiered;

use ottla_config::catalogue::{DELETION_PROTECTION_KEY, DISKLESS_KEY};
use ottla_model::view::Meta;
use ottla_model::{ObjectKind, names};
use ottla_plan::adoption::{self, Custody};
use ottla_plan::question::ObservedPartition;
use ottla_vocabulary::NodeId;
use serde_json::json;

use crate::support::strimzi::{PAUSE, Strimzi, VOTERS};
use crate::support::{NOW, assert_same, shown, state, with};

fn configuration(cluster: &Strimzi) -> &str {
    let config = cluster.namespace.world.named(ObjectKind::ConfigMap, "my-cluster-a-config").unwrap();
    config["data"]["my-cluster-a-0.tls.properties"].as_str().unwrap()
}

#[test]
fn a_cluster_that_nobody_asked_for_is_left_alone_with_its_status() {
    let mut cluster = Strimzi::new();
    cluster.is_running = false;
    assert!(!cluster.step());
    assert_eq!(cluster.namespace.plan(&cluster.kafka, &cluster.pools).access, None);
    cluster.annotate(PAUSE, "true");
    assert!(!cluster.step(), "the user's own pause stays");
}

#[test]
fn a_return_from_any_step_leaves_no_trace() {
    let mut cluster = Strimzi::new();
    cluster.ask("false");
    let (objects, metadata) = (shown(&cluster.namespace.world), cluster.kafka.metadata.clone());
    cluster.annotate(adoption::ADOPT, "true");
    while cluster.step() {
        let mut back = cluster.clone();
        back.kafka.spec.json_mut()["kafka"]["listeners"] = json!("a return needs no valid spec");
        back.ask("false");
        assert_same(&shown(&back.namespace.world), &objects, "after the return");
        assert_eq!(back.kafka.metadata, metadata);
    }
    assert_eq!(cluster.adopted().len(), 5);
}

#[test]
fn a_number_holds_the_cluster_mixed_and_brokers_go_first() {
    let mut cluster = Strimzi::new();
    let progress = cluster.ask("3");
    assert!(progress.starts_with("Adopted 3 of 5 nodes") && progress.contains("expire at 2027"), "{progress}");
    assert_eq!(cluster.adopted(), ["my-cluster-a-0", "my-cluster-b-3", "my-cluster-b-4"]);
    let text = configuration(&cluster);
    assert!(text.contains(VOTERS) && !text.contains("bootstrap.servers"), "{text}");
    assert!(text.contains("User:CN=my-cluster-entity-user-operator,O=io.strimzi"), "{text}");
    cluster.ask("1");
    assert_eq!(cluster.adopted(), ["my-cluster-b-3"]);
    let pod = cluster.namespace.world.named(ObjectKind::Pod, "my-cluster-b-3").unwrap();
    assert_eq!(Meta::of(pod).label("strimzi.io/pod-name"), Some("my-cluster-b-3"), "its Service selects it");
    assert!(pod["spec"]["containers"][0]["ports"].to_string().contains("tcp-theirs"), "its Service finds the port");
    assert!(!configuration(&cluster).contains("broker.session.timeout.ms"), "Apache's brokers need the default");

    cluster.kafka.metadata.annotations.as_mut().unwrap().remove(PAUSE);
    assert!(cluster.ask("1").contains("Strimzi takes the nodes back"));
    assert_eq!(cluster.kafka.annotation(PAUSE), None);
}

#[test]
fn a_confirmed_cluster_keeps_its_id_authorities_claims_and_user() {
    let mut cluster = Strimzi::new();
    let kept = |cluster: &Strimzi| {
        let claims = cluster.namespace.world.of_kind(ObjectKind::PersistentVolumeClaim);
        let claims = Vec::from_iter(claims.map(|(_, claim)| Meta::of(claim).uid().to_owned()));
        let authorities = ["cluster", "clients"].map(|ca| cluster.namespace.data(&format!("my-cluster-{ca}-ca")));
        (cluster.kafka.status.json()["clusterId"].clone(), claims, authorities)
    };
    let before = kept(&cluster);
    assert_eq!(cluster.ask("confirm"), "Confirming: waiting for the controllers to raise kraft.version");
    assert!(configuration(&cluster).contains(VOTERS) && configuration(&cluster).contains("bootstrap.servers"));
    cluster.namespace.has_static_quorum = false;
    assert!(cluster.ask("false").starts_with("Confirmed; stop Strimzi"), "there is no way back");
    assert_eq!(cluster.kafka.annotation(PAUSE), Some("true"));

    cluster.is_running = false;
    cluster.kafka.metadata.annotations.as_mut().unwrap().remove(PAUSE);
    cluster.ask("confirm");
    assert_eq!(Vec::from_iter(cluster.kafka.metadata.annotations.as_ref().unwrap().keys()), [adoption::ADOPT]);
    assert_eq!((state(cluster.kafka.status.json()).as_str(), kept(&cluster)), ("Ready", before));
    assert!(!configuration(&cluster).contains(VOTERS) && !configuration(&cluster).contains("entity-user-operator"));
    for (key, body) in cluster.namespace.world.iter() {
        assert!(Meta::of(body).has_our_labels("my-cluster") && !Meta::of(body).is_owned_by("pool"), "{key}");
        assert!(key.kind != ObjectKind::Pod || body["spec"]["securityContext"]["runAsUser"] == 1001, "{key}");
    }
}

#[test]
fn the_status_follows_the_metadata_version_of_an_adopted_cluster_even_on_openshift() {
    let mut cluster = Strimzi::new();
    cluster.namespace.settings.assigned_users = true;
    cluster.kafka.spec.json_mut()["kafka"]["metadataVersion"] = json!("4.3-IV0");
    cluster.namespace.metadata_version = Some("4.3-IV0");
    cluster.ask("confirm");
    cluster.namespace.has_static_quorum = false;
    cluster.ask("confirm");
    cluster.is_running = false;
    let expect = |cluster: &mut Strimzi, version: &str, has_warning: bool| {
        while cluster.step() {}
        let status = cluster.kafka.status.json();
        assert_eq!(status["kafkaMetadataVersion"], version);
        assert_eq!(status["conditions"].to_string().contains("KafkaMetadataVersion"), has_warning, "{status}");
    };
    for annotation in [PAUSE, adoption::ADOPT] {
        cluster.kafka.metadata.annotations.as_mut().unwrap().remove(annotation);
    }
    expect(&mut cluster, "4.3-IV0", false);
    cluster.kafka.spec.json_mut()["kafka"]["metadataVersion"] = json!("4.4");
    expect(&mut cluster, "4.3-IV0", true);
    cluster.namespace.metadata_version = Some("4.4-IV2");
    cluster.namespace.silence = Some("no answer".to_owned());
    expect(&mut cluster, "4.3-IV0", true);
    cluster.namespace.silence = None;
    expect(&mut cluster, "4.4-IV2", false);
}

#[test]
fn dynamic_settings_of_strimzi_that_the_spec_omits_are_removed_once() {
    let mut cluster = Strimzi::new();
    let broker = Some(NodeId(3));
    let kept = (broker, "leader.replication.throttled.rate");
    let set = [(None, "log.retention.ms"), (broker, "log.retention.ms"), (broker, "message.max.bytes"), kept];
    cluster.namespace.dynamic.extend(set.map(|(scope, key)| ((scope, key.to_owned()), "7".to_owned())));
    cluster.ask("confirm");
    cluster.namespace.has_static_quorum = false;
    cluster.ask("confirm");
    assert_eq!(Vec::from_iter(cluster.namespace.dynamic.keys().map(|(scope, key)| (*scope, key.as_str()))), [kept]);

    cluster.namespace.dynamic.insert((None, "log.retention.ms".to_owned()), "8".to_owned());
    cluster.namespace.world.remove(&ObjectKind::Pod.named("my-cluster-b-3"));
    cluster.ask("confirm");
    assert_eq!(cluster.namespace.dynamic.len(), 2, "this one is an administrator's");
}

#[test]
fn an_adoption_keeps_the_dynamic_retention_that_the_spec_omits() {
    let mut cluster = Strimzi::new();
    let kept = [("log.cleanup.policy", "compact"), ("log.retention.ms", "-1")];
    cluster.namespace.dynamic.extend(kept.map(|(key, value)| ((None, key.to_owned()), value.to_owned())));
    let expected = cluster.namespace.dynamic.clone();
    cluster.namespace.dynamic.insert((Some(NodeId(3)), "log.retention.ms".to_owned()), "7".to_owned());
    cluster.ask("confirm");
    cluster.namespace.has_static_quorum = false;
    cluster.ask("confirm");
    assert_eq!(cluster.namespace.dynamic, expected);
}

#[test]
fn a_node_that_does_not_start_stops_the_adoption_and_can_be_returned() {
    let mut cluster = Strimzi::new();
    cluster.is_ottla_broken = true;
    assert!(cluster.ask("confirm").ends_with("my-cluster-b-3 to become ready: CrashLoopBackOff"));
    assert_eq!(cluster.adopted(), ["my-cluster-b-3"]);
    cluster.namespace.silence = Some("no answer".to_owned());
    assert_eq!((cluster.ask("false").as_str(), cluster.adopted().len()), ("", 0));
}

#[test]
fn no_pod_is_replaced_while_a_replica_or_voter_lags_or_nobody_would_create_it() {
    let mut start = Strimzi::new();
    start.ask("1");
    let holds = |change: fn(&mut Strimzi), request: &str, why: &str| {
        let mut cluster = start.clone();
        change(&mut cluster);
        let progress = cluster.ask(request);
        assert!(progress.contains(why), "{progress}");
        assert_eq!(cluster.adopted(), ["my-cluster-b-3"]);
    };
    let lag = |cluster: &mut Strimzi| {
        let (replicas, in_sync) = (vec![NodeId(3), NodeId(4)], vec![NodeId(3)]);
        cluster.namespace.partitions.push(ObservedPartition {
            name: "t-0".to_owned(),
            replicas,
            in_sync,
            in_sync_min: 1,
        });
    };
    holds(|cluster| cluster.namespace.lagging = [NodeId(2)].into(), "true", "controller 2");
    for request in ["true", "false"] {
        holds(lag, request, "partition t-0");
        holds(|cluster| cluster.is_running = false, request, "it must be running");
        holds(|cluster| cluster.namespace.silence = Some("no answer".to_owned()), request, "no answer");
    }
    holds(|_| {}, "yes", "(got \"yes\")");
}

#[test]
fn a_network_policy_that_nobody_would_maintain_blocks_the_adoption_but_no_return() {
    let (mut cluster, policy) = (Strimzi::new(), ObjectKind::NetworkPolicy.named("my-cluster-network-policy-kafka"));
    cluster.ask("true");
    cluster.namespace.settings.network_policies = false;
    for (request, adopted) in [("confirm", 5), ("true", 0)] {
        let progress = cluster.ask(request);
        assert!(progress.starts_with(&format!("Blocked: {policy} is Strimzi's")), "{progress}");
        assert_eq!(cluster.adopted().len(), adopted);
        assert_eq!(cluster.ask("false"), "");
    }
    cluster.namespace.world.remove(&policy);
    assert!(cluster.ask("true").starts_with("Adopted 5 of 5"));
}

#[test]
fn a_diskless_topic_of_kafka_blocks_the_adoption() {
    let mut cluster = Strimzi::new();
    cluster.namespace.topic_values.insert(DISKLESS_KEY, names::keys([("plain", "false"), ("t", "true")]));
    let progress = cluster.ask("true");
    assert!(progress.starts_with("Blocked: topic t has diskless.enable=true"), "{progress}");
    assert_eq!(cluster.adopted().len(), 0);
    cluster.namespace.topic_values.get_mut(DISKLESS_KEY).unwrap().remove("t");
    assert!(cluster.ask("true").starts_with("Adopted 5 of 5"));
}

/// Returns a cluster whose nodes are all Ottla's, and would return to a version of Kafka.
fn adopted_from(version: &str) -> Strimzi {
    let mut cluster = Strimzi::new();
    let objects = Vec::from_iter(cluster.namespace.world.iter().map(|(key, body)| (key.clone(), body.to_string())));
    for (key, text) in objects {
        let body = serde_json::from_str(&text.replace("\"4.3.1\"", &format!("{version:?}"))).unwrap();
        cluster.namespace.world.insert(ottla_model::Object { key, body });
    }
    cluster.ask("true");
    cluster
}

#[test]
fn the_progress_of_a_trial_warns_of_settings_that_strimzi_cannot_take_back() {
    let mut cluster = Strimzi::new();
    let plain = cluster.ask("true");
    cluster.annotate("ottla.io/storage-max", "1Ti");
    cluster.namespace.topic_values.insert(DELETION_PROTECTION_KEY, names::keys([("t", "true")]));
    let progress = cluster.ask("true");
    let warnings = progress.strip_prefix(&plain).unwrap();
    assert!(warnings.contains("ottla.io/storage-max takes effect only after the confirmation"), "{progress}");
    assert!(warnings.contains("topic t has ottla.deletion.protection"), "{progress}");
}

#[test]
fn a_return_removes_the_keys_of_the_protection_and_the_trash_without_waiting_for_that() {
    for (version, left) in [("4.2.1", 0), ("4.3.1", 2)] {
        let mut cluster = adopted_from(version);
        for (key, value) in [(DELETION_PROTECTION_KEY, "true"), (ottla_config::trash::RETENTION, "1")] {
            cluster.namespace.topic_values.insert(key, names::keys([("t", value)]));
        }
        cluster.annotate(adoption::ADOPT, "false");
        let plan = cluster.namespace.plan(&cluster.kafka, &cluster.pools);
        assert_eq!(plan.actions[0].target().kind, ObjectKind::StrimziPodSet, "{plan}");
        plan.actions.iter().for_each(|action| cluster.namespace.act(action));
        assert_eq!(cluster.namespace.topic_values.values().flatten().count(), left, "{plan}");
        assert_eq!((cluster.ask("false").as_str(), cluster.adopted().len()), ("", 0));
    }
}

#[test]
fn a_return_waits_only_while_kafka_would_refuse_changes_to_a_topic_and_the_cluster_is_well() {
    for (version, is_silent, is_blocked) in [("4.2.1", false, true), ("4.3.1", false, false), ("4.2.1", true, false)] {
        let mut cluster = adopted_from(version);
        cluster.namespace.topic_values.insert(DISKLESS_KEY, names::keys([("t", "false")]));
        cluster.namespace.silence = is_silent.then(|| "no answer".to_owned());
        let progress = cluster.ask("false");
        let expected = "Blocked: topic t has diskless.enable=false, so Kafka 4.2.1 would refuse";
        assert_eq!(progress.starts_with(expected), is_blocked, "{version}: {progress}");
        assert_eq!(cluster.adopted().len(), if is_blocked || is_silent { 5 } else { 0 });
        (cluster.namespace.topic_values, cluster.namespace.silence) = Default::default();
        assert_eq!((cluster.ask("false").as_str(), cluster.adopted().len()), ("", 0));
    }
}

#[test]
fn the_check_names_a_load_balancer_that_would_become_private() {
    let Strimzi { namespace, kafka, pools, .. } = Strimzi::new();
    let template = json!({"networking.gke.io/load-balancer-type": "Internal"});
    let configuration =
        json!({"perBrokerAnnotationsTemplate": template, "brokers": [{"broker": 3, "annotations": {}}]});
    let kafka = with(&kafka, "/kafka/listeners/0/type", json!("loadbalancer"));
    let kafka = with(&kafka, "/kafka/listeners/0/configuration", configuration);
    let findings = adoption::preview(&kafka, &pools, &namespace.world, &namespace.settings, NOW).unwrap().findings;
    assert!(findings.warnings.iter().any(|one| one.message.contains("inherits networking.gke.io")), "{findings:?}");
}

#[test]
fn an_obstacle_is_named_by_the_check_and_by_the_operator_and_nothing_changes() {
    let mut start = Strimzi::new();
    start.ask("false");
    let check = |Strimzi { namespace, kafka, pools, .. }: &Strimzi| {
        adoption::preview(kafka, pools, &namespace.world, &namespace.settings, NOW).unwrap()
    };
    assert_eq!(check(&start).findings.refusals, []);
    assert!(check(&start).changes.iter().any(|change| change.what.contains("metricsNamespaces")));
    assert_eq!(check(&start).changes.iter().filter(|change| change.object.starts_with("Pod ")).count(), 5);
    let refuses = |change: fn(&mut Strimzi), why: &str| {
        let mut cluster = start.clone();
        change(&mut cluster);
        let before = cluster.namespace.world.clone();
        let progress = cluster.ask("true");
        assert!(progress.starts_with("Blocked") && progress.contains(why), "{progress}");
        assert!(check(&cluster).findings.refusals.iter().any(|refusal| refusal.message.contains(why)));
        assert_eq!(cluster.namespace.world, before);
        assert_eq!(cluster.kafka.annotation("ottla.io/adoption-stage"), None);
    };
    refuses(|it| it.kafka = with(&it.kafka, "/kafka/tieredStorage", json!({"type": "custom"})), "tiered topic");
    refuses(|it| it.kafka = with(&it.kafka, "/kafka/listeners/0/tls", json!(true)), "would lose PLAIN-9092:PLAINTEXT");
    refuses(
        |it| it.kafka.spec.json_mut()["kafka"]["config"]["ottla.journal.bytes"] = json!(1 << 20),
        "ottla.journal.bytes must be 0",
    );
    refuses(|it| it.pools[1].spec.json_mut()["replicas"] = json!(3), "pod my-cluster-b-5");
    refuses(|it| it.pools[1].spec.json_mut()["storage"] = json!({"type": "ephemeral"}), "ephemeral storage");
    refuses(|it| it.kafka = with(&it.kafka, "/kafka/image", json!("example.com/kafka")), "holds no Ottla broker");
    refuses(
        |it| it.kafka.spec.json_mut()["entityOperator"] = json!({"userOperator": {"watchedNamespace": "x"}}),
        "namespace x",
    );
    refuses(|it| it.kafka.spec.json_mut()["topicOperator"] = json!({"watchedNamespace": "y"}), "namespace y");
    let own_budget = |it: &mut Strimzi| {
        let key = ObjectKind::PodDisruptionBudget.named("my-cluster-kafka");
        it.namespace.world.insert(ottla_model::Object { key, body: json!({}) });
    };
    refuses(own_budget, "PodDisruptionBudget my-cluster-kafka is not Strimzi's");
    refuses(|it| it.annotate(PAUSE, "true"), "remove it");
}

#[test]
fn a_pod_gets_its_rack_at_every_step() {
    let mut cluster = Strimzi::new();
    cluster.kafka.spec.json_mut()["kafka"]["rack"] = json!({"topologyKey": "rack"});
    cluster.namespace.machines = (0..3).map(|number| (format!("machine-{number}"), "north".to_owned())).collect();
    cluster.ask("1");
    cluster.annotate(adoption::ADOPT, "confirm");
    let key = ObjectKind::Pod.named("my-cluster-b-3");
    while cluster.step() && cluster.namespace.world.of_kind(ObjectKind::StrimziPodSet).next().is_some() {
        let mut evicted = cluster.namespace.clone();
        let mut body = evicted.world.get(&key).unwrap().clone();
        body["spec"]["nodeName"] = json!("machine-0");
        evicted.world.insert(ottla_model::Object { key: key.clone(), body });
        let plan = evicted.plan(&cluster.kafka, &cluster.pools);
        assert!(plan.actions.iter().any(|action| action.target() == key), "{plan}");
    }
    assert_eq!(cluster.adopted().len(), 5);
}

#[test]
fn an_adoption_does_not_begin_without_the_racks_and_addresses_of_the_machines() {
    let mut start = Strimzi::with_listener("nodeport");
    let key = ObjectKind::Pod.named("my-cluster-b-4");
    let mut body = start.namespace.world.get(&key).unwrap().clone();
    for (machine, rack, expected) in [
        ("unreadable", json!(null), "node unreadable cannot be read: forbidden"),
        ("machine-1", json!({"topologyKey": "rack"}), "node machine-1 has no such label"),
        ("machine-1", json!(null), "Adopted 1 of 5"),
    ] {
        body["spec"]["nodeName"] = json!(machine);
        start.namespace.world.insert(ottla_model::Object { key: key.clone(), body: body.clone() });
        start.kafka.spec.json_mut()["kafka"]["rack"] = rack;
        let progress = start.ask("1");
        assert!(progress.contains(expected), "{progress}");
    }
    let pod = start.namespace.world.named(ObjectKind::Pod, "my-cluster-b-3").unwrap()["spec"].to_string();
    assert!(pod.contains("--host-file") && !pod.contains("--host-default"), "{pod}");
}

#[test]
fn an_adopted_pool_grows_onto_a_claim_that_strimzi_has_left() {
    let mut cluster = Strimzi::new();
    let key = ObjectKind::PersistentVolumeClaim.named("data-my-cluster-b-5");
    let mut body = cluster.namespace.world.named(key.kind, "data-my-cluster-b-4").unwrap().clone();
    (body["metadata"]["name"], body["metadata"]["uid"]) = (json!(key.name), json!("left"));
    cluster.namespace.world.insert(ottla_model::Object { key, body });
    cluster.finish();
    assert_eq!(cluster.adopted().len(), 5);
    cluster.pools[1].spec.json_mut()["replicas"] = json!(3);
    cluster.namespace.converge(&mut cluster.kafka, &mut cluster.pools);
    assert_eq!((state(cluster.kafka.status.json()).as_str(), cluster.adopted().len()), ("Ready", 6));
}

#[test]
fn the_custody_shows_workers_and_bridges_when_to_follow() {
    let mut cluster = Strimzi::new();
    let custody = |cluster: &Strimzi| Custody::of(&cluster.kafka, &cluster.namespace.world);
    for (request, expected) in [("false", Custody::Strimzi), ("4", Custody::Mixed), ("true", Custody::Adopted)] {
        cluster.ask(request);
        assert_eq!(custody(&cluster), expected, "{request}");
    }
    cluster.annotate(adoption::ADOPT, "false");
    assert_eq!(custody(&cluster), Custody::Strimzi, "they need not wait for the nodes");
    cluster.ask("confirm");
    assert_eq!(custody(&cluster), Custody::Confirmed);
    cluster.finish();
    assert_eq!(custody(&cluster), Custody::Ottla);
}
