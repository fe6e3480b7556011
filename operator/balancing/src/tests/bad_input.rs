//! Specs of KafkaRebalances and of `cruiseControl`: what they mean, and what is said about wrong ones.

use ottla_balance::{Capacity, Goal, Mode, Strategy};
use ottla_crds::raw::KafkaRebalance;
use ottla_model::names;
use ottla_vocabulary::{NodeId, Timestamp};
use serde_json::{Value, json};

use super::rig::{Rig, plan_with};
use crate::spec::Spec;
use crate::{AUTO_APPROVAL, Entries, render_config_map, unserved};

#[test]
fn a_wrong_spec_is_explained_and_moves_nothing() {
    let volumes = |list: Value| json!({"mode": "remove-disks", "moveReplicasOffVolumes": list});
    for (spec, words) in [
        (json!({"goals": ["FastGoal"]}), "spec.goals: unknown goal \"FastGoal\"; use one of RackAwareGoal, "),
        (json!({"goals": ["RackAwareGoal"]}), "(missing ReplicaCapacityGoal, DiskCapacityGoal, CpuCapacityGoal)"),
        (json!({"goals": ["RackAwareGoal"], "rebalanceDisk": true}), "must be empty with rebalanceDisk"),
        (json!({"mode": "add-brokers"}), "spec.brokers: this mode needs at least one broker"),
        (json!({"mode": "remove-brokers", "brokers": []}), "spec.brokers: this mode needs at least one broker"),
        (json!({"mode": "remove-brokers", "brokers": [-1]}), "spec.brokers[0]: must be the id of a broker (got -1)"),
        (json!({"mode": "remove-brokers", "brokers": [7]}), "spec.brokers: broker 7 does not exist"),
        (json!({"mode": "add-brokers", "brokers": [7]}), "spec.brokers: broker 7 is not registered"),
        (json!({"mode": "remove-brokers", "brokers": [0, 1, 2]}), "it needs 1 brokers for its replicas (got 0)"),
        (json!({"mode": "remove-disks"}), "spec.moveReplicasOffVolumes: this mode needs at least one volume"),
        (volumes(json!([{"volumeIds": [0]}])), "[0].brokerId: must be the id of a broker (got none)"),
        (volumes(json!([{"brokerId": 0}])), "[0].volumeIds: must list at least one volume"),
        (volumes(json!([{"brokerId": 0, "volumeIds": [5]}])), "broker 0, which has [0, 1] (got 5)"),
        (json!({"excludedTopics": "("}), "spec.excludedTopics: must be a regular expression"),
        (json!({"replicaMovementStrategies": ["Fast"]}), "spec.replicaMovementStrategies: unknown strategy"),
        (json!({"replicationThrottle": -1}), "spec.replicationThrottle must be"),
        (json!({"mode": "sideways"}), "spec.mode must be"),
    ] {
        let mut rig = Rig::skewed();
        rig.create("r", spec.clone());
        rig.annotate("r", AUTO_APPROVAL, "true");
        assert!(rig.settle("r").starts_with("NotReady"), "{spec}: {}", rig.message("r"));
        assert!(rig.message("r").contains(words), "{spec}: {}", rig.message("r"));
        assert_eq!((rig.started, &rig.events[..]), (0, &["NotReady"][..]));
        rig.change("r", json!({}));
        assert_eq!(rig.run("r"), "Ready");
    }
}

#[test]
fn a_field_without_effect_gets_a_warning_and_the_rest_continues() {
    for (spec, words) in [
        (json!({"replicationThrottle": 0}), "must be at least 1 (got 0); the brokers choose the rate"),
        (json!({"concurrentLeaderMovements": 0}), "must be at least 1 (got 0); 1000 is used"),
        (json!({"brokers": [1]}), "spec.brokers has no effect: only the modes"),
        (json!({"mode": "add-brokers", "brokers": [1], "rebalanceDisk": true}), "spec.rebalanceDisk has no effect"),
        (json!({"mode": "remove-brokers", "brokers": [0], "excludedTopics": "f.*"}), "excludedTopics has no effect"),
        (json!({"goals": ["PotentialNwOutGoal"], "skipHardGoalCheck": true}), "PotentialNwOutGoal is not supported"),
    ] {
        let mut rig = Rig::skewed();
        rig.create("r", spec);
        assert_eq!(rig.settle("r"), "ProposalReady, UnsupportedFields");
        assert!(rig.message("r").contains(words), "{}", rig.message("r"));
    }
}

#[test]
fn a_rebalance_recovers_when_its_cluster_is_corrected() {
    let mut rig = Rig::skewed();
    rig.create("r", Value::Null);
    let resource = rig.resource("r");
    resource.status = unserved(resource, Timestamp(0)).unwrap().into();
    assert_eq!(unserved(resource, Timestamp(1000)), None);
    assert_eq!(rig.state("r"), "NotReady NoSuchResourceException");
    (rig.cluster.balancing.is_enabled, rig.is_reachable) = (false, false);
    assert_eq!(rig.settle("r"), "NotReady InvalidResourceException");
    assert!(rig.message("r").contains("add `cruiseControl: {}`"));
    rig.cluster.balancing.is_enabled = true;
    assert_eq!(rig.settle("r"), "PendingProposal Waiting");
    rig.is_reachable = true;
    rig.annotate("r", AUTO_APPROVAL, "true");
    assert_eq!(rig.run("r"), "Ready");
    assert_eq!(unserved(rig.resource("r"), Timestamp(0)), None, "it must not run again on a new cluster");

    let unlabelled = unserved(&KafkaRebalance::new("n", "r", json!({})), Timestamp(0)).unwrap();
    assert!(unlabelled["conditions"][0]["message"].as_str().unwrap().contains(names::CLUSTER));
}

#[test]
fn a_config_map_of_the_same_name_is_not_taken_over() {
    let (resource, theirs) = (KafkaRebalance::new("n", "r", json!({})), json!({"metadata": {"name": "r"}}));
    assert_eq!(render_config_map(&resource, "r", Some(&theirs), &(Entries::new(), &[])), None);
}

#[test]
fn a_config_map_that_was_restored_without_its_owner_is_taken_back() {
    let resource = KafkaRebalance::new("n", "r", json!({}));
    let written = render_config_map(&resource, "r", None, &(Entries::new(), &[])).unwrap();
    let mut restored = written.body.clone();
    restored["metadata"]["ownerReferences"].take();
    assert_eq!(render_config_map(&resource, "r", Some(&restored), &(Entries::new(), &[])), Some(written));
}

fn warnings(plan: &ottla_plan::Plan) -> Vec<&str> {
    let messages = plan.status["conditions"].as_array().unwrap().iter().filter_map(|one| one["message"].as_str());
    messages.filter(|message| message.starts_with("spec.cruiseControl")).collect()
}

#[test]
fn cruise_control_gives_the_defaults_of_a_rebalance() {
    let (cluster, plan) = plan_with(json!({
        "image": "cruise-control",
        "brokerCapacity": {"inboundNetwork": "10KB/s", "overrides": [{"brokers": [1], "inboundNetwork": "1MiB/s", "cpu": "500m"}]},
        "config": {
            "default.goals": "com.linkedin.kafka.cruisecontrol.analyzer.goals.RackAwareGoal,\n DiskCapacityGoal",
            "disk.capacity.threshold": 0.95,
            "cpu.balance.threshold": 1.5,
            "network.inbound.balance.threshold": 1.05,
            "num.concurrent.leader.movements": 7,
            "num.concurrent.partition.movements.per.broker": "3",
            "default.replication.throttle": 1000,
            "default.replica.movement.strategies": ["PrioritizeSmallReplicaMovementStrategy"],
            "metric.sampling.interval.ms": 1000,
        },
    }));
    assert_eq!(warnings(&plan), [""; 0]);
    assert_eq!(plan.notes.iter().filter(|note| note.starts_with("spec.cruiseControl")).count(), 2);
    let capacity = |bytes, cpu| Capacity { bytes_in: Some(bytes), bytes_out: None, cpu_micros: Some(cpu) };
    let capacities = &cluster.balancing.capacities;
    assert_eq!(
        [capacities[&NodeId(0)], capacities[&NodeId(1)]],
        [capacity(10_000, 2_000_000), capacity(1 << 20, 500_000)]
    );
    assert!(cluster.balancing.hard_goals.contains(Goal::NetworkInboundCapacity));

    let volumes = json!([{"brokerId": 2, "volumeIds": [1]}]);
    let own = json!({"mode": "remove-disks", "moveReplicasOffVolumes": volumes, "concurrentLeaderMovements": 9});
    let (spec, warnings) = Spec::read(&KafkaRebalance::new("n", "r", own), &cluster);
    let Spec { request, throttle, .. } = spec.unwrap();
    assert_eq!(request.mode, Mode::RemoveDisks([(NodeId(2), "/var/lib/kafka/data-1/kafka-log2".to_owned())].into()));
    assert_eq!(Vec::from_iter(request.goals.iter()), [Goal::RackAware, Goal::DiskCapacity]);
    let limits = request.limits;
    assert_eq!((limits.leader_moves, limits.moves_per_broker, limits.disk_full_percent), (9, 3, 95));
    assert_eq!(limits.balanced_percent, [10, 5, 10, 50, 10, 10, 5]);
    assert_eq!(limits.skewed_percent, [20, 20, 20, 100, 20, 20, 20]);
    assert_eq!((request.strategies, throttle, warnings), (vec![Strategy::PrioritizeSmall], Some(1000), Vec::new()));
}

#[test]
fn a_wrong_setting_of_cruise_control_gets_a_warning_and_its_default() {
    let users = json!({"type": "hashLoginService", "valueFrom": {"secretKeyRef": {"name": "a", "key": "b"}}});
    for (section, words) in [
        (json!({"config": {"default.goals": "FastGoal"}}), "[\"default.goals\"]: unknown goal \"FastGoal\""),
        (json!({"config": {"default.replication.throttle": 0}}), "must be at least 1 (got 0); the default is used"),
        (json!({"config": {"disk.capacity.threshold": 80}}), "must be from 0.01 to 1 (got 80)"),
        (json!({"config": {"cpu.balance.threshold": 0.5}}), "must be from 1 to 10 (got 0.5)"),
        (json!({"config": {"self.healing.enabled": true}}), "[\"self.healing.enabled\"] has no effect"),
        (json!({"brokerCapacity": {"inboundNetwork": "0KB/s"}}), "inboundNetwork: must be above 0"),
        (json!({"apiUsers": users}), "apiUsers has no effect: the REST API of Cruise Control is not served"),
    ] {
        let (cluster, plan) = plan_with(section);
        assert!(matches!(warnings(&plan)[..], [only] if only.contains(words)), "{:?}", warnings(&plan));
        assert_eq!(cluster.balancing, plan_with(json!({})).0.balancing);
    }
}

#[test]
fn the_default_status_counts_as_new_and_a_template_without_a_cluster_is_observed() {
    let mut resource = KafkaRebalance::new("n", "r", json!({}));
    resource.metadata.generation = Some(1);
    resource.status = ottla_crds::Kind::KafkaRebalance.unseen_status().into();
    assert!(crate::State::of(&resource).is_none() && crate::is_active(&resource));
    resource.metadata.annotations = Some([("strimzi.io/rebalance-template".to_owned(), "true".to_owned())].into());
    resource.status = unserved(&resource, Timestamp(0)).unwrap().into();
    assert_eq!(*resource.status.json(), json!({"observedGeneration": 1}));
    assert_eq!(unserved(&resource, Timestamp(0)), None);
}
