//! A backup is complete or says that it is not, and a restore keeps what the original would have kept.

use std::cell::Cell;
use std::sync::Mutex;

use ottla_client::{Membership, TransactionProtocol, TransactionSettings};
use ottla_test_cluster::until;

use super::*;

const ERASE: &str = "echo erased:NULL | ottla produce users -K : --null-marker NULL";
const UNCLEANED: &str = "-c min.compaction.lag.ms=86400000";

/// Starts a broker that cleans its logs promptly.
pub(super) fn start(store: &TempDir, properties: &[&str]) -> (Shell, OttlaBroker) {
    let (shell, broker) = Shell::with_broker(&[&PROMPT, properties].concat());
    attach(&shell, store);
    (shell, broker)
}

pub(super) fn connect(shell: &Shell) -> (ottla_backup::Cluster, Store) {
    let cluster = ottla_backup::Cluster { bootstrap: vec![shell.bootstrap.clone()], settings: Settings::default() };
    (cluster, Store::open(&shell.folder.path().join("store.properties")).unwrap())
}

fn back_up(shell: &Shell, progress: ottla_backup::Progress<'_>) -> ottla_backup::Outcome {
    let (cluster, store) = connect(shell);
    Runtime::new().unwrap().block_on(create::create(&cluster, &store, OPTIONS, progress)).unwrap()
}

/// Starts a broker whose topic `users` has 301 keys, which is more than one fetch takes. The cleaner leaves it alone.
fn start_with_users(store: &TempDir, policy: &str) -> (Shell, OttlaBroker) {
    let (shell, broker) = start(store, &[]);
    let eager = "-c segment.ms=1 -c min.cleanable.dirty.ratio=0 -c delete.retention.ms=0";
    shell.run(&format!("ottla topics create users {eager} {UNCLEANED} -c cleanup.policy={policy}"));
    shell.run("(echo erased:1; seq -f %g:kept 300) | ottla produce users -K :");
    (shell, broker)
}

/// Compacts `users` until no record has this text, and then sets its policy.
fn compact_away(shell: &Shell, text: &str, policy: &str) {
    shell.run("ottla topics alter users -c cleanup.policy=compact -c min.compaction.lag.ms=0");
    let is_gone = || {
        std::thread::sleep(FILL_PAUSE);
        shell.run("date +%s%N:filler | ottla produce users -K :");
        Ok((!records(shell, "users").contains(text)).then_some(()))
    };
    until("the record is removed", is_gone).unwrap();
    shell.run(&format!("ottla topics alter users {UNCLEANED} -c cleanup.policy={policy}"));
}

fn restored_users(store: &TempDir) -> String {
    let (shell, _broker) = start(store, &[]);
    shell.run(RESTORE);
    records(&shell, "users")
}

#[test]
fn other_defaults_change_neither_what_is_kept_nor_what_is_deleted() {
    let store = tempfile::tempdir().unwrap();
    let (old, _old) =
        start(&store, &["log.retention.hours=-1", "log.retention.bytes=9000", "offsets.retention.minutes=99"]);
    old.run(&format!("seq 100 | ottla produce ledger --timestamp 30d && {BACKUP}"));
    let (new, _new) = start(&store, &["log.cleanup.policy=compact,delete"]);
    let warnings = outcome(&new, RESTORE)["warnings"].to_string();
    let own = new.cells("ottla configs describe --topic ledger", "key value");
    assert_eq!(own, "cleanup.policy delete; retention.bytes 9000; retention.ms -1");
    assert!(
        warnings.contains("retention.ms=-1 was set on ledger") && warnings.contains("minutes was 99"),
        "{warnings}"
    );
    assert_eq!(records(&new, "ledger"), records(&old, "ledger"));
}

#[test]
fn a_key_that_is_erased_during_a_backup_stays_erased() {
    for (policy, is_between_rounds) in [("delete", false), ("delete", true), ("compact", false), ("compact", true)] {
        let store = tempfile::tempdir().unwrap();
        let (old, _old) = start_with_users(&store, policy);
        old.run(if is_between_rounds { "true" } else { ERASE });
        let is_erased = Cell::new(false);
        let erase = |done, total| {
            if done == 0 || (is_between_rounds && done < total) || is_erased.replace(true) {
                return;
            }
            old.run(if is_between_rounds { ERASE } else { "true" });
            compact_away(&old, "erased", policy);
        };
        assert_eq!(back_up(&old, &erase).warnings, [""; 0]);
        assert_eq!(restored_users(&store), records(&old, "users"));
    }
}

#[test]
fn a_backup_chooses_a_later_time_if_compaction_overtakes_its_last_round() {
    let store = tempfile::tempdir().unwrap();
    let (old, _old) = start_with_users(&store, "compact");
    // These are the end of the first round and the start of the second.
    let interfere = |done, total| match (done, total) {
        (301, 301) => drop(old.run("echo 1:replaced | ottla produce users -K :")),
        (301, 302) => {
            old.run("echo 1:last | ottla produce users -K :");
            compact_away(&old, "replaced", "compact");
        }
        _ => {}
    };
    assert_eq!(back_up(&old, &interfere).warnings, [""; 0]);
    assert!(restored_users(&store).contains("last"));
}

#[test]
fn a_key_that_is_erased_from_the_target_of_a_mirror_stays_erased() {
    let store = tempfile::tempdir().unwrap();
    let (old, _old) = start_with_users(&store, "delete");
    old.run(&format!("{BACKUP} && {ERASE}"));
    compact_away(&old, "erased", "delete");
    old.run("ottla topics alter users -c ottla.import=true");
    old.await_cells("ottla configs describe --topic users ottla.import", "value", "true");
    old.run(BACKUP);
    assert!(!restored_users(&store).contains("erased"));
}

#[test]
fn compaction_that_removes_no_tombstone_causes_no_new_copy() {
    let store = tempfile::tempdir().unwrap();
    let (old, _old) = start_with_users(&store, "compact");
    old.run(&format!("{BACKUP} && printf '1:replaced\\n1:last\\n' | ottla produce users -K :"));
    let first_chunks = || old.run("grep -rl erased store/backups/*/chunks");
    let before = first_chunks();
    compact_away(&old, "replaced", "compact");
    old.run(BACKUP);
    assert_eq!(first_chunks(), before);
}

#[test]
fn a_backup_chooses_a_later_time_if_a_truncation_overtakes_its_last_round() {
    let store = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::start(Shape::Combined(1)).unwrap();
    cluster.create("users", 1, 1, 1).unwrap();
    let old = Shell::new(&cluster.brokers()[&1]);
    attach(&old, &store);
    old.run("seq 5 | ottla produce users");
    let cluster = Mutex::new(cluster);
    let truncate = || {
        let mut cluster = cluster.lock().unwrap();
        cluster.end_node(1).unwrap();
        old.run(&format!("cd {}/node-1/data/users-0 && rm -f 0* leader-epoch-checkpoint", cluster.folder().display()));
        cluster.start_node(1).unwrap();
        cluster.wait_until_in_sync("users").unwrap();
        old.run("seq 11 17 | ottla produce users && echo 18 | ottla produce users");
    };
    let interfere = |done, total| match (done, total) {
        (5, 5) => drop(old.run("echo 6 | ottla produce users")),
        (5, 6) => std::thread::scope(|scope| scope.spawn(truncate).join().unwrap()),
        _ => {}
    };
    assert_eq!(back_up(&old, &interfere).warnings, ["users-0 was truncated, and has been copied anew"]);
    assert_eq!(restored_users(&store), records(&old, "users"));
}

/// Restores a backup that was taken while each transaction copied one record to the topic `output(offset)`. Returns how
/// many records the group will repeat, and the warnings.
async fn restore_copier(protocol_max: TransactionProtocol, output: fn(i64) -> String) -> (i64, String) {
    let store = tempfile::tempdir().unwrap();
    let (old, _old) = start(&store, &[]);
    old.run("seq 2000 | ottla produce input && ottla topics create ledger --partitions 2");
    // The backup waits for this transaction after it has read the topics and the groups.
    let mut open = open_transaction(&old, "open").await;
    let bootstrap = [old.bootstrap.clone()];
    let settings = TransactionSettings { protocol_max, ..Default::default() };
    let mut producer = TransactionalProducer::connect(&bootstrap, settings, "copier").await.unwrap();
    let mut backup: Option<std::process::Child> = None;
    for offset in 1..=2000 {
        let offsets = [(("input".to_owned(), 0), Offset(offset))].into();
        producer.send(&output(offset), &[NewRecord::default()]).await.unwrap();
        producer.send_offsets(&Membership::outside("copier"), &offsets).await.unwrap();
        producer.commit().await.unwrap();
        if offset == 15 {
            open.commit().await.unwrap();
        }
        if backup.get_or_insert_with(|| old.command(BACKUP).spawn().unwrap()).try_wait().unwrap().is_some() {
            break;
        }
    }
    assert!(backup.unwrap().wait().unwrap().success());
    let (new, _new) = start(&store, &[]);
    let warnings = outcome(&new, RESTORE)["warnings"].to_string();
    let mut admin = Admin::connect(std::slice::from_ref(&new.bootstrap), Settings::default()).await.unwrap();
    let committed = admin.group_offsets("copier").await.unwrap().pop_first().map_or(0, |(_, offset)| offset.0);
    let written = records(&new, "$(ottla topics list | grep -o '^output[0-9]*')").lines().count() as i64;
    (written - committed, warnings)
}

#[tokio::test]
async fn an_exactly_once_application_continues_after_its_last_restored_output() {
    let (repeats, warnings) = restore_copier(TransactionProtocol::V2, |_| "output".to_owned()).await;
    assert_eq!(repeats, 0, "{warnings}");
}

#[tokio::test]
async fn an_application_with_the_older_protocol_skips_nothing() {
    let (repeats, warnings) = restore_copier(TransactionProtocol::V1, |_| "output".to_owned()).await;
    // A transaction whose marker is late in the offsets topic is repeated without a warning.
    assert!((0..=1).contains(&repeats) || 1 < repeats && warnings.contains("copier"), "{repeats} {warnings}");
}

#[tokio::test]
async fn an_application_that_writes_to_new_topics_skips_nothing() {
    let (repeats, warnings) =
        restore_copier(TransactionProtocol::V2, |offset| format!("output{}", offset.min(15))).await;
    assert!(repeats == 0 || 0 < repeats && warnings.contains("may repeat"), "{repeats} {warnings}");
}

#[tokio::test]
async fn a_backup_has_the_output_behind_an_open_transaction() {
    let store = tempfile::tempdir().unwrap();
    let (old, _old) = start(&store, &[]);
    old.run("seq 3 | ottla produce input && ottla topics create ledger --partitions 2");
    let mut copier = open_transaction(&old, "copier").await;
    let mut open = open_transaction(&old, "open").await;
    copier.send_offsets(&Membership::outside("copier"), &[(("input".to_owned(), 0), Offset(1))].into()).await.unwrap();
    copier.commit().await.unwrap();
    open_transaction(&old, "output").await.abort().await.unwrap();
    open_transaction(&old, "output").await.commit().await.unwrap();
    // The same id continues only once its markers are written.
    let mut undecided = open_transaction(&old, "output").await;
    old.run("seq 500 | ottla produce ledger --partition 0 --timestamp $(date -ud +30min +%FT%TZ)");
    let impatient = format!("{BACKUP} --transaction-wait 0s --keep 0s");
    old.run(&impatient);
    let second = outcome(&old, &impatient);
    old.run("grep -rq output store/backups/*/tails && ! grep -rq output store/backups/*/chunks");
    let between = old.run("date -u +%FT%T.%3NZ && sleep 0.01");
    undecided.abort().await.unwrap();
    open.commit().await.unwrap();
    old.run(&format!("{BACKUP} && {VERIFY}"));

    let all = records(&old, "ledger");
    let earlier = String::from_iter(all.split_inclusive('\n').filter(|record| !record.contains("open")));
    assert_eq!([all.lines().count(), earlier.lines().count()], [506, 504]);
    for (time, expected) in [(second["time"].as_str().unwrap(), &earlier), (&between, &earlier), ("2100-01-01", &all)] {
        let (new, _new) = start(&store, &[]);
        new.run(&format!("{RESTORE} --to {time}"));
        assert_eq!(new.run("ottla consume input --group copier -n 1"), "2\n");
        let restored = records(&new, "ledger");
        assert!(restored == *expected, "{} records at {time}", restored.lines().count());
    }
    assert_eq!(second["bytes"], 0);
    old.run(&format!("{impatient} && {VERIFY} && ! grep -rqs output store/backups/*/tails"));
}

#[tokio::test]
async fn a_restore_undoes_a_deletion_behind_an_open_transaction() {
    let store = tempfile::tempdir().unwrap();
    let (old, _old) = start(&store, &[]);
    old.run("ottla topics create ledger --partitions 2");
    let mut aborted = open_transaction(&old, "aborted").await;
    old.run("seq 2 | ottla produce ledger --partition 0");
    let mut committed = open_transaction(&old, "committed").await;
    old.run("echo 3 | ottla produce ledger --partition 0");
    old.run("ottla consume ledger --group audit --isolation-level read_uncommitted -n 7");
    old.run(&format!("{BACKUP} --transaction-wait 0s"));
    aborted.abort().await.unwrap();
    committed.commit().await.unwrap();
    let stable = || Ok(Some(records(&old, "ledger")).filter(|all| all.lines().count() == 5));
    let expected = until("the markers are written", stable).unwrap();
    let between = old.run("date -u +%FT%T.%3NZ && sleep 0.01");
    old.run(&format!("ottla topics delete-records ledger --partition 0 --before 3 && {BACKUP}"));

    let (new, _new) = start(&store, &[]);
    new.run(&format!("{RESTORE} --to {between}"));
    assert_eq!(records(&new, "ledger"), expected);
    new.run("echo 4 | ottla produce ledger --partition 0");
    assert_eq!(new.run("ottla consume ledger --group audit -n 1"), "4\n");
}

#[test]
fn a_restore_whose_backup_expires_says_so_and_can_start_over() {
    let store = tempfile::tempdir().unwrap();
    let (old, _old) = start(&store, &[]);
    old.run(&format!("seq 500 | ottla produce orders && seq 500 | ottla produce orders && {BACKUP}"));
    let (new, _new) = start(&store, &[]);
    // The restore cannot write its lease.
    old.run("cd store/backups/* && rm -rf leases && ln -s nowhere leases");
    let expire = |_, _| drop(old.run(&format!("rm store/backups/*/leases && {BACKUP} --full --keep 0s")));
    let (cluster, opened) = connect(&new);
    let failed = Runtime::new().unwrap().block_on(restore::restore(&cluster, &opened, &Default::default(), &expire));
    let message = format!("{:#}", failed.unwrap_err());
    assert!(message.contains("its backup has expired"), "{message}");
    new.fails(RESTORE, "its backup has expired");
    new.fails(&format!("{RESTORE} --to 2100-01-01"), "its backup has expired");
    new.fails(BACKUP, "partly restored");

    new.run("ottla topics delete orders");
    until("the topic is gone", || Ok((!new.run("ottla topics list").contains("orders")).then_some(()))).unwrap();
    new.run(RESTORE);
    assert_eq!(records(&new, "orders"), records(&old, "orders"));
    assert_eq!(outcome(&new, BACKUP)["warnings"].to_string(), "[]");
}

#[test]
fn a_backup_does_not_expire_while_it_is_restored() {
    let store = tempfile::tempdir().unwrap();
    let (old, _old) = start(&store, &[]);
    old.run(&format!("seq 500 | ottla produce orders && seq 500 | ottla produce orders && {BACKUP}"));
    let (new, _new) = start(&store, &[]);
    let has_run = Cell::new(false);
    let expire = |_, _| {
        if !has_run.replace(true) {
            old.run(&format!("{BACKUP} --full --keep 0s"));
        }
    };
    let (cluster, opened) = connect(&new);
    Runtime::new().unwrap().block_on(restore::restore(&cluster, &opened, &Default::default(), &expire)).unwrap();
    assert_eq!(records(&new, "orders"), records(&old, "orders"));
    assert_eq!(old.run("find store/ -path '*/leases/*'"), "");

    // A store that takes no lease can still be restored.
    let (new, _new) = start(&store, &[]);
    new.run(&format!("(cd store/backups/* && rm -rf leases && ln -s nowhere leases) && {RESTORE}"));
}

#[test]
fn a_backup_fails_if_its_user_cannot_see_everything() {
    let store = tempfile::tempdir().unwrap();
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let (shell, _broker) = start(&store, &[authorizer, "allow.everyone.if.no.acl.found=true"]);
    shell
        .run("echo 1 | ottla produce orders && echo 2 | ottla produce payments && ottla consume orders --group g -n 1");
    shell.run("ottla acls add --allow-principal 'User:*' --operation All --topic '*' --group '*'");
    assert_eq!(outcome(&shell, BACKUP)["warnings"].to_string(), "[]");
    let deny = |resources: &str, name: &str| {
        shell.run(&format!("ottla acls add --deny-principal 'User:*' --operation Describe {resources}"));
        until("the rule applies", || Ok(shell.run("ottla acls list").contains(name).then_some(()))).unwrap();
    };
    deny("--topic __ --resource-pattern-type prefixed", "__");
    deny("--topic pay --resource-pattern-type prefixed", "pay");
    shell.fails(&format!("{BACKUP} --keep 0s"), "may not see: payments.");
    assert_eq!(shell.cells("ottla backup list --store store.properties", "topics"), "2; 1");
    let warnings = outcome(&shell, &format!("{BACKUP} --allow-hidden-topics"))["warnings"].to_string();
    assert!(warnings.contains("payments") && warnings.contains("__consumer_offsets"), "{warnings}");
    deny("--group g", " g ");
    shell.fails(&format!("{BACKUP} --allow-hidden-topics"), "cannot read the offsets of group g");
}

#[test]
fn a_marker_topic_alone_counts_only_if_the_other_topics_bear_it_out() {
    let store = tempfile::tempdir().unwrap();
    let (old, _old) = start(&store, &[]);
    old.run("echo 1 | ottla produce orders && ottla topics create __ottla_restore-1-x -c ottla.import=true");
    old.await_cells("ottla configs describe --topic __ottla_restore-1-x ottla.import", "value", "true");
    assert!(outcome(&old, BACKUP)["warnings"].to_string().contains("partly restored"));

    let (new, _new) = start(&store, &[]);
    let marker = new.run("cd store/backups && echo -n __ottla_restore-$(ls ./*/manifests)-$(ls)");
    let await_import = |topic: &str, value| {
        new.await_cells(&format!("ottla configs describe --topic {topic} ottla.import"), "value", value);
    };
    new.run(&format!("ottla topics create {marker} -c ottla.import=false"));
    await_import(&marker, "false");
    new.fails(RESTORE, "it has no restored topic");

    // An older release has begun this restore.
    let importing = "-c ottla.import=true -c max.message.bytes=104857600";
    new.run(&format!("ottla topics alter {marker} {importing} && ottla topics create orders {importing}"));
    await_import("orders", "true");
    new.fails(BACKUP, "partly restored");
    new.run(RESTORE);
    assert_eq!(records(&new, "orders"), records(&old, "orders"));
}

#[test]
fn the_holds_of_a_migration_are_not_restored() {
    let store = tempfile::tempdir().unwrap();
    let (old, _old) = start(&store, &[]);
    old.run("echo 1 | ottla produce orders");
    let resources = ["--topic orders", "--group shop"];
    for resource in resources {
        old.run(&format!("ottla configs alter {resource} --add-config ottla.hold=wait"));
        old.await_cells(&format!("ottla configs describe {resource} ottla.hold"), "value", "wait");
    }
    old.run(BACKUP);
    let (new, _new) = start(&store, &[]);
    new.run(RESTORE);
    for resource in resources {
        assert!(!new.run(&format!("ottla configs describe {resource}")).contains("ottla.hold"));
    }
}
