//! `cargo xtask console`: builds the console's page from `console/web` into `console/program/page`, which is committed so
//! that `cargo build` needs no Node. Its subcommands run the page in Chromium, against real clusters.
//!
//! It installs what is missing: npm and Chromium from Debian, and the packages of `package-lock.json`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use ottla_harness::process::built;

use crate::{packages, place, program, progress, tree};

/// The built page, from the root of the checkout.
pub const PAGE: &str = "console/program/page";

/// The arguments of `cargo xtask console`.
#[derive(clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct Arguments {
    /// Write nothing; fail when the committed page is stale, or when the type checker or the linter finds something.
    #[arg(long)]
    check: bool,
    #[command(subcommand)]
    task: Option<Task>,
}

#[derive(clap::Subcommand)]
enum Task {
    /// Run the journeys in Chromium.
    Test {
        /// Run only the files whose names contain one of these words.
        files: Vec<String>,
        /// Use the programs in target/debug as they are.
        #[arg(long)]
        no_build: bool,
    },
    /// Run a small shop with traffic, and a console for it, until Ctrl-C.
    Sample,
    /// Write pictures of every screen to target/console/pictures.
    Pictures,
    /// Write the screenshots of the manual to docs/images.
    Screenshots,
}

/// Runs the command.
///
/// # Errors
/// When the page does not build, is stale, or fails a journey.
pub fn run(arguments: &Arguments) -> Result<()> {
    install()?;
    match &arguments.task {
        None if arguments.check => check(),
        None => build(&place::checkout().join(PAGE)),
        Some(Task::Test { files, no_build }) => playwright(files, !no_build),
        Some(Task::Sample) => playwright(&["--config", "tests/pictures", "sample.ts"], true),
        Some(Task::Pictures) => playwright(&["--config", "tests/pictures", "pictures.ts"], true),
        Some(Task::Screenshots) => playwright(&["--config", "tests/pictures", "screenshots.ts"], true),
    }
}

/// Returns the names of the files with journeys.
pub fn journeys() -> Result<Vec<String>> {
    let files = tree::files(&web().join("tests"))?;
    let names = files.iter().filter_map(|file| file.file_name()?.to_str());
    Ok(names.filter(|name| name.ends_with(".spec.ts")).map(str::to_owned).collect())
}

fn web() -> PathBuf {
    place::checkout().join("console/web")
}

/// Returns the command that runs a program of an installed package.
pub fn tool(name: &str) -> Command {
    let mut command = Command::new(web().join("node_modules/.bin").join(name));
    command.current_dir(web());
    command
}

/// Installs what a benchmark needs to run Playwright.
///
/// # Errors
/// When a package cannot be installed.
pub fn install_browser() -> Result<()> {
    install()?;
    packages::ensure(&[packages::CHROMIUM])
}

/// Installs the locked packages, unless the same lock file was installed before.
pub fn install() -> Result<()> {
    packages::ensure(&[packages::NPM])?;
    let lock = fs::read(web().join("package-lock.json")).context("read console/web/package-lock.json")?;
    let installed = web().join("node_modules/.installed-lock");
    if fs::read(&installed).is_ok_and(|known| known == lock) {
        return Ok(());
    }
    let step = progress::step("install the packages of console/web");
    program::run(Command::new("npm").args(["ci", "--include=dev"]).current_dir(web()))
        .context("the page needs Node 20.19 or later")?;
    fs::write(&installed, lock).with_context(|| format!("write {}", installed.display()))?;
    step.done();
    Ok(())
}

fn build(folder: &Path) -> Result<()> {
    let step = progress::step("build the page");
    // Vite would build React's development version if the variable said so.
    program::run(tool("vite").env("NODE_ENV", "production").args(["build", "--outDir"]).arg(folder))?;
    step.done();
    Ok(())
}

/// Checks that the committed page is fresh, and that the type checker and the linter find nothing.
pub fn check() -> Result<()> {
    install()?;
    let fresh = place::target().join("console/page");
    build(&fresh)?;
    let stale = differences(&read(&place::checkout().join(PAGE))?, &read(&fresh)?);
    ensure!(stale.is_empty(), "{PAGE} is stale ({}); run `cargo xtask console` and commit it", stale.join(", "));
    let step = progress::step("check types, lints and formatting");
    program::run(&mut tool("tsc"))?;
    program::run(tool("biome").args(["ci", "--error-on-warnings", "--colors=off"]))
        .context("`npm run format` in console/web corrects the formatting")?;
    step.done();
    Ok(())
}

type Files = BTreeMap<String, Vec<u8>>;

fn read(folder: &Path) -> Result<Files> {
    let read_file = |path: PathBuf| {
        let content = fs::read(&path).with_context(|| format!("read {}", path.display()))?;
        Ok((path.strip_prefix(folder)?.display().to_string(), content))
    };
    tree::files(folder)?.into_iter().map(read_file).collect()
}

/// Returns the names of the files that differ, or that only one side has.
fn differences(one: &Files, other: &Files) -> Vec<String> {
    let names: BTreeSet<&String> = one.keys().chain(other.keys()).collect();
    names.into_iter().filter(|name| one.get(*name) != other.get(*name)).cloned().collect()
}

/// Runs Playwright, and shows its output as it arrives.
fn playwright(arguments: &[impl AsRef<str>], builds: bool) -> Result<()> {
    packages::ensure(&[packages::CHROMIUM])?;
    let mut playwright = tool("playwright");
    if builds {
        built("ottla")?;
        built("ottla-console")?;
        // The sources are served as they are now, without compiling the server for each change.
        let page = place::target().join("console/page");
        build(&page)?;
        playwright.env("OTTLA_CONSOLE_PAGE", page);
        // One journey runs Apache Kafka.
        ottla_harness::java::Jars::Kafka.folder()?;
    }
    playwright.arg("test").args(arguments.iter().map(AsRef::as_ref));
    show(playwright.env("CARGO_TARGET_DIR", place::target()))
}

fn show(command: &mut Command) -> Result<()> {
    let name = command.get_program().to_string_lossy().into_owned();
    let status = command.stdin(Stdio::null()).status().with_context(|| format!("start {name}"))?;
    ensure!(status.success(), "{name} failed ({status})");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changed_missing_and_surplus_files_make_a_page_stale() {
        let files = |files: [(&str, u8); 3]| files.map(|(name, byte)| (name.to_owned(), vec![byte])).into();
        let committed = files([("same", 1), ("changed", 1), ("surplus", 1)]);
        let fresh = files([("same", 1), ("changed", 2), ("missing", 1)]);
        assert_eq!(differences(&committed, &fresh), ["changed", "missing", "surplus"]);
    }
}
