//! Reads a page as a script. This package plays the tutorial and several guides on one machine, and `tests/end-to-end`
//! plays the tutorial on Kubernetes.
//!
//! A `yaml` block is a file, named in its first line. A `console` block has commands after `$ `, each followed by its
//! output, in which `…` stands for any text. The generators of the reference pages are in `tests/manual`.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ottla_harness::pages::{self, Block};

/// The commands that only look at a cluster. They are repeated until it has reached the state that the page shows.
const OBSERVERS: [&str; 6] =
    ["ottla audit", "ottla migrate status", "ottla status", "ottla get", "ottla groups describe", "kubectl get"];
/// The timeout for that. It takes seconds on an idle machine, but may take minutes on one that is compiling.
const TIMEOUT: Duration = Duration::from_secs(180);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The finding of `ottla status` about a nearly full disk, which depends on the machine that runs the test.
const FULL_DISK: &str = "The volume of … is …% full.";

/// A command of a page.
#[derive(Debug)]
pub struct Step {
    /// The command line.
    pub command: String,
    /// The lines of output that the page shows.
    shown: Vec<String>,
}

/// Writes the tutorial's files into `folder`, and returns its commands.
///
/// # Errors
/// When the page cannot be read or breaks the format, or a file cannot be written.
pub fn prepare(folder: &Path) -> Result<Vec<Step>> {
    prepare_page("docs/start/tutorial.md", folder, "127.0.0.1")
}

/// Like [`prepare`], for any page. Its files get `host` in place of 127.0.0.1.
///
/// # Errors
/// As for [`prepare`].
pub fn prepare_page(page: &str, folder: &Path, host: &str) -> Result<Vec<Step>> {
    let mut steps: Vec<Step> = Vec::new();
    for Block { place, language, text } in pages::blocks()? {
        match language.as_str() {
            _ if !place.starts_with(page) => {}
            "yaml" => {
                let name = text.lines().next().and_then(|line| line.strip_prefix("# "));
                let name = name.with_context(|| format!("{place}: the first line must name the file"))?;
                std::fs::write(folder.join(name), text.replace("127.0.0.1", host))
                    .with_context(|| format!("write {name}"))?;
            }
            "console" => {
                for line in text.replace("\\\n", "").lines() {
                    match line.strip_prefix("$ ") {
                        Some(command) => steps.push(Step { command: command.to_owned(), shown: Vec::new() }),
                        None => steps.last_mut().context("output precedes any command")?.shown.push(line.to_owned()),
                    }
                }
            }
            _ => {}
        }
    }
    Ok(steps)
}

impl Step {
    /// Returns whether the command belongs to the part on Kubernetes.
    pub fn needs_kubernetes(&self) -> bool {
        self.command.starts_with("kubectl ")
    }

    /// Runs `shell`, which has this step's command, and checks its exit status and both outputs. `own` is the test's own
    /// address or namespace, with the text that the page has in its place.
    ///
    /// # Errors
    /// When the command does not do what the page shows.
    pub fn check(&self, shell: &mut Command, own: (&str, &str)) -> Result<()> {
        let is_observer = OBSERVERS.iter().any(|observer| self.command.contains(observer));
        let should_fail = self.shown.iter().any(|line| line.starts_with("ottla: "));
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let output = shell.stdin(Stdio::null()).output().with_context(|| format!("start {}", self.command))?;
            let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).replace(own.0, own.1);
            if output.status.success() != should_fail && self.shows(&printed) {
                return Ok(());
            }
            ensure!(
                is_observer && Instant::now() < deadline,
                "`{}` ended with {} and printed:\n{printed}\nbut the page shows:\n{}",
                self.command,
                output.status,
                self.shown.join("\n")
            );
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Compares lines in any order, because neither partitions nor the two outputs have one. A line `…` allows more lines.
    fn shows(&self, printed: &str) -> bool {
        let mut rest = normalized(printed.lines());
        let (gaps, lines): (Vec<_>, Vec<_>) =
            normalized(self.shown.iter().map(String::as_str)).into_iter().partition(|line| line == "…");
        for shown in &lines {
            // The finding takes the place of the summary.
            let shown = match shown.split_once("The cluster is healthy") {
                Some((cluster, _)) if is_only_the_disk_full(printed) => format!("{cluster}{FULL_DISK} (as of …)"),
                _ => shown.clone(),
            };
            let Some(place) = rest.iter().position(|line| matches(&shown, line)) else { return false };
            rest.remove(place);
        }
        rest.is_empty() || !gaps.is_empty()
    }
}

/// Returns whether `ottla status` would call the cluster healthy on an emptier disk. Notes do not prevent that.
fn is_only_the_disk_full(printed: &str) -> bool {
    let findings = Vec::from_iter(printed.lines().filter(|line| line.starts_with(['■', '▲', '○'])));
    findings.len() == 1 && matches(&format!("▲ look: {FULL_DISK}"), findings[0])
}

/// Drops empty lines, and the padding of columns.
fn normalized<'a>(lines: impl Iterator<Item = &'a str>) -> Vec<String> {
    lines.map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).filter(|line| !line.is_empty()).collect()
}

fn matches(shown: &str, line: &str) -> bool {
    let Some((start, shown)) = shown.split_once('…') else { return shown == line };
    let Some(line) = line.strip_prefix(start) else { return false };
    (0..=line.len()).filter_map(|at| line.get(at..)).any(|rest| matches(shown, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_must_have_the_shown_lines_and_no_others() {
        for (shown, printed, is_same) in [
            ("a  b\n\nc", "c\na b\n", true),
            ("ready after … s", "ready after 1.3 s", true),
            ("ready after … s", "ready after 2 min", false),
            ("a", "a\na", false),
            ("a\na", "a", false),
            ("a\n…", "b\na\nc", true),
            ("a\n…", "b", false),
        ] {
            let step = Step { command: String::new(), shown: shown.lines().map(str::to_owned).collect() };
            assert_eq!(step.shows(printed), is_same, "{shown:?} and {printed:?}");
        }
    }

    #[test]
    fn a_full_disk_excuses_no_other_finding() {
        let step = Step { command: String::new(), shown: vec!["…".into(), "a: The cluster is healthy: …".into()] };
        let finding = "The volume of /data on broker 0 is 92% full.";
        let printed = format!("a: {finding} (as of noon)\n\n▲ look: {finding}\n");
        assert!(step.shows(&printed));
        assert!(!step.shows(&format!("{printed}▲ look: Broker 1 is away.")));
        assert!(!step.shows(&format!("{printed}○ unknown: Could not check the quorum.")));
    }
}
