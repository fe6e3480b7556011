//! Tells the topic operator which settings of a restore the KafkaTopics must not undo.
//!
//! A pin is a default of all brokers, so only an administrator can set it. Its name says everything, because brokers hide the
//! values of unknown keys. `ottla.restored.KEY:VALUE:always` keeps this value even if a KafkaTopic has another.
//! Tools split lists of keys at commas, so the value has `_` in their place.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use ottla_archive::defaults::KEYS;
use ottla_archive::manifest::{Config, Manifest};
use ottla_client::admin::configs::ResourceType;
use ottla_client::{Admin, ConfigChange, Effect, ErrorCode};

use crate::metadata::unless;

pub(crate) const PREFIX: &str = "ottla.restored.";
pub(crate) const VALUE: &str = "true";
const SUFFIX: &str = ":always";

/// Returns the pins that the original had, and those for the retention in `topic_config`.
pub(crate) fn wanted(plan: &Manifest, topic_config: &Config) -> BTreeSet<String> {
    let saved = plan.metadata.configs.iter().flat_map(|(_, _, config)| config.keys());
    let mut pins = BTreeSet::from_iter(saved.filter(|key| key.starts_with(PREFIX) && key.ends_with(SUFFIX)).cloned());
    let retention = topic_config.iter().filter(|(key, _)| KEYS.contains(&key.as_str()));
    pins.extend(retention.map(|(key, value)| always(key, value)));
    pins
}

pub(crate) fn always(key: &str, value: &str) -> String {
    format!("{PREFIX}{key}:{}{SUFFIX}", value.replace(' ', "").replace(',', "_"))
}

/// Replaces the cluster's pins. Returns a warning if the user may not do so.
pub(crate) async fn set(admin: &mut Admin, pins: &BTreeSet<String>) -> Result<Option<String>> {
    let present = unless(ErrorCode::ClusterAuthorizationFailed, admin.config(ResourceType::Broker, "").await)?;
    let present = present.into_keys().filter(|key| key.starts_with(PREFIX));
    let mut changes = BTreeMap::from_iter(present.map(|key| (key, ConfigChange::Delete)));
    changes.extend(pins.iter().map(|pin| (pin.clone(), ConfigChange::Set(VALUE.to_owned()))));
    if changes.is_empty() {
        return Ok(None);
    }
    match admin.alter_config((ResourceType::Broker, ""), &changes, Effect::Apply).await {
        Err(error) if error.code() == Some(ErrorCode::ClusterAuthorizationFailed) => Ok(Some(
            "the user may not change the brokers' defaults, so a retention in a KafkaTopic will replace the restored one; \
             check the KafkaTopics before you apply them"
                .to_owned(),
        )),
        altered => Ok(altered.map(|()| None)?),
    }
}
