//! `ottla produce`: each line of the input becomes a record. Lines are sent as they arrive; those that arrive while a
//! request is in flight are batched.

use std::io::{BufRead, BufReader, IsTerminal, Read};
use std::path::Path;

use anyhow::{Context, Result, anyhow, bail};
use base64::prelude::{BASE64_STANDARD, Engine};
use clap::Args;
use indicatif::ProgressBar;
use ottla_client::{Header, NewRecord};
use ottla_vocabulary::Timestamp;
use serde_json::Value;
use tokio::sync::mpsc;

use crate::clusters::{self, Target};
use crate::help::Examples;
use crate::output::{Unit, count, progress};
use crate::print::print_error;
use crate::sender::{self, Sender};
use crate::values::{self, OneTopic};

pub(crate) const EXAMPLES: Examples = &[
    ("Send one record", "echo hello | ottla produce orders"),
    ("Send a key, a value and a header", "echo 'alice:2 apples' | ottla produce orders -K : --header source=shop"),
    ("Delete a key from a compacted topic", "echo 'alice:NULL' | ottla produce orders -K : --null-marker NULL"),
    ("Send all lines or none", "seq 100 | ottla produce orders --transactional-id importer"),
    ("Copy a topic with its keys and headers", "ottla consume orders --end --output json | ottla produce copy --json"),
];

/// The size of one read, and the number of reads that may be queued during a send: 4 MiB, enough for several batches.
const CHUNK_BYTES_MAX: usize = 256 << 10;
const CHUNKS_MAX: usize = 16;

/// Options of `ottla produce`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    topic: OneTopic,
    #[command(flatten)]
    target: Target,
    /// The separator between key and value in a line, such as `:`. Without it, records have no keys.
    #[arg(long, short = 'K', value_name = "TEXT", value_parser = clusters::separator)]
    key_separator: Option<String>,
    /// A key or value that is exactly this text is sent as null.
    #[arg(long, value_name = "TEXT")]
    null_marker: Option<String>,
    /// Each line is JSON with `key`, `value` and `headers`, as `ottla consume --output json` prints it.
    #[arg(long, conflicts_with_all = ["key_separator", "null_marker"])]
    json: bool,
    /// A header for every record; may be repeated.
    #[arg(long, short = 'H', value_name = "NAME=VALUE", value_parser = header)]
    header: Vec<Header>,
    /// The partition for all records [default: chosen by key].
    #[arg(long, short, value_name = "NUMBER")]
    partition: Option<i32>,
    /// The timestamp of all records, such as 2026-03-01T14:30:00 (UTC), or a duration ago, such as 10m [default: now].
    #[arg(long, value_name = "TIME", value_parser = values::time_or_ago)]
    timestamp: Option<Timestamp>,
    #[command(flatten)]
    sending: sender::Options,
}

fn header(text: &str) -> Result<Header> {
    let (name, value) = text.split_once('=').context("expected NAME=VALUE")?;
    Ok(Header { name: name.into(), value: Some(value.into()) })
}

/// Sends the lines of the input, and returns once all are acknowledged.
///
/// # Errors
/// If a line is malformed, or the brokers reject a record.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    let topic = arguments.topic.name();
    let connection = arguments.target.connection(state, topic)?;
    clusters::runtime()?.block_on(async {
        let mut sender = Sender::connect(connection, topic, &arguments.sending).await?;
        let is_transactional = arguments.sending.transactional_id.is_some();
        let sent = tokio::select! {
            // Ctrl-C also ends the input of a pipe, which must not be committed as if it were complete.
            biased;
            _ = tokio::signal::ctrl_c(), if is_transactional => Err(anyhow!("interrupted")),
            sent = send_all(&mut sender, arguments) => sent,
        };
        if let Err(error) = sent {
            return Err(error.context(sender.give_up().await));
        }
        let verb = if is_transactional { "committed" } else { "sent" };
        print_error(&format!("{verb} {} to {topic}", count(sender.done, "record")));
        Ok(())
    })
}

async fn send_all(sender: &mut Sender, arguments: &Arguments) -> Result<()> {
    let bar = if std::io::stdin().is_terminal() {
        print_error("each line is a record; Ctrl-D ends");
        ProgressBar::hidden()
    } else {
        progress(None, Unit::Items("records"))
    };
    let mut lines = lines(std::io::stdin());
    let (mut chunks, mut number) = (Vec::new(), 0);
    while 0 < lines.recv_many(&mut chunks, CHUNKS_MAX).await {
        let mut records = Vec::new();
        for chunk in chunks.drain(..) {
            for line in chunk.context("read the input")? {
                number += 1;
                records.push(arguments.record(line, number)?);
            }
        }
        sender.send(&records).await?;
        bar.inc(records.len() as u64);
    }
    sender.finish().await
}

impl Arguments {
    /// Returns the record for the line with this number.
    fn record(&self, line: Vec<u8>, number: usize) -> Result<NewRecord> {
        let mut record = match self.json {
            true => json_record(&line).with_context(|| format!("line {number} is not a record in JSON"))?,
            false => record(line, self.key_separator.as_deref(), number)?,
        };
        if let Some(marker) = &self.null_marker {
            record.key.take_if(|key| key == marker.as_bytes());
            record.value.take_if(|value| value == marker.as_bytes());
        }
        record.headers.extend_from_slice(&self.header);
        Ok(NewRecord { partition: self.partition, timestamp: self.timestamp, ..record })
    }
}

fn json_record(line: &[u8]) -> Result<NewRecord> {
    let bytes = |field: &Value| match (field, field["base64"].as_str()) {
        (Value::Null, _) => Ok(None),
        (Value::String(text), _) => Ok(Some(text.clone().into_bytes())),
        (_, Some(encoded)) => Ok(Some(BASE64_STANDARD.decode(encoded)?)),
        (other, None) => bail!("expected text, null or {{\"base64\": …}} (got {other})"),
    };
    let fields: Value = serde_json::from_slice(line)?;
    let value = fields.get("value").context("`value` is missing")?;
    let header = |one: &Value| {
        Ok(Header { name: bytes(&one["key"])?.context("a header has no `key`")?, value: bytes(&one["value"])? })
    };
    let headers = match &fields["headers"] {
        Value::Null => Vec::new(),
        headers => headers.as_array().context("`headers` must be a list")?.iter().map(header).collect::<Result<_>>()?,
    };
    Ok(NewRecord { key: bytes(&fields["key"])?, value: bytes(value)?, headers, ..NewRecord::default() })
}

/// Reads lines on a separate thread, since a read may block forever. Lines that are available together form one chunk.
fn lines(input: impl Read + Send + 'static) -> mpsc::Receiver<std::io::Result<Vec<Vec<u8>>>> {
    let (sender, lines) = mpsc::channel(CHUNKS_MAX);
    std::thread::spawn(move || {
        let mut input = BufReader::with_capacity(CHUNK_BYTES_MAX, input);
        // Stops at the end of the input, after an error, or when the receiver is dropped.
        while let Some(chunk) = chunk(&mut input).transpose() {
            let is_over = chunk.is_err();
            if sender.blocking_send(chunk).is_err() || is_over {
                return;
            }
        }
    });
    lines
}

/// Waits for a line, and adds the complete lines that are already buffered. Returns `None` at the end of the input.
fn chunk(input: &mut BufReader<impl Read>) -> std::io::Result<Option<Vec<Vec<u8>>>> {
    let mut lines = Vec::new();
    loop {
        let mut line = Vec::new();
        if input.read_until(b'\n', &mut line)? == 0 {
            return Ok(None);
        }
        line.pop_if(|last| *last == b'\n');
        lines.push(line);
        if !input.buffer().contains(&b'\n') {
            return Ok(Some(lines));
        }
    }
}

fn record(mut line: Vec<u8>, separator: Option<&str>, number: usize) -> Result<NewRecord> {
    if line.last() == Some(&b'\r') {
        line.pop();
    }
    let Some(separator) = separator.map(str::as_bytes).filter(|separator| !separator.is_empty()) else {
        return Ok(NewRecord { value: Some(line), ..NewRecord::default() });
    };
    match line.windows(separator.len()).position(|part| part == separator) {
        Some(place) => {
            let value = line[place + separator.len()..].to_vec();
            line.truncate(place);
            Ok(NewRecord { key: Some(line), value: Some(value), ..NewRecord::default() })
        }
        None => bail!("line {number} has no `{}` between key and value", String::from_utf8_lossy(separator)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    #[test]
    fn lines_come_before_the_input_ends() {
        let (input, mut output) = std::io::pipe().unwrap();
        let mut lines = lines(input);
        let mut next = |written: &[u8]| {
            output.write_all(written).unwrap();
            lines.blocking_recv().unwrap().unwrap()
        };
        assert_eq!(next(b"a\n\nb\n"), [&b"a"[..], b"", b"b"]);
        assert_eq!(next(b"c\r\n"), [b"c\r"]);
        output.write_all(b"d").unwrap();
        drop(output);
        assert_eq!(lines.blocking_recv().unwrap().unwrap(), [b"d"]);
        assert!(lines.blocking_recv().is_none());
    }

    #[test]
    fn a_line_is_cut_at_the_first_separator() {
        let read = |line: &str, separator| {
            let record = record(line.as_bytes().to_vec(), separator, 7).map_err(|error| error.to_string())?;
            let text = |bytes: Option<Vec<u8>>| bytes.map(|bytes| String::from_utf8(bytes).unwrap());
            Ok::<_, String>((text(record.key), text(record.value)))
        };
        let (some, value) = (|text: &str| Some(text.to_owned()), "a=>b=>c");
        assert_eq!(read(value, None), Ok((None, some(value))));
        assert_eq!(read("a=>b=>c\r", Some("=>")), Ok((some("a"), some("b=>c"))));
        assert!(read("abc", Some("=>")).unwrap_err().starts_with("line 7 "));
    }
}
