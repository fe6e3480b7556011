//! The calls for one Schema, and its status.

use ottla_connect_plan::connector::RestError;
use ottla_crds::raw::SchemaResource;
use ottla_http_plan::schema::{Call, Pass};
use ottla_model::ObjectKind;
use serde_json::{Value, json};

use crate::support::{NOW, Namespace, assert_state};

fn schema(fields: &Value) -> SchemaResource {
    let mut schema = SchemaResource::new("streams", "orders-value", json!({"registry": "r", "schema": "\"long\""}));
    schema.metadata.generation = Some(1);
    let spec = schema.spec.json_mut().as_object_mut().unwrap();
    spec.extend(fields.as_object().unwrap().clone());
    spec.retain(|_, value| !value.is_null());
    schema
}

/// Runs a pass that must make exactly these calls. Each gets a body, or else the status code of an error.
#[track_caller]
fn run(schema: &mut SchemaResource, calls: &[(Call, Value)]) {
    let (mut pass, mut status) = (Pass::start(schema, &[], &Namespace::new().world, NOW).unwrap(), None);
    for (call, reply) in calls {
        assert_eq!((&pass.call, status), (call, None));
        let refused = |code: u64| {
            Err(RestError::Refused {
                status: code.try_into().unwrap(),
                message: "its words".to_owned(),
                is_native: false,
            })
        };
        status = pass.on_reply(reply.as_u64().map_or(Ok(reply.clone()), refused), NOW);
    }
    schema.status = status.unwrap().into();
}

fn found() -> (Call, Value) {
    (Call::LookUp, json!({"id": 7, "version": 2}))
}

#[test]
fn a_schema_is_registered_only_if_it_is_missing_and_keeps_its_id_after_a_refusal() {
    let mut schema = schema(&json!({}));
    run(&mut schema, &[(Call::LookUp, json!(404)), (Call::Register, json!({"id": 7})), found()]);
    assert_state(schema.status.json(), "Ready", "");
    run(&mut schema, &[found()]);
    run(&mut schema, &[(Call::LookUp, json!(404)), (Call::Register, json!(409))]);
    assert_state(schema.status.json(), "NotReady IncompatibleSchema", "orders-value: its words");
    assert_eq!(
        ["subject", "id", "version"].map(|field| schema.status.json()[field].clone()),
        [json!("orders-value"), json!(7), json!(2)]
    );
}

#[test]
fn an_outage_shows_only_on_a_schema_that_is_not_registered_yet() {
    let mut schema = schema(&json!({}));
    run(&mut schema, &[found()]);
    run(&mut schema, &[(Call::LookUp, json!(500))]);
    assert_state(schema.status.json(), "Ready", "");
    schema.metadata.generation = Some(2);
    run(&mut schema, &[(Call::LookUp, json!(404)), (Call::Register, json!({"id": 8})), (Call::LookUp, json!(404))]);
    assert_state(schema.status.json(), "NotReady RegistryNotReady", "its words");
}

#[test]
fn a_level_is_set_before_the_schema_and_removed_only_by_the_resource_that_set_it() {
    let mut schema = schema(&json!({"compatibility": "NONE"}));
    run(
        &mut schema,
        &[(Call::ReadLevel, json!(404)), (Call::SetLevel("NONE".to_owned()), json!({})), (Call::LookUp, json!(422))],
    );
    assert_state(schema.status.json(), "NotReady SchemaRefused", "its words");
    run(&mut schema, &[(Call::ReadLevel, json!({"compatibilityLevel": "NONE"})), found()]);
    schema.spec.json_mut().as_object_mut().unwrap().remove("compatibility");
    run(&mut schema, &[(Call::RemoveLevel, json!({})), found()]);
    run(&mut schema, &[found()]);
}

#[test]
fn the_text_comes_from_one_place_and_a_subject_has_one_level() {
    let mut namespace = Namespace::new();
    namespace.put(ObjectKind::ConfigMap.named("texts"), json!({"data": {"a.proto": "message A {}"}}));
    let from = |key: &str| json!({"schema": null, "type": "protobuf", "valueFrom": {"configMapKeyRef": {"name": "texts", "key": key}}});
    let older = schema(&json!({"compatibility": "FULL"}));
    let start = |fields: Value| Pass::start(&schema(&fields), &[&older], &namespace.world, NOW).map(|pass| pass.body);
    assert_eq!(
        start(from("a.proto")),
        Ok(json!({"schema": "message A {}", "schemaType": "PROTOBUF", "references": []}))
    );
    assert_state(&start(from("b.proto")).unwrap_err(), "NotReady MissingKubernetesResource", "it has a.proto");
    assert_state(
        &start(json!({"schema": null})).unwrap_err(),
        "NotReady InvalidResourceException",
        "either schema or valueFrom",
    );
    assert_state(
        &start(json!({"compatibility": "NONE"})).unwrap_err(),
        "NotReady ResourceConflict",
        "spec.compatibility",
    );
    let misspelled = schema(&json!({"compatibility": "FUL"}));
    let newer = schema(&json!({"compatibility": "NONE"}));
    let refused = Pass::start(&newer, &[&misspelled], &namespace.world, NOW).map(drop).unwrap_err();
    assert_state(&refused, "NotReady ResourceConflict", "spec.compatibility");
}

#[test]
fn a_schema_that_the_registry_is_known_to_lack_is_not_ready() {
    let mut schema = schema(&json!({}));
    run(&mut schema, &[found()]);
    run(&mut schema, &[(Call::LookUp, json!(404)), (Call::Register, json!(500))]);
    assert_state(schema.status.json(), "NotReady RegistryNotReady", "its words");
}

#[test]
fn a_schema_does_not_overtake_an_older_one_of_its_subject() {
    let newer = schema(&json!({}));
    for (older, status, waits) in [
        (schema(&json!({})), json!({}), true),
        (schema(&json!({})), json!({"subject": "orders-value"}), false),
        (schema(&json!({"subject": "other"})), json!({}), false),
    ] {
        let mut pass = Pass::start(&newer, &[&older], &Namespace::new().world, NOW).unwrap();
        pass.follow(&[&older], &[status]);
        let status =
            pass.on_reply(Err(RestError::Refused { status: 404, message: String::new(), is_native: false }), NOW);
        assert_eq!((status.is_some(), pass.call == Call::Register), (waits, !waits));
        status.iter().for_each(|status| assert_state(status, "NotReady OlderSchemaPending", "comes first"));
    }
}
