//! Previews and commits new offsets of a group, for a move and for putting one back.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use ottla_advice::PartitionName;
use ottla_client::admin::groups::{Commits, Group};
use ottla_client::admin::reset::{Destination, Reset, ResetError};
use ottla_client::{Admin, ClientError, Offset, Offsets};
use ottla_console_cluster::journal::{Change, Difference, MovedOffset, Subject, Undo, can_keep};
use ottla_console_cluster::{Action, Call, Exact, Operation, Outcome, Preview, Problem, Severity, Tried, command};
use ottla_http::StatusCode;
use ottla_observer::reset::{consequences, shift, topic_ids};
use serde::Serialize;
use ts_rs::TS;

use super::{argument, members};

/// The rows of a preview. The consequences count all partitions.
const ROWS_MAX: usize = 200;

/// The table of before and after.
#[derive(Debug, Default, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(crate) struct MoveDetails {
    /// The time that a phrase stands for, in full.
    pub(super) time: Option<String>,
    /// The largest move first.
    rows: Vec<MoveRow>,
    more_rows: usize,
}

#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct MoveRow {
    topic: String,
    partition: i32,
    before: Option<Exact>,
    after: Option<Exact>,
    /// The messages that are skipped, or read again if negative.
    shift: Option<Exact>,
}

/// A group as it is now, with the visitor's connection.
pub(super) struct Present<'a> {
    pub(super) id: &'a str,
    /// `None` if it does not exist.
    pub(super) group: Option<Group>,
    pub(super) commits: Commits,
    /// The ids of the topics that the action is about.
    topic_ids: BTreeMap<String, String>,
    pub(super) admin: Admin,
}

/// The offsets to write.
#[derive(Default)]
pub(super) struct Plan {
    pub(super) resets: Vec<Reset>,
    /// The metadata to attach to new offsets.
    metadata: BTreeMap<PartitionName, String>,
    /// The offsets to delete.
    deleted: BTreeSet<PartitionName>,
}

impl<'a> Present<'a> {
    pub(super) async fn observe(call: &Call, id: &'a str) -> Result<Present<'a>, Problem> {
        let (mut admin, attempt) = (call.visitor.admin().await?, format!("read group {id}"));
        let group = admin.group(id).await.tried(&attempt)?;
        let commits = if group.as_ref().is_some_and(Group::is_share) {
            let offsets = admin.offsets_of_group(id, true).await.tried(&attempt)?;
            offsets.into_iter().map(|(name, offset)| (name, (offset, String::new()))).collect()
        } else {
            admin.group_commits(id).await.tried(&attempt)?
        };
        Ok(Present { id, group, commits, topic_ids: BTreeMap::new(), admin })
    }

    /// Notes the partitions that the action is about. Their offsets and their topics must not change before it is applied.
    pub(super) async fn pin(&mut self, preview: Preview, names: &BTreeSet<PartitionName>) -> Result<Preview, Problem> {
        self.topic_ids = topic_ids(&mut self.admin, names.iter()).await.tried("read the group's topics")?;
        let commits = Vec::from_iter(names.iter().map(|name| (name, self.commits.get(name))));
        Ok(preview.stands_on((&self.topic_ids, commits)))
    }

    pub(super) fn is_share(&self) -> bool {
        self.group.as_ref().is_some_and(Group::is_share)
    }

    pub(super) fn offset(&self, name: &PartitionName) -> Option<Offset> {
        self.commits.get(name).map(|(offset, _)| *offset)
    }

    pub(super) async fn plan(&mut self, names: &BTreeSet<PartitionName>, to: &Destination) -> Result<Plan, Problem> {
        let current: Offsets = self.commits.iter().map(|(name, (offset, _))| (name.clone(), *offset)).collect();
        let attempt = "find the new offsets";
        let resets = self.admin.plan_reset(&current, names, to).await.map_err(|error| match error {
            ResetError::Client(error) => Problem::of_client(attempt, &error),
            ResetError::NothingToShift((topic, number)) => {
                let answer = format!("The group has no offset in {topic}-{number} that could be shifted.");
                Problem::new(StatusCode::UNPROCESSABLE_ENTITY, attempt, answer, "Choose a time or an offset instead.")
            }
            ResetError::NoEnds((topic, number)) => {
                let answer = format!("The leader of {topic}-{number} does not report its offsets.");
                Problem::new(StatusCode::SERVICE_UNAVAILABLE, attempt, answer, "Try again in a moment.")
            }
        })?;
        Ok(Plan { resets, ..Plan::default() })
    }

    /// Returns the entry for the journal, given the new offset of each partition that changes.
    pub(super) fn change(&self, what: String, new: &BTreeMap<PartitionName, Option<Offset>>) -> Change {
        let mut topics: BTreeMap<String, Vec<MovedOffset>> = BTreeMap::new();
        for (name, after) in new {
            let metadata = self.commits.get(name).map(|(_, metadata)| metadata.clone()).unwrap_or_default();
            let (before, after) = (self.offset(name).map(|offset| offset.0), after.map(|offset| offset.0));
            topics.entry(name.0.clone()).or_default().push(MovedOffset { partition: name.1, before, after, metadata });
        }
        let differences = new
            .iter()
            .map(|(name, after)| Difference::new(format!("{}-{}", name.0, name.1), self.offset(name), *after));
        let change = Change::new(Subject::Group(self.id.to_owned()), what).with_differences(differences);
        let change = Change { other_topics: topics.keys().cloned().collect(), ..change };
        change.with_undo(Undo::Offsets { topics, topic_ids: self.topic_ids.clone() })
    }

    /// Says whether the journal can put these new offsets back.
    pub(super) fn promise(&self, preview: Preview, new: &BTreeMap<PartitionName, Option<Offset>>) -> Preview {
        if can_keep(&self.change(String::new(), new)) {
            let text = "Changes can put the old offsets back for up to 30 days, unless later actions need the room.";
            preview.consequence(Severity::Note, text)
        } else {
            preview.consequence(Severity::Look, "The old offsets are too many to keep, so they cannot be put back.")
        }
    }

    /// Completes a preview, and commits the offsets if the action is to be applied. `what` is the journal's sentence.
    pub(super) async fn carry_out<Input: Sync>(
        mut self,
        (call, action): (&Call, &Action<Input>),
        (mut preview, what): (Preview, String),
        plan: &Plan,
    ) -> Result<Outcome<MoveDetails>, Problem> {
        let moved = plan.resets.iter().filter(|one| one.old != Some(one.new));
        let moved = moved.map(|one| (one.partition.clone(), Some(one.new)));
        let new: BTreeMap<_, _> = moved.chain(plan.deleted.iter().map(|name| (name.clone(), None))).collect();
        for (severity, text) in consequences(&plan.resets, plan.deleted.len()) {
            preview = preview.consequence(severity, text);
        }
        preview = self.check_rights(call, self.promise(preview.stands_on(&new), &new), plan).await?;
        preview = members::require_still(call, preview, self.group.as_ref()).await;
        if new.is_empty() {
            preview = preview.refused("The group is at these offsets already.", "Nothing needs to be moved.");
        }
        let details = self.details(plan);
        if !action.is_cleared(&preview)? {
            return Ok(preview.outcome(details));
        }
        let written = self.write(plan, &new).await;
        // Brokers commit each partition on its own, so a failed request may have moved some.
        let made = match &written {
            Ok(()) => new,
            Err(_) => {
                let now = Present::observe(call, self.id).await.ok();
                new.into_iter().filter(|(name, new)| now.as_ref().is_some_and(|now| now.offset(name) == *new)).collect()
            }
        };
        if !made.is_empty() {
            let change = Change { command: preview.command.clone(), ..self.change(what.clone(), &made) };
            call.cluster.journal().record(call.visitor.principal(), change).await;
            call.cluster.forget_samples(self.id);
            call.cluster.refresh().await;
        }
        written.tried(format_args!("set the offsets of group {}", self.id)).map_err(|problem| {
            let has_joined = matches!(problem.error_name.as_deref(), Some("UNKNOWN_MEMBER_ID" | "NON_EMPTY_GROUP"));
            if has_joined { problem.with_remedy("A member has just joined. Stop it, and try again.") } else { problem }
        })?;
        Ok(Outcome { done: Some(what), ..preview.outcome(details) })
    }

    async fn check_rights(&mut self, call: &Call, mut preview: Preview, plan: &Plan) -> Result<Preview, Problem> {
        let (allowed, resource) = (call.visitor.group_operations(self.id).await?, format!("group {}", self.id));
        preview = preview.requires(allowed, Operation::Read, &resource);
        if !plan.deleted.is_empty() {
            preview = preview.requires(allowed, Operation::Delete, &resource);
        }
        let names = plan.resets.iter().map(|one| &one.partition).chain(&plan.deleted);
        let topics = Vec::from_iter(names.map(|name| name.0.as_str()).collect::<BTreeSet<_>>());
        for (topic, allowed) in self.admin.topic_operations(&topics).await.tried("check your rights")? {
            preview = preview.requires(allowed, Operation::Read, &format!("topic {topic}"));
        }
        Ok(preview)
    }

    async fn write(&mut self, plan: &Plan, new: &BTreeMap<PartitionName, Option<Offset>>) -> Result<(), ClientError> {
        let offsets: Offsets = new.iter().filter_map(|(name, offset)| Some((name.clone(), (*offset)?))).collect();
        if self.is_share() {
            return self.admin.set_offsets_of_group(self.id, true, &offsets).await;
        }
        let metadata = |name: &PartitionName| plan.metadata.get(name).cloned().unwrap_or_default();
        let commits: Commits = offsets.iter().map(|(name, offset)| (name.clone(), (*offset, metadata(name)))).collect();
        if !commits.is_empty() {
            self.admin.set_group_commits(self.id, &commits).await?;
        }
        if !plan.deleted.is_empty() {
            self.admin.delete_group_offsets(self.id, &plan.deleted).await?;
        }
        Ok(())
    }

    fn details(&self, plan: &Plan) -> MoveDetails {
        let row = |name: &PartitionName, reset: Option<&Reset>| MoveRow {
            topic: name.0.clone(),
            partition: name.1,
            before: self.offset(name).map(Exact::from),
            after: reset.map(|one| one.new.into()),
            shift: reset.map(shift).map(Exact),
        };
        let moved = plan.resets.iter().map(|one| row(&one.partition, Some(one)));
        let mut rows: Vec<MoveRow> = moved.chain(plan.deleted.iter().map(|name| row(name, None))).collect();
        if ROWS_MAX < rows.len() {
            rows.sort_by_key(|row| std::cmp::Reverse(row.shift.map_or(i64::MAX, |shift| shift.0.abs())));
        }
        let more_rows = rows.len().saturating_sub(ROWS_MAX);
        rows.truncate(ROWS_MAX);
        MoveDetails { time: None, rows, more_rows }
    }
}

/// Previews or applies the offsets that a group had before a change, unless it has committed since or a topic is
/// no longer the same.
pub(crate) async fn put_back<Input: Sync>(
    call: &Call,
    action: &Action<Input>,
    id: &str,
    (topics, ids): (&BTreeMap<String, Vec<MovedOffset>>, &BTreeMap<String, String>),
) -> Result<Outcome<MoveDetails>, Problem> {
    let mut present = Present::observe(call, id).await?;
    let moved = topics.iter().flat_map(|(topic, all)| all.iter().map(|one| ((topic.clone(), one.partition), one)));
    let mut moved: BTreeMap<PartitionName, &MovedOffset> = moved.collect();
    let preview = Preview::new(call, format!("Put back the offsets of group {id}"));
    let mut preview = present.pin(preview, &moved.keys().cloned().collect()).await?;
    for topic in topics.keys() {
        if present.topic_ids.get(topic).is_none_or(|now| ids.get(topic).is_some_and(|then| then != now)) {
            let reason =
                format!("Topic {topic} was deleted since, and its old offsets fit no other topic of that name.");
            preview = preview.refused(reason, "The command, if there is one, puts back those of the other topics.");
            moved.retain(|name, _| name.0 != *topic);
        }
    }
    let old: Offsets = moved.iter().filter_map(|(name, one)| Some((name.clone(), Offset(one.before?)))).collect();
    let mut plan = present.plan(&old.keys().cloned().collect(), &Destination::Each(old)).await?;
    plan.metadata = moved.iter().map(|(name, one)| (name.clone(), one.metadata.clone())).collect();
    let new_ones = moved.iter().filter(|(name, one)| one.before.is_none() && present.commits.contains_key(*name));
    // A share group's offsets cannot be deleted for single partitions.
    plan.deleted = new_ones.filter(|_| !present.is_share()).map(|(name, _)| name.clone()).collect();
    preview.command = Some(commands(id, &plan)).filter(|lines| !lines.is_empty());
    if let Some(one) = plan.resets.iter().find(|one| 0 < shift(one) && !ids.contains_key(&one.partition.0)) {
        let reason = format!(
            "This would skip messages, and the entry does not show that {} is still the same topic.",
            one.partition.0
        );
        preview = preview.refused(reason, "If the topic was not created anew since, run the command.");
    }
    if let Some((name, one)) = moved.iter().find(|(name, one)| present.offset(name).map(|now| now.0) != one.after) {
        let text = |offset: Option<i64>| offset.map_or("no offset".to_owned(), |offset| format!("offset {offset}"));
        let (now, then) = (text(present.offset(name).map(|now| now.0)), text(one.after));
        preview = preview.refused(
            format!("The group has moved since: in {}-{} it has {now}, and the change left {then}.", name.0, name.1),
            "To go back anyway, run the command, or move the offsets on the group's page.",
        );
    }
    present.carry_out((call, action), (preview, format!("Put back the offsets of group {id}.")), &plan).await
}

/// Returns the commands that write a plan. The topics exist, so their names are harmless in a here-document.
fn commands(id: &str, plan: &Plan) -> String {
    let group = argument("--group", id);
    let mut lines = Vec::new();
    if !plan.resets.is_empty() {
        let mut text = command(["ottla", "groups", "reset-offsets", &group, "--from-file", "/dev/stdin", "--execute"]);
        text.push_str(" <<'END'");
        for Reset { partition: (topic, number), new, .. } in &plan.resets {
            write!(text, "\n{topic},{number},{new}").expect("a string takes any text");
        }
        lines.push(text + "\nEND");
    }
    if !plan.deleted.is_empty() {
        let topics = plan.deleted.iter().map(|(topic, number)| format!("--topic={topic}:{number}"));
        lines.push(command(["ottla", "groups", "delete-offsets", &group].map(str::to_owned).into_iter().chain(topics)));
    }
    lines.join("\n")
}
