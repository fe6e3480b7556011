//! Adds partitions to a topic.

use ottla_advice::Severity;
use ottla_advice::topics::change::of_growth;
use ottla_console_cluster::journal::{Change, Difference, Subject};
use ottla_console_cluster::{Action, Call, Operation, Preview, Problem, Reply, Tried};
use serde::Deserialize;
use serde_json::json;
use ts_rs::TS;

use super::draft::{Draft, topic_command};
use super::fields::count;
use super::logs::{self, PAGE_WAIT};

const IRREVERSIBLE: &str = "A topic cannot lose partitions, so this cannot be put back.";

/// The input of `topics/partitions`.
#[derive(Debug, Deserialize, TS)]
pub(super) struct GrowInput {
    topic: String,
    /// The new number of partitions, as the text of the form's field.
    partitions: String,
}

pub(super) async fn grow(call: &Call) -> Result<Reply, Problem> {
    let (action, view): (Action<GrowInput>, _) = (call.json()?, call.view().await?);
    let name = action.input.topic.as_str();
    let (topic, mut admin) = (view.topic(name)?, call.visitor.admin().await?);
    let (allowed, present) = (view.operations(topic), topic.partitions.len() as i32);
    let wanted: i32 = count("partitions", &action.input.partitions)?.unwrap_or(present);
    let preview = Preview::new(call, format!("Add partitions to {name}"))
        .command(topic_command("alter", name, vec!["--partitions".to_owned(), wanted.to_string()]))
        .requires(allowed, Operation::Alter, &format!("topic {name}"));
    let mut draft = Draft::new(logs::stand_on(preview.stands_on(present), &mut admin, topic).await?);
    if topic.is_internal {
        let reason = "Kafka finds its own records in this topic by the number of partitions.";
        draft = draft.invalid(reason, "Leave the topic as it is.");
    } else if wanted <= present {
        let reason = format!("partitions must be more than the present {present}; got {wanted}.");
        draft = draft.invalid(reason, "Enter a higher number.");
    } else {
        draft = draft.validated(admin.check_partitions(name, wanted).await, &format!("Alter on topic {name}"))?;
    }
    draft.explain(of_growth(&logs::usage(call, &view, topic, PAGE_WAIT).await));
    let unseen = "At least one group that you may not see reads this topic.";
    draft.explain(view.hides_readers_of(topic).then(|| (Severity::Look, unseen.to_owned())));
    draft.explain([(Severity::Look, IRREVERSIBLE.to_owned())]);
    let sight = (name, allowed.contains(Operation::DescribeConfigs));
    let draft = draft.managed(call, sight, |resource| resource.change_spec(json!({"partitions": wanted}))).await;
    if !action.is_cleared(&draft.preview)? {
        return Ok(draft.preview.reply(()));
    }
    if !draft.write(call).await? {
        admin.create_partitions(name, wanted).await.tried(format!("add partitions to topic {name}"))?;
    }
    let entry = Change::new(Subject::Topic(name.to_owned()), format!("Added partitions to topic {name}."))
        .with_differences([Difference::new("partitions", Some(present), Some(wanted))])
        .irreversible(IRREVERSIBLE);
    draft.record(call, entry).await;
    let done = draft.report(format!("Topic {name} has {wanted} partitions now."));
    Ok(draft.preview.done(done, ()))
}
