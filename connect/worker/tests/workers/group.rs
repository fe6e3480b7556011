//! Several workers: forwarding, and tasks that move when a worker comes, leaves, dies or is cut off.

use ottla_client::{NewRecord, Producer};
use serde_json::{Value, json};

use crate::rig::{Rig, Worker, eventually};

const NONE: &Value = &Value::Null;
/// A session that outlasts the test's patience, so that only a clean handover passes.
const LONG_SESSION: &str = "session.timeout.ms=600000\nrebalance.timeout.ms=600000";
const SHORT_SESSION: &str = "session.timeout.ms=4000";

/// Waits until all tasks run, with this many on each of the workers.
#[track_caller]
fn await_shares(workers: &[&Worker], each: usize) {
    let states = vec!["RUNNING"; 1 + workers.len() * each];
    let is_spread = |status: &Value| {
        let tasks = status["tasks"].as_array().unwrap();
        workers.iter().all(|worker| tasks.iter().filter(|task| task["worker_id"] == *worker.address).count() == each)
    };
    eventually(|| workers[0].await_states(&states), is_spread);
}

#[test]
fn tasks_are_shared_and_handed_over_without_waiting_for_a_session() {
    let mut rig = Rig::start();
    let leader = rig.worker(LONG_SESSION);
    leader.expect(201, "PUT", "/config", &rig.config(4));
    rig.check_mirroring();
    let follower = rig.worker(LONG_SESSION);
    rig.produce();
    await_shares(&[&follower, &leader], 2);

    follower.expect(200, "PATCH", "/config", &json!({ "tasks.max": "2" }));
    assert_eq!(follower.expect(200, "GET", "/config", NONE)["tasks.max"], "2");
    follower.expect(409, "DELETE", "?forward=false", NONE);
    rig.produce();
    await_shares(&[&follower, &leader], 1);
    for (worker, task) in [(&leader, 0), (&leader, 1), (&follower, 0), (&follower, 1)] {
        worker.expect(204, "POST", &format!("/tasks/{task}/restart"), NONE);
    }
    assert_eq!(follower.call("PUT", "/admin/loggers/root?scope=cluster", &json!({ "level": "warn" })).0, 204);
    eventually(|| leader.call("GET", "/admin/loggers/root", NONE).1, |logger| logger["level"] == "WARN");
    rig.check_mirroring();

    leader.stop();
    await_shares(&[&follower], 2);
    rig.check_mirroring();
}

#[test]
fn the_tasks_of_a_killed_worker_move() {
    let mut rig = Rig::start();
    let (mut leader, follower) = (rig.worker(SHORT_SESSION), rig.worker(""));
    follower.expect(201, "PUT", "/config", &rig.config(2));
    await_shares(&[&follower, &leader], 1);
    rig.check_mirroring();
    leader.process.kill().unwrap();
    rig.check_mirroring();
    await_shares(&[&follower], 2);
}

#[test]
fn a_worker_without_its_coordinator_stops_its_tasks_and_recovers() {
    let mut rig = Rig::start();
    let worker = rig.worker(SHORT_SESSION);
    worker.expect(201, "PUT", "/config", &rig.config(1));
    rig.check_mirroring();
    rig.broker.process.signal("STOP").unwrap();
    worker.await_health(500, "has stopped its tasks");
    let has_ended = |line: &str| line.ends_with("job=a->b-0") && (line.contains("stopped") || line.contains("aborted"));
    eventually(|| worker.process.output(), |log| log.lines().any(has_ended));
    rig.broker.process.signal("CONT").unwrap();
    worker.await_health(200, "ready");
    rig.check_mirroring();
}

#[test]
fn a_worker_that_has_missed_a_tombstone_forgets_the_connector() {
    let properties = [
        "log.roll.ms=1",
        "log.initial.task.delay.ms=0",
        "log.cleaner.backoff.ms=100",
        "log.cleaner.delete.retention.ms=1",
        "log.cleaner.min.cleanable.ratio=0",
    ];
    let mut rig = Rig::with_properties(&properties.map(str::to_owned));
    let worker = rig.worker(LONG_SESSION);
    worker.expect(201, "PUT", "/config", &rig.config(1));
    rig.check_mirroring();
    let mut producer = rig.runtime.block_on(Producer::connect(&rig.bootstrap(), Default::default())).unwrap();
    let mut delete = |key: &str| {
        let tombstone = NewRecord { key: Some(key.into()), ..NewRecord::default() };
        rig.runtime.block_on(producer.send("mirror-config", &[tombstone])).unwrap();
        rig.records("mirror-config").into_iter().filter_map(|record| record.key).collect::<Vec<_>>()
    };

    worker.process.signal("STOP").unwrap();
    // This answers the fetch that is still in flight.
    delete("other");
    delete("connector-a->b");
    eventually(|| delete("other"), |keys| keys.iter().all(|key| key != b"connector-a->b"));
    worker.process.signal("CONT").unwrap();

    // 200 would mean that it has replaced the connector.
    worker.expect(201, "PUT", "/config", &rig.config(1));
    rig.check_mirroring();
}
