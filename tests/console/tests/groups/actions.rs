//! Moving offsets and putting them back, while other clients commit, write and recreate topics.

use std::fmt::Debug;

use fastrand::Rng;
use ottla_client::{NewRecord, NewTopic, Offset, Producer};
use ottla_harness::ottla_broker::OttlaBroker;
use ottla_test_cluster::until;
use ottla_test_console::{Console, ottla, seeds};
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::{connect, now_ms, read_as, record};

/// A broker with a console. Each group reads the topic of its own name, which has one partition.
struct Rig {
    console: Console,
    bootstrap: [String; 1],
    runtime: Runtime,
    _broker: (OttlaBroker, tempfile::TempDir),
}

#[test]
fn a_move_does_what_its_preview_said_or_nothing() {
    let rig = Rig::start();
    for seed in seeds(12) {
        let (mut random, id) = (Rng::with_seed(seed), format!("g{seed}"));
        rig.recreate(&id, 100);
        let old = random.i64(10..50);
        rig.commit(&id, old);
        let (to, value, option) = match random.u8(..5) {
            0 => ("earliest", 0, "--to-earliest".to_owned()),
            1 => ("latest", 0, "--to-latest".to_owned()),
            2 => ("shift", -7, "--shift-by=-7".to_owned()),
            3 => ("offset", 77, "--to-offset=77".to_owned()),
            _ => ("offset", 7000, "--to-offset=7000".to_owned()),
        };
        let input = json!({"group": id, "topic": null, "partition": "", "to": to, "value": value.to_string()});
        let seen = rig.console.preview("groups/move", &input).unwrap();
        match seed % 3 {
            0 => rig.commit(&id, 95),
            1 => {
                rig.recreate(&id, 100);
                rig.commit(&id, old);
            }
            _ => {
                let mut command = ottla(&rig.bootstrap[0]).unwrap();
                let printed =
                    command.args(["groups", "reset-offsets", &id, "--all-topics", &option, "--dry-run"]).output();
                rig.write(&id, 30);
                let before = rig.unread(&id);
                rig.console.apply("groups/move", &input, &seen).unwrap();
                let said = match before - rig.unread(&id) {
                    skipped @ 0.. => format!("The group skips up to {skipped} messages."),
                    again => format!("The group reads up to {} messages again.", -again),
                };
                assert_eq!(seen["preview"]["consequences"][0]["text"], said, "seed {seed}");
                assert!(String::from_utf8_lossy(&printed.unwrap().stderr).contains(&said), "seed {seed}");
                continue;
            }
        }
        let before = rig.unread(&id);
        assert_fails(rig.console.apply("groups/move", &input, &seen), "PREVIEW_CHANGED");
        assert_eq!(rig.unread(&id), before, "seed {seed}");
    }
}

#[test]
fn a_deleted_group_is_not_put_back_into_another_topic() {
    let rig = Rig::start();
    for (id, is_recreated) in [("same", false), ("other", true)] {
        rig.recreate(id, 80);
        rig.commit(id, 20);
        let stale = rig.console.preview("groups/delete", &json!(id)).unwrap();
        rig.commit(id, 50);
        let deleted = rig.console.apply("groups/delete", &json!(id), &stale);
        if deleted.is_err() {
            rig.act("groups/delete", &json!(id)).unwrap();
        }
        if is_recreated {
            rig.recreate(id, 80);
        }
        let outcome = rig.put_back(&format!("Deleted group {id}."));
        assert_eq!(rig.unread(id), if is_recreated { 80 } else { 30 }, "{outcome:?}");
        if is_recreated {
            assert_fails(outcome, "was deleted since");
            assert_fails(deleted, "PREVIEW_CHANGED");
        }
    }
}

#[test]
fn an_entry_without_topic_ids_is_only_put_back_if_that_skips_nothing() {
    let rig = Rig::start();
    rig.recreate("__ottla_console_changes", 0);
    for (id, before, unread) in [("back", 10, 70), ("forward", 60, 50)] {
        rig.recreate(id, 80);
        rig.commit(id, 30);
        let undo = json!({"kind": "offsets", "topics": {id: [{"partition": 0, "before": before, "after": 30}]}});
        let change = json!({"subject": {"kind": "group", "name": id}, "what": id, "undo": undo});
        let entry = json!({"id": id, "at": now_ms(), "who": "User:ada", "change": change}).to_string();
        rig.send("__ottla_console_changes", &[NewRecord { value: Some(entry.into()), ..NewRecord::default() }]);
        let outcome = rig.put_back(id);
        assert_eq!(rig.unread(id), unread, "{outcome:?}");
    }
}

#[track_caller]
fn assert_fails(outcome: anyhow::Result<impl Debug>, words: &str) {
    let error = outcome.unwrap_err().to_string();
    assert!(error.contains(words), "{error}");
}

impl Rig {
    fn start() -> Rig {
        let folder = tempfile::tempdir().unwrap();
        let broker = OttlaBroker::start_configured(folder.path(), &[]).unwrap();
        let (console, bootstrap) = (Console::start(&broker.bootstrap, &[]).unwrap(), [broker.bootstrap.clone()]);
        Rig { console, bootstrap, runtime: Runtime::new().unwrap(), _broker: (broker, folder) }
    }

    fn act(&self, route: &str, input: &Value) -> anyhow::Result<Value> {
        self.console.apply(route, input, &self.console.preview(route, input)?)
    }

    fn put_back(&self, what: &str) -> anyhow::Result<Value> {
        let entry = until("the entry is listed", || {
            let line = self.console.get("changes?source=console")?;
            Ok(line["page"]["rows"].as_array().unwrap().iter().find(|row| row["what"] == what).cloned())
        });
        self.act("changes/put-back", &entry.unwrap()["putBack"])
    }

    fn recreate(&self, topic: &str, records: usize) {
        let mut admin = self.runtime.block_on(Box::pin(connect(&self.bootstrap)));
        if self.runtime.block_on(Box::pin(admin.topic(topic))).unwrap().is_some() {
            self.runtime.block_on(Box::pin(admin.delete_topic(topic))).unwrap();
        }
        let new = NewTopic { name: topic.to_owned(), partitions: Some(1), ..NewTopic::default() };
        self.runtime.block_on(Box::pin(admin.create_topic(&new))).unwrap();
        self.write(topic, records);
    }

    fn write(&self, topic: &str, count: usize) {
        self.send(topic, &vec![record(0, now_ms()); count]);
    }

    fn send(&self, topic: &str, records: &[NewRecord]) {
        self.runtime.block_on(Box::pin(async {
            Producer::connect(&self.bootstrap, Default::default()).await.unwrap().send(topic, records).await.unwrap();
        }));
    }

    fn commit(&self, id: &str, offset: i64) {
        let offsets = [((id.to_owned(), 0), Offset(offset))].into();
        let commit = async { connect(&self.bootstrap).await.set_group_offsets(id, &offsets).await };
        self.runtime.block_on(Box::pin(commit)).unwrap();
    }

    /// Returns the number of records that a consumer of the group reads.
    fn unread(&self, id: &str) -> i64 {
        self.runtime.block_on(Box::pin(read_as(&self.bootstrap, id, &[id.to_owned()]))).len() as i64
    }
}
