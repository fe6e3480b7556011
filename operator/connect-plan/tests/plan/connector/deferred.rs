//! Work that is put off: refused configurations, requests that wait, and the connectors of a held mirror.

use super::*;

const LOGIN: &str = "Unable to connect: FATAL: password authentication failed for user \"orders\"";

#[test]
fn a_refused_configuration_is_sent_less_and_less_often() {
    let mut bench = Bench::new(&json!({}));
    bench.worker.errors.insert("create the connector", refused(400, "Connection refused"));
    bench.run_until(60);
    assert_eq!(bench.worker.refused, 9);
    bench.worker.errors.clear();
    bench.run_until(76);
    assert_eq!((bench.conditions().as_str(), &bench.resource.status.json()["deferred"]), ("Ready", &Value::Null));
}

#[test]
fn a_refused_login_is_tried_twice_until_something_changes() {
    let remedies: [fn(&mut Bench); 4] = [
        |bench| bench.change(&json!({"tasksMax": 3})),
        |bench| bench.context.objects[0].body = json!({"data": {"password": "right"}}),
        |bench| bench.context.workers_revision = "restarted".to_owned(),
        |bench| bench.annotate("restart", "true"),
    ];
    for (index, remedy) in remedies.into_iter().enumerate() {
        for call in ["create the connector", "update the configuration"] {
            let mut bench =
                if call.starts_with("create") { Bench::new(&json!({})) } else { Bench::settled(&json!({})) };
            let key = ObjectKind::Secret.named("db");
            bench.context.sources = Sources::in_directories(&[("/mnt/db".to_owned(), key.clone())].into());
            bench.context.objects = vec![Object { key, body: json!({"data": {"password": "wrong"}}) }];
            bench.change(&json!({"config": {"password": "${dir:/mnt/db:password}"}}));
            bench.worker.errors.insert(call, refused(400, LOGIN));
            bench.run_until(120);
            assert_eq!(bench.worker.refused, 2, "{call}");
            assert_has(&bench.conditions(), "It is not sent again, because that could lock the account");
            bench.worker.errors.clear();
            remedy(&mut bench);
            bench.run_until(123);
            assert_eq!((bench.conditions().as_str(), bench.has_annotations()), ("Ready", false), "{call} {index}");
        }
    }
}

#[test]
fn a_database_that_is_down_has_not_refused_the_login() {
    let attempts = |message: &str| {
        let mut bench = Bench::new(&json!({}));
        bench.worker.errors.insert("create the connector", refused(400, message));
        bench.run_until(60);
        bench.worker.refused
    };
    assert_eq!(attempts("FATAL: password authentication failed for user \"app\""), 2);
    for message in ["Login timed out", "the connection is blocked", "cannot read the Secret db-credentials"] {
        assert_eq!(attempts(message), 9, "{message}");
    }
}

#[test]
fn a_request_to_change_offsets_does_not_wait_for_a_much_later_stop() {
    for (minutes, expected) in [(5, "stop the connector, reset the offsets"), (30, "stop the connector")] {
        let mut bench = Bench::settled(&json!({}));
        bench.annotate("connector-offsets", "reset");
        bench.run_until(minutes);
        bench.change(&json!({"state": "stopped"}));
        bench.run_until(40);
        assert_eq!(bench.writes(), expected);
        assert_eq!(bench.conditions().contains("the request has expired"), bench.has_annotations());
        bench.resource.metadata.annotations = None;
        bench.pass();
        bench.annotate("connector-offsets", "reset");
        bench.pass();
        assert_eq!(bench.writes(), "reset the offsets");
    }
}

#[test]
fn a_mirror_remembers_a_refusal_in_its_status() {
    let (connectors, mut worker) = ([mirror_connector("MirrorSourceConnector")], Worker::default());
    let (mut mirror, now) = (WorkerResource::new(Kind::KafkaMirrorMaker2, "streams", "m", json!({})), Timestamp(0));
    worker.errors.insert("create the connector", refused(400, LOGIN));
    for _ in 0..2 {
        let reports = [worker.drive(begin_mirror(&mirror, &connectors, &Context::default()).remove(0), now)];
        let outcome = conclude_mirror(&mirror, &reports, &reports, None, now);
        mirror.status = merge_mirror_status(&json!({}), &outcome.status, &mirror.status, now);
    }
    assert_eq!(worker.refused, 1);
}

#[test]
fn a_held_connector_is_checked_restarted_and_stopped_but_not_configured_or_resumed() {
    let mut bench = Bench::settled(&json!({"autoRestart": {"enabled": true}}));
    bench.context.is_held = true;
    bench.change(&json!({"tasksMax": 2}));
    bench.worker.is_database_down = true;
    bench.run_until(1);
    assert_eq!(bench.writes(), "restart the failed instances");
    assert_has(&bench.conditions(), "Warning TaskFailed task 0 has failed");
    for state in ["stopped", "running"] {
        bench.change(&json!({"state": state}));
        bench.pass();
    }
    assert_eq!(bench.writes(), "stop the connector");
}
