//! Checks that every link between the pages of the built site leads to a file, and to an anchor in it if it names one.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;

use super::stage::resolve;
use crate::tree;

/// The files of a site by their relative paths. Only HTML pages have their text.
type Site = BTreeMap<PathBuf, String>;

/// Returns a finding for each broken link of the site in `root`.
pub fn broken_links(root: &Path) -> Result<Vec<String>> {
    let mut site = Site::new();
    for path in tree::files(root)? {
        let is_page = path.extension().is_some_and(|extension| extension == "html");
        let text = if is_page { fs::read_to_string(&path)? } else { String::new() };
        site.insert(path.strip_prefix(root)?.to_owned(), text);
    }
    Ok(judge(&site))
}

fn judge(site: &Site) -> Vec<String> {
    let mut findings = Vec::new();
    for (page, html) in site {
        // The rest of the page is mdBook's own navigation.
        let content = html.split_once("<main>").and_then(|(_, rest)| rest.split_once("</main>")).unwrap_or_default().0;
        let links = content.split(" href=\"").skip(1).filter_map(|rest| rest.split('"').next());
        for link in links.filter(|link| !link.contains("://")) {
            let (path, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if path.is_empty() { Some(html) } else { site.get(&resolve(page, path)) };
            if !target.is_some_and(|text| anchor.is_empty() || text.contains(&format!(" id=\"{anchor}\""))) {
                findings.push(format!("{}: the link to {link} is broken", page.display()));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_file_and_a_missing_anchor_are_found() {
        let links = ["../b.html#there", "../b.html#gone", "b.html", "https://example.com/"];
        let links = links.map(|link| format!("<a href=\"{link}\">")).concat();
        let site = Site::from([
            (PathBuf::from("folder/a.html"), format!("<main>{links}</main>")),
            (PathBuf::from("b.html"), "<h2 id=\"there\">".to_owned()),
        ]);
        let expected =
            ["folder/a.html: the link to ../b.html#gone is broken", "folder/a.html: the link to b.html is broken"];
        assert_eq!(judge(&site), expected);
    }
}
