//! The `logging` sections of a Kafka.

use ottla_config::log_levels::Level;
use ottla_model::{Object, ObjectKind};
use ottla_plan::{Action, Plan};
use serde_json::{Value, json};

use crate::support::{built, messages, smallest, with};

/// Returns the settings about the log in the first node's configuration.
fn settings(plan: &Plan) -> Vec<&str> {
    let files = plan.objects.iter().filter_map(|object| object.body["data"].as_object()).flat_map(|data| data.values());
    let file = files.filter_map(Value::as_str).find(|text| text.contains("node.id=")).unwrap();
    file.lines().filter(|line| line.starts_with("ottla.log.")).collect()
}

fn inline(loggers: &Value) -> Value {
    json!({"type": "inline", "loggers": loggers})
}

#[test]
fn levels_reach_the_nodes_without_a_restart() {
    let (mut namespace, plain) = built(&smallest());
    let loggers = json!({"rootLogger.level": "WARN", "logger.controller.level": "DEBUG"});
    let mut kafka = with(&plain, "/kafka/logging", inline(&loggers));
    let plans = namespace.converge(&mut kafka, &mut []);
    assert_eq!(settings(&plans[0]), ["ottla.log.levels=warn,kafka.authorizer.logger=info,ottla_controller=debug"]);
    assert!(!plans.iter().flat_map(|plan| &plan.actions).any(|action| matches!(action, Action::RestartPod { .. })));
    assert_eq!(messages(kafka.status.json()), messages(plain.status.json()));
}

#[test]
fn an_external_file_is_followed_and_a_missing_one_only_warns() {
    let (mut namespace, plain) = built(&smallest());
    let reference = json!({"type": "external", "valueFrom": {"configMapKeyRef": {"name": "mine", "key": "log4j"}}});
    let mut kafka = with(&plain, "/kafka/logging", reference);
    let plan = namespace.converge(&mut kafka, &mut []).pop().unwrap();
    assert!(settings(&plan).is_empty() && plan.is_settled());
    assert!(messages(&plan.status).join("; ").contains("spec.kafka.logging: ConfigMap mine does not exist; create it"));

    let file = "log4j.rootLogger=DEBUG, C\nlog4j.appender.C.layout=net.logstash.log4j.JSONEventLayoutV1";
    let body = json!({"metadata": {"name": "mine"}, "data": {"log4j": file}});
    namespace.world.insert(Object { key: ObjectKind::ConfigMap.named("mine"), body });
    assert_eq!(settings(&namespace.plan(&kafka, &[])), ["ottla.log.format=json", "ottla.log.levels=debug"]);

    let marked = format!("\u{feff}{file}");
    let utf16 = k8s_openapi::ByteString(marked.encode_utf16().flat_map(u16::to_le_bytes).collect());
    let latin1 = k8s_openapi::ByteString([b"# caf\xe9\n", file.as_bytes()].concat());
    for (part, content) in [("data", json!(marked)), ("binaryData", json!(utf16)), ("binaryData", json!(latin1))] {
        let body = json!({"metadata": {"name": "mine"}, part: {"log4j": content}});
        namespace.world.insert(Object { key: ObjectKind::ConfigMap.named("mine"), body });
        assert_eq!(settings(&namespace.plan(&kafka, &[])), ["ottla.log.format=json", "ottla.log.levels=debug"]);
    }
}

#[test]
fn what_cannot_be_followed_is_named_and_the_rest_applies() {
    let (namespace, plain) = built(&smallest());
    let loggers = json!({
        "rootLogger.level": "LOUD", "log4j.logger.kafka.log": "TRACE",
        "log4j.logger.org.apache.zookeeper": "DEBUG", "log4j.logger.io.netty": "WARN",
    });
    let plan = namespace.plan(&with(&plain, "/kafka/logging", inline(&loggers)), &[]);
    assert_eq!(settings(&plan), ["ottla.log.levels=kafka.authorizer.logger=info,ottla_replicas=trace"]);
    let said = messages(&plan.status).concat();
    assert!(said.contains("spec.kafka.logging: rootLogger.level must be OFF, "), "{said}");
    assert!(said.contains("the logger org.apache.zookeeper has no counterpart") && !said.contains("netty"), "{said}");
}

#[test]
fn each_part_of_the_operator_gets_its_own_level() {
    let (namespace, plain) = built(&smallest());
    let of_topics = json!({"rootLogger.level": "WARN", "logger.top.name": "io.strimzi.operator.topic", "logger.top.level": "DEBUG"});
    let operators = json!({
        "topicOperator": {"logging": inline(&of_topics)},
        "userOperator": {"logging": inline(&json!({"rootLogger.level": "ERROR"}))},
    });
    let levels = namespace.plan(&with(&plain, "/entityOperator", operators), &[]).log_levels;
    assert_eq!((levels.topics, levels.users, levels.balancing), (Some(Level::Debug), Some(Level::Error), None));
}
