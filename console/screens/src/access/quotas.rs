//! Sets and removes the quotas of one entity: at the brokers, or in its KafkaUser.

use std::collections::BTreeMap;

use ottla_advice::access::{inspect_quota, quota_text, read_quota};
use ottla_client::admin::quotas::{CLIENT_ID, IP, QuotaChanges, QuotaEntity, USER};
use ottla_client::{Admin, Effect};
use ottla_console_cluster::journal::{Change, Difference, Subject, Undo};
use ottla_console_cluster::{Action, Call, Operation, Outcome, Preview, Problem, Reply, Tried, command};
use serde::Deserialize;
use ts_rs::TS;

use super::rule::check_principal;
use super::{LOOK_PAUSE, LOOKS_MAX, activity, admit_hidden, kafka_user, option, read_rules};
use crate::through_resource;

/// The input of `quotas`.
#[derive(Clone, Debug, Deserialize, TS)]
pub(super) struct QuotasInput {
    /// A name for `user`, `client-id` or `ip`; `null` stands for the default of that type.
    entity: BTreeMap<String, Option<String>>,
    /// The limits by key, such as `10 MiB/s`; `null` removes one.
    limits: BTreeMap<String, Option<String>>,
}

pub(super) async fn route(call: &Call) -> Result<Reply, Problem> {
    let action: Action<QuotasInput> = call.json()?;
    let QuotasInput { mut entity, mut limits } = action.input.clone();
    for (key, text) in limits.iter_mut().filter_map(|(key, text)| Some((key, text.as_mut()?))) {
        let example = quota_text(key, if key.ends_with("byte_rate") { 1024.0 * 1024.0 } else { 50.0 });
        let invalid = Problem::invalid(key, "must be a positive limit in its unit", text, format!("Try {example}."));
        *text = read_quota(key, text).ok_or(invalid)?.to_string();
    }
    // A quota that matches nobody can still be removed.
    if limits.values().any(Option::is_some) {
        for (kind, name) in entity.iter_mut().filter_map(|(kind, name)| Some((kind, name.as_mut()?))) {
            *name = read_name(kind, name)?;
        }
    }
    Ok(Reply::json(&Box::pin(change_quotas(call, &action, &entity, &limits)).await?))
}

/// Previews or applies a change to the quotas of an entity. The limits are plain numbers, as the journal has them.
/// The details are the id of the change's entry there.
pub(crate) async fn change_quotas<Input: Sync>(
    call: &Call,
    action: &Action<Input>,
    entity: &QuotaEntity,
    limits: &BTreeMap<String, Option<String>>,
) -> Result<Outcome<Option<String>>, Problem> {
    let mut changes = read_changes(entity, limits)?;
    let mut admin = call.visitor.admin().await?;
    let allowed = admin.cluster_operations().await.tried("check your rights")?;
    let before = limits_of(&mut admin, entity).await?;
    changes.retain(|key, value| before.get(key) != value.as_ref());
    let who = entity_text(entity);
    let mut preview = Preview::new(call, format!("Change the quotas of {who}"))
        .stands_on(Vec::from_iter(changes.keys().map(|key| before.get(key).map(f64::to_string))))
        .requires(allowed, Operation::AlterConfigs, "the cluster");
    let mut change = None;
    if changes.is_empty() {
        preview = preview.refused("No limit differs from the present one.", "Type a limit, or clear one.");
    } else {
        if preview.refusal.is_none() {
            write(&mut admin, entity, &changes, Effect::ValidateOnly).await?;
        }
        preview = Box::pin(with_consequences(call, &mut admin, preview, entity, &changes)).await?;
        (preview, change) =
            kafka_user::plan_quotas(call, preview.command(command_of(entity, &changes)), entity, &changes);
    }
    if let Some(change) = &change {
        preview = through_resource::preview(call, preview, change, "quotas").await;
    }
    if !action.is_cleared(&preview)? {
        return Ok(preview.outcome(None));
    }
    match &change {
        Some(change) => through_resource::apply(call, change).await?,
        None => write(&mut admin, entity, &changes, Effect::Apply).await?,
    }
    let what = format!("Changed the quotas of {who}.");
    let keys: Vec<_> =
        changes.iter().map(|(key, value)| Difference::new(key, before.get(key), value.as_ref())).collect();
    let entry = Change::new(Subject::Access(principal_of(entity).unwrap_or(who)), &what)
        .with_differences(keys.clone())
        .with_command(preview.command.clone().unwrap_or_default())
        .with_undo(Undo::Quotas { entity: entity.clone(), keys });
    let id = call.cluster.journal().record(call.visitor.principal(), entry).await;
    let is_in_effect = is_in_effect(&mut admin, entity, &changes).await;
    let done = if is_in_effect || change.is_none() { what } else { kafka_user::PENDING.to_owned() };
    Ok(Outcome { done: Some(done), ..preview.outcome(Some(id)) })
}

/// Returns an entity in words, such as "user billing with each client id".
pub(super) fn entity_text(entity: &QuotaEntity) -> String {
    let parts = entity.iter().rev().map(|(kind, name)| {
        let noun = if kind == IP { "address".to_owned() } else { kind.replace('-', " ") };
        name.as_ref().map_or_else(|| format!("each {noun}"), |name| format!("{noun} {name}"))
    });
    parts.collect::<Vec<_>>().join(" with ")
}

fn principal_of(entity: &QuotaEntity) -> Option<String> {
    entity.get(USER)?.as_ref().map(|name| format!("User:{name}"))
}

/// Returns a name as brokers compare it, which is a user's without `User:`.
fn read_name(kind: &str, typed: &str) -> Result<String, Problem> {
    let name = match kind {
        USER => check_principal("entity", typed)?.strip_prefix("User:").map(str::to_owned),
        _ => Some(typed.to_owned()),
    };
    let remedy = "Quotas have no patterns. To limit all, choose each user, client id or address without a quota.";
    let invalid = || Problem::invalid("entity", "must be one user, client id or address", typed, remedy);
    name.filter(|name| !name.ends_with('*') && name != "<default>").ok_or_else(invalid)
}

fn read_changes(entity: &QuotaEntity, limits: &BTreeMap<String, Option<String>>) -> Result<QuotaChanges, Problem> {
    let is_valid = |(kind, name): (&String, &Option<String>)| {
        [USER, CLIENT_ID, IP].contains(&kind.as_str()) && name.as_ref().is_none_or(|name| !name.is_empty())
    };
    if entity.is_empty() || !entity.iter().all(is_valid) {
        let rule = "must name a user, a client id or an address";
        return Err(Problem::invalid("entity", rule, &entity_text(entity), "Type a name."));
    }
    let number = |(key, text): (&String, &Option<String>)| {
        let invalid = |text| Problem::invalid(key, "must be a number", text, "Set the quota by hand.");
        let value = text.as_deref().map(|text| text.parse().map_err(|_| invalid(text)));
        Ok((key.clone(), value.transpose()?))
    };
    limits.iter().map(number).collect()
}

async fn with_consequences(
    call: &Call,
    admin: &mut Admin,
    mut preview: Preview,
    entity: &QuotaEntity,
    changes: &QuotaChanges,
) -> Result<Preview, Problem> {
    // Without the rules, every topic counts.
    let (rules, principal) = (Box::pin(read_rules(call, admin)).await.ok().flatten(), principal_of(entity));
    let view = call.view().await?;
    let active = activity(&view);
    for (key, limit) in changes {
        let (severity, text) = inspect_quota(key, *limit, principal.as_deref().zip(rules.as_ref()), &active);
        preview = preview.measurement(severity, text);
    }
    Ok(admit_hidden(&view, preview))
}

fn command_of(entity: &QuotaEntity, changes: &QuotaChanges) -> String {
    let mut words = ["ottla", "quotas", "alter"].map(str::to_owned).to_vec();
    for (kind, name) in entity.iter().rev() {
        let kind = kind.trim_end_matches("-id");
        words.extend(name.as_ref().map_or_else(|| vec![format!("--{kind}-defaults")], |name| option(kind, name)));
    }
    for (key, value) in changes {
        words.extend(
            value.map_or_else(|| option("delete-config", key), |value| option("add-config", &format!("{key}={value}"))),
        );
    }
    command(words)
}

async fn limits_of(admin: &mut Admin, entity: &QuotaEntity) -> Result<BTreeMap<String, f64>, Problem> {
    Ok(admin.quotas().await.tried("read the quotas")?.remove(entity).unwrap_or_default())
}

async fn write(admin: &mut Admin, entity: &QuotaEntity, changes: &QuotaChanges, effect: Effect) -> Result<(), Problem> {
    let request = BTreeMap::from([(entity.clone(), changes.clone())]);
    let refused = admin.alter_quotas(&request, effect).await.tried("change the quotas")?;
    refused.into_values().next().map_or(Ok(()), Err).tried("change the quotas")
}

/// Waits briefly until a broker has the change, so that the page reads it.
async fn is_in_effect(admin: &mut Admin, entity: &QuotaEntity, changes: &QuotaChanges) -> bool {
    for _ in 0..LOOKS_MAX {
        let Ok(limits) = limits_of(admin, entity).await else { break };
        if changes.iter().all(|(key, value)| limits.get(key) == value.as_ref()) {
            return true;
        }
        tokio::time::sleep(LOOK_PAUSE).await;
    }
    false
}
