//! Checks that the target of every relative link in a page exists, and so does every file that a command in a `sh`
//! block names relative to the checkout.

use std::path::Path;

use anyhow::Result;

use crate::place;

/// The folders whose files commands may name. Files under `target/` are created by the commands themselves.
const FOLDERS: &[&str] =
    &["broker/", "charts/", "crds/", "deploy/", "docs/", "images/", "lib/", "operator/", "tests/", "xtask/"];

/// Returns the broken links and file names.
///
/// # Errors
/// When git cannot list the pages or one cannot be read.
pub fn findings() -> Result<Vec<String>> {
    let exists = |path: &Path| place::checkout().join(path).exists();
    Ok(super::texts(&["*.md"])?.iter().flat_map(|(file, text)| judge(file, text, exists)).collect())
}

/// Returns the targets of the links in a line of Markdown that lead to other files of the checkout.
pub fn relative_targets(line: &str) -> impl Iterator<Item = &str> {
    let targets = line.split("](").skip(1).filter_map(|rest| rest.split_once(')')).map(|(target, _)| target);
    targets.filter(|target| !target.is_empty() && !target.starts_with('#') && !target.contains("://"))
}

fn judge(file: &str, text: &str, exists: impl Fn(&Path) -> bool) -> Vec<String> {
    let folder = Path::new(file).parent().unwrap_or(Path::new(""));
    let mut findings = Vec::new();
    let mut is_shell = false;
    for (number, line) in text.lines().enumerate() {
        let mut look = |path: &Path, written: &str| {
            if !exists(path) {
                findings.push(format!("{file}:{}: there is no {written}", number + 1));
            }
        };
        if let Some(language) = line.strip_prefix("```") {
            is_shell = !is_shell && language == "sh";
        } else if is_shell {
            for word in line.split_whitespace().filter(|word| FOLDERS.iter().any(|folder| word.starts_with(folder))) {
                look(Path::new(word), word);
            }
        } else {
            for target in relative_targets(line) {
                look(&folder.join(target.split('#').next().unwrap_or_default()), target);
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_and_a_command_that_lead_nowhere_are_found() {
        let page = "[a](there.md#part) and [b](gone.md), [c](https://example.com/x)\n\
                    ```sh\nkubectl apply -f deploy/there.yaml\nkubectl apply -f deploy/gone.yaml # docs\n```\n\
                    Not a command: deploy/gone.yaml\n";
        let exists = |path: &Path| ["docs/there.md", "deploy/there.yaml"].map(Path::new).contains(&path);
        let found = judge("docs/page.md", page, exists);
        assert_eq!(found, ["docs/page.md:1: there is no gone.md", "docs/page.md:4: there is no deploy/gone.yaml"]);
    }
}
