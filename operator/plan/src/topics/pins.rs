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
        let always = setting.strip_suffix(":always");
        let Some((key, value)) = always.unwrap_or(setting).split_once(':') else { continue };
        let wanted = |resource: &KafkaTopic| settings(resource).get(key).map(|value| answered(key, value));
        let before = wanted(resource);
        if before.as_ref().is_some_and(|own| always.is_none() || is_higher(own, value)) {
            continue;
        }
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

/// Returns whether both values are limits, and the first keeps more records. A negative one keeps all.
fn is_higher(own: &str, pinned: &str) -> bool {
    let limit = |text: &str| text.parse::<i64>().ok().map(|number| u64::try_from(number).unwrap_or(u64::MAX));
    limit(own).zip(limit(pinned)).is_some_and(|(own, pinned)| pinned < own)
}
