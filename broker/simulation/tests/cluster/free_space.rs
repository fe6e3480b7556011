//! Shared quotas stop the producers of all brokers while one volume lacks free space.

use ottla_simulation::cluster::records::{Ledger, PARTITIONS};
use ottla_simulation::cluster::{Cluster, Death, Layout, THREE};
use ottla_wire::ApiKey;

const SETTINGS: &str = "ottla.shared.quotas.enable=true
    client.quota.callback.static.storage.per.volume.limit.min.available.ratio=0.1
    client.quota.callback.static.storage.check-interval=1
    client.quota.callback.static.throttle.factor.validity.duration=PT30S";

/// The broker that joins later, and so has no replicas.
const LAST: usize = 4;

fn started(more: &str) -> (Cluster, Ledger) {
    let mut cluster = Cluster::new(Layout { controllers: 1, brokers: 4, is_combined: false, ..THREE }, 3);
    for place in 0..LAST {
        cluster.configure(place, &format!("{SETTINGS}\n{more}"));
        cluster.set_used_percents(place, [10, 10]);
        cluster.start(place);
    }
    assert!(cluster.until(30_000, |cluster| (0..LAST).all(|place| cluster.serves(place))).unwrap());
    let ledger = Ledger::default();
    assert!(ledger.create(&mut cluster, 1, 3, false).unwrap());
    (cluster, ledger)
}

fn start_last(cluster: &mut Cluster, used_percent: u64) {
    cluster.set_used_percents(LAST, [10, used_percent]);
    cluster.start(LAST);
    assert!(cluster.until(30_000, |cluster| cluster.serves(LAST)).unwrap());
}

/// Lets time pass, and returns the number of partitions that accept a record.
fn writable_after(seconds: u64, cluster: &mut Cluster, ledger: &mut Ledger) -> i32 {
    cluster.pass(seconds * 1000).unwrap();
    (0..PARTITIONS).map(|index| i32::from(ledger.produce(cluster, 1, index, 3000).unwrap())).sum()
}

#[test]
fn a_low_volume_of_another_broker_stops_producers_until_it_grows_or_is_forgotten() {
    for grows in [true, false] {
        let (mut cluster, mut ledger) = started("");
        start_last(&mut cluster, 90);
        assert_eq!(writable_after(3, &mut cluster, &mut ledger), 0);
        assert_eq!(cluster.node(1).unwrap().usage.low_volumes(), 1);
        cluster.end(LAST, Death::Kill);
        assert_eq!(writable_after(12, &mut cluster, &mut ledger), 0, "the last report still counts");
        if grows {
            start_last(&mut cluster, 89);
        }
        assert_eq!(writable_after(if grows { 3 } else { 21 }, &mut cluster, &mut ledger), PARTITIONS);
        assert!(ledger.audit(&mut cluster, 1).unwrap());
    }
}

#[test]
fn excluded_and_reserved_principals_are_not_stopped() {
    for key in ["client.quota.callback.static.excluded.principal.name.list", "ottla.reserved.principals"] {
        let (mut cluster, mut ledger) = started(&format!("{key}=User:ANONYMOUS"));
        start_last(&mut cluster, 95);
        assert_eq!(writable_after(3, &mut cluster, &mut ledger), PARTITIONS, "{key}");
        assert_eq!(cluster.node(1).unwrap().usage.low_volumes(), 1);
    }
}

#[test]
fn the_fallback_applies_once_brokers_have_not_answered_for_long() {
    for (fallback, writable) in [("", PARTITIONS), ("client.quota.callback.static.throttle.factor.fallback=0", 0)] {
        let (mut cluster, mut ledger) = started(fallback);
        cluster.hold(ApiKey::DescribeLogDirs, 60_000);
        assert_eq!(writable_after(20, &mut cluster, &mut ledger), PARTITIONS);
        assert_eq!(writable_after(25, &mut cluster, &mut ledger), writable);
    }
}
