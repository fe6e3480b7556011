//! The comma-separated `name=value` attributes of SCRAM messages, and the escaping of user names.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::error::SaslError;

/// The attributes of a message that have not been read yet.
pub(super) struct Attributes<'a> {
    rest: Option<&'a str>,
}

impl<'a> Attributes<'a> {
    pub(super) fn of(text: &'a str) -> Attributes<'a> {
        Attributes { rest: Some(text) }
    }

    /// Reads the value of the next attribute, which must have this name.
    pub(super) fn expect(&mut self, name: &str, absent: &'static str) -> Result<&'a str, SaslError> {
        let (found, value) = self.next().unwrap_or_default();
        if found == name && !value.is_empty() { Ok(value) } else { Err(SaslError::Malformed(absent)) }
    }
}

/// Yields the name and value of each attribute. A part without `=` is a name with an empty value.
impl<'a> Iterator for Attributes<'a> {
    type Item = (&'a str, &'a str);

    fn next(&mut self) -> Option<(&'a str, &'a str)> {
        let rest = self.rest?;
        let (next, rest) = rest.split_once(',').map_or((rest, None), |(next, rest)| (next, Some(rest)));
        self.rest = rest;
        Some(next.split_once('=').unwrap_or((next, "")))
    }
}

pub(super) fn text(message: &[u8]) -> Result<&str, SaslError> {
    str::from_utf8(message).map_err(|_| SaslError::Malformed("a SCRAM message is not UTF-8"))
}

pub(super) fn encode(bytes: &[u8]) -> String {
    STANDARD.encode(bytes)
}

pub(super) fn decode(text: &str, broken: &'static str) -> Result<Vec<u8>, SaslError> {
    STANDARD.decode(text).map_err(|_| SaslError::Malformed(broken))
}

/// Escapes the commas and equals signs in a user name.
pub(super) fn escape(user: &str) -> String {
    user.replace('=', "=3D").replace(',', "=2C")
}

/// Unescapes a user name. An equals sign outside `=3D` and `=2C` is an error.
pub(super) fn unescape(name: &str) -> Result<String, SaslError> {
    let mut parts = name.split('=');
    let mut user = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (sign, rest) = match (part.strip_prefix("3D"), part.strip_prefix("2C")) {
            (Some(rest), _) => ('=', rest),
            (_, Some(rest)) => (',', rest),
            _ => return Err(SaslError::Malformed("the user name has an equals sign that is not escaped")),
        };
        user.push(sign);
        user.push_str(rest);
    }
    Ok(user)
}
