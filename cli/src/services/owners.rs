//! Finds the changes that the operator will undo, because a resource defines the subject or the connector.
//!
//! Only the resources of `ottla up` can be read here. Of the servers that run elsewhere, only a mirror's workers show their owner.

use std::path::Path;

use anyhow::{Result, ensure};
use ottla_administration::connectors::RestApi;
use ottla_administration::rest::split_url;
use ottla_connect_plan::validate::USE_CONNECTOR_RESOURCES;
use ottla_crds::Kind;
use ottla_crds::raw::{SchemaResource, WorkerResource};
use ottla_http_plan::schema::{registry_of, subject_of};
use ottla_local::View;
use ottla_model::names;

use super::local::running;
use crate::print::{one_line, print_error};

/// The operator's part in a connector.
#[derive(Debug, PartialEq, Eq)]
enum Ownership {
    /// The operator leaves the connector alone.
    Free,
    /// The resource with this kind and name defines it.
    Defined(String),
    /// Its workers run only connectors that have a resource, and it has none.
    Unwanted,
}

/// Prints a note if a Schema defines a subject, and returns whether one does. `consequence` says what the operator does.
pub(crate) fn note_subject(state: &Path, url: &str, subject: &str, consequence: &str) -> bool {
    let view = running(state).unwrap_or_default();
    let Some(schema) = schemas_of(&view, url, subject).pop() else { return false };
    note(&format!("the Schema {} defines this subject, and the operator {consequence}", schema.name()));
    true
}

/// Prints a note if a Schema sets the compatibility level of a subject.
pub(crate) fn note_level(state: &Path, url: &str, subject: &str) {
    let view = running(state).unwrap_or_default();
    let schemas = schemas_of(&view, url, subject);
    if let Some(schema) = schemas.iter().find(|one| one.spec.compatibility.is_some()) {
        note(&format!("the Schema {} sets this level, so the operator reverts this change", schema.name()));
    }
}

/// Refuses a change to the configuration or the state of a connector that the operator will undo, unless it is forced.
pub(crate) async fn check_connector_change(state: &Path, api: &RestApi, name: &str, is_forced: bool) -> Result<()> {
    let why = match find_ownership(state, api, name).await {
        Ownership::Free => return Ok(()),
        Ownership::Defined(owner) => format!("the {owner} defines this connector, so the operator reverts this change"),
        Ownership::Unwanted => format!("{name} has no KafkaConnector, so the operator deletes it"),
    };
    ensure!(is_forced, "{why}\nhint: make the change in the manifests, or add --force");
    note(&why);
    Ok(())
}

/// Prints a note if a resource defines a connector, and returns whether one does.
pub(crate) async fn note_connector_deletion(state: &Path, api: &RestApi, name: &str) -> bool {
    let Ownership::Defined(owner) = find_ownership(state, api, name).await else { return false };
    note(&format!("the {owner} defines this connector, and the operator recreates it if it is deleted"));
    true
}

async fn find_ownership(state: &Path, api: &RestApi, name: &str) -> Ownership {
    let view = running(state).unwrap_or_default();
    if serving(&view.workers, api.url()).is_none() && api.is_of_mirror(name).await {
        return Ownership::Defined("workers' KafkaMirrorMaker2".to_owned());
    }
    ownership(&view, api.url(), name)
}

fn note(text: &str) {
    print_error(&format!("note: {}", one_line(text)));
}

fn schemas_of<'v>(view: &'v View, url: &str, subject: &str) -> Vec<&'v SchemaResource> {
    let Some(registry) = serving(&view.servers, url) else { return Vec::new() };
    let own = view.schemas.iter().filter(|one| {
        one.namespace() == registry.namespace() && registry_of(one) == registry.name() && subject_of(one) == subject
    });
    own.filter(|one| !names::is_true(one.annotation(names::PAUSE))).collect()
}

fn ownership(view: &View, url: &str, name: &str) -> Ownership {
    let workers = serving(&view.workers, url).filter(|one| !names::is_true(one.annotation(names::PAUSE)));
    let Some(workers) = workers else { return Ownership::Free };
    if matches!(workers.kind, Kind::KafkaMirrorMaker2 | Kind::KafkaMirrorMaker) {
        return Ownership::Defined(format!("{} {}", workers.kind.name(), workers.name()));
    }
    if !names::is_true(workers.annotation(USE_CONNECTOR_RESOURCES)) {
        return Ownership::Free;
    }
    let resource = view.connectors.iter().find(|one| {
        one.name() == name
            && one.namespace() == workers.namespace()
            && one.label(names::CLUSTER) == Some(workers.name())
    });
    match resource {
        Some(one) if names::is_true(one.annotation(names::PAUSE)) => Ownership::Free,
        Some(_) => Ownership::Defined(format!("KafkaConnector {name}")),
        None => Ownership::Unwanted,
    }
}

/// Returns the resource that serves a URL, with either name for loopback.
fn serving<'v>(resources: &'v [WorkerResource], url: &str) -> Option<&'v WorkerResource> {
    let address = |url: &str| split_url(url).map(|(one, _)| (one.host.replace("localhost", "127.0.0.1"), one.port));
    let wanted = address(url)?;
    resources.iter().find(|one| one.status["url"].as_str().and_then(address).is_some_and(|own| own == wanted))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    fn resource(kind: &str, name: &str, annotation: &str, port: u16) -> Value {
        let metadata = json!({"name": name, "namespace": "n", "labels": {names::CLUSTER: "c"}, "annotations": {annotation: "true"}});
        let status = json!({"url": format!("http://127.0.0.1:{port}")});
        json!({"kind": kind, "metadata": metadata, "spec": {"registry": "r"}, "status": status})
    }

    #[test]
    fn only_what_the_operator_will_undo_has_an_owner() {
        let pair = |kind: &str| json!([resource(kind, "a", "other", 0), resource(kind, "paused", names::PAUSE, 0)]);
        let workers = json!([
            resource("KafkaConnect", "c", USE_CONNECTOR_RESOURCES, 1),
            resource("KafkaConnect", "free", "other", 2),
        ]);
        let view = View {
            workers: from_value(workers).unwrap(),
            servers: vec![from_value(resource("SchemaRegistry", "r", "other", 3)).unwrap()],
            connectors: from_value(pair("KafkaConnector")).unwrap(),
            schemas: from_value(pair("Schema")).unwrap(),
            ..View::default()
        };
        assert_eq!(
            ["a", "paused", "b"].map(|name| ownership(&view, "http://localhost:1", name)),
            [Ownership::Defined("KafkaConnector a".to_owned()), Ownership::Free, Ownership::Unwanted]
        );
        assert_eq!(ownership(&view, "http://localhost:2", "a"), Ownership::Free);
        assert_eq!(["a", "paused", "b"].map(|name| schemas_of(&view, "http://127.0.0.1:3", name).len()), [1, 0, 0]);
        assert!(schemas_of(&view, "http://elsewhere:3", "a").is_empty());
    }
}
