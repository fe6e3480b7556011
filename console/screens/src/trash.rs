//! The deleted topics that the brokers still keep: their list, and purging one. Every request is the visitor's own, and
//! is made by the same code as for `ottla topics`.
//!
//! Reading order: this file, `restore`, `jobs`, `thread`.

mod jobs;
mod restore;
mod thread;

use ottla_advice::count;
use ottla_backup::undelete::{self, Deleted, Trash};
use ottla_console_cluster::journal::{Change, Subject};
use ottla_console_cluster::{
    Action, Call, Exact, Operation, Page, Preview, Problem, Refusal, Reply, Severity, Time, Verb, sentence,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use self::jobs::{Jobs, RestoreJob};
use crate::topics::draft::topic_command;
use crate::typescript::Types;

/// The deleted topics, newest first.
#[derive(Debug, Serialize, TS)]
struct TrashList {
    sentence: String,
    warning: Option<String>,
    /// The reason why nothing can be restored or purged.
    refusal: Option<Refusal>,
    page: Page<DeletedRow>,
}

#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct DeletedRow {
    id: String,
    name: String,
    partitions: usize,
    /// `null` if no broker has reported a copy of some partition.
    bytes: Option<Exact>,
    deleted_at: Time,
    expires_at: Time,
}

/// The input of `trash/purge`.
#[derive(Debug, Deserialize, TS)]
struct PurgeInput {
    id: String,
}

pub(crate) fn types(types: &mut Types) {
    types.add::<TrashList>().add::<PurgeInput>().add::<RestoreJob>();
    types.add::<restore::RestoreInput>().add::<restore::RestoreDetails>();
}

pub(crate) async fn route(call: &Call) -> Result<Reply, Problem> {
    match (call.verb, call.path().as_slice()) {
        (Verb::Get, []) => Box::pin(deleted_topics(call)).await,
        (Verb::Get, ["restores"]) => Box::pin(jobs::list(call)).await,
        (Verb::Post, ["restore"]) => Box::pin(restore::act(call)).await,
        (Verb::Post, ["purge"]) => Box::pin(purge(call)).await,
        _ => Err(call.unknown()),
    }
}

async fn deleted_topics(call: &Call) -> Result<Reply, Problem> {
    let window = call.window(&["-deleted"])?;
    let allowed = call.view().await?.cluster_operations();
    let trash = observe(call).await?;
    let topics: Vec<&Deleted> = trash.topics.iter().filter(|topic| window.admits(&topic.name)).collect();
    let page = window.page_by_key(topics, |topic| topic.deleted_at).map(|topic| DeletedRow {
        id: topic.id.to_string(),
        name: topic.name.clone(),
        partitions: topic.partitions,
        bytes: (topic.partitions <= topic.copies.len()).then(|| topic.bytes().into()),
        deleted_at: Time(topic.deleted_at),
        expires_at: Time(topic.expires_at),
    });
    let sentence = match trash.topics.len() {
        0 => "No deleted topic was found.".to_owned(),
        number => format!("The brokers keep {}.", count(number, "deleted topic")),
    };
    let refusal = Refusal::of_read_only(call).or_else(|| Refusal::of_right(allowed, Operation::Alter, "the cluster"));
    Ok(Reply::json(&TrashList { sentence, warning: silence(&trash), refusal, page }))
}

async fn purge(call: &Call) -> Result<Reply, Problem> {
    let action: Action<PurgeInput> = call.json()?;
    let allowed = call.view().await?.cluster_operations();
    let trash = observe(call).await?;
    let deleted = find(&trash, &action.input.id)?;
    let name = &deleted.name;
    let id = deleted.id;
    let command = topic_command("purge", name, vec![format!("--id={id}")]);
    let mut preview = Preview::new(call, format!("Purge deleted topic {name}"))
        .requires(allowed, Operation::Alter, "the cluster")
        .consequence(Severity::ActNow, "Erases its messages and its groups' offsets. It can no longer be restored.")
        .consequence(Severity::Note, "A live topic of the same name is not touched.")
        .command(&command)
        .stands_on(id)
        .confirmed_by(name);
    if let Some(warning) = silence(&trash) {
        preview = preview.consequence(Severity::Look, warning);
    }
    if call.cluster.part::<Jobs>().is_restoring(&action.input.id) {
        preview = preview.refused("This topic is being restored.", "Wait until the restore has ended.");
    }
    if !action.is_cleared(&preview)? {
        return Ok(preview.reply(()));
    }
    let attempt = format!("purge topic {name}");
    let purged = thread::run(call, &attempt, move |cluster| async move { undelete::purge(&cluster, id).await }).await;
    // Each broker erases by itself, so a failure may leave only some of the copies.
    let verb = if purged.is_ok() { "Purged" } else { "Tried to purge" };
    let change = Change::new(Subject::Topic(name.clone()), format!("{verb} deleted topic {name}."));
    record(call, change.with_command(command).irreversible("Purged messages cannot be put back.")).await;
    purged.map(|()| preview.done(format!("Deleted topic {name} is purged."), ()))
}

async fn observe(call: &Call) -> Result<Trash, Problem> {
    thread::run(call, "list the deleted topics", |cluster| async move { undelete::list(&cluster).await }).await
}

/// Finds a topic by its id, because several deleted topics may have one name.
fn find<'a>(trash: &'a Trash, id: &str) -> Result<&'a Deleted, Problem> {
    let missing = || Problem::not_found("deleted topic", id).with_remedy("It may have expired. Reload the list.");
    trash.topics.iter().find(|topic| topic.id.to_string() == id).ok_or_else(missing)
}

fn silence(trash: &Trash) -> Option<String> {
    undelete::silence(&trash.silent).as_deref().map(sentence)
}

async fn record(call: &Call, change: Change) {
    Box::pin(call.cluster.journal().record(call.visitor.principal(), change)).await;
}
