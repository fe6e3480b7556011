//! Reads the form that asks about access, and returns the answer as the page shows it.

use ottla_advice::access::{self as advice, Ground, Outcome, Question, Task, read_principal};
use ottla_client::authorization::host::ALL_HOSTS;
use ottla_client::authorization::{Permission, Resource, ResourceType, Rule};
use ottla_console_cluster::{Call, Problem, Reply};
use serde::Serialize;
use ts_rs::TS;

use super::read_rules;
use super::rule::{RuleForm, RuleRow, check_name};

/// The verdicts of one answer, which are the rows that a page holds.
const GRANTS_MAX: usize = 500;

/// The answer to `answer?task=...`, with `user`, `from`, and the task's `topic`, `group` or `id`.
#[derive(Debug, Default, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct Answer {
    summary: String,
    /// Null unless the answer is a plain yes or no.
    is_allowed: Option<bool>,
    notes: Vec<String>,
    grants: Vec<Grant>,
}

/// Operations that are allowed or denied on the same ground.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct Grant {
    user: String,
    is_allowed: Option<bool>,
    operations: Vec<String>,
    resources: String,
    /// The ground in words.
    ground: String,
    /// The rule that decides, or else the one that is missing.
    rule: Option<RuleRow>,
    proposal: Option<RuleForm>,
}

pub(super) async fn answer(call: &Call) -> Result<Reply, Problem> {
    let question = read_question(call)?;
    let Some(authorizer) = read_rules(call, &mut call.visitor.admin().await?).await? else {
        return Ok(Reply::json(&Answer { summary: advice::summary(None), ..Answer::default() }));
    };
    let advice::Answer { summary, outcome, mut notes, grants } = advice::answer(&authorizer, &question);
    if GRANTS_MAX < grants.len() {
        notes.push(format!("These are {GRANTS_MAX} of {} verdicts. Name a user and a task.", grants.len()));
    }
    let grants = grants.into_iter().take(GRANTS_MAX).map(Grant::from).collect();
    Ok(Reply::json(&Answer { summary, is_allowed: is_allowed(outcome), notes, grants }))
}

fn read_question(call: &Call) -> Result<Question<'_>, Problem> {
    let typed = |field| call.query(field).map(str::trim).filter(|text| !text.is_empty());
    let name = |field, kind| check_name(field, kind, typed(field).unwrap_or_default());
    let topic = || name("topic", ResourceType::Topic);
    let task = match call.required("task")? {
        "consume" => Some(Task::Consume(topic()?, Some(name("group", ResourceType::Group)?))),
        "read" => Some(Task::Consume(topic()?, None)),
        "produce" => Some(Task::Produce(topic()?, None)),
        "transact" => Some(Task::Produce(topic()?, Some(name("id", ResourceType::TransactionalId)?))),
        "create" => Some(Task::Create(topic()?)),
        "delete" => Some(Task::Delete(topic()?)),
        "configure" => Some(Task::Configure(topic()?)),
        "change-rules" => Some(Task::ChangeRules),
        "anything" => None,
        other => return Err(Problem::invalid("task", "must be a known task", other, "Choose from the list.")),
    };
    let address = typed("from").filter(|text| ![ALL_HOSTS, "any address"].contains(text)).map(|text| {
        text.parse().map_err(|_| Problem::invalid("from", "must be one IP address", text, "Leave it empty for all."))
    });
    Ok(Question { principal: read_principal(typed("user").unwrap_or("*")), address: address.transpose()?, task })
}

fn is_allowed(outcome: Outcome) -> Option<bool> {
    (outcome != Outcome::Unknown).then_some(outcome == Outcome::Allowed)
}

impl From<advice::Grant> for Grant {
    fn from(advice::Grant { principal, pattern, operations, ground }: advice::Grant) -> Grant {
        let (text, rule) = match &ground {
            Ground::Rule(rule) => (advice::rule_text(rule), Some(RuleRow::from(rule))),
            Ground::SuperUser => ("A super user".to_owned(), None),
            Ground::Unmentioned | Ground::HiddenDefault => ("None covers it; the default applies".to_owned(), None),
            Ground::NoRule => ("None allows it".to_owned(), None),
        };
        // Describe sorts after the operations that imply it.
        let proposal = operations.first().filter(|_| ground == Ground::NoRule).map(|&operation| {
            let (pattern, principal, host) = (pattern.clone(), principal.clone(), ALL_HOSTS.to_owned());
            RuleRow::from(&Rule { pattern, principal, host, operation, permission: Permission::Allow }).form
        });
        Grant {
            user: advice::user_text(&principal).to_owned(),
            is_allowed: is_allowed(ground.outcome()),
            operations: match Resource::new(pattern.resource_type, "").map(Resource::operations) {
                Some(all) if 1 < all.len() && all.len() == operations.len() => vec!["All operations".to_owned()],
                _ => operations.iter().map(|operation| format!("{operation:?}")).collect(),
            },
            resources: advice::pattern_text(&pattern),
            ground: text,
            rule,
            proposal,
        }
    }
}
