//! One subject: its versions, its level, one version beside an earlier one, and the topics that use it.

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_advice::schemas as advice;
use ottla_console_cluster::kubernetes::{Kind, Resource};
use ottla_console_cluster::services::{Reference, Registry, RestError, Version, if_offered, subject_segment};
use ottla_console_cluster::{Call, Problem, Refusal, Reply};
use ottla_crds::Part;
use ottla_crds::registry_schema::SchemaSpec;
use ottla_http::StatusCode;
use ottla_registry_api::topic_of;
use serde::Serialize;
use serde_json::Value;
use ts_rs::TS;

use super::layout::laid_out;
use super::rights::Rights;
use super::{format_of, registry};

/// The schemas that refer to a version and whose subjects are looked up. Each costs a call.
const REFERRERS_MAX: usize = 20;
/// The direct references of a new schema. Each costs a call too.
const REFERENCES_MAX: usize = 100;

/// The page of a subject.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct SubjectPage {
    summary: String,
    /// The level that applies, and what it promises.
    level: String,
    promise: String,
    /// False if the level is the registry's default.
    has_own_level: bool,
    /// The numbers of all versions, ascending.
    versions: Vec<i64>,
    shown: Shown,
    /// The version that the shown one is compared with, and its text.
    against: Option<i64>,
    against_text: Option<String>,
    /// The other subjects that have the shown schema, or refer to it.
    used_by: Vec<String>,
    /// The existing topics of this subject and of those.
    topics: Vec<String>,
    /// The Schema resource that registers it.
    resource: Option<String>,
    refusal: Option<Refusal>,
}

#[derive(Debug, Serialize, TS)]
struct Shown {
    version: i64,
    id: i64,
    format: String,
    text: String,
    references: Vec<Reference>,
}

/// A subject that the visitor may read. It need not have a version.
pub(super) struct Opened {
    pub(super) registry: Arc<Registry>,
    pub(super) rights: Rights,
    /// The name as a segment of a path.
    pub(super) segment: String,
    pub(super) level: String,
    pub(super) own_level: Option<String>,
    pub(super) versions: Vec<i64>,
}

/// Checks the visitor's right to read a subject and those that it is to refer to, and reads its level and its versions.
pub(super) async fn open(call: &Call, name: &str, referred: &[String]) -> Result<Opened, Problem> {
    let names: BTreeSet<&str> = referred.iter().map(String::as_str).chain([name]).collect();
    // These would name another resource in a path.
    if let Some(bad) = names.iter().find(|one| one.is_empty() || one.trim() != **one) {
        return Err(Problem::invalid("subject", "must be a name", bad, "Type one such as orders-value."));
    }
    if REFERENCES_MAX < referred.len() {
        let rule = format!("must be at most {REFERENCES_MAX}");
        return Err(Problem::invalid("references", &rule, &referred.len().to_string(), "Use the registry's API."));
    }
    let (registry, segment) = (registry(call)?, subject_segment(name));
    let rights = Rights::ask(call, &[referred, &[name.to_owned()]].concat()).await?;
    names.iter().try_for_each(|one| rights.require_reading(one))?;
    let failed = |error| Problem::of_service(format_args!("read subject {name}"), &error);
    let mut own = Value::Null;
    for one in names {
        let config: Value =
            or_absent(registry.get(&format!("/config/{}", subject_segment(one))).await).map_err(failed)?;
        // The registry would follow the alias with the console's rights.
        if let Some(target) = config["alias"].as_str().filter(|target| !target.is_empty()) {
            let (attempt, answer) = (format!("open subject {one}"), format!("It is an alias of {target}."));
            return Err(Problem::new(StatusCode::CONFLICT, attempt, answer, "Use that subject instead."));
        }
        if one == name {
            own = config;
        }
    }
    let level_in = |config: &Value| config["compatibilityLevel"].as_str().map(str::to_owned);
    let own_level = level_in(&own);
    let level = match &own_level {
        Some(level) => level.clone(),
        None => {
            let inherited = or_absent(registry.get(&format!("/config/{segment}?defaultToGlobal=true")).await);
            level_in(&inherited.map_err(failed)?).unwrap_or_else(|| advice::LEVELS[0].to_owned())
        }
    };
    let versions = or_absent(registry.get(&format!("/subjects/{segment}/versions")).await).map_err(failed)?;
    Ok(Opened { registry, rights, segment, level, own_level, versions })
}

pub(super) async fn show(call: &Call, name: &str) -> Result<Reply, Problem> {
    let Opened { registry, rights, level, own_level, versions, .. } = Box::pin(open(call, name, &[])).await?;
    let latest = *versions.last().ok_or_else(|| Problem::not_found("subject", name))?;
    let number = call.number("version")?.unwrap_or(latest);
    // Version 0 asks for no comparison.
    let before = versions.iter().copied().rfind(|other| *other < number);
    let against = call.number("against")?.or(before).filter(|other| 0 < *other);
    let shown = version(&registry, name, number).await?;
    let (format, text) = (format_of(&shown), laid_out(&shown.schema));
    let against_text = match against {
        Some(other) => Some(laid_out(&version(&registry, name, other).await?.schema)),
        None => None,
    };
    let used_by = Box::pin(users(call, &registry, &shown)).await?;
    let view = call.view().await.ok();
    let topics = used_by.iter().map(String::as_str).chain([name]).filter_map(topic_of);
    let topics: BTreeSet<&str> =
        topics.filter(|one| view.as_ref().is_some_and(|view| view.topic(one).is_ok())).collect();
    Ok(Reply::json(&SubjectPage {
        summary: format!("{name} has {}.", ottla_advice::count(versions.len(), "version")),
        promise: advice::promise(&level),
        level,
        has_own_level: own_level.is_some(),
        versions,
        against,
        against_text,
        shown: Shown { version: number, id: shown.id, format, text, references: shown.references.unwrap_or_default() },
        topics: topics.into_iter().map(str::to_owned).collect(),
        used_by,
        resource: resource_of(call, name).map(|resource| resource.name.clone()),
        refusal: Refusal::of_read_only(call).or_else(|| rights.refusal(name)),
    }))
}

pub(super) async fn version(registry: &Registry, name: &str, number: i64) -> Result<Version, Problem> {
    let found = registry.version(name, Some(number)).await;
    found.map_err(|error| Problem::of_service(format_args!("read version {number} of {name}"), &error))
}

/// Returns the Schema resource that registers a subject.
pub(super) fn resource_of(call: &Call, name: &str) -> Option<Arc<Resource>> {
    let facts = call.cluster.platform()?.facts();
    let mut schemas = facts.of_kind(Kind::Schema).filter(|one| one.is_reconciled);
    schemas.find(|one| SchemaSpec::decode(&one.spec()).subject.as_deref().unwrap_or(&one.name) == name).cloned()
}

/// Returns the other subjects that have a version's schema or refer to it, as far as the visitor may read them.
async fn users(call: &Call, registry: &Registry, shown: &Version) -> Result<Vec<String>, Problem> {
    let path = format!("/subjects/{}/versions/{}/referencedby", subject_segment(&shown.subject), shown.version);
    let failed = |error| Problem::of_service("find the subjects that use the schema", &error);
    let mut ids: Vec<i64> = if_offered(registry.get(&path).await).map_err(failed)?;
    ids.truncate(REFERRERS_MAX);
    ids.push(shown.id);
    let mut subjects = BTreeSet::new();
    for id in ids {
        let versions = registry.versions_of(ottla_schema_log::subject::context(&shown.subject), id, false).await;
        subjects.extend(if_offered(versions).map_err(failed)?.into_iter().map(|(subject, _)| subject));
    }
    subjects.remove(&shown.subject);
    let mut subjects = Vec::from_iter(subjects);
    if !subjects.is_empty() {
        let rights = Rights::ask(call, &subjects).await?;
        subjects.retain(|subject| rights.may_read(subject));
    }
    Ok(subjects)
}

pub(super) fn or_absent<T: Default>(result: Result<T, RestError>) -> Result<T, RestError> {
    result.or_else(|error| if error.is_not_found() { Ok(T::default()) } else { Err(error) })
}
