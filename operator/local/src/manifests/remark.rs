//! Remarks about manifests, and the places in the files that they refer to.

use std::collections::BTreeMap;
use std::fmt::{self, Write};
use std::sync::Arc;

use ottla_yaml::Lines;
use serde::Serialize;

/// The weight of a remark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    /// Something was skipped, or is not needed.
    Note,
    /// Something has no effect, or is probably a mistake.
    Warning,
    /// Something is refused.
    Error,
}

/// A statement about a file, or about a resource in it. It is displayed as one line without control characters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Remark {
    /// Its weight.
    pub level: Level,
    /// The file or folder.
    pub file: String,
    /// The line, counted from 1.
    pub line: Option<usize>,
    /// The resource, such as `KafkaTopic default/orders`.
    pub resource: Option<String>,
    /// The statement, which starts with the field if there is one.
    pub message: String,
}

/// The file and the lines of one document.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Origin {
    pub(crate) file: Arc<str>,
    pub(crate) lines: Lines,
}

/// The origins of resources, by their [`title`].
pub(crate) type Origins = BTreeMap<String, Origin>;

/// Returns the name of a resource in messages.
pub fn title(kind: &str, namespace: &str, name: &str) -> String {
    format!("{kind} {namespace}/{name}")
}

/// Escapes the control characters of a text from a manifest, so that it stays one line and cannot command a terminal.
pub fn escaped(text: &str) -> String {
    text.chars().fold(String::new(), |mut shown, letter| {
        let _ =
            if letter.is_control() { write!(shown, "{}", letter.escape_default()) } else { shown.write_char(letter) };
        shown
    })
}

impl Remark {
    /// Returns a remark about a whole file or folder.
    pub(crate) fn about_file(level: Level, file: &std::path::Path, message: &str) -> Remark {
        Remark { level, file: file.display().to_string(), line: None, resource: None, message: message.to_owned() }
    }

    /// Returns the file and the line, in the form that editors open.
    pub fn place(&self) -> String {
        escaped(&self.line.map_or_else(|| self.file.clone(), |line| format!("{}:{line}", self.file)))
    }

    /// Returns the resource and the message.
    pub fn statement(&self) -> String {
        escaped(&self.resource.as_ref().map_or_else(|| self.message.clone(), |it| format!("{it}: {}", self.message)))
    }
}

impl fmt::Display for Remark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.place(), self.statement())
    }
}

impl Origin {
    /// Returns a remark at the line of the first field that its message names.
    pub(crate) fn remark(&self, level: Level, resource: Option<&str>, message: String) -> Remark {
        let inner = ["spec.", "spec[", "metadata."].iter().filter_map(|start| message.find(start)).min();
        // Messages about workers and servers often leave `spec` out.
        let is_path = message.split(' ').next().is_some_and(|word| word.contains(['.', '[', ':']));
        let paths = [
            Some(message.clone()),
            inner.map(|at| message[at..].to_owned()),
            is_path.then(|| format!("spec.{message}")),
        ];
        let first = self.lines.of("");
        let line = paths.iter().flatten().map(|path| self.lines.of(path)).find(|line| *line != first).unwrap_or(first);
        Remark { level, file: self.file.to_string(), line: Some(line), resource: resource.map(str::to_owned), message }
    }
}
