//! The Groups screen: the list, one group with the cause of its lag, and the actions on it.
//!
//! A group's id is any string, even `..`, so it travels in the query or the body and never in the path.
//!
//! Reading order: `list`, `page`, `members`; then the actions `reset`, `offsets`, `delete` and `abort`.

mod abort;
mod delete;
pub(crate) mod list;
mod members;
pub(crate) mod offsets;
mod page;
mod reset;

use ottla_console_cluster::{Call, Problem, Reply, Verb};

use crate::typescript::Types;

pub(crate) fn types(types: &mut Types) {
    types.add::<list::GroupList>().add::<page::GroupPage>().add::<page::GroupRights>();
    types.add::<reset::MoveInput>().add::<offsets::MoveDetails>();
}

pub(crate) async fn route(call: &Call) -> Result<Reply, Problem> {
    match (call.verb, call.path().as_slice()) {
        (Verb::Get, []) => Box::pin(list::answer(call)).await,
        (Verb::Get, ["group"]) => Box::pin(page::answer(call)).await,
        (Verb::Get, ["rights"]) => Box::pin(page::rights(call)).await,
        (Verb::Post, ["move"]) => Box::pin(reset::act(call)).await,
        (Verb::Post, ["delete"]) => Box::pin(delete::act(call)).await,
        (Verb::Post, ["abort"]) => Box::pin(abort::act(call)).await,
        _ => Err(call.unknown()),
    }
}

/// Returns a name as an argument of a command. One that looks like an option is passed with the option `flag`.
fn argument(flag: &str, name: &str) -> String {
    if name.starts_with('-') { format!("{flag}={name}") } else { name.to_owned() }
}
