//! The routes of the console, one module for each screen. A route answers one question that a screen asks; it does not
//! mirror Kafka's API.
//!
//! Each module has `route`, which takes a [`Call`], and `types`, which lists what it exchanges with the page for
//! [`typescript`]. Deliberately not here: sessions and the page's files (`console/program`), and observing a cluster
//! (`console/cluster`).

mod access;
mod brokers;
mod changes;
mod connectors;
mod groups;
mod jump;
mod live;
mod messages;
mod schemas;
mod through_resource;
mod today;
mod topics;
mod trash;
pub mod typescript;

use ottla_console_cluster::{Call, Problem, Reply};

use crate::typescript::Types;

/// Answers a request for `/api/clusters/<cluster>/<screen>/...`.
///
/// # Errors
/// If there is no such route, or the route fails.
pub async fn route(call: &Call) -> Result<Reply, Problem> {
    if !call.is_applying() {
        return dispatch(call).await;
    }
    // A change must reach the journal even if its visitor disconnects, which drops this future.
    let call = call.clone();
    let applying = tokio::spawn(async move { dispatch(&call).await });
    output(applying).await
}

/// Waits for a task. Only a runtime that shuts down cancels it, and that is about to drop the caller too.
pub async fn output<T>(task: tokio::task::JoinHandle<T>) -> T {
    match task.await {
        Err(error) if error.is_cancelled() => std::future::pending().await,
        result => result.expect("a task does not panic"),
    }
}

async fn dispatch(call: &Call) -> Result<Reply, Problem> {
    let result = match call.screen.as_str() {
        "today" => Box::pin(today::route(call)).await,
        "topics" => Box::pin(topics::route(call)).await,
        "trash" => Box::pin(trash::route(call)).await,
        "brokers" => Box::pin(brokers::route(call)).await,
        "groups" => Box::pin(groups::route(call)).await,
        "changes" => Box::pin(changes::route(call)).await,
        "live" => live::route(call),
        "messages" => Box::pin(messages::route(call)).await,
        "jump" => Box::pin(jump::route(call)).await,
        "access" => Box::pin(access::route(call)).await,
        "schemas" => Box::pin(schemas::route(call)).await,
        "connectors" => Box::pin(connectors::route(call)).await,
        _ => Err(call.unknown()),
    };
    result.map_err(|problem| call.cluster.explain(problem))
}

/// Returns the types of all screens.
pub fn types() -> Types {
    let mut types = Types::shared();
    today::types(&mut types);
    topics::types(&mut types);
    trash::types(&mut types);
    brokers::types(&mut types);
    groups::types(&mut types);
    changes::types(&mut types);
    live::types(&mut types);
    jump::types(&mut types);
    messages::types(&mut types);
    access::types(&mut types);
    schemas::types(&mut types);
    connectors::types(&mut types);
    types
}
