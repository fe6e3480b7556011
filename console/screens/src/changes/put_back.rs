//! Puts a change back: checks that nothing has changed since, and runs the ordinary action with the old values.
//!
//! An entry may be forged. So the action runs with the visitor's own rights, the preview is computed from what would be
//! written and never from the entry's texts, and whoever restores a right must type the name of its holder.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};

use ottla_advice::access::rule_text;
use ottla_client::ConfigSource;
use ottla_client::admin::acls::ALL;
use ottla_client::authorization::{Permission, Rule};
use ottla_console_cluster::journal::{Change, Difference, StoredRule, Subject, Undo, putting_back};
use ottla_console_cluster::{Action, Call, Outcome, Problem, Refusal, Reply, Step, Tried};
use ottla_http::StatusCode;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::visible::Sight;
use crate::access::{change_quotas, change_rules};
use crate::groups::offsets::{self, MoveDetails};
use crate::topics::change_settings;

/// The entry to put back.
#[derive(Debug, Deserialize, Serialize, TS)]
pub(super) struct PutBackInput {
    id: String,
    /// A keyed hash of its content, so that the entry cannot be exchanged between the preview and the click.
    seal: String,
}

/// The values that would be written.
#[derive(Debug, Default, Serialize, TS)]
pub(super) struct PutBackDetails {
    offsets: Option<MoveDetails>,
    values: Vec<Difference>,
}

/// The key of the seals, which lasts as long as the process.
#[derive(Default)]
struct SealKey(RandomState);

impl PutBackInput {
    pub(super) fn new(call: &Call, id: &str, change: &Change) -> PutBackInput {
        let content = serde_json::to_vec(&(&change.subject, &change.undo)).expect("the keys of its maps are text");
        PutBackInput { id: id.to_owned(), seal: format!("{:x}", call.cluster.part::<SealKey>().0.hash_one(content)) }
    }
}

pub(super) async fn act(call: &Call) -> Result<Reply, Problem> {
    let mut action: Action<PutBackInput> = call.json()?;
    let (view, contents) = (call.view().await?, call.cluster.journal().read().await);
    let PutBackInput { id, seal } = &action.input;
    let missing = || Problem::not_found("change", id).with_remedy("Close this dialog, and open it again.");
    let mut entries = contents.entries.iter().map(|(entry, _)| &**entry);
    let entry = entries.find(|one| one.id == *id && PutBackInput::new(call, id, &one.change).seal == *seal);
    let entry = entry.ok_or_else(missing)?;
    let (change, sight) = (&entry.change, Sight::observe(call, &view, [entry].into_iter()).await);
    if !sight.shows(change) || !sight.shows_values(change) {
        return Err(missing());
    }
    let step = std::mem::replace(&mut action.step, Step::Preview);
    let Outcome { mut preview, details, seal: inner_seal, .. } = Box::pin(run(call, &action, change)).await?;
    if let Some(reason) = Box::pin(find_later_change(call, change)).await? {
        let remedy = "Put the later change back first, or set the values on their own screen.".to_owned();
        preview.refusal = Some(Refusal { reason, remedy });
        // The page would offer to copy it.
        preview.yaml = None;
    }
    preview.confirmation = preview.confirmation.or_else(|| beneficiary(&change.undo));
    action.step = step;
    if !action.is_cleared(&preview)? {
        return Ok(preview.reply(details));
    }
    action.seal = Some(inner_seal);
    Ok(Reply::json(&putting_back(&entry.id, Box::pin(run(call, &action, change))).await?))
}

/// Previews or applies the action that restores the old values.
async fn run(call: &Call, action: &Action<PutBackInput>, change: &Change) -> Result<Outcome<PutBackDetails>, Problem> {
    let old =
        |keys: &[Difference]| keys.iter().map(|one| (one.name.clone(), one.before.clone())).collect::<BTreeMap<_, _>>();
    let reversed = |keys: &[Difference]| {
        keys.iter().map(|one| Difference::new(&one.name, one.after.as_ref(), one.before.as_ref())).collect::<Vec<_>>()
    };
    let (Outcome { preview, done, .. }, values) = match (&change.subject, &change.undo) {
        (Subject::Group(id), Undo::Offsets { topics, topic_ids }) => {
            let Outcome { preview, details, done, .. } =
                Box::pin(offsets::put_back(call, action, id, (topics, topic_ids))).await?;
            return Ok(Outcome {
                done,
                ..preview.outcome(PutBackDetails { offsets: Some(details), values: Vec::new() })
            });
        }
        (Subject::Topic(name), Undo::TopicSettings { keys, .. }) => {
            (Box::pin(change_settings(call, action, name, &old(keys))).await?, reversed(keys))
        }
        (Subject::Access(_), Undo::Quotas { entity, keys }) => {
            (Box::pin(change_quotas(call, action, entity, &old(keys))).await?, reversed(keys))
        }
        (Subject::Access(_), Undo::Rules { created, deleted }) => {
            let (created, deleted) = (rules(created), rules(deleted));
            let added = deleted.iter().map(|rule| Difference::new("rule", None, Some(rule_text(rule))));
            let removed = created.iter().map(|rule| Difference::new("rule", Some(rule_text(rule)), None));
            let values = added.chain(removed).collect();
            (Box::pin(change_rules(call, action, &deleted, &created)).await?, values)
        }
        _ => {
            let answer = "Its entry holds no old values that fit its subject.";
            return Err(Problem::new(StatusCode::CONFLICT, "put the change back", answer, "Make the change by hand."));
        }
    };
    Ok(Outcome { done, ..preview.outcome(PutBackDetails { offsets: None, values }) })
}

/// Returns a sentence about a value that is no longer as the change left it. Offsets are compared where they are read.
async fn find_later_change(call: &Call, change: &Change) -> Result<Option<String>, Problem> {
    const ATTEMPT: &str = "check for later changes";
    Ok(match (&change.subject, &change.undo) {
        (Subject::Topic(name), Undo::TopicSettings { topic_id, keys }) => {
            let mut admin = call.visitor.admin().await?;
            if admin.topic(name).await.tried(ATTEMPT)?.is_none_or(|topic| topic.id.to_string() != *topic_id) {
                return Ok(Some(format!("Topic {name} was deleted since. This is another topic with the same name.")));
            }
            let configs = admin.topic_config(name).await.tried(ATTEMPT)?;
            first_difference(keys, |key| {
                configs.get(key).filter(|one| one.source == ConfigSource::Topic)?.value.clone()
            })
        }
        (_, Undo::Quotas { entity, keys }) => {
            let limits = call.visitor.admin().await?.quotas().await.tried(ATTEMPT)?.remove(entity).unwrap_or_default();
            first_difference(keys, |key| limits.get(key).map(f64::to_string))
        }
        (_, Undo::Rules { created, deleted }) => {
            let present = call.visitor.admin().await?.acls(&ALL).await.tried(ATTEMPT)?;
            let removed = rules(created).into_iter().find(|rule| !present.contains(rule)).map(|rule| (rule, "removed"));
            let added =
                rules(deleted).into_iter().find(|rule| present.contains(rule)).map(|rule| (rule, "added again"));
            removed.or(added).map(|(rule, verb)| format!("The rule “{}” was {verb} since.", rule_text(&rule)))
        }
        _ => None,
    })
}

fn first_difference(keys: &[Difference], present: impl Fn(&str) -> Option<String>) -> Option<String> {
    let (key, now) = keys.iter().map(|key| (key, present(&key.name))).find(|(key, now)| key.after != *now)?;
    let [now, then] = [&now, &key.after].map(|value| value.as_deref().unwrap_or("not set"));
    Some(format!("{} has changed since: it is {now}, and this change left it {then}.", key.name))
}

/// Returns the principal who would gain a right.
fn beneficiary(undo: &Undo) -> Option<String> {
    let Undo::Rules { created, deleted } = undo else { return None };
    let granted = rules(deleted).into_iter().filter(|rule| rule.permission != Permission::Deny);
    let lifted = rules(created).into_iter().filter(|rule| rule.permission != Permission::Allow);
    granted.chain(lifted).next().map(|rule| rule.principal)
}

fn rules(stored: &[StoredRule]) -> Vec<Rule> {
    stored.iter().map(Rule::from).collect()
}
