//! The release build that images, the demo, Kubernetes tests, benchmarks and releases share, so that the shipped
//! binaries are the ones that are tested and measured. They are statically linked.
//!
//! Since version 2.34, static glibc resolves names through `/etc/hosts` and DNS without loading modules. We therefore
//! do not need the musl target, whose allocator is slow with many threads.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};
use serde_json::Value;

use crate::{place, program, progress};

/// The packages of the images. Selecting both gives their dependencies one set of features, so that those are compiled once.
const IN_IMAGES: [&str; 2] = ["ottla-server", "ottla-operator"];

/// A Linux platform to build for, whose standard library is installed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    /// The target triple, such as `x86_64-unknown-linux-gnu`.
    pub triple: String,
}

/// A static binary.
#[derive(Clone, Debug)]
pub struct Binary {
    /// The path of the executable.
    pub path: PathBuf,
    /// The crates compiled into it, by the ids that `cargo metadata` gives them.
    pub crates: BTreeSet<String>,
}

impl Target {
    /// Returns this machine's platform.
    pub fn host() -> Result<Self> {
        let version = program::output(Command::new("rustc").arg("-vV"))?;
        let triple = version.lines().find_map(|line| line.strip_prefix("host: ")).context("rustc names no host")?;
        Ok(Self { triple: triple.to_owned() })
    }

    /// Returns the platform called `triple`.
    ///
    /// # Errors
    /// When rustc does not know it, its standard library is not installed, or it is not Linux.
    pub fn named(triple: &str) -> Result<Self> {
        let asked = program::output(Command::new("rustc").args(["--print", "target-libdir", "--target", triple]));
        let Ok(libraries) = asked else {
            bail!("--target: rustc does not know {triple}; `rustc --print target-list` lists what it knows");
        };
        if !triple.contains("-linux-") {
            bail!("--target: the broker runs on Linux only; got {triple}");
        }
        if !Path::new(libraries.trim()).is_dir() {
            bail!("--target: {triple} is not installed; run `rustup target add {triple}`");
        }
        Ok(Self { triple: triple.to_owned() })
    }

    /// Returns the architecture's name in OCI images.
    pub fn architecture(&self) -> &str {
        match self.triple.split('-').next().unwrap_or_default() {
            "x86_64" => "amd64",
            "aarch64" => "arm64",
            same => same,
        }
    }
}

/// Returns the broker that `OTTLA_BROKER` names, or else builds the release binary.
///
/// # Errors
/// When the named file does not exist, or the build fails.
pub fn broker_to_measure() -> Result<PathBuf> {
    match std::env::var_os("OTTLA_BROKER") {
        Some(path) => std::fs::canonicalize(&path).with_context(|| format!("find OTTLA_BROKER={}", path.display())),
        None => release_binary("ottla-server", "ottla-broker"),
    }
}

/// Builds `binary` of `package` statically for this machine and returns its path.
pub fn release_binary(package: &str, binary: &str) -> Result<PathBuf> {
    Ok(release(package, binary, &Target::host()?)?.path)
}

/// Builds `binary` of `package` statically.
pub fn release(package: &str, binary: &str, target: &Target) -> Result<Binary> {
    let mut flags = std::env::var("RUSTFLAGS").unwrap_or_default();
    flags.push_str(" -C target-feature=+crt-static");
    let packages: &[&str] = if IN_IMAGES.contains(&package) { &IN_IMAGES } else { &[package] };
    let step = progress::step(format!("build {binary}"));
    // With `--target`, the flags do not apply to macros and build scripts, which cannot be linked statically. Artifacts
    // are reported as JSON, and compiler errors as text.
    let told = program::feed(
        Command::new("cargo")
            .args(["build", "--release", "--locked", "--bin", binary])
            .args(packages.iter().flat_map(|package| ["--package", package]))
            .args(["--target", &target.triple, "--message-format", "json-render-diagnostics"])
            .env("RUSTFLAGS", flags.trim())
            .current_dir(place::checkout()),
        "",
    )
    .with_context(|| format!("build {binary}"))?;
    let built = read_messages(&told, binary, &target.triple).with_context(|| format!("cargo built no {binary}"))?;
    step.done();
    Ok(built)
}

/// Finds the binary and its crates in cargo's messages, which also list crates that were already up to date.
fn read_messages(told: &str, binary: &str, triple: &str) -> Option<Binary> {
    let (mut path, mut crates) = (None, BTreeSet::new());
    for message in told.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
        // Macros and build scripts are not shipped. Their files are outside the target's folder.
        let files = message["filenames"].as_array().into_iter().flatten().filter_map(Value::as_str);
        if files.map(Path::new).any(|file| file.components().any(|part| part.as_os_str() == triple)) {
            crates.extend(message["package_id"].as_str().map(str::to_owned));
        }
        if message["target"]["name"] == binary {
            path = path.or(message["executable"].as_str().map(PathBuf::from));
        }
    }
    Some(Binary { path: path?, crates })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_runs_only_while_building_is_not_in_the_binary() {
        let artifact = |id: &str, name: &str, file: &str, executable: Option<&str>| {
            let message = serde_json::json!({
                "package_id": id, "target": {"name": name}, "filenames": [file], "executable": executable,
            });
            format!("{message}\n")
        };
        let told = [
            artifact("serde", "serde", "/t/x86_64-unknown-linux-gnu/release/deps/libserde.rlib", None),
            artifact("serde_derive", "serde_derive", "/t/release/deps/libserde_derive.so", None),
            artifact("ring", "build-script-build", "/t/release/build/ring/build-script-build", None),
            artifact("ottla", "ottla", "/t/x86_64-unknown-linux-gnu/release/ottla", Some("/t/ottla")),
        ]
        .concat();
        let built = read_messages(&told, "ottla", "x86_64-unknown-linux-gnu").unwrap();
        assert_eq!(built.path, Path::new("/t/ottla"));
        assert_eq!(built.crates.into_iter().collect::<Vec<_>>(), ["ottla", "serde"]);
        assert!(read_messages(&told, "ottla-broker", "x86_64-unknown-linux-gnu").is_none());
    }

    #[test]
    fn a_target_that_cannot_be_built_for_says_what_to_do() {
        let refused = |triple| Target::named(triple).unwrap_err().to_string();
        assert!(refused("no-such-thing").contains("rustc --print target-list"));
        assert!(refused("x86_64-pc-windows-gnu").contains("Linux only"));
        // A target that is unlikely to be installed.
        assert!(refused("s390x-unknown-linux-gnu").ends_with("run `rustup target add s390x-unknown-linux-gnu`"));
        let host = Target::host().unwrap();
        assert_eq!(Target::named(&host.triple).unwrap(), host);
    }
}
