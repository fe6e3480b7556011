//! Lists the tests of a binary that belong to a tier.
//!
//! A test that is marked `#[ignore = "needs java, openssl"]` or `#[ignore = "in the full tier"]` belongs to one, and plain
//! `cargo test` skips it. Tests that are ignored for another reason are measurements, or part of a long run.

use std::process::Command;

use anyhow::{Context, Result};

use super::binaries::Binary;
use super::needs::Need;
use super::tiers::Tier;
use crate::program;

/// A test.
#[derive(Debug, PartialEq, Eq)]
pub struct Test {
    /// Its name, with its modules.
    pub name: String,
    /// Its `#[ignore]` mark.
    pub mark: Mark,
}

/// The tier and the needs that a test declares, in addition to those in `tests/tiers.txt`.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Mark {
    /// The lowest tier that may run it.
    pub tier: Tier,
    /// Its needs.
    pub needs: Vec<Need>,
}

/// Returns the tests of `binary`.
pub fn tests(binary: &Binary) -> Result<Vec<Test>> {
    let ask = |arguments: &[&str]| program::output(Command::new(&binary.executable).args(arguments));
    let all = ask(&["--list"])?;
    let ignored = ask(&["--list", "--ignored"])?;
    let ignored: Vec<&str> = names(&ignored).collect();
    // Stable Rust prints the reason only when it skips a test.
    let skipped = if ignored.is_empty() { String::new() } else { ask(&[&["--exact"], &ignored[..]].concat())? };
    let mut tests = Vec::new();
    for name in names(&all) {
        let mark = if ignored.contains(&name) { read_mark(name, &skipped) } else { Ok(Some(Mark::default())) };
        let mark = mark.with_context(|| format!("read the mark of {}{name}", binary.prefix()))?;
        tests.extend(mark.map(|mark| Test { name: name.to_owned(), mark }));
    }
    Ok(tests)
}

fn names(list: &str) -> impl Iterator<Item = &str> {
    list.lines().filter_map(|line| line.strip_suffix(": test"))
}

/// Reads the mark of an ignored test from the output of its binary. Returns `None` if it belongs to no tier.
fn read_mark(name: &str, output: &str) -> Result<Option<Mark>> {
    let line = output.lines().find(|line| line.starts_with(&format!("test {name} ")));
    let (_, reason) = line.and_then(|line| line.split_once("ignored, ")).context("`#[ignore]` must give a reason")?;
    if reason == "in the full tier" {
        return Ok(Some(Mark { tier: Tier::Full, needs: Vec::new() }));
    }
    let Some(needs) = reason.strip_prefix("needs ") else { return Ok(None) };
    Ok(Some(Mark { tier: Tier::Short, needs: needs.split(", ").map(Need::named).collect::<Result<_>>()? }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_marks_of_this_very_binary_are_found() {
        let executable = std::env::current_exe().unwrap();
        let binary = Binary { package: String::new(), target: String::new(), executable, directory: "".into() };
        let found = tests(&binary).unwrap();
        let needs = |name: &str| found.iter().find(|test| test.name.ends_with(name)).unwrap().mark.needs.clone();
        assert_eq!(needs("the_marks_of_this_very_binary_are_found"), []);
        assert_eq!(needs("shell_scripts_are_linted"), [Need::Shellcheck]);
    }

    #[test]
    fn only_a_reason_that_names_no_need_or_tier_takes_a_test_out_of_the_tiers() {
        let mark = |reason: &str| read_mark("a", &format!("test ab ... ignored, x\ntest a ... ignored{reason}\n"));
        let needs = vec![Need::Java, Need::ApiServer];
        assert_eq!(mark(", needs java, api-server").unwrap(), Some(Mark { tier: Tier::Short, needs }));
        assert_eq!(mark(", in the full tier").unwrap(), Some(Mark { tier: Tier::Full, needs: vec![] }));
        assert_eq!(mark(", a measurement").unwrap(), None);
        mark(", needs jav").unwrap_err();
        mark("").unwrap_err();
    }
}
