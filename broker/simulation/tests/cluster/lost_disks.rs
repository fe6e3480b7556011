//! Disks that are replaced or full, at every feature level that changes how leaders are elected.

use ottla_commit_log::layout::UNREPORTED;
use ottla_simulation::Fault;
use ottla_simulation::Random;
use ottla_simulation::cluster::records::{Ledger, PARTITIONS};
use ottla_simulation::cluster::{Cluster, Death, Layout, Voting};

use crate::directories::{partition, write};

/// One controller, and the brokers at places 1 to 3.
const LAYOUT: Layout = Layout { controllers: 1, brokers: 3, is_combined: false, voting: Voting::Static };

/// With eligible leader replicas, without them, and without directory ids either.
const FEATURES: [&[(&str, i16)]; 3] = [&[], &[("eligible.leader.replicas.version", 0)], &[("metadata.version", 14)]];

fn started(seed: u64, features: &[(&str, i16)]) -> (Cluster, Ledger) {
    let (mut cluster, mut ledger) = (Cluster::with_features(LAYOUT, seed, features), Ledger::default());
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..4).all(|place| cluster.serves(place))).unwrap());
    assert!(ledger.create(&mut cluster, 1, 3, false).unwrap());
    write(&mut cluster, &mut ledger, 1);
    (cluster, ledger)
}

fn shuffled(random: &mut Random) -> [usize; 3] {
    let mut places = vec![1, 2, 3];
    [(); 3].map(|()| places.swap_remove(random.index(places.len())))
}

fn assert_whole(cluster: &mut Cluster, ledger: &mut Ledger, case: &str) {
    let is_whole = |cluster: &Cluster| (1..4).all(|place| cluster.serves(place) && Ledger::is_in_sync(cluster, place));
    assert!(cluster.until(90_000, is_whole).unwrap(), "{case}: {:?}", partition(&cluster.image(1).unwrap(), 0));
    write(cluster, ledger, 1);
    assert!(ledger.audit(cluster, 1).unwrap(), "{case}");
}

/// Starts a broker with a new disk, and kills it as soon as it has created a log.
fn kill_before_registration(cluster: &mut Cluster, place: usize) {
    cluster.disk(place).story();
    cluster.start(place);
    let has_created = (0..30_000).any(|_| {
        cluster.pass(1).unwrap();
        cluster.disk(place).story().iter().any(|line| line.contains(UNREPORTED))
    });
    assert!(has_created);
    cluster.end(place, Death::Kill);
}

#[test]
fn a_broker_that_returns_with_an_empty_disk_never_empties_the_others() {
    for (seed, features) in (0..18).zip(FEATURES.into_iter().cycle()) {
        let (mut random, (mut cluster, mut ledger)) = (Random::new(seed), started(seed, features));
        let [first, second, last] = shuffled(&mut random);
        for place in [first, second, last] {
            if random.percent(50) {
                cluster.stop(place);
            } else {
                cluster.end(place, Death::Kill);
            }
            cluster.pass(12_000).unwrap();
            if place == first {
                write(&mut cluster, &mut ledger, last); // only the other two have these records
            }
        }
        let emptied = if random.percent(70) { last } else { second };
        cluster.lose_disk(emptied);
        if seed % 2 == 1 {
            kill_before_registration(&mut cluster, emptied);
        }
        for place in shuffled(&mut random) {
            cluster.start(place);
            cluster.pass(random.below(3000)).unwrap();
        }
        assert_whole(&mut cluster, &mut ledger, &format!("seed {seed}, {features:?}"));
    }
}

#[test]
fn a_replica_that_finds_its_disk_full_while_it_truncates_returns_to_sync() {
    let mut repaired = 0;
    for (operation, features) in (0..30).zip(FEATURES.into_iter().cycle()) {
        let (mut cluster, mut ledger) = started(1, features);
        let deposed = partition(&cluster.image(1).unwrap(), 0).leader_id().0 as usize - 1;
        (0..4).for_each(|other| cluster.cut(other, deposed, other != deposed));
        (0..4).for_each(|other| cluster.cut(deposed, other, other != deposed));
        (0..PARTITIONS).for_each(|index| assert!(!ledger.produce(&mut cluster, deposed, index, 100).unwrap()));
        cluster.pass(40_000).unwrap();
        write(&mut cluster, &mut ledger, deposed % 3 + 1);
        let disk = cluster.disk(deposed).clone();
        disk.story();
        disk.plan(disk.operations() + operation, Fault::Full);
        cluster.heal();
        cluster.pass(40_000).unwrap();
        // A sync that finds the disk full has lost data, and takes its directory offline.
        cluster.restart_refused();
        cluster.start_all();
        assert_whole(&mut cluster, &mut ledger, &format!("operation {operation}, {features:?}"));
        repaired += disk.story().iter().filter(|line| line.contains("room.deleted")).count();
    }
    assert!(0 < repaired, "no fault hit the truncation");
}
