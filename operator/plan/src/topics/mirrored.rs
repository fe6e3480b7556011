//! Keeps the retention that a mirror has given its copy, where the KafkaTopic omits it. The brokers' defaults could delete
//! records before the mirror sets it again.

use std::collections::{BTreeMap, BTreeSet};

use ottla_crds::raw::KafkaTopic;
use ottla_crds::{Condition, Status};
use ottla_mirroring::topics::{affects_retention, keeps_less};
use ottla_model::condition;
use ottla_vocabulary::Uuid;
use serde_json::json;

use super::{ObservedTopic, TopicCommand, TopicPlan, settings, topic_id};

const REASON: &str = "MirroredConfig";

/// The facts from the runs topics of the native mirrors that write to a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Mirrored {
    /// The topics that they have written to.
    pub copies: BTreeSet<Uuid>,
    /// The brokers' defaults, as far as the runs topics inherit them.
    pub defaults: BTreeMap<String, String>,
}

impl TopicPlan {
    /// Returns whether the plan removes a setting that a mirror's copy must keep.
    pub fn resets_retention(&self) -> bool {
        self.commands.iter().any(|command| match command {
            TopicCommand::Configure { remove, .. } => remove.iter().any(|key| affects_retention(key)),
            _ => false,
        })
    }

    /// Leaves those settings alone, and keeps all other changes.
    pub fn postpone_retention(&mut self) {
        self.commands.retain_mut(|command| {
            let TopicCommand::Configure { set, remove } = command else { return true };
            remove.retain(|key| !affects_retention(key));
            !set.is_empty() || !remove.is_empty()
        });
    }
}

/// Makes the resource of a copy ask for the retention that it omits, and returns a warning if there is any.
pub(super) fn keep(resource: &mut KafkaTopic, observed: &ObservedTopic, mirrored: &Mirrored) -> Option<Condition> {
    // The last warning lists the kept values, so that most passes need not read the runs topics.
    let warning = resource.status.conditions().iter().find(|one| one.reason.as_deref() == Some(REASON));
    let listed = warning.filter(|_| topic_id(resource) == Some(observed.id)).and_then(|one| one.message.clone());
    let own = settings(resource);
    let mut kept = Vec::new();
    for (key, value) in observed.config.iter().filter(|(key, _)| affects_retention(key) && !own.contains_key(*key)) {
        let was_kept = listed.as_ref().is_some_and(|listed| listed.contains(&format!(" {key}={value}, ")));
        // A short retention may be left over from purging the topic.
        let is_short = mirrored.defaults.get(key).is_some_and(|default| keeps_less(value, default));
        if was_kept || (mirrored.copies.contains(&observed.id) && !is_short) {
            resource.spec.json_mut()["config"][key] = json!(value);
            kept.push(format!("{key}={value}"));
        }
    }
    let message = format!(
        "spec.config omits {}, which the topic keeps because a mirror has written to it, and the brokers' defaults may \
         delete its records; add the values that you want",
        kept.join(", ")
    );
    (!kept.is_empty()).then(|| condition::warning(REASON, &message))
}
