//! Typed reads of a program's properties. The reader remembers which keys were used, so that the others get a warning.

use std::collections::BTreeSet;
use std::str::FromStr;

use anyhow::{Result, anyhow};
use ottla_config::Properties;
use ottla_config::providers::is_declaration;
use parking_lot::Mutex;

/// A program's properties, with the keys that have been read.
#[derive(Debug)]
pub struct Keys {
    properties: Properties,
    used: Mutex<BTreeSet<String>>,
}

impl Keys {
    /// Wraps properties whose placeholders are resolved.
    pub fn new(properties: Properties) -> Keys {
        Keys { properties, used: Mutex::default() }
    }

    /// Returns a trimmed value, unless it is missing or empty.
    pub fn text(&self, key: &str) -> Option<&str> {
        self.used.lock().insert(key.to_owned());
        self.properties.get(key).map(str::trim).filter(|value| !value.is_empty())
    }

    /// Converts a value, if it is set. `rule` completes the sentence "must be".
    ///
    /// # Errors
    /// If `convert` returns `None`.
    pub fn convert<T>(&self, key: &str, rule: &str, convert: impl FnOnce(&str) -> Option<T>) -> Result<Option<T>> {
        let converted = |text| convert(text).ok_or_else(|| anyhow!("{key}: must be {rule} (got {text:?})"));
        self.text(key).map(converted).transpose()
    }

    /// Returns a positive number, if it is set.
    ///
    /// # Errors
    /// If the value is something else, or too large for `T`.
    pub fn positive<T: FromStr + Default + PartialOrd>(&self, key: &str) -> Result<Option<T>> {
        self.convert(key, "a positive number", |text| text.parse().ok().filter(|number| T::default() < *number))
    }

    /// Returns `true` or `false`, if it is set.
    ///
    /// # Errors
    /// If the value is something else.
    pub fn flag(&self, key: &str) -> Result<Option<bool>> {
        self.convert(key, "true or false", |text| text.to_ascii_lowercase().parse().ok())
    }

    /// Returns the properties under a prefix that `honors` accepts, without the prefix.
    pub fn under(&self, prefix: &str, honors: impl Fn(&str, &str) -> bool) -> Properties {
        let below = self.properties.iter().filter_map(|(key, value)| Some((key.strip_prefix(prefix)?, value)));
        let honored: Properties = below.filter(|(key, value)| honors(key, value)).collect();
        self.used.lock().extend(honored.iter().map(|(key, _)| format!("{prefix}{key}")));
        honored
    }

    /// Returns the keys that have not been read, other than the declarations of config providers.
    pub fn unused(&self) -> Vec<&str> {
        let used = self.used.lock();
        self.properties.iter().map(|(key, _)| key).filter(|key| !used.contains(*key) && !is_declaration(key)).collect()
    }
}
