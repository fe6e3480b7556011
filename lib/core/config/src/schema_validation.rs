//! The settings of schema validation: which parts of a topic's records are checked, and where the broker finds schemas.
//!
//! Each topic setting has two names, Confluent's and Redpanda's. The check itself is in the crate `schema-check`.

use crate::catalogue;
use crate::error::ConfigError;
use crate::properties::Properties;
use crate::value::Value;

/// The key of [`SchemaConfig::mode`]. The name is Redpanda's.
pub const MODE: &str = "enable_schema_id_validation";
/// The key of [`SchemaConfig::topic`].
pub const TOPIC: &str = "ottla.schema.topic";
/// The key by which Confluent's brokers find their registry.
pub(crate) const REGISTRY_URL: &str = "confluent.schema.registry.url";

/// Confluent's and Redpanda's name of each setting: for keys, then for values.
const SWITCHES: [[&str; 2]; 2] = [
    ["confluent.key.schema.validation", "redpanda.key.schema.id.validation"],
    ["confluent.value.schema.validation", "redpanda.value.schema.id.validation"],
];
const STRATEGIES: [[&str; 2]; 2] = [
    ["confluent.key.subject.name.strategy", "redpanda.key.subject.name.strategy"],
    ["confluent.value.subject.name.strategy", "redpanda.value.subject.name.strategy"],
];

/// The broker's settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SchemaConfig {
    /// `enable_schema_id_validation`.
    pub mode: Mode,
    /// `ottla.schema.topic`: the topic in which the registry stores its schemas.
    pub topic: String,
}

/// Which topic keys turn the check on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// No topic is checked.
    None,
    /// Only Redpanda's keys count.
    Redpanda,
    /// Redpanda's and Confluent's keys count.
    Compat,
}

/// How the subject of a record's schema is named.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SubjectStrategy {
    /// `<topic>-key` or `<topic>-value`.
    Topic,
    /// The record's full name.
    Record,
    /// `<topic>-<the record's full name>`.
    TopicRecord,
}

/// The checks that a topic asks for. A part without a strategy is not checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SchemaRules {
    /// The strategy for keys.
    pub key: Option<SubjectStrategy>,
    /// The strategy for values.
    pub value: Option<SubjectStrategy>,
}

impl Default for SchemaConfig {
    fn default() -> SchemaConfig {
        SchemaConfig { mode: Mode::Compat, topic: "_schemas".to_owned() }
    }
}

impl SchemaConfig {
    pub(crate) fn read(properties: &Properties, refuse: &mut impl FnMut(&str, &str)) -> SchemaConfig {
        let mut config = SchemaConfig::default();
        match properties.get(MODE).map(str::trim) {
            None | Some("compat") => {}
            Some("redpanda") => config.mode = Mode::Redpanda,
            Some("none") => config.mode = Mode::None,
            Some(other) => refuse(MODE, other),
        }
        let is_legal = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
        match properties.get(TOPIC).map(str::trim) {
            None => {}
            Some(name) if !name.is_empty() && name.chars().all(is_legal) => name.clone_into(&mut config.topic),
            Some(other) => refuse(TOPIC, other),
        }
        config
    }

    /// Returns the checks for a topic with these overrides, or `None` if it asks for none.
    pub fn rules(&self, overrides: &Properties) -> Option<SchemaRules> {
        let setting = |[confluent, redpanda]: [&str; 2]| match self.mode {
            Mode::None => None,
            Mode::Redpanda => parsed(overrides, redpanda),
            Mode::Compat => parsed(overrides, redpanda).or_else(|| parsed(overrides, confluent)),
        };
        let [key, value] = [0, 1].map(|part| {
            let is_on = setting(SWITCHES[part]) == Some(Value::Boolean(true));
            is_on.then(|| match setting(STRATEGIES[part]) {
                Some(Value::Text(name)) if name == "RecordNameStrategy" => SubjectStrategy::Record,
                Some(Value::Text(name)) if name == "TopicRecordNameStrategy" => SubjectStrategy::TopicRecord,
                _ => SubjectStrategy::Topic,
            })
        });
        (key.is_some() || value.is_some()).then_some(SchemaRules { key, value })
    }
}

/// Fails if the two names of a setting have different values.
pub(crate) fn check_agreement(overrides: &Properties) -> Result<(), ConfigError> {
    for [confluent, redpanda] in SWITCHES.into_iter().chain(STRATEGIES) {
        if let (Some(one), Some(other)) = (parsed(overrides, confluent), parsed(overrides, redpanda))
            && one != other
        {
            let [one, other] = [one, other].map(|value| value.answer().unwrap_or_default());
            let message =
                format!("{confluent} and {redpanda} are the same setting; got {one} and {other}. Remove one of them.");
            return Err(ConfigError::new(confluent, message));
        }
    }
    Ok(())
}

/// Returns the value of an override. A strategy is returned without its Java package.
fn parsed(overrides: &Properties, name: &str) -> Option<Value> {
    let text = overrides.get(name)?;
    match catalogue::topic_key(name)?.parse(text).ok()? {
        Value::Text(class) => class.rsplit('.').next().map(|name| Value::Text(name.to_owned())),
        other => Some(other),
    }
}
