//! Connectors that name Secrets: the workers resolve them, and no status shows their values.

use k8s_openapi::ByteString;

use super::*;

const PASSWORD: &str = "${strimzisecrets:streams/db:password}";

/// Returns a bench whose password is a word of [`TRACE`].
fn bench(placeholder: &str) -> Bench {
    let spec = json!({
        "config": {
            "config.providers": "env, listed",
            "config.providers.listed.class": SECRET_PROVIDER_CLASS,
            "config.providers.unlisted.class": SECRET_PROVIDER_CLASS,
        },
        "externalConfiguration": {"volumes": [
            {"name": "db", "secret": {"secretName": "db"}},
            {"name": "part", "secret": {"secretName": "part", "items": [{"key": "all", "path": "all"}]}},
        ]},
    });
    let data = json!({"password": ByteString("refused".into()), "all": ByteString("password=refused".into())});
    let mut bench = Bench::new(&json!({"config": {"url": format!("db?password={placeholder}")}}));
    bench.context.sources = Sources::of_connectors(&WorkerResource::new(Kind::KafkaConnect, "streams", "c", spec));
    bench.context.objects =
        ["db", "part"].map(|name| Object { key: ObjectKind::Secret.named(name), body: json!({"data": data}) }).into();
    bench
}

#[test]
fn workers_get_the_placeholder_and_their_traces_lose_the_value() {
    for placeholder in [
        PASSWORD,
        "${strimzidir:/opt/kafka/external-configuration/db:password}",
        "${strimzifile:/opt/kafka/external-configuration/db/all:password}",
        "${env:PASSWORD}",
        "refused",
        "",
        "${dir:/mnt/projected:password}",
        "${listed:other/db:password}",
    ] {
        let mut bench = bench(placeholder);
        bench.worker.is_database_down = true;
        let first = bench.pass().status.to_string();
        assert!(!first.contains("refused"), "{first}");
        bench.run_until(1);
        assert_eq!(bench.worker.config.as_ref().unwrap()["url"], format!("db?password={placeholder}"));
        assert_has(&bench.conditions(), "IOException: [hidden]");
        assert!(!bench.resource.status.json().to_string().contains("refused"), "{placeholder}");
    }
}

#[test]
fn a_refusal_keeps_its_text_only_with_consent() {
    let message = "Invalid value hunter2 for configuration url: too short";
    let withheld = "url: Invalid value: [hidden]";
    for (placeholder, expected) in [
        (PASSWORD, withheld),
        ("${strimzidir:/opt/kafka/external-configuration/part:password}", withheld),
        ("${listed:db:password}", withheld),
        ("${unlisted:db:password}", withheld),
        ("${a:${strimzisecrets:db:password}", withheld),
        ("hunter2", withheld),
        (PASSWORD, message),
    ] {
        let mut bench = bench(placeholder);
        bench.context.shows_plugin_text = expected == message;
        bench.worker.errors.insert("create the connector", refused(400, message));
        let status = bench.pass().status.to_string();
        assert_has(&status, expected);
        assert_eq!(status.contains("hunter2"), expected == message, "{status}");
    }
}

#[test]
fn a_trace_does_not_show_the_value_from_before_a_rotation() {
    let mut bench = bench(PASSWORD);
    bench.worker.is_database_down = true;
    bench.run_until(1);
    bench.context.objects[0].body = json!({"data": {"password": ByteString("rotated".into())}});
    let status = bench.pass().status.to_string();
    assert_has(&status, "IOException: [hidden]");
    assert!(!status.contains("refused"), "{status}");
}

#[test]
fn a_trace_keeps_only_classes_frames_and_known_causes() {
    let redaction = Redaction::of(&json!({"topics": "${env:PIN}"}));
    let note = "[hidden], because it may quote a secret; see the worker's log";
    for (trace, expected) in [
        ("hunter2: no", "NOTE"),
        (
            "Missing required configuration \"a.b\" which has no default value.",
            "a.b: Missing required configuration: NOTE",
        ),
        ("topics: cannot resolve hunter2", "topics: cannot resolve: NOTE"),
        (
            "a.BException: hunter2\n\tat hunter2\n\tat a.B.<init>(B.java:1)\nCaused by: c.DError: x\nLogin failed: hunter2",
            "a.BException: NOTE\n\tat a.B.<init>(B.java:1)\nCaused by: c.DError: login failed: [hidden]",
        ),
    ] {
        assert_eq!(redaction.trace(trace), expected.replace("NOTE", note));
    }
}

#[test]
fn a_missing_class_is_named_if_the_configuration_shows_it() {
    let redaction = Redaction::of(&json!({"value.converter": "a.Avro", "key.converter": "${env:CLASS}"}));
    let text = |class: &str, key: &str| {
        redaction.trace(&format!("Invalid value {class} for configuration {key}: Class {class} could not be found."))
    };
    assert_has(
        &text("a.Avro", "value.converter"),
        "value.converter: Invalid value: Class a.Avro could not be found; correct",
    );
    assert!(!text("hunter2", "key.converter").contains("hunter2"));
    for trace in [
        "a.BException: hunter2\nCaused by: java.lang.ClassNotFoundException: a.Avro\n\tat a.B.c(B.java:1)",
        "Failed to find any class that implements Converter and which name matches a.Avro, available are: hunter2",
    ] {
        let shown = redaction.trace(trace);
        assert!(shown.contains("Class a.Avro could not be found") && !shown.contains("hunter2"), "{shown}");
    }
}

#[test]
fn only_text_that_the_native_worker_has_marked_stays_whole() {
    let redaction = Redaction::of(&json!({"topics": "${env:PIN}"}));
    // A plugin chooses its version and its text, and a status outlives the worker that wrote it.
    let foreign = json!({"trace": "hunter2\",\"origin\":\"ottla", "version": "ottla"});
    let mut status = json!({"connector": foreign, "tasks": [{"trace": "too large", "origin": "ottla"}, foreign]});
    redaction.status(&mut status);
    assert!(status["tasks"][0]["trace"] == "too large" && !status.to_string().contains("hunter2"), "{status}");
    for is_native in [false, true] {
        let mut reply = Err(RestError::Refused { status: 400, message: "its words".to_owned(), is_native });
        redaction.reply(&Call::Update(json!({})), &mut reply);
        assert_eq!(reply.unwrap_err().to_string().contains("its words"), is_native);
    }
}

#[test]
fn the_login_that_the_operator_gives_a_mirror_does_not_hide_its_errors() {
    let mirror = "org.apache.kafka.connect.mirror.MirrorSourceConnector";
    let copied = "${strimzidir:/opt/kafka/credentials:password}";
    for (class, value, is_hidden) in [(mirror, copied, false), (mirror, "${env:PIN}", true), ("a.Sink", copied, true)] {
        let config = json!({"connector.class": class, "source.cluster.sasl.jaas.config": value});
        assert_eq!(has_secrets(&config, class == mirror), is_hidden, "{config}");
    }
}

#[test]
fn a_mirror_hides_a_trace_that_outlives_its_secret() {
    for (key, value, is_shown) in [
        ("topics", "orders", true),
        ("topics", "${env:PIN}", false),
        ("ssl.key.password", "refused", false),
        ("transforms.a.type", "a.Decrypt", false),
    ] {
        let mut connectors = [mirror_connector("org.apache.kafka.connect.mirror.MirrorSourceConnector")];
        connectors[0].config.insert(key.to_owned(), value.to_owned());
        let mut worker = Worker { is_database_down: true, ..Worker::default() };
        let mut mirror = WorkerResource::new(Kind::KafkaMirrorMaker2, "streams", "m", json!({}));
        let now = Timestamp(0);
        for _ in 0..3 {
            let reports = [worker.drive(begin_mirror(&mirror, &connectors, &Context::default()).remove(0), now)];
            let outcome = conclude_mirror(&mirror, &reports, &reports, None, now);
            mirror.status = merge_mirror_status(&json!({}), &outcome.status, &mirror.status, now);
            assert_eq!(mirror.status.to_string().contains("refused"), is_shown, "{key}={value}");
            connectors[0].config.remove(key);
        }
    }
}

#[test]
fn a_trace_is_whole_unless_the_plugin_has_had_a_secret() {
    let variable = json!([{"name": "PIN", "valueFrom": {"secretKeyRef": {"name": "db", "key": "pin"}}}]);
    for (url, workers, is_shown) in [
        ("${topic}:1", json!({}), true),
        ("db", json!({"template": {"pod": {"imagePullSecrets": [{"name": "secret"}]}}}), true),
        ("db", json!({"template": {"connectContainer": {"env": variable}}}), false),
        ("${env:URL}", json!({}), false),
        ("mongodb://app:refused@db", json!({}), false),
    ] {
        let mut bench = Bench::new(&json!({"config": {"url": url}}));
        bench.context.sources =
            Sources::of_connectors(&WorkerResource::new(Kind::KafkaConnect, "streams", "c", workers));
        bench.worker.is_database_down = true;
        bench.run_until(1);
        bench.context.sources = Sources::default();
        bench.change(&json!({"config": {"url": "other"}}));
        bench.run_until(3);
        assert_has(&bench.conditions(), if is_shown { "IOException: refused" } else { "IOException: [hidden]" });
    }
}

#[test]
fn offsets_with_a_password_are_listed_only_with_consent() {
    for (partition, is_listed) in [
        (json!({"ns": "mongodb://app:hunter2@db/shop"}), false),
        (json!({"db?Password=hunter2": 1}), false),
        (json!({"url": "https://shop:443", "user": "a@b", "next": "?page_token=7"}), true),
        (json!({"kafka_topic": "lines", "kafka_partition": 0}), true),
    ] {
        let mut bench = bench(PASSWORD);
        bench.run_until(1);
        bench.change(&json!({"config": {"prefix": "shop"}, "listOffsets": {"toConfigMap": {"name": "m"}}}));
        bench.run_until(2);
        bench.worker.offsets = vec![json!({"partition": partition, "offset": {"position": 1}})];
        bench.annotate("connector-offsets", "list");
        assert_eq!(bench.pass().offsets.is_some(), is_listed, "{partition}");
        assert_eq!(bench.conditions().contains("show-plugin-text=true"), !is_listed);
        bench.context.shows_plugin_text = true;
        assert_eq!(bench.pass().offsets.is_some(), !is_listed, "{partition}");
    }
}

#[test]
fn a_revoked_secret_leaves_neither_its_hash_nor_its_value_in_the_status() {
    let mut bench = bench(PASSWORD);
    bench.worker.is_database_down = true;
    bench.run_until(1);
    bench.context.objects.clear();
    bench.context.withheld = vec![("db".to_owned(), "it is not granted".to_owned())];
    let status = bench.pass().status;
    assert!(status["secrets"].is_null(), "{status}");
    let text = status.to_string();
    assert_has(&text, "names Secret db, but it is not granted");
    assert_has(&text, "may quote a secret");
    assert!(!text.contains("refused") && !text.contains("does not exist"), "{text}");
}

#[test]
fn an_error_that_may_quote_an_unread_secret_keeps_only_its_cause() {
    for (code, message, expected, is_deferred) in [
        (400, "Connector configuration is invalid: got hunter2", "is invalid: [hidden]", true),
        (500, "Login failed with hunter2", "login failed: [hidden]", true),
        (500, "hunter2", "[hidden], because it may quote a secret", false),
    ] {
        let mut bench = bench(PASSWORD);
        bench.context.objects.clear();
        bench.context.withheld = vec![("db".to_owned(), "it is not granted".to_owned())];
        bench.worker.errors.insert("create the connector", refused(code, message));
        let status = bench.pass().status.to_string();
        assert_has(&status, expected);
        assert!(!status.contains("hunter2"), "{status}");
        assert_eq!(status.contains("The next attempt is at"), is_deferred, "{status}");
    }
}
