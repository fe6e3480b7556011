//! The second ring: promtool checks the alerts, and runs them on the series of `alert-cases.yaml`.

use ottla_test_kubernetes::{checkout, documents};
use serde_json::{Value, json};

use crate::chart::{self, text};
use crate::prometheus::promtool;

/// What `@` stands for in a case.
const CLUSTER: &str = r#"namespace="n",strimzi_io_cluster="c""#;

#[test]
fn the_rules_are_valid_and_the_chart_ships_them_unchanged() {
    promtool(&["check", "rules", "--lint=all", "--lint-fatal"], &chart::rules_file());
    assert_eq!(chart::rendered("monitoring.yaml", "PrometheusRule")[0]["spec"], documents(&chart::rules_file())[0]);
}

#[test]
fn each_alert_has_a_runbook_with_commands_and_is_listed() {
    let mut runbooks = chart::runbooks();
    runbooks.retain(|(_, scripts)| !scripts.is_empty());
    runbooks.sort();
    assert_eq!(runbooks.into_iter().map(|(name, _)| name).collect::<Vec<_>>(), chart::alert_names());
    let page = std::fs::read_to_string(checkout().join("docs/observe/monitoring.md")).unwrap();
    for alert in chart::alerts() {
        let (name, start) = (text(&alert["alert"]), format!("| `{}` |", text(&alert["labels"]["severity"])));
        let is_listed = |line: &str| line.starts_with(&start) && line.contains(name.trim_start_matches("Ottla"));
        assert!(page.lines().any(is_listed), "docs/observe/monitoring.md lacks {name} in the row {start}");
    }
}

#[test]
fn each_alert_fires_in_some_cases_and_is_quiet_in_others() {
    let all = documents(&checkout().join("tests/monitoring/alert-cases.yaml")).remove(0);
    let folder = tempfile::tempdir().unwrap();
    assert_eq!(all.as_object().unwrap().len(), chart::alerts().len());
    for alert in chart::alerts() {
        let name = text(&alert["alert"]);
        let cases = all[name].as_object().unwrap_or_else(|| panic!("{name} has no cases"));
        let firing = cases.values().filter(|case| case["fires"].is_string()).count();
        assert!(0 < firing && firing < cases.len(), "{name} needs a case that fires and one that does not");
        // Each alert has its own files, so that its cases do not evaluate all the others.
        let (rules, file) =
            (folder.path().join(format!("{name}-rule.json")), folder.path().join(format!("{name}.json")));
        std::fs::write(&rules, json!({"groups": [{"name": name, "rules": [alert]}]}).to_string()).unwrap();
        let tests: Vec<Value> = cases.iter().map(|(title, case)| render_case(title, case)).collect();
        std::fs::write(&file, json!({"rule_files": [rules], "tests": tests}).to_string()).unwrap();
        promtool(&["test", "rules"], &file);
    }
}

fn render_case(title: &str, case: &Value) -> Value {
    let series = case["series"].as_object().unwrap().iter();
    assert!(series.clone().all(|(_, values)| values.is_string()), "{title}: quote 0x90, or YAML reads a number");
    let series: Vec<Value> =
        series.map(|(name, values)| json!({"series": name.replace('@', CLUSTER), "values": values})).collect();
    let labels = text(&case["fires"]).replace('@', CLUSTER);
    let expected = if labels.is_empty() { json!([]) } else { json!([{"labels": "{}", "value": 1}]) };
    let query = format!(r#"count(last_over_time(ALERTS{{alertstate="firing",{labels}}}[90m])) # {title}"#);
    let check = json!({"expr": query, "eval_time": "89m", "exp_samples": expected});
    json!({"interval": "1m", "input_series": series, "promql_expr_test": [check]})
}
