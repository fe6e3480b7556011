//! `ottla migrate status`, `release` and `verify` between two brokers. Most tests write the mirror's marks and status
//! themselves, because a mirror would repair the planted differences.

use ottla_harness::process::Process;
use ottla_harness::{OttlaBroker, ports};
use ottla_mirror::{Config, Kind, Report, run_connector};
use ottla_test_cluster::until;
use serde_json::{Value, json};

use crate::shell::Shell;

const SECURED: [&str; 2] =
    ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"];
const STATUS: &str = "mm2-migration.old.internal";
/// A status of this time, in the year 2100, stays fresh however slow the test is.
const FRESH_MS: i64 = 4_102_444_800_000;

struct Clusters {
    _brokers: [OttlaBroker; 2],
    old: Shell,
    new: Shell,
}

impl Clusters {
    fn start() -> Clusters {
        let (old, source) = Shell::with_broker(&SECURED);
        let (new, target) = Shell::with_broker(&SECURED);
        new.run(&format!("echo bootstrap.servers={} > old.properties", old.bootstrap));
        Clusters { _brokers: [source, target], old, new }
    }

    fn on_both(&self, line: &str) {
        self.old.run(line);
        self.new.run(line);
    }

    /// Waits until `verify` has these findings, and checks that its exit status fits them.
    #[track_caller]
    fn verify(&self, options: &str, expected: &[&str]) {
        let line = format!("ottla migrate verify --from old.properties -o json {options}");
        let output = until(&line, || {
            let output = self.new.command(&line).output()?;
            let rows: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
            let cells = |row: &Value| ["result", "kind", "name"].map(|key| row[key].as_str().unwrap()).join(" ");
            let mut found: Vec<String> = rows.iter().map(|row| cells(row).trim().to_owned()).collect();
            found.sort();
            found.dedup();
            anyhow::ensure!(found == expected, "{rows:#?}");
            Ok(Some(output))
        });
        assert_eq!(output.unwrap().status.success(), expected.iter().all(|one| one.starts_with("Note")));
    }
}

/// Runs a connector without tasks until the runtime is dropped.
fn start_mirror(Clusters { old, new, .. }: &Clusters) -> tokio::runtime::Runtime {
    let entries = [
        ("ottla.migration", "true"),
        ("ottla.migration.fence", "true"),
        ("source.cluster.alias", "old"),
        ("source.cluster.bootstrap.servers", old.bootstrap.as_str()),
        ("target.cluster.bootstrap.servers", new.bootstrap.as_str()),
        ("replication.factor", "1"),
        ("offset-syncs.topic.replication.factor", "1"),
    ];
    let config = Config::from(entries.map(|(key, value)| (key.to_owned(), value.to_owned())));
    let worker = Config::from([("bootstrap.servers".to_owned(), new.bootstrap.clone())]);
    let (tasks, _published) = tokio::sync::watch::channel(None);
    let mirror = tokio::runtime::Runtime::new().unwrap();
    mirror.spawn(async move { run_connector(Kind::Source, &config, &worker, tasks, Report::default()).await.unwrap() });
    mirror
}

fn publish(shell: &Shell, key: &str, value: &Value) {
    shell.run(&format!("ottla topics create {STATUS} --if-not-exists"));
    shell.run(&format!("ottla produce {STATUS} --key {key} --value '{value}'"));
}

fn produce(topic: &str, records: &str) -> String {
    format!("printf '%s\\n' {records} | ottla produce {topic} -K : --timestamp 2020-01-01")
}

fn commit(group: &str, offset: i64) -> String {
    format!("ottla groups reset-offsets {group} --topic same --to-offset {offset} --execute")
}

#[track_caller]
fn await_text(shell: &Shell, line: &str, words: &str) {
    let waited = until(line, || {
        let output = shell.command(line).output()?;
        anyhow::ensure!(String::from_utf8_lossy(&output.stdout).contains(words), "{output:?}");
        Ok(Some(()))
    });
    waited.unwrap();
}

fn hold(shell: &Shell, kind: &str, name: &str) {
    let import = if kind == "topic" { "ottla.import=true," } else { "" };
    shell.run(&format!("ottla configs alter --{kind} {name} --add-config {import}ottla.hold=wait"));
    await_text(shell, &format!("ottla configs describe --{kind} {name}"), "wait");
}

#[test]
fn verify_fails_on_a_planted_difference_of_each_kind() {
    let clusters = Clusters::start();
    let Clusters { old, new, .. } = &clusters;
    for topic in ["same", "changed", "cut", "late", "lagging"] {
        clusters
            .on_both(&format!("ottla topics create {topic} -p 1 -c retention.ms=-1 && {}", produce(topic, "a:1 b:1")));
    }
    clusters.on_both("ottla topics create keys -p 1 -c cleanup.policy=compact && ottla topics create wide -p 1");
    clusters.on_both(&format!(
        "ottla topics create sized -p 1 -c retention.bytes=9999999 -c retention.ms=-1 && {}",
        produce("sized", "a:1")
    ));
    clusters.on_both(&["ahead", "behind", "moved"].map(|group| commit(group, 1)).join(" && "));
    clusters.on_both("ottla acls add --allow-principal User:ada --operation Read --topic same");
    clusters.verify("", &[]);

    // A healthy migration: one copy lags, and the clients of another have moved.
    hold(new, "topic", "lagging");
    old.run(&produce("lagging", "c:1"));
    publish(new, "topic/late", &json!({"stage": "moved", "ends": [2]}));
    new.run(&produce("late", "new:1 new:2"));
    new.run(&commit("moved", 2));
    clusters.verify("", &["Note lag lagging"]);

    old.run("ottla topics create missing && ottla topics alter wide -p 2");
    new.run("ottla topics delete-records cut --partition 0 --before 1");
    new.run("ottla topics delete-records sized --partition 0 --before 1");
    old.run(&produce("changed", "c:1"));
    new.run(&produce("changed", "c:2"));
    old.run(&produce("late", "old:1"));
    // The copy has a marker in place of the key b, and goes on beyond the end of the original.
    old.run(&produce("keys", "a:1 b:1"));
    new.run(&format!("{} --transactional-id t", produce("keys", "a:1")));
    new.await_cells("ottla topics offsets keys", "logEndOffset", "2");
    new.run(&produce("keys", "c:1"));
    old.run("ottla topics alter same -c max.message.bytes=5000");
    old.run("ottla configs alter --group moved --add-config consumer.session.timeout.ms=50000");
    hold(new, "group", "ahead");
    new.run(&commit("ahead", 2));
    new.run(&commit("behind", 0));
    old.run(&commit("lost", 1));
    new.run("ottla acls add --allow-principal User:ada --operation Write --topic same");
    new.run("ottla acls add --allow-principal User:mirror --operation Write --topic same");
    old.run("ottla acls add --deny-principal User:bob --operation Read --topic same");
    old.run("ottla quotas alter --user ada --add-config producer_byte_rate=1MiB");
    let expected = [
        "Differs acl User:ada",
        "Differs acl User:bob",
        "Differs group ahead",
        "Differs group behind",
        "Differs group lost",
        "Differs key keys-0",
        "Differs late late-0",
        "Differs quota user=ada",
        "Differs record changed-0",
        "Differs setting group moved",
        "Differs setting same",
        "Differs topic cut-0",
        "Differs topic missing",
        "Differs topic wide",
        "Note acl User:mirror",
        "Note lag lagging",
        "Note topic sized",
    ];
    clusters.verify("", &expected);
    new.fails("ottla migrate verify --from old.properties --topic typo", "no topic to compare");
    new.fails(&format!("ottla migrate verify --from old.properties -b {}", old.bootstrap), "the same id on both sides");
}

#[test]
fn schemas_are_verified_and_finishing_opens_the_registry() {
    let clusters = Clusters::start();
    let Clusters { old, new, .. } = &clusters;
    let [old_url, new_url] = ports::free::<2>().unwrap().map(|port| format!("http://127.0.0.1:{port}"));
    let _registries = [(old, &old_url), (new, &new_url)].map(|(shell, url)| {
        let properties = format!("listeners={url}\nkafkastore.bootstrap.servers={}\n", shell.bootstrap);
        std::fs::write(shell.folder.path().join("registry.properties"), properties).unwrap();
        let mut command = shell.command("exec ottla registry --config-file registry.properties");
        let process = Process::start("registry", &mut command, &shell.folder.path().join("registry.log")).unwrap();
        await_text(shell, &format!("ottla schemas compatibility --set backward --registry {url}"), "BACKWARD");
        process
    });
    clusters.on_both("ottla topics create orders");
    // A migration of single topics leaves the schemas out.
    publish(new, "summary", &json!({"config": {"topics": "orders"}}));
    clusters.verify("", &[]);
    publish(
        new,
        "summary",
        &json!({"config": {
            "ottla.migration": "true",
            "ottla.migration.source.registry.url": old_url,
            "ottla.migration.target.registry.url": new_url,
        }}),
    );
    clusters.verify("--topic orders", &["NotCompared schema"]);
    new.run(&format!("echo schema.registry.url={old_url} >> old.properties"));
    let create =
        |url: &str| format!("echo '\"long\"' > id.avsc && ottla schemas create id --schema id.avsc --registry {url}");
    old.run(&create(&old_url));
    clusters.verify("--topic orders", &["Differs schema"]);
    new.run(&create(&new_url));
    clusters.verify("--topic orders", &[]);

    new.run(&format!("ottla schemas mode --set READONLY --registry {new_url} && ottla migrate release --finish"));
    await_text(new, &format!("ottla schemas mode --registry {new_url}"), "READWRITE");
}

#[test]
fn a_release_needs_a_fence_or_a_confirmation_and_says_why_it_waits() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.fails("ottla migrate status", "no migration");
    shell.run("ottla topics create orders");
    hold(&shell, "topic", "orders");
    hold(&shell, "group", "jobs");
    publish(&shell, "topic/orders", &json!({"lag": 7, "delay": "a transaction is open", "refusal": "it grew"}));
    publish(&shell, "group/jobs", &json!({"isShare": true, "isWaiting": true, "members": ["worker@pod"]}));
    assert!(shell.run("ottla migrate status").starts_with("The migration from old is stale"));
    shell.fails("ottla migrate release --all", "the status is stale");

    publish(&shell, "summary", &json!({"atMs": FRESH_MS, "sourceSeenMs": FRESH_MS, "isReady": true}));
    let status = shell.run("ottla migrate status");
    for words in ["is ready. 0 of 1 topic", "lag 7", "worker@pod", "a member waits", "a transaction is open"] {
        assert!(status.contains(words), "{words}: {status}");
    }
    let status: Value = serde_json::from_str(&shell.run("ottla migrate status -o json")).unwrap();
    assert_eq!(status["old"]["topics"]["orders"]["lag"], 7);
    shell.fails("ottla migrate release --topic order", "must match the whole name");
    shell.fails("ottla migrate release --topic orders", "add --confirm");
    shell.fails("ottla migrate release --group jobs", "may not fence");
    shell.fails("ottla migrate release --finish --timeout 1s", "the mirror still reports");
    shell.fails("ottla migrate release --topic orders --confirm --timeout 1s", "is open; the request stands");

    hold(&shell, "topic", "orders");
    std::thread::scope(|scope| {
        scope.spawn(|| shell.fails("ottla migrate release --topic orders --confirm", "topic orders: it grew"));
        await_text(&shell, "ottla configs describe --topic orders", "confirm");
        hold(&shell, "topic", "orders");
    });

    // A failed copy ends the wait long before the timeout.
    publish(&shell, "topic/orders", &json!({"lag": 7, "failure": "a record is too large"}));
    shell.fails("ottla migrate release --topic orders --confirm --timeout 1h", "failed: a record is too large; the");

    hold(&shell, "group", "shop");
    publish(&shell, "group/shop", &json!({}));
    shell.fails("ottla migrate release --group shop", "may not fence");
    std::thread::scope(|scope| {
        scope.spawn(|| shell.fails("ottla migrate release --group shop --confirm", "after the confirmation"));
        await_text(&shell, "ottla configs describe --group shop", "confirm");
        hold(&shell, "group", "shop");
    });

    // A plain release asks for a share group's fence, and keeps a confirmation.
    publish(&shell, "summary", &json!({"atMs": FRESH_MS, "sourceSeenMs": FRESH_MS, "mayFence": true}));
    for (option, mark) in [("", "fence"), ("--confirm", "confirm"), ("", "confirm")] {
        shell.fails(&format!("ottla migrate release --group jobs --timeout 1s {option}"), "the request stands");
        await_text(&shell, "ottla configs describe --group jobs", mark);
    }

    // Another migration's force leaves these holds alone.
    shell.run("ottla topics create mm2-migration.other.internal");
    shell.fails("ottla migrate release --all --force", "--source must choose");
    shell.fails("ottla migrate status --source typo", "--source must name");
    assert_eq!(shell.cells("ottla migrate release --all --force --source other", "name"), "");
    let forced = shell.run("ottla migrate release --all --force --source old 2>&1");
    assert!(forced.contains("share group jobs repeats"), "{forced}");
    assert!(forced.contains("lag 7") && forced.contains("worker@pod"), "{forced}");
    shell.run("echo new | ottla produce orders");
}

#[test]
fn a_forced_topic_is_cut_over_at_the_end_of_its_copy() {
    let clusters = Clusters::start();
    let Clusters { old, new, .. } = &clusters;
    clusters.on_both(&format!("ottla topics create same -p 1 -c retention.ms=-1 && {}", produce("same", "a:1 b:1")));
    hold(new, "topic", "same");
    publish(new, "topic/same", &json!({"ends": [1]}));
    new.run("ottla migrate release --topic same --force");
    new.run(&produce("same", "new:1 new:2"));
    clusters.verify("", &[]);

    old.run(&produce("same", "late:1"));
    old.run(&commit("shop", 3));
    let _mirror = start_mirror(&clusters);
    await_text(new, "ottla migrate status", "1 offset beyond the cut-over");
    // The group would differ at the offset in the mirror's last report.
    clusters.verify("", &["Differs late same-0"]);

    // No ACL covers the group, so it gets no fence.
    await_text(new, "ottla migrate status", "0 of 1 group");
    new.fails("ottla migrate release --group shop --timeout 1s", "did not move");
    await_text(new, "ottla migrate status -o json", "ottla migrate release --group 'shop' --confirm");
    assert_eq!(new.cells("ottla migrate release --group 'shop' --confirm", "name result"), "shop Moved");
}

#[test]
fn a_lost_migration_is_forced_and_finished_with_its_denials() {
    let (shell, _broker) = Shell::with_broker(&SECURED);
    shell.run("ottla acls add --deny-principal User:bob --operation Read --topic orders");
    shell.run("ottla topics create orders && ottla topics create restored -c ottla.import=true");
    hold(&shell, "topic", "orders");
    hold(&shell, "group", "shop");
    shell.fails("ottla migrate release --finish --source old", "still holds topic orders and group shop");
    assert_eq!(shell.cells("ottla migrate release --all --force", "name"), "orders; shop");
    shell.await_cells("ottla migrate release --all --force", "name", "");

    publish(&shell, "summary", &json!({"config": {"ottla.migration": "true"}}));
    shell.run("ottla migrate release --finish");
    shell.await_cells("ottla acls list", "principal", "User:bob");
    await_text(&shell, "ottla migrate release --finish", "no migration to finish");
}

#[test]
fn finishing_deletes_only_the_topics_that_nothing_else_uses() {
    let (shell, _broker) = Shell::with_broker(&[]);
    let workers = ["mm2-offset.m.internal", "statuses", "mm2-config.m.internal"];
    let own = ["mm2-offset-runs.old.internal", "mm2-offset-syncs.old.internal"];
    for topic in workers.iter().chain(&own).chain(&["mm2-offset-runs.other.internal"]) {
        shell.run(&format!("ottla topics create {topic} -p 1"));
    }
    let connector = |name: &str, properties: Value| {
        let value = json!({"properties": properties});
        shell.run(&format!("ottla produce {} --key connector-{name} --value '{value}'", workers[2]));
    };
    let finish = || -> Value {
        let summary = json!({"atMs": 1, "ownTopics": own, "workers": {"group": "m", "topics": workers}});
        publish(&shell, "summary", &summary);
        let finished = serde_json::from_str(&shell.run("ottla migrate release --finish -o json")).unwrap();
        await_text(&shell, "ottla migrate status 2>&1", "no migration");
        finished
    };
    connector("ours", json!({"ottla.migration": "true", "source.cluster.alias": "old"}));
    connector("standby", json!({}));
    shell.run(&format!("echo later | ottla produce {}", own[1]));
    let finished = finish();
    assert_eq!(finished["deleted"], json!([own[0], STATUS]));
    assert_eq!(finished["kept"][own[1]], "another mirror has written to it");
    assert_eq!(finished["kept"][workers[0]], "its workers also have the connector standby");

    shell.run(&format!("echo connector-standby:GONE | ottla produce {} -K : --null-marker GONE", workers[2]));
    assert_eq!(finish()["deleted"], json!([workers[0], workers[2], STATUS]));

    // An idle mirror with the same alias has stored runs for a topic outside the migration.
    shell.run(&format!("ottla topics create {} -p 1 -c retention.ms=-1", own[0]));
    shell.run("ottla topics create old.x -p 1");
    let page = json!({"key": "\0\u{5}old.x\0\0\0\0\0", "value": "page", "timestamp": 5});
    shell.run(&format!("printf %s '{page}' | ottla produce {} --json", own[0]));
    assert_eq!(finish()["kept"][own[0]], "another mirror needs it for topic old.x");
}

#[test]
fn a_mirror_completes_a_release_and_only_its_fences_are_removed() {
    let clusters = Clusters::start();
    let Clusters { old, new, .. } = &clusters;
    // An empty topic needs no task.
    old.run("ottla topics create orders -c max.message.bytes=5000");
    old.run("ottla acls add --allow-principal User:ada --operation Write --topic orders");
    old.run("ottla acls add --deny-principal 'User:*' --operation Write --topic frozen");
    let mirror = start_mirror(&clusters);
    await_text(new, "ottla migrate status", "is ready. 0 of 1 topic");
    for _ in 0..2 {
        assert_eq!(new.cells("ottla migrate release --topic 'ord.*'", "name result"), "orders Moved");
    }
    new.run("echo new | ottla produce orders");
    clusters.verify("", &[]);
    assert!(!old.command("echo late | ottla produce orders").output().unwrap().status.success(), "as a super user");

    let unfence = "ottla migrate release --unfence --from old.properties";
    new.fails(&format!("{unfence} --timeout 1s"), "the mirror still reports");
    drop(mirror);
    publish(new, "summary", &json!({"atMs": 1}));
    assert_eq!(new.run(unfence), "removed 1 fence from the old cluster\n");
    old.await_cells("ottla acls list --principal 'User:*'", "name", "frozen");
    await_text(old, "ottla configs describe --topic orders", "5000");
    old.run("echo back | ottla produce orders");
}
