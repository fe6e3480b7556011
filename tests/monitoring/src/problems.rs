//! Causes each problem that has an alert. Every function checks that its alerts are quiet, causes the problem, waits
//! for the alerts, and repairs the problem.

use std::io::Write;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;

use ottla_harness::{OttlaBroker, ports};
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_test_clients::Peer;
use ottla_test_cluster::questions::{self, Acks};
use ottla_vocabulary::Timestamp;
use ottla_wire::{ErrorCode, ProduceRequest};
use serde_json::json;

use crate::live::await_panels;
use crate::testbed::Testbed;

const BROKERS: [&str; 3] = ["shop-blue-0", "shop-blue-1", "shop-blue-2"];

/// Kills one broker and then a second. The first comes back with a broken disk, and as the only replica of some partitions.
pub(crate) fn brokers_fail(testbed: &mut Testbed) {
    let of_one = [
        "OttlaPodDown",
        "OttlaBrokerFenced",
        "OttlaPartitionsOffline",
        "OttlaPartitionsUnderMinIsr",
        "OttlaPartitionsUnderReplicated",
        "OttlaResourceNotReady",
    ];
    testbed.run(
        "ottla topics create single --partitions 3 --replication-factor 1
         ottla topics create strict --partitions 3 --config min.insync.replicas=3",
    );
    testbed.await_quiet(&[&of_one[..], &["OttlaNoActiveController", "OttlaDiskFailed"]].concat());
    testbed.pods.stop(BROKERS[2]);
    for alert in of_one {
        testbed.await_alert(alert);
    }
    testbed.await_quiet(&["OttlaNoActiveController"]);
    testbed.pods.stop(BROKERS[1]);
    testbed.await_alert("OttlaNoActiveController");

    let directory = volume(testbed, 2, 1).join("kafka-log2");
    std::fs::rename(&directory, directory.with_extension("away")).unwrap();
    std::fs::write(&directory, "not a directory").unwrap();
    BROKERS.into_iter().for_each(|broker| testbed.pods.start(broker));
    assert_eq!(testbed.await_alert("OttlaDiskFailed")["pod"], BROKERS[2]);

    testbed.pods.stop(BROKERS[2]);
    std::fs::remove_file(&directory).unwrap();
    std::fs::rename(directory.with_extension("away"), &directory).unwrap();
    let kept = directory.join("ottla-journal.damaged-1");
    std::fs::write(&kept, "").unwrap();
    testbed.pods.start(BROKERS[2]);
    assert_eq!(testbed.await_alert("OttlaJournalDamaged")["pod"], BROKERS[2]);
    std::fs::remove_file(&kept).unwrap();
    testbed.await_quiet(&["OttlaJournalDamaged"]);
    testbed.await_success("ottla topics delete single --if-exists; ottla topics delete strict --if-exists");
}

/// Leaves partitions with only a replica that is out of sync.
pub(crate) fn unclean_election(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaUncleanLeaderElection", "OttlaPartitionsUnderReplicated"]);
    testbed
        .run("ottla topics create risky --config min.insync.replicas=1 --config unclean.leader.election.enable=false");
    assign(testbed, "risky", 1, &[1, 2]);
    testbed.pods.stop(BROKERS[2]);
    testbed.await_success("echo lost | ottla produce risky");
    // After a kill, a replica knows only from this checkpoint which of its records were committed.
    let checkpoints = [0, 1].map(|id| volume(testbed, 1, id).join("kafka-log1/replication-offset-checkpoint"));
    testbed.await_success(&format!(
        "grep -q '^risky 0 [1-9]' {} {}",
        checkpoints[0].display(),
        checkpoints[1].display()
    ));
    testbed.pods.stop(BROKERS[1]);
    testbed.pods.start(BROKERS[2]);
    testbed.await_alert("OttlaPartitionsOffline");
    testbed.await_success("ottla configs alter --topic risky --add-config unclean.leader.election.enable=true");
    testbed.await_alert("OttlaUncleanLeaderElection");
    testbed.pods.start(BROKERS[1]);
    assert_eq!(testbed.await_alert("OttlaCommittedRecordsDiscarded")["pod"], BROKERS[1]);
    testbed.await_success("ottla topics delete risky --if-exists");
}

pub(crate) fn disk_fills(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaDiskAlmostFull"]);
    let file = volume(testbed, 0, 1).join("filler");
    testbed.run(&format!("fallocate --length 110MiB {}", file.display()));
    assert_eq!(testbed.await_alert("OttlaDiskAlmostFull")["pod"], BROKERS[0]);
    std::fs::remove_file(file).unwrap();
}

/// Keeps asking for more partitions than fit. A long name makes each of them larger.
pub(crate) fn memory_is_short(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaMemoryShort"]);
    let name = "x".repeat(240);
    let _client =
        testbed.spawn(&format!("sh -c 'until ottla topics create {name} --partitions 9000; do sleep 1; done'"));
    assert_eq!(testbed.await_alert("OttlaMemoryShort")["part"], "partitions");
}

/// Damages a segment, and then turns compaction on.
pub(crate) fn compaction_fails(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaCompactionFailing"]);
    testbed.run(
        "ottla topics create table --config segment.bytes=1048576 --config min.insync.replicas=3
         seq --format key:%0999g 3000 | ottla produce table -K :",
    );
    let segments = [0, 1].map(|id| volume(testbed, 0, id).join("kafka-log0/table-0/00000000000000000000.log"));
    let segment = segments.iter().find_map(|path| std::fs::File::options().write(true).open(path).ok()).unwrap();
    segment.write_all_at(b"damage", 200).unwrap();
    testbed.run("ottla configs alter --topic table --add-config cleanup.policy=compact");
    assert_eq!(testbed.await_alert("OttlaCompactionFailing")["pod"], BROKERS[0]);
    testbed.run("ottla topics delete table");
}

/// Kills a producer in a transaction whose records are an hour old.
pub(crate) fn transaction_hangs(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaTransactionHanging"]);
    let input = testbed.pods.hosts().with_file_name("input");
    testbed.run(&format!("ottla topics create open; mkfifo {}", input.display()));
    let options = "--timestamp 1h --transactional-id open --transaction-timeout 10m";
    // Opened for writing too, the pipe never ends.
    let producer = testbed.spawn(&format!("ottla produce open {options} <> {}", input.display()));
    testbed.run(&format!("echo open > {}", input.display()));
    testbed.await_alert("OttlaTransactionHanging");
    drop(producer);
    testbed.await_success("echo end | ottla produce open --transactional-id open");
}

/// Lets a group stop in the middle of records that are an hour old.
pub(crate) fn group_lags(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaConsumerGroupLagging"]);
    testbed.run("ottla topics create mail; seq 3 | ottla produce mail --timestamp 1h");
    testbed.run("ottla groups reset-offsets sleepy --topic mail --to-offset 1 --execute");
    assert_eq!(testbed.await_alert("OttlaConsumerGroupLagging")["consumergroup"], "sleepy");
    testbed.run("ottla groups reset-offsets sleepy --topic mail --to-latest --execute");
}

/// Puts all of a topic on one broker, and follows the runbook while a partition is under min ISR.
pub(crate) fn skew(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaClusterSkewed", "OttlaProposalWaiting", "OttlaRebalanceBlocked"]);
    testbed.run(
        "ottla topics create hot --partitions 24 --replication-factor 1
         ottla topics create strict --partitions 3 --config min.insync.replicas=3",
    );
    assign(testbed, "hot", 24, &[1]);
    testbed.run("seq --format %09999g 8000 | sed 's/^0*\\(.*\\)/\\1:&/' | ottla produce hot -K :");
    assign(testbed, "hot", 24, &[0]);
    let labels = testbed.await_alert("OttlaClusterSkewed");
    testbed.await_alert("OttlaProposalWaiting");
    testbed.pods.stop(BROKERS[2]);
    testbed.await_alert("OttlaPartitionsUnderMinIsr");
    testbed.run_runbook("OttlaClusterSkewed", 1, &labels);
    testbed.await_alert("OttlaRebalanceBlocked");
    await_panels(testbed, |place| place.contains("Why a rebalance waits"));
    testbed.pods.start(BROKERS[2]);
    testbed.await_success("kubectl wait -n $NAMESPACE --for condition=Ready --timeout 0 kafkarebalance/shop-even");
    testbed.await_quiet(&["OttlaClusterSkewed"]);
    testbed.run("ottla topics delete hot; ottla topics delete strict");
}

/// Deletes a Service that a quota keeps the operator from creating again. No controller runs to fill in the quota's status.
pub(crate) fn reconciliation_fails(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaReconciliationsFailing"]);
    testbed.run(
        r#"kubectl create quota none -n $NAMESPACE --hard services=0
           kubectl patch quota none -n $NAMESPACE --subresource status --type merge --patch '{"status": {"hard": {"services": 0}, "used": {"services": 0}}}'
           kubectl delete service shop-kafka-bootstrap -n $NAMESPACE"#,
    );
    assert_eq!(testbed.await_alert("OttlaReconciliationsFailing")["kind"], "Kafka");
    testbed.run("kubectl delete quota none -n $NAMESPACE");
}

pub(crate) fn topic_is_refused(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaTopicsOrUsersNotReady"]);
    patch(testbed, "kafkatopic/orders", &json!({"partitions": 1}));
    assert_eq!(testbed.await_alert("OttlaTopicsOrUsersNotReady")["kind"], "KafkaTopic");
    patch(testbed, "kafkatopic/orders", &json!({"partitions": 3}));
}

/// Asks for backups at an invalid interval, and then for none.
pub(crate) fn backup_fails(testbed: &mut Testbed) {
    testbed.run("kubectl annotate kafka shop -n $NAMESPACE ottla.io/backup-to=store ottla.io/backup-every=never");
    testbed.await_alert("OttlaBackupFailing");
    testbed.run("kubectl annotate kafka shop -n $NAMESPACE ottla.io/backup-to- ottla.io/backup-every-");
}

/// Renews the clients CA for five days, and then again by the runbook.
pub(crate) fn certificate_expires(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaCertificateExpiring"]);
    patch(testbed, "kafka/shop", &json!({"clientsCa": {"validityDays": 5, "renewalDays": 1}}));
    testbed.run("kubectl annotate secret shop-clients-ca-cert -n $NAMESPACE strimzi.io/force-renew=true");
    let labels = testbed.await_alert("OttlaCertificateExpiring");
    patch(testbed, "kafka/shop", &json!({"clientsCa": {"validityDays": 365}}));
    testbed.run_runbook("OttlaCertificateExpiring", 1, &labels);
}

pub(crate) fn operator_stops(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaOperatorDown"]);
    testbed.operator = None;
    testbed.await_alert("OttlaOperatorDown");
    testbed.start_operator();
}

pub(crate) fn pods_are_not_discovered(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaClusterNotScraped"]);
    testbed.discovers_pods = false;
    testbed.await_alert("OttlaClusterNotScraped");
    testbed.discovers_pods = true;
}

/// Reports a capacity below the request of a claim, as a driver would that cannot expand its volume.
pub(crate) fn volume_does_not_grow(testbed: &mut Testbed) {
    let report = |size: &str| {
        let patch = json!({"status": {"phase": "Bound", "capacity": {"storage": size}}});
        format!(
            "kubectl patch pvc data-1-{} -n $NAMESPACE --subresource status --type merge --patch '{patch}'",
            BROKERS[0]
        )
    };
    testbed.await_quiet(&["OttlaVolumeNotGrowing"]);
    testbed.run(&report("64Mi"));
    testbed.await_alert("OttlaVolumeNotGrowing");
    testbed.run(&report("128Mi"));
}

pub(crate) fn evictions_are_blocked(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaEvictionsBlocked"]);
    testbed.pods.stop(BROKERS[2]);
    testbed.await_alert("OttlaEvictionsBlocked");
    testbed.pods.start(BROKERS[2]);
}

/// Binds all controllers to one machine. The pods that replace them are bound to none.
pub(crate) fn quorum_shares_a_machine(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaClusterNotSpread"]);
    for pod in BROKERS {
        let binding =
            json!({"apiVersion": "v1", "kind": "Binding", "metadata": {"name": pod}, "target": {"name": "one"}});
        testbed.run(&format!("echo '{binding}' | kubectl create -n $NAMESPACE --validate=false -f -"));
    }
    testbed.await_alert("OttlaClusterNotSpread");
    for pod in BROKERS {
        testbed.run(&format!("kubectl delete pod {pod} -n $NAMESPACE --force"));
        testbed.await_success(&format!("kubectl wait -n $NAMESPACE --for condition=Ready --timeout 0 pod/{pod}"));
    }
}

/// Gives a tiered topic and a diskless one a store on a local port where nothing listens. Each broker gets its own rack.
pub(crate) fn store_fails(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaTieredStorageFailing", "OttlaDisklessStoreFailing"]);
    let config = json!({
        "storage.backend.class": "S3Storage",
        "storage.s3.bucket.name": "absent",
        "storage.s3.region": "local",
        "storage.s3.endpoint.url": format!("http://127.0.0.1:{}", ports::free::<1>().unwrap()[0]),
        "storage.s3.api.call.timeout": 1000,
        "storage.aws.access.key.id": "test",
        "storage.aws.secret.access.key": "test",
    });
    let change = |testbed: &mut Testbed, kafka: serde_json::Value| {
        patch(testbed, "kafka/shop", &json!({"kafka": kafka}));
        testbed.await_success(
            r#"[ "$(kubectl get kafka shop -n $NAMESPACE -o 'jsonpath={.status.observedGeneration} {.status.phase}')" = \
                 "$(kubectl get kafka shop -n $NAMESPACE -o 'jsonpath={.metadata.generation}') Ready" ]"#,
        );
    };
    let store = json!({"type": "custom", "remoteStorageManager": {"config": config}});
    let rack = json!({"type": "environment-variable", "envVarName": "POD_NAME"});
    change(testbed, json!({"tieredStorage": store, "rack": rack}));
    testbed.run(
        "ottla topics create cold --config remote.storage.enable=true --config segment.bytes=1048576
         seq --format %0999g 3000 | ottla produce cold",
    );
    testbed.await_alert("OttlaTieredStorageFailing");
    testbed.run("ottla topics delete cold");

    // Each round fills a parcel, and three failed uploads begin a bypass.
    testbed.run(
        "ottla topics create cheap --config diskless.enable=true
         for _ in 1 2 3 4 5; do seq --format %0999g 900 | ottla produce cheap; done",
    );
    testbed.await_alert("OttlaDisklessStoreFailing");
    testbed.run("ottla topics delete cheap");
    testbed.await_quiet(&["OttlaDisklessStoreFailing"]);
    change(testbed, json!({"tieredStorage": null, "rack": null}));
}

/// Gives the mirror old records, and one that its target refuses.
pub(crate) fn mirror_fails(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaMirrorLagging", "OttlaConnectorFailed"]);
    testbed.run("ottla topics create old; seq 3 | ottla produce old --timestamp 1h");
    assert_eq!(testbed.await_alert("OttlaMirrorLagging")["topic"], "from.old");
    testbed.run(
        "ottla topics create from.wide --config max.message.bytes=200
         ottla topics create wide
         seq --format %0999g 1 | ottla produce wide",
    );
    testbed.await_alert("OttlaConnectorFailed");
    testbed.run("ottla configs alter --topic from.wide --delete-config max.message.bytes");
    testbed.run("kubectl delete pod copy-mirrormaker2-0 -n $NAMESPACE");
}

/// Moves a topic and a group in from another broker, and then uses both there again.
pub(crate) fn migration_leaves_clients_behind(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaMigrationLateWrites", "OttlaMigrationGroupInBoth"]);
    let folder = tempfile::tempdir().unwrap();
    let source = OttlaBroker::start_configured(folder.path(), &[]).unwrap();
    let old = format!("env OTTLA_BOOTSTRAP_SERVER={} ottla", source.bootstrap);
    testbed.run(&format!(
        "{old} topics create moved; seq 3 | {old} produce moved
         {old} groups reset-offsets movers --topic moved --to-latest --execute"
    ));
    let mirror = json!({
        "source": {"alias": "old", "bootstrapServers": source.bootstrap},
        "topicsPattern": "moved",
        "groupsPattern": "movers",
        "sourceConnector": {"config": {"ottla.migration": true, "replication.factor": 3}},
    });
    let change = "kubectl patch kafkamirrormaker2/copy -n $NAMESPACE --type json --patch";
    testbed.run(&format!("{change} '{}'", json!([{"op": "add", "path": "/spec/mirrors/-", "value": mirror}])));
    testbed.await_success("ottla migrate release --all --confirm --timeout 10s");

    testbed.run(&format!("echo late | {old} produce moved"));
    assert_eq!(testbed.await_alert("OttlaMigrationLateWrites")["topic"], "moved");
    let _member = testbed.spawn(&format!("{old} consume moved --group movers > /dev/null"));
    testbed.await_alert("OttlaMigrationGroupInBoth");
    testbed.run(&format!("{change} '{}'", json!([{"op": "remove", "path": "/spec/mirrors/1"}])));
}

/// Sends a batch with `acks=0` to a held topic, and waits the two minutes for which its leader keeps it.
pub(crate) fn held_batch_expires(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaHeldRecordsDropped"]);
    testbed.run("ottla topics create held --config ottla.import=true --config ottla.hold=wait");
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(0), None, Some(&[0; 8]), &[]);
    let batch = builder.finish().unwrap();
    let mut leader = testbed.until("a leader holds the topic", |testbed| {
        for broker in BROKERS {
            let mut peer = Peer::connect(&testbed.pods.all()[broker].port("tcp-clients").unwrap())?;
            if questions::produce(&mut peer, "held", 0, Acks::All, &batch)?.0 == ErrorCode::NotEnoughReplicas {
                return Ok(peer);
            }
        }
        anyhow::bail!("no broker does")
    });
    let request = ProduceRequest { acks: 0, ..questions::produce_request("held", 0, Acks::All, &batch) };
    let (frame, _) = leader.exchange.frame(&request, 9).unwrap();
    leader.stream.write_all(&frame).unwrap();
    testbed.await_alert("OttlaHeldRecordsDropped");
    testbed.run("ottla topics delete held");
}

/// Adds two brokers and kills both, which leaves the quorum intact.
pub(crate) fn outage(testbed: &mut Testbed) {
    testbed.await_quiet(&["OttlaHealingSuspended"]);
    let pool = json!({
        "apiVersion": "kafka.strimzi.io/v1",
        "kind": "KafkaNodePool",
        "metadata": {"name": "green", "labels": {"strimzi.io/cluster": "shop"}},
        "spec": {"replicas": 2, "roles": ["broker"], "storage": {"type": "persistent-claim", "size": "128Mi"}},
    });
    testbed.run(&format!("echo '{pool}' | kubectl create -n $NAMESPACE --validate=false -f -"));
    testbed.await_success(
        "kubectl wait -n $NAMESPACE --for condition=Ready --timeout 0 pod/shop-green-3 pod/shop-green-4",
    );
    // Healing ignores brokers without replicas.
    testbed.await_success("ottla topics create everywhere --replication-factor 5");
    let added = ["shop-green-3", "shop-green-4"];
    added.into_iter().for_each(|broker| testbed.pods.stop(broker));
    assert_eq!(testbed.await_alert("OttlaHealingSuspended")["reason"], "outage");
    added.into_iter().for_each(|broker| testbed.pods.start(broker));
    testbed.await_quiet(&["OttlaHealingSuspended"]);
}

/// Merges fields into the spec of a resource.
pub(crate) fn patch(testbed: &Testbed, resource: &str, spec: &serde_json::Value) {
    testbed.run(&format!("kubectl patch {resource} -n $NAMESPACE --type merge --patch '{}'", json!({"spec": spec})));
}

/// Moves all partitions of a topic to these brokers.
fn assign(testbed: &Testbed, topic: &str, partitions: usize, brokers: &[i32]) {
    let moves: Vec<_> =
        (0..partitions).map(|at| json!({"topic": topic, "partition": at, "replicas": brokers})).collect();
    testbed.run(&format!("echo '{}' | ottla reassign execute /dev/stdin", json!({"version": 1, "partitions": moves})));
}

fn volume(testbed: &Testbed, broker: usize, id: usize) -> PathBuf {
    testbed.pods.all()[BROKERS[broker]].path(&format!("/var/lib/kafka/data-{id}"))
}
