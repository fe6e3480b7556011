//! Tests of the facts and the changes. `tests/kubernetes` has those against a real API server.

use serde_json::{Value, json};

use super::*;

fn topic(namespace: &str, name: &str, metadata: &Value, spec: &Value) -> Value {
    let mut metadata = metadata.clone();
    (metadata["namespace"], metadata["name"]) = (json!(namespace), json!(name));
    metadata["labels"]["strimzi.io/cluster"] = json!("shop");
    json!({"kind": "KafkaTopic", "metadata": metadata, "spec": spec})
}

fn gather(documents: &[Value]) -> Facts {
    let (namespace, name) = ("a".to_owned(), "shop".to_owned());
    let scope = Scope {
        topics_namespace: Some(namespace.clone()),
        namespace,
        name,
        is_on_kubernetes: true,
        tenants: [("team".to_owned(), "team.".to_owned())].into(),
        ..Scope::default()
    };
    Facts::gather(scope, documents.iter().filter_map(Item::read).collect::<Vec<_>>().iter())
}

#[test]
fn the_owner_is_the_tool_that_would_revert_a_change() {
    let written = |manager: &str, part: &str| json!([{"manager": manager, "fieldsV1": {part: {}}}]);
    let instance = json!({"app.kubernetes.io/instance": "shop"});
    for (metadata, expected) in [
        (json!({"labels": instance, "managedFields": written("kubectl-edit", "f:spec")}), None),
        (json!({"managedFields": written("argocd-controller", "f:metadata")}), None),
        (json!({"labels": instance, "managedFields": written("argocd-controller", "f:spec")}), Some("Argo CD (shop)")),
        (json!({"annotations": {"argocd.argoproj.io/tracking-id": "app:g/KafkaTopic:a/t"}}), Some("Argo CD (app)")),
        (json!({"labels": {"kustomize.toolkit.fluxcd.io/name": "apps"}}), Some("Flux (apps)")),
        (json!({"managedFields": written("helm-controller", "f:spec")}), Some("Flux")),
        (json!({"annotations": {"meta.helm.sh/release-name": "topics"}}), Some("Helm (topics)")),
        (json!({"managedFields": written("Terraform", "f:spec")}), Some("Terraform")),
        (json!({"ownerReferences": [{"kind": "SchemaRegistry", "name": "r"}]}), Some("the SchemaRegistry r")),
    ] {
        let owner = Resource::read(&topic("a", "t", &metadata, &json!({}))).unwrap().owner;
        assert_eq!(owner.map(|owner| owner.to_string()).as_deref(), expected, "{metadata}");
    }
}

#[test]
fn a_topic_belongs_to_the_resource_that_the_operator_obeys() {
    let created = |year: &str| json!({"creationTimestamp": format!("{year}-01-01T00:00:00Z")});
    let facts = gather(&[
        topic("a", "newer", &created("2026"), &json!({"topicName": "Orders"})),
        topic("a", "older", &created("2025"), &json!({"topicName": "Orders"})),
        topic("a", "unmanaged", &json!({"annotations": {"strimzi.io/managed": "false"}}), &json!({})),
        topic("b", "foreign", &json!({}), &json!({})),
    ]);
    let found: Vec<_> = facts.topics.iter().map(|(topic, resource)| (&**topic, &*resource.name)).collect();
    assert_eq!(found, [("Orders", "older")]);
}

#[test]
fn a_resource_that_the_operator_refuses_does_not_stand_for_a_topic() {
    let paused = json!({"annotations": {"strimzi.io/pause-reconciliation": "true"}});
    let mut renamed = topic("a", "c-renamed", &json!({}), &json!({"topicName": "orders"}));
    renamed["status"] = json!({"topicName": "salaries"});
    let facts = gather(&[
        topic("a", "a-paused", &paused, &json!({"topicName": "bills"})),
        topic("a", "bills", &json!({}), &json!({})),
        renamed,
        topic("a", "orders", &json!({}), &json!({})),
        topic("a", "single", &json!({}), &json!({})),
    ]);
    assert_eq!(Vec::from_iter(facts.topics.values().map(|resource| &resource.name)), ["orders", "single"]);
    assert_eq!(Vec::from_iter(facts.shared_topics), ["bills", "orders"]);
}

#[test]
fn a_change_is_shown_in_the_version_of_its_author_and_as_a_command() {
    let managers =
        json!([{"manager": "kubectl", "apiVersion": "kafka.strimzi.io/v1beta2", "fieldsV1": {"f:spec": {}}}]);
    let spec = json!({"partitions": 3, "config": {"retention.ms": 1, "segment.ms": 2}});
    let resource = Resource::read(&topic("a", "t", &json!({"managedFields": managers}), &spec)).unwrap();
    let change = resource.change_spec(json!({"config": {"retention.ms": null, "x": "it's"}}));
    let expected = "apiVersion: kafka.strimzi.io/v1beta2\nkind: KafkaTopic\nmetadata:\n  labels:\n    strimzi.io/cluster: shop\n  \
                    name: t\n  namespace: a\nspec:\n  config:\n    segment.ms: 2\n    x: it's\n  partitions: 3\n";
    assert_eq!(change.yaml(), expected);
    let patch = r#"'{"spec":{"config":{"retention.ms":null,"x":"it'\''s"}}}'"#;
    assert_eq!(change.command(), format!("kubectl patch kafkatopic t --namespace a --type merge --patch {patch}"));
}

#[test]
fn a_topic_whose_name_kubernetes_refuses_gets_a_resource_of_another_name() {
    let create = |name| gather(&[]).create_topic(name, json!({})).unwrap();
    assert_eq!((&*create("a.b-c").name, &create("a.b-c").manifest["spec"]), ("a.b-c", &json!({})));
    for name in ["My_Orders", "a.-b", "__"] {
        let change = create(name);
        assert!(ottla_model::names::is_valid(&change.name) && change.name != name, "{}", change.name);
        assert_eq!(change.manifest["spec"]["topicName"], name);
    }
    assert_ne!(create("My_Orders").name, create("my_orders").name);
}

#[test]
fn a_pod_says_why_it_is_down_and_which_workload_it_belongs_to() {
    let waiting = json!({"waiting": {"reason": "CrashLoopBackOff", "message": "back-off 40s"}});
    let exit = json!({"terminated": {"reason": "OOMKilled", "finishedAt": "1970-01-01T00:00:01Z"}});
    let owners = json!([{"kind": "ReplicaSet", "name": "billing-7d4b9", "controller": true}]);
    let pod = Pod::read(&json!({
        "metadata": {"labels": {"pod-template-hash": "7d4b9"}, "ownerReferences": owners},
        "status": {"containerStatuses": [{"restartCount": 4, "state": waiting, "lastState": exit}]},
    }));
    assert_eq!((pod.workload.as_deref(), pod.restarts), (Some("deployment/billing"), 4));
    assert_eq!(pod.trouble.as_deref(), Some("CrashLoopBackOff: back-off 40s"));
    assert_eq!(pod.last_exit, Some(("OOMKilled".to_owned(), ottla_vocabulary::Timestamp(1000))));
    assert_eq!(address_of_host("/0:0:0:0:0:ffff:a00:7"), Some([10, 0, 0, 7].into()));
}

#[test]
fn a_topic_has_only_the_resource_of_the_namespace_that_owns_it() {
    let resources = [
        ("team", "team.own", "a"),
        ("team", "stolen", "a"),
        ("team", "team.elsewhere", "b"),
        ("other", "team.ungranted", "a"),
        ("a", "team.given", "a"),
        ("a", "elsewhere", "b"),
    ];
    let facts = gather(&resources.map(|(namespace, name, home)| {
        topic(namespace, name, &json!({"labels": {"strimzi.io/cluster-namespace": home}}), &json!({}))
    }));
    assert_eq!(Vec::from_iter(facts.topics.keys()), ["team.own"]);
    let created = [facts.create_topic("team.new", json!({})), facts.create_user("team/app", &json!({}))];
    for change in created.map(Option::unwrap).into_iter().chain([facts.topics["team.own"].delete()]) {
        assert!(change.namespace == "team" && change.yaml().contains("cluster-namespace: a\n"), "{change:?}");
    }
}
