//! `spec.kafkaExporter` becomes settings of the brokers.

use ottla_plan::Action;
use serde_json::json;

use crate::support::{built, messages, smallest, state};

#[test]
fn the_section_reaches_the_configuration_without_a_restart_or_a_warning() {
    let (mut namespace, mut kafka) = built(&smallest());
    kafka.spec.json_mut()["kafkaExporter"] = json!({
        "topicRegex": "^a", "topicExcludeRegex": "b", "groupRegex": "c", "groupExcludeRegex": "d", "showAllOffsets": false,
        "logging": "debug", "resources": {"limits": {"cpu": 1}}, "template": {"pod": {"priorityClassName": "low"}},
    });
    let plans = namespace.converge(&mut kafka, &mut []);
    assert!(!plans.iter().flat_map(|plan| &plan.actions).any(|action| matches!(action, Action::RestartPod { .. })));
    assert_eq!(messages(kafka.status.json()), [""; 0]);
    let configuration = namespace.world.of_kind(ottla_model::ObjectKind::ConfigMap).map(|(_, map)| map.to_string());
    let configuration: String = configuration.collect();
    for line in [
        "enable=true",
        "topic.regex=^a",
        "topic.exclude.regex=b",
        "group.regex=c",
        "group.exclude.regex=d",
        "show.all.offsets=false",
    ] {
        assert!(configuration.contains(&format!("ottla.lag.{line}")), "{line}: {configuration}");
    }

    kafka.spec.json_mut()["kafka"]["config"] = json!({"ottla.lag.group.regex": "x", "ottla.lag.interval.ms": 5000});
    namespace.converge(&mut kafka, &mut []);
    let expected = "spec.kafka.config[\"ottla.lag.group.regex\"] has no effect: spec.kafkaExporter.groupRegex sets it";
    assert_eq!(messages(kafka.status.json()), [expected]);
}

#[test]
fn an_invalid_expression_gets_a_warning_and_changes_nothing() {
    let (mut namespace, mut kafka) = built(&smallest());
    for (regex, is_on) in [("*", false), ("^a", true), ("*", true)] {
        kafka.spec.json_mut()["kafkaExporter"] = json!({"groupRegex": regex});
        namespace.converge(&mut kafka, &mut []);
        let maps = namespace.world.of_kind(ottla_model::ObjectKind::ConfigMap);
        let configuration: String = maps.map(|(_, map)| map["data"].to_string()).collect();
        let has = ["enable=true", "group.regex=^a"].map(|line| configuration.contains(&format!("ottla.lag.{line}")));
        assert_eq!(has, [is_on; 2], "{regex}");
        assert_eq!(state(kafka.status.json()), "Ready");
    }
    let said = messages(kafka.status.json()).join("\n");
    assert!(said.contains("spec.kafkaExporter.groupRegex must be a regular expression, and is \"*\" ("), "{said}");
}
