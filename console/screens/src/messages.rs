//! Messages: searching a topic, following it, opening one message, exporting, and sending.
//!
//! Everything is read and written as the visitor, so the brokers decide. All content passes through a decoder of
//! `console/search`, which applies the masks. Lines, filters and contents never reach a log or the journal.
//!
//! Reading order: `reader`, `crew`, `plan`, `search`; then `live`, `open`, `export`, `send`, `copy`.

mod crew;
mod plan;
mod reader;
mod shown;
mod slots;

mod copy;
mod export;
mod live;
mod open;
mod search;
mod send;

use ottla_console_cluster::{Call, Problem, Reply, Verb};

use crate::typescript::Types;

pub(crate) fn types(types: &mut Types) {
    types.add::<search::Query>().add::<search::Step>().add::<open::Opened>().add::<Topics>();
    types.add::<send::Draft>().add::<export::Progress>().add::<copy::Selection>();
}

pub(crate) async fn route(call: &Call) -> Result<Reply, Problem> {
    match (call.verb, call.path().as_slice()) {
        (Verb::Get, ["topics"]) => topics(call).await,
        (Verb::Post, ["search"]) => Box::pin(search::route(call)).await,
        (Verb::Post, ["live"]) => Box::pin(live::route(call)).await,
        (Verb::Get, ["one"]) => Box::pin(open::route(call)).await,
        (Verb::Get, ["bytes"]) => Box::pin(open::download(call)).await,
        (Verb::Get, ["export"]) => Box::pin(export::route(call)).await,
        (Verb::Post, ["export"]) => Box::pin(export::follow(call)).await,
        (Verb::Post, ["send"]) => Box::pin(send::route(call)).await,
        (Verb::Post, ["copy"]) => Box::pin(copy::route(call)).await,
        _ => Err(call.unknown()),
    }
}

/// The topics that the search line offers.
const TOPICS_MAX: usize = 8;

/// The topics whose names contain what was typed, those that begin with it first.
#[derive(Debug, serde::Serialize, ts_rs::TS)]
#[ts(rename = "TopicNames")]
struct Topics {
    names: Vec<String>,
    /// The sentence before any search.
    sentence: String,
}

async fn topics(call: &Call) -> Result<Reply, Problem> {
    let (view, typed) = (call.view().await?, call.query("q").unwrap_or_default());
    let names = view.topics().map(|topic| &*topic.name);
    let is_offered = |name: &&str| name.contains(typed) && (!name.starts_with('_') || typed.starts_with('_'));
    let mut names: Vec<&str> = names.filter(is_offered).collect();
    names.sort_by_key(|name| !name.starts_with(typed));
    let first = names.iter().take(TOPICS_MAX).map(|name| (*name).to_owned());
    Ok(Reply::json(&Topics { names: first.collect(), sentence: ottla_advice::messages::describe_start(names.len()) }))
}
