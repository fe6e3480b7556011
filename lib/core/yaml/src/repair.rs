//! Reads the few forms that YAML 1.2 forbids and kubectl accepts, such as a quoted text that goes on without indentation.
//! The parser has no options for them, so the text is corrected where the parser stops, and read again.

use std::borrow::Cow;

use granit_parser::{ErrorKind, ScanError};

use crate::tree::{Budget, Builder};
use crate::{Dialect, Document, Error};

/// The cost of reading a byte again, in bytes of the budget. It bounds the time that corrections take.
const COST: usize = 8;

/// Returns the documents of a text up to its first mistake, and that mistake.
pub(crate) fn documents(
    text: &str,
    lines_before: usize,
    dialect: Dialect,
    budget: &mut Budget,
) -> (Vec<Document>, Option<Error>) {
    let (mut text, mut first) = (Cow::Borrowed(text), None);
    loop {
        let (mut builder, mut documents) = (Builder::new(&text, lines_before, dialect, budget), Vec::new());
        let error = loop {
            match builder.document() {
                Ok(Some(document)) => documents.push(document),
                Ok(None) => return (documents, None),
                Err(error) => break error,
            }
        };
        // After a quote that is not closed, corrections only move the error away from its cause.
        let outcome = first.unwrap_or((documents, Some(error)));
        match builder.into_syntax_error().and_then(|error| corrected(&text, &error)) {
            Some(corrected) if budget.try_spend(corrected.len() * COST) => {
                (text, first) = (corrected.into(), Some(outcome));
            }
            _ => return outcome,
        }
    }
}

/// Returns a text with the same meaning and the same lines, in a form that the parser accepts at the place of its error.
fn corrected(text: &str, error: &ScanError) -> Option<String> {
    let (before, after) = text.split_at_checked(error.marker().byte_offset()?)?;
    match error.kind() {
        ErrorKind::CommentNotSeparated if after.starts_with('#') => Some(format!("{before} {after}")),
        ErrorKind::InvalidQuotedScalarIndent | ErrorKind::InvalidFlowScalarIndent | ErrorKind::TabInIndentation => {
            let (before, line) = text.split_at(before.rfind('\n')? + 1);
            let indent = |line: &str| line.len() - line.trim_start_matches([' ', '-']).len();
            let deepest = before.lines().map(indent).max()?;
            Some(format!("{before}{}{}", " ".repeat(deepest + 1), line.trim_start_matches([' ', '\t'])))
        }
        ErrorKind::PlainScalarStartsWithDashFlowIndicator if before.trim_end().ends_with(['[', ',', ':']) => {
            Some(format!("{before}'-'{}", after.strip_prefix('-')?))
        }
        // An alias is a key, and the parser takes the colon for a part of its name.
        ErrorKind::SimpleKeyExpected | ErrorKind::UnknownAnchor if after.starts_with('*') => {
            let (word, rest) = after.split_at(after.find(char::is_whitespace)?);
            Some(format!("{before}{} :{rest}", word.strip_suffix(':')?))
        }
        ErrorKind::UnknownQuotedScalarEscape => {
            let mut letters = after.strip_prefix('"')?.char_indices();
            loop {
                match letters.next()? {
                    (_, '"') => return None,
                    (at, '\\') if letters.next()?.1 == '\'' => {
                        break Some(format!("{before}{}{}", &after[..=at], &after[at + 2..]));
                    }
                    _ => {}
                }
            }
        }
        _ => None,
    }
    .filter(|corrected| corrected != text)
}
