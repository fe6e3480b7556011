//! `cargo xtask measure`: prints how long our files and functions are, and which are the longest. It shows reviewers what
//! is close to the limits that `cargo xtask tidy` enforces.

use anyhow::Result;

use crate::tidy::lengths;

/// How many of the longest files and functions are shown.
const SHOWN: usize = 12;

/// Measures every Rust file that is written by hand.
///
/// # Errors
/// When git cannot list the files or one cannot be read.
pub fn run() -> Result<()> {
    let (mut files, mut functions) = (Vec::new(), Vec::new());
    for (file, text) in lengths::sources()? {
        for function in lengths::functions(&text) {
            functions.push((function.lines, format!("{file}:{} {}", function.line, function.name)));
        }
        files.push((text.lines().count(), file));
    }
    show("files", &mut files);
    show("functions", &mut functions);
    Ok(())
}

fn show(what: &str, measured: &mut [(usize, String)]) {
    measured.sort_by(|a, b| b.cmp(a));
    let at = |share: usize| measured.get(measured.len() * (100 - share) / 100).map_or(0, |(lines, _)| *lines);
    println!("{} {what}: median {} lines, 90th percentile {}, longest:", measured.len(), at(50), at(90));
    for (lines, name) in measured.iter().take(SHOWN) {
        println!("  {lines:>5}  {name}");
    }
}
