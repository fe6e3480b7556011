//! Errors and warnings about a configuration. Every complaint names the key, the value and the allowed values.

use core::fmt;

use crate::key::{Key, Kind};

/// One error in a configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigError {
    /// The key, or the first of those that contradict each other.
    pub key: String,
    /// The message that clients receive, in Kafka's wording where Kafka has one.
    pub message: String,
    /// The value, unless the message shows it.
    pub value: Option<String>,
    /// The allowed values, unless the message lists them.
    pub allowed: Option<String>,
}

impl ConfigError {
    /// Creates a complaint about the value of a key.
    pub(crate) fn about(key: &Key, text: &str, message: String) -> ConfigError {
        let bounds = key.bounds.to_string();
        let allowed = match key.kind {
            // The message for a boolean already lists the allowed values.
            Kind::Boolean => None,
            Kind::Class => Some(match crate::value::known_classes(key).join(", ").as_str() {
                "" if key.name.ends_with(".policy.class.name") => format!(
                    "no value, because Java classes cannot be loaded; {}* has rules for the replicas, partitions and names of topics",
                    crate::topic_policy::PREFIX
                ),
                "" => "no value, because Java classes cannot be loaded".to_owned(),
                known => format!("only {known}, because Java classes cannot be loaded"),
            }),
            _ if message.contains("Not a number") && bounds.is_empty() => Some(a_number(key.kind)),
            _ if message.contains("Not a number") => Some(format!("{} in {bounds}", a_number(key.kind))),
            _ => None,
        };
        debug_assert!(key.kind != Kind::Password, "every text is a password");
        let value = (!message.contains(text)).then(|| text.to_owned());
        ConfigError { key: key.name.to_owned(), message, value, allowed }
    }

    /// Creates a complaint about contradictory keys, or about a rule that the table cannot express.
    pub(crate) fn new(key: impl Into<String>, message: impl Into<String>) -> ConfigError {
        ConfigError { key: key.into(), message: message.into(), value: None, allowed: None }
    }
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        if let Some(value) = &self.value {
            write!(f, " (got {value})")?;
        }
        match &self.allowed {
            Some(allowed) => write!(f, " (allowed: {allowed})"),
            None => Ok(()),
        }
    }
}

impl core::error::Error for ConfigError {}

/// All errors in a configuration, so that they can be fixed in one go.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigErrors(pub Vec<ConfigError>);

impl fmt::Display for ConfigErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, problem) in self.0.iter().enumerate() {
            if 0 < i {
                f.write_str("\n")?;
            }
            problem.fmt(f)?;
        }
        Ok(())
    }
}

impl core::error::Error for ConfigErrors {}

/// A remark about a setting that is accepted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning {
    /// The key.
    pub key: String,
    /// The message.
    pub message: String,
}

impl Warning {
    /// Creates a warning about a key.
    pub fn new(key: impl Into<String>, message: impl Into<String>) -> Warning {
        Warning { key: key.into(), message: message.into() }
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.key, self.message)
    }
}

/// All warnings about a configuration, in the order of the keys.
pub type Warnings = Vec<Warning>;

fn a_number(kind: Kind) -> String {
    match kind {
        Kind::Short => "a whole number of 16 bits".to_owned(),
        Kind::Int => "a whole number of 32 bits".to_owned(),
        Kind::Long => "a whole number of 64 bits".to_owned(),
        _ => "a number".to_owned(),
    }
}
