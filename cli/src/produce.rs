//! `ottla produce`: each line of the input becomes a record. Lines are sent as they arrive; those that arrive while a
//! request is in flight are batched. A line that cannot be sent ends the command, after all lines before it.

mod batch;
mod json;
mod schema;
mod split;
mod tombstones;

use std::fs::File;
use std::io::{Cursor, ErrorKind, IsTerminal, Read};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::{Args, ValueEnum};
use indicatif::ProgressBar;
use ottla_client::{Admin, Header, NewRecord, Partitioning, Settings};
use ottla_vocabulary::Timestamp;
use tokio::sync::mpsc;

use self::batch::{Batch, Search};
use self::schema::{Encoders, SchemaOptions};
use self::split::Splitter;
use self::tombstones::Holders;
use crate::clusters::{self, Target};
use crate::delimiter::Delimiter;
use crate::help::Examples;
use crate::output::{Unit, count, progress};
use crate::print::print_error;
use crate::sender::{self, Sender};
use crate::services::RegistryOptions;
use crate::values::{self, OneTopic};

pub(crate) const EXAMPLES: Examples = &[
    ("Send one record", "echo hello | ottla produce orders"),
    ("Send a key, a value and a header", "echo 'alice:2 apples' | ottla produce orders -K : --header source=shop"),
    ("Delete a key from a compacted topic", "echo 'alice:NULL' | ottla produce orders -K : --null-marker NULL"),
    (
        "Place keys as Python's Confluent client does",
        "echo 'bob:1 pear' | ottla produce orders -K : --partitioner librdkafka",
    ),
    ("Send several lines as one record", "seq 3 | ottla produce orders --whole"),
    ("Send all lines or none", "seq 100 | ottla produce orders --transactional-id importer"),
    (
        "Copy a topic with keys, headers and times",
        "ottla consume orders --end --output json | ottla produce copy --json",
    ),
];

/// The most notes about ignored fields. Every line could have a field of another name.
const NOTES_MAX: usize = 20;

/// The size of one read, and the number of reads that may be queued during a send: 4 MiB, enough for several batches.
const CHUNK_BYTES_MAX: usize = 256 << 10;
const CHUNKS_MAX: usize = 16;

/// The names of the partitioners: those of three clients, and the values of librdkafka's `partitioner`.
const PARTITIONERS: [(&str, Partitioning); 10] = [
    ("java", Partitioning::Murmur2Random),
    ("librdkafka", Partitioning::ConsistentRandom),
    ("sarama", Partitioning::Fnv1aRandom),
    ("murmur2_random", Partitioning::Murmur2Random),
    ("murmur2", Partitioning::Murmur2),
    ("consistent_random", Partitioning::ConsistentRandom),
    ("consistent", Partitioning::Consistent),
    ("fnv1a_random", Partitioning::Fnv1aRandom),
    ("fnv1a", Partitioning::Fnv1a),
    ("random", Partitioning::Random),
];

/// Options of `ottla produce`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    topic: OneTopic,
    #[command(flatten)]
    target: Target,
    /// Read this file instead of standard input.
    #[arg(long, short = 'l', value_name = "FILE")]
    file: Option<PathBuf>,
    /// The text between records instead of a line break, such as `;`, `\n\n` or `\0`.
    #[arg(long, short = 'D', short_alias = 'L', alias = "lineSeparator", value_name = "TEXT", group = "framing")]
    #[arg(allow_hyphen_values = true, value_parser = Delimiter::parse)]
    delimiter: Option<Delimiter>,
    /// Send the whole input as one record.
    #[arg(long, group = "framing")]
    whole: bool,
    /// Send one record with this value, and read no input.
    #[arg(long, value_name = "TEXT", group = "framing", conflicts_with_all = ["file", "json", "key_separator"])]
    value: Option<String>,
    /// Send one record whose value is null, and read no input. It deletes its key from a compacted topic.
    #[arg(long, group = "framing", conflicts_with_all = ["file", "json", "key_separator"])]
    null_value: bool,
    /// The separator between key and value in a line, such as `:`. Without it, records have no keys.
    #[arg(long, short = 'K', value_name = "TEXT", value_parser = clusters::separator)]
    #[arg(short_alias = 'S', alias = "separator")]
    key_separator: Option<String>,
    /// The key of all records.
    #[arg(long, short, value_name = "TEXT", conflicts_with_all = ["key_separator", "json"])]
    key: Option<String>,
    /// A key or value that is exactly this text is sent as null.
    #[arg(long, value_name = "TEXT")]
    null_marker: Option<String>,
    #[arg(long, short = 'Z', hide = true, conflicts_with_all = ["null_marker", "json"])]
    tombstone: bool,
    /// Each line is JSON with `key`, `value`, `headers` and `timestamp`, as `ottla consume --output json` prints it.
    #[arg(long, conflicts_with_all = ["key_separator", "null_marker"])]
    json: bool,
    /// Keep a byte order mark and the carriage returns at the ends of lines, and do not convert UTF-16.
    #[arg(long, conflicts_with = "json")]
    raw: bool,
    /// A header for every record; may be repeated.
    #[arg(long, short = 'H', value_name = "NAME=VALUE", value_parser = header)]
    header: Vec<Header>,
    /// The partition for all records [default: chosen by key].
    #[arg(long, short, value_name = "NUMBER")]
    partition: Option<i32>,
    /// Hash keys as this client does: java (murmur2), librdkafka (CRC-32) or sarama (FNV-1a). Without it, values go where
    /// Java puts them, and a tombstone goes to the partitions that hold its key.
    #[arg(long, value_name = "NAME", value_parser = partitioner)]
    partitioner: Option<Partitioning>,
    /// The timestamp of all records, such as 2026-03-01T14:30:00 (UTC), or a duration ago, such as 10m. Without it, a
    /// `timestamp` in the JSON comes first [default: now].
    #[arg(long, value_name = "TIME", value_parser = values::time_or_ago)]
    timestamp: Option<Timestamp>,
    /// Send records although the topic's retention has already passed their timestamps.
    #[arg(long, value_enum, value_name = "KIND")]
    accept_loss: Option<Loss>,
    #[command(flatten)]
    sending: sender::Options,
    #[command(flatten)]
    schemas: SchemaOptions,
    #[command(flatten)]
    registry: RegistryOptions,
}

/// A loss that needs consent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Loss {
    ExpiredRecords,
}

fn header(text: &str) -> Result<Header> {
    // The colon is the spelling of rpk and kafkactl.
    let (name, value) = text.split_once('=').or_else(|| text.split_once(':')).context("expected NAME=VALUE")?;
    Ok(Header { name: name.into(), value: Some(value.into()) })
}

fn partitioner(name: &str) -> Result<Partitioning> {
    let found = PARTITIONERS.iter().find(|(known, _)| *known == name.trim()).map(|(_, partitioning)| *partitioning);
    found.with_context(|| {
        format!("partitioner must be one of {} (got {name:?})", PARTITIONERS.map(|(name, _)| name).join(", "))
    })
}

/// Sends the lines of the input, and returns once all are acknowledged.
///
/// # Errors
/// If a line is malformed, or the brokers reject a record.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    let topic = arguments.topic.name();
    let connection = arguments.target.connection(state, topic)?;
    let Arguments { schemas, key, key_separator, json, .. } = arguments;
    let has_keys = key.is_some() || key_separator.is_some() || *json;
    ensure!(has_keys || !schemas.encodes_keys(), "--key-schema needs keys; add --key, --key-separator or --json");
    let (partitioning, search) = arguments.placement(&connection)?;
    let input = arguments.input()?;
    clusters::runtime()?.block_on(async {
        let encoders = match schemas.encodes_keys() || schemas.encodes_values() {
            true => {
                let registry = arguments.registry.client(state, &arguments.target)?;
                Box::pin(schemas.load(&registry, topic)).await?
            }
            false => Encoders::default(),
        };
        let reader = Reader { arguments, splitter: arguments.splitter(), encoders, noted: Vec::new() };
        let mut sender = Sender::connect(connection.clone(), topic, &arguments.sending).await?;
        sender.set_partitioning(partitioning);
        let admin = Admin::connect(&connection.0, connection.1).await.ok();
        let is_transactional = arguments.sending.transactional_id.is_some();
        let sent = tokio::select! {
            // Ctrl-C also ends the input of a pipe, which must not be committed as if it were complete.
            biased;
            _ = tokio::signal::ctrl_c(), if is_transactional => Err(anyhow!("interrupted")),
            sent = Box::pin(send_all(&mut sender, admin, search, input, reader)) => sent,
        };
        if let Err(error) = sent {
            return Err(error.context(sender.give_up().await));
        }
        let verb = if is_transactional { "committed" } else { "sent" };
        print_error(&format!("{verb} {} to {topic}", count(sender.done, "record")));
        Ok(())
    })
}

async fn send_all(
    sender: &mut Sender,
    admin: Option<Admin>,
    search: Option<Search>,
    input: Option<Box<dyn Read + Send>>,
    mut reader: Reader<'_>,
) -> Result<()> {
    let bar = if input.is_none() && std::io::stdin().is_terminal() {
        let has_lines = matches!(reader.splitter, Splitter::Lines(_));
        print_error(if has_lines { "each line is a record; Ctrl-D ends" } else { "Ctrl-D ends the input" });
        ProgressBar::hidden()
    } else {
        progress(None, Unit::Items("records"))
    };
    let mut input = input.map_or_else(|| chunks(std::io::stdin()), chunks);
    let mut chunks = Vec::new();
    let accepts_expired = reader.arguments.accept_loss == Some(Loss::ExpiredRecords);
    let mut batch = Batch::new(sender, admin, search, accepts_expired).await;
    loop {
        let has_ended = input.recv_many(&mut chunks, CHUNKS_MAX).await == 0;
        if has_ended {
            reader.splitter.end();
        }
        let received = chunks.drain(..).try_for_each(|chunk| chunk.map(|bytes| reader.splitter.push(&bytes)));
        let read = reader.fill(&mut batch).await;
        batch.send().await?;
        read.and(received.context("read the input"))?;
        bar.set_position(batch.acknowledged() as u64);
        if has_ended {
            return sender.finish().await;
        }
    }
}

/// Turns the lines of the input into records.
struct Reader<'a> {
    arguments: &'a Arguments,
    splitter: Splitter,
    encoders: Encoders,
    /// The notes about ignored fields that were printed.
    noted: Vec<String>,
}

impl Reader<'_> {
    /// Adds the records of all complete lines to a batch, up to the first bad one.
    async fn fill(&mut self, batch: &mut Batch<'_>) -> Result<()> {
        while let Some((line, number)) = self.splitter.next_record()? {
            if !self.arguments.skips(&line) {
                batch.push(self.record(line, number)?, number).await?;
            }
        }
        Ok(())
    }

    /// Returns the record for the line with this number.
    fn record(&mut self, line: Vec<u8>, number: usize) -> Result<NewRecord> {
        let Arguments { json, key_separator, key, header, partition, timestamp, .. } = self.arguments;
        let has_schema = [self.arguments.schemas.encodes_keys(), self.arguments.schemas.encodes_values()];
        let (mut record, notes) = match json {
            true => {
                json::record(&line, has_schema).with_context(|| format!("line {number} is not a record in JSON"))?
            }
            // kcat sends a line without the separator as a value.
            false if self.arguments.target.is_kcat => {
                let keyed = record(line.clone(), key_separator.as_deref(), number);
                (keyed.or_else(|_| record(line, None, number))?, Vec::new())
            }
            false => (record(line, key_separator.as_deref(), number)?, Vec::new()),
        };
        for note in notes {
            if self.noted.len() < NOTES_MAX && !self.noted.contains(&note) {
                print_error(&format!("line {number}: {note}"));
                self.noted.push(note);
            }
        }
        crate::scripts::producer::split(&mut record, number)?;
        record.key = key.clone().map(String::into_bytes).or(record.key);
        if let Some(marker) = self.arguments.null_marker() {
            record.key.take_if(|key| key == marker.as_bytes());
            record.value.take_if(|value| value == marker.as_bytes());
        }
        record.value.take_if(|_| self.arguments.null_value);
        self.encoders.encode(&mut record).with_context(|| format!("line {number}"))?;
        record.headers.extend_from_slice(header);
        Ok(NewRecord { partition: *partition, timestamp: timestamp.or(record.timestamp), ..record })
    }
}

impl Arguments {
    /// Returns the partitioner, and the search for deleted keys unless an option says where they are.
    fn placement(&self, connection: &(Vec<String>, Settings)) -> Result<(Partitioning, Option<Search>)> {
        if let Some(chosen) = self.partitioner {
            return Ok((chosen, None));
        }
        let (properties, source) = self.target.properties()?;
        let stored = properties.get("partitioner").map(partitioner).transpose().context(source)?;
        let implied = stored.or(self.target.is_kcat.then_some(Partitioning::ConsistentRandom));
        let partitioning = implied.unwrap_or_default();
        let is_required = implied.is_none() && !crate::scripts::is_running();
        let search = || Search { holders: Holders::new(connection.clone(), partitioning), is_required };
        Ok((partitioning, self.partition.is_none().then(search)))
    }

    /// Opens the input. Returns `None` for standard input.
    fn input(&self) -> Result<Option<Box<dyn Read + Send>>> {
        if self.value.is_some() || self.null_value {
            return Ok(Some(Box::new(Cursor::new(self.value.clone().unwrap_or_default()))));
        }
        let Some(path) = self.file.as_deref().filter(|path| *path != Path::new("-")) else { return Ok(None) };
        let file = File::open(path).with_context(|| format!("cannot read {}", path.display()))?;
        Ok(Some(Box::new(file)))
    }

    fn null_marker(&self) -> Option<&str> {
        self.null_marker.as_deref().or(self.tombstone.then_some(""))
    }

    fn is_one_record(&self) -> bool {
        self.whole || self.value.is_some() || self.null_value
    }

    fn splitter(&self) -> Splitter {
        let is_text = self.json || self.schemas.encodes_values();
        if self.is_one_record() {
            // A whole file may be binary, unless it is read as JSON.
            return Splitter::new(None, self.raw || !is_text);
        }
        let delimiter = self.delimiter.as_ref().map_or(b"\n".as_slice(), |delimiter| delimiter.0.as_slice());
        Splitter::new(Some(delimiter), self.raw || (self.target.is_kcat && !is_text))
    }

    /// Returns whether a line is blank and cannot be a record. Without `-K`, `--json` and a schema, every line is one.
    /// kcat skips exactly the empty lines.
    fn skips(&self, line: &[u8]) -> bool {
        if self.is_one_record() || !line.trim_ascii().is_empty() {
            return false;
        }
        let is_null = self.null_marker().is_some_and(|marker| marker.as_bytes() == line);
        let needs_json = self.json || (self.schemas.encodes_values() && !is_null);
        if self.target.is_kcat {
            return needs_json || line.is_empty();
        }
        needs_json || record(line.to_vec(), self.key_separator.as_deref(), 0).is_err()
    }
}

/// Reads on a separate thread, since a read may block forever. An error is the last chunk.
fn chunks(mut input: impl Read + Send + 'static) -> mpsc::Receiver<std::io::Result<Vec<u8>>> {
    let (sender, chunks) = mpsc::channel(CHUNKS_MAX);
    std::thread::spawn(move || {
        let mut buffer = vec![0; CHUNK_BYTES_MAX];
        loop {
            let chunk = match input.read(&mut buffer) {
                Ok(0) => return,
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                read => read.map(|length| buffer[..length].to_vec()),
            };
            let is_over = chunk.is_err();
            if sender.blocking_send(chunk).is_err() || is_over {
                return;
            }
        }
    });
    chunks
}

fn record(mut line: Vec<u8>, separator: Option<&str>, number: usize) -> Result<NewRecord> {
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
    fn bytes_come_before_the_input_ends() {
        let (input, mut output) = std::io::pipe().unwrap();
        let mut chunks = chunks(input);
        output.write_all(b"a\n").unwrap();
        assert_eq!(chunks.blocking_recv().unwrap().unwrap(), b"a\n");
        drop(output);
        assert!(chunks.blocking_recv().is_none());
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
        assert_eq!(read(value, Some("=>")), Ok((some("a"), some("b=>c"))));
        assert!(read("abc", Some("=>")).unwrap_err().starts_with("line 7 "));
    }
}
