//! `cargo xtask docs`: builds the documentation site with mdBook in `target/docs/site`, and checks its links and anchors.
//!
//! The pages are written to be read in the repository, so they link to files outside `docs/`. mdBook reads only one directory. The pages
//! of docs/SUMMARY.md are therefore staged together with the files that they link to, and their links are rewritten to match.

mod check;
mod stage;

use std::fs;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::{packages, place, program, progress};

const MDBOOK_VERSION: &str = "0.5.2";
/// The version of mdbook-mermaid, which draws the `mermaid` blocks. It must be made for this version of mdBook.
const MERMAID_VERSION: &str = "0.17.0";
/// The script that starts Mermaid. mdbook-mermaid's own fails, because it looks for the theme buttons of mdBook 0.4.
/// A drawn diagram keeps its colors, so a change between light and dark reloads a page that has one.
const MERMAID_INIT: &str = "{
    const html = document.documentElement;
    const currentTheme = () => (html.matches('.ayu, .coal, .navy') ? 'dark' : 'default');
    const theme = currentTheme();
    mermaid.initialize({ startOnLoad: true, theme });
    new MutationObserver(() => {
        if (currentTheme() !== theme && document.querySelector('.mermaid')) location.reload();
    }).observe(html, { attributeFilter: ['class'] });
}
";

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
    let mdbook = packages::rust_program("mdbook", MDBOOK_VERSION)?;
    let mermaid = packages::rust_program("mdbook-mermaid", MERMAID_VERSION)?;
    let step = progress::step("build the documentation site");
    let root = place::target().join("docs");
    if root.exists() {
        fs::remove_dir_all(&root).with_context(|| format!("clear {}", root.display()))?;
    }
    let mut findings = stage::stage(&root)?;
    // This adds the preprocessor and its own copy of Mermaid to the staged book, so the site loads nothing from other hosts.
    program::run(Command::new(&mermaid).arg("install").arg(&root))?;
    fs::write(root.join("mermaid-init.js"), MERMAID_INIT).context("replace mermaid-init.js")?;
    let mut build = Command::new(mdbook);
    // mdBook splits the command as a shell does.
    build.env("MDBOOK_PREPROCESSOR__MERMAID__COMMAND", format!("'{}'", mermaid.display()));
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
