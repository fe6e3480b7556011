//! Lists the tests of a binary that belong to a tier.
//!
//! A test that is marked `#[ignore = "needs java, openssl"]` or `#[ignore = "in the full tier"]` belongs to one. The mark only
//! keeps plain `cargo test` from running it. Tests that are ignored for another reason are measurements, or part of a long run.

use std::process::Command;

use anyhow::{Context, Result};

use super::binaries::Binary;
use super::needs::Need;
use crate::program;

/// A test.
#[derive(Debug, PartialEq, Eq)]
pub struct Test {
    /// Its name, with its modules.
    pub name: String,
    /// The needs in its mark.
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
        let needs = if ignored.contains(&name) { marked_needs(name, &skipped) } else { Ok(Some(Vec::new())) };
        let needs = needs.with_context(|| format!("read the mark of {}{name}", binary.prefix()))?;
        tests.extend(needs.map(|needs| Test { name: name.to_owned(), needs }));
    }
    Ok(tests)
}

fn names(list: &str) -> impl Iterator<Item = &str> {
    list.lines().filter_map(|line| line.strip_suffix(": test"))
}

/// Finds the reason of an ignored test in the output of its binary. Returns `None` if it belongs to no tier.
fn marked_needs(name: &str, output: &str) -> Result<Option<Vec<Need>>> {
    let line = output.lines().find(|line| line.starts_with(&format!("test {name} ")));
    let (_, reason) = line.and_then(|line| line.split_once("ignored, ")).context("`#[ignore]` must give a reason")?;
    if reason == "in the full tier" {
        return Ok(Some(Vec::new()));
    }
    reason.strip_prefix("needs ").map(|needs| needs.split(", ").map(Need::named).collect()).transpose()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_marks_of_this_very_binary_are_found() {
        let executable = std::env::current_exe().unwrap();
        let binary = Binary { package: String::new(), target: String::new(), executable, directory: "".into() };
        let found = tests(&binary).unwrap();
        let needs = |name: &str| found.iter().find(|test| test.name.ends_with(name)).unwrap().needs.clone();
        assert_eq!(needs("the_marks_of_this_very_binary_are_found"), []);
        assert_eq!(needs("shell_scripts_are_linted"), [Need::Shellcheck]);
    }

    #[test]
    fn only_a_reason_that_names_no_need_or_tier_takes_a_test_out_of_the_tiers() {
        let needs = |reason: &str| marked_needs("a", &format!("test ab ... ignored, x\ntest a ... ignored{reason}\n"));
        assert_eq!(needs(", needs java, api-server").unwrap(), Some(vec![Need::Java, Need::ApiServer]));
        assert_eq!(needs(", in the full tier").unwrap(), Some(vec![]));
        assert_eq!(needs(", a measurement").unwrap(), None);
        needs(", needs jav").unwrap_err();
        needs("").unwrap_err();
    }
}
