//! Reads a user's Secret for its plan.

use kube::Client;
use kube::api::DynamicObject;
use ottla_model::{Object, ObjectKey, names};
use serde_json::Value;

use crate::error::{Attempt, Error};
use crate::kubernetes::{self, FIELD_MANAGER};
use crate::observe;

/// Reads a user's own Secret. If someone else has since written the password, as restoring a backup does, the result
/// lacks our annotation, because the brokers do not know that password.
pub(super) async fn read(client: &Client, namespace: &str, key: &ObjectKey) -> Result<Option<Object>, Error> {
    let found = kubernetes::objects(client, namespace, key.kind).get_opt(&key.name).await;
    let found = found.attempt(|| format!("read {key} in {namespace}"))?;
    Ok(found.and_then(|secret| {
        let is_foreign = is_password_of_others(&secret);
        let mut object = observe::observed(key.kind, serde_json::to_value(secret).ok()?)?;
        if is_foreign && let Some(annotations) = object.body["metadata"]["annotations"].as_object_mut() {
            annotations.remove(names::APPLIED);
        }
        Some(object)
    }))
}

/// Returns whether another field manager owns the password. In a borrowed Secret one always does, and the operator's
/// copy in the JAAS entry counts.
fn is_password_of_others(secret: &DynamicObject) -> bool {
    let is_borrowed = secret.metadata.annotations.as_ref().is_some_and(|all| all.contains_key(names::BORROWED_BY));
    let entry = if is_borrowed { "f:sasl.jaas.config" } else { "f:password" };
    let is_held = |fields: &Value| fields["f:data"][entry].is_object();
    let mut writers = secret.metadata.managed_fields.iter().flatten();
    writers.any(|entry| {
        entry.manager.as_deref() != Some(FIELD_MANAGER)
            && entry.fields_v1.as_ref().is_some_and(|fields| is_held(&fields.0))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_password_that_somebody_else_wrote_is_noticed() {
        let (ours, others) = (FIELD_MANAGER, "kubectl-edit");
        for (writers, is_foreign) in [
            (vec![(ours, "f:password")], false),
            (vec![(ours, "f:password"), (others, "f:note")], false),
            (vec![(ours, "f:sasl.jaas.config"), (others, "f:password")], true),
            (vec![(ours, "f:user.crt")], false),
            (vec![], false),
        ] {
            let entry =
                |(manager, field): &(&str, &str)| json!({"manager": manager, "fieldsV1": {"f:data": {*field: {}}}});
            let entries: Vec<Value> = writers.iter().map(entry).collect();
            let secret = json!({"metadata": {"name": "alice", "managedFields": entries}});
            let secret: DynamicObject = serde_json::from_value(secret).unwrap();
            assert_eq!(is_password_of_others(&secret), is_foreign, "{writers:?}");
        }
    }

    #[test]
    fn the_password_of_a_borrowed_secret_is_not_sent_in_every_pass() {
        let entries = [("vault", "f:password"), (FIELD_MANAGER, "f:sasl.jaas.config")]
            .map(|(manager, field)| json!({"manager": manager, "fieldsV1": {"f:data": {field: {}}}}));
        let metadata = json!({"name": "alice", "annotations": {names::BORROWED_BY: "alice"}, "managedFields": entries});
        assert!(!is_password_of_others(&serde_json::from_value(json!({"metadata": metadata})).unwrap()));
    }
}
