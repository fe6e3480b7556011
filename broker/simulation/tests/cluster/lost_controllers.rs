//! Controllers lose their disks, and return formatted as at their first start.

use std::path::Path;

use ottla_commit_log::Files;
use ottla_simulation::cluster::records::Ledger;
use ottla_simulation::cluster::{Cluster, DIRECTORIES, Death, Layout, THREE, Voting};
use ottla_wire::ErrorCode;

use crate::directories::write;
use crate::quorum::{create, started};

/// The places of a sole controller, of a broker with data, and of a broker that has none.
const CONTROLLER: usize = 0;
const BROKER: usize = 1;
const OTHER: usize = 2;

const DIVERGED: &str = "/data/__cluster_metadata-0/ottla-diverged";

fn strays(cluster: &Cluster, place: usize) -> Vec<String> {
    let entries = DIRECTORIES.iter().flat_map(|directory| cluster.disk(place).list(Path::new(directory)).unwrap());
    entries.map(|entry| entry.name).filter(|name| name.ends_with("-stray")).collect()
}

fn has_diverged(cluster: &Cluster, place: usize) -> bool {
    cluster.disk(place).facts(Path::new(DIVERGED)).unwrap().is_some()
}

fn all_serve(cluster: &Cluster) -> bool {
    (0..cluster.len()).all(|place| cluster.serves(place))
}

#[test]
fn an_emptied_controller_does_not_elect_one_that_is_behind() {
    for (seed, voting) in (0..4).zip([Voting::Named, Voting::Static].into_iter().cycle()) {
        let (mut cluster, mut ledger) = (started(Layout { voting, ..THREE }, seed), Ledger::default());
        cluster.end(2, Death::Kill);
        cluster.pass(15_000).unwrap();
        assert!(ledger.create(&mut cluster, 0, 2, true).unwrap());
        write(&mut cluster, &mut ledger, 0);
        cluster.end(1, Death::Kill);
        cluster.format_again(0);
        cluster.start(2);
        // The controller must remember across a restart that its disk is new.
        for _ in 0..2 {
            cluster.end(0, Death::PowerLoss);
            cluster.start(0);
            assert!(!cluster.until(10_000, |cluster| !cluster.active().is_empty()).unwrap(), "seed {seed}");
        }
        cluster.start(1);
        assert!(cluster.until(60_000, |cluster| all_serve(cluster) && Ledger::is_in_sync(cluster, 0)).unwrap());
        assert!(ledger.audit(&mut cluster, 0).unwrap(), "seed {seed}");
        assert_eq!(strays(&cluster, 1), [""; 0]);
        // A controller that has caught up votes like any other.
        let leader = cluster.active()[0];
        cluster.end(if leader == 0 { 1 } else { leader }, Death::Kill);
        cluster.end(0, Death::Kill);
        cluster.start(0);
        assert!(cluster.until(30_000, |cluster| cluster.serves(0)).unwrap(), "seed {seed}");
    }
}

#[test]
fn two_emptied_controllers_elect_the_third_once_all_run() {
    let mut cluster = started(THREE, 1);
    assert_eq!(create(&mut cluster, 2, "kept").unwrap(), Some(ErrorCode::None));
    cluster.pass(1000).unwrap();
    cluster.format_again(0);
    cluster.format_again(1);
    cluster.pass(5000).unwrap();
    for place in [0, 1] {
        cluster.start(place);
        cluster.pass(5000).unwrap();
    }
    assert!(cluster.until(60_000, all_serve).unwrap());
    assert!(cluster.image(0).unwrap().topics.by_text("kept").is_some());
}

/// The log of an emptied controller, compared with that of a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NewLog {
    Shorter,
    /// The broker keeps running.
    ShorterUnderRunningBroker,
    /// It has the broker's last offset in the same epoch.
    Longer,
    /// Only a snapshot has the broker's last offset.
    Trimmed,
    OfOlderEpoch,
}

/// Returns a cluster whose sole controller has lost the topic that a broker holds.
fn with_emptied_controller(log: NewLog) -> Cluster {
    let mut cluster =
        Cluster::new(Layout { controllers: 1, brokers: 2, is_combined: false, voting: Voting::Static }, 3);
    let trims = "metadata.log.max.record.bytes.between.snapshots";
    cluster.configure(CONTROLLER, &format!("{trims}={}", if log == NewLog::Trimmed { 1000 } else { 1 << 30 }));
    cluster.start(CONTROLLER);
    cluster.start(BROKER);
    assert!(cluster.until(30_000, |cluster| cluster.serves(BROKER)).unwrap());
    if log == NewLog::OfOlderEpoch {
        cluster.end(CONTROLLER, Death::Kill);
        cluster.start(CONTROLLER);
        cluster.pass(5000).unwrap();
    }
    let mut ledger = Ledger::default();
    assert!(ledger.create(&mut cluster, BROKER, 1, true).unwrap());
    write(&mut cluster, &mut ledger, BROKER);
    if log != NewLog::ShorterUnderRunningBroker {
        cluster.end(BROKER, Death::Kill);
    }
    cluster.format_again(CONTROLLER);
    cluster.start(CONTROLLER);
    if matches!(log, NewLog::Longer | NewLog::Trimmed) {
        cluster.start(OTHER);
        assert!(cluster.until(30_000, |cluster| cluster.serves(OTHER)).unwrap());
        for number in 0..40 {
            assert_eq!(create(&mut cluster, OTHER, &format!("new-{number}")).unwrap(), Some(ErrorCode::None));
            cluster.pass(200).unwrap();
        }
    }
    cluster
}

#[test]
fn a_broker_keeps_its_data_from_an_emptied_controller_until_the_loss_is_accepted() {
    use NewLog::{Longer, OfOlderEpoch, Shorter, ShorterUnderRunningBroker, Trimmed};
    for log in [Shorter, ShorterUnderRunningBroker, Longer, Trimmed, OfOlderEpoch] {
        let mut cluster = with_emptied_controller(log);
        let stored = |cluster: &Cluster| ["__cluster_metadata-0", "flights-0"].map(|log| cluster.stored(BROKER, log));
        let before = stored(&cluster);
        assert!(before.iter().all(|batches| !batches.is_empty()));
        cluster.start(BROKER);
        assert!(cluster.until(30_000, |cluster| has_diverged(cluster, BROKER)).unwrap(), "{log:?}");
        assert!(cluster.until(15_000, |cluster| !cluster.serves(BROKER)).unwrap(), "{log:?}");
        cluster.end(BROKER, Death::Kill);
        cluster.start(BROKER);
        assert!(!cluster.until(1000, |cluster| cluster.serves(BROKER)).unwrap(), "{log:?}");
        assert_eq!((stored(&cluster), strays(&cluster, BROKER)), (before, vec![]), "{log:?}");

        cluster.end(BROKER, Death::Kill);
        cluster.configure(BROKER, "ottla.accept.metadata.loss=true");
        cluster.start(BROKER);
        assert!(cluster.until(30_000, |cluster| cluster.serves(BROKER)).unwrap(), "{log:?}");
        cluster.pass(1000).unwrap();
        let strays = strays(&cluster, BROKER);
        for folder in ["__cluster_metadata-0", "flights-0"] {
            assert!(strays.iter().any(|name| name.starts_with(folder)), "{log:?}: {strays:?}");
        }
    }
}

#[test]
fn accepting_a_loss_changes_nothing_on_a_node_that_has_seen_none() {
    let mut cluster = started(THREE, 1);
    cluster.end(0, Death::Kill);
    cluster.configure(0, "ottla.accept.metadata.loss=true");
    cluster.start(0);
    assert!(cluster.until(30_000, all_serve).unwrap());
    assert_eq!(strays(&cluster, 0), [""; 0]);
}

#[test]
fn a_founder_that_accepts_a_loss_joins_the_others() {
    for voting in [Voting::Joining, Voting::Named, Voting::Static] {
        let mut cluster = started(Layout { voting, ..THREE }, 3);
        assert_eq!(create(&mut cluster, 0, "kept").unwrap(), Some(ErrorCode::None));
        cluster.pass(10_000).unwrap();
        cluster.end(0, Death::Kill);
        cluster.disk(0).create(Path::new(DIVERGED)).unwrap();
        cluster.configure(0, "ottla.accept.metadata.loss=true");
        cluster.start(0);
        assert!(cluster.until(60_000, all_serve).unwrap(), "{voting:?}");
        assert!(cluster.image(0).unwrap().topics.by_text("kept").is_some(), "{voting:?}");
        assert_eq!((cluster.active().len(), strays(&cluster, 0).len()), (1, 1), "{voting:?}");
    }
}
