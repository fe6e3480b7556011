//! Command output: a table for people, or the same rows as JSON for programs. Results go to standard output, and
//! remarks and progress to standard error, so that a pipe gets only the results.

use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use clap::{Args, ValueEnum};
use comfy_table::presets;
use indicatif::{ProgressBar, ProgressStyle};
pub(crate) use ottla_advice::count;
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};

use crate::print::{one_line, print_advice, print_error, print_line};

/// The option that chooses the format.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Output {
    /// How results are printed.
    #[arg(long = "output", short = 'o', global = true, value_enum, value_name = "FORMAT", default_value_t = Format::Text)]
    #[arg(display_order = 900)]
    format: Format,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Format {
    Text,
    Json,
}

/// Rows with named columns. A row is a JSON array with a cell for each column.
#[derive(Debug)]
pub(crate) struct Table {
    /// Lowercase words joined by hyphens. They become `LOG-END-OFFSET` in a table and `logEndOffset` in JSON.
    columns: Vec<&'static str>,
    rows: Vec<Value>,
}

impl Output {
    /// Returns whether JSON was asked for.
    pub(crate) fn is_json(self) -> bool {
        self.format == Format::Json
    }

    /// Prints a table. An empty one is replaced by a remark, or is `[]` in JSON.
    pub(crate) fn table(self, table: &Table, if_empty: &str) {
        match self.format {
            Format::Json => print_line(&format!("{:#}", table.json())),
            Format::Text if table.is_empty() => print_error(&one_line(if_empty)),
            Format::Text => print_line(&table.text()),
        }
    }

    /// Prints the findings about a cluster or a group.
    pub(crate) fn report(self, report: &ottla_advice::Report) {
        match self.format {
            Format::Json => print_line(&format!("{:#}", json!(report))),
            Format::Text => print_advice(&report.to_string()),
        }
    }

    /// Reports a change that was made: as a sentence, or as one line of JSON.
    pub(crate) fn done(self, sentence: &str, details: &Value) {
        print_line(&if self.is_json() { details.to_string() } else { one_line(sentence).into_owned() });
    }

    /// Prints a remark to standard error, unless the output is JSON.
    pub(crate) fn remark(self, text: &str) {
        if !self.is_json() {
            print_error(text);
        }
    }
}

impl Table {
    /// Returns a table with these columns, which are separated by spaces, and these rows.
    pub(crate) fn new(columns: &'static str, rows: impl IntoIterator<Item = Value>) -> Table {
        Table { columns: columns.split(' ').collect(), rows: rows.into_iter().collect() }
    }

    /// Returns whether there are no rows.
    pub(crate) fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Returns the table as aligned text.
    pub(crate) fn text(&self) -> String {
        let cells = |row: &Value| (0..self.columns.len()).map(|index| cell(&row[index])).collect::<Vec<_>>();
        aligned(self.columns.iter().map(|column| column.to_uppercase()).collect(), self.rows.iter().map(cells))
    }

    /// Returns the rows as JSON objects.
    pub(crate) fn json(&self) -> Value {
        let keys: Vec<String> = self.columns.iter().map(|column| camel_case(column)).collect();
        let object =
            |row: &Value| keys.iter().enumerate().map(|(index, key)| (key, row[index].clone())).collect::<Value>();
        self.rows.iter().map(object).collect()
    }
}

/// Formats rows as aligned columns without borders.
pub(crate) fn aligned(heads: Vec<String>, rows: impl Iterator<Item = Vec<String>>) -> String {
    let mut table = comfy_table::Table::new();
    table.load_style(presets::NOTHING).set_header(heads);
    table.add_rows(rows.map(|row| row.iter().map(|text| one_line(text).into_owned()).collect::<Vec<_>>()));
    for column in table.column_iter_mut() {
        column.set_padding((0, 2));
    }
    table.lines().map(|line| line.trim_end().to_owned()).collect::<Vec<_>>().join("\n")
}

/// Formats a value as a table cell. Control characters are escaped, because clients choose many of these names and must
/// not be able to inject terminal commands.
pub(crate) fn cell(value: &Value) -> String {
    let text = match value {
        Value::Null => String::new(),
        Value::String(text) => one_line(text).into_owned(),
        Value::Bool(is_so) => if *is_so { "yes" } else { "no" }.to_owned(),
        Value::Number(number) => {
            number.as_f64().filter(|_| number.is_f64()).map_or(number.to_string(), |n| n.to_string())
        }
        Value::Array(values) => values.iter().map(cell).collect::<Vec<_>>().join(","),
        Value::Object(fields) => fields
            .iter()
            .map(|(key, value)| format!("{}={}", cell(&json!(key)), cell(value)))
            .collect::<Vec<_>>()
            .join(","),
    };
    if text.is_empty() { "-".to_owned() } else { text }
}

fn camel_case(column: &str) -> String {
    let mut words = column.split('-');
    let first = words.next().unwrap_or_default().to_owned();
    words.fold(first, |key, word| key + &word[..1].to_uppercase() + &word[1..])
}

/// Returns the bytes of a key, value or header as JSON: text if they are UTF-8, and otherwise `{"base64": …}`.
pub(crate) fn bytes(bytes: Option<&[u8]>) -> Value {
    bytes.map_or(Value::Null, |bytes| match str::from_utf8(bytes) {
        Ok(text) => json!(text),
        Err(_) => json!({"base64": BASE64_STANDARD.encode(bytes)}),
    })
}

/// Returns node ids as a cell.
pub(crate) fn nodes(ids: &[NodeId]) -> Value {
    ids.iter().map(|id| id.0).collect()
}

/// What a progress bar counts.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Unit {
    /// Items with this name, such as `records`.
    Items(&'static str),
    /// Bytes.
    Bytes,
}

/// Returns a progress bar, or a counter if the total is unknown. It is drawn only on a terminal and vanishes when it is dropped.
pub(crate) fn progress(total: Option<u64>, unit: Unit) -> ProgressBar {
    let template = match (total, unit) {
        (None, Unit::Items(name)) => format!("{{spinner}} {{human_pos}} {name}"),
        (Some(_), Unit::Items(name)) => format!("{{bar:30}} {{human_pos}}/{{human_len}} {name}, {{eta}} left"),
        (_, Unit::Bytes) => "{bar:30} {bytes}/{total_bytes}, {eta} left  {wide_msg}".to_owned(),
    };
    let bar = total.map_or_else(ProgressBar::no_length, ProgressBar::new);
    bar.set_style(ProgressStyle::with_template(&template).expect("the templates are valid"));
    if !bar.is_hidden() {
        bar.enable_steady_tick(Duration::from_millis(100));
    }
    bar
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_rows_make_a_table_and_json() {
        let table = Table::new("group log-end-offset isr", [json!(["a\u{1b}[2J", 5, [1, 2]]), json!(["b", null, []])]);
        assert_eq!(
            table.text(),
            "GROUP       LOG-END-OFFSET  ISR\na\\u{1b}[2J  5               1,2\nb           -               -"
        );
        assert_eq!(table.json()[1], json!({"group": "b", "logEndOffset": null, "isr": []}));
    }

    #[test]
    fn every_kind_of_progress_has_a_valid_template() {
        for (total, unit) in [(None, Unit::Items("records")), (Some(1), Unit::Items("records")), (Some(1), Unit::Bytes)]
        {
            assert_eq!(progress(total, unit).length(), total);
        }
    }
}
