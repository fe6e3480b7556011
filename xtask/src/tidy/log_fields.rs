//! The names of log fields are an interface: people's queries depend on them. docs/observe/logs.md lists exactly those that the
//! programs write, so that a new or renamed field is a visible decision.

use std::collections::BTreeSet;

use anyhow::{Context, Result};

const PAGE: &str = "docs/observe/logs.md";
const HEADING: &str = "## Fields";
/// The fields of every line. An event that used one of them would have it twice.
const ENVELOPE: [&str; 4] = ["timestamp", "level", "target", "message"];

/// Returns the fields that are written and not listed, or listed and not written.
///
/// # Errors
/// When a file cannot be read.
pub fn findings() -> Result<Vec<String>> {
    let page = super::texts(&[PAGE])?.pop().context("read the page on logs")?.1;
    let section = page.split(HEADING).nth(1).and_then(|rest| rest.split("\n## ").next()).unwrap_or_default();
    let cells = section.lines().filter_map(|row| row.strip_prefix('|')?.split('|').next());
    let listed: BTreeSet<&str> = cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).collect();
    let mut unused = &listed - &ENVELOPE.into();
    let mut findings = Vec::new();
    let sources = super::texts(&[
        "broker/*.rs",
        "lib/*.rs",
        "connect/*.rs",
        "console/*.rs",
        "operator/*.rs",
        ":!broker/simulation",
    ])?;
    for (file, text) in &sources {
        for field in fields(text.split("\n#[cfg(test)]\nmod tests {").next().unwrap_or_default()) {
            unused.remove(field);
            if !listed.contains(field) || ENVELOPE.contains(&field) {
                findings.push(format!("{file}: the log field `{field}` is not in {PAGE}; use one that is, or add it"));
            }
        }
    }
    findings.extend(unused.iter().map(|field| format!("{PAGE}: nothing writes the field `{field}`")));
    Ok(findings)
}

/// Returns the names of the fields in all calls of `tracing`'s event macros.
fn fields(text: &str) -> Vec<&str> {
    let calls = text.split("tracing::").skip(1).filter_map(|rest| {
        let (name, arguments) = rest.split_once("!(")?;
        ["error", "warn", "info", "debug", "trace"].contains(&name).then_some(arguments)
    });
    let names = calls.flat_map(|call| arguments(call).take_while(|argument| !argument.starts_with('"')));
    let names = names.filter(|argument| !argument.is_empty() && !argument.starts_with("target:"));
    names.map(|argument| argument.split(" =").next().unwrap_or_default().trim_start_matches(['%', '?'])).collect()
}

/// Splits the arguments of a call, up to its closing parenthesis.
fn arguments(call: &str) -> impl Iterator<Item = &str> {
    let mut rest = Some(call);
    std::iter::from_fn(move || {
        let (text, mut depth) = (rest?, 0);
        let (end, letter) = text.char_indices().find(|(_, letter)| {
            depth += i32::from("([{".contains(*letter)) - i32::from(")]}".contains(*letter));
            depth < 0 || (depth == 0 && *letter == ',')
        })?;
        rest = (letter == ',').then(|| &text[end + 1..]);
        Some(text[..end].trim())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_found_in_every_notation() {
        let text = r#"tracing::info!(target: A, %a, ?b, c, d = f(1, 2), "x {}", e); tracing::warn!(g = %h); tracing::span!(i)"#;
        assert_eq!(fields(text), ["a", "b", "c", "d", "g"]);
    }
}
