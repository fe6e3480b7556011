//! `cargo xtask lint`: every check that reads the sources without running them. Each installs its tools on first use.
//!
//! The files in `xtask/lint/exempt.txt` are older than their language's check.

mod checks;
mod language;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};
use clap::ValueEnum;

pub use self::checks::actionlint;
use self::language::Language;
use crate::test::shared_target;
use crate::{chart, console, docs, place, program, progress, tidy};

const EXEMPT: &str = include_str!("../lint/exempt.txt");

/// The checks, quickest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Check {
    /// The rules of `cargo xtask tidy`.
    Tidy,
    /// rustfmt on the workspace.
    Fmt,
    /// The chart is valid, and its generated files are fresh.
    Chart,
    /// The console's built page is fresh, and its sources pass tsc and Biome.
    Page,
    /// The manual builds as a site, and its links resolve.
    Site,
    /// Clippy on the workspace.
    Clippy,
    /// `cargo doc` builds without warnings.
    Doc,
    /// The linters of shell scripts, Python, Go, other TypeScript and Rust, and workflows.
    Languages,
}

/// Runs the `chosen` checks, or all if there are none. It continues after a failure.
///
/// # Errors
/// When a tool finds something or cannot be installed.
pub fn run(chosen: &[Check]) -> Result<()> {
    shared_target::take_over()?;
    let mut failed = Vec::new();
    for check in if chosen.is_empty() { Check::value_variants() } else { chosen } {
        if let Err(error) = check.run() {
            let name = format!("{check:?}").to_lowercase();
            println!("  ✗ {name}: {error:#}");
            failed.push(name);
        }
    }
    ensure!(failed.is_empty(), "these checks failed: cargo xtask lint {}", failed.join(" "));
    Ok(())
}

impl Check {
    fn run(self) -> Result<()> {
        match self {
            Check::Tidy => tidy::run(),
            Check::Fmt => cargo("fmt --all --check"),
            Check::Chart => chart::run(&chart::Arguments { check: true }),
            Check::Page => console::check(),
            Check::Site => docs::run(&docs::Arguments::default()),
            Check::Clippy => cargo("clippy --workspace --all-targets --keep-going -- --deny warnings"),
            Check::Doc => cargo("doc --workspace --no-deps --keep-going --config build.rustdocflags=['-Dwarnings']"),
            Check::Languages => languages(),
        }
    }
}

fn cargo(arguments: &str) -> Result<()> {
    let step = progress::step(format!("cargo {arguments}"));
    let mut cargo = Command::new(env!("CARGO"));
    program::run(cargo.arg("--quiet").args(arguments.split(' ')).current_dir(place::checkout()))?;
    step.done();
    Ok(())
}

/// Runs the usual linter of each language, and its type checker on the files that are not tests.
fn languages() -> Result<()> {
    let mut findings = Vec::new();
    for (language, files) in by_language(&tidy::texts(&[])?) {
        let step = progress::step(format!("lint {language:?}"));
        match checks::check(language, place::checkout(), &files) {
            Ok(()) => step.done(),
            Err(error) => findings.push(format!("{error:#}")),
        }
    }
    ensure!(findings.is_empty(), "{}", findings.join("\n"));
    Ok(())
}

/// Groups the paths of the files that must be checked.
fn by_language(texts: &[(String, String)]) -> BTreeMap<Language, Vec<PathBuf>> {
    let mut files = BTreeMap::<_, Vec<_>>::new();
    for (file, text) in texts.iter().filter(|(file, _)| !exempt().any(|exempt| exempt == file)) {
        if let Some(language) = Language::of(Path::new(file), text) {
            files.entry(language).or_default().push(file.into());
        }
    }
    files
}

fn exempt() -> impl Iterator<Item = &'static str> {
    EXEMPT.lines().filter(|line| !line.starts_with('#'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_file_beside_an_exempt_one_is_checked() {
        let files = ["tests/clients/python/records.py", "tests/clients/python/new.py"];
        let found = by_language(&files.map(|file| (file.to_owned(), String::new())));
        assert_eq!(found, [(Language::Python, vec![files[1].into()])].into());
    }

    #[test]
    fn every_exempt_file_exists() {
        let gone: Vec<_> = exempt().filter(|file| !place::checkout().join(file).is_file()).collect();
        assert!(gone.is_empty(), "remove these from xtask/lint/exempt.txt: {gone:?}");
    }
}
