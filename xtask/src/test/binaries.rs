//! Compiles test binaries, and lists them.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::place;

/// A test binary.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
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

/// Compiles the tests, the examples and the programs that tests start. `packages` are cargo's options that select them.
/// Returns the test binaries, sorted by package and target.
///
/// # Errors
/// When something does not compile.
pub fn compile(packages: &[&str]) -> Result<Vec<Binary>> {
    compile_with(&mut Command::new(env!("CARGO")), packages)
}

/// Like [`compile`], with only the CPU time that running tests leave.
pub fn compile_in_background(packages: &[&str]) -> Result<Vec<Binary>> {
    compile_with(Command::new("nice").args(["-n", "19", env!("CARGO")]), packages)
}

fn compile_with(cargo: &mut Command, packages: &[&str]) -> Result<Vec<Binary>> {
    cargo.args(["test", "--no-run", "--message-format", "json-render-diagnostics"]).args(packages);
    cargo.current_dir(place::checkout()).stdin(Stdio::null()).stderr(Stdio::inherit());
    let output = cargo.output().context("start cargo")?;
    ensure!(output.status.success(), "the tests do not compile; again with: cargo test --workspace --no-run");
    read_messages(&String::from_utf8_lossy(&output.stdout))
}

/// Finds the test binaries in cargo's JSON messages.
fn read_messages(messages: &str) -> Result<Vec<Binary>> {
    let mut binaries = Vec::new();
    for message in messages.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
        if message["profile"]["test"] == true {
            binaries.push(read_binary(&message).with_context(|| format!("read cargo's message {message}"))?);
        }
    }
    binaries.sort();
    Ok(binaries)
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
    fn test_binaries_are_found_in_cargos_messages() {
        let artifact = |id: &str, kind: &str, is_test: bool| {
            json!({
                "package_id": id, "manifest_path": "/a/Cargo.toml", "executable": "/t/wire",
                "target": {"kind": [kind], "name": "wire"}, "profile": {"test": is_test},
            })
        };
        let messages = [
            artifact("path+file:///b#0.1.0", "lib", true),
            artifact("path+file:///a#ottla-a@0.1.0", "bin", false),
            artifact("path+file:///a#ottla-a@0.1.0", "test", true),
        ];
        let binaries = read_messages(&messages.map(|message| message.to_string()).join("\n")).unwrap();
        let found: Vec<_> = binaries.iter().map(|binary| (&*binary.package, &*binary.target)).collect();
        assert_eq!(found, [("b", "--lib"), ("ottla-a", "--test wire")]);
    }
}
