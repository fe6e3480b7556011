//! Tests of the waiting times and the byte limits of automatic rebalances.

use super::*;

#[test]
fn a_broker_without_replicas_is_awaited_for_its_grace_period_and_then_reported_as_emptied() {
    let emptied = |cluster: &Cluster| cluster.memory.data().remove(upkeep::EMPTIED_KEY);
    let mut cluster = Cluster::new(4);
    cluster.set_up(1, false);
    cluster.wait(61);
    assert_eq!(emptied(&cluster), None);
    cluster.run(LOST);
    cluster.wait(1);
    assert_eq!(emptied(&cluster).as_deref(), Some("[1]"));
    assert!(cluster.marked().brokers[1].is_awaited);
    cluster.upkeep.brokers.get_mut(&NodeId(1)).unwrap().is_emptied = true;
    assert!(!cluster.marked().brokers[1].is_awaited);
    cluster.set_up(1, true);
    cluster.wait(1);
    assert_eq!(emptied(&cluster), None);

    (cluster.upkeep.restarting, cluster.upkeep.healing) = ([NodeId(1)].into(), Healing::Off);
    cluster.set_up(1, false);
    cluster.wait(1);
    cluster.upkeep.restarting.clear();
    cluster.wait(120);
    assert_eq!(emptied(&cluster), None, "the change that has restarted it would break the next broker too");
}

#[test]
fn the_repair_of_racks_has_a_daily_limit() {
    const NAME: &str = "c-healing-racks";
    let mut cluster = Cluster::new(4);
    for (broker, rack) in cluster.world.brokers.iter_mut().zip(["a", "a", "b", "b"]) {
        broker.rack = Some(rack.to_owned());
    }
    assert_eq!(cluster.wait(31), [NAME]);
    assert_eq!(cluster.run(NAME), 6 * GIB, "a fifth of 32 GiB");
    assert_eq!(cluster.wait(60), NONE);
    assert!(cluster.warnings().contains("has used up its bytes for a day"), "{}", cluster.warnings());
    assert_eq!(cluster.wait(23 * 60 + 1), [NAME]);
    assert_eq!(cluster.run(NAME), 2 * GIB);
    assert_eq!((cluster.wait(2), cluster.warnings()), (Vec::new(), String::new()));
}

#[test]
fn a_repair_of_racks_that_ends_early_leaves_the_rest_of_its_budget() {
    const NAME: &str = "c-healing-racks";
    let mut cluster = Cluster::new(4);
    for (broker, rack) in cluster.world.brokers.iter_mut().zip(["a", "a", "b", "b"]) {
        broker.rack = Some(rack.to_owned());
    }
    assert_eq!(cluster.wait(31), [NAME]);
    cluster.upkeep.maintenance = vec![Window::never()];
    assert_eq!(cluster.wait(1), NONE);
    cluster.jobs.jobs.charges.push((cluster.now.0, GIB));
    cluster.upkeep.maintenance.clear();
    assert_eq!(cluster.wait(1), [NAME]);
    assert_eq!(cluster.run(NAME), 5 * GIB);
}

#[test]
fn the_mode_imbalance_evens_out_the_disks_of_a_broker() {
    let mut cluster = Cluster::new(6);
    cluster.upkeep.modes = [(Mode::Imbalance, None)].into();
    let directory = |(path, used): (&str, u64)| {
        let space = Some(Space { total_bytes: 40 * GIB, free_bytes: (40 - used) * GIB });
        Directory { path: path.to_owned(), space, ..Directory::default() }
    };
    cluster.world.brokers.iter_mut().for_each(|one| one.directories = [("/a", 8), ("/b", 0)].map(directory).into());
    assert_eq!(cluster.wait(31), [IMBALANCE]);
    cluster.run(IMBALANCE);
    let replicas = cluster.world.partitions.iter().flat_map(|partition| &partition.replicas);
    assert_eq!(replicas.filter(|replica| replica.directory == Some(1)).count(), 2, "a day allows two of 48");
}
