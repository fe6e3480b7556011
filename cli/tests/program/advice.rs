//! `ottla status` and `ottla why` against brokers that have real problems.

use std::io::Write;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ottla_client::{ClientError, GroupConsumer, GroupSettings, NewRecord, Producer};
use ottla_harness::certificates::Certificates;
use ottla_harness::process::Process;
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::{Cluster, LONG_SESSIONS, Shape, leader, until, writers};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::shell::Shell;

impl Shell {
    /// Repeats a command until its report has a finding of this kind, and returns that finding as text.
    #[track_caller]
    fn await_finding(&self, line: &str, kind: &str) -> String {
        let mut report = Value::Null;
        let found = until(kind, || {
            report = serde_json::from_str(&self.run(&format!("{line} --output json")))?;
            Ok(report["findings"].as_array().unwrap().iter().find(|one| one["kind"] == kind).map(Value::to_string))
        });
        found.unwrap_or_else(|_| panic!("{line}: no {kind} in {report:#}"))
    }

    /// Repeats `ottla why` until this is the cause, and checks the words of the finding.
    #[track_caller]
    fn await_cause(&self, group: &str, kind: &str, words: &str) {
        let mut report = Value::Null;
        let found = until(kind, || {
            report = serde_json::from_str(&self.run(&format!("ottla why {group} --watch 2s --output json")))?;
            Ok((report["findings"][0]["kind"] == kind).then(|| report["findings"][0].to_string()))
        });
        assert!(found.is_ok_and(|finding| finding.contains(words)), "expected {kind} with {words}: {report:#}");
    }

    /// Creates a topic whose partitions each have so many batches of 10 records of 100 bytes, written an hour ago.
    fn backlog(&self, topic: &str, partitions: i32, batches: usize) {
        self.run(&format!("ottla topics create {topic} --partitions {partitions}"));
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as i64;
        let record = |number| NewRecord {
            value: Some(vec![b'x'; 100]),
            timestamp: Some(Timestamp(now - 3_600_000)),
            partition: Some(number % partitions),
            ..NewRecord::default()
        };
        let records: Vec<NewRecord> = (0..10 * partitions).map(record).collect();
        block_on(async {
            let mut producer =
                Producer::connect(std::slice::from_ref(&self.bootstrap), Default::default()).await.unwrap();
            for _ in 0..batches {
                producer.send(topic, &records).await.unwrap();
            }
        });
        self.run(&format!("ottla groups reset-offsets {topic} --topic {topic} --to-earliest --execute"));
    }
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(Box::pin(future))
}

/// What a consumer does after each poll.
#[derive(Clone, Copy)]
enum Habit {
    /// It never commits.
    Fail,
    /// It commits, and pauses for this many milliseconds.
    Commit(u64),
    /// It leaves the group, and joins again.
    Restart,
}

/// A member of the group that is named after its topic. It ends when it is dropped.
struct Member(Arc<AtomicBool>, Option<JoinHandle<()>>);

impl Member {
    fn start(shell: &Shell, topic: &'static str, habit: Habit) -> Member {
        let (bootstrap, is_over) = ([shell.bootstrap.clone()], Arc::new(AtomicBool::new(false)));
        let mut settings = GroupSettings { commit_interval: Duration::from_secs(3600), ..GroupSettings::default() };
        // One batch a fetch.
        settings.consumer.fetch_bytes_max = 1;
        topic.clone_into(&mut settings.consumer.connection.client_id);
        let has_ended = Arc::clone(&is_over);
        let consume = async move {
            let join = || GroupConsumer::join(&bootstrap, settings.clone(), topic, &[topic]);
            let mut consumer = join();
            while !has_ended.load(Ordering::Relaxed) {
                let Ok(polled) = tokio::time::timeout(Duration::from_millis(500), consumer.next()).await else {
                    continue;
                };
                polled?;
                let pause = |millis| tokio::time::sleep(Duration::from_millis(millis));
                match habit {
                    Habit::Fail => pause(100).await,
                    Habit::Commit(millis) => {
                        // A commit fails during a rebalance, and the next one makes up for it.
                        drop(consumer.commit().await);
                        pause(millis).await;
                    }
                    Habit::Restart => {
                        pause(200).await;
                        std::mem::replace(&mut consumer, join()).leave().await?;
                    }
                }
            }
            Ok::<(), ClientError>(())
        };
        Member(is_over, Some(std::thread::spawn(|| block_on(consume).unwrap())))
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
        // A failure has been printed, and shows in the test's assertions.
        drop(self.1.take().unwrap().join());
    }
}

#[test]
fn why_finds_groups_that_do_not_read() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.fails("ottla why nobody", "there is no consumer group nobody");
    shell.run("seq 3 | ottla produce done --transactional-id t");
    shell.run("ottla consume done --end --isolation-level read_committed");
    shell.run("ottla groups reset-offsets done --topic done --to-offset 3 --execute");
    assert!(shell.run("ottla why done").starts_with("Group done has read everything."), "a marker is no lag");

    shell.backlog("left", 1, 3);
    shell.await_cause("left", "nobody-reads", "The group has no members");
    assert!(shell.run("ottla why left --watch 0s").starts_with("Group left is up to 30 records and 1 h"));
    shell.run("ottla configs alter --topic left --add-config retention.ms=7200000");
    shell.await_cause("left", "deleted-unread", "The topic keeps records for 2 h");

    shell.backlog("failing", 1, 3);
    let _failing = Member::start(&shell, "failing", Habit::Fail);
    shell.await_cause("failing", "partition-stuck", "failing at 127.0.0.1");

    shell.backlog("crashing", 1, 500);
    let _crashing = Member::start(&shell, "crashing", Habit::Restart);
    shell.await_cause("crashing", "members-churn", "crashing at 127.0.0.1 left");
}

#[test]
fn why_finds_an_open_transaction() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run("echo first | ottla produce a");
    shell.run("ottla groups reset-offsets g --topic a --to-latest --execute");
    let mut open = shell.command("exec ottla produce a --transactional-id importer --transaction-timeout 10m");
    let mut open = open.stdin(Stdio::piped()).spawn().unwrap();
    open.stdin.as_mut().unwrap().write_all(b"open\n").unwrap();
    shell.run("ottla consume a -n 2 --isolation-level read_uncommitted");
    open.kill().unwrap();
    open.wait().unwrap();
    let mut consume = shell.command("exec ottla consume a --group g --isolation-level read_committed");
    let _member = Process::start("consume", &mut consume, &shell.folder.path().join("consume.log")).unwrap();
    shell.await_cause("g", "open-transaction", "ottla transactions force-terminate importer");
    shell.run("ottla transactions force-terminate importer");
}

#[test]
fn why_finds_what_limits_a_group_that_reads() {
    let (shell, _broker) = Shell::with_broker(&["quota.window.num=2"]);
    shell.backlog("wide", 3, 400);
    let wide = Member::start(&shell, "wide", Habit::Commit(100));
    shell.await_cause("wide", "member-count", "Up to 2 more members would help");
    drop(wide);

    shell.backlog("narrow", 1, 1000);
    let narrow = Member::start(&shell, "narrow", Habit::Commit(100));
    shell.await_cause("narrow", "catching-up", "while 0/s arrived");
    let mut flood = shell.command("while seq 500 | ottla produce narrow; do sleep 0.2; done");
    let flood = Process::start("produce", &mut flood, &shell.folder.path().join("produce.log")).unwrap();
    shell.await_cause("narrow", "too-slow", "never catches up");
    drop((flood, narrow));

    shell.backlog("limited", 1, 1500);
    shell.run("ottla quotas alter --client limited --add-config consumer_byte_rate=15000");
    let _limited = Member::start(&shell, "limited", Habit::Commit(0));
    shell.await_cause("limited", "quota", "consumer_byte_rate=15000 for client id limited");
}

#[test]
fn status_follows_a_cluster_from_health_to_the_loss_of_its_quorum() {
    let mut cluster = Cluster::start(Shape::Combined(3)).unwrap();
    // A broker that is still fenced would lead nothing of the new topic, which is a skew.
    for id in cluster.ids() {
        let probe = || ottla_harness::http::get(cluster.metrics_address(id), "/readyz");
        until("the node is ready", || Ok(probe()?.starts_with("HTTP/1.1 200").then_some(()))).unwrap();
    }
    cluster.create("safe", 3, 3, 2).unwrap();
    let shell = Shell::new(&cluster.brokers()[&1]);
    until("all is checked", || {
        let report: Value = serde_json::from_str(&shell.run("ottla status --output json"))?;
        // This machine's disk may really be full.
        anyhow::ensure!(
            report["findings"].as_array().unwrap().iter().all(|one| one["kind"] == "disk-full"),
            "{report}"
        );
        Ok(Some(()))
    })
    .unwrap();

    cluster.create("strict", 1, 3, 3).unwrap();
    cluster.create("single", 30, 1, 1).unwrap();
    assert!(shell.await_finding("ottla status", "weak-settings").contains("single: replication factor 1"));
    let moves = (0..30).map(|number| serde_json::json!({"topic": "single", "partition": number, "replicas": [3]}));
    let moves = serde_json::json!({"version": 1, "partitions": moves.collect::<Vec<_>>()});
    std::fs::write(shell.folder.path().join("moves.json"), moves.to_string()).unwrap();
    shell.run("ottla reassign execute moves.json");
    shell.await_cells("ottla reassign list", "topic", "");
    assert!(shell.await_finding("ottla status", "skew").contains("broker 3 has"));

    cluster.end_node(3).unwrap();
    for (kind, words) in [
        ("no-leader", "30 partitions have no leader"),
        ("below-min-isr", "(topic strict)"),
        ("replicas-missing", "Bring broker 3 back."),
        ("quorum-at-risk", "stops if it loses one more controller"),
    ] {
        let finding = shell.await_finding("ottla status", kind);
        assert!(finding.contains(words), "{finding}");
    }
    assert!(shell.run("ottla status").lines().next().unwrap().contains(" is away. 30 partitions have no leader"));

    cluster.kill_node(2).unwrap();
    until("the quorum is reported lost", || {
        Ok(shell.run("ottla status").contains("No active controller answers.").then_some(()))
    })
    .unwrap();
    cluster.kill_node(1).unwrap();
    shell.fails("ottla status", "hint: check the address");
}

#[test]
fn status_says_that_slow_produces_wait_for_a_follower() {
    let shape = Shape::Separate { controllers: 1, brokers: 2 };
    let mut cluster = Cluster::start_with(shape, |_| vec![LONG_SESSIONS.to_owned()]).unwrap();
    cluster.create("orders", 1, 2, 2).unwrap();
    cluster.wait_until_in_sync("orders").unwrap();
    let partition = cluster.partitions("orders").unwrap().remove(0);
    let follower = *partition.replicas.iter().find(|id| **id != partition.leader).unwrap();
    let address = &cluster.brokers()[&partition.leader];
    let batch = writers::stray().unwrap();
    let produce = || {
        questions::produce(&mut leader::connect_patiently(address).unwrap(), "orders", 0, Acks::All, &batch).unwrap().0
    };
    until("both replicas are open", || Ok(produce().is_none().then_some(()))).unwrap();
    cluster.pause_node(follower).unwrap();
    std::thread::scope(|scope| {
        for _ in 0..10 {
            scope.spawn(|| assert_eq!(produce().name(), "REQUEST_TIMED_OUT"));
        }
    });
    cluster.resume_node(follower).unwrap();
    let finding = Shell::new(address).await_finding("ottla status", "slow-requests");
    assert!(finding.contains("longest phase is remote time"), "{finding}");
    assert!(finding.contains(&format!("broker {}, Produce: ", partition.leader)), "{finding}");
}

#[test]
#[ignore = "needs openssl"]
fn status_finds_an_expiring_certificate() {
    let folder = tempfile::tempdir().unwrap();
    let certificates = Certificates::valid_for(folder.path(), 10).unwrap();
    let mut properties = certificates.broker_properties();
    // The certificate names 127.0.0.1, which no node of a test cluster has.
    let [port] = ottla_harness::ports::free().unwrap();
    properties.push(format!("listeners+=SSL://127.0.0.1:{port}"));
    properties.push(
        "listener.security.protocol.map=SSL:SSL,CLIENTS:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLERS:PLAINTEXT".to_owned(),
    );
    let mut cluster = Cluster::start_with(Shape::Combined(1), |_| properties.clone()).unwrap();
    cluster.create("a", 1, 1, 1).unwrap();
    let shell = Shell::new(&format!("127.0.0.1:{port}"));
    let trust = format!(
        "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={}",
        certificates.authority.display()
    );
    std::fs::write(shell.folder.path().join("client.properties"), trust).unwrap();
    let finding = shell.await_finding("ottla status --command-config client.properties", "certificate-expiry");
    // In the second in which the certificate was issued, the time is still rounded up.
    let says = |left| finding.contains(&format!("The certificate of CN=broker expires in {left}."));
    assert!(says("9 days 23 h") || says("10 days"), "{finding}");
}
