//! Compiles the test binaries of the workspace with one call of cargo, and lists them.
//!
//! `xtask/test-compiler` compiles our own crates, and lints them in the same pass. Cargo replays the warnings of crates
//! that are up to date, so a second run reports them too.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::job::Job;
use super::needs::Need;
use super::report::Report;
use crate::place;

/// Unlike a variable, an argument does not reach release builds or the cargo calls of tests.
const WITH_TEST_COMPILER: [&str; 2] = ["--config", "build.rustc-workspace-wrapper='xtask/test-compiler'"];

/// The result of compiling.
#[derive(Debug, Default)]
pub struct Compiled {
    /// The test binaries, sorted by package and target.
    pub binaries: Vec<Binary>,
    /// The number of warnings from rustc and clippy.
    pub warnings: usize,
}

impl Compiled {
    /// Records a failure if there were warnings.
    pub fn report_warnings(&self, report: &Report) {
        if 0 < self.warnings {
            report.fail("cargo clippy --workspace --all-targets", &format!("warnings: {}", self.warnings));
        }
    }
}

/// A test binary.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Binary {
    /// The name of its package.
    pub package: String,
    /// The option that selects it in cargo, such as `--lib` or `--test wire`.
    pub target: String,
    /// Its path.
    pub executable: PathBuf,
    /// The directory of its package, in which it runs.
    pub directory: PathBuf,
}

impl Binary {
    /// Returns the folder of its package, from the root of the checkout.
    pub fn folder(&self) -> String {
        self.directory.strip_prefix(place::checkout()).unwrap_or(&self.directory).display().to_string()
    }

    /// Returns the start of the paths of its tests, such as `cli/program::`. Unit tests are in `lib` or `bin`.
    pub fn prefix(&self) -> String {
        let name = self.target.trim_start_matches("--test ").trim_start_matches('-').split(' ').next();
        format!("{}/{}::", self.folder(), name.unwrap_or_default())
    }
}

/// Compiles the tests, the examples and the programs that tests start, and prints the compiler's diagnostics.
/// `packages` are cargo's options that select them.
///
/// # Errors
/// When something does not compile.
pub fn compile(packages: &[&str]) -> Result<Compiled> {
    let output = Command::new(env!("CARGO"))
        .args(compiler())
        .args(["test", "--no-run", "--message-format", "json"])
        .args(packages)
        .current_dir(place::checkout())
        .stdin(Stdio::null())
        .stderr(Stdio::inherit())
        .output()
        .context("start cargo")?;
    let (compiled, diagnostics) = read_messages(&String::from_utf8_lossy(&output.stdout))?;
    print!("{}", diagnostics.concat());
    ensure!(output.status.success(), "the tests do not compile; again with: cargo clippy --workspace --all-targets");
    Ok(compiled)
}

/// Returns the job that runs the examples in doc comments, with the libraries that [`compile`] built.
pub fn documentation_tests(packages: &[&str]) -> Job {
    let mut job = Job::cargo(&["test", "--doc"]);
    job.arguments.extend(packages.iter().chain(compiler()).map(|&word| word.to_owned()));
    job
}

/// Returns cargo's options that choose the compiler. Without clippy, that is plain rustc.
fn compiler() -> &'static [&'static str] {
    if Need::Clippy.check().is_ok() { &WITH_TEST_COMPILER } else { &[] }
}

/// Reads cargo's JSON messages. Also returns the rendered diagnostics.
fn read_messages(messages: &str) -> Result<(Compiled, Vec<String>)> {
    let (mut compiled, mut diagnostics) = (Compiled::default(), Vec::new());
    for message in messages.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
        if let Some(rendered) = message["message"]["rendered"].as_str() {
            // A library is compiled with and without its tests, and both report the same warnings.
            if !diagnostics.iter().any(|known| known == rendered) {
                diagnostics.push(rendered.to_owned());
                compiled.warnings += usize::from(message["message"]["level"] == "warning");
            }
        } else if message["profile"]["test"] == true {
            compiled.binaries.push(read_binary(&message).with_context(|| format!("read cargo's message {message}"))?);
        }
    }
    compiled.binaries.sort();
    Ok((compiled, diagnostics))
}

fn read_binary(artifact: &Value) -> Option<Binary> {
    // An id ends in `directory#name@version`, or in `name#version` if the directory is named like the package.
    let (location, fragment) = artifact["package_id"].as_str()?.rsplit_once('#')?;
    let (package, _) = fragment.split_once('@').or_else(|| location.rsplit_once('/').map(|(_, name)| (name, "")))?;
    let target = match artifact["target"]["kind"][0].as_str()? {
        kind @ ("bin" | "test" | "example" | "bench") => format!("--{kind} {}", artifact["target"]["name"].as_str()?),
        _ => "--lib".to_owned(),
    };
    Some(Binary {
        package: package.to_owned(),
        target,
        executable: artifact["executable"].as_str()?.into(),
        directory: PathBuf::from(artifact["manifest_path"].as_str()?).parent()?.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn debug_assertions_and_overflow_checks_are_on() {
        let one = std::hint::black_box(1_u8);
        assert!(std::panic::catch_unwind(|| debug_assert_eq!(one, 2)).is_err());
        assert!(std::panic::catch_unwind(|| u8::MAX + one).is_err());
    }

    #[test]
    fn test_binaries_and_distinct_warnings_are_found_in_cargos_messages() {
        let artifact = |id: &str, kind: &str, is_test: bool| {
            json!({
                "package_id": id, "manifest_path": "/a/Cargo.toml", "executable": "/t/wire",
                "target": {"kind": [kind], "name": "wire"}, "profile": {"test": is_test},
            })
        };
        let warning = || json!({"message": {"level": "warning", "rendered": "warning: unused\n"}});
        let messages = [
            artifact("path+file:///b#0.1.0", "lib", true),
            warning(),
            artifact("path+file:///a#ottla-a@0.1.0", "bin", false),
            warning(),
            artifact("path+file:///a#ottla-a@0.1.0", "test", true),
        ];
        let (compiled, diagnostics) = read_messages(&messages.map(|message| message.to_string()).join("\n")).unwrap();
        let found: Vec<_> = compiled.binaries.iter().map(|binary| (&*binary.package, &*binary.target)).collect();
        assert_eq!(found, [("b", "--lib"), ("ottla-a", "--test wire")]);
        assert_eq!((compiled.warnings, diagnostics.len()), (1, 1));
    }
}
