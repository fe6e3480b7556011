//! The effective value of a topic's configuration key and its source: the topic, this broker's dynamic configuration,
//! the cluster-wide default, the configuration file, or the built-in default.

use ottla_config::catalogue;
use ottla_config::key::Key;
use ottla_vocabulary::TopicName;

use super::Context;
use crate::image::{Resource, Settings};

/// The source of a value, numbered as in Kafka's responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// Set for the topic.
    Topic = 1,
    /// Set dynamically for this broker.
    Broker = 2,
    /// Set dynamically for all brokers.
    AllBrokers = 3,
    /// Set in the file.
    File = 4,
    /// The built-in default.
    Default = 5,
}

/// Returns the effective value of a key for a topic, or `None` if it has none.
pub fn effective_topic_value(context: Context<'_>, topic: &TopicName, name: &str) -> Option<String> {
    let set = context.image.configs.get(&Resource::topic(topic.as_str()));
    let key = catalogue::topic_key(name)?;
    // Validation and brokers ignore whitespace around a value.
    effective(context, key, set.map(|set| &**set)).0.map(|value| value.trim().to_owned())
}

/// Returns the effective value of a key and its source, given the topic's overrides.
pub fn effective(context: Context<'_>, key: &Key, topic: Option<&Settings>) -> (Option<String>, Source) {
    if let Some(value) = topic.and_then(|settings| settings.get(key.name)) {
        return (Some(value.clone()), Source::Topic);
    }
    let configs = &context.image.configs;
    let own = configs.get(&Resource::broker(context.config.node_id));
    let all = configs.get(&Resource::all_brokers());
    let file = &context.config.layers.file;
    let found = |get: &dyn Fn(&str) -> Option<String>| {
        key.broker_synonyms.iter().find_map(|name| get(name).map(|text| in_millis(name, text)))
    };
    if let Some(value) = found(&|name| own?.get(name).cloned()) {
        return (Some(value), Source::Broker);
    }
    if let Some(value) = found(&|name| all?.get(name).cloned()) {
        return (Some(value), Source::AllBrokers);
    }
    if let Some(value) = found(&|name| file.get(name).map(str::to_owned)) {
        return (Some(value), Source::File);
    }
    (key.default_value().answer(), Source::Default)
}

/// Converts a broker's value in hours or minutes to the milliseconds of the topic's key.
fn in_millis(name: &str, text: String) -> String {
    let factor = match name {
        _ if name.ends_with(".hours") => 3_600_000,
        _ if name.ends_with(".minutes") => 60_000,
        _ => return text,
    };
    match text.trim().parse::<i64>() {
        Ok(count) => count.saturating_mul(factor).to_string(),
        Err(_) => text,
    }
}
