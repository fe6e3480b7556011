//! Writes the records of `ottla consume`: unchanged into a file or a pipe, and with control characters escaped to a terminal.

use std::io::{ErrorKind, Write};

use anyhow::Result;
use clap::ValueEnum;
use indicatif::ProgressBar;
use ottla_client::Record;
use serde_json::{Value, json};

use super::content::{Content, Shown};
use super::format::Format;
use super::timestamps::TimestampTypes;
use crate::output::{bytes, cell};
use crate::print::escaped_bytes;
use crate::scripts::consumer::Formatter;
use crate::values;

/// A part of a record that can be printed before its value.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum Field {
    Topic,
    Partition,
    Offset,
    Timestamp,
    Headers,
    Key,
}

/// The layout of a printed record.
#[derive(Clone, Copy)]
pub(super) enum Layout<'a> {
    /// The fields, then the key if there is a separator, then the value and the delimiter.
    Line {
        fields: &'a [Field],
        field_end: &'a str,
        separator: Option<&'a str>,
        null: &'a [u8],
        delimiter: &'a [u8],
    },
    Json,
    /// JSON with the names of kcat's `-J`, which scripts pass to `jq`.
    KcatJson,
    /// The layout of `kafka-console-consumer`.
    Script {
        formatter: &'a Formatter,
        has_append_time: bool,
    },
    Format {
        format: &'a Format,
        null: &'a [u8],
    },
}

/// Prints records, and counts them.
pub(super) struct Printer<'a, W> {
    pub(super) output: W,
    pub(super) layout: Layout<'a>,
    pub(super) is_terminal: bool,
    /// The number of records still to print.
    pub(super) left: usize,
    pub(super) printed: ProgressBar,
    pub(super) content: Option<Content>,
    /// The records that were neither printed nor left out. A group must not commit them, even after an interruption.
    pub(super) pending: Vec<Record>,
    pub(super) timestamp_types: Option<TimestampTypes>,
}

impl<W: Write> Printer<'_, W> {
    /// Returns whether a filter leaves records out.
    pub(super) fn is_filtered(&self) -> bool {
        self.content.as_ref().is_some_and(Content::is_filtered)
    }

    /// Prints the wanted records, up to the limit or to the first that cannot be decoded.
    pub(super) async fn print(&mut self, records: Vec<Record>) -> Result<()> {
        self.pending = records;
        if let Layout::Script { has_append_time, .. } = &mut self.layout
            && let Some(types) = &mut self.timestamp_types
            && let Some(first) = self.pending.first()
        {
            *has_append_time = types.has_append_time(&first.topic).await;
        }
        let left_before = self.left;
        let mut handled = 0;
        let mut written: std::io::Result<()> = Ok(());
        let mut decoded: Result<()> = Ok(());
        while handled < self.pending.len() && 0 < self.left && written.is_ok() {
            let record = &self.pending[handled];
            let shown = match &mut self.content {
                Some(content) => content.show(record).await,
                None => Ok(Some(Shown::unchanged(record))),
            };
            match shown {
                Ok(Some(shown)) => {
                    written = self.layout.write_for(self.is_terminal, &shown, &mut self.output);
                    self.left -= 1;
                }
                Ok(None) => {}
                Err(error) => {
                    decoded = Err(error);
                    break;
                }
            }
            handled += 1;
        }
        match written.and_then(|()| self.output.flush()) {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => self.left = 0,
            Err(error) => return Err(error.into()),
            Ok(()) => {
                self.printed.inc((left_before - self.left) as u64);
                self.pending.drain(..handled);
            }
        }
        decoded
    }
}

impl Layout<'_> {
    fn write_for(self, is_terminal: bool, shown: &Shown<'_>, output: &mut impl Write) -> std::io::Result<()> {
        if !is_terminal {
            return self.write(shown, output);
        }
        let mut raw = Vec::new();
        self.write(shown, &mut raw)?;
        output.write_all(escaped_bytes(&raw).as_bytes())
    }

    fn write(self, shown: &Shown<'_>, output: &mut impl Write) -> std::io::Result<()> {
        let record: &Record = &shown.record;
        let (fields, field_end, separator, null, delimiter) = match self {
            Layout::Line { fields, field_end, separator, null, delimiter } => {
                (fields, field_end, separator, null, delimiter)
            }
            Layout::Json if shown.json_parts.is_empty() => return writeln!(output, "{}", as_json(record)),
            Layout::Json => return writeln!(output, "{}", nested(&as_json(record), &shown.json_parts)),
            Layout::KcatJson => return writeln!(output, "{}", nested(&as_kcat_json(record), &shown.json_parts)),
            Layout::Format { format, null } => return format.write(record, null, output),
            Layout::Script { formatter, has_append_time } => return formatter.write(record, has_append_time, output),
        };
        for field in fields {
            let header = |one: &ottla_client::Header| {
                format!("{}={}", cell(&bytes(Some(&one.name))), cell(&bytes(one.value.as_deref())))
            };
            let value = match field {
                Field::Topic => json!(&*record.topic),
                Field::Partition => json!(record.partition),
                Field::Offset => json!(record.offset.0),
                Field::Timestamp => values::shown(record.timestamp),
                Field::Headers => record.headers.iter().map(header).collect(),
                Field::Key if record.key.is_none() && !null.is_empty() => bytes(Some(null)),
                Field::Key => bytes(record.key.as_deref()),
            };
            write!(output, "{}{field_end}", cell(&value))?;
        }
        if let Some(separator) = separator {
            output.write_all(record.key.as_deref().unwrap_or(null))?;
            output.write_all(separator.as_bytes())?;
        }
        output.write_all(record.value.as_deref().unwrap_or(null))?;
        output.write_all(delimiter)
    }
}

/// Returns a record whose decoded parts are nested as JSON. `serde_json` would round their numbers if it parsed them.
fn nested(record: &Value, json_parts: &[&str]) -> String {
    let is_json = |name: &str| json_parts.iter().any(|part| *part == name || (*part == "value" && name == "payload"));
    let members = record.as_object().into_iter().flatten().map(|(name, value)| match value {
        Value::String(json) if is_json(name) => format!("\"{name}\":{json}"),
        _ => format!("\"{name}\":{value}"),
    });
    format!("{{{}}}", members.collect::<Vec<_>>().join(","))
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

fn as_kcat_json(record: &Record) -> Value {
    let mut object = json!({
        "topic": &*record.topic,
        "partition": record.partition,
        "offset": record.offset.0,
        "ts": record.timestamp.0,
        "key": bytes(record.key.as_deref()),
        "payload": bytes(record.value.as_deref()),
    });
    if !record.headers.is_empty() {
        let headers = record.headers.iter();
        object["headers"] = headers.flat_map(|one| [bytes(Some(&one.name)), bytes(one.value.as_deref())]).collect();
    }
    object
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::{Offset, Timestamp};

    use super::*;

    #[tokio::test]
    async fn no_more_records_are_printed_than_were_asked_for() {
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
            layout: Layout::Line { fields: &[], field_end: "", separator: Some(":"), null: b"", delimiter: b"\n" },
            is_terminal: false,
            left: 3,
            printed: ProgressBar::hidden(),
            content: None,
            pending: Vec::new(),
            timestamp_types: None,
        };
        printer.print(vec![record("a"), record("b")]).await.unwrap();
        assert!(printer.pending.is_empty());
        printer.print(vec![record("c"), record("d")]).await.unwrap();
        assert_eq!(printer.pending, [record("d")]);
        assert_eq!(printer.left, 0);
        assert_eq!(printer.output, b":a\n:b\n:c\n");
    }
}
