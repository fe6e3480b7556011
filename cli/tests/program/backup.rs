//! Backups outlive their cluster, and restore it to a point in time.

mod complete;
mod mixed;
mod original;
mod pins;
mod undelete;

use std::time::Duration;

use ottla_backup::store::Store;
use ottla_backup::{create, restore};
use ottla_client::admin::credentials::NewCredential;
use ottla_client::{
    Admin, Login, NewRecord, Offset, SaslMechanism, ScramMechanism, Secret, Settings, TransactionalProducer,
};
use ottla_harness::ottla_broker::OttlaBroker;
use ottla_harness::ports;
use ottla_harness::s3::{BUCKET, KEY_ID, S3Server, SECRET};
use ottla_test_cluster::{Cluster, LONG_SESSIONS, Shape};
use ottla_test_provider::LockedBucket;
use serde_json::Value;
use tempfile::TempDir;
use tokio::runtime::Runtime;

use crate::examples::run_examples;
use crate::shell::Shell;

const BACKUP: &str = "ottla backup create --store store.properties";
const RESTORE: &str = "ottla restore --store store.properties";
const VERIFY: &str = "ottla backup verify --store store.properties";
const SCRAM: ScramMechanism = ScramMechanism::Sha512;
const OPTIONS: create::Options = create::Options {
    keep: Duration::ZERO,
    is_full: false,
    transaction_wait: create::TRANSACTION_WAIT,
    allows_hidden_topics: false,
};
/// Bounds the records that are written while a test waits for a broker's maintenance.
const FILL_PAUSE: Duration = Duration::from_millis(200);
/// The settings of brokers that clean their logs promptly.
const PROMPT: [&str; 3] =
    ["log.initial.task.delay.ms=0", "log.retention.check.interval.ms=200", "log.cleaner.backoff.ms=200"];

/// Gives a shell the file `store.properties`, and the link `store`.
fn attach(shell: &Shell, store: &TempDir) {
    let root = store.path().display();
    let settings = format!("storage.backend.class=FileSystemStorage\nstorage.root={root}\nchunk.size=2000");
    shell.run(&format!("echo '{settings}' > store.properties && ln -s {root} store && touch store/ottla-store"));
}

/// Starts a broker with an authorizer. Also returns the address of its listener for SCRAM.
fn secured(store: &TempDir) -> (Shell, OttlaBroker, [String; 1]) {
    let [port] = ports::free().unwrap();
    let (shell, broker) = Shell::with_broker(&[
        &format!("listeners+=USERS://127.0.0.1:{port}"),
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=SCRAM-SHA-512",
        "listener.name.users.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS;User:ada",
        "share.coordinator.state.topic.num.partitions=1",
    ]);
    attach(&shell, store);
    (shell, broker, [format!("127.0.0.1:{port}")])
}

/// Returns the records of topics, with their offsets, timestamps, keys and headers.
fn records(shell: &Shell, topics: &str) -> String {
    shell.run(&format!(
        "for t in {topics}; do ottla consume $t --end --isolation-level read_committed -o json | sort || exit; done"
    ))
}

fn metadata(shell: &Shell) -> String {
    let configs = ["--topic orders", "--topic prices", "--group queue", "--broker-defaults"];
    let configs = configs.map(|resource| format!("ottla configs describe {resource}")).join(" && ");
    shell.run(&format!("{configs} && ottla acls list && ottla quotas describe"))
}

fn outcome(shell: &Shell, line: &str) -> Value {
    serde_json::from_str(&shell.run(&format!("{line} --output json"))).unwrap()
}

/// Writes a record to each partition of `ledger`.
async fn open_transaction(shell: &Shell, id: &str) -> TransactionalProducer {
    let mut producer =
        TransactionalProducer::connect(std::slice::from_ref(&shell.bootstrap), Default::default(), id).await.unwrap();
    let records =
        [0, 1].map(|number| NewRecord { value: Some(id.into()), partition: Some(number), ..Default::default() });
    producer.send("ledger", &records).await.unwrap();
    producer
}

async fn fill(shell: &Shell) {
    shell.run(
        "set -e
         ottla topics create orders --config max.message.bytes=50000
         ottla topics create ledger --partitions 2
         ottla topics create prices --config cleanup.policy=compact --config message.timestamp.type=LogAppendTime
         ottla configs alter --broker-defaults --add-config message.max.bytes=2097152
         ottla configs alter --group queue --add-config share.auto.offset.reset=earliest
         ottla acls add --allow-principal User:bob --operation Read --topic ord --resource-pattern-type prefixed
         ottla quotas alter --user bob --add-config producer_byte_rate=10MiB
         seq 1000 | ottla produce orders --header source=shop
         printf 'a:1\\nb:2\\na:NULL\\n' | ottla produce prices -K : --null-marker NULL
         echo old | ottla produce recreated
         ottla consume orders --group billing -n 10",
    );
    let mut admin = Admin::connect(std::slice::from_ref(&shell.bootstrap), Settings::default()).await.unwrap();
    let at = |offset| [(("orders".to_owned(), 0), Offset(offset))].into();
    admin
        .alter_scram_credentials(&[NewCredential::new("ada", SCRAM, &Secret::new("pencil"), b"salt".into())], &[])
        .await
        .unwrap();
    admin.delete_records(&at(3)).await.unwrap();
    admin.set_offsets_of_group("queue", true, &at(7)).await.unwrap();
    open_transaction(shell, "aborted").await.abort().await.unwrap();
    open_transaction(shell, "first").await.commit().await.unwrap();
}

#[test]
fn a_password_that_a_restore_keeps_is_not_marked_as_that_of_a_kafka_user() {
    let store = tempfile::tempdir().unwrap();
    let create =
        |names: &str| format!("for u in {names}; do echo secret | ottla users create $u --password-file -; done");
    let (old, _old_broker, _) = secured(&store);
    old.run(&format!("{} && {BACKUP}", create("ada KafkaUser:ada bob KafkaUser:bob")));
    let (new, _new_broker, _) = secured(&store);
    let users = new.run(&format!("{} && {RESTORE} && ottla users list", create("ada")));
    assert!(users.contains("KafkaUser:bob") && !users.contains("KafkaUser:ada"), "{users}");
}

#[test]
fn a_deleted_cluster_is_restored_to_a_point_in_time() {
    const TOPICS: &str = "orders ledger prices recreated newer";
    let (store, runtime) = (tempfile::tempdir().unwrap(), Runtime::new().unwrap());
    let (shell, broker, _) = secured(&store);
    runtime.block_on(fill(&shell));
    let first = outcome(&shell, BACKUP);

    shell.run("seq 5 | ottla produce orders && echo b:3 | ottla produce prices -K : && echo new | ottla produce newer");
    runtime.block_on(async { open_transaction(&shell, "second").await.commit().await.unwrap() });
    shell.run("ottla consume ledger --isolation-level read_committed -n 4");
    let expected = (records(&shell, TOPICS), metadata(&shell));
    let mut straddling = runtime.block_on(open_transaction(&shell, "straddling"));
    // Timestamps are whole milliseconds, so later records need a later one.
    let time = shell.run("date -u +%FT%T.%3NZ && sleep 0.01");
    runtime.block_on(straddling.commit()).unwrap();
    shell.run(
        "set -e
         echo wrong | ottla produce orders
         ottla consume orders --group billing -n 996
         echo b:NULL | ottla produce prices -K : --null-marker NULL
         ottla topics delete recreated
         ottla topics create recreated
         ottla quotas alter --user bob --delete-config producer_byte_rate
         echo late | ottla produce late
         seq 2 | ottla produce recreated",
    );
    assert!(outcome(&shell, BACKUP)["bytes"].as_u64().unwrap() * 10 < first["bytes"].as_u64().unwrap());
    shell.fails(RESTORE, "the cluster must have no records");
    let folder = shell.folder.path().to_owned();
    drop((broker, shell));
    assert!(!folder.exists());

    let (shell, _broker, users) = secured(&store);
    shell.run("ottla topics create ledger");
    shell.fails(&format!("{RESTORE} --to 2020-01-01"), "must not precede the oldest backup");
    // Damage to the last chunk of a partition interrupts the restore halfway.
    let chunk = shell.run("grep -rl wrong store/backups/*/chunks").trim().to_owned();
    shell.run(&format!("echo >> {chunk}"));
    shell.fails(VERIFY, "found damage in 1 backup");
    shell.fails(&format!("{RESTORE} --to {time}"), "checksum does not match");
    shell.fails("echo early | ottla produce orders", "ottla.import");
    shell.fails(BACKUP, "the topic __ottla_restore-");
    shell.run("ottla topics delete $(ottla topics list --output json | grep -o '__ottla_restore-[^\"]*')");
    shell.fails(BACKUP, "from the brokers' defaults");
    shell.fails(&format!("{RESTORE} --to {}", first["time"]), "already holds a restore");
    shell.run(&format!("truncate -s -1 {chunk}"));
    let set_import = |value: &str| {
        shell.run(&format!("ottla configs alter --topic prices --add-config ottla.import={value}"));
        shell.await_cells("ottla configs describe --topic prices ottla.import", "value", value);
    };
    set_import("false");
    shell.fails(RESTORE, "topic prices has lost ottla.import=true");
    set_import("true");
    assert!(outcome(&shell, RESTORE)["bytes"].as_u64().unwrap() * 5 < first["bytes"].as_u64().unwrap());

    assert_eq!((records(&shell, TOPICS), metadata(&shell)), expected);
    assert!(!shell.run("ottla topics list").contains("\nlate "));
    assert_eq!(shell.run("ottla consume orders --group billing -n 1"), "11\n");
    runtime.block_on(async {
        let login =
            Login { mechanism: SaslMechanism::Scram(SCRAM), user: "ada".into(), password: Secret::new("pencil") };
        let mut admin = Admin::connect(&users, Settings { login: Some(login), ..Settings::default() }).await.unwrap();
        assert!(admin.offsets_of_group("queue", true).await.unwrap().into_values().eq([Offset(7)]));
        assert!(admin.stored_credentials().await.unwrap()[0].2.stored_key.is_empty(), "this listener is for clients");
    });
    shell.run("echo again | ottla produce orders");
    run_examples(&shell, "backup");
    assert!(shell.run(RESTORE).starts_with("already restored"));
    assert!(shell.run(&format!("rm -r store/backups && {RESTORE}")).starts_with("already restored"));
}

#[test]
fn backups_survive_interruptions_overlaps_truncation_and_expiry() {
    let store = tempfile::tempdir().unwrap();
    let (mut shell, broker) = Shell::with_broker(&[]);
    attach(&shell, &store);
    shell.run("seq 500 | ottla produce kept && echo lost | ottla produce truncated");
    // The manifest cannot be written. The next run uploads nothing again, and deletes nothing while a lease exists.
    shell.run(BACKUP);
    for line in [BACKUP.to_owned(), format!("{BACKUP} --full")] {
        shell.run("cd store/backups/* && rm -rf chunks manifests leases/* && ln -s nowhere manifests");
        shell.fails(&line, "manifests");
        shell.run("cd store/backups/* && rm manifests && echo damaged > leases/stray");
        assert_eq!(outcome(&shell, &line)["bytes"], 0);
    }
    let count = |shell: &Shell| shell.cells("ottla backup list --store store.properties", "time").split("; ").count();
    shell.run(&format!("{BACKUP} --keep 0s"));
    assert_eq!(count(&shell), 2);
    shell.run(&format!(
        "rm store/backups/*/leases/*; {BACKUP} --keep 0s --full & {BACKUP} --keep 0s && wait $! && {VERIFY}"
    ));

    // The new log is longer than the old one, so only the leader epoch reveals the loss.
    drop(broker);
    shell.run("rm -f data/truncated-0/0* data/truncated-0/leader-epoch-checkpoint");
    let broker = OttlaBroker::start_configured(shell.folder.path(), &[]).unwrap();
    shell.bootstrap.clone_from(&broker.bootstrap);
    shell.run("echo 1 | ottla produce truncated && echo 2 | ottla produce truncated");
    let warnings = outcome(&shell, &format!("{BACKUP} --keep 0s"))["warnings"].to_string();
    assert!(warnings.contains("truncated-0 was truncated") && !warnings.contains("kept"), "{warnings}");
    assert_eq!(count(&shell), 1);
    shell.run("! grep -r lost store/backups/*/chunks");

    let expected = records(&shell, "kept truncated");
    let mut cluster = Cluster::start_with(Shape::Combined(3), |_| vec![LONG_SESSIONS.to_owned()]).unwrap();
    cluster.create("all-brokers-are-there", 1, 3, 1).unwrap();
    shell.bootstrap.clone_from(&cluster.brokers()[&1]);
    shell.run(&format!("{RESTORE} --topic-config retention.ms=-1"));
    assert_eq!(records(&shell, "kept truncated"), expected);
    assert_eq!(shell.cells("ottla configs describe --topic kept retention.ms", "value"), "-1");
}

#[test]
fn records_that_are_deleted_after_the_time_of_a_backup_stay_in_it() {
    let (folder, runtime) = (tempfile::tempdir().unwrap(), Runtime::new().unwrap());
    let ((shell, _old), (new, _broker)) = (Shell::with_broker(&[]), Shell::with_broker(&[]));
    attach(&shell, &folder);
    shell.run("ottla configs alter --broker-defaults --add-config message.max.bytes=2097152");
    shell.run("seq 5 | ottla produce orders && ottla consume orders --group billing -n 2");
    let store = Store::open(&shell.folder.path().join("store.properties")).unwrap();
    let [source, target] = [&shell, &new]
        .map(|shell| ottla_backup::Cluster { bootstrap: vec![shell.bootstrap.clone()], settings: Settings::default() });
    let purge = || {
        runtime.block_on(async {
            let mut admin = Admin::connect(&source.bootstrap, Settings::default()).await.unwrap();
            admin.delete_records(&[(("orders".to_owned(), 0), Offset(7))].into()).await.unwrap();
        });
    };
    // These are the end of the first round and the start of the second.
    let interfere = |done, total| match (done, total) {
        (5, 5) => drop(shell.run("seq 6 7 | ottla produce orders")),
        (5, 7) => std::thread::scope(|scope| scope.spawn(purge).join().unwrap()),
        _ => {}
    };
    let warnings = runtime.block_on(create::create(&source, &store, OPTIONS, &interfere)).unwrap().warnings;
    assert!(warnings.concat().contains("offsets 5 to 6 were deleted"), "{warnings:?}");

    let options = restore::Options { own_keys: vec!["message.max.bytes".to_owned()], ..Default::default() };
    runtime.block_on(restore::restore(&target, &store, &options, &|_, _| {})).unwrap();
    assert_eq!(new.run("ottla consume orders --group billing -n 1"), "3\n");
    let has_limit = |shell: &Shell| shell.run("ottla configs describe --broker-defaults").contains("message.max.bytes");
    assert!(has_limit(&shell) && !has_limit(&new));
}

#[test]
#[ignore = "needs s3"]
fn a_real_s3_server_holds_backups() {
    let ((shell, _old), (new, _broker)) = (Shell::with_broker(&[]), Shell::with_broker(&[]));
    let server = S3Server::start(&shell.folder.path().join("s3")).unwrap();
    let settings = format!(
        "storage.backend.class=S3Storage\nstorage.s3.bucket.name={BUCKET}\nstorage.s3.endpoint.url=http://127.0.0.1:{}\n\
         storage.aws.access.key.id={KEY_ID}\nstorage.aws.secret.access.key={SECRET}\nkey.prefix=kafka/",
        server.port
    );
    shell.run(&format!("echo '{settings}' > store.properties"));
    for _ in 0..2 {
        shell.run("seq 100 | ottla produce orders");
        assert_eq!(outcome(&shell, &format!("{BACKUP} --keep 0s"))["warnings"].to_string(), "[]");
    }
    assert_eq!(shell.cells(VERIFY, "damagedObjects"), "0");
    shell.run(&format!("{RESTORE} --bootstrap-server {}", new.bootstrap));
    assert_eq!(records(&new, "orders"), records(&shell, "orders"));
}

#[test]
fn an_immutable_bucket_holds_backups_and_lets_them_expire_after_its_lock() {
    let ((shell, _old), (new, _broker)) = (Shell::with_broker(&[]), Shell::with_broker(&[]));
    let bucket = LockedBucket::start(None);
    shell.run(&format!("echo '{}' > store.properties", bucket.settings()));
    let back_up = |keep: &str| {
        shell.run("seq 100 | ottla produce orders");
        outcome(&shell, &format!("{BACKUP} --keep {keep}"))["warnings"].to_string()
    };
    assert_eq!(back_up("1d"), "[]");
    let warnings = back_up("0s");
    assert!(warnings.contains("expired backups were not deleted") && warnings.contains("is locked"), "{warnings}");
    let earlier = bucket.keys();
    bucket.unlock("");
    assert_eq!(back_up("0s"), "[]");
    assert!(bucket.keys().iter().all(|key| !earlier.contains(key)), "{:?}", bucket.keys());
    shell.run(&format!("{RESTORE} --bootstrap-server {}", new.bootstrap));
    assert_eq!(records(&new, "orders"), records(&shell, "orders"));
}

#[test]
fn a_continued_backup_repeats_the_warnings_of_the_interrupted_one() {
    let store = tempfile::tempdir().unwrap();
    let (shell, _broker) = Shell::with_broker(&[]);
    attach(&shell, &store);
    shell.run(&format!("seq 5 | ottla produce a && {BACKUP}"));
    shell.run("cd store/backups/* && rm -rf chunks manifests && ln -s nowhere manifests");
    shell.fails(BACKUP, "manifests");
    shell.run("seq 5 | ottla produce a && ottla topics delete-records a --partition 0 --before 8");
    shell.fails(BACKUP, "manifests");
    shell.run("rm store/backups/*/manifests");
    let warnings = outcome(&shell, BACKUP)["warnings"].to_string();
    assert!(warnings.contains("3 offsets were deleted before any backup had them"), "{warnings}");
}

#[test]
fn a_diskless_topic_is_restored_with_its_setting_only_where_that_can_work() {
    let (store, parcels) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    std::fs::write(parcels.path().join("ottla-store"), "").unwrap();
    let in_racks = || {
        let settings = |id| {
            let root = format!("rsm.config.storage.root={}", parcels.path().display());
            let store = ["remote.log.storage.system.enable=true", "rsm.config.storage.backend.class=FileSystemStorage"];
            let fixed = store.into_iter().chain([LONG_SESSIONS]).map(str::to_owned);
            fixed.chain([root, format!("broker.rack=zone-{id}")]).collect()
        };
        let mut cluster = Cluster::start_with(Shape::Combined(3), settings).unwrap();
        cluster.create("all-brokers-are-there", 1, 3, 1).unwrap();
        let shell = Shell::new(&cluster.brokers()[&1]);
        attach(&shell, &store);
        (shell, cluster)
    };
    let (shell, cluster) = in_racks();
    shell.run("ottla topics create t --config diskless.enable=true && seq 5 | ottla produce t");
    shell.await_cells("ottla configs describe --topic t diskless.enable", "value", "true");
    shell.run(BACKUP);
    let expected = records(&shell, "t");
    drop(cluster);

    let (shell, cluster) = in_racks();
    assert_eq!(outcome(&shell, RESTORE)["warnings"].to_string(), "[]");
    shell.await_cells("ottla configs describe --topic t diskless.enable", "value", "true");
    assert_eq!(records(&shell, "t"), expected);
    drop(cluster);

    let (shell, _broker) = Shell::with_broker(&[]);
    attach(&shell, &store);
    let warnings = outcome(&shell, RESTORE)["warnings"].to_string();
    assert!(warnings.contains("diskless.enable was not restored for topic t:"), "{warnings}");
    assert!(warnings.contains("needs the object store"), "{warnings}");
    assert_eq!(records(&shell, "t"), expected);
    shell.run("echo open | ottla produce t");
}

#[test]
fn no_backup_expires_unless_the_command_says_how_long_to_keep_them() {
    let store = tempfile::tempdir().unwrap();
    let (shell, _broker) = Shell::with_broker(&[]);
    attach(&shell, &store);
    // A backup's name is its time.
    shell.run(&format!("{BACKUP} && cd store/backups/*/manifests && newest=$(ls) && cp $newest 1 && cp $newest 2"));
    shell.run(&format!("{BACKUP} && test -e store/backups/*/manifests/1"));
    shell.run(&format!("{BACKUP} --keep 7d && test ! -e store/backups/*/manifests/1"));
}
