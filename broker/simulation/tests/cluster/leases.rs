//! The election that ends a consumer's lease on its partitions early.

use ottla_simulation::Random;
use ottla_simulation::cluster::consumers::{Consumers, Member, PARTITIONS, Protocol, SESSION, TICK_MS, shard};
use ottla_simulation::cluster::groups::Commits;
use ottla_simulation::cluster::{Cluster, Death, Layout, Voting};

const CONTROLLER: usize = 0;

fn cut(cluster: &mut Cluster, one: usize, other: usize, is_cut: bool) {
    cluster.cut(one, other, is_cut);
    cluster.cut(other, one, is_cut);
}

fn run(group: &mut Consumers, cluster: &mut Cluster, millis: u64) {
    (0..millis / TICK_MS).for_each(|_| group.tick(cluster).unwrap());
}

#[test]
fn two_owners_are_excused_only_once_a_deposed_coordinator_is_elected_from_outside_the_isr() {
    let layout = Layout { controllers: 1, brokers: 2, is_combined: false, voting: Voting::Static };
    let cluster = &mut Cluster::new(layout, 1667);
    (0..3)
        .for_each(|place| cluster.configure(place, "broker.session.timeout.ms=1000\nbroker.heartbeat.interval.ms=200"));
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..3).all(|place| cluster.serves(place))).unwrap());
    assert!((0..10).any(|_| cluster.pass(500).and_then(|()| Commits::begin(cluster, 1)).unwrap()));
    let group = &mut Consumers::begin(cluster, 1..3, Random::new(1)).unwrap();
    group.members.push(Member::new(1, Protocol::Consumer, None));
    group.settle(cluster).unwrap();

    // The first coordinator removes the member and cannot commit that, while the second one renews its session.
    let first = group.coordinator(cluster).unwrap();
    let second = 3 - first;
    group.brokers = second..second + 1;
    cut(cluster, first, CONTROLLER, true);
    cut(cluster, first, second, true);
    run(group, cluster, 15_000);
    cut(cluster, first, CONTROLLER, false);
    run(group, cluster, 15_000);
    assert_eq!(shard(cluster.newest_image().unwrap()).unwrap().elr.len(), 1);
    assert!(group.is_settled(cluster), "an eligible leader alone excuses nothing: {:?}", group.members);

    group.members[0].pause_until(cluster.now().instant + SESSION);
    group.members.push(Member::new(2, Protocol::Consumer, None));
    group.brokers = first..first + 1;
    cluster.end(second, Death::Kill);
    cluster.heal();
    cluster.start(second);
    run(group, cluster, 4500);
    let owns_all = |member: &Member| member.owned(cluster.now().instant).len() == PARTITIONS as usize;
    assert!(group.members.iter().all(owns_all), "{:?}", group.members);
    group.settle(cluster).unwrap();
}
