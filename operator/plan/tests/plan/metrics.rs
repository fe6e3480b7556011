//! `spec.kafka.metricsConfig`.

use ottla_model::{Object, ObjectKind};
use ottla_plan::rules::metrics::{RULES_FILE, expiries};
use ottla_plan::{Action, Plan};
use serde_json::{Value, json};

use crate::support::{Namespace, built, messages, smallest, state, with};

/// A specific rule, a rule for one topic, and a general rule for beans that nodes lack.
const RULES: &str = "rules:\n\
    - {pattern: 'kafka.server<type=ReplicaManager, name=(.+)><>Value', name: replicas_$1}\n\
    - {pattern: 'kafka.log<type=Log, name=Size, topic=(orders-[0-9]+), partition=(.+)><>Value', name: orders}\n\
    - {pattern: 'kafka.server<type=(.+), cipher=(.+)><>connections', name: ciphers}\n";

/// Returns the settings about metrics in the first node's configuration, and the rules beside it.
fn settings(plan: &Plan) -> (String, Option<&str>) {
    let data = plan.objects.iter().filter_map(|object| object.body["data"].as_object());
    let mut files = data.clone().flat_map(|data| data.values()).filter_map(Value::as_str);
    let file = files.find(|text| text.contains("node.id=")).unwrap();
    let rules = data.filter_map(|data| data.get(RULES_FILE)?.as_str()).next_back();
    (file.lines().filter(|line| line.starts_with("ottla.metrics.")).collect(), rules)
}

fn exporter() -> Value {
    json!({"type": "jmxPrometheusExporter", "valueFrom": {"configMapKeyRef": {"name": "mine", "key": "rules"}}})
}

fn store(namespace: &mut Namespace, rules: &str) {
    let body = json!({"metadata": {"name": "mine"}, "data": {"rules": rules}});
    namespace.world.insert(Object { key: ObjectKind::ConfigMap.named("mine"), body });
}

#[test]
fn rules_reach_the_nodes_without_a_restart_and_outlast_a_mistake() {
    let (mut namespace, plain) = built(&smallest());
    let mut kafka = with(&plain, "/kafka/metricsConfig", exporter());
    let plan = namespace.converge(&mut kafka, &mut []).pop().unwrap();
    assert_eq!((settings(&plan), state(&plan.status).as_str()), ((String::new(), None), "Ready"));
    assert!(messages(&plan.status).join("; ").contains("configMapKeyRef: ConfigMap mine does not exist; create it"));

    store(&mut namespace, RULES);
    let plans = namespace.converge(&mut kafka, &mut []);
    let expected = (format!("ottla.metrics.rules.file={RULES_FILE}"), Some(RULES));
    assert_eq!(settings(&plans[0]), expected);
    assert!(!plans.iter().flat_map(|plan| &plan.actions).any(|action| matches!(action, Action::RestartPod { .. })));
    assert_eq!(messages(kafka.status.json()), messages(plain.status.json()));

    store(&mut namespace, "rules: [{pattern: 'a(', name: b}]");
    let plan = namespace.plan(&kafka, &[]);
    assert!(settings(&plan) == expected && plan.is_settled());
    let said = messages(&plan.status).join("; ");
    assert!(said.contains("in ConfigMap mine, rules[0].pattern: must be a regular expression; got \"a(\""), "{said}");

    let plans = namespace
        .converge(&mut with(&kafka, "/kafka/metricsConfig", json!({"type": "strimziMetricsReporter"})), &mut []);
    assert!(settings(&plans[0]).0.starts_with("ottla.metrics.allow.list=kafka_cluster_partition.*,"));
    assert_eq!(settings(&plans[0]).1, None);
}

#[test]
fn rules_that_match_nothing_are_named() {
    let (mut namespace, plain) = built(&smallest());
    let (kafka, jvm) = (with(&plain, "/kafka/metricsConfig", exporter()), "- pattern: java.lang<type=(.+)>\n");
    store(&mut namespace, &format!("{RULES}{jvm}"));
    let said = messages(&namespace.plan(&kafka, &[]).status).join("; ");
    assert!(said.contains("match no metric of the nodes: rules[3] (java.lang<type=(.+)>); remove them"), "{said}");

    store(&mut namespace, &format!("rules:\n{jvm}"));
    let plan = namespace.plan(&kafka, &[]);
    assert_eq!(settings(&plan), (String::new(), None));
    assert!(messages(&plan.status).join("; ").contains("all are served under their default names"));
}

#[test]
fn a_plan_leaves_the_check_of_rules_to_the_shell() {
    let (mut namespace, plain) = built(&smallest());
    store(&mut namespace, RULES);
    let kafka = with(&plain, "/kafka/metricsConfig", exporter());
    let plan = ottla_plan::plan_kafka(&kafka, &[], &namespace.world, &namespace.settings, namespace.now());
    assert!(plan.questions.contains(&ottla_plan::Question::MetricsRules(RULES.to_owned())), "{plan}");
}

#[test]
fn an_invalid_allow_list_leaves_the_previous_one_in_force() {
    let reporter = |entry| json!({"type": "strimziMetricsReporter", "values": {"allowList": ["a.*", entry]}});
    let (namespace, kafka) = built(&with(&smallest(), "/kafka/metricsConfig", reporter("b")));
    for (entry, expected) in [("b[", "must be a regular expression; got \"b[\""), ("b{1,2}", "contain a comma")] {
        let plan = namespace.plan(&with(&kafka, "/kafka/metricsConfig", reporter(entry)), &[]);
        assert_eq!(settings(&plan).0, "ottla.metrics.allow.list=a.*,b");
        assert!(messages(&plan.status).join("; ").contains(expected), "{:?}", messages(&plan.status));
    }
}

/// A later operator knows more metrics, so it expands the same entry to other names.
#[test]
fn other_names_for_an_entry_with_lookaround_restart_no_node() {
    let reporter = |entry| json!({"type": "strimziMetricsReporter", "values": {"allowList": [entry]}});
    let (mut namespace, kafka) =
        built(&with(&smallest(), "/kafka/metricsConfig", reporter("kafka_log_log_(?!size).*")));
    assert!(!settings(&namespace.plan(&kafka, &[])).0.contains("kafka_log_log_size"));
    let mut kafka = with(&kafka, "/kafka/metricsConfig", reporter("kafka_log_log_(?!other).*"));
    let plans = namespace.converge(&mut kafka, &mut []);
    assert!(settings(&plans[0]).0.contains("kafka_log_log_size"));
    assert!(!plans.iter().flat_map(|plan| &plan.actions).any(|action| matches!(action, Action::RestartPod { .. })));
}

#[test]
fn both_authorities_expire_in_a_year() {
    let (namespace, kafka) = built(&smallest());
    let days =
        expiries(kafka.name(), &namespace.world).into_iter().map(|(_, at)| (at.0 - namespace.now().0) / 86_400_000);
    assert_eq!(days.filter(|days| (360..=365).contains(days)).count(), 2);
}
