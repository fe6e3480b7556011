//! The types hold every valid resource without loss, and as much of an invalid one as is right.

mod schema;

use kube_core::Resource;
use ottla_crds::kafka::{Entities, KafkaSpec};
use ottla_crds::topic::{KafkaTopicSpec, KafkaTopicStatus};
use ottla_crds::{Marker, Part, Schema, Status, raw};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

/// No enumeration has more words.
const CHOICES: usize = 11;

/// Returns a valid value with all fields. `choice` selects among words and forms.
fn complete(schema: &Schema, choice: usize) -> Value {
    match schema {
        Schema::Object(object) => {
            object.fields.iter().map(|field| (&field.name, complete(&field.schema, choice))).collect()
        }
        Schema::List(item) => json!([complete(item, choice)]),
        Schema::Loose(shapes) => complete(&shapes[choice % shapes.len()], choice / shapes.len()),
        Schema::PlainMap => json!({"a": "1", "b": 1, "c": 0.5, "d": true, "e": null}),
        Schema::Free => json!({"a": [{"b": null}, u64::MAX]}),
        leaf => {
            let samples = leaf.leaves().remove(0).samples;
            assert!(samples.len() <= CHOICES);
            samples[choice % samples.len()].clone()
        }
    }
}

/// Replaces all values at a depth.
fn spoiled(value: &Value, depth: usize, odd: &Value) -> Value {
    match value {
        _ if depth == 0 => odd.clone(),
        Value::Object(fields) => fields.iter().map(|(name, field)| (name, spoiled(field, depth - 1, odd))).collect(),
        Value::Array(elements) => elements.iter().map(|element| spoiled(element, depth - 1, odd)).collect(),
        scalar => scalar.clone(),
    }
}

fn check<K: Marker + Resource<DynamicType = ()> + Serialize + DeserializeOwned>() {
    let kind = K::KIND;
    assert_eq!([K::kind(&()), K::plural(&()), K::group(&())], [kind.name(), kind.plural(), kind.group()]);
    assert_eq!([K::version(&()), K::api_version(&())], [kind.stored_version(), kind.api_version()]);
    for (choice, version) in kind.versions().iter().cycle().take(2 * CHOICES).enumerate() {
        let mut document = complete(kind.schema(), choice);
        assert_eq!(kind.schema().check(&document), []);
        document["apiVersion"] = json!(format!("{}/{version}", kind.group()));
        document["kind"] = json!(kind.name());
        document["metadata"] = json!({"name": "a", "labels": {"b": "c"}});
        let resource: K = serde_json::from_value(document.clone()).expect(K::NAME);
        document["apiVersion"] = json!(kind.api_version());
        assert_eq!(json!(resource), document);
        assert_eq!(resource.spec(), &K::Spec::decode(&document["spec"]));
        assert_eq!(K::Status::decode(&document["status"]).encode(), document["status"]);
    }
    // The API server accepts a resource without a spec, which must not break a list.
    assert_eq!(serde_json::from_value::<K>(json!({"metadata": {}})).expect(K::NAME), K::default());

    let odd = [json!(null), json!("odd"), json!(-1.5), json!(u64::MAX), json!(true), json!([null]), json!({"tls": []})];
    for document in [0, 1].map(|choice| complete(kind.schema(), choice)) {
        for (depth, odd) in (1..12).flat_map(|depth| odd.iter().map(move |odd| (depth, odd))) {
            let document = spoiled(&document, depth, odd);
            let resource: raw::RawResource<K> = serde_json::from_value(document.clone()).expect(K::NAME);
            let is_empty = [*resource.spec == K::Spec::default(), *resource.status == K::Status::default()];
            assert!(depth == 2 || is_empty == [depth == 1; 2], "{} with {odd} at depth {depth}", K::NAME);
            assert_eq!(resource.spec.json(), &document["spec"]);
        }
    }
}

#[test]
fn each_type_keeps_all_fields_of_a_valid_resource_and_reads_an_invalid_one() {
    let checks: [fn(); ottla_crds::Kind::ALL.len()] = [
        check::<ottla_crds::Kafka>,
        check::<ottla_crds::KafkaNodePool>,
        check::<ottla_crds::KafkaTopic>,
        check::<ottla_crds::KafkaUser>,
        check::<ottla_crds::KafkaAccess>,
        check::<ottla_crds::KafkaConnect>,
        check::<ottla_crds::KafkaConnector>,
        check::<ottla_crds::KafkaMirrorMaker2>,
        check::<ottla_crds::KafkaMirrorMaker>,
        check::<ottla_crds::KafkaConnectS2I>,
        check::<ottla_crds::KafkaRebalance>,
        check::<ottla_crds::KafkaBridge>,
        check::<ottla_crds::SchemaRegistry>,
        check::<ottla_crds::SchemaResource>,
    ];
    checks.iter().for_each(|check| check());
}

#[test]
fn a_faulty_field_hides_no_other_and_is_written_back() {
    let spec = json!({"partitions": "three", "replicas": 3, "new": [1]});
    let mut topic = raw::KafkaTopic::new("a", "b", spec.clone());
    assert_eq!(*topic.spec, KafkaTopicSpec { replicas: Some(3), ..KafkaTopicSpec::default() });
    assert_eq!(json!(topic)["spec"], spec);
    topic.spec.json_mut()["partitions"] = json!(3);
    assert_eq!(topic.spec.partitions, Some(3));
}

#[test]
fn an_edited_status_keeps_the_fields_of_a_later_release() {
    let mut status = json!({"topicName": "a", "topicId": "b", "later": 1});
    KafkaTopicStatus::edit(&mut status, |status| status.topic_id = None);
    assert_eq!(status, json!({"topicName": "a", "later": 1}));
}

#[test]
fn the_entity_operator_takes_precedence_over_the_oldest_layout() {
    let other = json!({"watchedNamespace": "other"});
    for (spec, expected) in [
        (json!({"entityOperator": {}}), [None, None]),
        (json!({"topicOperator": {}, "userOperator": {}}), [Some("own"), None]),
        (json!({"topicOperator": other, "entityOperator": {"userOperator": {}}}), [Some("other"), Some("own")]),
        (
            json!({"topicOperator": other, "entityOperator": {"topicOperator": {}, "userOperator": other}}),
            [Some("own"), Some("other")],
        ),
    ] {
        let decoded = KafkaSpec::decode(&spec);
        assert_eq!(
            [Entities::Topics, Entities::Users].map(|entities| decoded.watched_namespace(entities, "own")),
            expected,
            "{spec}"
        );
    }
}
