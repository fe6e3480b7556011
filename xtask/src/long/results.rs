//! The table in docs/internals/runs.md, which has one row for each long run: its latest result.

use std::collections::BTreeMap;
use std::fs;

use anyhow::{Context, Result};

use super::Finding;
use crate::place;

/// The last line of the table's header. Everything below it is a row.
const RULE: &str = "|---|---|---|---|\n";

/// Replaces the row of a run, and prints it.
pub(super) fn record(finding: &Finding, commit: &str) -> Result<()> {
    let row = render_row(finding, commit);
    println!("{row}");
    let path = place::checkout().join("docs/internals/runs.md");
    let page = fs::read_to_string(&path).with_context(|| format!("read {}", path.display()))?;
    fs::write(&path, with_row(&page, &row)?).with_context(|| format!("write {}", path.display()))
}

fn render_row(finding: &Finding, commit: &str) -> String {
    let outcome = if finding.failure.is_some() { "**failed**: " } else { "" };
    let result = format!("{outcome}{}", finding.figures);
    let cells = [finding.name, commit, &finding.seeds, &result].map(|cell| cell.replace('|', "\\|").replace('\n', " "));
    format!("| {} |", cells.join(" | "))
}

/// Returns the page with `row` in place of the row of the same name. Rows are sorted by name.
fn with_row(page: &str, row: &str) -> Result<String> {
    let (head, rows) = page.split_once(RULE).context("docs/internals/runs.md must end with a table of four columns")?;
    let rows: BTreeMap<_, _> = rows.lines().chain([row]).map(|row| (row.split(" | ").next(), row)).collect();
    Ok(rows.into_values().fold(format!("{head}{RULE}"), |page, row| page + row + "\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_replaces_only_the_row_of_its_own_run() {
        let page = |rows: &str| format!("# Long runs\n\n| run | commit | seeds | result |\n{RULE}{rows}");
        let before = page("| connect | a | 1 | old |\n| connect-demo | a | 1 | kept |\n");
        let recorded = |name, figures: &str, failure| {
            let finding = Finding { name, seeds: "2".to_owned(), figures: figures.to_owned(), failure };
            with_row(&before, &render_row(&finding, "b")).unwrap()
        };
        assert_eq!(
            recorded("connect", "x | y\nz", Some(String::new())),
            page("| connect | b | 2 | **failed**: x \\| y z |\n| connect-demo | a | 1 | kept |\n")
        );
        assert_eq!(
            recorded("adoption", "new", None),
            page("| adoption | b | 2 | new |\n| connect | a | 1 | old |\n| connect-demo | a | 1 | kept |\n")
        );
    }

    #[test]
    fn the_page_has_one_row_for_each_run_in_order() {
        let page = fs::read_to_string(place::checkout().join("docs/internals/runs.md")).unwrap();
        assert_eq!(with_row(&page, page.lines().last().unwrap()).unwrap(), page);
    }
}
