//! Previews the restore of a deleted topic, and starts it. A visitor consents to one list of losses: if the plan has
//! other losses by the time of the click, nothing is changed.

use std::hash::{DefaultHasher, Hash, Hasher};

use ottla_advice::count;
use ottla_backup::undelete::{self, Loss, Obstacle, Options, Plan};
use ottla_console_cluster::journal::{Change, Subject};
use ottla_console_cluster::{Action, Call, Operation, Preview, Problem, Reply, Severity, sentence};
use ottla_search::Masks;
use ottla_vocabulary::TopicName;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{jobs, thread};
use crate::topics::draft::topic_command;

/// The losses that a preview lists. A topic may have one for each partition.
const LOSSES_MAX: usize = 100;

/// The input of `trash/restore`.
#[derive(Debug, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct RestoreInput {
    id: String,
    name: String,
    skips_groups: bool,
    includes_open_transactions: bool,
    /// True if the restored topic has no limit on the age or the size of its records.
    #[serde(default)]
    keeps_expired_records: bool,
    /// The `losses` of the preview to which the visitor consents.
    accepted_losses: Option<String>,
}

/// The choices that a plan leaves to the visitor.
#[derive(Debug, Default, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct RestoreDetails {
    /// A hash of the losses, if there are any.
    losses: Option<String>,
    has_open_transactions: bool,
    has_expired_records: bool,
}

pub(super) async fn act(call: &Call) -> Result<Reply, Problem> {
    let action: Action<RestoreInput> = call.json()?;
    let input = &action.input;
    let name = input.name.trim();
    if let Err(error) = TopicName::new(name) {
        return Err(Problem::invalid("name", "must be a topic's name", name, sentence(&error.to_string())));
    }
    let allowed = call.view().await?.cluster_operations();
    let preview =
        Preview::new(call, format!("Restore topic {name}")).requires(allowed, Operation::Alter, "the cluster");
    // Without that right, the brokers would refuse the plan too.
    if preview.refusal.is_some() && !action.is_cleared(&preview)? {
        return Ok(preview.reply(RestoreDetails::default()));
    }
    let id = super::find(&super::observe(call).await?, &input.id)?.id;
    let options = Options {
        name: Some(name.to_owned()),
        skips_groups: input.skips_groups,
        includes_open_transactions: input.includes_open_transactions,
        config: input.settings().map(|(key, value)| (key.to_owned(), value.to_owned())).collect(),
        ..Options::default()
    };
    let planning = thread::run(call, "plan the restore", move |cluster| async move {
        Box::pin(undelete::plan(&cluster, id, &options)).await
    });
    let plan = planning.await?;
    let details = details(&plan.verdict.losses);
    let is_accepted = details.losses.is_some() && details.losses == input.accepted_losses;
    let command = command(&plan, input, is_accepted);
    let mut preview = check(call, explain(preview, &plan), &plan).command(&command);
    if details.losses.is_some() && !is_accepted {
        preview = preview.refused("The restore would be incomplete.", "Remove the causes, or accept these losses.");
    }
    if !action.is_cleared(&preview)? {
        return Ok(preview.reply(details));
    }
    let source = plan.deleted.name.clone();
    let renaming = if source == name { String::new() } else { format!(" as {name}") };
    let change = Change::new(Subject::Topic(name.to_owned()), format!("Began to restore topic {source}{renaming}."));
    jobs::start(call, plan, Change { other_topics: vec![source], ..change.with_command(command) })?;
    Ok(preview.done(format!("The restore of topic {name} has begun."), details))
}

impl RestoreInput {
    /// Returns the settings that replace those of the deleted topic.
    fn settings(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        [("retention.ms", "-1"), ("retention.bytes", "-1")].into_iter().filter(|_| self.keeps_expired_records)
    }
}

fn details(losses: &[Loss]) -> RestoreDetails {
    let mut hasher = DefaultHasher::new();
    format!("{losses:?}").hash(&mut hasher);
    RestoreDetails {
        losses: (!losses.is_empty()).then(|| format!("{:x}", hasher.finish())),
        has_open_transactions: losses.iter().any(|loss| matches!(loss, Loss::OpenTransaction { .. })),
        has_expired_records: losses.iter().any(|loss| matches!(loss, Loss::Expired { .. })),
    }
}

fn command(plan: &Plan, input: &RestoreInput, is_accepted: bool) -> String {
    let mut options = vec![format!("--id={}", plan.deleted.id)];
    options.extend((plan.name != plan.deleted.name).then(|| format!("--as={}", plan.name)));
    options.extend(input.skips_groups.then(|| "--skip-groups".to_owned()));
    options.extend(input.includes_open_transactions.then(|| "--include-open-transactions".to_owned()));
    options.extend(input.settings().map(|(key, value)| format!("--config={key}={value}")));
    options.extend(is_accepted.then(|| format!("--accept-loss={}", plan.verdict.loss_names())));
    topic_command("restore", &plan.deleted.name, options)
}

fn explain(mut preview: Preview, plan: &Plan) -> Preview {
    let losses = &plan.verdict.losses;
    for loss in losses.iter().take(LOSSES_MAX) {
        preview = preview.consequence(Severity::ActNow, sentence(&loss.to_string()));
    }
    if LOSSES_MAX < losses.len() {
        let text = format!("There are {} losses in all. The command lists them with `--dry-run`.", losses.len());
        preview = preview.consequence(Severity::ActNow, text);
    }
    let further = plan.verdict.obstacles.iter().skip(1).map(ToString::to_string);
    for text in further.chain(plan.verdict.warnings.iter().cloned()) {
        preview = preview.consequence(Severity::Look, sentence(&text));
    }
    let partitions = count(plan.deleted.partitions, "partition");
    let groups = count(plan.groups.len(), "group");
    preview
        .consequence(Severity::Note, format!("Restores {partitions}, the settings, and the offsets of {groups}."))
        .consequence(Severity::Note, "Producers cannot write until the copy is complete. Stay logged in until then.")
}

fn check(call: &Call, preview: Preview, plan: &Plan) -> Preview {
    let masks = |topic: &str| Masks::of_topic(&call.cluster.settings().masks, topic, &[]);
    if !masks(&plan.name).covers(&masks(&plan.deleted.name)) {
        let reason = format!("Topic {} has masks that {} lacks.", plan.deleted.name, plan.name);
        return preview.refused(reason, "Choose a name with the same masks.");
    }
    let Some(obstacle) = plan.verdict.obstacles.first() else { return preview };
    let remedy = match obstacle {
        Obstacle::NameTaken(_) | Obstacle::OtherRestore(_) => "You can restore it under another name.",
        Obstacle::RunningGroup(_) => "You can also leave the groups' offsets out.",
        Obstacle::NoRoom { .. } => "Brokers shows the use of each volume.",
        Obstacle::Refused(_) => "If a setting is the cause, run the command with `--config KEY=VALUE`.",
    };
    preview.refused(sentence(&obstacle.to_string()), remedy)
}
