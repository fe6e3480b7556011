//! Positions in a document: the path of a field, and the lines of all fields.

use std::fmt;

/// The path of a field. It is displayed as in the operator's messages: `spec.listeners[0].name`, `labels["a.b/c"]`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Field(pub(crate) Vec<Step>);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Key(String),
    Index(usize),
}

/// The line of a value, and the lines of the values in it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lines {
    pub(crate) line: usize,
    /// The entries of a map, or the elements of a list with empty keys. An alias has none.
    pub(crate) inner: Vec<(String, Lines)>,
}

impl Field {
    /// Returns whether the path is that of the whole document.
    pub fn is_root(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the index of the item of a list of resources that holds the field, and the path within that item.
    pub(crate) fn in_item(&self) -> Option<(usize, Field)> {
        match self.0.as_slice() {
            [Step::Key(key), Step::Index(index), rest @ ..] if key == "items" => Some((*index, Field(rest.to_vec()))),
            _ => None,
        }
    }
}

impl fmt::Display for Field {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().enumerate().try_for_each(|(place, step)| match step {
            Step::Key(key) if key.contains('.') => write!(f, "[\"{key}\"]"),
            Step::Key(key) if place == 0 => write!(f, "{key}"),
            Step::Key(key) => write!(f, ".{key}"),
            Step::Index(index) => write!(f, "[{index}]"),
        })
    }
}

impl Lines {
    pub(crate) fn at(line: usize) -> Lines {
        Lines { line, inner: Vec::new() }
    }

    /// Returns the line of the field whose path begins `text`. For a missing field, it returns the line of the nearest
    /// field around it.
    pub fn of(&self, text: &str) -> usize {
        let named = |key: &str| self.inner.iter().rfind(|(name, _)| name == key && !key.is_empty());
        let next = if let Some(rest) = text.strip_prefix("[\"") {
            rest.split_once("\"]").and_then(|(key, rest)| Some((named(key)?, rest)))
        } else if let Some(rest) = text.strip_prefix('[') {
            rest.split_once(']').and_then(|(index, rest)| Some((self.inner.get(index.parse::<usize>().ok()?)?, rest)))
        } else {
            let text = text.strip_prefix('.').unwrap_or(text);
            let (key, rest) = text.split_at(text.find(['.', '[', ' ', ':', ',', ';']).unwrap_or(text.len()));
            named(key).map(|entry| (entry, rest))
        };
        next.map_or(self.line, |((_, inner), rest)| inner.of(rest))
    }
}
