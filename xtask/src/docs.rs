//! `cargo xtask docs`: builds the documentation site with mdBook in `target/docs/site`, and checks its links and anchors.
//!
//! The pages are written to be read in the repository, so they link to files outside `docs/`. mdBook reads only one directory. The pages
//! of docs/SUMMARY.md are therefore staged together with the files that they link to, and their links are rewritten to match.

mod check;
mod stage;

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use ottla_harness::cache;

use crate::{place, program, progress};

const MDBOOK_VERSION: &str = "0.5.2";

/// The options of `cargo xtask docs`.
#[derive(clap::Args, Default)]
pub struct Arguments {
    /// Open the site in a browser.
    #[arg(long)]
    open: bool,
}

/// Builds and checks the site.
///
/// # Errors
/// Fails if mdBook cannot be installed or warns about a page, if a page is missing from the summary, or if a link is broken.
pub fn run(arguments: &Arguments) -> Result<()> {
    let mdbook = mdbook()?;
    let step = progress::step("build the documentation site");
    let root = place::target().join("docs");
    if root.exists() {
        fs::remove_dir_all(&root).with_context(|| format!("clear {}", root.display()))?;
    }
    let mut findings = stage::stage(&root)?;
    let mut build = Command::new(mdbook);
    build.arg("build").arg(&root).args(arguments.open.then_some("--open"));
    program::run_logged(&mut build, &root.join("build.log"), |line| {
        // An unclosed tag, for example: `<name>` outside of backticks disappears from the page.
        if line.contains("WARN") {
            findings.push(format!("mdbook: {}", line.trim()));
        }
    })?;
    let site = root.join("site");
    findings.extend(check::broken_links(&site)?);
    ensure!(findings.is_empty(), "the documentation has problems:\n  {}", findings.join("\n  "));
    step.done();
    println!("the site starts at {}", site.join("index.html").display());
    Ok(())
}

/// Returns the path of mdBook, which is installed into the cache on first use.
fn mdbook() -> Result<PathBuf> {
    let folder = cache::folder("programs")?.join(format!("mdbook-{}", MDBOOK_VERSION.replace('.', "-")));
    let (mdbook, complete) = (folder.join("bin/mdbook"), folder.join("complete"));
    let _lock = cache::fill(&folder)?;
    if complete.exists() {
        return Ok(mdbook);
    }
    if folder.exists() {
        fs::remove_dir_all(&folder).with_context(|| format!("clear {}", folder.display()))?;
    }
    let step = progress::step(format!("install mdbook {MDBOOK_VERSION}"));
    let mut download = Command::new("micromamba");
    download.args(["create", "--yes", "--quiet", "--override-channels", "--channel", "conda-forge", "--prefix"]);
    download.arg(&folder).arg(format!("mdbook=={MDBOOK_VERSION}"));
    // Downloading takes seconds and compiling takes minutes, but not every machine has micromamba.
    if program::run(&mut download).is_err() {
        let mut compile = Command::new(env!("CARGO"));
        compile.args(["install", "--locked", "mdbook", "--version", MDBOOK_VERSION, "--root"]).arg(&folder);
        program::run(&mut compile)?;
    }
    fs::write(&complete, "").with_context(|| format!("write {}", complete.display()))?;
    step.done();
    Ok(mdbook)
}
