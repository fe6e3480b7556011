//! Copies the pages of docs/SUMMARY.md, and the files that they link to, into one directory for mdBook.
//!
//! `docs/` becomes the root of the site, and the rest of the checkout goes below `repository/`.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Component, Path, PathBuf};

use anyhow::{Context, Result};

use crate::place;
use crate::tidy::{self, links};

const SUMMARY: &str = "docs/SUMMARY.md";

/// Writes the book to `root`. Returns a finding for each page that the summary lacks.
pub fn stage(root: &Path) -> Result<Vec<String>> {
    write(&root.join("book.toml"), &read(Path::new("docs/book.toml"))?)?;
    let source = root.join("src");
    let chapters = stage_page(Path::new(SUMMARY), &source)?;
    let mut wanted: BTreeSet<PathBuf> = tidy::texts(&["docs/*.md"])?.into_iter().map(|(file, _)| file.into()).collect();
    wanted.remove(Path::new(SUMMARY));
    for chapter in &chapters {
        wanted.extend(stage_page(chapter, &source)?);
    }
    let mut findings = Vec::new();
    for file in wanted.difference(&chapters) {
        if file.extension().is_some_and(|extension| extension == "md") {
            findings.push(format!("{} is missing from {SUMMARY}", file.display()));
        } else {
            write(&source.join(site_path(file)), &read(file)?)?;
        }
    }
    Ok(findings)
}

/// Stages one page. Returns the files that it links to.
fn stage_page(page: &Path, source: &Path) -> Result<BTreeSet<PathBuf>> {
    let text = String::from_utf8(read(page)?).with_context(|| format!("read {}", page.display()))?;
    let (text, linked) = rewrite(page, &text, |path| place::checkout().join(path).is_dir());
    write(&source.join(site_path(page)), text.as_bytes())?;
    Ok(linked)
}

/// Points the relative links of a page at the staged files. A link to a directory leads to its README.md.
fn rewrite(page: &Path, text: &str, is_directory: impl Fn(&Path) -> bool) -> (String, BTreeSet<PathBuf>) {
    let to_root = "../".repeat(site_path(page).components().count() - 1);
    let (mut rewritten, mut linked, mut is_code) = (String::new(), BTreeSet::new(), false);
    for line in text.lines() {
        is_code ^= line.trim_start().starts_with("```");
        let mut rest = line;
        for target in links::relative_targets(line).filter(|_| !is_code) {
            let (path, anchor) = target.split_at(target.find('#').unwrap_or(target.len()));
            let mut file = resolve(page, path);
            if is_directory(&file) {
                file.push("README.md");
            }
            let (before, after) = rest.split_once(&format!("]({target})")).expect("the target is from this line");
            rewritten.push_str(&format!("{before}]({to_root}{}{anchor})", site_path(&file).display()));
            linked.insert(file);
            rest = after;
        }
        rewritten.push_str(rest);
        rewritten.push('\n');
    }
    (rewritten, linked)
}

/// Returns the file that a relative link in `page` names, without `.` and `..`.
pub fn resolve(page: &Path, link: &str) -> PathBuf {
    let mut file = page.parent().map(Path::to_owned).unwrap_or_default();
    for component in Path::new(link).components() {
        match component {
            Component::CurDir => {}
            Component::ParentDir if file.file_name().is_some() => {
                file.pop();
            }
            _ => file.push(component),
        }
    }
    file
}

/// Maps a path in the checkout to its path in the site.
fn site_path(file: &Path) -> PathBuf {
    let path = file.strip_prefix("docs").map_or_else(|_| Path::new("repository").join(file), Path::to_owned);
    // mdBook renders README.md as index.html, but does not adjust the links to it.
    if path.ends_with("README.md") { path.with_file_name("index.md") } else { path }
}

fn read(file: &Path) -> Result<Vec<u8>> {
    fs::read(place::checkout().join(file)).with_context(|| format!("read {}, which the site needs", file.display()))
}

fn write(path: &Path, contents: &[u8]) -> Result<()> {
    let written = path.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(path, contents));
    written.with_context(|| format!("write {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_follow_their_files_into_the_site() {
        let page = "[a](../tls.md#keys) [b](../../deploy/) [c](#here) [d](https://example.com/)\n```\n[e](e.md)\n```\n";
        let (text, linked) = rewrite(Path::new("docs/decisions/1.md"), page, |path| path == Path::new("deploy"));
        let expected = "[a](../tls.md#keys) [b](../repository/deploy/index.md) [c](#here) [d](https://example.com/)\n\
                        ```\n[e](e.md)\n```\n";
        assert_eq!(text, expected);
        assert_eq!(linked, BTreeSet::from(["deploy/README.md", "docs/tls.md"].map(PathBuf::from)));
    }
}
