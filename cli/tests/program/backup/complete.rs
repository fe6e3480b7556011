//! A backup is complete or says that it is not, and a restore keeps what the original would have kept.

use std::cell::Cell;

use ottla_client::Membership;
use ottla_test_cluster::until;

use super::*;

/// Starts a broker that cleans its logs promptly.
pub(super) fn start(store: &TempDir, properties: &[&str]) -> (Shell, OttlaBroker) {
    let (shell, broker) = Shell::with_broker(&[&PROMPT, properties].concat());
    attach(&shell, store);
    (shell, broker)
}

fn connect(shell: &Shell) -> (ottla_backup::Cluster, Store) {
    let cluster = ottla_backup::Cluster { bootstrap: vec![shell.bootstrap.clone()], settings: Settings::default() };
    (cluster, Store::open(&shell.folder.path().join("store.properties")).unwrap())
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
    const DELETE: &str = "echo erased:NULL | ottla produce users -K : --null-marker NULL";
    for is_between_rounds in [false, true] {
        let store = tempfile::tempdir().unwrap();
        let (old, _old) = start(&store, &[]);
        old.run("ottla topics create users -c segment.ms=1 -c min.cleanable.dirty.ratio=0 -c delete.retention.ms=0");
        // This is more than one fetch takes.
        old.run("(echo erased:1; seq -f %g:kept 300) | ottla produce users -K :");
        old.run(if is_between_rounds { "true" } else { DELETE });
        let is_erased = Cell::new(false);
        let erase = |done, total| {
            if done == 0 || (is_between_rounds && done < total) || is_erased.replace(true) {
                return;
            }
            old.run(if is_between_rounds { DELETE } else { "true" });
            old.run("ottla topics alter users -c cleanup.policy=compact");
            let is_gone = || {
                std::thread::sleep(FILL_PAUSE);
                old.run("date +%s%N:filler | ottla produce users -K :");
                Ok((!records(&old, "users").contains("erased")).then_some(()))
            };
            until("the key is erased", is_gone).unwrap();
            old.run("ottla topics alter users -c cleanup.policy=delete");
        };
        let (cluster, opened) = connect(&old);
        let taken = Runtime::new().unwrap().block_on(create::create(&cluster, &opened, OPTIONS, &erase)).unwrap();
        assert_eq!(taken.warnings, [""; 0]);
        let (new, _new) = start(&store, &[]);
        new.run(RESTORE);
        assert_eq!(records(&new, "users"), records(&old, "users"));
    }
}

#[tokio::test]
async fn an_exactly_once_application_continues_after_its_last_restored_output() {
    let store = tempfile::tempdir().unwrap();
    let (old, _old) = start(&store, &[]);
    old.run("seq 2000 | ottla produce input && ottla topics create output");
    let bootstrap = [old.bootstrap.clone()];
    let mut producer = TransactionalProducer::connect(&bootstrap, Default::default(), "copier").await.unwrap();
    let mut backup: Option<std::process::Child> = None;
    for offset in 1..=2000 {
        let offsets = [(("input".to_owned(), 0), Offset(offset))].into();
        producer.send("output", &[NewRecord::default()]).await.unwrap();
        producer.send_offsets(&Membership::outside("copier"), &offsets).await.unwrap();
        producer.commit().await.unwrap();
        if backup.get_or_insert_with(|| old.command(BACKUP).spawn().unwrap()).try_wait().unwrap().is_some() {
            break;
        }
    }
    assert!(backup.unwrap().wait().unwrap().success());
    let (new, _new) = start(&store, &[]);
    new.run(RESTORE);
    let mut admin = Admin::connect(std::slice::from_ref(&new.bootstrap), Settings::default()).await.unwrap();
    let offsets = Vec::from_iter(admin.group_offsets("copier").await.unwrap().into_values());
    assert_eq!(offsets, [Offset(records(&new, "output").lines().count() as i64)]);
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
