//! Schemas: the subjects of the registry, the difference between two versions, and new versions and levels.
//!
//! The registry is called with the console's credentials, after `rights` has asked the brokers about the visitor.
//! Reading order: this file, `rights`, `subject`, `change`, `layout`.

mod change;
mod layout;
pub(crate) mod rights;
mod subject;

use std::sync::Arc;

use futures::StreamExt;
use ottla_advice::schemas as advice;
use ottla_console_cluster::services::{Registry, Version};
use ottla_console_cluster::{Call, Page, Problem, Reply, Verb};
use ottla_http::StatusCode;
use ottla_registry_api::topic_of;
use serde::Serialize;
use ts_rs::TS;

use self::rights::Rights;
use crate::typescript::Types;

/// The calls to the registry that one request has in flight.
const CALLS_MAX: usize = 8;
const NO_REGISTRY: &str = "This cluster has no schema registry.";

/// The list of subjects.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct Subjects {
    summary: String,
    /// The registry's address; `null` if the cluster has none.
    url: Option<String>,
    #[serde(flatten)]
    page: Page<SubjectRow>,
}

#[derive(Debug, Serialize, TS)]
struct SubjectRow {
    name: String,
    /// The topic that its name points to, if that exists.
    topic: Option<String>,
    /// The newest version, with its format and its id; `null` if it cannot be read.
    version: Option<i64>,
    format: Option<String>,
    id: Option<i64>,
}

pub(crate) fn types(types: &mut Types) {
    types.add::<Subjects>().add::<subject::SubjectPage>();
    change::types(types);
}

pub(crate) async fn route(call: &Call) -> Result<Reply, Problem> {
    match (call.verb, call.path().as_slice()) {
        (Verb::Get, []) => Box::pin(list(call)).await,
        (Verb::Get, [name]) => Box::pin(subject::show(call, name)).await,
        (Verb::Post, ["register"]) => Box::pin(change::register(call)).await,
        (Verb::Post, ["level"]) => Box::pin(change::set_level(call)).await,
        _ => Err(call.unknown()),
    }
}

async fn list(call: &Call) -> Result<Reply, Problem> {
    let window = call.window(&["name"])?;
    let Ok(registry) = registry(call) else {
        let page = window.cut(std::iter::empty());
        return Ok(Reply::json(&Subjects { summary: NO_REGISTRY.to_owned(), url: None, page }));
    };
    let listed = registry.get::<Vec<String>>("/subjects").await;
    let mut names = listed.map_err(|error| Problem::of_service("list the subjects", &error))?;
    let rights = Rights::ask(call, &names).await?;
    names.retain(|name| rights.may_read(name));
    let summary = advice::summary(names.len(), rights.0.alters_cluster);
    names.retain(|name| window.admits(name));
    let Page { start, total, rows } = window.page(names, String::cmp);
    // The subjects are of use even while the brokers' topics are not known.
    let view = call.view().await.ok();
    let read = |name: String| {
        let registry = Arc::clone(&registry);
        async move { (registry.version(&name, None).await.ok().filter(|latest| latest.subject == name), name) }
    };
    let rows = futures::stream::iter(rows).map(read).buffered(CALLS_MAX).map(|(latest, name)| SubjectRow {
        topic: topic_of(&name)
            .filter(|topic| view.as_ref().is_some_and(|view| view.topic(topic).is_ok()))
            .map(str::to_owned),
        version: latest.as_ref().map(|latest| latest.version),
        format: latest.as_ref().map(format_of),
        id: latest.as_ref().map(|latest| latest.id),
        name,
    });
    let page = Page { start, total, rows: rows.collect().await };
    Ok(Reply::json(&Subjects { summary, url: Some(registry.url().to_owned()), page }))
}

fn registry(call: &Call) -> Result<Arc<Registry>, Problem> {
    call.cluster.services().registry.ok_or_else(|| {
        let remedy = "Set registry.url for this cluster in the console's configuration.";
        Problem::new(StatusCode::NOT_FOUND, "reach the registry", NO_REGISTRY, remedy)
    })
}

fn format_of(version: &Version) -> String {
    version.schema_type.clone().unwrap_or_else(|| "AVRO".to_owned())
}
