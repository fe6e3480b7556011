//! Keeps the settings that a user has chosen for all topics of a restore, even where a KafkaTopic asks for a lower value. That
//! value would delete the old records for which the choice was made.
//!
//! The choice is in an annotation of the Kafka, or pinned among the brokers' defaults. The module `pins` of `ottla-backup`
//! defines the names of those keys.

use std::collections::{BTreeMap, BTreeSet};

use ottla_crds::Condition;
use ottla_model::condition;

use super::omitted::keeps_less;
use super::{ObservedTopic, answered};
use crate::model::TopicController;
use crate::rules::backup::RESTORE_TOPIC_CONFIG;

/// Drops the changes that would undo a chosen setting of the topic. Returns a warning if there were any.
pub(super) fn keep(
    observed: &ObservedTopic,
    controller: &TopicController,
    set: &mut BTreeMap<String, String>,
    remove: &mut BTreeSet<String>,
) -> Option<Condition> {
    let annotated = controller.restored.iter().map(|(key, value)| (key.as_str(), value.clone(), None));
    let pinned = controller.default_keys.iter().filter_map(|pin| {
        let (key, value) = pin.strip_prefix("ottla.restored.")?.strip_suffix(":always")?.split_once(':')?;
        Some((key, value.replace('_', ","), Some(pin.as_str())))
    });
    let (mut kept, mut pins) = (Vec::new(), Vec::new());
    for (key, value, pin) in annotated.chain(pinned) {
        let has_value = observed.config.get(key).is_some_and(|present| answered(key, present) == answered(key, &value));
        let is_raised = set.get(key).is_some_and(|wanted| keeps_less(key, &value, wanted));
        if has_value && !is_raised && (set.remove(key).is_some() || remove.remove(key)) {
            kept.push(format!("{key}={value}"));
            pins.extend(pin);
        }
    }
    let release = match pins.is_empty() {
        true => format!("remove the annotation {RESTORE_TOPIC_CONFIG} from the Kafka"),
        false => {
            format!(
                "release all topics with `ottla configs alter --broker-defaults --delete-config {}`",
                pins.join(",")
            )
        }
    };
    let message = format!(
        "the topic keeps {} since a restore, because other values may delete its records; set that in spec.config, or {release}",
        kept.join(", ")
    );
    (!kept.is_empty()).then(|| condition::warning("RestoredConfig", &message))
}
