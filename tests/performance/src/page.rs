//! Replaces the measured parts of the manual. Each lies between `<!-- bench: NAME -->` and `<!-- end -->`; the text
//! around them is edited by hand.

use std::path::Path;

use anyhow::{Context, Result};

/// The page with the chart.
pub const SUMMARY: &str = "reference/performance.md";
/// The page with the tables of all scenarios.
pub const TABLES: &str = "internals/measurements.md";

/// Replaces one table of the page, if the page has a place for it.
///
/// # Errors
/// When the page cannot be read or written.
pub fn update(page: &Path, name: &str, table: &str) -> Result<()> {
    let text = std::fs::read_to_string(page).with_context(|| format!("read {}", page.display()))?;
    let Some(text) = replace(&text, name, table) else {
        println!("{} has no marked table for {name}, so the figures are only printed", page.display());
        return Ok(());
    };
    std::fs::write(page, text).with_context(|| format!("write {}", page.display()))
}

fn replace(text: &str, name: &str, table: &str) -> Option<String> {
    let marker = format!("<!-- bench: {name} -->");
    let (before, rest) = text.split_once(&marker)?;
    let after = &rest[rest.find("<!-- ")?..];
    after.starts_with("<!-- end -->").then(|| format!("{before}{marker}\n\n{table}\n{after}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_named_table_changes() {
        let page = |row| format!("<!-- bench: a-b -->\nx\n<!-- end -->\n<!-- bench: a -->\n\n{row}\n\n<!-- end -->\ny");
        assert_eq!(replace(&page("old"), "a", "new\n"), Some(page("new")));
        assert_eq!(replace(&page("old"), "b", "new\n"), None);
        assert_eq!(replace(&page("old").replacen("<!-- end -->", "", 1), "a-b", "new\n"), None);
    }
}
