//! Runs passes against a model of a worker, with a fake clock.

mod deferred;
mod failures;
mod secrets;
mod sources;

use std::collections::BTreeMap;

use ottla_connect_plan::connector::*;
use ottla_connect_plan::model::{AutoRestart, Connector, State};
use ottla_crds::Kind;
use ottla_crds::raw::{KafkaConnector, WorkerResource};
use ottla_model::names::keys;
use ottla_model::{Object, ObjectKind};
use ottla_vocabulary::{Duration, Timestamp};
use serde_json::{Value, json};

const MINUTE: i64 = 60_000;
const SECRET_PROVIDER_CLASS: &str = "io.strimzi.kafka.KubernetesSecretConfigProvider";
const TRACE: &str =
    "ConnectException: no connection\n\tat a.B(B.java)\nCaused by: IOException: refused\n\tat c.D(D.java)";

/// A worker with at most one connector, which has one task.
#[derive(Default)]
struct Worker {
    config: Option<Value>,
    state: String,
    is_task_failed: bool,
    offsets: Vec<Value>,
    /// Whether the task fails whenever it starts.
    is_database_down: bool,
    /// Errors, by the description of the call.
    errors: BTreeMap<&'static str, RestError>,
    writes: Vec<String>,
    /// The number of calls that got one of the errors.
    refused: usize,
}

impl Worker {
    fn reply(&mut self, call: &Call) -> Result<Value, RestError> {
        if let Some(error) = self.errors.get(call.to_string().as_str()) {
            self.refused += 1;
            return Err(error.clone());
        }
        self.writes.extend(call.is_write().then(|| call.to_string()));
        self.is_task_failed |= self.is_database_down;
        match call {
            Call::Plugins => return Ok(json!([{"class": "b.Sink"}, {"class": "a.Source", "version": "1"}])),
            Call::Create(body) => {
                self.config = Some(body["config"].clone());
                body["initial_state"].as_str().unwrap().clone_into(&mut self.state);
            }
            _ if self.config.is_none() => return Err(refused(404, "not found")),
            Call::Config => return Ok(self.config.clone().unwrap()),
            Call::Status => return Ok(self.status()),
            Call::Topics => return Ok(json!({"orders": {"topics": ["b", "a"]}})),
            Call::ListOffsets => return Ok(json!({"offsets": self.offsets})),
            Call::Update(config) => self.config = Some(config.clone()),
            Call::Pause => self.state = "PAUSED".to_owned(),
            Call::Resume => self.state = "RUNNING".to_owned(),
            Call::Stop => self.state = "STOPPED".to_owned(),
            Call::Restart { include_tasks: true, .. } | Call::RestartTask(_) => self.is_task_failed = false,
            Call::Restart { .. } | Call::AlterOffsets(_) | Call::ResetOffsets => {}
        }
        Ok(Value::Null)
    }

    fn status(&self) -> Value {
        let tasks = match self.state.as_str() {
            "STOPPED" => json!([]),
            _ if self.is_task_failed => json!([{"id": 0, "state": "FAILED", "trace": TRACE}]),
            state => json!([{"id": 0, "state": state}]),
        };
        json!({"connector": {"state": self.state}, "tasks": tasks})
    }

    fn drive(&mut self, mut pass: Pass, now: Timestamp) -> Report {
        while let Some(call) = pass.next_call(now) {
            let reply = self.reply(&call);
            pass.on_reply(&call, reply, now);
        }
        pass.finish(now)
    }
}

/// A KafkaConnector, its worker, and a shell that applies each outcome.
struct Bench {
    resource: KafkaConnector,
    context: Context,
    worker: Worker,
    now: Timestamp,
}

impl Bench {
    /// Returns a bench on which nothing has happened yet.
    fn new(changes: &Value) -> Bench {
        let spec = json!({"class": "a.Source", "tasksMax": 1, "config": {"size": 5, "flag": true}});
        let mut resource = KafkaConnector::new("streams", "orders", spec);
        resource.metadata.labels = Some(keys([("strimzi.io/cluster", "c")]));
        let mut bench = Bench { resource, context: Context::default(), worker: Worker::default(), now: Timestamp(0) };
        bench.change(changes);
        bench
    }

    /// Returns a bench whose connector exists.
    fn settled(changes: &Value) -> Bench {
        let mut bench = Bench::new(changes);
        bench.pass();
        bench.pass();
        assert_eq!((bench.conditions().as_str(), bench.writes().as_str()), ("Ready", "create the connector"));
        bench
    }

    fn change(&mut self, changes: &Value) {
        self.resource.spec.json_mut().as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    }

    fn annotate(&mut self, key: &str, value: &str) {
        self.resource.metadata.annotations.get_or_insert_default().insert(format!("strimzi.io/{key}"), value.into());
    }

    fn has_annotations(&self) -> bool {
        self.resource.metadata.annotations.as_ref().is_some_and(|all| !all.is_empty())
    }

    /// Makes a pass, and advances the clock to the next one.
    fn pass(&mut self) -> Outcome {
        let outcome = match begin(&self.resource, &self.context, self.now) {
            Ok(pass) => conclude(&self.resource, &self.worker.drive(pass, self.now), &self.context, self.now),
            Err(outcome) => *outcome,
        };
        self.resource.status = outcome.status.clone().into();
        for (key, _) in &outcome.answered {
            self.resource.metadata.annotations.as_mut().unwrap().remove(key).unwrap();
        }
        self.now.0 += outcome.again_after.unwrap_or_default().as_millis() as i64;
        outcome
    }

    /// Makes passes until a minute, and returns the minutes of the automatic restarts.
    fn run_until(&mut self, minute: i64) -> Vec<i64> {
        let mut restarts = Vec::new();
        while self.now.0 < minute * MINUTE {
            let time = self.now.0;
            restarts.extend((self.pass().auto_restarts == 1).then_some(time / MINUTE));
        }
        restarts
    }

    fn writes(&mut self) -> String {
        std::mem::take(&mut self.worker.writes).join(", ")
    }

    fn conditions(&self) -> String {
        conditions(self.resource.status.json())
    }
}

fn conditions(status: &Value) -> String {
    let all = status["conditions"].as_array().unwrap().iter().filter(|one| one["type"] != "Reconciling");
    let all = all.filter(|one| one["status"] != "False");
    let line = |one: &Value| match one["type"].as_str().unwrap() {
        "Stalled" => "Stalled".to_owned(),
        _ => {
            ["type", "reason", "message"].iter().filter_map(|field| one[*field].as_str()).collect::<Vec<_>>().join(" ")
        }
    };
    all.map(line).collect::<Vec<_>>().join("\n")
}

fn refused(status: u16, message: &str) -> RestError {
    RestError::Refused { status, message: message.to_owned(), is_native: false }
}

#[track_caller]
fn assert_has(text: &str, words: &str) {
    assert!(text.contains(words), "{words:?} is not in:\n{text}");
}

#[test]
fn a_connector_is_created_in_its_state_and_then_left_alone() {
    for state in ["running", "paused", "stopped"] {
        let mut bench = Bench::settled(&json!({"state": state}));
        assert_eq!(bench.worker.state, state.to_uppercase());
        let status = bench.resource.status.json().clone();
        assert_eq!((&status["topics"], &status["tasksMax"]), (&json!(["a", "b"]), &json!(1)));
        bench.run_until(5);
        assert_eq!((bench.writes().as_str(), bench.resource.status.json()), ("", &status));
        assert_eq!(bench.pass().again_after, Some(Duration::from_secs(30)));
    }
}

#[test]
fn a_connector_never_runs_with_a_configuration_that_was_not_meant_to_run() {
    for (from, to, expected) in [
        ("running", "running", "update the configuration"),
        ("running", "paused", "pause the connector, update the configuration"),
        ("running", "stopped", "stop the connector, update the configuration"),
        ("paused", "stopped", "stop the connector, update the configuration"),
        ("paused", "running", "update the configuration, resume the connector"),
        ("stopped", "running", "update the configuration, resume the connector"),
        ("stopped", "paused", "update the configuration, pause the connector"),
    ] {
        let mut bench = Bench::settled(&json!({"state": from}));
        bench.change(&json!({"state": to, "tasksMax": 2}));
        bench.pass();
        assert_has(&bench.conditions(), "NotReady Updating");
        bench.pass();
        assert_eq!((bench.writes().as_str(), bench.conditions().as_str()), (expected, "Ready"), "{from} to {to}");
    }
}

#[test]
fn a_refused_configuration_prevents_resuming_but_not_stopping() {
    let mut bench = Bench::settled(&json!({}));
    let message = "invalid:\nno topic\nYou can also find the above list of errors at the endpoint";
    bench.worker.errors.insert("update the configuration", refused(400, message));
    for state in ["stopped", "running"] {
        bench.change(&json!({"state": state, "tasksMax": 2}));
        bench.pass();
    }
    assert_eq!(bench.writes(), "stop the connector");
    assert_has(
        &bench.conditions(),
        "ConnectRestException could not update the configuration: invalid: no topic. The next attempt is at",
    );
}

#[test]
fn a_connector_whose_configuration_cannot_be_read_is_not_created_again() {
    for error in [refused(500, "busy"), RestError::Unanswered("timeout".to_owned())] {
        let mut bench = Bench::settled(&json!({}));
        bench.worker.errors.insert("read the configuration", error);
        bench.pass();
        assert_has(&bench.conditions(), "NotReady ConnectRestException could not read the configuration");
        assert_eq!((bench.writes().as_str(), &bench.resource.status.json()["connectorStatus"]), ("", &Value::Null));
    }
}

#[test]
fn an_unknown_class_is_reported_with_the_installed_ones() {
    let mut bench = Bench::new(&json!({"class": "c.Typo"}));
    let error = refused(500, "Failed to find any class that implements Connector and which name matches c.Typo");
    bench.worker.errors.insert("create the connector", error);
    bench.pass();
    assert_has(
        &bench.conditions(),
        "installed connector classes (a.Source, b.Sink); got \"c.Typo\". Correct the name, or add",
    );
}

#[test]
fn an_unknown_version_is_reported_with_the_installed_ones() {
    for error in [
        refused(400, "Plugin a.Source not found that matches the version range [2,2], available versions: [1]"),
        refused(500, "the return value of \"VersionedPluginLoadingException.availableVersions()\" is null"),
    ] {
        let mut bench = Bench::new(&json!({"version": "2"}));
        bench.worker.errors.insert("create the connector", error);
        bench.pass();
        assert_has(&bench.conditions(), "(a.Source 1, b.Sink); got \"a.Source\" in version 2");
    }
}

#[test]
fn a_paused_or_invalid_resource_causes_no_call() {
    let mut bench = Bench::new(&json!({"tasksMax": "many"}));
    assert_eq!(bench.pass().again_after, None);
    assert_has(&bench.conditions(), "NotReady InvalidResourceException spec.tasksMax");
    bench.annotate("pause-reconciliation", "true");
    bench.pass();
    assert_eq!((bench.writes().as_str(), bench.conditions().as_str()), ("", "ReconciliationPaused"));
}

#[test]
fn an_annotation_goes_away_only_after_its_call_has_succeeded() {
    for (key, value, call) in [
        ("restart", "true", "restart the connector"),
        ("restart", "includeTasks", "restart the connector and its tasks"),
        ("restart", "onlyFailed , includeTasks", "restart the failed instances"),
        ("restart-task", "0", "restart task 0"),
        ("connector-offsets", "reset", "reset the offsets"),
    ] {
        let mut bench = Bench::settled(&json!({"state": "stopped"}));
        bench.annotate(key, value);
        bench.worker.errors.insert(call, refused(500, "not now"));
        bench.pass();
        assert_has(&bench.conditions(), &format!("could not {call}: not now"));
        assert!(bench.has_annotations());
        bench.worker.errors.clear();
        bench.run_until(1);
        assert_eq!(
            (bench.writes().as_str(), bench.conditions().as_str(), bench.has_annotations()),
            (call, "Ready", false)
        );
    }
}

#[test]
fn a_request_that_cannot_be_carried_out_is_a_warning() {
    let maps = json!({"state": "stopped", "alterOffsets": {"fromConfigMap": {"name": "m"}}});
    for (spec, key, value, words) in [
        (json!({}), "restart", "true,includeTasks", "RestartConnector annotation strimzi.io/restart must be true, or"),
        (json!({}), "restart-task", "-1", "must be the id of a task, such as 0; got \"-1\""),
        (json!({}), "connector-offsets", "show", "must be list, alter or reset"),
        (json!({}), "connector-offsets", "list", "ListOffsets listOffsets.toConfigMap.name must be set"),
        (json!({}), "connector-offsets", "reset", "only be changed while the connector is stopped"),
        (json!({"state": "stopped"}), "connector-offsets", "alter", "alterOffsets.fromConfigMap.name must be set"),
        (maps, "connector-offsets", "alter", "ConfigMap m must exist and have the entry offsets.json"),
    ] {
        let mut bench = Bench::settled(&spec);
        bench.annotate(key, value);
        bench.pass();
        assert_has(&bench.conditions(), words);
        assert_eq!((bench.writes().as_str(), bench.has_annotations()), ("", true));
    }
}

#[test]
fn offsets_pass_through_config_maps() {
    let (to, from) = (json!({"toConfigMap": {"name": "m"}}), json!({"fromConfigMap": {"name": "m"}}));
    let mut bench = Bench::settled(&json!({"listOffsets": to, "alterOffsets": from}));
    bench.annotate("connector-offsets", "list");
    let mut outcome = bench.pass();
    let listed = outcome.offsets.clone().unwrap();
    outcome.offsets_not_written("forbidden", bench.now);
    assert!(outcome.answered.is_empty());
    assert_has(&conditions(&outcome.status), "could not be written to ConfigMap m: forbidden");

    bench.change(&json!({"state": "stopped"}));
    bench.annotate("connector-offsets", "alter");
    let key = references(&bench.resource, &Sources::default()).remove(0);
    bench.context.objects = vec![Object { key, body: json!({"data": {listed.key: listed.text}}) }];
    bench.run_until(1);
    assert_eq!((bench.writes().as_str(), bench.has_annotations()), ("stop the connector, alter the offsets", false));
}

#[test]
fn restarts_back_off_while_the_database_is_gone_and_are_forgotten_later() {
    for (auto_restart, minutes_down, expected, is_ready) in [
        (json!({"enabled": true}), 10, &[0, 2, 8, 20][..], true),
        (json!({"enabled": true}), 290, &[0, 2, 8, 20, 40, 70, 112, 168, 228, 288, 348], true),
        (json!({"enabled": true, "maxRestarts": 2}), 10, &[0, 2], false),
        (json!({"enabled": true, "maxRestarts": 0}), 10, &[], false),
        (json!({"enabled": false}), 10, &[], false),
    ] {
        let mut bench = Bench::settled(&json!({"autoRestart": auto_restart}));
        bench.worker.is_database_down = true;
        let mut restarts = bench.run_until(minutes_down);
        let failure = "TaskFailed task 0 has failed: ConnectException: no connection; caused by IOException: refused.";
        assert_has(&bench.conditions(), failure);
        assert_eq!(bench.conditions().contains("Stalled"), !is_ready);
        bench.worker.is_database_down = false;
        restarts.extend(bench.run_until(420));
        assert_eq!((&restarts[..], bench.conditions() == "Ready"), (expected, is_ready), "{auto_restart}");
        assert!(!is_ready || bench.resource.status.json()["autoRestart"].is_null());
    }
}

#[test]
fn a_changed_secret_restarts_the_tasks_once_it_has_reached_the_workers() {
    let mut bench = Bench::new(&json!({"config": {"password": "${secrets:streams/db:password}"}}));
    let config = json!({"config.providers.secrets.class": "io.strimzi.kafka.KubernetesSecretConfigProvider"});
    let sources = Sources::of(&WorkerResource::new(Kind::KafkaConnect, "streams", "c", json!({"config": config})));
    let key = references(&bench.resource, &sources).remove(0);
    let secret = |password: &str| vec![Object { key: key.clone(), body: json!({"data": {"password": password}}) }];
    bench.context = Context { sources, secrets_delay: SECRETS_DELAY, ..Context::default() };
    for (objects, minute, expected) in [
        (Vec::new(), 1, ""),
        (secret("one"), 5, "create the connector"),
        (secret("two"), 6, ""),
        (Vec::new(), 10, ""),
        (secret("two"), 20, "restart the connector and its tasks"),
    ] {
        let is_missing = objects.is_empty();
        bench.context.objects = objects;
        bench.run_until(minute);
        assert_eq!(bench.writes(), expected, "until minute {minute}");
        assert_has(&bench.conditions(), if is_missing { "names Secret db, which does not exist" } else { "Ready" });
    }
}

fn mirror_connector(class: &str) -> Connector {
    Connector {
        name: format!("a->b.{class}"),
        config: keys([("connector.class", class), ("source.cluster.bootstrap.servers", "a:9092")]),
        state: State::Running,
        auto_restart: Some(AutoRestart::default()),
        list_offsets_to: Some("m".to_owned()),
        alter_offsets_from: None,
    }
}

#[test]
fn a_mirror_passes_each_request_to_the_connector_that_it_names() {
    let connectors = ["MirrorSourceConnector", "MirrorCheckpointConnector"].map(mirror_connector);
    let mut workers = [Worker::default(), Worker::default()];
    let mut mirror = WorkerResource::new(Kind::KafkaMirrorMaker2, "streams", "m", json!({}));
    let ready = json!({"conditions": [{"type": "Ready", "status": "True"}]});
    let pass = |mirror: &mut WorkerResource, workers: &mut [Worker; 2]| {
        workers.iter_mut().for_each(|worker| worker.writes.clear());
        let passes = begin_mirror(mirror, &connectors, &Context::default()).into_iter().zip(workers);
        let reports: Vec<Report> = passes.map(|(pass, worker)| worker.drive(pass, Timestamp(0))).collect();
        let outcome = conclude_mirror(mirror, &reports, &reports, None, Timestamp(0));
        mirror.status = merge_mirror_status(&ready, &outcome.status, &mirror.status, Timestamp(0));
        outcome
    };
    pass(&mut mirror, &mut workers);
    mirror.metadata.annotations = Some(keys([
        ("strimzi.io/restart-connector", "a->b.MirrorCheckpointConnector:includeTasks"),
        ("strimzi.io/restart-connector-task", "a->b.Other:0"),
        ("strimzi.io/connector-offsets", "list"),
        ("strimzi.io/mirrormaker-connector", "a->b.MirrorSourceConnector"),
    ]));
    let outcome = pass(&mut mirror, &mut workers);
    assert_eq!(
        (workers[0].writes.len(), workers[1].writes.join("").as_str()),
        (0, "restart the connector and its tasks")
    );
    assert_eq!((outcome.answered.len(), outcome.offsets.unwrap().key.as_str()), (3, "a--b.MirrorSourceConnector.json"));
    assert_has(&conditions(&mirror.status), "Ready\nWarning RestartConnectorTask annotation");

    // In Strimzi, a failed task leaves a mirror ready.
    mirror.metadata.annotations = None;
    workers[0].is_database_down = true;
    assert_eq!([(); 2].map(|()| pass(&mut mirror, &mut workers).auto_restarts), [1, 0]);
    assert_has(&conditions(&mirror.status), "NotReady TaskFailed a->b.MirrorSourceConnector: task 0 has failed");
    assert_eq!(mirror.status["autoRestartStatuses"][0]["connectorName"], "a->b.MirrorSourceConnector");
}

#[test]
fn an_unreachable_source_is_named() {
    let wanted = mirror_connector("MirrorSourceConnector");
    let trace = "KafkaException: no client\nCaused by: ConfigException: No resolvable bootstrap urls given";
    for (connector, words) in [
        (json!({"state": "FAILED", "trace": trace}), "NotReady ClusterUnreachable"),
        (json!({"state": "UNASSIGNED"}), "NotReady Updating"),
        (json!({"state": "RUNNING"}), "Warning NothingMirrored"),
    ] {
        let mirror = WorkerResource::new(Kind::KafkaMirrorMaker2, "streams", "m", json!({}));
        let mut pass = begin_mirror(&mirror, std::slice::from_ref(&wanted), &Context::default()).remove(0);
        while let Some(call) = pass.next_call(Timestamp(0)) {
            let body =
                if call == Call::Config { json!(wanted.config) } else { json!({"connector": connector, "tasks": []}) };
            pass.on_reply(&call, Ok(body), Timestamp(0));
        }
        let text = conditions(&conclude_mirror(&mirror, &[pass.finish(Timestamp(0))], &[], None, Timestamp(0)).status);
        assert_has(&text, words);
        assert_has(&text, "reach the source cluster at a:9092");
    }
}

#[test]
fn changing_one_of_a_mirrors_offset_annotations_makes_a_new_request() {
    let with = |verb| {
        keys([
            ("strimzi.io/connector-offsets", verb),
            ("strimzi.io/mirrormaker-connector", "c"),
            ("strimzi.io/restart", "true"),
        ])
    };
    assert_eq!(still_answered(&with("list"), &with("list")), with("list"));
    assert_eq!(still_answered(&with("list"), &with("alter")), keys([("strimzi.io/restart", "true")]));
    assert!(still_answered(&with("list"), &BTreeMap::new()).is_empty());
}
