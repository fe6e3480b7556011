//! The keys `ottla.topic.policy.*`: built-in rules for topics, in place of Kafka's policy classes.
//!
//! Like a class, they come only from the file, so that no client can lift them. The controller applies them.

use regex_lite::Regex;

use crate::error::ConfigError;
use crate::properties::Properties;
use crate::unlisted::Keys;

/// The prefix of all keys.
pub const PREFIX: &str = "ottla.topic.policy.";
/// The key of [`TopicPolicy::exempt`].
pub const EXEMPT_REGEX: &str = "ottla.topic.policy.exempt.regex";
/// The key of [`TopicPolicy::names`].
pub const NAME_REGEX: &str = "ottla.topic.policy.name.regex";
/// The key of the most partitions.
pub const PARTITIONS_MAX: &str = "ottla.topic.policy.partitions.max";
/// The key of the fewest partitions.
pub const PARTITIONS_MIN: &str = "ottla.topic.policy.partitions.min";
/// The key of the highest replication factor.
pub const REPLICAS_MAX: &str = "ottla.topic.policy.replicas.max";
/// The key of the lowest replication factor.
pub const REPLICAS_MIN: &str = "ottla.topic.policy.replicas.min";

/// The rules for topics. The default allows everything.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicPolicy {
    /// The topics to which no rule applies.
    pub exempt: Option<NamePattern>,
    /// The allowed names of new topics.
    pub names: Option<NamePattern>,
    /// The allowed numbers of partitions.
    pub partitions: Limits,
    /// The allowed replication factors.
    pub replicas: Limits,
}

/// The inclusive limits of a number, each with the key that sets it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Limits {
    /// The lower limit.
    pub min: Option<(&'static str, usize)>,
    /// The upper limit.
    pub max: Option<(&'static str, usize)>,
}

/// A regular expression that must match a whole name.
#[derive(Clone, Debug)]
pub struct NamePattern {
    /// The expression as it was configured.
    pub text: String,
    anchored: Regex,
}

impl TopicPolicy {
    /// Reads the keys. Invalid values are added to `problems`.
    pub(crate) fn read(file: &Properties, problems: &mut Vec<ConfigError>) -> TopicPolicy {
        let keys = &mut Keys { properties: file, problems };
        TopicPolicy {
            exempt: keys.parse(EXEMPT_REGEX, NamePattern::parse).flatten(),
            names: keys.parse(NAME_REGEX, NamePattern::parse).flatten(),
            partitions: Limits::read(keys, PARTITIONS_MIN, PARTITIONS_MAX),
            replicas: Limits::read(keys, REPLICAS_MIN, REPLICAS_MAX),
        }
    }
}

impl Limits {
    fn read(keys: &mut Keys<'_>, min_key: &'static str, max_key: &'static str) -> Limits {
        let min = keys.number(min_key, 1);
        let max = keys.number(max_key, 1);
        if let Some((min, max)) = min.zip(max).filter(|(min, max)| max < min) {
            let message = format!("{max_key}: must be at least {min_key}, which is {min} (got {max})");
            keys.problems.push(ConfigError::new(max_key, message));
        }
        Limits { min: min.map(|min| (min_key, min as usize)), max: max.map(|max| (max_key, max as usize)) }
    }
}

impl NamePattern {
    /// Returns whether the whole name matches.
    pub fn matches(&self, name: &str) -> bool {
        self.anchored.is_match(name)
    }

    /// Returns `None` for an empty text.
    fn parse(text: &str) -> Result<Option<NamePattern>, String> {
        let text = text.trim();
        // Compiled alone first, because `a)|(b` would escape from the anchors.
        let anchored = Regex::new(text).and_then(|_| Regex::new(&format!("^(?:{text})$")));
        let anchored = anchored.map_err(|error| format!("a regular expression ({error})"))?;
        Ok((!text.is_empty()).then(|| NamePattern { text: text.to_owned(), anchored }))
    }
}

impl PartialEq for NamePattern {
    fn eq(&self, other: &NamePattern) -> bool {
        self.text == other.text
    }
}

impl Eq for NamePattern {}
