//! Deletes a group. Its offsets go to the journal, from which they can be put back.

use ottla_advice::{count, list};
use ottla_console_cluster::{Action, Call, Operation, Preview, Problem, Reply, Severity, Tried, command};

use super::offsets::Present;
use super::{argument, members};

/// Takes the group's id as its input.
pub(super) async fn act(call: &Call) -> Result<Reply, Problem> {
    let action: Action<String> = call.json()?;
    let id = action.input.as_str();
    let mut present = Present::observe(call, id).await?;
    let kind = present.group.as_ref().ok_or_else(|| Problem::not_found("group", id))?.kind;
    let line = command(["ottla", "groups", "delete", &argument("--group", id)]);
    let preview = Preview::new(call, format!("Delete group {id}")).command(&line).confirmed_by(id);
    let mut preview = present.pin(preview, &present.commits.keys().cloned().collect()).await?;
    // Committing the old offsets would create a consumer group, whose id a share group could not take again.
    let lasting = present.is_share().then_some("A share group cannot be put back.");
    let gone = present.commits.keys().map(|name| (name.clone(), None)).collect();
    if call.view().await.is_ok_and(|view| view.hides_topics_of(id)) {
        let text = "The group loses its place in topics that you may not see. Those offsets cannot be put back.";
        preview = preview.consequence(Severity::ActNow, text);
    }
    if !present.commits.is_empty() {
        let topics: std::collections::BTreeSet<&str> = present.commits.keys().map(|name| name.0.as_str()).collect();
        let text = format!(
            "The {kind} group loses its place in {} of {}. Members that join later start where their reset policy says.",
            count(present.commits.len(), "partition"),
            list(topics)
        );
        preview = preview.consequence(Severity::ActNow, text);
        preview = match lasting {
            Some(reason) => preview.consequence(Severity::Note, reason),
            None => present.promise(preview, &gone),
        };
    }
    preview = preview.requires(call.visitor.group_operations(id).await?, Operation::Delete, &format!("group {id}"));
    let preview = members::require_still(call, preview, present.group.as_ref()).await;
    if !action.is_cleared(&preview)? {
        return Ok(preview.reply(()));
    }
    present.admin.delete_group(id).await.tried(format!("delete group {id}"))?;
    let what = format!("Deleted group {id}.");
    let mut change = present.change(what.clone(), &gone).with_command(line);
    if let Some(reason) =
        lasting.or(present.commits.is_empty().then_some("The group had no offsets that its deleter could see."))
    {
        change = change.irreversible(reason);
    }
    call.cluster.journal().record(call.visitor.principal(), change).await;
    call.cluster.refresh().await;
    Ok(preview.done(what, ()))
}
