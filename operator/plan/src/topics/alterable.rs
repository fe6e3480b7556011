//! Leaves the settings of existing topics alone that a cluster does not allow its KafkaTopics to change.

use std::collections::BTreeSet;

use ottla_crds::Condition;
use ottla_model::condition;

use super::{TopicCommand, path_of};
use crate::settings::ALTERABLE_SETTINGS;

/// Drops the changes of all other settings. Returns a warning if the resource asks for one of them.
pub(super) fn restrict(commands: &mut Vec<TopicCommand>, alterable: &BTreeSet<String>) -> Option<Condition> {
    let mut held = Vec::new();
    commands.retain_mut(|command| {
        let TopicCommand::Configure { set, remove } = command else { return true };
        held.extend(set.extract_if(.., |key, _| !alterable.contains(key)).map(|(key, _)| path_of(&key).to_string()));
        remove.retain(|key| alterable.contains(key));
        !set.is_empty() || !remove.is_empty()
    });
    (!held.is_empty()).then(|| {
        let message =
            format!("{}: not changed, because {ALTERABLE_SETTINGS} of the cluster does not allow it", held.join(", "));
        condition::warning("NotConfigurable", &message)
    })
}
