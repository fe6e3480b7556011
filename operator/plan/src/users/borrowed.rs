//! A Secret that someone else created under a user's name, such as a person or a secret store. As in Strimzi, its password
//! becomes the user's.
//!
//! Unlike Strimzi, the operator does not take the Secret over: it may hold the only copy of something else, and would be
//! deleted with the KafkaUser. The operator adds `sasl.jaas.config`, and leaves all other entries to their author.

use ottla_crds::Kind;
use ottla_crds::raw::KafkaUser;
use ottla_model::view::Meta;
use ottla_model::{Object, names};
use serde_json::{Value, json};

use super::asked::PasswordSource;
use super::secret::{JAAS, PASSWORD};
use crate::parts;
use crate::validate;

/// Returns the password of a Secret as a source, if the user may borrow it. The operator's other Secrets are excluded,
/// because applying to one would remove its other fields.
pub(super) fn source(secret: &Object, resource: &KafkaUser) -> Option<PasswordSource> {
    let body = &secret.body;
    let is_free = match Meta::of(body).annotation(names::BORROWED_BY) {
        Some(user) => user == resource.name(),
        None => !is_generated(body),
    };
    (is_free && body["data"][PASSWORD].is_string()).then(|| PasswordSource {
        path: validate::field(&["metadata", "name"]),
        secret: secret.key.name.clone(),
        entry: PASSWORD.to_owned(),
    })
}

/// Returns whether a Secret was created empty for the operator to fill, usually to give it annotations.
pub(super) fn is_placeholder(secret: &Value) -> bool {
    let is_empty = secret["data"].as_object().is_none_or(serde_json::Map::is_empty);
    is_empty && !is_generated(secret) && secret["metadata"]["ownerReferences"][0].is_null()
}

/// Reduces a user's Secret to the part that the operator adds to a borrowed one.
pub(super) fn reduce(wanted: &Object, resource: &KafkaUser) -> Object {
    let metadata = &wanted.body["metadata"];
    // The user's template is left out: with an annotation for a replicator, it could export another tool's Secret.
    let mut annotations = metadata["annotations"].as_object().cloned().unwrap_or_default();
    annotations.retain(|key, _| key.starts_with(names::OTTLA) && key != names::APPLIED);
    annotations.insert(names::BORROWED_BY.to_owned(), json!(resource.name()));
    // The other labels would replace those by which the Secret's own tool tracks it.
    let mut labels = metadata["labels"].as_object().cloned().unwrap_or_default();
    labels.retain(|key, _| key.starts_with("strimzi.io/"));
    let metadata = json!({"name": metadata["name"], "namespace": metadata["namespace"], "labels": labels, "annotations": annotations});
    let mut object =
        Object::new(wanted.key.kind, &json!({"metadata": metadata, "data": {JAAS: wanted.body["data"][JAAS]}}));
    parts::mark(&mut object);
    object
}

/// Returns whether the operator may add to a borrowed Secret: it is mutable, and its author has no JAAS entry in it.
pub(super) fn is_writable(secret: &Value) -> bool {
    secret["immutable"] != true
        && (secret["data"][JAAS].is_null() || Meta::of(secret).annotation(names::BORROWED_BY).is_some())
}

fn is_generated(secret: &Value) -> bool {
    let is_of_kind = Meta::of(secret).label(names::KIND).is_some_and(|kind| kind != Kind::KafkaUser.name());
    let mut owners = secret["metadata"]["ownerReferences"].as_array().into_iter().flatten();
    is_of_kind
        || Meta::of(secret).annotation(names::APPLIED).is_some()
        || owners.any(|owner| owner["kind"] == Kind::KafkaUser.name())
}
