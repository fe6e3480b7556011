//! Reads the brokers' defaults that decide what is kept, and reports how those of a new cluster differ from the original's.

use std::collections::BTreeMap;

use anyhow::Result;
use ottla_archive::manifest::{Config, Manifest};
use ottla_client::{Admin, ConfigSource};

use crate::expiry::broker_config;
use crate::some_of;

/// The brokers' settings that decide what is kept, and that neither a topic nor a running cluster can change.
const FIXED_KEYS: [&str; 2] = ["log.cleaner.enable", "offsets.retention.minutes"];

/// Returns the settings that a topic inherits, as far as all brokers agree.
pub(crate) async fn inherited(admin: &mut Admin, topic: &str) -> Result<Config> {
    let mut agreed: Option<Config> = None;
    for broker in admin.cluster().await?.brokers {
        let all = admin.at_broker(broker).await?.topic_config(topic).await?.into_iter();
        let inherited = all.filter(|(_, entry)| entry.source == ConfigSource::Inherited);
        let mut found: Config = inherited.filter_map(|(key, entry)| Some((key, entry.value?))).collect();
        found.retain(|key, value| agreed.as_ref().is_none_or(|agreed| agreed.get(key) == Some(value)));
        agreed = Some(found);
    }
    Ok(agreed.unwrap_or_default())
}

/// Returns one broker's values of the keys that a restore cannot set.
pub(crate) async fn fixed(admin: &mut Admin) -> Result<Config> {
    let mut config = broker_config(admin).await?;
    config.retain(|key, _| FIXED_KEYS.contains(&key.as_str()));
    Ok(config)
}

/// Returns the warnings for a restore into a cluster with these settings.
pub(crate) fn differences(plan: &Manifest, inherited: &Config, fixed: &Config, now: i64) -> Vec<String> {
    let mut overrides: BTreeMap<_, Vec<&String>> = BTreeMap::new();
    for (name, topic) in &plan.topics {
        topic
            .overrides(inherited, now)
            .into_iter()
            .for_each(|setting| overrides.entry(setting).or_default().push(name));
    }
    let mut warnings = Vec::from_iter(overrides.into_iter().map(|((key, value), topics)| {
        format!(
            "{key}={value} was set on {}, because this cluster's default ({}) would keep other records",
            some_of(&topics),
            inherited.get(&key).map_or("which differs between brokers", String::as_str)
        )
    }));
    if plan.topics.values().any(|topic| topic.effective.is_empty()) {
        warnings.push(
            "the backup is from an older release, which did not save the retention in the brokers' files; check \
             cleanup.policy, retention.ms and retention.bytes of the topics"
                .to_owned(),
        );
    }
    for (key, original) in &plan.metadata.fixed {
        if let Some(value) = fixed.get(key).filter(|value| *value != original) {
            warnings.push(format!(
                "{key} was {original} in the original, but is {value} here; only the brokers' files can set it"
            ));
        }
    }
    warnings
}
