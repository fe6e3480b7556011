//! Finds names in the product's sources, and compares them with those that a table describes.

use std::collections::{BTreeMap, BTreeSet};

use ottla_harness::pages;
use regex_lite::Regex;

/// Parts of the paths of the files that only tests and tools use.
const NOT_SHIPPED: [&str; 5] = ["tests/", "tests.rs", "/fake_", "xtask/", "fuzz/"];

/// Names, each with one file that has it.
pub(crate) type Found = BTreeMap<String, String>;

/// Returns the first group of each match of `pattern` in the files that `pathspecs` select, outside of comments and
/// unit tests. Only lines with `mark` are searched, because an unoptimized regular expression is slow.
pub(crate) fn find(pathspecs: &[&str], mark: &str, pattern: &str) -> Found {
    let (pattern, mut found) = (Regex::new(pattern).unwrap(), Found::new());
    for (file, text) in shipped(pathspecs) {
        for line in text.lines().filter(|line| line.contains(mark)) {
            found.extend(pattern.captures_iter(line).map(|groups| (groups[1].to_owned(), file.clone())));
        }
    }
    found
}

/// Returns the path and the text of the product's files that `pathspecs` select, without comments and unit tests.
pub(crate) fn shipped(pathspecs: &[&str]) -> Vec<(String, String)> {
    let mut files = pages::files(pathspecs).unwrap();
    files.retain(|(file, _)| !NOT_SHIPPED.iter().any(|part| file.contains(part)));
    for (_, text) in &mut files {
        let product = text.lines().take_while(|line| !line.ends_with("mod tests {"));
        *text = product.filter(|line| !line.trim_start().starts_with("//")).collect::<Vec<_>>().join("\n");
    }
    files
}

/// Asserts that the sources have exactly the names that a table describes.
pub(crate) fn assert_described(found: &Found, described: &BTreeSet<&str>, table: &str) {
    let lacking: Vec<_> = found.iter().filter(|(name, _)| !described.contains(name.as_str())).collect();
    let unused: Vec<_> = described.iter().filter(|name| !found.contains_key(**name)).collect();
    assert!(
        lacking.is_empty() && unused.is_empty(),
        "tests/manual/tables/{table}.txt lacks {lacking:?}, and describes {unused:?}, which no source has"
    );
}
