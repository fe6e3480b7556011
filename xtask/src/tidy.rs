//! `cargo xtask tidy`: mechanical checks of the sources. Each rule has its own file, and reports findings as
//! `place: what is wrong, and how to fix it`.
//!
//! It also checks that the generated messages are up to date. The chart's files are checked by
//! `cargo xtask chart --check`, which needs helm. The CRDs and the configuration pages are checked by tests.

mod edges;
mod floors;
mod layers;
pub mod lengths;
pub mod links;
mod log_fields;
mod readers;
mod sources;
mod unit_tests;
mod unused;

use std::process::Command;

use anyhow::{Context, Result, bail};

use crate::{codegen, place, program, progress};

/// Returns the path and text of the tracked and untracked files that match `pattern`, such as `*.md`; an empty pattern
/// matches all. Ignored, binary and deleted files are skipped.
pub fn texts(pattern: &[&str]) -> Result<Vec<(String, String)>> {
    let mut git = Command::new("git");
    git.args(["ls-files", "-z", "--cached", "--others", "--exclude-standard", "--"]).args(pattern);
    let listed = program::output(git.current_dir(place::checkout()))?;
    let mut texts = Vec::new();
    for file in listed.split('\0').filter(|file| !file.is_empty()) {
        let path = place::checkout().join(file);
        if path.is_file() {
            let bytes = std::fs::read(&path).with_context(|| format!("read {file}"))?;
            texts.extend(String::from_utf8(bytes).ok().map(|text| (file.to_owned(), text)));
        }
    }
    Ok(texts)
}

type Rule = fn() -> Result<Vec<String>>;

const RULES: [(&str, Rule); 9] = [
    ("each crate uses only the layers below it", edges::findings),
    ("the floors of api use only those below them", floors::findings),
    ("sources say what they are", sources::findings),
    ("files and functions are short", lengths::findings),
    ("every dependency is used", unused::findings),
    ("every unit test is compiled", unit_tests::findings),
    ("pages point at what is there", links::findings),
    ("log fields are the documented ones", log_fields::findings),
    ("users' text goes through one reader", readers::findings),
];

/// Runs every rule and shows what each found.
///
/// # Errors
/// When a rule finds something or cannot run, or a generated file is stale.
pub fn run() -> Result<()> {
    let mut found = 0;
    for (name, rule) in RULES {
        let step = progress::step(name);
        let findings = rule()?;
        found += findings.len();
        if findings.is_empty() {
            step.done();
        } else {
            drop(step);
            println!("  ✗ {name}");
            for finding in findings {
                println!("      {finding}");
            }
        }
    }
    if found > 0 {
        bail!("tidy found {found} problems");
    }
    codegen::run(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_checkout_is_tidy() {
        let findings: Vec<String> = RULES.into_iter().flat_map(|(_, rule)| rule().unwrap()).collect();
        assert!(findings.is_empty(), "{findings:#?}");
    }
}
