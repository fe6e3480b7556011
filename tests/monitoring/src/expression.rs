//! Finds the names of metrics and labels in PromQL. Prometheus checks the syntax.

/// Operators that are words.
const OPERATORS: [&str; 5] = ["and", "or", "unless", "bool", "offset"];
/// Words that a list of labels follows.
const MODIFIERS: [&str; 6] = ["by", "without", "on", "ignoring", "group_left", "group_right"];

/// The names in an expression.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Names<'a> {
    /// Each metric, with the labels that it is selected by.
    pub(crate) metrics: Vec<(&'a str, Vec<&'a str>)>,
    /// The labels that series are grouped or joined by.
    pub(crate) labels: Vec<&'a str>,
}

pub(crate) fn names(expression: &str) -> Names<'_> {
    let (tokens, mut names) = (tokens(expression), Names::default());
    let mut rest = tokens.as_slice();
    while let [token, after @ ..] = rest {
        let next = after.first().copied().unwrap_or_default();
        let until = |end| after.split_at(after.iter().position(|token| *token == end).unwrap());
        rest = after;
        if *token == "[" {
            rest = until("]").1;
        } else if MODIFIERS.contains(token) {
            names.labels.extend(until(")").0.iter().filter(|token| is_name(token)));
            rest = until(")").1;
        } else if is_name(token) && next == "{" {
            names.metrics.push((token, until("}").0.iter().copied().filter(|token| is_name(token)).collect()));
            rest = until("}").1;
        } else if is_name(token) && next != "(" && !["by", "without"].contains(&next) && !OPERATORS.contains(token) {
            names.metrics.push((token, Vec::new()));
        }
    }
    names
}

/// Splits an expression into words and single signs, and leaves out strings and white space.
fn tokens(expression: &str) -> Vec<&str> {
    let is_sign = |letter: char| !letter.is_ascii_alphanumeric() && letter != '_';
    let pieces = expression.split('"').step_by(2).flat_map(|code| code.split_inclusive(is_sign));
    let split = pieces.flat_map(|piece| <[&str; 2]>::from(piece.split_at(piece.trim_end_matches(is_sign).len())));
    split.filter(|token| !token.trim().is_empty()).collect()
}

fn is_name(token: &str) -> bool {
    token.starts_with(|letter: char| letter.is_ascii_alphabetic() || letter == '_')
}

#[test]
fn metrics_and_labels_are_told_from_functions_strings_and_numbers() {
    let found =
        names(r#"topk(3, sum by (a, b) (rate(one{c=~"x{y",d!=""}[$__rate_interval]))) > 1e3 unless on (e) two"#);
    assert_eq!(found, Names { metrics: vec![("one", vec!["c", "d"]), ("two", vec![])], labels: vec!["a", "b", "e"] });
}
