//! Changes to log levels. They apply immediately, to this process only, and produce no records.

use ottla_audit::{Action, Kind};
use ottla_metadata::decide::Refusal;
use ottla_metadata::decide::configs::{ConfigChange, Operation};
use ottla_metadata::image::Resource;
use ottla_wire::ErrorCode;

use crate::call::{Context, Loggers};

/// Changes log levels, and returns the result for each resource. A successful result is a `Refusal` with
/// `ErrorCode::None`.
pub(super) fn alter(
    context: &Context<'_>,
    resources: impl Iterator<Item = (Resource, Vec<ConfigChange>)>,
    validate_only: bool,
) -> impl Iterator<Item = (Resource, Refusal)> {
    resources.map(move |(resource, changes)| {
        // All or nothing: every change is validated before the first is applied.
        let checked = changes.iter().try_for_each(|change| check(context.view.hooks.loggers.as_ref(), change));
        let done = checked.and_then(|()| match validate_only {
            true => Ok(()),
            false => changes.iter().try_for_each(|change| set(context, &resource.name, change)),
        });
        (resource, done.err().unwrap_or_else(|| Refusal::silent(ErrorCode::None)))
    })
}

fn check(loggers: &dyn Loggers, change: &ConfigChange) -> Result<(), Refusal> {
    let verb = match &change.operation {
        Operation::Set(_) | Operation::Delete => {
            loggers.check(&change.name, level(change)).map_err(invalid)?;
            let message = "Removing the log level of the root logger is not allowed";
            let unset = change.operation == Operation::Delete && change.name == ROOT;
            return if unset { Err(Refusal::new(ErrorCode::InvalidRequest, message)) } else { Ok(()) };
        }
        Operation::Append(_) => "APPEND",
        Operation::Subtract(_) => "SUBTRACT",
    };
    let message = format!("{verb} operation is not allowed for the BROKER_LOGGER resource");
    Err(Refusal::new(ErrorCode::InvalidRequest, message))
}

fn set(context: &Context<'_>, node: &str, change: &ConfigChange) -> Result<(), Refusal> {
    let loggers = &context.view.hooks.loggers;
    let old = loggers.levels().into_iter().find(|(name, _)| *name == change.name).map(|(_, level)| level);
    // In capitals, a level would make this line match searches for errors.
    let [old, new] = [old, level(change)].map(|level| level.map(str::to_lowercase));
    // The event comes first, because the new level may silence its line.
    let event = context.event(Action::Alter, Kind::Logger, node);
    context.record(event.with(&change.name, old.as_deref(), new.as_deref()));
    loggers.set(&change.name, level(change)).map_err(invalid)
}

/// Kafka's name for the root logger, which has no parent to inherit a level from.
const ROOT: &str = "root";

fn invalid(message: String) -> Refusal {
    Refusal::new(ErrorCode::InvalidConfig, message)
}

fn level(change: &ConfigChange) -> Option<&str> {
    match &change.operation {
        Operation::Set(level) => Some(level),
        Operation::Delete | Operation::Append(_) | Operation::Subtract(_) => None,
    }
}
