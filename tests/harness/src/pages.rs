//! Extracts the examples from the project's Markdown pages, so that each program can check those that concern it,
//! and keeps generated pages fresh.
//!
//! Pages are read at run time: editing one does not recompile any test.

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

/// Our programs, and the folders of their packages.
pub const PROGRAMS: [(&str, &str); 7] = [
    ("ottla", "cli"),
    ("ottla-broker", "broker/program"),
    ("ottla-operator", "operator/program"),
    ("ottla-connect", "connect/program"),
    ("ottla-bridge", "bridge/program"),
    ("ottla-registry", "registry/program"),
    ("ottla-console", "console/program"),
];

/// A fenced code block.
#[derive(Debug)]
pub struct Block {
    /// The page and the line of the opening fence, such as `docs/run/users.md:12`.
    pub place: String,
    /// The word after the opening fence.
    pub language: String,
    /// The lines between the fences.
    pub text: String,
}

fn checkout() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn read(page: &str) -> Result<String> {
    std::fs::read_to_string(checkout().join(page)).with_context(|| format!("read {page}"))
}

/// Checks that a generated page, such as `docs/reference/metrics.md`, has this text. `OTTLA_ACCEPT=1` writes it first.
///
/// # Errors
/// Fails if the page is stale, or cannot be read or written.
pub fn check_generated(page: &str, text: &str) -> Result<()> {
    if std::env::var_os("OTTLA_ACCEPT").is_some() {
        std::fs::write(checkout().join(page), text).with_context(|| format!("write {page}"))?;
    }
    ensure!(read(page).is_ok_and(|written| written == text), "{page} is stale; run this test with OTTLA_ACCEPT=1");
    Ok(())
}

/// Returns the code blocks of all pages.
///
/// # Errors
/// Fails if git cannot list the pages, or if one cannot be read.
pub fn blocks() -> Result<Vec<Block>> {
    Ok(files(&["*.md"])?.iter().flat_map(|(page, text)| blocks_of(page, text)).collect())
}

/// Returns the path and the text of each file of the checkout that git's `pathspecs` select, such as `*.md`.
///
/// # Errors
/// Fails if git cannot list the files, or if one cannot be read.
pub fn files(pathspecs: &[&str]) -> Result<Vec<(String, String)>> {
    let mut git = Command::new("git");
    git.args(["ls-files", "--cached", "--others", "--exclude-standard", "--"]).args(pathspecs).current_dir(checkout());
    let listed = git.output().context("start git")?;
    ensure!(listed.status.success(), "git cannot list the files: {}", String::from_utf8_lossy(&listed.stderr));
    let listed = String::from_utf8_lossy(&listed.stdout);
    listed
        .lines()
        .filter(|file| checkout().join(file).is_file())
        .map(|file| Ok((file.to_owned(), read(file)?)))
        .collect()
}

/// Returns the README and the pages of the manual. The design pages are left out, because they also describe rejected designs.
fn manual() -> Result<Vec<(String, String)>> {
    let mut pages = files(&["*.md"])?;
    pages.retain(|(page, _)| {
        page == "README.md" || (page.starts_with("docs/") && !page.starts_with("docs/internals/design/"))
    });
    Ok(pages)
}

/// Returns the words of each call of `program` that stands between backticks.
fn mentions(text: &str, program: &str) -> Vec<Vec<String>> {
    let spans = text.lines().flat_map(|line| line.split('`').skip(1).step_by(2));
    spans.filter(|span| span.starts_with(&format!("{program} "))).map(arguments).collect()
}

/// Like [`check_commands`], for the command lines in the manual's prose. A line ends before an ellipsis or `COMMAND`.
///
/// # Errors
/// Fails if `parse` rejects a command line.
pub fn check_mentions<E: Display>(program: &str, parse: impl Fn(Vec<String>) -> Result<(), E>) -> Result<()> {
    let mut rejected = Vec::new();
    for (page, text) in manual()? {
        for words in mentions(&text, program) {
            let line = words.join(" ");
            let words = words.into_iter().take_while(|word| word != "…" && word != "COMMAND").collect();
            rejected.extend(parse(words).err().map(|error| format!("{page}: {line}\n{error}")));
        }
    }
    ensure!(rejected.is_empty(), "{}", rejected.join("\n"));
    Ok(())
}

/// Checks that each of our programs that the manual runs is installed by the same page, or by docs/start/install.md.
///
/// # Errors
/// Fails with the pages that run another program.
pub fn check_installed() -> Result<()> {
    let (installation, mut missing) = (read("docs/start/install.md")?, Vec::new());
    for (page, text) in manual()? {
        for (program, folder) in PROGRAMS {
            let is_installed = [&text, &installation]
                .iter()
                .any(|text| text.contains(&format!("cargo install --locked --path {folder}")));
            let is_run = !mentions(&text, program).is_empty()
                || blocks_of(&page, &text).iter().any(|block| !block.commands(program).is_empty());
            if is_run && !is_installed {
                missing
                    .push(format!("{page} runs {program}; use a command of `ottla`, or show how to install {folder}"));
            }
        }
    }
    ensure!(missing.is_empty(), "{}", missing.join("\n"));
    Ok(())
}

/// Passes every documented command line of `program` to `parse`, with the program as its first word.
///
/// # Errors
/// Fails if `parse` rejects a command line, or if no page has one.
pub fn check_commands<E: Display>(program: &str, parse: impl Fn(Vec<String>) -> Result<(), E>) -> Result<()> {
    let (mut count, mut rejected) = (0, Vec::new());
    for block in blocks()? {
        for words in block.commands(program) {
            count += 1;
            let line = words.join(" ");
            // clap reports these two as errors.
            if !words.iter().any(|word| word == "--help" || word == "--version")
                && let Err(error) = parse(words)
            {
                rejected.push(format!("{}: {line}\n{error}", block.place));
            }
        }
    }
    ensure!(0 < count, "no page has a command line of {program}");
    ensure!(rejected.is_empty(), "{}", rejected.join("\n"));
    Ok(())
}

/// Returns the metrics that the section `## {heading}` of docs/observe/monitoring.md names.
///
/// # Errors
/// Fails if the section does not exist or names no metric.
pub fn metric_names(heading: &str) -> Result<Vec<String>> {
    let page = read("docs/observe/monitoring.md")?;
    let section = page.split("\n## ").find(|section| section.lines().next() == Some(heading));
    let section = section.with_context(|| format!("docs/observe/monitoring.md has no section {heading:?}"))?;
    let words = section.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    let is_metric = |word: &&str| ["kafka_", "ottla_", "process_", "strimzi_"].iter().any(|one| word.starts_with(one));
    let names: Vec<String> = words.filter(is_metric).map(str::to_owned).collect();
    ensure!(!names.is_empty(), "the section {heading:?} of docs/observe/monitoring.md names no metric");
    Ok(names)
}

fn blocks_of(page: &str, text: &str) -> Vec<Block> {
    let mut blocks = Vec::new();
    let mut lines = text.lines().enumerate();
    while let Some((index, line)) = lines.next() {
        if let Some(language) = line.trim_start().strip_prefix("```") {
            let body = lines.by_ref().map(|(_, line)| line).take_while(|line| line.trim() != "```");
            let text = body.collect::<Vec<_>>().join("\n");
            blocks.push(Block { place: format!("{page}:{}", index + 1), language: language.to_owned(), text });
        }
    }
    blocks
}

impl Block {
    /// Returns the words of each call of `program`. Outside of `sh` blocks, only lines after a `$ ` prompt are commands.
    fn commands(&self, program: &str) -> Vec<Vec<String>> {
        let (text, call) = (self.text.replace("\\\n", " "), format!("{program} "));
        let prompt = if self.language == "sh" { "" } else { "$ " };
        let mut commands = Vec::new();
        for line in text.lines().filter_map(|line| line.strip_prefix(prompt)) {
            for (start, _) in line.match_indices(&call) {
                let before = line[..start].trim_end();
                if before.is_empty() || before.ends_with(['|', '(', '&', ';']) || before.ends_with("./") {
                    let mut words = vec![program.to_owned()];
                    words.extend(arguments(&line[start + call.len()..]));
                    commands.push(words);
                }
            }
        }
        commands
    }
}

/// Splits arguments as a shell does, up to the end of the command. Every variable has the value `1`.
fn arguments(line: &str) -> Vec<String> {
    let (mut words, mut word, mut quote) = (Vec::new(), String::new(), None);
    let mut letters = line.chars().peekable();
    while let Some(letter) = letters.next() {
        match (quote, letter) {
            (Some(open), _) if open == letter => quote = None,
            (None | Some('"'), '$') => {
                while letters.next_if(|next| next.is_ascii_alphanumeric() || "_{".contains(*next)).is_some() {}
                letters.next_if_eq(&'}');
                word.push('1');
            }
            (None, '"' | '\'') => quote = Some(letter),
            (None, '|' | '&' | ';' | ')' | '<' | '>' | '#') => break,
            (None, ' ') => words.push(std::mem::take(&mut word)),
            _ => word.push(letter),
        }
    }
    words.push(word);
    words.retain(|word| !word.is_empty());
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_found_where_a_shell_would_run_them() {
        let page = "ottla prose\n```sh\nhelm install ottla chart\nottla a 'b c' \\\n  --port 1${n}4 | ./ottla d > file\n\
                    x=$(ottla e) # note\n```\n```text\n$ ottla f\nottla output\n```\n";
        let blocks = blocks_of("page.md", page);
        let found: Vec<String> =
            blocks.iter().flat_map(|block| block.commands("ottla")).map(|words| words.join(",")).collect();
        assert_eq!(found, ["ottla,a,b c,--port,114", "ottla,d", "ottla,e", "ottla,f"]);
        assert_eq!(blocks[1].place, "page.md:8");
    }
}
