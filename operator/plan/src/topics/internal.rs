//! Limits a KafkaTopic that names one of the coordinators' topics to the changes that keep their state.

use std::collections::BTreeSet;
use std::fmt::Display;

use ottla_crds::raw::KafkaTopic;

use super::{ObservedTopic, TopicCommand, path_of, replicas, topic_name};

/// The setting that makes internal topics compacted.
pub(super) const CLEANUP_POLICY: &str = "cleanup.policy";

/// Returns the same as [`super::difference`], for an internal topic. More partitions would separate groups and transactions
/// from their state, and without compaction that state would expire. The replicas follow the size of the cluster; see
/// `copies`.
pub(super) fn difference(resource: &KafkaTopic, observed: Option<&ObservedTopic>) -> (Vec<TopicCommand>, Vec<String>) {
    let name = topic_name(resource);
    let Some(observed) = observed else {
        let message =
            format!("{name} is an internal topic and does not exist yet: brokers create it when it is first used");
        return (Vec::new(), vec![message]);
    };
    let (wanted, mut refused) = super::difference(resource, observed);
    let mut refuse = |field: &str, value: &dyn Display| {
        refused.push(format!(
            "{field} cannot be changed for the internal topic {name} (got {value}): remove the field, so that groups and \
             transactions keep their state"
        ));
    };
    if let Some(factor) = replicas::target(resource, observed) {
        refuse("spec.replicas", &factor);
    }
    let mut commands = Vec::new();
    for command in wanted {
        match command {
            TopicCommand::Create { .. } => {}
            TopicCommand::Grow { partitions } => refuse("spec.partitions", &partitions),
            TopicCommand::Configure { mut set, .. } => {
                if set.get(CLEANUP_POLICY).is_some_and(|policy| policy != "compact")
                    && let Some(policy) = set.remove(CLEANUP_POLICY)
                {
                    refuse(&path_of(CLEANUP_POLICY).to_string(), &policy);
                }
                commands.extend((!set.is_empty()).then_some(TopicCommand::Configure { set, remove: BTreeSet::new() }));
            }
        }
    }
    (commands, refused)
}
