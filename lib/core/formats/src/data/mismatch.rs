//! Why data does not fit its schema, and in which field.

use std::fmt::Display;

use crate::error::{Error, excerpt};
use crate::value::Value;

#[derive(Debug)]
pub(crate) struct Mismatch {
    path: String,
    rule: String,
    /// The value fits in more than one way, so a union may not simply choose another branch.
    is_ambiguous: bool,
}

pub(crate) type Fit<T> = Result<T, Mismatch>;

impl Mismatch {
    pub(crate) fn new(rule: impl Into<String>) -> Self {
        Self { path: String::new(), rule: rule.into(), is_ambiguous: false }
    }

    pub(crate) fn must_be(expected: impl Display, found: &Value) -> Self {
        let found = match found {
            Value::Array(_) => "an array".to_owned(),
            Value::Object(_) => "an object".to_owned(),
            scalar => excerpt(&scalar.to_json()),
        };
        Self::new(format!("must be {expected}; got {found}"))
    }

    /// Refuses a value that has two meanings, each of which can be spelled without doubt.
    pub(crate) fn ambiguous(found: &Value, spellings: [&Value; 2]) -> Self {
        let [found, one, other] = [found, spellings[0], spellings[1]].map(|value| excerpt(&value.to_json()));
        Self { is_ambiguous: true, ..Self::new(format!("{found} can mean two things; write {one} or {other}")) }
    }

    pub(crate) fn not_a_field<'n>(name: &str, known: impl IntoIterator<Item = &'n str>) -> Self {
        Self::new(format!("is not in the schema, whose fields are {}", listed(known))).in_field(name)
    }

    pub(crate) fn with_advice(self, advice: &str) -> Self {
        Self { rule: format!("{}; {advice}", self.rule), ..self }
    }

    pub(crate) fn in_field(self, name: &str) -> Self {
        Self { path: format!(".{}{}", excerpt(name), self.path), ..self }
    }

    pub(crate) fn in_item(self, index: usize) -> Self {
        Self { path: format!("[{index}]{}", self.path), ..self }
    }

    /// Returns whether the mismatch is in a part of the value, whose own type therefore fits.
    pub(crate) fn is_nested(&self) -> bool {
        !self.path.is_empty()
    }

    pub(crate) fn is_ambiguous(&self) -> bool {
        self.is_ambiguous
    }
}

impl From<Mismatch> for Error {
    fn from(Mismatch { path, rule, .. }: Mismatch) -> Self {
        Self::invalid(if path.is_empty() { rule } else { format!("{}: {rule}", path.trim_start_matches('.')) })
    }
}

/// Returns a list of names for a message.
pub(crate) fn listed<'n>(names: impl IntoIterator<Item = &'n str>) -> String {
    excerpt(&names.into_iter().take(50).collect::<Vec<_>>().join(", "))
}
