//! The reasons why one schema cannot read another's data, and their text in the registry's answers.

use std::fmt;

/// The most reasons that a comparison returns. Nobody reads more, and they bound the size of an answer.
pub(crate) const REASONS_MAX: usize = 100;

/// Confluent's `compatibilityPolicy`. It affects JSON Schema only.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Policy {
    /// Everything that the writer's schema allows must be readable.
    #[default]
    Strict,
    /// Optional properties may be added to an open content model, and removed from it.
    Lenient,
}

/// One difference that keeps a reader from reading a writer's data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reason {
    /// Confluent's name for the rule, such as `READER_FIELD_MISSING_DEFAULT_VALUE`.
    pub rule: &'static str,
    /// Where the difference is, in the format's own notation.
    pub path: String,
    /// A sentence that includes the path. It says `{reader}` and `{writer}` where [`Reason::message`] puts "new" and "old".
    pub description: String,
    /// Further detail, or what to do about it; may be empty.
    pub detail: String,
}

impl Reason {
    /// Returns an element of `messages` in Confluent's notation. The reader is the new schema in a backward check, and
    /// the old one in a forward check.
    pub fn message(&self, reader_is_new: bool) -> String {
        let (reader, writer) = if reader_is_new { ("new", "old") } else { ("old", "new") };
        let fill = |text: &str| text.replace("{reader}", reader).replace("{writer}", writer);
        let (rule, description) = (self.rule, fill(&self.description));
        if self.detail.is_empty() {
            return format!("{{errorType:'{rule}', description:'{description}'}}");
        }
        format!("{{errorType:'{rule}', description:'{description}', additionalInfo:'{}'}}", fill(&self.detail))
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.message(true))
    }
}
