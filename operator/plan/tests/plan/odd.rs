//! No resource can crash the operator: planning succeeds for any value in any field.
//!
//! Each field gets some of the odd values. `cargo xtask long odd-values` tries all of them.

use std::collections::BTreeSet;

use ottla_crds::raw::{Kafka, KafkaNodePool, KafkaTopic};
use ottla_crds::{Kind, Path, Step};
use ottla_model::{Object, ObjectKind};
use ottla_plan::topics::plan_topic;
use ottla_plan::{Settings, World, plan_kafka};
use serde_json::{Value, json};

use crate::support::{NOW, Namespace, built_of, messages, pool, pooled, set, shown, smallest, state};

/// Returns values that violate our schemas or overflow our types.
fn odd_values() -> Vec<Value> {
    let numbers = [i64::MIN, -1, 0, 9404, 65_536, 2_147_483_648, i64::MAX].map(Value::from);
    let others = [
        json!(u64::MAX),
        json!(1e300),
        json!(-0.5),
        json!(null),
        json!([]),
        json!([null, {}, [], 2_147_483_648_i64]),
        json!({}),
        json!({"": {"a": [null]}}),
        json!(""),
        json!("[2147483647]\u{0}\n\\u{{}}\u{1F980}"),
        json!("x".repeat(10_000)),
        json!(true),
    ];
    numbers.into_iter().chain(others).collect()
}

/// Returns all paths in a kind's spec: the leaves and their sections.
fn places(kind: Kind) -> Vec<Path> {
    let mut places = BTreeSet::new();
    for leaf in kind.schema().leaves().into_iter().filter(|leaf| leaf.path.steps()[0] == Step::Field("spec".into())) {
        let mut path = Path::root();
        for step in leaf.path.steps() {
            path = match step {
                Step::Field(name) => path.field(name),
                Step::Element(index) => path.element(*index),
            };
            places.insert(path.clone());
        }
    }
    places.into_iter().collect()
}

/// Returns whether this is `cargo xtask long odd-values`.
fn is_long_run() -> bool {
    std::env::var_os("OTTLA_ALL_ODD_VALUES").is_some()
}

/// Returns the values for the place with this index: every `step`th in turn, or all in a long run.
fn in_turn(values: &[Value], place: usize, step: usize) -> impl Iterator<Item = &Value> {
    let step = if is_long_run() { 1 } else { step };
    values.iter().skip(place % step).step_by(step)
}

/// Runs a check with odd values at every path of a kind, on all cores. Templates and unsupported sections have many
/// fields that the plan hardly reads, so each of those gets one value.
fn everywhere(kind: Kind, check: impl Fn(&Path, Value) + Sync) {
    const UNBUILT: [&str; 4] = ["spec.zookeeper", "spec.cruiseControl", "spec.kafkaExporter.template", "spec.jmxTrans"];
    let is_unbuilt = |text: &str| UNBUILT.iter().any(|section| text.starts_with(section));
    let values = odd_values();
    let cases: Vec<(Path, Value)> = places(kind)
        .into_iter()
        .enumerate()
        .flat_map(|(place, path)| {
            let text = path.to_string();
            let step = if is_unbuilt(&text) || text.contains(".template.") { values.len() } else { 2 };
            in_turn(&values, place, step).map(move |value| (path.clone(), value.clone()))
        })
        .collect();
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        for part in cases.chunks(cases.len().div_ceil(threads)) {
            scope.spawn(|| part.iter().for_each(|(path, value)| check(path, value.clone())));
        }
    });
}

#[test]
fn no_value_in_a_kafka_stops_the_operator() {
    let bases = [json!(smallest().spec.json()["kafka"]["listeners"]), json!({"plain": {}})];
    everywhere(Kind::Kafka, |path, value| {
        let mut kafka = smallest();
        kafka.spec.json_mut()["kafka"]["listeners"] =
            bases[usize::from(path.to_string().starts_with("spec.kafka.listeners."))].clone();
        set(kafka.spec.json_mut(), path, value);
        plan_kafka(&kafka, &[], &World::default(), &Settings::default(), NOW);
    });
}

#[test]
fn no_value_in_a_pool_stops_the_operator() {
    everywhere(Kind::KafkaNodePool, |path, value| {
        let mut pools = [pool("dual", 1, &json!(["controller", "broker"])), pool("more", 1, &json!(["broker"]))];
        set(pools[0].spec.json_mut(), path, value.clone());
        set(pools[1].spec.json_mut(), path, value);
        plan_kafka(&pooled(), &pools, &World::default(), &Settings::default(), NOW);
    });
}

#[test]
fn no_value_in_a_topic_stops_the_operator() {
    everywhere(Kind::KafkaTopic, |path, value| {
        for spec in [json!({"partitions": 1}), json!({"partitions": 1, "config": {"retention.ms": value}})] {
            let mut topic = KafkaTopic::new("streams", "my-topic", spec);
            plan_topic(&topic, &[], None, NOW);
            set(topic.spec.json_mut(), path, value.clone());
            plan_topic(&topic, &[], None, NOW);
        }
    });
}

/// Anyone with write access to a namespace can put any value into its objects.
#[test]
fn no_value_in_an_observed_object_stops_the_operator() {
    fn pointers(value: &Value, pointer: &str, all: &mut Vec<String>) {
        let below: Vec<(String, &Value)> = match value {
            Value::Object(fields) => fields.iter().map(|(key, value)| (key.replace('/', "~1"), value)).collect(),
            Value::Array(elements) => elements.iter().enumerate().map(|(at, value)| (at.to_string(), value)).collect(),
            _ => Vec::new(),
        };
        for (key, value) in below {
            let pointer = format!("{pointer}/{key}");
            pointers(value, &pointer, all);
            all.push(pointer);
        }
    }
    let mut namespace = Namespace::default();
    namespace.converge(&mut smallest(), &mut []);
    let ids = ["{\"a\":2147483647}", "{\"a\":-1}", "{\"volumes\":[],\"metadata\":0}"].map(Value::from);
    let values: Vec<Value> = odd_values().into_iter().chain(ids).collect();
    let (strings, others): (Vec<Value>, Vec<Value>) = values.iter().cloned().partition(Value::is_string);
    let (mut world, mut planned) = (namespace.world.clone(), 0);
    for (key, body) in namespace.world.iter() {
        let mut places = Vec::new();
        pointers(body, "", &mut places);
        for (at, place) in places.iter().enumerate() {
            // The plan mostly reads annotations, as strings, and replica counts. Other fields get one value each, in turn.
            let chosen: Vec<&Value> = match place.contains("/annotations/") {
                true => strings.iter().chain(in_turn(&others, at, others.len())).collect(),
                false if place.ends_with("/annotations") || place.contains("replicas") => values.iter().collect(),
                false => in_turn(&values, at, values.len()).collect(),
            };
            for value in chosen {
                let mut odd = body.clone();
                *odd.pointer_mut(place).unwrap() = value.clone();
                world.insert(Object { key: key.clone(), body: odd });
                plan_kafka(&smallest(), &[], &world, &Settings::default(), NOW);
                planned += 1;
            }
        }
        world.insert(Object { key: key.clone(), body: body.clone() });
    }
    assert!(500 < planned, "{planned} worlds are not all");
}

/// Without the ConfigMap, any pod of a StatefulSet may be a node. A unit test in `ids.rs` covers the limit on their number.
#[test]
fn no_value_of_replicas_set_by_hand_outlasts_a_lost_config_map() {
    let mut pools = [pool("dual", 1, &json!(["controller", "broker"]))];
    pools[0].metadata.annotations = Some([("strimzi.io/next-node-ids".to_owned(), "[7-9]".to_owned())].into());
    let (mut namespace, mut kafka) = built_of(&mut pools);
    pools[0].metadata.annotations = None;
    let before = shown(&namespace.world);
    let passwords = ObjectKind::Secret.named("my-cluster-dual-node-passwords");
    let key = ObjectKind::StatefulSet.named("my-cluster-dual");
    let mut body = namespace.world.get(&key).unwrap().clone();
    body["spec"]["replicas"] = json!(if is_long_run() { i32::MAX } else { 12 });
    namespace.world.insert(Object { key, body });
    namespace.world.remove(&ObjectKind::ConfigMap.named("my-cluster-dual-config")).unwrap();
    namespace.converge(&mut kafka, &mut pools);
    // The passwords of removed nodes stay on purpose.
    namespace.edit(passwords, |secret| {
        secret["data"].as_object_mut().unwrap().retain(|entry, _| entry == "seed" || entry == "my-cluster-dual-7");
    });
    assert_eq!(shown(&namespace.world), before);
}

#[test]
fn an_invalid_port_is_refused_with_its_bounds() {
    for (port, why) in [
        (json!(2_147_483_648_i64), "must be a whole number from 9092 to 65535, and is 2147483648"),
        (json!(65_536), "must be a whole number from 9092 to 65535, and is 65536"),
        (json!(9999), "must be from 9092 to 65535, and neither 9404 nor 9999, and is 9999"),
    ] {
        let mut kafka: Kafka = smallest();
        kafka.spec.json_mut()["kafka"]["listeners"][0]["port"] = port;
        let plan = plan_kafka(&kafka, &[] as &[KafkaNodePool], &World::default(), &Settings::default(), NOW);
        assert!(plan.actions.is_empty() && plan.objects.is_empty(), "{why}");
        assert_eq!(state(&plan.status), "NotReady InvalidResourceException");
        assert_eq!(messages(&plan.status), [format!("spec.kafka.listeners[0].port {why}")]);
    }
}

/// Planning a thousand nodes takes seconds and hundreds of megabytes, which a typo must not cost in every pass.
#[test]
fn a_cluster_with_too_many_nodes_is_refused_without_planning_them() {
    let mut kafka = smallest();
    kafka.spec.json_mut()["kafka"]["replicas"] = json!(1001);
    let pools = vec![pool("a", 1, &json!(["controller"])), pool("b", 1000, &json!(["broker"]))];
    for (kafka, pools) in [(kafka, Vec::new()), (pooled(), pools)] {
        let plan = plan_kafka(&kafka, &pools, &World::partial(), &Settings::default(), NOW);
        assert!(messages(&plan.status)[0].contains("at most 1000"), "{:#}", plan.status);
        assert_eq!(plan.questions.len(), 0, "no pod or claim is looked up");
    }
}

/// The configuration of each node lists all controllers, so these need more than 150 * 150 * 50 bytes.
#[test]
fn a_pool_whose_files_exceed_a_config_map_is_refused() {
    let pools = [pool("a", 150, &json!(["controller"])), pool("b", 1, &json!(["broker"]))];
    let plan = plan_kafka(&pooled(), &pools, &World::default(), &Settings::default(), NOW);
    let expected = "spec.replicas of KafkaNodePool a is 150, and ConfigMap my-cluster-a-config would exceed Kubernetes' \
                    limit of 1 MiB: split the pool into several smaller KafkaNodePools";
    assert_eq!(state(&plan.status), "NotReady InvalidResourceException");
    assert_eq!(messages(&plan.pool_statuses["a"])[0], expected);
}

#[test]
fn numbers_of_nodes_and_ids_stop_at_what_a_node_id_can_be() {
    let plan = |pools: &[KafkaNodePool]| plan_kafka(&pooled(), pools, &World::default(), &Settings::default(), NOW);
    let pools = ["a", "b"].map(|name| pool(name, i64::MAX, &json!(["controller", "broker"])));
    let most = plan(&pools);
    assert_eq!(state(&most.status), "NotReady InvalidResourceException", "{:#}", most.status);
    for (ids, node) in [("[2147483647]", 0), ("[2147483646]", 2_147_483_646), ("[-1]", 0), ("[5-2147483647]", 0)] {
        let mut one = pool("a", 1, &json!(["controller", "broker"]));
        one.metadata.annotations = Some([("strimzi.io/next-node-ids".to_owned(), ids.to_owned())].into());
        let plan = plan(&[one]);
        assert_eq!(plan.pool_statuses["a"]["nodeIds"], json!([node]), "{ids}");
        let is_said = messages(&plan.pool_statuses["a"]).iter().any(|message| message.contains(ids));
        assert_eq!(is_said, node == 0, "{ids}: {:#}", plan.pool_statuses["a"]);
    }
}
