//! A healthy cluster of three nodes, and one problem after another.

use ottla_advice::Kind::*;
use ottla_advice::cluster::{SlowRequests, *};
use ottla_advice::{Kind, Observed, Seen};
use ottla_vocabulary::{Duration, NodeId};
use std::sync::Arc;

use crate::{Cases, at, gap, known, seen, value};

const NODES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];
const GIB: u64 = 1 << 30;

fn healthy() -> ClusterFacts {
    let partition =
        |leader| Arc::new(Partition { leader: Some(leader), replicas: NODES.into(), in_sync: NODES.into() });
    let settings = TopicSettings {
        in_sync_min: 2,
        retention: Some(Duration::from_secs(7 * 86_400)),
        segment_bytes: GIB,
        ..TopicSettings::default()
    };
    let directory = |broker| {
        let (path, space, measured_over) = ("/data".to_owned(), Some((100 * GIB, 50 * GIB)), Duration::from_secs(300));
        seen(Directory { broker, path, is_offline: false, space, growing: Vec::new(), measured_over })
    };
    let orders = Topic { partitions: NODES.map(partition).into(), settings: Some(settings) };
    let voters = NODES.map(|id| (id, Some(Duration::ZERO))).into();
    ClusterFacts {
        brokers: known(NODES.map(|id| (id, Broker::default())).into()),
        topics: known([("orders".to_owned(), orders)].into()),
        quorum: known(Quorum { leader: Some(NODES[0]), voters, last_fetches: NODES.map(|id| (id, at(0))).into() }),
        directories: NODES.map(directory).into(),
        ..ClusterFacts::default()
    }
}

fn orders(facts: &mut ClusterFacts) -> &mut Topic {
    value(&mut facts.topics).get_mut("orders").unwrap()
}

fn settings(facts: &mut ClusterFacts) -> &mut TopicSettings {
    orders(facts).settings.as_mut().unwrap()
}

fn broker(facts: &mut ClusterFacts, id: i32) -> &mut Broker {
    value(&mut facts.brokers).entry(NodeId(id)).or_default()
}

fn drop_from_isr(facts: &mut ClusterFacts, id: i32) {
    for partition in orders(facts).partitions.iter_mut().map(Arc::make_mut) {
        partition.in_sync.retain(|one| one.0 != id);
        partition.leader = partition.in_sync.first().copied();
    }
}

/// Takes a broker down some seconds ago.
fn stop(facts: &mut ClusterFacts, id: i32, seconds: i64) {
    broker(facts, id).is_fenced = true;
    value(&mut facts.quorum).last_fetches.insert(NodeId(id), at(-seconds));
    drop_from_isr(facts, id);
}

fn lose_voter(facts: &mut ClusterFacts, id: i32) {
    value(&mut facts.quorum).voters.insert(NodeId(id), Some(Duration::from_secs(120)));
}

fn write(facts: &mut ClusterFacts, mib_per_second: f64) {
    let growth = Growth { topic: "orders".to_owned(), bytes: 40 * GIB, bytes_per_second: mib_per_second * 1_048_576.0 };
    facts.directories[1].value.growing.push(growth);
}

fn certificate(days: i64) -> Seen<Certificate> {
    seen(Certificate { subject: "CN=kafka".to_owned(), broker: NodeId(1), expires: at(days * 86_400) })
}

fn condition(kind: &str, reason: &str, message: &str, progress: Progress) -> Seen<Condition> {
    let [kind, reason, message] = [kind, reason, message].map(str::to_owned);
    seen(Condition { kind, reason, message, progress, since: Some(at(-400)) })
}

impl Cases {
    #[track_caller]
    fn cluster(&mut self, title: &str, kinds: &[Kind], change: impl FnOnce(&mut ClusterFacts)) {
        let mut facts = healthy();
        change(&mut facts);
        self.add(title, &inspect_cluster(&facts, at(1)), kinds);
    }
}

#[test]
fn outages() {
    let mut cases = Cases::default();
    cases.cluster("healthy", &[], |_| ());
    cases.cluster("one broker is down", &[ReplicasMissing], |facts| stop(facts, 2, 120));
    cases.cluster("it was a voter too", &[QuorumAtRisk, ReplicasMissing], |facts| {
        stop(facts, 2, 120);
        lose_voter(facts, 2);
    });
    cases.cluster("two brokers are down", &[BelowMinIsr], |facts| {
        [(2, 120), (3, 30)].into_iter().for_each(|(id, ago)| stop(facts, id, ago));
    });
    cases.cluster("the only replica is down", &[NoLeader, WeakSettings], |facts| {
        stop(facts, 2, 90_000);
        orders(facts).partitions =
            vec![Partition { leader: None, replicas: vec![NodeId(2)], in_sync: vec![NodeId(2)] }.into(); 9];
    });
    cases.cluster("a running broker is out of sync", &[ReplicasMissing], |facts| drop_from_isr(facts, 3));
    cases.cluster("a disk has failed", &[DirectoryOffline, ReplicasMissing], |facts| {
        drop_from_isr(facts, 3);
        facts.directories[2].value.is_offline = true;
    });
    cases.cluster("an empty broker is fenced", &[NodeAway], |facts| broker(facts, 4).is_fenced = true);
    cases.cluster("one of five voters is down", &[NodeAway], |facts| {
        value(&mut facts.quorum).voters.extend([(NodeId(4), Some(Duration::ZERO)), (NodeId(5), None)]);
    });
    cases.cluster("no controller answers", &[QuorumAtRisk], |facts| {
        (facts.quorum, facts.lacks_controller) =
            (Observed::Missing(Some(gap("the quorum", "no response within 5 s"))), true);
    });
    cases.cluster("two nodes die, and nobody can fence them", &[QuorumAtRisk, NodeAway], |facts| {
        let before = facts.quorum.known().unwrap().clone();
        (facts.quorum, facts.lacks_controller) = (Observed::Stale(before, gap("the quorum", "no response")), true);
        [2, 3].into_iter().for_each(|id| broker(facts, id).silence = Some("connection refused".to_owned()));
    });
    insta::assert_snapshot!(cases.0);
}

#[test]
fn what_runs_out() {
    let mut cases = Cases::default();
    cases.cluster("a disk fills", &[DiskFull], |facts| write(facts, 2.0));
    cases.cluster("it takes more than a day", &[DiskFull], |facts| write(facts, 0.5));
    cases.cluster("it takes more than 14 days", &[], |facts| write(facts, 0.01));
    cases.cluster("retention by time keeps up", &[], |facts| {
        write(facts, 2.0);
        settings(facts).retention = Some(Duration::from_secs(6 * 3600));
    });
    cases.cluster("retention by size keeps up", &[], |facts| {
        write(facts, 2.0);
        settings(facts).retention_bytes = Some(60 * GIB);
    });
    cases.cluster("the topic is compacted", &[], |facts| {
        write(facts, 2.0);
        settings(facts).is_compacted = true;
    });
    cases.cluster("the topic is tiered", &[], |facts| {
        write(facts, 2.0);
        settings(facts).is_tiered = true;
    });
    cases.cluster("a quiet disk is nearly full", &[DiskFull], |facts| {
        facts.directories[0].value.space = Some((100 * GIB, 4 * GIB));
    });
    cases.cluster("a certificate has 15 days", &[], |facts| facts.certificates.push(certificate(15)));
    cases.cluster("a certificate has 13 days", &[CertificateExpiry], |facts| facts.certificates.push(certificate(13)));
    cases.cluster("a certificate has expired", &[CertificateExpiry], |facts| facts.certificates.push(certificate(-1)));
    cases.cluster("skew", &[Skew], |facts| {
        let share = |id, percent| Share { dimension: "disk usage".to_owned(), broker: NodeId(id), percent };
        facts.skew = known(vec![share(3, 0), share(1, 150)]);
    });
    insta::assert_snapshot!(cases.0);
}

#[test]
fn groups_and_rights() {
    let behind = |facts: &mut ClusterFacts, hours: f64, has_members, stands_still| {
        let (group, topic, seconds) = ("billing".to_owned(), "orders".to_owned(), hours * 3600.0);
        facts.backlogs.push(seen(Backlog { group, topic, seconds, has_members, stands_still, ..Backlog::default() }));
    };
    let mut cases = Cases::default();
    cases.cluster("a stopped group has days left", &[], |facts| behind(facts, 24.0, false, true));
    cases.cluster("it has hours left", &[DeletedUnread], |facts| behind(facts, 160.0, false, true));
    cases.cluster("its backlog fills the partition", &[DeletedUnread], |facts| {
        behind(facts, 1.0, false, true);
        (facts.backlogs[0].value.largest, settings(facts).retention_bytes) = ((900.0, 1.0), Some(1000));
    });
    cases.cluster("a group is stuck", &[PartitionStuck], |facts| behind(facts, 0.01, true, true));
    cases.cluster("a group was not watched", &[TooSlow], |facts| behind(facts, 1.0, true, false));
    cases.cluster("the reader may not see everything", &[], |facts| facts.is_restricted = true);
    cases.cluster("a running group has no commit", &[NobodyReads], |facts| {
        behind(facts, 160.0, true, true);
        facts.backlogs[0].value.is_uncommitted = true;
    });
    insta::assert_snapshot!(cases.0);
}

#[test]
fn slow_requests() {
    let report = |facts: &mut ClusterFacts, id, fields: &str| {
        let line = format!("{fields} requestqueue=0 local=2 responsequeue=0");
        facts.slow_requests.push(seen(SlowRequests::parse(NodeId(id), &line).unwrap()));
    };
    let mut cases = Cases::default();
    cases.cluster("few are slow", &[], |facts| {
        report(facts, 1, "Produce all=9 slow=9 remote=698 responsesend=0");
        report(facts, 2, "Produce all=5000 slow=49 remote=698 responsesend=0");
    });
    cases.cluster("a follower and a consumer are slow", &[SlowRequests; 2], |facts| {
        report(facts, 1, "Produce all=5000 slow=50 remote=698 responsesend=0");
        report(facts, 2, "OffsetCommit all=10 slow=10 remote=710 responsesend=1");
        report(facts, 2, "FetchConsumer all=40 slow=12 remote=0 responsesend=3000");
    });
    insta::assert_snapshot!(cases.0);
}

#[test]
fn settings_operator_and_gaps() {
    let mut cases = Cases::default();
    cases.cluster("one in-sync replica suffices", &[WeakSettings], |facts| settings(facts).in_sync_min = 1);
    cases.cluster("all are needed, and elections are unclean", &[WeakSettings, WeakSettings], |facts| {
        (settings(facts).in_sync_min, settings(facts).allows_unclean_election) = (3, true);
    });
    cases.cluster("one rack holds everything", &[WeakSettings], |facts| {
        (1..=4).for_each(|id| broker(facts, id).rack = Some(if id < 4 { "a" } else { "b" }.to_owned()));
    });
    cases.cluster("there is only one rack", &[WeakSettings], |facts| {
        (1..=4).for_each(|id| broker(facts, id).rack = Some("a".to_owned()));
    });
    cases.cluster("one controller for three brokers", &[QuorumAtRisk], |facts| {
        value(&mut facts.quorum).voters.retain(|id, _| id.0 == 1);
    });
    cases.cluster("a single node", &[], |facts| {
        value(&mut facts.quorum).voters.retain(|id, _| id.0 == 1);
        value(&mut facts.brokers).retain(|id, _| id.0 == 1);
        orders(facts).partitions =
            vec![Partition { leader: Some(NodeId(1)), replicas: vec![NodeId(1)], in_sync: vec![NodeId(1)] }.into()];
    });
    cases.cluster("the operator works and waits", &[OperatorWaits, OperatorWaits], |facts| {
        facts.operator.push(condition("Scaling", "NodesJoining", "pod a-3 is starting", Progress::Working));
        facts.operator.push(condition(
            "RestartPending",
            "ReplicasNeeded",
            "orders-0 needs broker 2",
            Progress::Waiting,
        ));
    });
    cases.cluster("a gap is not health", &[Unchecked], |facts| {
        facts.gaps.push(gap("the disks of broker 2", "not authorized"));
    });
    cases.cluster("nothing is known", &[], |facts| *facts = ClusterFacts::default());
    insta::assert_snapshot!(cases.0);
}

#[test]
fn the_worst_comes_first_and_json_has_everything() {
    let mut facts = healthy();
    facts.gaps.push(gap("the balance", "not authorized"));
    facts.operator.push(condition("NotReady", "InvalidResourceException", "spec.kafka is missing", Progress::Blocked));
    facts.certificates.push(certificate(10));
    write(&mut facts, 2.0);
    stop(&mut facts, 2, 120);
    lose_voter(&mut facts, 2);
    settings(&mut facts).allows_unclean_election = true;
    Arc::make_mut(&mut orders(&mut facts).partitions[0]).in_sync.pop();
    Arc::make_mut(&mut orders(&mut facts).partitions[1]).leader = None;
    let mut report = inspect_cluster(&facts, at(1));
    let kinds = [
        NoLeader,
        BelowMinIsr,
        QuorumAtRisk,
        DiskFull,
        CertificateExpiry,
        ReplicasMissing,
        OperatorWaits,
        Unchecked,
        WeakSettings,
    ];
    Cases::default().add("everything", &report, &kinds);
    report.findings.retain(|finding| matches!(finding.kind, ReplicasMissing | Unchecked));
    insta::assert_snapshot!(serde_json::to_string_pretty(&report).unwrap());
}
