//! The comparison of wanted and observed objects.

use ottla_model::{Object, ObjectKind};
use ottla_plan::{first_difference, is_up_to_date, with_additions};
use serde_json::{Value, json};

fn contains(present: &Value, wanted: &Value) -> bool {
    is_up_to_date(&Object { key: ObjectKind::Service.named("a"), body: wanted.clone() }, present)
}

#[test]
fn defaults_of_the_server_are_no_difference() {
    let wanted = json!({"spec": {"ports": [{"port": 9092}], "cpu": "1000m", "empty": {}, "none": false}});
    let present = json!({"spec": {"ports": [{"port": 9092, "protocol": "TCP"}], "cpu": "1", "type": "ClusterIP"}});
    assert!(contains(&present, &wanted));
    let owned = |owners: &[&str]| json!({"metadata": {"ownerReferences": owners}});
    assert!(contains(&owned(&["other", "ours"]), &owned(&["ours"])));
    assert!(!contains(&owned(&["other"]), &owned(&["ours"])));
    let env = |names: &[&str]| json!({"env": names.iter().map(|name| json!({"name": name})).collect::<Vec<_>>()});
    assert!(contains(&env(&["INJECTED", "OURS"]), &env(&["OURS"])));
    assert!(!contains(&env(&["INJECTED"]), &env(&["OURS"])));
    for other in [
        json!({"spec": {"ports": [{"port": 9093}]}}),
        json!({"spec": {"ports": []}}),
        json!({"spec": {"cpu": "2"}}),
        json!({"spec": {"new": 1}}),
    ] {
        assert!(!contains(&present, &other), "{other}");
    }
}

#[test]
fn the_first_changed_field_is_named_by_its_path() {
    let wanted = json!({"metadata": {"name": "a"}, "spec": {"ports": [{"port": 1}, {"port": 2}], "cpu": "1000m"}});
    let mut present = wanted.clone();
    present["spec"]["cpu"] = json!("1");
    present["spec"]["more"] = json!(true);
    present["spec"]["ports"][1]["port"] = json!(3);
    assert_eq!(first_difference(&wanted, &present), "spec.ports[1].port");
    present["spec"]["ports"] = json!([{"port": 1}]);
    assert_eq!(first_difference(&wanted, &present), "spec.ports");
    assert_eq!(first_difference(&wanted, &json!({"metadata": {"name": "a"}})), "spec");
    // Next to a container that a webhook has added.
    let wanted = json!({"containers": [{"name": "kafka", "image": "a"}]});
    let present = json!({"containers": [{"name": "sidecar"}, {"name": "kafka", "image": "b"}]});
    assert_eq!(first_difference(&wanted, &present), "containers[0].image");
}

#[test]
fn additions_of_others_survive_when_lists_are_written_whole() {
    let wanted = json!({"containers": [{"name": "kafka", "env": [{"name": "A", "value": "1"}], "args": ["x"]}]});
    let present = json!({"containers": [
        {"name": "sidecar"},
        {"name": "kafka", "env": [{"name": "B"}, {"name": "A", "value": "2"}], "args": ["x", "y"]},
    ]});
    let expected = json!({"containers": [
        {"name": "kafka", "env": [{"name": "A", "value": "1"}, {"name": "B"}], "args": ["x"]},
        {"name": "sidecar"},
    ]});
    assert_eq!(with_additions(&wanted, &present), expected);
    assert_eq!(with_additions(&wanted, &Value::Null), wanted);
}
