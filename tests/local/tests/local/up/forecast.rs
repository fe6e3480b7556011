//! `ottla diff` foresees what a commit then does to real nodes, and changes nothing itself.

use std::collections::{BTreeMap, BTreeSet};

use ottla_test_local::Local;
use ottla_test_local::example::{consume, produce, start};
use ottla_test_local::local::wait;
use ottla_test_scenarios::Driver;
use serde_json::Value;

const MANIFESTS: &str = "
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: my-cluster, annotations: {ottla.io/key-algorithm: ECDSA}}
spec:
  kafka:
    listeners: [{name: plain, port: 9092, type: internal, tls: false}]
    authorization: {type: simple}
    config: {log.retention.check.interval.ms: 200, log.initial.task.delay.ms: 0, min.insync.replicas: 1}
  entityOperator: {topicOperator: {}, userOperator: {}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: a, labels: {strimzi.io/cluster: my-cluster}}
spec: {replicas: 1, roles: [controller, broker], storage: {type: persistent-claim, size: 1Gi}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: b, labels: {strimzi.io/cluster: my-cluster}}
spec: {replicas: 2, roles: [broker], storage: {type: persistent-claim, size: 1Gi, deleteClaim: true}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: my-topic, labels: {strimzi.io/cluster: my-cluster}}
spec: {partitions: 6, replicas: 1, config: {retention.ms: -1}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: ann, labels: {strimzi.io/cluster: my-cluster}}
spec:
  authentication: {type: scram-sha-512}
  authorization: {type: simple, acls: [{resource: {type: topic, name: my-topic}, operations: [Read, Write]}]}
";

const PRUNED: &str = "---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: old, labels: {strimzi.io/cluster: my-cluster}}
spec: {partitions: 1, replicas: 1}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: bob, labels: {strimzi.io/cluster: my-cluster}}
spec:
  authentication: {type: scram-sha-512}
  authorization: {type: simple, acls: [{resource: {type: topic, name: old}, operations: [Read]}]}
";

/// The state of each process, volume, topic, partition and user, by its name in a forecast.
type State = BTreeMap<String, String>;

fn observe(local: &Local) -> State {
    let rows = |arguments: &[&str]| -> Vec<Value> {
        serde_json::from_str(&local.said(&[arguments, &["--output", "json"]].concat()).unwrap()).unwrap()
    };
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let mut state = State::new();
    state.extend(local.nodes().unwrap().into_iter().map(|(name, (id, _))| (format!("pod {name}"), id.to_string())));
    for volume in std::fs::read_dir(local.state().join("default/volumes")).unwrap() {
        state.insert(format!("volume {}", volume.unwrap().file_name().display()), String::new());
    }
    for row in rows(&["topics", "describe"]) {
        state.insert(format!("topic {}", text(&row["topic"])), String::new());
        state.insert(format!("partition {}-{}", text(&row["topic"]), row["partition"]), row["replicas"].to_string());
    }
    for row in rows(&["acls", "list"]) {
        let (user, operation) = (text(&row["principal"]).replace("User:", "user "), text(&row["operation"]));
        state.insert(format!("{user} {}", operation.to_uppercase()), String::new());
    }
    for row in rows(&["users", "list"]) {
        state.insert(format!("user {} its", text(&row["user"])), String::new());
    }
    state
}

/// Returns the exit status of a diff with these manifests, and its effects.
fn diff(local: &Local, manifests: &str) -> (i32, Vec<Value>) {
    let file = local.state().with_file_name("next.yaml");
    std::fs::write(&file, manifests).unwrap();
    let output = local.run(&["diff", file.to_str().unwrap(), "--prune", "--output", "json"]).unwrap();
    let printed: Value = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    (output.status.code().unwrap(), printed["effects"].as_array().unwrap().clone())
}

/// Returns the subjects of some kinds of effects. A right is named by the second word of its detail.
fn subjects(effects: &[Value], kinds: &[&str]) -> BTreeSet<String> {
    let name = |effect: &Value| {
        let [subject, detail] = ["subject", "detail"].map(|key| effect[key].as_str().unwrap());
        match effect["effect"] == "revoke" {
            true => format!("{subject} {}", detail.split(' ').nth(1).unwrap()),
            false => subject.to_owned(),
        }
    };
    effects.iter().filter(|effect| kinds.iter().any(|kind| effect["effect"] == *kind)).map(name).collect()
}

fn apply(local: &Local, manifests: &str) {
    local.write("all.yaml", manifests).unwrap();
    let applied = local.said(&["apply", "--filename", local.manifests().to_str().unwrap(), "--timeout", "300s"]);
    applied.unwrap_or_else(|error| panic!("{error:#}\n{}", local.diagnosis()));
}

#[test]
fn what_a_diff_foresees_is_what_happens() {
    let local = Local::new();
    let first = format!("{MANIFESTS}{PRUNED}");
    local.write("all.yaml", &first).unwrap();
    start(&local);
    apply(&local, &first);
    produce(&local, &[], 0..30);
    let before = observe(&local);
    assert_eq!(diff(&local, &first), (0, Vec::new()));
    let (status, effects) = diff(&local, &first.replace("partitions: 6", "partitions: 5"));
    assert_eq!((status, subjects(&effects, &["refuse"])), (3, ["KafkaTopic default/my-topic".to_owned()].into()));

    let second = MANIFESTS.replace("replicas: 2", "replicas: 1").replace("Read, Write", "Read");
    let second = second.replace("config: {log", "config: {auto.create.topics.enable: false, log");
    let (status, effects) = diff(&local, &second);
    assert_eq!((status, &observe(&local)), (3, &before));
    apply(&local, &second);
    let after = observe(&local);
    let gone = before.keys().filter(|name| !after.contains_key(*name)).cloned();
    let changed = before.iter().filter(|(name, was)| after.get(*name).is_some_and(|now| now != *was));
    let (gone, changed) = (BTreeSet::from_iter(gone), BTreeSet::from_iter(changed.map(|(name, _)| name.clone())));
    assert_eq!(subjects(&effects, &["stop", "delete", "revoke"]), gone, "{effects:#?}");
    assert_eq!(subjects(&effects, &["restart", "move"]), changed, "{effects:#?}");
    assert!(gone.len() == 5 && 4 <= changed.len(), "{gone:?} {changed:?}");
    assert_eq!(subjects(&effects, &["keep"]), ["topic old".to_owned()].into());
    assert_eq!(diff(&local, &second), (0, Vec::new()));
    assert_eq!(consume(&local, &[]).len(), 30);

    let third = second.replace("retention.ms: -1", "retention.ms: 1");
    let (status, effects) = diff(&local, &third);
    assert_eq!((status, subjects(&effects, &["expire"])), (3, ["topic my-topic".to_owned()].into()));
    apply(&local, &third);
    wait("the records have expired", || Ok(consume(&local, &[]).is_empty().then_some(()))).unwrap();

    local.end().unwrap();
    let (status, effects) = diff(&local, &second);
    assert_eq!((status, subjects(&effects, &["unchecked"])), (4, ["Kafka default/my-cluster".to_owned()].into()));
}
