//! Deletes a topic, or its oldest messages. Both show what goes and who uses it, and ask for the topic's name.

use ottla_advice::Severity;
use ottla_advice::topics::change::{of_deletion, of_loss, of_users};
use ottla_client::Admin;
use ottla_client::admin::retention::{Before, Cut, Cuts};
use ottla_client::consumer::Offsets;
use ottla_console_cluster::image::Topic;
use ottla_console_cluster::journal::{Change, Difference, Subject};
use ottla_console_cluster::kubernetes::Resource;
use ottla_console_cluster::{Action, Call, Operation, Operations, Preview, Problem, Reply, Tried, now};
use ottla_text::number::ungrouped;
use ottla_vocabulary::{Offset, Timestamp, TopicId};
use serde::Deserialize;
use ts_rs::TS;

use super::ages;
use super::draft::{Draft, topic_command};
use super::logs::{self, PREVIEW_WAIT};

const IRREVERSIBLE: &str = "Deleted messages cannot be put back.";
/// Brokers do not report their default of `ottla.trash.retention.ms`, and a full disk empties the trash early.
const ONLY_FROM_TRASH: &str = "The topic cannot be put back, unless the brokers keep it in their trash.";
const PROTECTION: &str = "ottla.deletion.protection";

/// The input of `topics/delete`.
#[derive(Debug, Deserialize, TS)]
pub(super) struct DeleteInput {
    topic: String,
}

/// The input of `topics/delete-records`.
#[derive(Debug, Deserialize, TS)]
pub(super) struct DeleteRecordsInput {
    topic: String,
    range: RecordRange,
}

/// The messages to delete. The values are the texts of the form's fields.
#[derive(Debug, Deserialize, TS)]
#[serde(rename_all = "kebab-case", tag = "kind")]
enum RecordRange {
    All,
    BeforeTime { time: String },
    BeforeOffset { partition: String, offset: String },
}

/// A range that has been checked against a topic.
struct Selection {
    numbers: Vec<i32>,
    before: Before,
    /// The options of the equivalent command.
    options: Vec<String>,
}

pub(super) async fn topic(call: &Call) -> Result<Reply, Problem> {
    let (action, view): (Action<DeleteInput>, _) = (call.json()?, call.view().await?);
    let name = action.input.topic.as_str();
    // DeleteTopics has no dry run, and a KafkaTopic is deleted with the console's rights.
    let (topic, allowed) = (view.topic(name)?, call.visitor.topic_operations(name).await?);
    let mut draft = begin(call, format!("Delete topic {name}"), topic, allowed).await?;
    draft.preview.command = Some(topic_command("delete", name, Vec::new()));
    let usage = logs::usage(call, &view, topic, PREVIEW_WAIT).await;
    draft.measure(of_deletion(&usage, usage.oldest.map(|time| call.zone.show(time)), now()));
    draft.preview = draft.preview.stands_on(Vec::from_iter(usage.readers.iter().map(|one| &one.group)));
    draft.explain(logs::hidden_readers(&view, topic));
    draft.explain([(Severity::Look, ONLY_FROM_TRASH.to_owned())]);
    // Otherwise the KafkaTopic would be deleted, and its topic would stay.
    let protection = call.visitor.admin().await?.topic_values(&[name], PROTECTION).await.unwrap_or_default();
    if protection.get(name).is_some_and(|value| value.trim().eq_ignore_ascii_case("true")) {
        draft = draft.invalid("This topic is protected from deletion.", format!("First set `{PROTECTION}` to false."));
    }
    let facts = call.cluster.platform().map(|platform| platform.facts());
    if facts.is_some_and(|facts| facts.topics.contains_key(name) && facts.shared_topics.contains(name)) {
        let reason = "Several KafkaTopics name this topic, so the operator would keep it.";
        draft = draft.invalid(reason, "First delete the KafkaTopics that do not manage it.");
    }
    let draft = draft.managed(call, (name, allowed.contains(Operation::DescribeConfigs)), Resource::delete).await;
    if !action.is_cleared(&draft.preview)? {
        return Ok(draft.preview.reply(()));
    }
    let done = if draft.write(call).await? {
        format!("The KafkaTopic is deleted. The operator deletes topic {name} in a few seconds.")
    } else {
        delete(&mut call.visitor.admin().await?, topic).await?;
        format!("Topic {name} is deleted.")
    };
    let entry = Change::new(Subject::Topic(name.to_owned()), format!("Deleted topic {name}."))
        .with_differences([Difference::new("partitions", Some(topic.partitions.len()), None)])
        .with_differences([Difference::new("messages", usage.messages, None)])
        .irreversible(ONLY_FROM_TRASH);
    draft.record(call, entry).await;
    Ok(draft.preview.done(done, ()))
}

pub(super) async fn records(call: &Call) -> Result<Reply, Problem> {
    let (action, view): (Action<DeleteRecordsInput>, _) = (call.json()?, call.view().await?);
    let name = action.input.topic.as_str();
    let topic = view.topic(name)?;
    let moment = action.moment();
    let Selection { numbers, before, options } = select(call, topic, &action.input.range, moment)?;
    let mut draft = begin(call, format!("Delete messages of {name}"), topic, view.operations(topic)).await?;
    draft.preview.command = Some(topic_command("delete-records", name, options));
    let mut admin = call.visitor.admin().await?;
    let (mut cuts, basis) =
        logs::cuts((&action, moment), admin.deletion_cuts(name, &numbers, before), are_within).await;
    draft.preview.basis = Some(basis);
    let loss = logs::loss(&view, topic, &cuts, numbers.len());
    if let Some(Cut { kept, end, .. }) = cuts.values().find(|cut| cut.end < cut.kept) {
        let rule = format!("must be at most the partition's end, {end}");
        return Err(Problem::invalid("offset", &rule, &kept.to_string(), "Enter a lower offset."));
    }
    cuts.retain(|_, cut| 0 < cut.offsets());
    // A visitor who may not read the policy learns of it from the brokers' refusal.
    let policy = admin.topic_values(&[name], "cleanup.policy").await.unwrap_or_default();
    if policy.get(name).is_some_and(|policy| policy == "compact") {
        let reason = "Brokers delete no messages of a topic that is only compacted.";
        draft = draft.invalid(reason, "Send a tombstone for each key, or add delete to its cleanup.policy.");
    } else if 0 < loss.unmeasured {
        draft = draft.invalid("A partition has no leader that answers.", "Try again when its broker is back.");
    } else if cuts.is_empty() {
        draft = draft.invalid("There is no message in this range.", "Choose another range.");
    } else {
        let usage = logs::usage(call, &view, topic, PREVIEW_WAIT).await;
        let time = before.time().map(|time| format!(", all older than {}", call.zone.show(time))).unwrap_or_default();
        draft.explain(of_loss(&loss, policy.get(name).is_none_or(|policy| policy.contains("compact")), &time));
        draft.measure(of_users(&usage, now()));
        draft.explain(logs::hidden_readers(&view, topic));
        draft.explain([(Severity::Look, IRREVERSIBLE.to_owned())]);
    }
    if !action.is_cleared(&draft.preview)? {
        return Ok(draft.preview.reply(()));
    }
    let before: Offsets = cuts.iter().map(|(number, cut)| ((name.to_owned(), *number), Offset(cut.kept))).collect();
    let deleted = admin.delete_records(&before).await;
    let starts = cuts
        .iter()
        .map(|(number, cut)| Difference::new(format!("start of partition {number}"), Some(cut.start), Some(cut.kept)));
    // Each leader deletes by itself, so an error in one partition leaves others changed.
    let is_partial = deleted.as_ref().is_err_and(|error| error.is_retriable());
    let what = if is_partial { "Began to delete messages" } else { "Deleted messages" };
    if deleted.is_ok() || is_partial {
        let entry = Change::new(Subject::Topic(name.to_owned()), format!("{what} of topic {name}."));
        ages::forget(call, topic);
        draft.record(call, entry.with_differences(starts).irreversible(IRREVERSIBLE)).await;
    }
    deleted.tried(format!("delete messages of topic {name}"))?;
    Ok(draft.preview.done(format!("The messages of {name} are deleted."), ()))
}

/// Returns true if the cuts of an earlier preview delete nothing that the form's range does not name now.
fn are_within(earlier: &Cuts, present: &Cuts) -> bool {
    earlier.len() == present.len() && earlier.values().zip(present.values()).all(|(was, is)| was.kept <= is.kept)
}

async fn begin(call: &Call, title: String, topic: &Topic, allowed: Operations) -> Result<Draft, Problem> {
    let preview = Preview::new(call, title).requires(allowed, Operation::Delete, &format!("topic {}", topic.name));
    let mut preview =
        logs::stand_on(preview.confirmed_by(&topic.name), &mut call.visitor.admin().await?, topic).await?;
    if !ottla_search::Masks::of_topic(&call.cluster.settings().masks, &topic.name, &[]).is_empty() {
        preview = preview.consequence(Severity::Look, "An export lacks the masked fields.");
    }
    Ok(match topic.is_internal {
        true => Draft::new(preview).invalid("Kafka keeps its own state in this topic.", "Leave the topic as it is."),
        false => Draft::new(preview),
    })
}

/// Deletes by id, so that a topic that has taken the name since the last image stays. Brokers before 2.8 have no ids.
async fn delete(admin: &mut Admin, topic: &Topic) -> Result<(), Problem> {
    let attempt = format!("delete topic {}", topic.name);
    if topic.id == TopicId::default() {
        return admin.delete_topic(&topic.name).await.tried(attempt);
    }
    let answers = admin.delete_topics_by_id(&[topic.id]).await.tried(&attempt)?;
    answers.into_values().collect::<Result<(), _>>().tried(attempt)
}

fn select(call: &Call, topic: &Topic, range: &RecordRange, now: Timestamp) -> Result<Selection, Problem> {
    let all = Selection { numbers: logs::numbers(topic), before: Before::End, options: vec!["--all".to_owned()] };
    match range {
        RecordRange::All => Ok(all),
        RecordRange::BeforeTime { time } => {
            let time = call.zone.parse("time", time, now)?.from;
            let text = jiff::Timestamp::from_millisecond(time.0).unwrap_or(jiff::Timestamp::MAX).to_string();
            let options = vec!["--before-time".to_owned(), text];
            Ok(Selection { before: Before::Time(time), options, ..all })
        }
        RecordRange::BeforeOffset { partition, offset } => {
            let rule = format!("must be a number from 0 to {}", all.numbers.len().saturating_sub(1));
            let number = ungrouped(partition.trim()).parse::<i32>().ok().filter(|number| all.numbers.contains(number));
            let number = number.ok_or_else(|| Problem::invalid("partition", &rule, partition, "Correct it."))?;
            let first = ungrouped(offset.trim()).parse::<i64>().ok().filter(|offset| 0 <= *offset);
            let first = first.ok_or_else(|| {
                Problem::invalid("offset", "must be a whole number", offset, "Enter the first offset that stays.")
            })?;
            let options = vec!["--partition".to_owned(), number.to_string(), "--before".to_owned(), first.to_string()];
            Ok(Selection { numbers: vec![number], before: Before::Offset(Offset(first)), options })
        }
    }
}
