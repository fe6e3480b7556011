//! The screen Topics: the list, the page of one topic, and the actions on topics.
//!
//! Reading order: `list` and `ages`; `page` and `logs`; then the actions, which share `fields` and `draft`.

mod ages;
mod create;
mod delete;
pub(crate) mod draft;
mod fields;
mod grow;
mod list;
mod logs;
mod page;
pub(crate) mod settings;
#[cfg(test)]
pub(crate) mod tests;

use ottla_console_cluster::{Call, Problem, Reply, Verb};

pub(crate) use self::settings::change_settings;
use crate::typescript::Types;

pub(crate) fn types(types: &mut Types) {
    types.add::<list::TopicList>().add::<page::TopicPage>().add::<page::PartitionRow>();
    types.add::<settings::Setting>().add::<settings::SettingsInput>().add::<create::CreateInput>();
    types.add::<grow::GrowInput>().add::<delete::DeleteInput>().add::<delete::DeleteRecordsInput>();
}

pub(crate) async fn route(call: &Call) -> Result<Reply, Problem> {
    match (call.verb, call.path().as_slice()) {
        (Verb::Get, []) => Box::pin(list::list(call)).await,
        (Verb::Get, [name]) => Box::pin(page::page(call, name)).await,
        (Verb::Get, [name, "partitions"]) => Box::pin(page::partitions(call, name)).await,
        (Verb::Get, [name, "settings"]) => Box::pin(settings::of_topic(call, name)).await,
        (Verb::Post, ["create"]) => Box::pin(create::create(call)).await,
        (Verb::Post, ["sample"]) => Box::pin(create::sample(call)).await,
        (Verb::Post, ["settings"]) => Box::pin(settings::change(call)).await,
        (Verb::Post, ["partitions"]) => Box::pin(grow::grow(call)).await,
        (Verb::Post, ["delete-records"]) => Box::pin(delete::records(call)).await,
        (Verb::Post, ["delete"]) => Box::pin(delete::topic(call)).await,
        _ => Err(call.unknown()),
    }
}
