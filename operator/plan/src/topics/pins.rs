//! Keeps the settings that `ottla restore` has pinned among the brokers' defaults. The module `pins` of `ottla-backup`
//! defines the names of those keys.

use ottla_crds::Condition;
use ottla_crds::raw::KafkaTopic;
use ottla_model::condition;

use super::{ObservedTopic, answered, keep_restored, settings};

const PREFIX: &str = "ottla.restored.";

/// Makes a resource ask for the pinned settings of its topic. Returns a warning if it has asked for others.
pub(super) fn keep(
    resource: &mut KafkaTopic,
    observed: Option<&ObservedTopic>,
    default_keys: &[String],
) -> Option<Condition> {
    let mut kept = Vec::new();
    let mut pins = Vec::new();
    for pin in default_keys {
        let Some(setting) = pin.strip_prefix(PREFIX) else { continue };
        let (key, value) = setting.split_once(':').unwrap_or((setting, "*"));
        let wanted = |resource: &KafkaTopic| settings(resource).get(key).map(|value| answered(key, value));
        let before = wanted(resource);
        keep_restored(resource, observed, &[(key.to_owned(), value.replace('_', ","))].into());
        if let Some(value) = wanted(resource).filter(|after| before.as_ref() != Some(after)) {
            kept.push(format!("{key}={value}"));
            pins.push(pin.as_str());
        }
    }
    let message = format!(
        "the topic keeps {} since a restore, because other values may delete its records; set that in spec.config, or \
         release all topics with `ottla configs alter --broker-defaults --delete-config {}`",
        kept.join(", "),
        pins.join(",")
    );
    (!kept.is_empty()).then(|| condition::warning("RestoredConfig", &message))
}
