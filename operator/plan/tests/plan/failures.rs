//! Failures: a rejected write delays only what depends on it, and additions by other controllers are not a difference.

use ottla_model::ObjectKind;
use ottla_model::view::Claim;
use ottla_plan::Action;
use serde_json::{Value, json};

use crate::support::{Namespace, built, messages, smallest, state, with, write};

fn conditions<'a>(status: &'a Value, reason: &str) -> Vec<&'a str> {
    let conditions = status["conditions"].as_array().into_iter().flatten();
    conditions.filter(|each| each["reason"] == reason).filter_map(|each| each["message"].as_str()).collect()
}

#[test]
fn a_claim_that_cannot_grow_delays_nothing_else() {
    let (mut namespace, mut kafka) = built(&smallest());
    let claim = ObjectKind::PersistentVolumeClaim.named("data-my-cluster-kafka-0");
    namespace.refused.insert(claim.clone(), "the storage class does not support resize".to_owned());
    let larger = with(&smallest(), "/kafka/storage", json!({"type": "persistent-claim", "size": "20Gi"}));
    write(&mut kafka, &with(&larger, "/kafka/template", json!({"pod": {"priorityClassName": "high"}})));
    let before = namespace.world.named(ObjectKind::Pod, "my-cluster-kafka-0").unwrap()["metadata"]["uid"].clone();
    for _ in 0..9 {
        namespace.reconcile(&mut kafka, &mut []);
    }
    let pod = namespace.world.named(ObjectKind::Pod, "my-cluster-kafka-0").unwrap();
    assert_ne!(pod["metadata"]["uid"], before, "the pod is restarted all the same");
    assert_eq!(pod["spec"]["priorityClassName"], "high");
    assert_eq!(state(kafka.status.json()), "Ready");
    assert_eq!(kafka.status.json()["observedGeneration"], json!(kafka.metadata.generation));
    let expected = format!("{claim}: the storage class does not support resize");
    assert_eq!(conditions(kafka.status.json(), "PvcResizingWarning"), [expected]);

    let told = kafka.status.clone();
    namespace.reconcile(&mut kafka, &mut []);
    assert_eq!(kafka.status, told, "an unchanged failure is told once");
    namespace.refused.clear();
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(conditions(kafka.status.json(), "PvcResizingWarning"), [""; 0]);
}

#[test]
fn an_expansion_that_failed_can_be_reverted() {
    let (mut namespace, kafka) = built(&smallest());
    let claim = ObjectKind::PersistentVolumeClaim.named("data-my-cluster-kafka-0");
    namespace.refused.insert(claim.clone(), "the storage class does not support resize".to_owned());
    let mut kafka = with(&kafka, "/kafka/storage/size", json!("20Gi"));
    for _ in 0..4 {
        namespace.reconcile(&mut kafka, &mut []);
    }
    assert_eq!(conditions(kafka.status.json(), "PvcResizingWarning").len(), 1);

    let mut kafka = with(&kafka, "/kafka/storage/size", json!("10Gi"));
    // Any further attempt to expand the claim would now succeed.
    namespace.refused.clear();
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(Claim::of(namespace.world.get(&claim).unwrap()).request(), Some("10Gi"));
    assert_eq!(messages(kafka.status.json()), [""; 0]);
}

#[test]
fn what_depends_on_a_refused_object_waits_and_is_named_with_it() {
    let (mut namespace, mut kafka) = (Namespace::default(), smallest());
    let policy = ObjectKind::NetworkPolicy.named("my-cluster-network-policy-kafka");
    namespace.refused.insert(policy, "denied by a policy".to_owned());
    namespace.reconcile(&mut kafka, &mut []);
    assert!(namespace.world.named(ObjectKind::PodDisruptionBudget, "my-cluster-kafka").is_some(), "others go on");
    assert!(namespace.world.of_kind(ObjectKind::StatefulSet).next().is_none(), "nobody could keep clients out");
    assert_eq!(state(kafka.status.json()), "NotReady KubernetesClientException");
    let expected =
        "NetworkPolicy my-cluster-network-policy-kafka: denied by a policy; this delays StatefulSet my-cluster-kafka";
    // As `NotReady`, as `Stalled` and as `Ready`.
    assert_eq!(conditions(kafka.status.json(), "KubernetesClientException"), [expected; 3]);
    namespace.refused.clear();
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(state(kafka.status.json()), "Ready");
}

/// Policies and webhooks add to all objects. Reverting their changes would restart the brokers forever.
#[test]
fn additions_of_others_are_no_difference() {
    let (mut namespace, kafka) = built(&smallest());
    let key = ObjectKind::StatefulSet.named("my-cluster-kafka");
    let mut set = namespace.world.get(&key).unwrap().clone();
    set["metadata"]["labels"]["team"] = json!("platform");
    let template = &mut set["spec"]["template"];
    template["metadata"]["annotations"]["sidecar.istio.io/inject"] = json!("true");
    let spec = &mut template["spec"];
    let add = |list: &mut Value, element: Value| list.as_array_mut().unwrap().insert(0, element);
    add(&mut spec["containers"][0]["env"], json!({"name": "HTTP_PROXY", "value": "proxy:3128"}));
    add(&mut spec["containers"][0]["volumeMounts"], json!({"name": "ca", "mountPath": "/etc/ssl"}));
    add(&mut spec["volumes"], json!({"name": "ca", "configMap": {"name": "ca"}}));
    add(&mut spec["containers"], json!({"name": "agent", "image": "agent"}));
    spec["tolerations"] = json!([{"key": "spot", "operator": "Exists"}]);
    namespace.world.insert(ottla_model::Object { key, body: set });
    let plan = namespace.plan(&kafka, &[]);
    assert!(plan.is_settled(), "{plan}");

    // An added port is a difference, because it grants access.
    let key = ObjectKind::Service.named("my-cluster-kafka-bootstrap");
    let mut service = namespace.world.get(&key).unwrap().clone();
    service["spec"]["ports"].as_array_mut().unwrap().push(json!({"name": "more", "port": 8}));
    namespace.world.insert(ottla_model::Object { key, body: service });
    assert!(matches!(namespace.plan(&kafka, &[]).actions.as_slice(), [Action::Apply(_)]));
    assert!(messages(kafka.status.json()).is_empty(), "{:#}", kafka.status.json());
}
