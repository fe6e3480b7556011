//! Splits CSV into cells, as spreadsheets write it in any locale and as people type it.
//!
//! The separator is the most frequent of comma, semicolon, tab and `|`, unless Excel's first line `sep=;` names it. Cells
//! may be quoted, and are trimmed. Comments with `#` and empty rows are skipped. The caller knows its columns, so it
//! finds the header.

use std::io::Result;

use crate::encoding::invalid;

/// Of equally frequent separators, the last wins.
const SEPARATORS: [char; 4] = ['|', '\t', ';', ','];

/// A row that is not empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The line on which it begins, counted from 1.
    pub line: usize,
    /// Its cells, up to the last that is not empty.
    pub cells: Vec<String>,
}

/// Returns the rows of a text.
///
/// # Errors
/// If a quote is not closed.
pub fn rows(text: &str) -> Result<Vec<Row>> {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let named = text.lines().next().and_then(|line| line.strip_prefix("sep=")?.chars().next());
    let separator = named.unwrap_or_else(|| most_frequent(&text));
    let (mut rows, mut lines) = (Vec::new(), (1..).zip(text.lines()).skip(usize::from(named.is_some())));
    while let Some((line, first)) = lines.next() {
        if is_comment(first) {
            continue;
        }
        let cells = cells(first, separator, &mut lines.by_ref().map(|(_, text)| text));
        let mut cells = cells.ok_or_else(|| invalid(format!("line {line} has a quote that is not closed")))?;
        while cells.pop_if(|cell| cell.is_empty()).is_some() {}
        if !cells.is_empty() {
            rows.push(Row { line, cells });
        }
    }
    Ok(rows)
}

fn is_comment(line: &str) -> bool {
    line.trim_start().starts_with('#')
}

fn most_frequent(text: &str) -> char {
    let lines = text.lines().filter(|line| !is_comment(line));
    let unquoted: String = lines.flat_map(|line| line.split('"').step_by(2)).collect();
    SEPARATORS.into_iter().max_by_key(|separator| unquoted.matches(*separator).count()).expect("there are separators")
}

/// Splits a row, and takes further lines while a quote is open. Returns `None` if they run out.
fn cells<'a>(first: &'a str, separator: char, more: &mut impl Iterator<Item = &'a str>) -> Option<Vec<String>> {
    let (mut cells, mut cell, mut is_quoted) = (Vec::new(), String::new(), false);
    let mut letters = first.chars().peekable();
    loop {
        match letters.next() {
            Some('"') if is_quoted && letters.next_if_eq(&'"').is_some() => cell.push('"'),
            Some('"') if is_quoted || cell.trim_end().is_empty() => is_quoted = !is_quoted,
            Some(letter) if is_quoted || letter != separator => cell.push(letter),
            None if is_quoted => {
                cell.push('\n');
                letters = more.next()?.chars().peekable();
            }
            end => {
                cells.push(std::mem::take(&mut cell).trim().to_owned());
                if end.is_none() {
                    return Some(cells);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(text: &str, expected: &str) {
        let show = |row: &Row| format!("{}:{}", row.line, row.cells.join("/"));
        let shown = rows(text).map(|rows| rows.iter().map(show).collect::<Vec<_>>().join(" "));
        assert_eq!(shown.unwrap_or_else(|error| error.to_string()), expected);
    }

    #[test]
    fn separators_and_line_ends_are_recognized() {
        for text in ["a,1\nb,2", "a;1\r\nb;2\r\n", "a\t1\rb\t2\r", " a | 1 \nb|2|", "a,\t1\nb,\t2"] {
            check(text, "1:a/1 2:b/2");
        }
        check("sep=;\na,b,c;1", "2:a,b,c/1");
        check("\"a,b,c\";1,5;2", "1:a,b,c/1,5/2");
    }

    #[test]
    fn empty_rows_and_comments_are_skipped_but_counted() {
        check("# one; two; \"three\n,,\n\n  \n,a,,b,,\n", "5:/a//b");
        check("", "");
    }

    #[test]
    fn quotes_hold_separators_quotes_and_line_breaks() {
        check("\"a,\"\"b\"\"\", \"c\r\nd\",\"\"\n3\" disk,e", "1:a,\"b\"/c\nd 3:3\" disk/e");
        check("a,b\n\"c,d\n", "line 2 has a quote that is not closed");
    }
}
