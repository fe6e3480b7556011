//! The one reader of users' YAML. It gives a text the meaning that kubectl gives it: `0440` is octal, `yes` is true, the
//! last of two equal keys counts, and lists of resources stand for their items. Decoding bytes is the caller's job.
//!
//! `granit-parser` does the syntax. Libraries that also build the values follow YAML 1.2, and forget the lines.
//!
//! Reading order: `stream` splits a text into documents, `tree` builds one, `scalar` gives its values their types,
//! `repair` reads what only kubectl's parser accepts, `place` describes positions, and `write` is the way back.
//! `tests/kubernetes/tests/yaml.rs` compares with kubectl.
//!
//! ```
//! let topic = ottla_yaml::resources("kind: KafkaTopic\nspec:\n  partitions: 010\n").remove(0).unwrap();
//! assert_eq!(topic.value["spec"]["partitions"], 8);
//! assert_eq!(topic.lines.of("spec.partitions"), 3);
//! ```

mod place;
mod repair;
mod scalar;
mod stream;
mod tree;
mod write;

use std::fmt;

use serde_json::Value;

pub use place::{Field, Lines};
pub use stream::{java_configuration, resources, values};
pub use write::write;

/// A document, or an item of a list of resources.
#[derive(Clone, Debug, PartialEq)]
pub struct Document {
    /// The content.
    pub value: Value,
    /// The lines of its fields.
    pub lines: Lines,
    /// The fields whose earlier values were replaced, each with the line of the later value.
    pub repeated: Vec<(Field, usize)>,
}

/// The reason why a document cannot be read. It never quotes a value, which may be a password.
#[derive(Clone, Debug, PartialEq)]
pub struct Error {
    /// The line, counted from 1.
    pub line: usize,
    /// The field that was being read.
    pub field: Field,
    /// The mistake.
    pub message: String,
    /// The part of the document before the mistake, which usually names the resource.
    pub partial: Box<Value>,
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.field.is_root() {
            true => write!(f, "line {}: {}", self.line, self.message),
            false => write!(f, "line {}: {}: {}", self.line, self.field, self.message),
        }
    }
}

impl std::error::Error for Error {}

/// The program whose reading is followed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Dialect {
    Kubectl,
    /// Java's SnakeYAML, for which `y` and `n` are text and `1.0` is not `1`.
    Java,
}
