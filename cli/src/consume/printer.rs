//! Writes the records of `ottla consume`: unchanged into a file or a pipe, and with control characters escaped to a terminal.

use std::io::{ErrorKind, Write};

use anyhow::Result;
use clap::ValueEnum;
use indicatif::ProgressBar;
use ottla_client::Record;
use serde_json::{Value, json};

use super::format::Format;
use crate::output::{bytes, cell};
use crate::print::escaped_bytes;
use crate::values;

/// A part of a record that can be printed before its value.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum Field {
    Partition,
    Offset,
    Timestamp,
    Headers,
    Key,
}

/// The layout of a printed record.
#[derive(Clone, Copy)]
pub(super) enum Layout<'a> {
    /// These fields, then the key with this separator, then the value.
    Line(&'a [Field], Option<&'a str>),
    Json,
    Format(&'a Format),
}

/// Prints records, and counts them.
pub(super) struct Printer<'a, W> {
    pub(super) output: W,
    pub(super) layout: Layout<'a>,
    pub(super) is_terminal: bool,
    /// The number of records still to print.
    pub(super) left: usize,
    pub(super) printed: ProgressBar,
}

impl<W: Write> Printer<'_, W> {
    /// Prints records up to the limit, and returns how many were printed.
    pub(super) fn print(&mut self, records: &[Record]) -> Result<usize> {
        let wanted = &records[..records.len().min(self.left)];
        match wanted.iter().try_for_each(|record| self.write(record)).and_then(|()| self.output.flush()) {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => {
                self.left = 0;
                Ok(0)
            }
            written => {
                self.left -= wanted.len();
                self.printed.inc(wanted.len() as u64);
                Ok(written.map(|()| wanted.len())?)
            }
        }
    }

    fn write(&mut self, record: &Record) -> std::io::Result<()> {
        if !self.is_terminal {
            return self.layout.write(record, &mut self.output);
        }
        let mut raw = Vec::new();
        self.layout.write(record, &mut raw)?;
        self.output.write_all(escaped_bytes(&raw).as_bytes())
    }
}

impl Layout<'_> {
    fn write(self, record: &Record, output: &mut impl Write) -> std::io::Result<()> {
        let (fields, separator) = match self {
            Layout::Line(fields, separator) => (fields, separator),
            Layout::Json => return writeln!(output, "{}", as_json(record)),
            Layout::Format(format) => return format.write(record, output),
        };
        for field in fields {
            let header = |one: &ottla_client::Header| {
                format!("{}={}", cell(&bytes(Some(&one.name))), cell(&bytes(one.value.as_deref())))
            };
            let value = match field {
                Field::Partition => json!(record.partition),
                Field::Offset => json!(record.offset.0),
                Field::Timestamp => values::shown(record.timestamp),
                Field::Headers => record.headers.iter().map(header).collect(),
                Field::Key => bytes(record.key.as_deref()),
            };
            write!(output, "{}\t", cell(&value))?;
        }
        if let Some(separator) = separator {
            output.write_all(record.key.as_deref().unwrap_or_default())?;
            output.write_all(separator.as_bytes())?;
        }
        output.write_all(record.value.as_deref().unwrap_or_default())?;
        output.write_all(b"\n")
    }
}

fn as_json(record: &Record) -> Value {
    let headers = record.headers.iter();
    let headers =
        headers.map(|header| json!({"key": bytes(Some(&header.name)), "value": bytes(header.value.as_deref())}));
    json!({
        "topic": &*record.topic,
        "partition": record.partition,
        "offset": record.offset.0,
        "timestamp": values::shown(record.timestamp),
        "key": bytes(record.key.as_deref()),
        "value": bytes(record.value.as_deref()),
        "headers": headers.collect::<Value>(),
    })
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::{Offset, Timestamp};

    use super::*;

    #[test]
    fn no_more_records_are_printed_than_were_asked_for() {
        let record = |value: &str| Record {
            topic: "t".into(),
            partition: 0,
            offset: Offset(0),
            timestamp: Timestamp(0),
            key: None,
            value: Some(value.into()),
            headers: Vec::new(),
        };
        let mut printer = Printer {
            output: Vec::new(),
            layout: Layout::Line(&[], Some(":")),
            is_terminal: false,
            left: 3,
            printed: ProgressBar::hidden(),
        };
        assert_eq!(printer.print(&[record("a"), record("b")]).unwrap(), 2);
        assert_eq!(printer.print(&[record("c"), record("d")]).unwrap(), 1);
        assert_eq!(printer.left, 0);
        assert_eq!(printer.output, b":a\n:b\n:c\n");
    }
}
