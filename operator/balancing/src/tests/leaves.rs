//! Nothing is silently ignored: in each mode, setting any leaf of the spec changes the request or gets a finding.

use ottla_balance::Request;
use ottla_crds::raw::KafkaRebalance;
use ottla_crds::{Kind, Leaf};
use ottla_model::finding::Finding;
use serde_json::{Value, json};

use super::rig::Rig;
use crate::spec::Spec;

/// The request and the throttle of a spec, or its refusal.
type Outcome = Result<(Request, Option<u64>), String>;

fn read(rig: &Rig, spec: &Value) -> (Outcome, Vec<Finding>) {
    let (spec, warnings) = Spec::read(&KafkaRebalance::new("n", "r", spec.clone()), &rig.cluster);
    (spec.map(|spec| (spec.request_for(&rig.world), spec.throttle)), warnings)
}

/// Returns the values to try. The schema's samples name nothing that exists, and `false` is every flag's default.
fn samples(leaf: &Leaf) -> Vec<Value> {
    match leaf.path.to_string().as_str() {
        "spec.goals[0]" => vec![json!("PreferredLeaderElectionGoal")],
        "spec.replicaMovementStrategies[0]" => vec![json!("PrioritizeSmallReplicaMovementStrategy")],
        "spec.excludedTopics" => vec![json!("flights")],
        _ => leaf.samples.iter().filter(|sample| sample.as_bool() != Some(false)).cloned().collect(),
    }
}

fn check(rig: &Rig, base: &Value, leaf: &Leaf) {
    let path = leaf.path.to_string();
    let field = path.split('[').next().unwrap();
    let (before, _) = read(rig, base);
    for sample in samples(leaf) {
        let mut resource = json!({"spec": base});
        leaf.path.set(&mut resource, sample);
        let (after, warnings) = read(rig, &resource["spec"]);
        let is_named = warnings.iter().any(|warning| warning.message.starts_with(field));
        assert!(resource["spec"] == *base || after != before || is_named, "{path} is silently ignored in {resource}");
    }
}

#[test]
fn no_field_of_a_rebalance_is_silently_ignored() {
    let rig = Rig::skewed();
    let modes = [
        json!({"mode": "full"}),
        json!({"mode": "full", "rebalanceDisk": true}),
        json!({"mode": "add-brokers", "brokers": [1]}),
        json!({"mode": "remove-brokers", "brokers": [1]}),
        json!({"mode": "remove-disks", "moveReplicasOffVolumes": [{"brokerId": 1, "volumeIds": [1]}]}),
    ];
    for base in &modes {
        let (outcome, warnings) = read(&rig, base);
        assert!(outcome.is_ok() && warnings.is_empty(), "{base}");
    }
    let mut leaves = Kind::KafkaRebalance.schema().leaves();
    leaves.retain(|leaf| leaf.path.to_string().starts_with("spec."));
    assert!(13 <= leaves.len(), "the spec has only {} leaves", leaves.len());
    for leaf in &leaves {
        match leaf.path.to_string().as_str() {
            // Only a list of goals has a check to skip.
            "spec.skipHardGoalCheck" => check(&rig, &json!({"goals": ["RackAwareGoal"]}), leaf),
            _ => modes.iter().for_each(|base| check(&rig, base, leaf)),
        }
    }
}
