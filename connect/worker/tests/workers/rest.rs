//! The REST API and the metrics of one worker.

use ottla_harness::http;
use serde_json::{Value, json};

use crate::rig::{CONNECTOR, Rig, eventually};

const NONE: &Value = &Value::Null;
const RUNNING: [&str; 2] = ["RUNNING"; 2];

#[test]
fn bad_requests_are_refused_with_apaches_status_codes() {
    let rig = Rig::start();
    let worker = rig.worker("");
    let create = json!({ "name": "c", "config": rig.config(1), "initial_state": "paused" });
    assert_eq!(worker.call("POST", "/connectors", &create).0, 201);
    let outside = json!({ "topics": "${dir:/etc:hostname}", "config.providers.dir.param.allowed.paths": "/" });
    for (request, body, status, text) in [
        ("POST /connectors", create, 409, "Connector c already exists"),
        ("POST /connectors", json!({ "config": rig.config(1) }), 400, "name: must not be empty"),
        ("POST /connectors", json!([]), 400, "must be a JSON object"),
        ("PUT /connectors/d/config", json!({ "name": "e" }), 400, "doesn't match connector name in the URL"),
        ("PUT /connectors/d/config", json!({ "connector.class": "FileStreamSource" }), 400, "Apache's worker"),
        ("PATCH /connectors/c/config", json!({ "tasks.max": 0 }), 400, "1 error(s):\ntasks.max: "),
        ("PATCH /connectors/c/config", outside, 400, "allowed.paths does not include it"),
        ("PATCH /connectors/c/config", json!({ "topics": "x".repeat(1024 * 1024) }), 413, "at most"),
        ("PATCH /connectors/d/config", json!({}), 404, "Connector d not found"),
        ("GET /connectors/d/status", Value::Null, 404, "No status found for connector d"),
        ("PUT /connectors/d/pause", Value::Null, 404, "Unknown connector d"),
        ("DELETE /connectors/d", Value::Null, 404, "Connector d not found"),
        ("POST /connectors/c/tasks/7/restart", Value::Null, 404, "Unknown task: c-7"),
        ("DELETE /connectors/c/offsets", Value::Null, 400, "must be in the STOPPED state"),
        ("GET /connectors/c/pause", Value::Null, 405, "HTTP 405 Method Not Allowed"),
        ("GET /connector-plugins/Other/config", Value::Null, 404, "Unknown plugin Other."),
        ("PUT /connector-plugins/MirrorHeartbeat/config/validate", rig.config(1), 400, "does not match request type"),
        ("PUT /admin/loggers/root", json!({ "level": "LOUD" }), 404, "invalid log level"),
        ("GET /other", Value::Null, 404, "HTTP 404 Not Found"),
    ] {
        let (method, path) = request.split_once(' ').unwrap();
        let (code, error) = worker.call(method, path, &body);
        let message = error["message"].as_str().unwrap_or_default();
        assert!(code == status && error["error_code"] == status && message.contains(text), "{request}: {code} {error}");
    }
    let validation = worker.call("PUT", "/connector-plugins/MirrorSource/config/validate", &rig.config(0)).1;
    assert_eq!(validation["error_count"], 2, "the name is missing, and tasks.max is too small: {validation}");
    assert_eq!(worker.call("GET", "/connectors", NONE).1, json!(["c"]));
}

#[test]
fn a_connector_is_paused_stopped_rewound_and_deleted() {
    let mut rig = Rig::start();
    let worker = rig.worker("");
    assert_eq!(worker.expect(201, "PUT", "/config", &rig.config(1))["config"]["tasks.max"], "1");
    rig.check_mirroring();
    eventually(
        || worker.expect(200, "GET", "/topics", NONE),
        |topics| topics["a->b"]["topics"] == json!(["a.flights"]),
    );
    let metric = r#"kafka_connect_worker_connector_running_task_count{connector="\"a->b\""} 1"#;
    eventually(|| http::get(&worker.metrics, "/metrics").unwrap(), |page| page.contains(metric));
    let value = |page: &str, name: &str| {
        let line = page.lines().find(|line| line.starts_with(name) && line.contains("a->b-0"));
        line.and_then(|line| line.rsplit(' ').next()?.parse::<u64>().ok())
    };
    for name in
        ["kafka_consumer_incoming_byte_total", "kafka_producer_outgoing_byte_total", "kafka_producer_connection_count"]
    {
        eventually(|| http::get(&worker.metrics, "/metrics").unwrap(), |page| Some(0) < value(page, name));
    }
    let metric = r#"_source_record_active_count{connector="\"a->b\"",task="0"} 0"#;
    eventually(|| http::get(&worker.metrics, "/metrics").unwrap(), |page| page.contains(metric));

    worker.expect(202, "PUT", "/pause", NONE);
    worker.await_states(&["PAUSED"; 2]);
    rig.produce();
    worker.stop();
    let worker = rig.worker("metric.reporters=io.strimzi.kafka.metrics.prometheus.ClientMetricsReporter");
    eventually(|| worker.await_states(&["PAUSED"; 2]), |status| status["tasks"][0]["worker_id"] == *worker.address);
    assert_eq!(rig.values("a.flights").len(), 40);
    worker.expect(202, "PUT", "/resume", NONE);
    rig.check_mirroring();
    for metric in [
        r#"kafka_connect_connect_worker_metrics_connector_running_task_count{connector="a->b"} 1"#,
        r#"kafka_consumer_consumer_fetch_manager_metrics_records_lag{client_id="a->b"#,
    ] {
        eventually(|| http::get(&worker.metrics, "/metrics").unwrap(), |page| page.contains(metric));
    }

    worker.expect(204, "PUT", "/stop", NONE);
    let listed = worker.expect(200, "GET", "/offsets", NONE);
    let offsets: Vec<&Value> =
        listed["offsets"].as_array().unwrap().iter().map(|one| &one["offset"]["offset"]).collect();
    assert_eq!(offsets, [29; 4]);
    worker.await_states(&["STOPPED"]);
    let partition = json!({ "topic": "flights", "partition": 0, "cluster": "a" });
    worker.expect(
        200,
        "PATCH",
        "/offsets",
        &json!({ "offsets": [{ "partition": partition, "offset": { "offset": 26 } }] }),
    );
    worker.expect(202, "PUT", "/resume", NONE);
    eventually(|| rig.values("a.flights").len(), |count| *count == 120 + 3);
    worker.expect(204, "PUT", "/stop", NONE);
    worker.expect(200, "DELETE", "/offsets", NONE);
    assert_eq!(worker.expect(200, "GET", "/offsets", NONE), json!({ "offsets": [] }));

    worker.expect(204, "DELETE", "", NONE);
    worker.expect(404, "GET", "/status", NONE);
    eventually(
        || worker.call("GET", &format!("{CONNECTOR}/topics"), NONE).1,
        |topics| topics["a->b"]["topics"] == json!([]),
    );
}

#[test]
fn a_task_without_its_secret_fails_until_it_is_restarted() {
    let mut rig = Rig::start();
    let worker = rig.worker("");
    let (secret, mut config) = (rig.folder.path().join("secret"), rig.config(1));
    config["topics"] = json!(format!("${{dir:{}:secret}}", rig.folder.path().display()));
    std::fs::write(&secret, "flights|hush").unwrap();
    worker.expect(201, "PUT", "/config", &config);
    worker.await_states(&RUNNING);
    assert_eq!(worker.expect(200, "GET", "/tasks", NONE)[0]["config"]["topics"], config["topics"]);
    assert!(!rig.values("mirror-config").concat().contains("hush"));

    std::fs::remove_file(&secret).unwrap();
    worker.expect(204, "POST", "/tasks/0/restart", NONE);
    let status = worker.await_states(&["RUNNING", "FAILED"]);
    assert!(status["tasks"][0]["trace"].as_str().unwrap().starts_with("topics: cannot resolve ${dir:"), "{status}");
    std::fs::write(&secret, "flights").unwrap();
    let plan = worker.expect(202, "POST", "/restart?includeTasks=true&onlyFailed=true", NONE);
    assert_eq!([&plan["connector"]["state"], &plan["tasks"][0]["state"]], ["RUNNING", "RESTARTING"]);
    worker.await_states(&RUNNING);
    rig.check_mirroring();
}

#[test]
fn a_login_sends_only_what_the_providers_allow() {
    let rig = Rig::start();
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path().display();
    let worker = rig.worker(&format!("config.providers.dir.param.allowed.paths={root}/open,{root}/token\n"));
    let strimzi = "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler";
    let kafka = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler";
    let amazon = "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler";
    let file = |option: &str, name: &str| format!("oauth.{option}.location=\"{root}/{name}\"");
    let request = format!("oauth.client.id=a oauth.token.endpoint.uri=\"http://{}\"", worker.address);
    for (handler, options, is_allowed) in [
        (strimzi, file("access.token", "token"), true),
        (strimzi, file("access.token", "open/a"), true),
        (strimzi, file("access.token", "closed"), false),
        (strimzi, file("access.token", "open/../closed"), false),
        (strimzi, file("access.token", "open:a"), false),
        (strimzi, format!("{request} {}", file("client.assertion", "closed")), false),
        (strimzi, format!("{request} {}", file("client.secret", "closed")), false),
        (strimzi, "oauth.access.token=\"${strimzienv:UNSET}\"".to_owned(), false),
        (kafka, String::new(), false),
        (amazon, String::new(), false),
    ] {
        for prefix in ["source.cluster.sasl", "producer.override.sasl"] {
            let mut config = rig.config(1);
            config[format!("{prefix}.mechanism")] = json!("OAUTHBEARER");
            config[format!("{prefix}.login.callback.handler.class")] = json!(handler);
            config[format!("{prefix}.jaas.config")] = json!(format!("M required {options};"));
            config[format!("{prefix}.oauthbearer.token.endpoint.url")] = json!(format!("file:{root}/closed"));
            // A validation creates no client.
            let said = worker.call("PUT", "/connector-plugins/MirrorSource/config/validate", &config).1.to_string();
            assert_eq!(said.contains("the worker does not allow"), !is_allowed, "{prefix} {handler} {options}");
        }
    }
}
