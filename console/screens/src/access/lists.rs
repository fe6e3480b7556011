//! The tables of users, rules and quotas, and of the visitor's own rights.

use std::collections::BTreeMap;

use ottla_advice::access::{quota_text, rule_text, user_text};
use ottla_client::ErrorCode;
use ottla_client::admin::acls::ALL;
use ottla_client::admin::credentials::MARK_PREFIX;
use ottla_client::admin::quotas::{USER, user_entity};
use ottla_client::authorization::{Resource, Rule};
use ottla_client::{Admin, ClientError};
use ottla_console_cluster::{Call, Operations, Problem, Reply, Tried};
use serde::Serialize;
use ts_rs::TS;

use super::kafka_user;
use super::quotas::entity_text;
use super::rule::RuleRow;
use crate::typescript::Types;

/// A principal that has rules, quotas, a password or a KafkaUser.
#[derive(Debug, Default, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct UserRow {
    principal: String,
    name: String,
    /// The ways to log in that are known.
    logins: Vec<String>,
    rules: usize,
    /// The limits that apply to all its client ids.
    limits: Vec<Limit>,
    /// The name of its KafkaUser, the tool that manages that, and the reason why it is not ready.
    resource: Option<String>,
    manager: Option<String>,
    trouble: Option<String>,
}

#[derive(Debug, Serialize, TS)]
struct QuotaRow {
    /// The entity in words.
    text: String,
    entity: BTreeMap<String, Option<String>>,
    limits: Vec<Limit>,
}

#[derive(Debug, Serialize, TS)]
struct Limit {
    key: String,
    /// The exact number.
    value: String,
    /// The number with its unit.
    text: String,
}

/// The visitor's rights on a resource, as the brokers report them.
#[derive(Debug, Serialize, TS)]
struct OwnRow {
    resource: String,
    operations: Vec<String>,
}

pub(super) fn types(types: &mut Types) {
    types.add::<UserRow>().add::<RuleRow>().add::<QuotaRow>().add::<OwnRow>();
}

pub(super) async fn users(call: &Call) -> Result<Reply, Problem> {
    let (window, mut admin) = (call.window(&["name", "rules"])?, call.visitor.admin().await?);
    // This also proves the right to describe the cluster, without which the KafkaUsers stay hidden.
    let passwords = admin.scram_credentials().await.tried("list the users")?;
    let mut users: BTreeMap<String, UserRow> = BTreeMap::new();
    for (name, mechanisms) in passwords.into_iter().filter(|(name, _)| !name.starts_with(MARK_PREFIX)) {
        users.entry(format!("User:{name}")).or_default().logins.extend(mechanisms.iter().map(ToString::to_string));
    }
    for rule in listed_rules(&mut admin).await? {
        users.entry(rule.principal).or_default().rules += 1;
    }
    let quotas = unless(ErrorCode::ClusterAuthorizationFailed, admin.quotas().await).tried("read the quotas")?;
    for (entity, values) in quotas {
        let Some(Some(name)) = entity.get(USER) else { continue };
        let user = users.entry(format!("User:{name}")).or_default();
        if entity == user_entity(Some(name)) {
            user.limits = limits(values);
        }
    }
    for (principal, resource) in kafka_user::all(call) {
        let user = users.entry(principal).or_default();
        user.logins.extend(resource.kafka_name.starts_with("CN=").then(|| "Certificate".to_owned()));
        user.resource = Some(resource.name.clone());
        user.manager = resource.owner.as_ref().map(ToString::to_string);
        user.trouble = resource.trouble();
    }
    let rows = users.into_iter().map(|(principal, user)| UserRow {
        name: user_text(&principal).to_owned(),
        principal,
        ..user
    });
    let rows = rows.filter(|user| window.admits(&user.name)).collect();
    Ok(Reply::json(&match window.sort {
        "rules" => window.page_by_key(rows, |user| user.rules),
        _ => window.page_by_key(rows, |user| user.name.to_lowercase()),
    }))
}

pub(super) async fn rules(call: &Call) -> Result<Reply, Problem> {
    let window = call.window(&["user", "resources"])?;
    let mut rules = listed_rules(&mut call.visitor.admin().await?).await?;
    rules.retain(|rule| window.filter.is_empty() || window.admits(&rule_text(rule)));
    let page = match window.sort {
        "resources" => window.page(rules, Rule::cmp),
        _ => window.page(rules, |one, other| (&one.principal, one).cmp(&(&other.principal, other))),
    };
    Ok(Reply::json(&page.map(|rule| RuleRow::from(&rule))))
}

pub(super) async fn quotas(call: &Call) -> Result<Reply, Problem> {
    let window = call.window(&["entity"])?;
    let quotas = call.visitor.admin().await?.quotas().await.tried("read the quotas")?;
    let rows = quotas.into_iter().map(|(entity, values)| QuotaRow {
        text: entity_text(&entity),
        entity,
        limits: limits(values),
    });
    let rows = rows.filter(|row| window.admits(&row.text)).collect();
    Ok(Reply::json(&window.page_by_key(rows, |row| row.text.clone())))
}

pub(super) async fn own_rights(call: &Call) -> Result<Reply, Problem> {
    let (window, view) = (call.window(&["resource"])?, call.view().await?);
    let row = |text: String, resource: Resource<'_>, allowed: Operations| {
        let operations = resource.operations().iter().filter(|operation| allowed.contains(**operation));
        OwnRow { resource: text, operations: operations.map(|operation| format!("{operation:?}")).collect() }
    };
    let cluster = row("the cluster".to_owned(), Resource::Cluster, view.cluster_operations());
    let topics =
        view.topics().map(|one| row(format!("topic {}", one.name), Resource::Topic(&one.name), view.operations(one)));
    let rows =
        std::iter::once(cluster).chain(topics).filter(|row| !row.operations.is_empty() && window.admits(&row.resource));
    Ok(Reply::json(&window.page_by_key(rows.collect(), |row| row.resource.clone())))
}

async fn listed_rules(admin: &mut Admin) -> Result<Vec<Rule>, Problem> {
    unless(ErrorCode::SecurityDisabled, admin.acls(&ALL).await).tried("read the rules")
}

/// Turns one error into an empty result.
fn unless<T: Default>(code: ErrorCode, result: Result<T, ClientError>) -> Result<T, ClientError> {
    result.or_else(|error| if error.code() == Some(code) { Ok(T::default()) } else { Err(error) })
}

fn limits(values: BTreeMap<String, f64>) -> Vec<Limit> {
    values
        .into_iter()
        .map(|(key, value)| Limit { text: quota_text(&key, value), value: value.to_string(), key })
        .collect()
}
