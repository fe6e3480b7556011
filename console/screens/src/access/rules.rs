//! Adds and removes the rules of one principal: at the brokers, or in its KafkaUser.

use ottla_advice::access::{Activity, BASIS, inspect_change, rule_text, user_text};
use ottla_client::Admin;
use ottla_client::admin::acls::{ALL, exactly};
use ottla_client::authorization::{Filter, Rule};
use ottla_console_cluster::journal::{Change, Difference, StoredRule, Subject, Undo};
use ottla_console_cluster::{Action, Call, Operation, Outcome, Preview, Problem, Reply, Severity, Tried};
use serde::Deserialize;
use ts_rs::TS;

use super::rule::{RuleForm, commands};
use super::{LOOK_PAUSE, LOOKS_MAX, activity, admit_hidden, kafka_user, read_rules};
use crate::through_resource;

/// The most rules that one action changes, as for every bulk action.
const RULES_MAX: usize = 50;

/// The input of `rules`.
#[derive(Debug, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) enum RulesInput {
    Add(RuleForm),
    Remove(RuleForm),
}

pub(super) async fn route(call: &Call) -> Result<Reply, Problem> {
    let action: Action<RulesInput> = call.json()?;
    let (created, deleted) = match &action.input {
        RulesInput::Add(form) => (form.new_rules()?, Vec::new()),
        RulesInput::Remove(form) => (Vec::new(), form.existing_rules()?),
    };
    Ok(Reply::json(&Box::pin(change_rules(call, &action, &created, &deleted)).await?))
}

/// Previews or applies a change to the rules of one principal. The details are the id of its entry in the journal.
pub(crate) async fn change_rules<Input: Sync>(
    call: &Call,
    action: &Action<Input>,
    created: &[Rule],
    deleted: &[Rule],
) -> Result<Outcome<Option<String>>, Problem> {
    let principal = principal_of(created, deleted)?;
    let mut admin = call.visitor.admin().await?;
    let allowed = admin.cluster_operations().await.tried("check your rights")?;
    let mut preview = Preview::new(call, title(["Add", "Remove", "Change"], principal, created, deleted))
        .command([commands("add", created), commands("remove", deleted)].concat().join("\n"))
        .requires(allowed, Operation::Alter, "the cluster");
    let Some(before) = Box::pin(read_rules(call, &mut admin)).await? else {
        let preview =
            preview.refused("The brokers have no authorizer.", "Configure one; rules have no effect until then.");
        return action.is_cleared(&preview).map(|_| preview.outcome(None));
    };
    // Only these are put back later, so a rule that was there already is never removed by that.
    let created: Vec<Rule> = created.iter().filter(|rule| !before.contains(rule)).cloned().collect();
    let deleted: Vec<Rule> = deleted.iter().filter(|rule| before.contains(rule)).cloned().collect();
    let (kind, mut change) = (principal.split(':').next().unwrap_or_default(), None);
    if created.is_empty() && deleted.is_empty() {
        preview = preview.refused("The rules are like that already.", "There is nothing to change.");
    } else if kind != "User" && !before.principals().iter().any(|other| other.split(':').next() == Some(kind)) {
        let reason = format!("Clients log in as User, and no rule shows that these brokers know the kind {kind}.");
        preview = preview.refused(reason, format!("If that is a user's name, type User:{principal}."));
    } else {
        let view = call.view().await?;
        let (active, visitor) = (activity(&view), call.visitor.principal().to_owned());
        let (new, old) = (created.clone(), deleted.clone());
        // A rule for all topics of a large cluster takes up to a second.
        let inspected = tokio::task::spawn_blocking(move || {
            [&Activity::default(), &active].map(|active| inspect_change(&before, (&new, &old), active, &visitor))
        });
        // What follows from the rules alone must stay the same, while topics, groups and traffic come and go.
        let [by_rules, by_activity] = crate::output(inspected).await;
        preview = preview.stands_on((&created, &deleted, Vec::from_iter(by_rules.iter().map(|(_, text)| text))));
        for (severity, text) in by_activity {
            preview = preview.measurement(severity, text);
        }
        preview = admit_hidden(&view, preview).consequence(Severity::Note, BASIS);
        (preview, change) = kafka_user::plan_rules(call, preview, &created, &deleted);
    }
    if let Some(change) = &change {
        preview = through_resource::preview(call, preview, change, "authorization").await;
    }
    if !action.is_cleared(&preview)? {
        return Ok(preview.outcome(None));
    }
    match &change {
        Some(change) => through_resource::apply(call, change).await?,
        None => write(&mut admin, &created, &deleted).await?,
    }
    let what = title(["Added", "Removed", "Changed"], principal, &created, &deleted) + ".";
    let entry = entry(principal, &what, &created, &deleted).with_command(preview.command.clone().unwrap_or_default());
    let id = call.cluster.journal().record(call.visitor.principal(), entry).await;
    let is_in_effect = is_in_effect(&mut admin, principal, &created, &deleted).await;
    let done = if is_in_effect || change.is_none() { what } else { kafka_user::PENDING.to_owned() };
    Ok(Outcome { done: Some(done), ..preview.outcome(Some(id)) })
}

fn principal_of<'a>(created: &'a [Rule], deleted: &'a [Rule]) -> Result<&'a str, Problem> {
    let (mut rules, count) = (created.iter().chain(deleted), created.len() + deleted.len());
    let first = rules.next().filter(|first| count <= RULES_MAX && rules.all(|rule| rule.principal == first.principal));
    let rule = format!("must be 1 to {RULES_MAX} rules of one principal");
    let invalid = || Problem::invalid("operations", &rule, &count.to_string(), "Make the change in parts.");
    first.map(|first| first.principal.as_str()).ok_or_else(invalid)
}

fn title([add, remove, change]: [&str; 3], principal: &str, created: &[Rule], deleted: &[Rule]) -> String {
    let user = user_text(principal);
    match (created, deleted) {
        ([rule], []) => format!("{add} the rule “{}”", rule_text(rule)),
        ([], [rule]) => format!("{remove} the rule “{}”", rule_text(rule)),
        (_, []) => format!("{add} {} rules for {user}", created.len()),
        ([], _) => format!("{remove} {} rules of {user}", deleted.len()),
        _ => format!("{change} the rules of {user}"),
    }
}

async fn write(admin: &mut Admin, created: &[Rule], deleted: &[Rule]) -> Result<(), Problem> {
    if !created.is_empty() {
        let results = admin.create_acls(created).await.tried("add the rules")?;
        results.into_iter().collect::<Result<(), _>>().tried("add every rule")?;
    }
    if !deleted.is_empty() {
        let filters: Vec<Filter> = deleted.iter().map(exactly).collect();
        let results = admin.delete_acls(&filters).await.tried("remove the rules")?;
        results.into_iter().collect::<Result<(), _>>().tried("remove every rule")?;
    }
    Ok(())
}

fn entry(principal: &str, what: &str, created: &[Rule], deleted: &[Rule]) -> Change {
    let added = created.iter().map(|rule| Difference::new("rule", None, Some(rule_text(rule))));
    let removed = deleted.iter().map(|rule| Difference::new("rule", Some(rule_text(rule)), None));
    let stored = |rules: &[Rule]| rules.iter().map(StoredRule::from).collect();
    Change::new(Subject::Access(principal.to_owned()), what)
        .with_differences(added.chain(removed))
        .with_undo(Undo::Rules { created: stored(created), deleted: stored(deleted) })
}

/// Waits briefly until a broker has the change, so that the page reads it.
async fn is_in_effect(admin: &mut Admin, principal: &str, created: &[Rule], deleted: &[Rule]) -> bool {
    let filter = Filter { principal: Some(principal.to_owned()), ..ALL };
    for _ in 0..LOOKS_MAX {
        let Ok(rules) = admin.acls(&filter).await else { break };
        if created.iter().all(|rule| rules.contains(rule)) && !deleted.iter().any(|rule| rules.contains(rule)) {
            return true;
        }
        tokio::time::sleep(LOOK_PAUSE).await;
    }
    false
}
