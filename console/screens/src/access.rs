//! Access: answers questions about the rules, and lists and changes users' rules, quotas and tokens.
//!
//! Everything is read as the visitor, at each visit. Reading order: this file, `question`, `rule`, `lists`, `rules`, `quotas`,
//! `kafka_user`, `tokens`.

mod kafka_user;
mod lists;
mod question;
mod quotas;
mod rule;
mod rules;
mod tokens;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_advice::access::{self as advice, ActiveGroup, ActiveTopic, Activity, Authorizer, Class};
use ottla_client::admin::acls::ALL;
use ottla_client::admin::brokers::BrokerSetting;
use ottla_client::{Admin, ErrorCode};
use ottla_console_cluster::{Call, Operation, Preview, Problem, Refusal, Reply, Severity, Tried, Verb, View};
use ottla_vocabulary::Principal;
use serde::Serialize;
use ts_rs::TS;

pub(crate) use self::quotas::change_quotas;
pub(crate) use self::rules::change_rules;
use crate::typescript::Types;

const CLASS: &str = "authorizer.class.name";
/// Brokers list these keys if they are set, but hide their values.
const ALLOW_EVERYONE: &str = "allow.everyone.if.no.acl.found";
const SUPER_USERS: &str = "super.users";
/// Ottla's brokers tell the values under these names to a visitor who may alter the cluster.
const SHOWN_ALLOW_EVERYONE: &str = "ottla.authorizer.allow.everyone.if.no.acl.found";
const SHOWN_SUPER_USERS: &str = "ottla.authorizer.super.users";
/// A change is looked for this often, because it reaches the brokers a moment after it was made. That makes 3 seconds.
const LOOKS_MAX: u32 = 30;
const LOOK_PAUSE: Duration = Duration::from_millis(100);

/// The top of the screen.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct Overview {
    summary: String,
    enforcement: Enforcement,
    /// The visitor's principal.
    visitor: String,
    /// The reasons why the visitor cannot change rules, and quotas.
    rules_refusal: Option<Refusal>,
    quotas_refusal: Option<Refusal>,
}

#[derive(Clone, Copy, Debug, Serialize, TS)]
#[serde(rename_all = "kebab-case")]
enum Enforcement {
    /// The brokers have no authorizer.
    Open,
    /// The visitor may not read the rules.
    Hidden,
    Rules,
}

pub(crate) fn types(types: &mut Types) {
    types.add::<Overview>().add::<question::Answer>().add::<rules::RulesInput>().add::<quotas::QuotasInput>();
    lists::types(types);
    types.add::<tokens::Tokens>();
}

pub(crate) async fn route(call: &Call) -> Result<Reply, Problem> {
    match (call.verb, call.path().as_slice()) {
        (Verb::Get, []) => Box::pin(overview(call)).await,
        (Verb::Get, ["answer"]) => Box::pin(question::answer(call)).await,
        (Verb::Get, ["users"]) => Box::pin(lists::users(call)).await,
        (Verb::Get, ["rules"]) => Box::pin(lists::rules(call)).await,
        (Verb::Get, ["quotas"]) => Box::pin(lists::quotas(call)).await,
        (Verb::Get, ["own"]) => Box::pin(lists::own_rights(call)).await,
        (Verb::Get, ["tokens"]) => Box::pin(tokens::list(call)).await,
        (Verb::Post, ["rules"]) => Box::pin(rules::route(call)).await,
        (Verb::Post, ["quotas"]) => Box::pin(quotas::route(call)).await,
        (Verb::Post, ["revoke"]) => Box::pin(tokens::revoke(call)).await,
        _ => Err(call.unknown()),
    }
}

async fn overview(call: &Call) -> Result<Reply, Problem> {
    let mut admin = call.visitor.admin().await?;
    let allowed = admin.cluster_operations().await.tried("check your rights")?;
    let refusal = |needed| Refusal::of_read_only(call).or_else(|| Refusal::of_right(allowed, needed, "the cluster"));
    let (enforcement, summary) = if allowed.contains(Operation::Describe) {
        let authorizer = read_rules(call, &mut admin).await?;
        let enforcement = if authorizer.is_some() { Enforcement::Rules } else { Enforcement::Open };
        (enforcement, advice::summary(authorizer.as_ref()))
    } else {
        (Enforcement::Hidden, advice::HIDDEN.to_owned())
    };
    let (rules_refusal, quotas_refusal) = (refusal(Operation::Alter), refusal(Operation::AlterConfigs));
    let visitor = call.visitor.principal().to_owned();
    Ok(Reply::json(&Overview { summary, enforcement, visitor, rules_refusal, quotas_refusal }))
}

/// Reads the rules, and what can be learned about the authorizer's settings. Returns `None` if there is no authorizer.
async fn read_rules(call: &Call, admin: &mut Admin) -> Result<Option<Authorizer>, Problem> {
    let mut authorizer = match admin.acls(&ALL).await {
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => return Ok(None),
        listed => Authorizer::new(listed.tried("read the rules")?),
    };
    if let Some(settings) = Box::pin(read_settings(admin)).await {
        let value = |key: &str| settings.get(key).and_then(|setting| setting.value.as_deref());
        authorizer.class = match value(CLASS) {
            Some(class) if class.ends_with(".StandardAuthorizer") => Class::Standard,
            class => class.map_or(Class::Unknown, |class| Class::Other(class.to_owned())),
        };
        let unset = (!settings.contains_key(ALLOW_EVERYONE)).then_some(false);
        authorizer.allows_unmentioned = value(SHOWN_ALLOW_EVERYONE).map(|value| value == "true").or(unset);
        authorizer.hides_super_users = settings.contains_key(SUPER_USERS) && value(SHOWN_SUPER_USERS).is_none();
        let shown = value(SHOWN_SUPER_USERS).unwrap_or_default().split(';').filter_map(|one| one.split_once(':'));
        authorizer.super_users = shown.map(|(kind, name)| Principal::new(kind, name)).collect();
    }
    // The resource lacks the super users that the operator adds, so its list is never the whole one.
    if let Some(spec) = kafka_user::kafka_spec(call).filter(|_| authorizer.hides_super_users) {
        let authorization = spec.cluster().authorization.as_ref();
        let names = authorization.iter().flat_map(|one| one.super_users.iter().flatten());
        authorizer.super_users = names.map(|name| Principal::new("User", name.as_str())).collect();
        let is_set = spec.cluster().setting(ALLOW_EVERYONE).is_some_and(|value| {
            *value == true || value.as_str().is_some_and(|text| text.trim().eq_ignore_ascii_case("true"))
        });
        authorizer.allows_unmentioned = authorizer.allows_unmentioned.or(Some(is_set));
    }
    Ok(Some(authorizer))
}

/// Returns the authorizer's settings on the first broker that can be reached.
async fn read_settings(admin: &mut Admin) -> Option<BTreeMap<String, BrokerSetting>> {
    let keys = [CLASS, ALLOW_EVERYONE, SUPER_USERS, SHOWN_ALLOW_EVERYONE, SHOWN_SUPER_USERS];
    for id in admin.cluster().await.ok()?.brokers {
        if let Ok(mut broker) = admin.at_broker(id).await {
            return broker.broker_config(id, keys).await.ok();
        }
    }
    None
}

fn activity(view: &View) -> Activity {
    let topics = view.topics().map(|topic| ActiveTopic {
        name: topic.name.to_string(),
        is_written: topic.messages_per_second.is_some_and(|rate| 0.0 < rate),
        bytes_per_second: topic.messages_per_second.and(view.size(topic)).map(|size| size.bytes_per_second),
    });
    let groups = view.groups().map(|one| ActiveGroup {
        id: one.group.id.to_string(),
        has_members: !["Empty", "Dead"].contains(&&*one.group.state),
        topics: one.readings().map(|reading| reading.topic.to_string()).collect::<BTreeSet<_>>(),
    });
    Activity { topics: topics.collect(), groups: groups.collect() }
}

/// Says so if [`activity`] has left something out of a preview.
fn admit_hidden(view: &View, preview: Preview) -> Preview {
    let text = "This counts only the topics and groups that you may see. There are others.";
    if view.hides_anything() { preview.consequence(Severity::Unknown, text) } else { preview }
}

/// Returns an option with its value as words of a command. A value that looks like an option is attached.
fn option(name: &str, value: &str) -> Vec<String> {
    if value.starts_with('-') { vec![format!("--{name}={value}")] } else { vec![format!("--{name}"), value.to_owned()] }
}
