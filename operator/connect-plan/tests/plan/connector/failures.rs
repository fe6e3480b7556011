//! Passes in which calls fail, or in which a restart could happen by accident.

use super::*;

#[test]
fn a_connector_that_should_halt_gets_no_new_configuration_before_it_has() {
    for (state, call, status, expected) in [
        ("stopped", "read the status", 404, "stop the connector, update the configuration"),
        ("paused", "read the status", 500, "pause the connector, update the configuration"),
        ("stopped", "stop the connector", 500, ""),
        ("paused", "pause the connector", 500, ""),
    ] {
        let mut bench = Bench::settled(&json!({}));
        bench.worker.errors.insert(call, refused(status, "no"));
        bench.change(&json!({"state": state, "tasksMax": 2}));
        bench.pass();
        assert_eq!(bench.writes(), expected, "{state}, and {call} fails");
    }
}

#[test]
fn an_automatic_restart_that_fails_backs_off_unless_the_workers_only_rebalance() {
    for (error, expected) in [
        (refused(500, "busy"), json!(3)),
        (RestError::Unanswered("timeout".to_owned()), json!(3)),
        (refused(409, "rebalance"), Value::Null),
    ] {
        let mut bench = Bench::settled(&json!({"autoRestart": {"enabled": true}}));
        bench.worker.is_task_failed = true;
        bench.worker.errors.insert("restart the failed instances", error);
        bench.run_until(10);
        assert_eq!(bench.resource.status.json()["autoRestart"]["count"], expected);
    }
}

#[test]
fn naming_another_secret_causes_no_second_restart() {
    let config = json!({"config.providers.secrets.class": "io.strimzi.kafka.KubernetesSecretConfigProvider"});
    let sources = Sources::of(&WorkerResource::new(Kind::KafkaConnect, "streams", "c", json!({"config": config})));
    let secret =
        |name: &str, key: &str| Object { key: ObjectKind::Secret.named(name), body: json!({"data": {"k": key}}) };
    for (key, expected) in [
        ("same", "update the configuration"),
        ("changed", "update the configuration, restart the connector and its tasks"),
    ] {
        let mut bench = Bench::new(&json!({"config": {"one": "${secrets:a:k}"}}));
        let (objects, sources) = (vec![secret("a", "same")], sources.clone());
        bench.context = Context { objects, sources, secrets_delay: SECRETS_DELAY, ..Context::default() };
        bench.run_until(1);
        assert_eq!(bench.writes(), "create the connector");
        bench.context.objects = vec![secret("a", key), secret("b", "new")];
        bench.change(&json!({"config": {"one": "${secrets:a:k}", "two": "${secrets:b:k}"}}));
        bench.run_until(10);
        assert_eq!(bench.writes(), expected);
    }
}
