//! The rows in sight of a long table. The server filters and sorts, so that the browser never holds the whole table.

use std::cmp::Ordering;

use serde::Serialize;
use ts_rs::TS;

use crate::{Call, Problem};

/// The most rows in one response. More would make the browser miss frames.
const ROWS_MAX: usize = 500;

const ROWS_DEFAULT: usize = 100;

/// The parameters `start`, `count`, `sort` and `filter`. `sort=-size` sorts in descending order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Window {
    /// The index of the first row.
    pub start: usize,
    /// The number of rows.
    pub count: usize,
    /// The column to sort by, without its sign.
    pub sort: &'static str,
    /// True if the largest value comes first.
    pub is_descending: bool,
    /// The text that a row's name must contain, in lower case.
    pub filter: String,
}

/// Some rows of a table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct Page<Row> {
    /// The index of the first row.
    pub start: usize,
    /// The number of rows that pass the filter.
    pub total: usize,
    /// The rows.
    pub rows: Vec<Row>,
}

impl Call {
    /// Reads the window. `columns` are those that can be sorted by; the first is the default, and may have a sign.
    ///
    /// # Errors
    /// If a parameter is out of range.
    pub fn window(&self, columns: &[&'static str]) -> Result<Window, Problem> {
        let count = self.number("count")?.unwrap_or(ROWS_DEFAULT);
        if ROWS_MAX < count {
            let rule = format!("must be at most {ROWS_MAX}");
            return Err(Problem::invalid("count", &rule, &count.to_string(), "Ask for the rows in parts."));
        }
        let wanted = self.query("sort").or(columns.first().copied()).unwrap_or_default();
        let names = || columns.iter().map(|column| column.trim_start_matches('-'));
        let sort = names().find(|name| *name == wanted.trim_start_matches('-')).ok_or_else(|| {
            let rule = format!("must be one of {}", names().collect::<Vec<_>>().join(", "));
            Problem::invalid("sort", &rule, wanted, "Remove it from the address.")
        })?;
        let filter = self.query("filter").unwrap_or_default().trim().to_ascii_lowercase();
        let start = self.number("start")?.unwrap_or(0);
        Ok(Window { start, count, sort, is_descending: wanted.starts_with('-'), filter })
    }
}

impl Window {
    /// Returns whether a name contains the filter, ignoring the case of ASCII letters.
    pub fn admits(&self, name: &str) -> bool {
        let filter = self.filter.as_bytes();
        filter.is_empty() || name.as_bytes().windows(filter.len()).any(|part| part.eq_ignore_ascii_case(filter))
    }

    /// Sorts all rows, and returns those in sight. Equal rows keep their order in both directions.
    pub fn page<Row>(&self, mut rows: Vec<Row>, compare: impl Fn(&Row, &Row) -> Ordering) -> Page<Row> {
        rows.sort_by(|one, other| if self.is_descending { compare(other, one) } else { compare(one, other) });
        self.cut(rows.into_iter())
    }

    /// Like [`Window::page`], with a key that is computed once for each row.
    pub fn page_by_key<Row, Key: Ord>(&self, rows: Vec<Row>, key: impl Fn(&Row) -> Key) -> Page<Row> {
        let keyed = rows.into_iter().map(|row| (key(&row), row)).collect();
        self.page(keyed, |one: &(Key, Row), other| one.0.cmp(&other.0)).map(|(_, row)| row)
    }

    /// Returns the rows in sight of a table that is already sorted.
    pub fn cut<Row>(&self, rows: impl ExactSizeIterator<Item = Row>) -> Page<Row> {
        let total = rows.len();
        Page { start: self.start.min(total), total, rows: rows.skip(self.start).take(self.count).collect() }
    }
}

impl<Row> Page<Row> {
    /// Converts the rows. This is the place for columns that are expensive to compute.
    pub fn map<Other>(self, convert: impl FnMut(Row) -> Other) -> Page<Other> {
        Page { start: self.start, total: self.total, rows: self.rows.into_iter().map(convert).collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_rows_keep_their_order_and_a_window_beyond_the_end_is_empty() {
        let window = Window { start: 1, count: 2, sort: "size", is_descending: true, filter: "ord".to_owned() };
        let rows = vec![("a", 1), ("b", 2), ("c", 2), ("d", 2)];
        let page = window.page_by_key(rows.clone(), |row| row.1).map(|row| row.0);
        assert_eq!(page, Page { start: 1, total: 4, rows: vec!["c", "d"] });
        assert!(window.admits("new-ORDers") && !window.admits("or"));
        let beyond = Window { start: usize::MAX, ..window }.cut(rows.into_iter());
        assert_eq!(beyond, Page { start: 4, total: 4, rows: Vec::new() });
    }
}
