//! The formatter, linter and type checker of each language. Paths are relative to the folder `root`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use ottla_test_clients::install;

use super::language::Language;
use crate::{console, packages, place, program};

/// Runs the checks of a language on `files`.
///
/// # Errors
/// With the findings of the first tool that has any.
pub fn check(language: Language, root: &Path, files: &[PathBuf]) -> Result<()> {
    match language {
        Language::Shell => shell(root, files),
        Language::Python => python(root, files),
        Language::Go => go(root, files),
        Language::TypeScript => typescript(root, files),
        Language::Rust => rust(root, files),
        Language::Workflows => program::run(actionlint()?.args(files).current_dir(root)),
    }
}

/// Returns the linter of workflows, and installs it on first use.
pub fn actionlint() -> Result<Command> {
    packages::go_program("actionlint", "1.7.12", "github.com/rhysd/actionlint/cmd/actionlint").map(Command::new)
}

fn shell(root: &Path, files: &[PathBuf]) -> Result<()> {
    packages::ensure(&[packages::SHELLCHECK])?;
    program::run(Command::new("shellcheck").arg("--format=gcc").args(files).current_dir(root))
}

fn python(root: &Path, files: &[PathBuf]) -> Result<()> {
    packages::ensure(&[packages::VENV])?;
    let settings = place::checkout().join("xtask/lint");
    let python = install::python_with("linters", &settings.join("requirements.txt"))?;
    let tool = |name: &str, arguments: &[&str]| {
        let mut command = Command::new(python.with_file_name(name));
        command.args(arguments).current_dir(root);
        command
    };
    for task in [&["check", "--output-format=concise"], &["format", "--check"]] {
        program::run(tool("ruff", task).args(["--no-cache", "--config"]).arg(settings.join("ruff.toml")).args(files))?;
    }
    // One at a time, because scripts in different folders may have the same name.
    for source in files.iter().filter(|file| !is_test(file)) {
        program::run(tool("mypy", &["--strict", "--cache-dir"]).arg(place::target().join("mypy")).arg(source))?;
    }
    Ok(())
}

fn go(root: &Path, files: &[PathBuf]) -> Result<()> {
    let unformatted = program::output(Command::new("gofmt").arg("-l").args(files).current_dir(root))
        .context("check the formatting, which needs Go; apt-get install golang")?;
    ensure!(unformatted.is_empty(), "run `gofmt -w` on:\n{unformatted}");
    // `go vet` checks types too, and takes whole packages. With these flags, the clients share its build.
    for package in files.iter().filter_map(|file| file.parent()).collect::<BTreeSet<_>>() {
        program::run(
            Command::new("go")
                .args(["vet", "-trimpath", install::GO_COMPILER_FLAGS, "."])
                .current_dir(root.join(package)),
        )?;
    }
    Ok(())
}

fn typescript(root: &Path, files: &[PathBuf]) -> Result<()> {
    console::install()?;
    let mut biome = console::tool("biome");
    biome.args(["ci", "--error-on-warnings", "--colors=off", "--indent-style=space", "--line-width=120"]);
    program::run(biome.args(files).current_dir(root))?;
    let sources: Vec<_> = files.iter().filter(|file| !is_test(file)).collect();
    if sources.is_empty() {
        return Ok(());
    }
    let mut tsc = console::tool("tsc");
    tsc.args(["--noEmit", "--strict", "--allowJs", "--checkJs", "--skipLibCheck", "--types", "node", "--typeRoots"]);
    program::run(tsc.arg(place::checkout().join("console/web/node_modules/@types")).args(sources).current_dir(root))
}

fn rust(root: &Path, files: &[PathBuf]) -> Result<()> {
    let package = |file: &PathBuf| {
        let found = file.ancestors().map(|folder| root.join(folder)).find(|folder| folder.join("Cargo.toml").is_file());
        found.with_context(|| format!("{} belongs to no package", file.display()))
    };
    for package in files.iter().map(package).collect::<Result<BTreeSet<_>>>()? {
        for task in [&["fmt", "--check"][..], &["clippy", "--all-targets", "--quiet", "--", "--deny", "warnings"]] {
            let mut cargo = Command::new(env!("CARGO"));
            cargo.args(task).env("CARGO_TARGET_DIR", place::target().join("lint"));
            program::run(cargo.current_dir(&package))?;
        }
    }
    Ok(())
}

fn is_test(file: &Path) -> bool {
    file.components().any(|part| part.as_os_str() == "tests")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// Checks one file, in a folder that is also a Go module and a Rust package. Returns the findings.
    fn findings(file: &str, text: &str) -> String {
        let root = tempfile::tempdir().unwrap();
        let manifest = "[package]\nname = \"a\"\nedition = \"2024\"\n";
        for (file, text) in [("go.mod", "module a\n"), ("fuzz/Cargo.toml", manifest), (file, text)] {
            let path = root.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let language = Language::of(Path::new(file), text).unwrap();
        check(language, root.path(), &[file.into()]).err().map(|error| format!("{error:#}")).unwrap_or_default()
    }

    #[track_caller]
    fn tells_apart(file: &str, good: &str, bad: &str, finding: &str) {
        assert_eq!(findings(file, good), "");
        let found = findings(file, bad);
        assert!(found.contains(finding), "{found}");
    }

    #[test]
    #[ignore = "needs shellcheck"]
    fn shell_scripts_are_linted() {
        tells_apart("a", "#!/bin/sh\necho \"$1\"\n", "#!/bin/sh\necho $1\n", "SC2086");
    }

    #[test]
    #[ignore = "needs python"]
    fn python_is_linted_everywhere_and_needs_types_outside_of_tests() {
        let untyped = "def same(value):\n    return value\n";
        tells_apart("tests/a.py", untyped, "import os\n", "F401");
        tells_apart("a.py", "def same(value: int) -> int:\n    return value\n", untyped, "no-untyped-def");
    }

    #[test]
    #[ignore = "needs go"]
    fn go_is_formatted_and_vetted() {
        let program = |line: &str| format!("package a\n\nfunc A(a int) int {{\n\t{line}\n\treturn a\n}}\n");
        tells_apart("a.go", &program("a++"), &program("a = a"), "self-assignment");
        assert!(findings("a.go", &program("a ++")).contains("gofmt -w"));
    }

    #[test]
    #[ignore = "needs node"]
    fn typescript_is_linted_everywhere_and_type_checked_outside_of_tests() {
        let mistyped = "export const a: number = \"1\";\n";
        tells_apart("tests/a.ts", mistyped, "debugger;\n", "noDebugger");
        tells_apart("a.ts", "export const a: number = 1;\n", mistyped, "TS2322");
    }

    #[test]
    #[ignore = "needs actionlint"]
    fn workflows_are_linted() {
        let workflow = |event: &str| format!("on: {event}\njobs: {{a: {{runs-on: ubuntu-24.04, steps: [run: ls]}}}}\n");
        tells_apart(".github/workflows/a.yaml", &workflow("push"), &workflow("pushed"), "unknown Webhook event");
    }

    #[test]
    #[ignore = "needs clippy, rustfmt"]
    fn rust_outside_the_workspace_is_linted() {
        let library = |body: &str| format!("pub fn a() -> u8 {{\n    {body}\n}}\n");
        tells_apart("fuzz/src/lib.rs", &library("1"), &library("return 1;"), "needless_return");
    }
}
