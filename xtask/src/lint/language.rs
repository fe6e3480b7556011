//! Decides from a file's path and first line which linter is responsible for it.

use std::path::Path;

/// The packages that the root manifest excludes from the workspace.
const OUTSIDE_THE_WORKSPACE: [&str; 3] = ["fuzz", "tests/clients/rust", "tests/clients/rust-serializer"];

/// A language whose files `cargo xtask lint` checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Language {
    Shell,
    Python,
    Go,
    /// TypeScript and JavaScript outside of the console's page.
    TypeScript,
    /// Rust outside of the workspace.
    Rust,
    /// The workflows of GitHub Actions.
    Workflows,
}

impl Language {
    /// Returns the language of a file, or `None` if the file is not code, is generated, or has another check.
    pub fn of(file: &Path, text: &str) -> Option<Language> {
        if file.starts_with("console/web") && is_typescript_or_javascript(file)
            || file.starts_with(crate::console::PAGE)
        {
            return None;
        }
        match file.extension().and_then(|extension| extension.to_str()) {
            Some("sh" | "bash") => Some(Language::Shell),
            Some("py") => Some(Language::Python),
            Some("yaml" | "yml") if file.starts_with(".github/workflows") => Some(Language::Workflows),
            Some("go") => Some(Language::Go),
            Some("rs") => OUTSIDE_THE_WORKSPACE.iter().any(|one| file.starts_with(one)).then_some(Language::Rust),
            _ if is_typescript_or_javascript(file) => Some(Language::TypeScript),
            _ => Language::of_interpreter(text.lines().next()?.strip_prefix("#!")?),
        }
    }

    fn of_interpreter(line: &str) -> Option<Language> {
        line.split(['/', ' ']).find_map(|word| match word {
            "sh" | "bash" | "dash" => Some(Language::Shell),
            "python" | "python3" => Some(Language::Python),
            _ => None,
        })
    }
}

fn is_typescript_or_javascript(file: &Path) -> bool {
    file.extension()
        .is_some_and(|found| ["ts", "tsx", "mts", "js", "jsx", "mjs", "cjs"].iter().any(|one| found == *one))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_goes_to_the_linter_of_its_language_unless_another_step_checks_it() {
        for (file, text, language) in [
            ("a/b.sh", "", Some(Language::Shell)),
            ("install", "#!/bin/sh\n", Some(Language::Shell)),
            (".ci/x", "#!/usr/bin/env bash\n", Some(Language::Shell)),
            ("tool", "#!/usr/bin/env python3\n", Some(Language::Python)),
            ("console/web/a.py", "", Some(Language::Python)),
            ("tests/a_test.go", "", Some(Language::Go)),
            ("tests/clients/javascript/a.js", "", Some(Language::TypeScript)),
            ("fuzz/fuzz_targets/a.rs", "", Some(Language::Rust)),
            ("broker/program/src/a.rs", "#![allow(x)]", None),
            ("console/web/src/a.tsx", "", None),
            ("console/program/page/assets/a.js", "", None),
            ("README.md", "# sh\n", None),
        ] {
            assert_eq!(Language::of(Path::new(file), text), language, "{file}");
        }
    }

    #[test]
    fn the_packages_outside_the_workspace_are_those_that_it_excludes() {
        let manifest = std::fs::read_to_string(crate::place::checkout().join("Cargo.toml")).unwrap();
        assert!(manifest.contains(&format!("\nexclude = {OUTSIDE_THE_WORKSPACE:?}\n")));
    }
}
