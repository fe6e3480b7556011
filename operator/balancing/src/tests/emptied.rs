//! The list of the brokers and volumes that new topics avoid.

use ottla_balance::Directory;
use ottla_plan::cruise_control::Emptied;

use super::*;
use crate::decide_emptied;

fn next(rig: &Rig, present: &str) -> String {
    decide_emptied(&rig.cluster, &rig.resources, &rig.world, &Emptied::parse(present).unwrap()).to_string()
}

#[test]
fn a_broker_is_avoided_from_the_approval_until_it_is_filled_or_removed() {
    let mut rig = Rig::skewed();
    rig.create("r", json!({"mode": "remove-brokers", "brokers": [0]}));
    rig.settle("r");
    assert_eq!(next(&rig, ""), "");
    rig.annotate("r", ANNOTATION, "approve");
    rig.settle("r");
    assert_eq!(next(&rig, ""), "0");
    assert_eq!((rig.run("r").as_str(), next(&rig, "0").as_str()), ("Ready", "0"));
    assert_eq!(next(&rig, ""), "", "a finished rebalance does not list a new broker with the same id");

    let gone = rig.world.brokers.remove(0);
    assert_eq!(next(&rig, "0"), "");
    rig.world.brokers.insert(0, gone);
    rig.create("back", json!({"mode": "add-brokers", "brokers": [0]}));
    rig.annotate("back", AUTO_APPROVAL, "true");
    assert_eq!((rig.run("back").as_str(), next(&rig, "0").as_str()), ("Ready", ""));
}

#[test]
fn a_volume_is_avoided_while_it_is_empty_and_exists() {
    let mut rig = Rig::skewed();
    let paths = [0, 1].map(|volume| rig.cluster.balancing.directories[&(NodeId(0), volume)].clone());
    rig.world.brokers[0].directories = paths.clone().map(|path| Directory { path, ..Directory::default() }).into();
    let put =
        |rig: &mut Rig, index| rig.world.partitions.iter_mut().for_each(|one| one.replicas[0].directory = Some(index));
    put(&mut rig, 1);
    let volumes = json!([{"brokerId": 0, "volumeIds": [1]}]);
    rig.create("r", json!({"mode": "remove-disks", "moveReplicasOffVolumes": volumes}));
    rig.annotate("r", AUTO_APPROVAL, "true");
    rig.pass();
    rig.pass();
    let listed = format!("0:{}", paths[1]);
    assert_eq!(next(&rig, ""), listed);
    rig.resources.clear();
    assert_eq!(next(&rig, &listed), "", "it has replicas");
    put(&mut rig, 0);
    assert_eq!(next(&rig, &listed), listed);
    rig.world.brokers[0].directories.pop();
    assert_eq!(next(&rig, &listed), "", "it was removed");
    rig.world.brokers[0].directories.clear();
    assert_eq!(next(&rig, &listed), listed, "its broker is down");
}
