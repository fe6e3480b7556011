//! The release build that images, the demo, Kubernetes tests, benchmarks and releases share. The binaries are statically
//! linked. Only the tests, and the long runs that share their build, take their own [`PROGRAMS`] instead.
//!
//! Since version 2.34, static glibc resolves names through `/etc/hosts` and DNS without loading modules, and `ottla_glibc` rules out all
//! other sources. We therefore do not need the musl target, whose allocator is slow with many threads.
//!
//! The binaries do not depend on where the checkout, cargo's home or the toolchain are, because rustc is told to replace
//! these paths. C code needs no such flag: AWS-LC replaces its own paths, and the codecs are compiled with relative ones.
//! `cargo xtask long reproducible` checks the result.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};
use serde_json::Value;

use crate::packages::{self, Package};
use crate::{place, program, progress};

/// The packages of the images. Selecting all gives their dependencies one set of features, so that those are compiled once.
const IN_IMAGES: [&str; 7] =
    ["ottla-broker", "ottla-operator", "ottla-connect", "ottla-bridge", "ottla-registry", "ottla-console", "ottla-cli"];

/// The platforms of a release.
pub static PLATFORMS: [Platform; 2] = [
    Platform {
        triple: "x86_64-unknown-linux-gnu",
        compiler: "x86_64-linux-gnu-gcc",
        packages: packages::FOR_AMD64,
        emulator: "qemu-x86_64",
        loader: "/lib64/ld-linux-x86-64.so.2",
    },
    Platform {
        triple: "aarch64-unknown-linux-gnu",
        compiler: "aarch64-linux-gnu-gcc",
        packages: packages::FOR_ARM64,
        emulator: "qemu-aarch64",
        loader: "/lib/ld-linux-aarch64.so.1",
    },
];

/// The variable that names the profile of these builds: `release`, which is the default, or another of cargo's profiles.
pub const PROFILE: &str = "OTTLA_PROFILE";

/// The variable that names a directory of dynamically linked programs, which are used instead of building any.
pub const PROGRAMS: &str = "OTTLA_PROGRAMS";

/// The tools with which a machine of another architecture builds and runs programs for a platform.
pub struct Platform {
    /// The target triple.
    pub triple: &'static str,
    /// The C compiler, which also links.
    pub compiler: &'static str,
    /// The packages of that compiler and its C library.
    pub packages: &'static [Package],
    /// The program of qemu.
    pub emulator: &'static str,
    /// The path of the dynamic loader.
    pub loader: &'static str,
}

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

/// The absolute paths that a build reads and writes.
pub struct Directories {
    /// The root of the sources.
    pub checkout: PathBuf,
    /// Cargo's target directory.
    pub output: PathBuf,
    /// Cargo's home, which holds the sources of dependencies.
    pub cargo_home: PathBuf,
}

/// The location and version of rustc.
struct Toolchain {
    sysroot: PathBuf,
    commit: String,
}

impl Directories {
    /// Returns the directories of this checkout.
    pub fn current() -> Result<Self> {
        let cargo_home = match std::env::var_os("CARGO_HOME") {
            Some(path) => PathBuf::from(path),
            None => std::env::home_dir().context("neither CARGO_HOME nor HOME is set")?.join(".cargo"),
        };
        Ok(Self {
            checkout: place::checkout().to_owned(),
            output: std::path::absolute(place::target()).context("resolve the target directory")?,
            cargo_home: std::path::absolute(cargo_home).context("resolve CARGO_HOME")?,
        })
    }
}

impl Toolchain {
    fn current() -> Result<Self> {
        let sysroot = program::output(Command::new("rustc").args(["--print", "sysroot"]))?;
        Ok(Self { sysroot: PathBuf::from(sysroot.trim_end()), commit: rustc_property("commit-hash")? })
    }
}

impl Target {
    /// Returns this machine's platform.
    pub fn host() -> Result<Self> {
        Ok(Self { triple: rustc_property("host")? })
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

    /// Returns the targets of a release, and installs a missing standard library with rustup.
    pub fn released() -> Result<Vec<Self>> {
        let target = |&Platform { triple, .. }: &Platform| {
            Self::named(triple).or_else(|_| {
                program::run(Command::new("rustup").args(["target", "add", triple])).with_context(|| {
                    format!("install Rust's standard library for {triple}, or choose other targets with --target")
                })?;
                Self::named(triple)
            })
        };
        PLATFORMS.iter().map(target).collect()
    }

    /// Returns whether this machine has the target's architecture.
    pub fn is_native(&self) -> Result<bool> {
        Ok(self.architecture() == Self::host()?.architecture())
    }

    /// Returns the released platform with the target's architecture, unless this machine has that architecture.
    pub fn foreign_platform(&self) -> Result<Option<&'static Platform>> {
        let is_same = |platform: &&Platform| platform.triple.split('-').next() == self.triple.split('-').next();
        Ok(if self.is_native()? { None } else { PLATFORMS.iter().find(is_same) })
    }

    /// Returns the linker that the user chose in cargo's variable, or else Debian's cross compiler if one is needed.
    pub fn linker(&self) -> Result<Option<String>> {
        let debian = self.foreign_platform()?.filter(|platform| platform.triple == self.triple);
        Ok(std::env::var(self.linker_variable()).ok().or(debian.map(|platform| platform.compiler.to_owned())))
    }

    /// Installs Debian's cross compiler, if it is the linker.
    pub fn ensure_linker(&self) -> Result<()> {
        let linker = self.linker()?;
        let debian = self.foreign_platform()?.filter(|platform| Some(platform.compiler) == linker.as_deref());
        debian.map_or(Ok(()), |platform| packages::ensure(platform.packages))
    }

    fn linker_variable(&self) -> String {
        format!("CARGO_TARGET_{}_LINKER", self.triple.to_uppercase().replace('-', "_"))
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

/// Returns the profile of these builds, as [`PROFILE`] names it.
pub fn profile() -> String {
    std::env::var(PROFILE).unwrap_or_else(|_| "release".to_owned())
}

/// Returns the broker that `OTTLA_BROKER` names, or else builds the release binary.
///
/// # Errors
/// When the named file does not exist, or the build fails.
pub fn broker_to_measure() -> Result<PathBuf> {
    named_or_built("OTTLA_BROKER", "ottla-broker", "ottla-broker")
}

/// Like [`broker_to_measure`], for `ottla-connect` and `OTTLA_CONNECT`.
pub fn connect_to_measure() -> Result<PathBuf> {
    named_or_built("OTTLA_CONNECT", "ottla-connect", "ottla-connect")
}

/// Returns the program that a variable names, or else builds it for release.
///
/// # Errors
/// When the file is missing, or the build fails.
pub fn named_or_built(variable: &str, package: &str, binary: &str) -> Result<PathBuf> {
    match std::env::var_os(variable) {
        Some(path) => std::fs::canonicalize(&path).with_context(|| format!("find {variable}={}", path.display())),
        None => release_binary(package, binary),
    }
}

/// Builds `binary` of `package` statically for this machine and returns its path.
pub fn release_binary(package: &str, binary: &str) -> Result<PathBuf> {
    Ok(release(package, binary, &Target::host()?)?.path)
}

/// Returns the directory of [`PROGRAMS`], which serves only this machine's architecture.
pub fn prebuilt(target: &Target) -> Result<Option<PathBuf>> {
    Ok(if target.is_native()? { std::env::var_os(PROGRAMS).map(PathBuf::from) } else { None })
}

/// Builds `binary` of `package` statically.
pub fn release(package: &str, binary: &str, target: &Target) -> Result<Binary> {
    match prebuilt(target)? {
        Some(directory) => Ok(Binary { path: directory.join(binary), crates: BTreeSet::new() }),
        None => release_in(&Directories::current()?, package, binary, target),
    }
}

/// Builds `binary` of `package` statically, in `directories`.
pub fn release_in(directories: &Directories, package: &str, binary: &str, target: &Target) -> Result<Binary> {
    let packages: &[&str] = if IN_IMAGES.contains(&package) { &IN_IMAGES } else { &[package] };
    let messages = build(directories, packages, &[binary], target)?;
    read_messages(&messages, binary, &target.triple).with_context(|| format!("cargo built no {binary}"))
}

/// Builds several binaries of the images in one call, so that no core is idle while one of them is linked. [`release`]
/// then finds each up to date.
pub fn release_together(directories: &Directories, binaries: &[&str], target: &Target) -> Result<()> {
    if prebuilt(target)?.is_some() {
        return Ok(());
    }
    build(directories, &IN_IMAGES, binaries, target).map(drop)
}

/// Runs cargo, and returns its messages.
fn build(directories: &Directories, packages: &[&str], binaries: &[&str], target: &Target) -> Result<String> {
    let flags = rustc_flags(&std::env::var("RUSTFLAGS").unwrap_or_default(), directories, &Toolchain::current()?);
    target.ensure_linker()?;
    let profile = profile();
    // Cargo's own `release` is tuned for the time of `cargo install`, and not for the programs that we publish.
    let profile = if profile == "release" { "published" } else { profile.as_str() };
    let what = format!("build {} for {} ({profile})", binaries.join(", "), target.architecture());
    let mut step = progress::step(what.clone());
    // With `--target`, the flags do not apply to macros and build scripts, which cannot be linked statically. Artifacts
    // are reported as JSON, and compiler errors as text.
    let mut cargo = Command::new("cargo");
    cargo
        .args(["build", "--profile", profile, "--locked"])
        .args(binaries.iter().flat_map(|binary| ["--bin", binary]))
        .args(packages.iter().flat_map(|package| ["--package", package]))
        .args(["--target", &target.triple, "--message-format", "json-render-diagnostics"])
        // Unlike RUSTFLAGS, this variable allows spaces in paths.
        .env("CARGO_ENCODED_RUSTFLAGS", flags.join("\x1f"))
        // The path of `xtask/test-compiler` would become part of the symbols' hashes.
        .env("RUSTC_WORKSPACE_WRAPPER", "")
        .env("CARGO_TARGET_DIR", &directories.output)
        .env("CARGO_HOME", &directories.cargo_home)
        .envs(target.linker()?.map(|linker| (target.linker_variable(), linker)))
        .current_dir(&directories.checkout);
    let messages = program::output_with_progress(&mut cargo, |line| step.note(line.trim())).context(what)?;
    step.done();
    Ok(messages)
}

/// Returns the user's `flags`, followed by those for static linking and for replacing this machine's paths.
fn rustc_flags(flags: &str, directories: &Directories, toolchain: &Toolchain) -> Vec<String> {
    // If rust-src is installed, rustc uses its path in place of the one that the standard library was built with.
    let (library, built_as) = (toolchain.sysroot.join("lib/rustlib/src/rust"), format!("/rustc/{}", toolchain.commit));
    let mut paths = [
        (&directories.checkout, "/ottla"),
        (&directories.output, "/target"),
        (&directories.cargo_home, "/cargo"),
        (&library, built_as.as_str()),
    ];
    // One directory may contain another. The last match wins, so the inner one must come later.
    paths.sort_by_key(|(path, _)| path.components().count());
    let remapped = paths.iter().map(|(path, name)| format!("--remap-path-prefix={}={name}", path.display()));
    flags.split_whitespace().chain(["-Ctarget-feature=+crt-static"]).map(str::to_owned).chain(remapped).collect()
}

/// Returns the value of `name` in the output of `rustc -vV`.
fn rustc_property(name: &str) -> Result<String> {
    let version = program::output(Command::new("rustc").arg("-vV"))?;
    let value = version.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
    value.map(str::to_owned).with_context(|| format!("`rustc -vV` prints no {name}"))
}

/// Finds the binary and its crates in cargo's messages, which also list crates that were already up to date.
fn read_messages(messages: &str, binary: &str, triple: &str) -> Option<Binary> {
    let (mut path, mut crates) = (None, BTreeSet::new());
    for message in messages.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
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
        let messages = [
            artifact("serde", "serde", "/t/x86_64-unknown-linux-gnu/release/deps/libserde.rlib", None),
            artifact("serde_derive", "serde_derive", "/t/release/deps/libserde_derive.so", None),
            artifact("ring", "build-script-build", "/t/release/build/ring/build-script-build", None),
            artifact("ottla", "ottla", "/t/x86_64-unknown-linux-gnu/release/ottla", Some("/t/ottla")),
        ]
        .concat();
        let built = read_messages(&messages, "ottla", "x86_64-unknown-linux-gnu").unwrap();
        assert_eq!(built.path, Path::new("/t/ottla"));
        assert_eq!(built.crates.into_iter().collect::<Vec<_>>(), ["ottla", "serde"]);
        assert!(read_messages(&messages, "ottla-broker", "x86_64-unknown-linux-gnu").is_none());
    }

    #[test]
    fn every_path_of_the_machine_is_replaced_and_inner_directories_win() {
        let directories = Directories {
            checkout: "/my home/src/ottla".into(),
            output: "/my home/src/ottla/target".into(),
            cargo_home: "/my home".into(),
        };
        let toolchain = Toolchain { sysroot: "/my home/rust".into(), commit: "abc".to_owned() };
        assert_eq!(
            rustc_flags("-D warnings", &directories, &toolchain),
            [
                "-D",
                "warnings",
                "-Ctarget-feature=+crt-static",
                "--remap-path-prefix=/my home=/cargo",
                "--remap-path-prefix=/my home/src/ottla=/ottla",
                "--remap-path-prefix=/my home/src/ottla/target=/target",
                "--remap-path-prefix=/my home/rust/lib/rustlib/src/rust=/rustc/abc",
            ]
        );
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
