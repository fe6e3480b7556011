//! Patterns for the names of beans, such as `kafka.*:type=Log,name=Log*Offset,*`, with the meaning that JMX gives them.

use crate::bean::Attribute;

#[derive(Debug)]
pub(super) struct ObjectName {
    domain: String,
    keys: Vec<(String, String)>,
    /// Whether a bean may have further keys.
    is_open: bool,
}

impl ObjectName {
    pub(super) fn parse(text: &str) -> Option<ObjectName> {
        let (domain, keys) = text.split_once(':')?;
        let mut name = ObjectName { domain: domain.to_owned(), keys: Vec::new(), is_open: false };
        let mut is_quoted = false;
        let is_separator = |one: char| {
            is_quoted ^= one == '"';
            one == ',' && !is_quoted
        };
        for entry in keys.split(is_separator) {
            match entry.split_once('=') {
                Some((key, value)) => name.keys.push((key.to_owned(), value.to_owned())),
                None if entry == "*" => name.is_open = true,
                None => return None,
            }
        }
        Some(name)
    }

    pub(super) fn matches(&self, bean: &Attribute<'_>) -> bool {
        let has = |(key, pattern): &(String, String)| {
            bean.keys.iter().any(|(present, value)| present == key && glob(pattern.as_bytes(), value.as_bytes()))
        };
        glob(self.domain.as_bytes(), bean.domain.as_bytes())
            && self.keys.iter().all(has)
            && (self.is_open || self.keys.len() == bean.keys.len())
    }
}

/// Matches a pattern with `*` and `?`. Only the last `*` is ever retried, which bounds the time.
fn glob(mut pattern: &[u8], mut text: &[u8]) -> bool {
    let mut retry: Option<(&[u8], &[u8])> = None;
    loop {
        match (pattern, text, retry) {
            ([b'*', rest @ ..], ..) => (pattern, retry) = (rest, Some((rest, text))),
            ([], [], _) => return true,
            ([one, rest @ ..], [other, after @ ..], _) if one == other || *one == b'?' => {
                (pattern, text) = (rest, after);
            }
            (_, _, Some((rest, [_, after @ ..]))) => (pattern, text, retry) = (rest, after, Some((rest, after))),
            _ => return false,
        }
    }
}
