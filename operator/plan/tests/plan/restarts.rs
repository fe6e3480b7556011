//! Restarts: none is needless, none looks like an outage, and clusters never all restart at once.

use std::collections::BTreeSet;

use ottla_crds::raw::Kafka;
use ottla_model::ObjectKind;
use ottla_plan::{Action, Plan, Settings};
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};

use crate::support::{Namespace, built, built_of, labelled, messages, pool, smallest, state, with, write};

const ADDRESS: &str = "my-cluster-kafka-0.my-cluster-kafka-brokers.streams.svc:9091";

fn value(namespace: &Namespace, key: &str) -> Option<String> {
    namespace.setting(NodeId(0), ADDRESS, key).value
}

fn restarts(plans: &[Plan]) -> usize {
    let actions = plans.iter().flat_map(|plan| &plan.actions);
    actions.filter(|action| matches!(action, Action::RestartPod { .. })).count()
}

fn configure(kafka: &mut Kafka, config: Value) {
    write(kafka, &with(&smallest(), "/kafka/config", config));
}

/// After any sequence of changes, the broker has exactly the settings in the resource.
#[test]
fn settings_that_change_at_run_time_restart_nothing_and_are_in_force_whatever_came_before() {
    let (mut namespace, mut kafka) = built(&smallest());
    for (config, expected_restarts) in [
        (json!({"log.retention.ms": 5000, "compression.zstd.level": 7}), 0),
        (json!({"log.retention.ms": 6000}), 0),
        // Together with a setting that is read only at startup. The old value of the other one is still in the metadata
        // log.
        (json!({"log.retention.ms": 7000, "num.partitions": 3}), 1),
        (json!({"log.retention.ms": 7000, "num.partitions": 3, "message.max.bytes": 2_000_000}), 0),
        // The broker was started with `log.retention.ms`, and only a restart can unset it.
        (json!({"num.partitions": 3}), 1),
        // Brokers ignore this key, so there is nothing to apply.
        (json!({"num.partitions": 3, "num.network.threads": 9}), 0),
        (json!({}), 1),
    ] {
        configure(&mut kafka, config.clone());
        let plans = namespace.converge(&mut kafka, &mut []);
        assert_eq!(
            restarts(&plans),
            expected_restarts,
            "{config}: {:#?}",
            plans.iter().map(ToString::to_string).collect::<Vec<_>>()
        );
        assert_eq!(state(kafka.status.json()), "Ready");
        for (key, default) in [
            ("log.retention.ms", None),
            ("compression.zstd.level", Some("3")),
            ("message.max.bytes", Some("1048588")),
            ("num.partitions", Some("1")),
        ] {
            let wanted = config[key].as_i64().map(|number| number.to_string());
            assert_eq!(value(&namespace, key), wanted.or(default.map(str::to_owned)), "{key} of {config}");
        }
    }
}

#[test]
fn the_settings_of_diskless_topics_are_set_changed_and_removed_without_a_restart() {
    const KEY: &str = "ottla.diskless.window.ms";
    for first in [json!({}), json!({KEY: 50})] {
        let (mut namespace, mut kafka) = built(&with(&smallest(), "/kafka/config", first));
        for (config, expected) in [(json!({KEY: 100}), "100"), (json!({KEY: 500}), "500"), (json!({}), "200")] {
            configure(&mut kafka, config);
            assert_eq!(restarts(&namespace.converge(&mut kafka, &mut [])), 0);
            assert_eq!(value(&namespace, KEY).as_deref(), Some(expected));
        }
        configure(&mut kafka, json!({KEY: 2001}));
        let said = messages(&namespace.plan(&kafka, &[]).status).concat();
        assert!(said.contains("is refused by brokers: Invalid value 2001"), "{said}");
    }
}

#[test]
fn a_rule_for_topics_restarts_only_the_controllers() {
    let mut pools = [pool("a", 2, &json!(["broker"])), pool("c", 1, &json!(["controller"]))];
    let (mut namespace, mut kafka) = built_of(&mut pools);
    for config in [json!({"ottla.topic.policy.replicas.min": 2}), json!({})] {
        kafka = with(&kafka, "/kafka/config", config);
        assert_eq!(restarts(&namespace.converge(&mut kafka, &mut pools)), 1);
    }
}

#[test]
fn a_value_that_was_set_for_one_broker_does_not_hide_a_changed_setting() {
    let (mut namespace, mut kafka) = built(&smallest());
    namespace.dynamic.insert((Some(NodeId(0)), "log.retention.ms".to_owned()), "1000".to_owned());
    configure(&mut kafka, json!({"log.retention.ms": 5000}));
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut [])), 0);
    assert_eq!(value(&namespace, "log.retention.ms").as_deref(), Some("5000"));
}

#[test]
fn a_setting_that_is_reverted_after_the_operator_was_killed_gets_its_old_value_back() {
    let (mut killed, kafka) = built(&with(&smallest(), "/kafka/config", json!({"log.retention.ms": 9000})));
    let plan = killed.plan(&with(&kafka, "/kafka/config", json!({"log.retention.ms": 5})), &[]);
    for action in &plan.actions {
        killed.act(action);
        let mut reverted = killed.clone();
        reverted.converge(&mut kafka.clone(), &mut []);
        assert_eq!(value(&reverted, "log.retention.ms").as_deref(), Some("9000"), "killed after {action}");
    }
    assert_eq!(value(&killed, "log.retention.ms").as_deref(), Some("5"));
}

#[test]
fn a_setting_that_is_removed_together_with_the_last_pool_of_brokers_is_unset() {
    let mut pools = [pool("a", 1, &json!(["broker"])), pool("c", 1, &json!(["controller"]))];
    let (mut namespace, kafka) = built_of(&mut pools);
    let mut kafka = with(&kafka, "/kafka/config", json!({"log.retention.ms": 5000}));
    namespace.converge(&mut kafka, &mut pools);
    let key = (None, "log.retention.ms".to_owned());
    assert!(namespace.dynamic.contains_key(&key));
    pools[0] = pool("b", 1, &json!(["broker"]));
    namespace.converge(&mut with(&kafka, "/kafka/config", json!({})), &mut pools);
    assert_eq!(namespace.dynamic.get(&key), None);
}

#[test]
fn a_retention_that_an_administrator_sets_after_its_removal_from_the_spec_outlives_restarts_and_pools() {
    let mut pools = [pool("a", 1, &json!(["broker"])), pool("c", 1, &json!(["controller"]))];
    let (mut namespace, mut kafka) = built_of(&mut pools);
    for config in [json!({"log.retention.ms": 5000}), json!({})] {
        kafka = with(&kafka, "/kafka/config", config);
        namespace.converge(&mut kafka, &mut pools);
    }
    let key = (None, "log.retention.ms".to_owned());
    assert_eq!(namespace.dynamic.insert(key.clone(), "-1".to_owned()), None);
    kafka = with(&kafka, "/kafka/config", json!({"num.partitions": 3}));
    assert_ne!(restarts(&namespace.converge(&mut kafka, &mut pools)), 0);
    assert!(namespace.dynamic.contains_key(&key));
    pools[0] = pool("b", 1, &json!(["broker"]));
    namespace.converge(&mut kafka, &mut pools);
    assert!(namespace.dynamic.contains_key(&key));
}

/// With ephemeral storage a restart of the only broker would delete every record.
#[test]
fn labels_and_annotations_are_changed_on_running_pods() {
    let base = with(&smallest(), "/kafka/storage", json!({"type": "ephemeral"}));
    let of_pods = |metadata: Value| with(&base, "/kafka/template", json!({"pod": {"metadata": metadata}}));
    let (mut namespace, mut kafka) = built(&base);
    let pod = ObjectKind::Pod.named("my-cluster-kafka-0");
    for (wanted, labels, annotations) in [
        (labelled(&base, &[("team", "a"), ("tier", "b")]), json!(["a", "b"]), json!([null, null])),
        (labelled(&base, &[("team", "c")]), json!(["c", null]), json!([null, null])),
        (of_pods(json!({"labels": {"tier": "d"}, "annotations": {"e": "f"}})), json!([null, "d"]), json!(["f", null])),
        (of_pods(json!({"annotations": {"g": "h"}})), json!([null, null]), json!([null, "h"])),
        (base.clone(), json!([null, null]), json!([null, null])),
    ] {
        write(&mut kafka, &wanted);
        assert_eq!(restarts(&namespace.converge(&mut kafka, &mut [])), 0);
        let metadata = &namespace.world.get(&pod).unwrap()["metadata"];
        let found = |field: &str, keys: [&str; 2]| json!(keys.map(|key| metadata[field][key].clone()));
        assert_eq!(found("labels", ["team", "tier"]), labels);
        assert_eq!(found("annotations", ["e", "g"]), annotations);
        assert_eq!(metadata["labels"]["app.kubernetes.io/managed-by"], "ottla-operator");
    }
}

/// GKE Autopilot does this: it raises requests to its minimum.
#[test]
fn a_webhook_that_changes_our_pods_is_named_and_stops_no_later_change() {
    let (mut namespace, mut kafka) = (Namespace::default(), smallest());
    let cpu = |set: &Value| set["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"]["cpu"].clone();
    namespace.webhook = Some(|set| {
        set["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"]["cpu"] = json!("500m");
    });
    let requests = json!({"requests": {"cpu": "100m"}});
    kafka.spec = with(&kafka, "/kafka/resources", requests).spec;
    namespace.converge(&mut kafka, &mut []);
    kafka.spec = with(&kafka, "/kafka/config", json!({"num.partitions": 3})).spec;
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut [])), 1);
    assert_eq!(
        (state(kafka.status.json()).as_str(), value(&namespace, "num.partitions").as_deref()),
        ("Ready", Some("3"))
    );
    let field = "spec.template.spec.containers[0].resources.requests.cpu";
    assert!(messages(kafka.status.json()).iter().any(|said| said.contains(field)), "{:#}", kafka.status.json());

    // A manual change is still reverted.
    let key = ObjectKind::StatefulSet.named("my-cluster-kafka");
    let mut set = namespace.world.get(&key).unwrap().clone();
    set["spec"]["template"]["spec"]["containers"][0]["image"] = json!("another");
    namespace.world.insert(ottla_model::Object { key: key.clone(), body: set });
    namespace.converge(&mut kafka, &mut []);
    let set = namespace.world.get(&key).unwrap();
    assert_eq!(set["spec"]["template"]["spec"]["containers"][0]["image"], json!(namespace.settings.image));
    assert_eq!(cpu(set), "500m");
}

#[test]
fn a_setting_without_a_default_that_the_broker_was_started_with_goes_by_a_restart() {
    let (mut namespace, mut kafka) = built(&with(&smallest(), "/kafka/config", json!({"log.retention.ms": 5000})));
    configure(&mut kafka, json!({}));
    let plans = namespace.converge(&mut kafka, &mut []);
    assert_eq!((restarts(&plans), value(&namespace, "log.retention.ms")), (1, None));
}

#[test]
fn a_broker_that_does_not_answer_is_asked_again_and_the_setting_is_named() {
    let (mut namespace, mut kafka) = built(&smallest());
    namespace.silence = Some("connection refused".to_owned());
    configure(&mut kafka, json!({"log.retention.ms": 5000}));
    for _ in 0..5 {
        namespace.reconcile(&mut kafka, &mut []);
    }
    assert_eq!(state(kafka.status.json()), "Ready");
    assert!(
        messages(kafka.status.json()).iter().any(|said| said.contains("connection refused")),
        "{:#}",
        kafka.status.json()
    );
    assert!(namespace.plan(&kafka, &[]).again_at.is_some());
    namespace.silence = None;
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut [])), 0);
    assert_eq!(value(&namespace, "log.retention.ms").as_deref(), Some("5000"));
}

fn condition<'a>(status: &'a Value, kind: &str) -> Option<&'a Value> {
    status["conditions"].as_array().unwrap().iter().find(|condition| condition["type"] == kind)
}

#[test]
fn a_planned_restart_has_its_own_condition_and_is_no_outage_unless_it_takes_too_long() {
    let (mut namespace, mut kafka) = built(&smallest());
    configure(&mut kafka, json!({"num.partitions": 3}));
    let pod = ObjectKind::Pod.named("my-cluster-kafka-0");
    let mut told = 0;
    while namespace.world.get(&pod).is_some() {
        let plan = namespace.plan(&kafka, &[]);
        plan.actions.iter().for_each(|action| namespace.act(action));
        crate::support::report(&mut kafka, &mut [], &plan);
        if namespace.world.get(&pod).is_some() {
            namespace.settle();
        }
        assert_eq!(state(kafka.status.json()), "Ready", "{plan}");
        told += usize::from(condition(kafka.status.json(), "Restarting").is_some());
    }
    assert_eq!(told, 1);
    let restarting = condition(kafka.status.json(), "Restarting").unwrap().clone();
    assert_eq!(restarting["message"], "my-cluster-kafka-0: its configuration has changed (num.partitions)");
    assert_eq!(restarting["reason"], "ConfigChangeRequiresRestart");
    assert_ne!(kafka.status.json()["observedGeneration"], json!(kafka.metadata.generation), "not done yet");

    // The pod is gone, and the StatefulSet controller is slow to recreate it.
    let waiting = namespace.plan(&kafka, &[]);
    assert_eq!(
        (state(&waiting.status).as_str(), condition(&waiting.status, "Restarting")),
        ("Ready", Some(&restarting))
    );
    let deadline = waiting.again_at.unwrap();
    namespace.clock = deadline.0 - crate::support::NOW.0;
    let late = namespace.plan(&kafka, &[]);
    assert_eq!((state(&late.status).as_str(), condition(&late.status, "Restarting")), ("NotReady PodDown", None));

    namespace.clock = 1000;
    namespace.converge(&mut kafka, &mut []);
    assert_eq!((state(kafka.status.json()).as_str(), condition(kafka.status.json(), "Restarting")), ("Ready", None));
    // This deletion is unplanned.
    namespace.world.remove(&pod).unwrap();
    assert_eq!(state(&namespace.plan(&kafka, &[]).status), "NotReady PodDown");
}

#[test]
fn an_operator_upgrade_spreads_restarts_but_a_user_s_change_applies_at_once() {
    are_restarted_one_by_one(|settings| settings.image = "localhost/ottla/broker:next".to_owned());
}

#[test]
fn other_settings_of_the_operator_restart_each_cluster_at_a_time_of_its_own_too() {
    are_restarted_one_by_one(|settings| settings.image_pull_policy = Some("Always".to_owned()));
}

fn are_restarted_one_by_one(change: fn(&mut Settings)) {
    let mut times = BTreeSet::new();
    for number in 0..40 {
        let mut kafka = smallest();
        kafka.metadata.uid = Some(format!("00000000-0000-4000-8000-{number:012}"));
        let (mut namespace, mut kafka) = built(&kafka);
        change(&mut namespace.settings);
        assert_eq!(restarts(&namespace.converge(&mut kafka, &mut [])), 0);
        assert_eq!(state(kafka.status.json()), "Ready");
        let plan = namespace.plan(&kafka, &[]);
        let time = plan.again_at.unwrap();
        let delay = time.0 - crate::support::NOW.0;
        assert!((0..600_000).contains(&delay), "{delay}");
        times.insert(delay / 15_000);

        // Only the time depends on the cluster's uid, so a few clusters are enough for the rest.
        if 3 <= number {
            continue;
        }
        let mut impatient = namespace.clone();
        let mut changed = kafka.clone();
        configure(&mut changed, json!({"num.partitions": 3}));
        assert_eq!(restarts(&impatient.converge(&mut changed, &mut [])), 1);

        namespace.clock = delay;
        assert_eq!(restarts(&namespace.converge(&mut kafka, &mut [])), 1);
        assert!(namespace.plan(&kafka, &[]).is_settled());
    }
    assert!(20 < times.len(), "40 clusters restart within {} of 40 parts of the time", times.len());
}

/// Returns a cluster of dual-role nodes whose pods need a restart for a configuration change.
fn reconfigured(replicas: i64) -> (Namespace, Kafka) {
    let (mut namespace, mut kafka) = built(&with(&smallest(), "/kafka/replicas", json!(replicas)));
    kafka.spec = with(&kafka, "/kafka/config", json!({"num.partitions": 3})).spec;
    assert_eq!(restarts(&[namespace.reconcile(&mut kafka, &mut [])]), 0, "the configuration comes first");
    (namespace, kafka)
}

/// This happens when machines cannot reach the API server for a minute, or logs are recovered after a power loss.
#[test]
fn pods_that_run_and_are_not_ready_are_left_alone_and_then_restarted_one_by_one() {
    let (mut namespace, mut kafka) = reconfigured(3);
    (0..3).for_each(|ordinal| namespace.unsettle(&format!("my-cluster-kafka-{ordinal}")));
    let count = |plan: &Plan| restarts(std::slice::from_ref(plan));
    let plan = namespace.reconcile(&mut kafka, &mut []);
    assert_eq!((count(&plan), plan.again_at.map(|at| at.0 - crate::support::NOW.0)), (0, Some(300_000)));
    namespace.clock = 300_000;
    let plan = namespace.reconcile(&mut kafka, &mut []);
    assert_eq!(count(&plan), 1);
    namespace.unsettle("my-cluster-kafka-0");
    assert_eq!(count(&namespace.reconcile(&mut kafka, &mut [])), 0, "the first is not back yet");
    namespace.clock = 600_000;
    assert_eq!(count(&namespace.reconcile(&mut kafka, &mut [])), 1);
}

#[test]
fn a_broken_sidecar_does_not_let_running_brokers_be_restarted_together() {
    let (mut namespace, mut kafka) = reconfigured(3);
    let containers = json!([
        {"name": ottla_model::names::CONTAINER, "state": {"running": {}}},
        {"name": "agent", "state": {"waiting": {"reason": "CrashLoopBackOff"}}},
    ]);
    (0..3).for_each(|ordinal| namespace.unsettle_with(&format!("my-cluster-kafka-{ordinal}"), &containers));
    assert_eq!(restarts(&[namespace.reconcile(&mut kafka, &mut [])]), 0);
    namespace.clock = 300_000;
    assert_eq!(restarts(&[namespace.reconcile(&mut kafka, &mut [])]), 1);
    namespace.unsettle_with("my-cluster-kafka-0", &containers);
    assert_eq!(restarts(&[namespace.reconcile(&mut kafka, &mut [])]), 0, "the first is not back yet");
}

#[test]
fn a_node_whose_volume_was_emptied_gets_a_new_pod_if_others_have_its_data_and_any_other_crash_is_shown() {
    let unformatted = "log directory /data is not formatted: `ottla-broker format` does it";
    let cases =
        [(unformatted, 60, 3, 1), (unformatted, 60, 1, 0), (unformatted, 59, 3, 0), ("no port is free", 60, 3, 0)];
    for (error, seconds, nodes, expected) in cases {
        let (mut namespace, mut kafka) = built(&with(&smallest(), "/kafka/replicas", json!(nodes)));
        let exit =
            json!({"message": error, "finishedAt": format!("2030-01-01T00:{:02}:{:02}Z", seconds / 60, seconds % 60)});
        let state = json!({"waiting": {"reason": "CrashLoopBackOff"}});
        let containers =
            json!([{"name": ottla_model::names::CONTAINER, "state": state, "lastState": {"terminated": exit}}]);
        namespace.unsettle_with("my-cluster-kafka-0", &containers);
        let key = ObjectKind::Pod.named("my-cluster-kafka-0");
        let mut body = namespace.world.remove(&key).unwrap();
        body["metadata"]["creationTimestamp"] = json!("2030-01-01T00:00:00Z");
        namespace.world.insert(ottla_model::Object { key, body });
        let plan = namespace.reconcile(&mut kafka, &mut []);
        assert_eq!(restarts(&[plan]), expected, "{error}");
        assert!(expected == 1 || messages(kafka.status.json()).concat().contains(error), "{}", kafka.status.json());
    }
}

#[test]
fn no_controller_is_restarted_while_the_others_are_no_majority_and_the_active_one_is_the_last() {
    let (mut namespace, mut kafka) = reconfigured(3);
    namespace.lagging.insert(NodeId(1));
    let plan = namespace.reconcile(&mut kafka, &mut []);
    assert_eq!(restarts(std::slice::from_ref(&plan)), 1, "the one that is cut off can be spared");
    assert!(plan.actions.iter().any(|action| action.target().name == "my-cluster-kafka-1"), "{plan}");
    let plan = namespace.reconcile(&mut kafka, &mut []);
    assert_eq!(restarts(std::slice::from_ref(&plan)), 0);
    let waits: Vec<String> = plan.waits.iter().map(ToString::to_string).collect();
    assert_eq!(waits, ["pod my-cluster-kafka-2 is restarted once controller 1 has the latest metadata"]);
    namespace.lagging.clear();
    let plans = namespace.converge(&mut kafka, &mut []);
    let steps = plans.iter().flat_map(|plan| &plan.actions);
    let restarted =
        steps.filter(|action| matches!(action, Action::RestartPod { .. })).map(|action| action.target().name);
    assert_eq!(restarted.collect::<Vec<_>>(), ["my-cluster-kafka-2", "my-cluster-kafka-0"]);
}

#[test]
fn controllers_restart_once_brokers_have_been_down_for_longer_than_a_start_takes() {
    let mut pools = [pool("b", 1, &json!(["broker"])), pool("c", 3, &json!(["controller"]))];
    let (mut namespace, kafka) = built_of(&mut pools);
    let (key, annotation) = (ObjectKind::Pod.named("my-cluster-c-2"), ottla_model::names::MANUAL_ROLLING_UPDATE);
    namespace.act(&Action::Annotate { key, annotation, value: Some("true".to_owned()) });
    namespace.unsettle("my-cluster-b-0");
    namespace.silence = Some("no broker is ready".to_owned());
    let count = |namespace: &Namespace| restarts(&[namespace.plan(&kafka, &pools)]);
    assert_eq!(count(&namespace), 0);
    namespace.clock = 300_000;
    assert_eq!(count(&namespace), 1);
    namespace.lagging.insert(NodeId(3));
    assert_eq!(count(&namespace), 0, "the quorum needs it");
    namespace.lagging.clear();
    namespace.unsettle("my-cluster-c-3");
    namespace.clock = 600_000;
    assert_eq!(count(&namespace), 0, "another controller is down");
}

#[test]
fn a_node_that_is_down_holds_back_other_pools_while_its_stateful_set_is_replaced() {
    let mut pools = [pool("a", 1, &json!(["controller", "broker"])), pool("b", 1, &json!(["broker"]))];
    let (mut namespace, kafka) = built_of(&mut pools);
    let (key, annotation) = (ObjectKind::Pod.named("my-cluster-a-0"), ottla_model::names::MANUAL_ROLLING_UPDATE);
    namespace.act(&Action::Annotate { key, annotation, value: Some("true".to_owned()) });
    namespace.world.remove(&ObjectKind::StatefulSet.named("my-cluster-b")).unwrap();
    assert_eq!(restarts(&[namespace.plan(&kafka, &pools)]), 1);
    namespace.unsettle("my-cluster-b-1");
    assert_eq!(restarts(&[namespace.plan(&kafka, &pools)]), 0);
}

#[test]
fn providers_are_read_at_the_start_and_java_classes_are_refused() {
    let (mut namespace, mut kafka) = built(&smallest());
    let mut config = json!({
        "config.providers": "env",
        "config.providers.env.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
        "num.partitions": "${env:PARTITIONS}",
    });
    for pattern in ["P.*", "PARTITIONS"] {
        config["config.providers.env.param.allowlist.pattern"] = json!(pattern);
        configure(&mut kafka, config.clone());
        assert_eq!(restarts(&namespace.converge(&mut kafka, &mut [])), 1);
        assert_eq!(messages(kafka.status.json()), [""; 0]);
    }
    config["num.network.threads"] = json!("${env:THREADS}");
    configure(&mut kafka, config.clone());
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut [])), 1, "an unread key can stop a start too");
    for (key, value) in [
        ("log.retention.ms", "${env:RETENTION}"),
        ("config.providers.env.class", "my.Vault"),
        ("client.quota.callback.class", "my.Quotas"),
    ] {
        let mut config = config.clone();
        config[key] = json!(value);
        configure(&mut kafka, config);
        namespace.reconcile(&mut kafka, &mut []);
        let said = messages(kafka.status.json());
        assert!(state(kafka.status.json()).starts_with("NotReady"), "{key}: {said:?}");
        assert!(said.iter().any(|one| one.contains(&format!("spec.kafka.config[\"{key}\"]"))), "{key}: {said:?}");
    }
}

#[test]
fn a_placeholder_of_strimzi_is_resolved_in_both_containers_or_refused() {
    let with_password = |password: &str| {
        let jaas = format!("org.apache.kafka.common.security.plain.PlainLoginModule required user_a=\"{password}\";");
        let settings = json!({"sasl.enabled.mechanisms": "PLAIN", "plain.sasl.jaas.config": jaas});
        let mut kafka = smallest();
        kafka.spec.json_mut()["kafka"]["listeners"][0]["authentication"] =
            json!({"type": "custom", "sasl": true, "listenerConfig": settings});
        kafka.spec.json_mut()["kafka"]["template"] =
            json!({"kafkaContainer": {"env": [{"name": "OF_A", "value": "pencil"}]}});
        kafka
    };
    let (namespace, _) = built(&with_password("${strimzienv:OF_A}"));
    let config = namespace.world.named(ObjectKind::ConfigMap, "my-cluster-kafka-config").unwrap();
    assert!(config.to_string().contains("config.providers=strimzienv"), "{config:#}");
    let pod = namespace.world.named(ObjectKind::Pod, "my-cluster-kafka-0").unwrap();
    assert!(pod["spec"]["initContainers"][0]["env"].to_string().contains("pencil"));

    let status = namespace.plan(&with_password("${strimzisecrets:streams/users:a}"), &[]).status;
    assert!(state(&status).starts_with("NotReady") && messages(&status)[0].contains("strimzisecrets"), "{status:#}");
}
