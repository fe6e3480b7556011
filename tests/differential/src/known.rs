//! The written list of differences, `differences.txt`: which differences it allows, and the page for users made from it.

use anyhow::{Context, Result, bail, ensure};
use regex_lite::Regex;

use crate::compare::Difference;
use crate::play::Case;

/// The list.
#[derive(Debug)]
pub struct Known {
    /// The list without its rules and comments, which is Markdown.
    pub page: String,
    rules: Vec<Rule>,
}

#[derive(Debug)]
struct Rule {
    line: String,
    /// API with version and listener, case, path, Kafka's value, ours.
    patterns: [Regex; 5],
    is_used: bool,
}

impl Known {
    /// Parses the list.
    ///
    /// # Errors
    /// When a rule is malformed, or has no reason before it.
    pub fn parse(text: &str) -> Result<Known> {
        let mut known = Known { page: String::new(), rules: Vec::new() };
        let mut has_reason = false;
        for line in text.lines().filter(|line| !line.starts_with("//")) {
            if let Some(rule) = line.strip_prefix("    ") {
                ensure!(has_reason, "differences.txt: give a reason before {rule}");
                known.rules.push(Rule::parse(rule).with_context(|| format!("differences.txt: {rule}"))?);
            } else {
                has_reason = !line.starts_with('#') && (has_reason || !line.is_empty());
                known.page += &format!("{line}\n");
            }
        }
        Ok(known)
    }

    /// Returns whether a difference is on the list, and notes that its rule is needed.
    pub fn allows(&mut self, case: &Case, difference: &Difference) -> bool {
        let texts = [&case.target(), &case.title, &difference.path, &difference.kafka, &difference.ottla];
        let matches = |rule: &&mut Rule| rule.patterns.iter().zip(texts).all(|(pattern, text)| pattern.is_match(text));
        self.rules.iter_mut().find(matches).map(|rule| rule.is_used = true).is_some()
    }

    /// Returns the rules that have not allowed any difference.
    pub fn unused(&self) -> impl Iterator<Item = &str> {
        self.rules.iter().filter(|rule| !rule.is_used).map(|rule| rule.line.as_str())
    }
}

impl Rule {
    fn parse(line: &str) -> Result<Rule> {
        let columns: Vec<&str> = line.split(" | ").collect();
        let [api, case, path, kafka, ottla] = columns[..] else { bail!("expected API | case | path | Kafka | Ottla") };
        // Braces stand for themselves: they enclose the errors of a struct.
        let whole = |pattern: &str| Regex::new(&format!("^(?:{})$", pattern.replace('{', r"\{").replace('}', r"\}")));
        let patterns = [
            Regex::new(&format!(r"^(?:{api})\b"))?,
            Regex::new(case)?,
            Regex::new(&format!("(?:{path})$"))?,
            whole(kafka)?,
            whole(ottla)?,
        ];
        Ok(Rule { line: line.to_owned(), patterns, is_used: false })
    }
}
