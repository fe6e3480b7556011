//! Access: answers questions about the rules, and lists and changes users' rules, quotas and tokens.
//!
//! Everything is read as the visitor, at each visit. Reading order: this file, `rule`, `lists`, `rules`, `quotas`,
//! `kafka_user`, `tokens`.

mod kafka_user;
mod lists;
mod quotas;
mod rule;
mod rules;
mod tokens;

use std::collections::BTreeSet;
use std::time::Duration;

use ottla_advice::access::{self as advice, ActiveGroup, ActiveTopic, Activity, Authorizer, Ground};
use ottla_client::admin::acls::ALL;
use ottla_client::admin::configs::ResourceType as Configured;
use ottla_client::authorization::{PatternType, Permission, Resource, ResourceType};
use ottla_client::{Admin, ErrorCode};
use ottla_console_cluster::{Call, Operation, Preview, Problem, Refusal, Reply, Severity, Tried, Verb, View};
use ottla_crds::Part;
use ottla_crds::kafka::KafkaSpec;
use ottla_vocabulary::Principal;
use serde::Serialize;
use ts_rs::TS;

pub(crate) use self::quotas::change_quotas;
use self::rule::RuleRow;
pub(crate) use self::rules::change_rules;
use crate::typescript::Types;

/// The verdicts of one answer, which are the rows that a page holds.
const GRANTS_MAX: usize = 500;
const ALLOW_EVERYONE: &str = "allow.everyone.if.no.acl.found";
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
    /// Questions that have an answer in this cluster.
    examples: Vec<String>,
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

/// The answer to `answer?q=...`.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct Answer {
    summary: String,
    /// False if the question was not understood, and the summary says why.
    is_understood: bool,
    notes: Vec<String>,
    grants: Vec<Grant>,
    /// The rule that would grant what was asked about, as far as the question tells.
    proposal: Option<rule::RuleForm>,
}

/// Operations that are allowed or denied on the same ground.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct Grant {
    user: String,
    is_allowed: bool,
    operations: Vec<String>,
    /// The resources in words, with the hosts unless those are all.
    resources: String,
    /// The ground in words.
    ground: String,
    rule: Option<RuleRow>,
}

pub(crate) fn types(types: &mut Types) {
    types.add::<Overview>().add::<Answer>().add::<rules::RulesInput>().add::<quotas::QuotasInput>();
    lists::types(types);
    tokens::types(types);
}

pub(crate) async fn route(call: &Call) -> Result<Reply, Problem> {
    match (call.verb, call.path().as_slice()) {
        (Verb::Get, []) => Box::pin(overview(call)).await,
        (Verb::Get, ["answer"]) => Box::pin(answer(call)).await,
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
    let (enforcement, summary, examples) = if allowed.contains(Operation::Describe) {
        let authorizer = read_rules(call, &mut admin).await?;
        let enforcement = if authorizer.is_some() { Enforcement::Rules } else { Enforcement::Open };
        (enforcement, advice::summary(authorizer.as_ref()), authorizer.as_ref().map(examples).unwrap_or_default())
    } else {
        (Enforcement::Hidden, advice::HIDDEN.to_owned(), Vec::new())
    };
    let (rules_refusal, quotas_refusal) = (refusal(Operation::Alter), refusal(Operation::AlterConfigs));
    let visitor = call.visitor.principal().to_owned();
    Ok(Reply::json(&Overview { summary, enforcement, visitor, examples, rules_refusal, quotas_refusal }))
}

fn examples(authorizer: &Authorizer) -> Vec<String> {
    let is_plain = |name: &&str| !name.contains([' ', '*', '"']) && !name.starts_with('_');
    let allowing = || authorizer.rules().filter(|rule| rule.permission == Permission::Allow);
    let written = allowing().filter(|rule| {
        (rule.pattern.resource_type, rule.pattern.pattern_type) == (ResourceType::Topic, PatternType::Literal)
    });
    let topic = written.map(|rule| (rule.operation != Operation::Write, &*rule.pattern.name));
    let topic = topic.filter(|(_, name)| is_plain(name)).min().map(|(_, name)| format!("who may write to {name}?"));
    let user = allowing().filter(|rule| rule.pattern.resource_type != ResourceType::Cluster);
    let user = user.map(|rule| advice::user_text(&rule.principal)).filter(is_plain).min();
    topic.into_iter().chain(user.map(|user| format!("what may {user} do?"))).collect()
}

async fn answer(call: &Call) -> Result<Reply, Problem> {
    let plain = |summary, is_understood| {
        Reply::json(&Answer { summary, is_understood, notes: Vec::new(), grants: Vec::new(), proposal: None })
    };
    let Some(authorizer) = read_rules(call, &mut call.visitor.admin().await?).await? else {
        return Ok(plain(advice::summary(None), true));
    };
    let named: Vec<String> = kafka_user::all(call).into_keys().chain([call.visitor.principal().to_owned()]).collect();
    let mut known = authorizer.principals();
    known.extend(named.iter().map(String::as_str));
    let question = match advice::read_question(call.required("q")?, &known) {
        Ok(question) => question,
        Err(why) => return Ok(plain(why, false)),
    };
    let advice::Answer { summary, mut notes, grants } = advice::answer(&authorizer, &question);
    if GRANTS_MAX < grants.len() {
        notes.push(format!("These are {GRANTS_MAX} of {} verdicts. Name a user and a resource.", grants.len()));
    }
    notes.extend(
        authorizer.foreign_class.iter().map(|class| {
            format!("The brokers use the authorizer {class}, which may decide otherwise than these rules.")
        }),
    );
    let grants = grants.into_iter().take(GRANTS_MAX).map(Grant::from).collect();
    let proposal = Some(rule::RuleForm::granting(&question));
    Ok(Reply::json(&Answer { summary, is_understood: true, notes, grants, proposal }))
}

impl From<advice::Grant> for Grant {
    fn from(grant: advice::Grant) -> Grant {
        let from = if grant.host == "*" { String::new() } else { format!(", from {}", grant.host) };
        let (ground, rule) = match &grant.ground {
            Ground::Rule(rule) => (advice::rule_text(rule), Some(RuleRow::from(rule))),
            Ground::SuperUser => ("A super user".to_owned(), None),
            Ground::Unmentioned => ("None covers it; the default applies".to_owned(), None),
            Ground::NoRule => ("None allows it".to_owned(), None),
        };
        Grant {
            user: advice::user_text(&grant.principal).to_owned(),
            is_allowed: grant.is_allowed(),
            operations: match Resource::new(grant.pattern.resource_type, "").map(Resource::operations) {
                Some(all) if 1 < all.len() && all == grant.operations => vec!["All operations".to_owned()],
                _ => grant.operations.iter().map(|operation| format!("{operation:?}")).collect(),
            },
            resources: advice::pattern_text(&grant.pattern) + &from,
            ground,
            rule,
        }
    }
}

/// Reads the rules, and what can be learned about the authorizer's settings. Returns `None` if there is no authorizer.
async fn read_rules(call: &Call, admin: &mut Admin) -> Result<Option<Authorizer>, Problem> {
    let mut authorizer = match admin.acls(&ALL).await {
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => return Ok(None),
        listed => Authorizer::new(listed.tried("read the rules")?),
    };
    // Brokers name the keys that are set, but hide the values of those that Kafka's own table lacks.
    let broker = admin.cluster().await.ok().and_then(|cluster| cluster.brokers.first().copied());
    if let Some(broker) = broker
        && let Ok(config) = Box::pin(admin.config(Configured::Broker, &broker.to_string())).await
    {
        authorizer.allows_unmentioned = (!config.contains_key(ALLOW_EVERYONE)).then_some(false);
        let class = config.get("authorizer.class.name").and_then(|class| class.value.clone());
        authorizer.foreign_class = class.filter(|class| !class.ends_with(".StandardAuthorizer"));
    }
    if let Some(kafka) = call.cluster.platform().and_then(|platform| platform.facts().kafka.clone()) {
        let spec = KafkaSpec::decode(&kafka.spec());
        let names = spec.cluster().authorization.iter().flat_map(|one| one.super_users.iter().flatten());
        authorizer.super_users = names.map(|name| Principal::new("User", name.as_str())).collect();
        let is_set = spec.cluster().setting(ALLOW_EVERYONE).is_some_and(|value| {
            *value == true || value.as_str().is_some_and(|text| text.trim().eq_ignore_ascii_case("true"))
        });
        authorizer.allows_unmentioned = authorizer.allows_unmentioned.or(Some(is_set));
    }
    Ok(Some(authorizer))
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

/// Pauses before the next look for a change. Returns false once there have been enough looks.
async fn may_look_again(looks: &mut u32) -> bool {
    *looks += 1;
    tokio::time::sleep(LOOK_PAUSE).await;
    *looks < LOOKS_MAX
}

/// Returns an option with its value as words of a command. A value that looks like an option is attached.
fn option(name: &str, value: &str) -> Vec<String> {
    if value.starts_with('-') { vec![format!("--{name}={value}")] } else { vec![format!("--{name}"), value.to_owned()] }
}
