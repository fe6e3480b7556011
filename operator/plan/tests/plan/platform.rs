//! Differences between platforms.

use ottla_crds::raw::Kafka;
use ottla_model::ObjectKind;
use ottla_plan::{Settings, World, plan_kafka};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

use crate::support::{Namespace, messages, smallest, with};

fn pod_security(settings: &Settings) -> Value {
    let listener = json!({"name": "plain", "port": 9092, "type": "internal", "tls": false});
    let kafka = json!({"replicas": 1, "listeners": [listener], "storage": {"type": "ephemeral"}});
    let mut kafka = Kafka::new("streams", "my-cluster", json!({ "kafka": kafka }));
    kafka.metadata.uid = Some("6f1c2c1e-7c55-4c0e-9d0f-2f6f0a3c9b11".to_owned());
    let plan = plan_kafka(&kafka, &[], &World::default(), settings, Timestamp(0));
    let set = plan.objects.iter().find(|object| object.key.kind == ObjectKind::StatefulSet).expect("it is planned");
    set.body["spec"]["template"]["spec"]["securityContext"].clone()
}

#[test]
fn users_and_groups_are_left_to_a_platform_that_assigns_them() {
    let usual = pod_security(&Settings::default());
    assert_eq!((&usual["runAsUser"], &usual["fsGroup"]), (&json!(1001), &json!(1001)));
    let assigned = pod_security(&Settings { assigned_users: true, ..Settings::default() });
    for field in ["runAsUser", "runAsGroup", "fsGroup"] {
        assert_eq!(assigned[field], Value::Null, "{field}");
    }
    assert_eq!(assigned["runAsNonRoot"], true);
}

#[test]
fn peers_get_a_warning_if_the_operator_creates_no_network_policies() {
    let peers = json!([{"podSelector": {"matchLabels": {"app": "orders"}}}]);
    let kafka = with(&smallest(), "/kafka/listeners/0/networkPolicyPeers", peers);
    for has_policies in [true, false] {
        let mut namespace = Namespace::default();
        namespace.settings.network_policies = has_policies;
        let said = messages(&namespace.plan(&kafka, &[]).status);
        let is_warned =
            said.iter().any(|one| one.starts_with("spec.kafka.listeners[0].networkPolicyPeers has no effect"));
        assert_eq!(is_warned, !has_policies, "{said:?}");
    }
}
