//! `cargo xtask lint`: runs the usual linter of each language on the files that no other step checks, and the type
//! checker on those that are not tests. It installs a tool when the first file needs it.
//!
//! Clippy checks the workspace while the tests compile, and `cargo xtask console --check` checks the console's page.
//! The files in `xtask/lint/exempt.txt` are older than their language's check.

mod checks;
mod language;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};

pub use self::checks::actionlint;
pub use self::language::Language;
use crate::{place, progress, tidy};

const EXEMPT: &str = include_str!("../lint/exempt.txt");

/// Checks the files of one language or of all, also after a failure.
///
/// # Errors
/// When a tool finds something or cannot be installed.
pub fn run(only: Option<Language>) -> Result<()> {
    let mut failed = Vec::new();
    for (language, files) in by_language(&tidy::texts(&[])?) {
        if only.is_some_and(|only| only != language) {
            continue;
        }
        let step = progress::step(format!("lint {language}"));
        match checks::check(language, place::checkout(), &files) {
            Ok(()) => step.done(),
            Err(error) => {
                drop(step);
                println!("  ✗ lint {language}: {error:#}");
                failed.push(language.to_string());
            }
        }
    }
    ensure!(failed.is_empty(), "the lints of {} failed", failed.join(", "));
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
