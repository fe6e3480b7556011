//! Notes for changes that the operator of a local cluster will undo, because a resource defines the topic or the user.
//!
//! The brokers do not know of resources, so there are no notes for clusters that `ottla up` does not run here.

use std::path::Path;

use ottla_client::Admin;
use ottla_crds::Marker;
use ottla_crds::kafka::Entities;
use ottla_crds::raw::{Kafka, RawResource};
use ottla_local::{View, served_namespace};
use ottla_model::{names, tenancy, users};
use ottla_plan::tenancy::Tenants;
use ottla_plan::topics::topic_name;

use crate::clusters::{self, readiness};
use crate::print::{one_line, print_error};

/// Prints a note if a KafkaTopic defines a topic, and returns whether one does. `consequence` says what the operator does.
pub(crate) async fn note_topic(state: &Path, admin: &mut Admin, topic: &str, consequence: &str) -> bool {
    let Some((view, kafka)) = local(state, admin).await else { return false };
    let Some(resource) = topic_owner(&view, &kafka, topic) else { return false };
    note(&format!("the KafkaTopic {resource} defines this topic, and the operator {consequence}"));
    true
}

/// Prints a note if the operator will undo a change to the password, rules or quotas of a principal.
pub(crate) async fn note_user(state: &Path, admin: &mut Admin, principal: &str) {
    if let Some(text) = local(state, admin).await.and_then(|(view, kafka)| user_note(&view, &kafka, principal)) {
        note(&text);
    }
}

fn note(text: &str) {
    print_error(&format!("note: {}", one_line(text)));
}

/// Returns the local cluster to which `admin` is connected, however its address was given.
async fn local(state: &Path, admin: &mut Admin) -> Option<(View, Kafka)> {
    clusters::process(state).ok()??;
    let (view, id) = (clusters::view(state).ok()?, admin.cluster().await.ok()?.id);
    let kafka = view.kafkas.iter().find(|kafka| kafka.status.cluster_id.as_deref() == Some(id.as_str()))?.clone();
    Some((view, kafka))
}

fn belongs_to<K: Marker>(resource: &RawResource<K>, kafka: &Kafka, entities: Entities) -> bool {
    served_namespace(kafka, entities) == Some(tenancy::home_of(resource))
        && resource.label(names::CLUSTER) == Some(kafka.name())
}

fn topic_owner<'v>(view: &'v View, kafka: &Kafka, topic: &str) -> Option<&'v str> {
    let tenants = Tenants::of(kafka).unwrap_or_default();
    let mut owners = view.topics.iter().filter(|one| {
        topic_name(one) == topic
            && belongs_to(one, kafka, Entities::Topics)
            && tenancy::tenant_of(one) == tenants.owner_of(topic)
    });
    let is_left_alone = |annotation: Option<&str>| annotation.is_some_and(|value| value.eq_ignore_ascii_case("false"));
    let owner = owners.find(|one| !is_left_alone(one.annotation(names::MANAGED)) && readiness(*one).0 != "Paused")?;
    Some(owner.name())
}

fn user_note(view: &View, kafka: &Kafka, principal: &str) -> Option<String> {
    let name = users::name_of(principal)?;
    if let Some(user) =
        view.users.iter().find(|user| tenancy::login_of(user) == name && belongs_to(user, kafka, Entities::Users))
    {
        return (readiness(user).0 != "Paused").then(|| {
            format!("the KafkaUser {name} defines this user, so the operator reverts this change; edit the manifests instead")
        });
    }
    let authorization = kafka.spec.cluster().authorization.as_ref();
    let super_users = authorization.and_then(|authorization| authorization.super_users.as_ref());
    let template = kafka.spec.entity_operator.as_ref().and_then(|operators| operators.template.as_ref());
    let variables = template.and_then(|template| template.user_operator_container.as_ref()?.env.as_ref());
    let is_spared = super_users.into_iter().flatten().any(|one| users::name_of(one) == Some(name))
        || name == "ANONYMOUS"
        || variables.into_iter().flatten().any(|one| one.name.as_deref() == Some(users::IGNORED_USERS));
    (served_namespace(kafka, Entities::Users).is_some() && !is_spared).then(|| {
        format!("{name} has no KafkaUser, so the operator removes its password, rules and quotas; define one in the manifests")
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    #[test]
    fn only_what_the_operator_will_undo_gets_a_note() {
        let resource = |kind: &str, name: &str, managed: &str, spec: Value| {
            let metadata = json!({
                "name": name, "namespace": "n", "labels": {names::CLUSTER: "c"}, "annotations": {names::MANAGED: managed},
            });
            json!({"apiVersion": "kafka.strimzi.io/v1", "kind": kind, "metadata": metadata, "spec": spec})
        };
        let topics = [("a", "true", json!({"topicName": "A"})), ("b", "false", json!({}))];
        let view = View {
            topics: topics
                .map(|(name, managed, spec)| from_value(resource("KafkaTopic", name, managed, spec)).unwrap())
                .into(),
            users: vec![from_value(resource("KafkaUser", "ann", "true", json!({}))).unwrap()],
            ..View::default()
        };
        let spec = json!({
            "kafka": {"authorization": {"superUsers": ["CN=root"]}},
            "entityOperator": {"topicOperator": {}, "userOperator": {}},
        });
        let (kafka, bare) = (Kafka::new("n", "c", spec), Kafka::new("n", "c", json!({})));
        assert_eq!(["A", "a", "b"].map(|topic| topic_owner(&view, &kafka, topic)), [Some("a"), None, None]);
        assert!(user_note(&view, &kafka, "User:CN=ann").unwrap().starts_with("the KafkaUser ann"));
        assert!(user_note(&view, &kafka, "User:bob").unwrap().starts_with("bob has no KafkaUser"));
        assert_eq!(["User:CN=root", "User:*"].map(|principal| user_note(&view, &kafka, principal)), [None, None]);
        assert_eq!((topic_owner(&view, &bare, "A"), user_note(&view, &bare, "User:ann")), (None, None));
    }

    #[test]
    fn a_topic_is_owned_in_the_namespace_of_its_cluster_with_either_layout() {
        let topic = |namespace: &str| {
            let metadata = json!({"name": namespace, "namespace": namespace, "labels": {names::CLUSTER: "c"}});
            from_value(json!({"metadata": metadata, "spec": {"topicName": "t"}})).unwrap()
        };
        let view = View { topics: vec![topic("other"), topic("own")], ..View::default() };
        let section = json!({"topicOperator": {"watchedNamespace": "other"}});
        for spec in [json!({"entityOperator": section}), section] {
            assert_eq!(topic_owner(&view, &Kafka::new("own", "c", spec), "t"), Some("own"));
        }
    }
}
