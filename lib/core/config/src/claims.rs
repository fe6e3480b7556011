//! Queries on the claims of an access token, in the JSONPath dialect that Strimzi's settings use (Jayway's).
//!
//! [`ClaimPath`] selects one claim, [`ClaimCheck`] is a condition such as `'kafka' in @.aud && @.level > 3`. Libraries for
//! JSONPath implement RFC 9535, which has neither these operators nor the same rules for missing claims. Wildcards, slices, nested
//! filters and functions are rejected when the query is parsed.

mod parse;

use std::cmp::Ordering;

use regex_lite::Regex;
use serde_json::Value;

/// The location of one claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClaimPath(Vec<Segment>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Segment {
    Field(String),
    Index(usize),
}

/// A condition on the claims of a token.
#[derive(Clone, Debug)]
pub struct ClaimCheck {
    text: String,
    condition: Condition,
}

#[derive(Clone, Debug)]
enum Condition {
    Any(Vec<Condition>),
    All(Vec<Condition>),
    Not(Box<Condition>),
    Exists(ClaimPath),
    Matches(Operand, Regex),
    Relation(Operand, Operator, Operand),
}

#[derive(Clone, Debug)]
enum Operand {
    Claim(ClaimPath),
    Literal(Value),
}

#[derive(Clone, Copy, Debug)]
enum Operator {
    Equal,
    NotEqual,
    /// Holds if the operands compare in one of these ways.
    Ordered(&'static [Ordering]),
    In,
    NotIn,
    AnyOf,
    NoneOf,
    SubsetOf,
    Contains,
}

impl ClaimPath {
    /// Returns the path of a top-level claim. Dots are part of the name.
    pub fn named(name: &str) -> ClaimPath {
        ClaimPath(vec![Segment::Field(name.to_owned())])
    }

    /// Parses the name of a claim, or a path in brackets such as `['user'].['name']`.
    ///
    /// # Errors
    /// If the path is malformed.
    pub fn parse(text: &str) -> Result<ClaimPath, String> {
        if text.starts_with('[') { parse::path(text) } else { Ok(ClaimPath::named(text)) }
    }

    /// Returns the claim if it is a number or a string that is not blank.
    pub fn text(&self, claims: &Value) -> Option<String> {
        match self.find(claims)? {
            Value::String(text) if !text.trim().is_empty() => Some(text.clone()),
            Value::Number(number) => Some(number.to_string()),
            _ => None,
        }
    }

    fn find<'v>(&self, claims: &'v Value) -> Option<&'v Value> {
        self.0.iter().try_fold(claims, |value, segment| match segment {
            Segment::Field(name) => value.get(name),
            Segment::Index(index) => value.get(index),
        })
    }
}

impl ClaimCheck {
    /// Parses a condition.
    ///
    /// # Errors
    /// If the condition is malformed or not supported. The message names the position.
    pub fn parse(text: &str) -> Result<ClaimCheck, String> {
        Ok(ClaimCheck { text: text.to_owned(), condition: parse::condition(text)? })
    }

    /// Returns whether the claims satisfy the condition.
    pub fn accepts(&self, claims: &Value) -> bool {
        self.condition.evaluate(claims) == Some(true)
    }
}

impl PartialEq for ClaimCheck {
    fn eq(&self, other: &ClaimCheck) -> bool {
        self.text == other.text
    }
}

impl Eq for ClaimCheck {}

impl Condition {
    /// Evaluates the condition. Returns `None` if an operand has the wrong type, which fails the whole check, even
    /// under a negation.
    fn evaluate(&self, claims: &Value) -> Option<bool> {
        let first = |parts: &[Condition], decisive: bool| {
            let mut results = parts.iter().map(|part| part.evaluate(claims));
            results.find(|result| *result != Some(!decisive)).unwrap_or(Some(!decisive))
        };
        match self {
            Condition::Any(parts) => first(parts, true),
            Condition::All(parts) => first(parts, false),
            Condition::Not(inner) => inner.evaluate(claims).map(|holds| !holds),
            Condition::Exists(path) => Some(path.find(claims).is_some()),
            Condition::Matches(operand, pattern) => Some(matches(operand.value(claims), pattern)),
            Condition::Relation(left, operator, right) => operator.apply(left.value(claims), right.value(claims)),
        }
    }
}

impl Operand {
    fn value<'v>(&'v self, claims: &'v Value) -> &'v Value {
        match self {
            Operand::Claim(path) => path.find(claims).unwrap_or(&Value::Null),
            Operand::Literal(value) => value,
        }
    }
}

impl Operator {
    fn apply(self, left: &Value, right: &Value) -> Option<bool> {
        let has = |list: &[Value], item: &Value| list.iter().any(|one| is_equal(one, item));
        Some(match (self, left, right) {
            (Operator::Equal, ..) => is_equal(left, right),
            (Operator::NotEqual, ..) => !is_equal(left, right),
            (Operator::Ordered(ways), ..) => compare(left, right).is_some_and(|way| ways.contains(&way)),
            (Operator::In, _, Value::Array(list)) => has(list, left),
            (Operator::NotIn, _, Value::Array(list)) => !has(list, left),
            (Operator::AnyOf, Value::Array(items), Value::Array(list)) => items.iter().any(|item| has(list, item)),
            (Operator::NoneOf, Value::Array(items), Value::Array(list)) => !items.iter().any(|item| has(list, item)),
            (Operator::SubsetOf, Value::Array(items), Value::Array(list)) => items.iter().all(|item| has(list, item)),
            (Operator::Contains, Value::Array(list), _) => has(list, right),
            (Operator::Contains, Value::String(text), Value::String(part)) => text.contains(part),
            (Operator::Contains, ..) => false,
            _ => return None,
        })
    }
}

fn matches(value: &Value, pattern: &Regex) -> bool {
    match value {
        Value::String(text) => pattern.is_match(text),
        Value::Number(_) | Value::Bool(_) => pattern.is_match(&value.to_string()),
        Value::Array(items) => items.iter().any(|item| matches(item, pattern)),
        Value::Null | Value::Object(_) => pattern.is_match(""),
    }
}

/// Compares like Jayway, where a number equals its string form.
fn is_equal(left: &Value, right: &Value) -> bool {
    match (left, right) {
        (Value::Number(number), Value::String(text)) | (Value::String(text), Value::Number(number)) => {
            number.to_string() == *text
        }
        _ => left == right || compare(left, right) == Some(Ordering::Equal),
    }
}

fn compare(left: &Value, right: &Value) -> Option<Ordering> {
    match (left, right) {
        (Value::String(left), Value::String(right)) => Some(left.cmp(right)),
        // Large ids would lose their last digits as floats.
        (Value::Number(left), Value::Number(right)) => match (left.as_i128(), right.as_i128()) {
            (Some(left), Some(right)) => Some(left.cmp(&right)),
            _ => left.as_f64()?.partial_cmp(&right.as_f64()?),
        },
        _ => None,
    }
}
