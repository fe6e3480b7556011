//! A configuration value: parsed according to its key's type, and formatted as Kafka formats it.

use core::fmt;
use std::collections::BTreeSet;

pub use ottla_vocabulary::Secret;

use crate::bounds::{Bounds, invalid};
use crate::broker::{oauth, shared_quotas};
use crate::error::ConfigError;
use crate::key::{Default, Key, Kind};

/// A parsed value.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// Unset.
    Null,
    /// `true` or `false`.
    Boolean(bool),
    /// A value of type int, short or long.
    Integer(i64),
    /// A value of type double.
    Decimal(f64),
    /// A value of type string or class.
    Text(String),
    /// A value of type list.
    List(Vec<String>),
    /// A value of type password.
    Secret(Secret),
}

impl Key {
    /// Parses a text and checks it against the bounds.
    ///
    /// # Errors
    /// If the text is not of the key's type, or is out of bounds.
    pub fn parse(&self, text: &str) -> Result<Value, ConfigError> {
        let parsed = parse_kind(self, text).map_err(|message| ConfigError::about(self, text, message))?;
        self.bounds.check(self.name, &parsed).map_err(|message| ConfigError::about(self, text, message))?;
        Ok(parsed)
    }

    /// Returns the default value; null for a required key.
    pub fn default_value(&self) -> Value {
        match self.default {
            Default::Required | Default::Null => Value::Null,
            // A test proves that every default of the table parses.
            Default::Text(text) => parse_kind(self, text).unwrap_or(Value::Null),
        }
    }
}

fn parse_kind(key: &Key, text: &str) -> Result<Value, String> {
    let trimmed = trim(text);
    let refuse = |rule: &str| invalid(key.name, &Value::Text(text.to_owned()), rule);
    let integer = |least: i64, most: i64, name: &str| match trimmed.parse::<i64>() {
        Ok(number) if least <= number && number <= most => Ok(Value::Integer(number)),
        _ => Err(refuse(&format!("Not a number of type {name}"))),
    };
    match key.kind {
        Kind::Boolean if trimmed.eq_ignore_ascii_case("true") => Ok(Value::Boolean(true)),
        Kind::Boolean if trimmed.eq_ignore_ascii_case("false") => Ok(Value::Boolean(false)),
        Kind::Boolean => Err(refuse("Expected value to be either true or false")),
        Kind::Short => integer(i64::from(i16::MIN), i64::from(i16::MAX), "SHORT"),
        Kind::Int => integer(i64::from(i32::MIN), i64::from(i32::MAX), "INT"),
        Kind::Long => integer(i64::MIN, i64::MAX, "LONG"),
        Kind::Double => match parse_java_double(trimmed) {
            Some(number) => Ok(Value::Decimal(number)),
            None => Err(refuse("Not a number of type DOUBLE")),
        },
        Kind::String => Ok(Value::Text(trimmed.to_owned())),
        Kind::Password => Ok(Value::Secret(Secret::new(trimmed))),
        Kind::List if trimmed.is_empty() => Ok(Value::List(Vec::new())),
        Kind::List => {
            let mut entries: Vec<String> = trimmed.split(',').map(|entry| trim_blanks(entry).to_owned()).collect();
            if matches!(key.bounds, Bounds::Distinct { .. }) {
                drop_repeated(&mut entries);
            }
            Ok(Value::List(entries))
        }
        Kind::Class if known_classes(key).contains(&trimmed) => Ok(Value::Text(trimmed.to_owned())),
        Kind::Class => Err(refuse(&format!("Class {text} could not be found."))),
    }
}

fn drop_repeated(entries: &mut Vec<String>) {
    let mut seen = BTreeSet::new();
    entries.retain(|entry| seen.insert(entry.clone()));
}

/// Lists the classes whose behavior is built in. There is no JVM to load any other class, so it is rejected, as Kafka
/// rejects a class that is not on its class path. Continuing without it could leave a cluster unprotected.
pub(crate) fn known_classes(key: &Key) -> Vec<&'static str> {
    let others: &[&str] = match key.name {
        oauth::HANDLER => {
            &[oauth::KAFKA_HANDLER, oauth::UNSECURED_HANDLER, oauth::STRIMZI_HANDLER, oauth::PLAIN_HANDLER]
        }
        shared_quotas::CLASS => &[shared_quotas::PLUGIN],
        "principal.builder.class" => &["io.strimzi.kafka.oauth.server.OAuthKafkaPrincipalBuilder"],
        "sasl.oauthbearer.jwt.validator.class" => &["org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator"],
        _ => &[],
    };
    key.default.text().into_iter().chain(others.iter().copied()).collect()
}

/// Formats a value as Kafka's messages do. A secret is hidden.
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Null => f.write_str("null"),
            Value::Boolean(value) => value.fmt(f),
            Value::Integer(value) => value.fmt(f),
            Value::Decimal(value) => f.write_str(&java_double(*value)),
            Value::Text(value) => f.write_str(value),
            // Java's format for lists in messages. `Value::answer` has the format for responses.
            Value::List(value) => write!(f, "[{}]", value.join(", ")),
            Value::Secret(_) => f.write_str("[hidden]"),
        }
    }
}

impl Value {
    /// Returns the value as DescribeConfigs reports it; `None` if it is unset or secret.
    pub fn answer(&self) -> Option<String> {
        match self {
            Value::Null | Value::Secret(_) => None,
            Value::List(list) => Some(list.join(",")),
            other => Some(other.to_string()),
        }
    }
}

/// Trims a text like Java's `String.trim`.
pub(crate) fn trim(text: &str) -> &str {
    text.trim_matches(|c: char| c <= ' ')
}

/// Trims the whitespace that Kafka allows around a comma.
fn trim_blanks(text: &str) -> &str {
    text.trim_matches([' ', '\t', '\n', '\x0B', '\x0C', '\r'])
}

/// Parses like Java's `Double.parseDouble`, except for the hexadecimal form, which nobody uses in a configuration.
fn parse_java_double(text: &str) -> Option<f64> {
    let (sign, rest) = match text.as_bytes().first() {
        Some(b'-') => (-1.0, &text[1..]),
        Some(b'+') => (1.0, &text[1..]),
        _ => (1.0, text),
    };
    match rest {
        "NaN" => return Some(f64::NAN),
        "Infinity" => return Some(sign * f64::INFINITY),
        _ => {}
    }
    let digits = rest.strip_suffix(['f', 'F', 'd', 'D']).unwrap_or(rest);
    // Rust would also accept "inf" and "nan".
    if !digits.starts_with(|c: char| c.is_ascii_digit() || c == '.') {
        return None;
    }
    digits.parse::<f64>().ok().map(|number| sign * number)
}

/// Formats a number like Java's `Double.toString`.
pub(crate) fn java_double(value: f64) -> String {
    if value.is_nan() {
        return "NaN".to_owned();
    }
    if value.is_infinite() {
        return if value > 0.0 { "Infinity".to_owned() } else { "-Infinity".to_owned() };
    }
    let size = value.abs();
    if size == 0.0 || (1e-3..1e7).contains(&size) {
        return format!("{value:?}");
    }
    let scientific = format!("{value:e}");
    match scientific.split_once('e') {
        Some((mantissa, exponent)) if mantissa.contains('.') => format!("{mantissa}E{exponent}"),
        Some((mantissa, exponent)) => format!("{mantissa}.0E{exponent}"),
        None => scientific,
    }
}
