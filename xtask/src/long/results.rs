//! Parses and renders the table in docs/internals/runs.md, which has one row for each long run.

use std::collections::BTreeMap;
use std::fmt;

use anyhow::{Context, Result};

/// The page's path in the checkout.
pub(super) const PAGE: &str = "docs/internals/runs.md";

/// The last line of the table's header. Everything below it is a row.
const RULE: &str = "|---|---|---|---|\n";

/// The page, with its rows by the names of their runs.
pub(super) struct Results {
    head: String,
    pub(super) rows: BTreeMap<String, Row>,
}

/// The latest result of a run.
#[derive(Clone, Default)]
pub(super) struct Row {
    pub(super) commit: String,
    pub(super) verdict: Verdict,
    pub(super) figure: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Verdict {
    Passed,
    /// Passed with less time, fewer tests or other programs than a full run.
    Shortened,
    Failed,
    #[default]
    Missing,
}

impl Verdict {
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::Shortened => "shortened",
            Self::Failed => "FAILED",
            Self::Missing => "no evidence",
        }
    }
}

impl Results {
    pub(super) fn parse(page: &str) -> Result<Self> {
        let (head, rows) = page.split_once(RULE).with_context(|| format!("{PAGE}: must end with a table"))?;
        let rows = rows.lines().map(|line| {
            parse_row(line).with_context(|| {
                format!("{PAGE}: a row must have a run, a commit, a verdict and a figure; got {line:?}")
            })
        });
        Ok(Self { head: head.to_owned(), rows: rows.collect::<Result<_>>()? })
    }
}

impl fmt::Display for Results {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{RULE}", self.head)?;
        self.rows.iter().try_for_each(|(name, Row { commit, verdict, figure })| {
            writeln!(f, "| {name} | {commit} | {} | {} |", verdict.as_str(), figure.replace(['|', '\n'], " "))
        })
    }
}

fn parse_row(line: &str) -> Option<(String, Row)> {
    let cells: Vec<&str> = line.split('|').map(str::trim).collect();
    let ["", name, commit, verdict, figure, ""] = cells[..] else { return None };
    let verdicts = [Verdict::Passed, Verdict::Shortened, Verdict::Failed, Verdict::Missing];
    let verdict = verdicts.into_iter().find(|known| known.as_str() == verdict)?;
    // A name such as HEAD would be fresh forever.
    let is_hash = commit.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_hash.then(|| (name.to_owned(), Row { commit: commit.to_owned(), verdict, figure: figure.to_owned() }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::long::catalogue::RUNS;
    use crate::place;

    #[test]
    fn the_page_has_one_row_for_each_run_in_order() {
        let page = std::fs::read_to_string(place::checkout().join(PAGE)).unwrap();
        let results = Results::parse(&page).unwrap();
        assert_eq!(results.to_string(), page);
        assert_eq!(Vec::from_iter(results.rows.keys()), Vec::from_iter(RUNS.iter().map(|run| run.name)));
    }

    #[test]
    fn a_row_needs_a_hash_and_a_known_verdict() {
        assert!(parse_row("| a | abc123 | passed | 1 |").is_some());
        for row in ["| a | HEAD | passed | 1 |", "| a | abc123 and changes | passed | 1 |", "| a | abc123 | ok | 1 |"] {
            assert!(parse_row(row).is_none(), "{row}");
        }
    }
}
