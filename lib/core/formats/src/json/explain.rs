//! Turns the findings of a comparison into reasons with paths and sentences.

use super::compare::{Cause, Finding, Step};
use crate::error::excerpt;
use crate::reason::{REASONS_MAX, Reason};

/// A longer path, which only a chain of references can have, is shown without its start.
const STEPS_MAX: usize = 30;

/// What each group of rules means. The first entry that is part of a rule's name applies.
const MEANINGS: [(&str, &str); 19] = [
    (
        "_TO_OPEN_",
        "is only in the {reader} schema, but the {writer} schema has an open content model, which allows any value there",
    ),
    ("_TO_UNOPEN_", "is required by the {reader} schema and has no default, but the {writer} schema does not have it"),
    ("_FROM_CLOSED_", "is only in the {writer} schema, and the {reader} schema has a closed content model"),
    ("_ADDED_NOT_COVERED_", "is only in the {reader} schema, and rejects values that the {writer} schema allows there"),
    (
        "_REMOVED_NOT_COVERED_",
        "is only in the {writer} schema, and allows values that the {reader} schema rejects there",
    ),
    ("REQUIRED_", "is required only by the {reader} schema, and has no default"),
    ("ENUM_", "lacks values in the {reader} schema that the {writer} schema allows"),
    ("MULTIPLE_OF_EXPANDED", "does not divide, in the {reader} schema, its value in the {writer} schema"),
    ("NOT_TYPE_", "excludes values in the {reader} schema that the {writer} schema allows"),
    ("PRODUCT_", "makes more demands (allOf, or several keywords) in the {reader} schema than in the {writer} schema"),
    ("SUM_", "has fewer alternatives in the {reader} schema than in the {writer} schema"),
    ("SUBSCHEMAS_", "has a member in one schema without a compatible partner in the other"),
    ("_ADDED", "is in the {reader} schema but not in the {writer} schema"),
    ("_INCREASED", "is higher in the {reader} schema than in the {writer} schema"),
    ("_DECREASED", "is lower in the {reader} schema than in the {writer} schema"),
    ("_REMOVED", "is false in the {reader} schema but not in the {writer} schema"),
    ("_NARROWED", "allows less in the {reader} schema than in the {writer} schema"),
    ("_EXTENDED", "demands more in the {reader} schema than in the {writer} schema"),
    ("_CHANGED", "differs between the {reader} and the {writer} schema"),
];

/// The rules that the policy LENIENT does not apply.
const ONLY_STRICT: [&str; 7] = [
    "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
    "REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL",
    "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
    "ADDITIONAL_PROPERTIES_REMOVED",
    "ADDITIONAL_PROPERTIES_NARROWED",
    "UNEVALUATED_PROPERTIES_REMOVED",
    "UNEVALUATED_PROPERTIES_NARROWED",
];

/// Returns the reasons why the first pair is refused. A pair that is reached on several paths is explained once.
pub(super) fn reasons(findings: &[Vec<Finding<'_>>]) -> Vec<Reason> {
    let (mut reasons, mut is_explained) = (Vec::new(), vec![false; findings.len()]);
    let (mut path, mut stack) = (Vec::new(), vec![findings[0].iter()]);
    is_explained[0] = true;
    while let Some(rest) = stack.last_mut().filter(|_| reasons.len() < REASONS_MAX) {
        match rest.next() {
            None => _ = (stack.pop(), path.pop()),
            Some(&Finding { step, cause: Cause::Rule(rule) }) => reasons.push(reason(rule, &path, step)),
            Some(&Finding { step, cause: Cause::Pair(pair) }) => {
                if !std::mem::replace(&mut is_explained[pair], true) {
                    path.push(step);
                    stack.push(findings[pair].iter());
                }
            }
        }
    }
    reasons
}

fn reason<'s>(rule: &'static str, steps: &[Step<'s>], last: Step<'s>) -> Reason {
    let omitted = steps.len().saturating_sub(STEPS_MAX);
    let mut path = String::from(if omitted == 0 { "#" } else { "#/..." });
    for step in steps[omitted..].iter().chain([&last]) {
        match step {
            Step::Here => {}
            Step::Keyword(keyword) => path += &format!("/{keyword}"),
            Step::Name(keyword, name) => path += &format!("/{keyword}/{}", excerpt(name)),
            Step::Index(keyword, index) => path += &format!("/{keyword}/{index}"),
        }
    }
    if path == "#" {
        path.push('/');
    }
    let (_, meaning) = MEANINGS.iter().find(|(part, _)| rule.contains(part)).expect("every rule has a meaning");
    let subject = match last {
        Step::Here => "type",
        Step::Keyword(_) | Step::Name("dependencies", _) => "keyword",
        Step::Name(..) => "property",
        Step::Index(..) => "item",
    };
    let detail = if ONLY_STRICT.contains(&rule) { "the compatibilityPolicy LENIENT allows this change" } else { "" };
    Reason { rule, description: format!("The {subject} at path '{path}' {meaning}"), path, detail: detail.to_owned() }
}
