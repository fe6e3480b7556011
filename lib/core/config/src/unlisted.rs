//! Parses the values of keys that are not in Kafka's table, and collects the errors.

use crate::error::ConfigError;
use crate::properties::Properties;

/// The properties to read, and the problems found so far.
pub(crate) struct Keys<'a> {
    pub(crate) properties: &'a Properties,
    pub(crate) problems: &'a mut Vec<ConfigError>,
}

impl Keys<'_> {
    pub(crate) fn flag(&mut self, key: &str) -> Option<bool> {
        self.parse(key, |text| text.trim().to_ascii_lowercase().parse().map_err(|_| "true, false".to_owned()))
    }

    pub(crate) fn number(&mut self, key: &str, least: u32) -> Option<u32> {
        let parse = |text: &str| text.trim().parse().ok().filter(|number| least <= *number);
        self.parse(key, |text| parse(text).ok_or_else(|| format!("{least} to {}", u32::MAX)))
    }

    /// Parses a value if there is one. The error of `parse` describes the allowed values.
    pub(crate) fn parse<T>(&mut self, key: &str, parse: impl Fn(&str) -> Result<T, String>) -> Option<T> {
        let text = self.properties.get(key)?;
        let refuse = |allowed| {
            let message = format!("Invalid value {text} for configuration {key}");
            self.problems.push(ConfigError { allowed: Some(allowed), ..ConfigError::new(key, message) });
        };
        parse(text).map_err(refuse).ok()
    }
}
