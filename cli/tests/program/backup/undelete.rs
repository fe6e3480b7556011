//! Single topics return to a running cluster, from the trash and from backups.

use ottla_backup::store::Store;
use ottla_backup::{Outcome, Progress, single, undelete};
use ottla_client::{Admin, GroupConsumer, Offset, Settings};
use ottla_test_cluster::leader::connect_patiently;
use ottla_test_cluster::{Cluster, LONG_SESSIONS, Shape, until};
use ottla_wire::CreateTopicsRequest;
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use tempfile::TempDir;
use tokio::runtime::Runtime;
use tokio::sync::Notify;

use super::{BACKUP, PROMPT, RESTORE, attach, open_transaction, records};
use crate::shell::Shell;

/// The second setting keeps the trash on a machine whose disk is nearly full.
const TRASH: [&str; 2] = ["ottla.trash.retention.ms=86400000", "ottla.trash.disk.used.percent.max=100"];
const BROKERS: [i32; 3] = [2, 3, 4];

/// Starts a controller, and three brokers with racks and an object store.
fn start(store: &TempDir) -> (Cluster, Shell) {
    std::fs::write(store.path().join("ottla-store"), "").unwrap();
    let properties = |id: i32| {
        let fixed = [
            LONG_SESSIONS,
            "auto.create.topics.enable=false",
            "group.initial.rebalance.delay.ms=0",
            "offsets.topic.num.partitions=1",
            "transaction.state.log.num.partitions=1",
            "remote.log.storage.system.enable=true",
            "remote.log.manager.task.interval.ms=100",
            "rsm.config.storage.backend.class=FileSystemStorage",
            "ottla.diskless.parcel.min.bytes=0",
        ];
        let own = [format!("rsm.config.storage.root={}", store.path().display()), format!("broker.rack=zone-{id}")];
        fixed.into_iter().chain(TRASH).chain(PROMPT).map(str::to_owned).chain(own).collect()
    };
    let mut cluster = Cluster::start_with(Shape::Separate { controllers: 1, brokers: 3 }, properties).unwrap();
    cluster.create("orders", 3, 3, 2).unwrap();
    let shell = Shell::new(&cluster.brokers()[&2]);
    (cluster, shell)
}

/// Returns a topic's records, the bounds of its logs, and its settings.
fn state(shell: &Shell, topic: &str) -> [String; 2] {
    [
        records(shell, topic),
        shell.run(&format!("ottla topics offsets {topic} && ottla configs describe --topic {topic}")),
    ]
}

/// Deletes a topic, and waits until the shell's broker knows that.
fn delete(shell: &Shell, topic: &str) {
    shell.run(&format!("ottla topics delete {topic}"));
    let is_gone = || shell.cells("ottla topics list", "topic").split("; ").all(|name| name != topic);
    until("the topic is gone", || Ok(is_gone().then_some(()))).unwrap();
}

fn endpoint(shell: &Shell) -> ottla_backup::Cluster {
    ottla_backup::Cluster { bootstrap: vec![shell.bootstrap.clone()], settings: Settings::default() }
}

/// Drops a restore once it has written its first records.
async fn interrupt(restore: impl AsyncFnOnce(Progress<'_>) -> anyhow::Result<Outcome>) {
    let begun = Notify::new();
    let progress = |_: u64, _: u64| begun.notify_one();
    tokio::select! {
        biased;
        () = begun.notified() => {}
        outcome = Box::pin(restore(&progress)) => panic!("not interrupted: {outcome:?}"),
    }
}

#[test]
fn every_kind_of_topic_comes_back_as_it_was() {
    const TOPICS: [&str; 5] = ["diskless", "ledger", "orders", "prices", "tiered"];
    let store = tempfile::tempdir().unwrap();
    let (cluster, shell) = start(&store);
    shell.run(
        "set -e
         ottla topics create diskless -r 3 -c diskless.enable=true -c max.message.bytes=2000000
         ottla topics create ledger -r 3 -p 2
         ottla topics create prices -r 3 -c cleanup.policy=compact,segment.ms=1,min.cleanable.dirty.ratio=0
         ottla topics create tiered -r 3 -c remote.storage.enable=true,segment.bytes=1MiB,local.retention.ms=1
         seq 100 | ottla produce diskless
         seq 100 | ottla produce orders --partition 0 --header source=shop
         ottla topics delete-records orders --partition 0 --before 3
         ottla consume orders --group billing -n 10
         for line in a:old a:new b:1; do echo $line | ottla produce prices -K :; done
         seq -f %01024.0f 2048 | ottla produce tiered",
    );
    Runtime::new().unwrap().block_on(async {
        open_transaction(&shell, "aborted").await.abort().await.unwrap();
        open_transaction(&shell, "committed").await.commit().await.unwrap();
    });
    shell.await_cells("ottla topics offsets ledger", "logEndOffset", "4; 4");
    until("a value is compacted away", || Ok((!records(&shell, "prices").contains("\"old\"")).then_some(()))).unwrap();
    let is_tiered = |id| !cluster.folder().join(format!("node-{id}/data/tiered-0/{:020}.log", 0)).exists();
    until("the first segment is only in the store", || Ok(BROKERS.into_iter().all(is_tiered).then_some(()))).unwrap();
    let offsets = || shell.cells("ottla groups describe billing", "topic partition currentOffset");
    let committed = offsets();
    for topic in TOPICS {
        let expected = state(&shell, topic);
        delete(&shell, topic);
        shell.run(&format!("ottla topics restore {topic}"));
        assert_eq!(state(&shell, topic), expected, "{topic}");
    }
    assert_eq!(offsets(), committed);
    shell.run("echo more | ottla produce orders && ottla compare-replicas orders ledger diskless");
    let said = shell.run("ottla topics restore tiered --as local --skip-tiered 2>&1");
    assert!(said.contains("without its records in tiered storage"), "{said}");
    assert_eq!(shell.cells("ottla topics offsets local", "logEndOffset"), "2048");
    assert_ne!(shell.cells("ottla topics offsets local", "logStartOffset"), "0");
    shell.run("ottla topics purge tiered");
    assert_eq!(shell.cells("ottla topics list --deleted", "topic"), TOPICS[..4].join("; "));
}

#[test]
fn a_stale_copy_needs_consent_and_a_purge_names_absent_brokers() {
    let store = tempfile::tempdir().unwrap();
    let (mut cluster, shell) = start(&store);
    shell.run("seq 3 | ottla produce orders --partition 0");
    // The controller excludes a stopped broker from new topics only if it had a leadership to hand over.
    let assignments = vec![CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![4, 2].into() }].into();
    let led = CreatableTopic {
        name: "led".into(),
        num_partitions: -1,
        replication_factor: -1,
        assignments,
        ..Default::default()
    };
    let request = CreateTopicsRequest { topics: vec![led].into(), timeout_ms: 30_000, validate_only: false };
    connect_patiently(&shell.bootstrap).unwrap().ask(&request, 5).unwrap();
    cluster.wait_until_in_sync("led").unwrap();
    cluster.end_node(4).unwrap();
    shell.run("seq 2 | ottla produce orders --partition 0");
    let expected = state(&shell, "orders");
    delete(&shell, "orders");
    shell.fails("ottla topics restore orders", "loss: the replication factor is 2 instead of 3");
    shell.fails("ottla topics describe orders", "there is no topic");
    shell.run("ottla topics restore orders --accept-loss replicas");
    assert_eq!(cluster.partitions("orders").unwrap()[0].replicas.len(), 2);
    assert_eq!(state(&shell, "orders"), expected);

    cluster.start_node(4).unwrap();
    cluster.wait_until_in_sync("orders").unwrap();
    let stale = "ottla topics restore orders --as stale --exclude-brokers 2,3";
    let is_found = || shell.run(&format!("! {stale} 2>&1")).contains("only a stale copy, which ends at offset 3");
    until("the broker has moved its copy to the trash", || Ok(is_found().then_some(()))).unwrap();
    shell.fails("ottla topics describe stale", "there is no topic");
    shell.fails(&format!("{stale} --accept-loss replicas"), "`--accept-loss stale-copies`");
    shell.run(&format!("{stale} --accept-loss stale-copies"));
    assert_eq!(shell.cells("ottla topics offsets stale", "logEndOffset"), "3; 0; 0");
    cluster.end_node(4).unwrap();
    shell.fails("ottla topics purge orders", "may have more copies: 4");
}

#[test]
fn open_transactions_and_running_groups_stop_a_restore() {
    let (shell, _broker) = Shell::with_broker(&[TRASH[0], TRASH[1], "auto.create.topics.enable=false"]);
    let runtime = Runtime::new().unwrap();
    shell.run("ottla topics create ledger other -p 2 && seq 2 | ottla produce ledger --partition 0");
    shell.run("ottla consume ledger --group billing -n 1 && echo 1 | ottla produce other");
    let _open = runtime.block_on(open_transaction(&shell, "open"));
    delete(&shell, "ledger");
    shell.fails("ottla topics restore ledger", "partition 0 has an open transaction from offset 2");
    let member = runtime.block_on(Box::pin(async {
        let bootstrap = std::slice::from_ref(&shell.bootstrap);
        let mut member = GroupConsumer::join(bootstrap, Default::default(), "billing", &["other"]);
        while member.next().await.unwrap().is_empty() {}
        member
    }));
    shell.fails("ottla topics restore ledger --accept-loss open-transactions", "group billing must have no members");
    shell.run("ottla topics restore ledger --accept-loss open-transactions --skip-groups --dry-run");
    shell.fails("ottla topics describe ledger", "there is no topic");
    shell.run("ottla topics restore ledger --as all --skip-groups --include-open-transactions");
    assert_eq!(records(&shell, "all").lines().count(), 4);
    runtime.block_on(member.leave()).unwrap();
    shell.run("ottla topics restore ledger --accept-loss open-transactions");
    assert_eq!(records(&shell, "ledger").lines().count(), 2);
    assert_eq!(shell.run("ottla consume ledger --group billing -n 1"), "2\n");
}

#[test]
fn a_recreated_topic_is_filled_only_if_unused_and_across_an_interruption() {
    let (shell, _broker) = Shell::with_broker(&TRASH);
    shell.run("ottla topics create orders -p 2 && seq -f %01024.0f 4096 | ottla produce orders --partition 0");
    let expected = state(&shell, "orders");
    delete(&shell, "orders");
    shell.await_cells("ottla topics list --deleted", "topic", "orders");
    let restore = format!("ottla topics restore orders --id {}", shell.cells("ottla topics list --deleted", "id"));
    shell.run("echo new | ottla produce orders");
    shell.fails(&restore, "choose another name with --as");
    delete(&shell, "orders");
    shell.await_cells("ottla topics list --deleted", "topic", "orders; orders");
    shell.fails("ottla topics restore orders", "choose one with --id");

    shell.run("ottla topics create orders -c retention.ms=1");
    let cluster = endpoint(&shell);
    Runtime::new().unwrap().block_on(async {
        let id = undelete::list(&cluster).await.unwrap().topics[0].id;
        let plan = Box::pin(undelete::plan(&cluster, id, &undelete::Options::default())).await.unwrap();
        assert!(plan.verdict.warnings.concat().contains("changes retention.ms"), "{:?}", plan.verdict);
        interrupt(async |progress| Box::pin(undelete::restore(&cluster, &plan, progress)).await).await;
    });
    shell.fails("echo early | ottla produce orders", "ottla.import");
    shell.run(&restore);
    assert_eq!(state(&shell, "orders"), expected);
}

#[test]
fn one_topic_of_a_backup_returns_to_a_cluster_in_use() {
    let store = tempfile::tempdir().unwrap();
    let (shell, _broker) = Shell::with_broker(&TRASH[1..]);
    attach(&shell, &store);
    shell.run("ottla topics create invoices orders -c retention.ms=-1");
    shell.run(
        "set -e; for t in invoices orders; do seq 9 | ottla produce $t; ottla consume $t --group billing -n 2; done",
    );
    let expected = state(&shell, "orders");
    shell.run(BACKUP);
    shell.run("ottla consume invoices --group billing -n 3");
    shell.fails(&format!("{RESTORE} --topic orders"), "choose another name with --as");
    shell.fails(&format!("{RESTORE} --topic typo"), "no backup has a topic typo");
    delete(&shell, "orders");
    shell.run(&format!("ottla topics create orders && {BACKUP}"));
    shell.run(&format!("{RESTORE} --topic orders && {RESTORE} --topic orders --as recovered"));
    assert_eq!(state(&shell, "orders"), expected);
    assert_eq!(shell.run("ottla consume recovered --end"), shell.run("seq 9"));
    assert_eq!(
        shell.cells("ottla groups describe billing", "topic currentOffset"),
        "invoices 5; orders 2; recovered 2"
    );
}

#[test]
fn a_producer_that_writes_just_before_the_closing_keeps_its_topic() {
    let (shell, _broker) = Shell::with_broker(&TRASH);
    shell.run("ottla topics create orders -p 2 -c retention.ms=-1 && seq 3 | ottla produce orders --partition 0");
    delete(&shell, "orders");
    shell.run("ottla topics create orders -p 1 && echo first | ottla produce orders");
    let expected = state(&shell, "orders");
    // A restore takes this step after it has found the topic empty.
    shell.run("ottla configs alter --topic orders --add-config ottla.import=true,ottla.import.source=pending");
    let is_closed = || shell.run("ottla configs describe --topic orders").contains("pending");
    until("the topic is closed", || Ok(is_closed().then_some(()))).unwrap();
    shell.fails("ottla topics restore orders", "a producer has just written to topic orders");
    assert_eq!(state(&shell, "orders"), expected);
}

#[test]
fn only_the_share_groups_that_have_read_a_topic_need_consent() {
    let (shell, _broker) = Shell::with_broker(&[TRASH[0], TRASH[1], "share.coordinator.state.topic.num.partitions=1"]);
    shell.run("seq 3 | ottla produce orders && echo 1 | ottla produce unrelated");
    Runtime::new().unwrap().block_on(Box::pin(async {
        let mut admin = Admin::connect(std::slice::from_ref(&shell.bootstrap), Settings::default()).await.unwrap();
        admin.set_offsets_of_group("queue", true, &[(("orders".to_owned(), 0), Offset(1))].into()).await.unwrap();
    }));
    delete(&shell, "unrelated");
    shell.run("ottla topics restore unrelated");
    delete(&shell, "orders");
    shell.fails("ottla topics restore orders", "loss: the trash lacks the state of share groups");
    shell.fails("ottla topics describe orders", "there is no topic");
    shell.run("ottla topics restore orders --skip-groups --dry-run");
    let said = shell.run("ottla topics restore orders --accept-loss share-groups 2>&1");
    assert_eq!(said.matches("the state of share groups (queue)").count(), 1, "{said}");
}

#[test]
fn a_coordinator_that_has_saved_nothing_is_a_loss_only_if_it_had_offsets() {
    let (shell, _broker) = Shell::with_broker(&TRASH);
    shell.run("seq 3 | ottla produce read && seq 3 | ottla produce unread && ottla consume read --group billing -n 1");
    for topic in ["read", "unread"] {
        delete(&shell, topic);
        shell.run(&format!("ottla topics restore {topic} --dry-run"));
    }
    // This is the state after a coordinator was killed around the deletion.
    shell.run("rm data/__ottla_trash-*/ottla-offsets-0");
    shell.run("ottla topics restore unread");
    shell.fails("ottla topics restore read", "`--accept-loss missing-offsets`");
}

#[test]
fn no_restore_writes_expired_records_without_a_retention_or_consent() {
    let store = tempfile::tempdir().unwrap();
    // Retention does not run during the test.
    let settings = [TRASH[0], TRASH[1], "log.retention.hours=48", "log.initial.task.delay.ms=3600000"];
    let [(old, _old_broker), (new, _new_broker)] = [(); 2].map(|()| Shell::with_broker(&settings));
    attach(&old, &store);
    attach(&new, &store);
    old.run("seq 3 | ottla produce recent --timestamp 1d");
    old.run(&format!("seq 3 | ottla produce orders --timestamp 3d --accept-loss expired-records && {BACKUP}"));
    delete(&old, "orders");
    let single = format!("{RESTORE} --topic orders");
    for (number, (restore, option)) in
        [("ottla topics restore orders", "--config"), (&single, "--topic-config")].iter().enumerate()
    {
        old.fails(restore, &format!("`{option} retention.ms=-1` keeps them"));
        old.fails(&format!("{restore} --accept-loss replicas"), "`--accept-loss expired-records`");
        old.fails("ottla topics describe orders", "there is no topic");
        old.run(&format!("{restore} --as kept-{number} {option} retention.ms=-1"));
        let said = old.run(&format!("{restore} --as lost-{number} --accept-loss expired-records 2>&1"));
        assert!(said.contains("beyond its retention.ms=172800000"), "{said}");
    }
    new.fails(RESTORE, "may delete at once: orders; nothing was changed");
    assert_eq!(new.cells("ottla topics list", "topic"), "");
    let said = new.run(&format!("{RESTORE} --accept-loss expired-records 2>&1"));
    assert!(said.contains("may delete at once: orders"), "{said}");
}

#[test]
fn an_interrupted_restore_continues_from_its_own_backup() {
    let folder = tempfile::tempdir().unwrap();
    let (shell, _broker) = Shell::with_broker(&TRASH[1..]);
    attach(&shell, &folder);
    shell.run("for round in 1 2 3 4; do seq 500 | ottla produce orders -z none || exit; done");
    shell.run(&format!("ottla consume orders --group billing -n 2 && {BACKUP}"));
    let expected = shell.run("ottla consume orders --end");
    let cluster = endpoint(&shell);
    let store = Store::open(&shell.folder.path().join("store.properties")).unwrap();
    let options = single::Options { topic: "orders".to_owned(), name: "copy".to_owned(), ..Default::default() };
    Runtime::new().unwrap().block_on(interrupt(async |progress| {
        Box::pin(single::restore(&cluster, &store, &options, &|_| Ok(()), progress)).await
    }));
    shell.fails("echo early | ottla produce copy", "ottla.import");
    shell.run(&format!("echo later | ottla produce orders && {BACKUP}"));
    shell.fails(&format!("{RESTORE} --topic orders --as copy --to 2200-01-01"), "holds an unfinished restore");
    shell.fails(&format!("{RESTORE} --topic copy --as other"), "the source is an unfinished restore");
    shell.run(&format!("{RESTORE} --topic orders --as copy"));
    assert_eq!(shell.run("ottla consume copy --end"), expected);
    assert_eq!(shell.cells("ottla groups describe billing", "topic currentOffset"), "copy 2; orders 2");

    let (new, _new_broker) = Shell::with_broker(&[]);
    attach(&new, &folder);
    let said = new.run(&format!("{RESTORE} 2>&1"));
    assert!(said.contains("topic copy was backed up during its own restore"), "{said}");
}

#[test]
fn the_audit_trail_is_neither_backed_up_nor_an_obstacle_to_a_restore() {
    let store = tempfile::tempdir().unwrap();
    let [(old, _old_broker), (new, _new_broker)] = ["orders", "empty"].map(|topic| {
        let (shell, broker) = Shell::with_broker(&["ottla.audit.enable=true", "offsets.topic.replication.factor=1"]);
        attach(&shell, &store);
        shell.run(&format!("ottla topics create {topic}"));
        let has_event = || shell.run("ottla audit || true").contains(topic);
        until("the trail has an event", || Ok(has_event().then_some(()))).unwrap();
        (shell, broker)
    });
    old.run(&format!("seq 3 | ottla produce orders && ottla consume __ottla_audit --group export -n 1 && {BACKUP}"));
    let said = new.run(RESTORE);
    assert!(said.contains("topics: 1, groups: 0"), "{said}");
}
