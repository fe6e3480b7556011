//! `ottla consume`: prints the records of a topic, one per line.

use std::collections::BTreeMap;
use std::io::{BufWriter, ErrorKind, Write};
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use clap::{Args, ValueEnum};
use ottla_client::{
    Admin, ClientError, Consumer, ConsumerSettings, Edge, GroupConsumer, GroupProtocol, GroupSettings, Isolation,
    OffsetQuery, Record, Start,
};
use ottla_vocabulary::{Offset, Timestamp};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use serde_json::{Value, json};
use tokio::signal::unix::{SignalKind, signal};

use crate::clusters::{self, Target};
use crate::help::Examples;
use crate::output::{Output, bytes, cell};
use crate::print::print_error;
use crate::topics;
use crate::values::{self, OneTopic};

pub(crate) const EXAMPLES: Examples = &[
    ("Print everything that is there, and end", "ottla consume orders --end"),
    ("Print the last ten minutes with details", "ottla consume orders --end --since 10m --print timestamp,key,headers"),
    ("Leave out aborted and open transactions", "ottla consume orders --end --isolation-level read_committed"),
    (
        "Read as a member of a group, which remembers how far it got",
        "ottla consume orders --group billing --max-messages 2",
    ),
    ("The same with the newer group protocol", "ottla consume orders --group audit --group-protocol consumer -n 2"),
];

/// Options of `ottla consume`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    topic: OneTopic,
    #[command(flatten)]
    target: Target,
    /// Exit at the current end of the topic instead of waiting for more records.
    #[arg(long, short = 'e', conflicts_with_all = ["group", "new"])]
    end: bool,
    /// Begin with the oldest record (the default, unlike in Kafka's script).
    #[arg(long, group = "start")]
    from_beginning: bool,
    /// Only records that are written from now on.
    #[arg(long, group = "start", conflicts_with = "group")]
    new: bool,
    /// Begin at a time, such as 2026-03-01T14:30:00 (UTC), or a duration ago, such as 10m.
    #[arg(long, group = "start", conflicts_with = "group", value_name = "TIME", value_parser = values::time)]
    since: Option<Timestamp>,
    /// Begin at this offset of the partition.
    #[arg(long, group = "start", requires = "partition", conflicts_with = "group")]
    offset: Option<i64>,
    /// Only this partition.
    #[arg(long, short, value_name = "NUMBER", conflicts_with = "group")]
    partition: Option<i32>,
    /// Consume as a member of this group, starting at its committed offsets.
    #[arg(long, short, value_name = "NAME")]
    group: Option<String>,
    /// The protocol of the group.
    #[arg(long, value_enum, value_name = "PROTOCOL", default_value = "classic", requires = "group")]
    group_protocol: Protocol,
    /// Whether records of open and aborted transactions are read.
    #[arg(long, value_enum, value_name = "LEVEL", default_value = "read_uncommitted")]
    isolation_level: IsolationLevel,
    /// Exit after this many records.
    #[arg(long, short = 'n', visible_alias = "max-messages", value_name = "COUNT")]
    count: Option<usize>,
    /// Exit when no record has arrived for this long.
    #[arg(long, value_name = "MILLISECONDS")]
    timeout_ms: Option<u64>,
    /// Print the key of a record before its value, separated by this text.
    #[arg(long, short = 'K', value_name = "TEXT", value_parser = clusters::separator)]
    key_separator: Option<String>,
    /// Print these before the value, separated by tabs.
    #[arg(long, value_enum, value_name = "FIELD,…", value_delimiter = ',')]
    print: Vec<Field>,
    #[command(flatten)]
    output: Output,
}

/// Kafka's `isolation.level`.
#[derive(Clone, Copy, Debug, ValueEnum)]
#[value(rename_all = "snake_case")]
pub(crate) enum IsolationLevel {
    #[value(alias = "read-uncommitted")]
    ReadUncommitted,
    #[value(alias = "read-committed")]
    ReadCommitted,
}

impl From<IsolationLevel> for Isolation {
    fn from(level: IsolationLevel) -> Isolation {
        match level {
            IsolationLevel::ReadUncommitted => Isolation::ReadUncommitted,
            IsolationLevel::ReadCommitted => Isolation::ReadCommitted,
        }
    }
}

/// Kafka's `group.protocol`.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum Protocol {
    Classic,
    Consumer,
}

/// A part of a record that can be printed before its value.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum Field {
    Partition,
    Offset,
    Timestamp,
    Headers,
    Key,
}

/// Prints records until the limit is reached or the output is closed.
///
/// # Errors
/// If the records cannot be fetched.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    let (addresses, connection) = arguments.target.connection(state, arguments.topic.name())?;
    let settings = ConsumerSettings { connection, isolation: arguments.isolation_level.into(), ..Default::default() };
    let mut printer = Printer {
        output: BufWriter::new(std::io::stdout().lock()),
        separator: arguments.key_separator.as_deref(),
        fields: &arguments.print,
        is_json: arguments.output.is_json(),
        left: arguments.count.unwrap_or(usize::MAX),
    };
    clusters::runtime()?.block_on(async {
        match &arguments.group {
            Some(group) => share((&addresses, settings), group, arguments, &mut printer).await,
            None => tokio::select! {
                done = read((&addresses, settings), arguments, &mut printer) => done,
                () = reader_leaves() => Ok(()),
            },
        }
    })
}

/// Prints records as a member of a group. Then commits the offsets of the printed records and leaves the group.
async fn share<W: Write>(
    (addresses, consumer): (&[String], ConsumerSettings),
    group: &str,
    arguments: &Arguments,
    printer: &mut Printer<'_, W>,
) -> Result<()> {
    let mut terminated = signal(SignalKind::terminate())?;
    let topic = arguments.topic.name();
    // Otherwise a member would wait silently for a misspelled topic.
    if Admin::connect(addresses, consumer.connection.clone()).await?.topic(topic).await?.is_none() {
        print_error(&format!("there is no topic {topic} yet; waiting for it"));
    }
    let protocol = match arguments.group_protocol {
        Protocol::Classic => GroupProtocol::Classic,
        Protocol::Consumer => GroupProtocol::Consumer,
    };
    let settings = GroupSettings { consumer, protocol, ..GroupSettings::default() };
    let mut member = GroupConsumer::join(addresses, settings, group, &[topic]);
    let outcome = tokio::select! {
        outcome = print_all(&mut member, arguments, printer) => outcome,
        _ = tokio::signal::ctrl_c() => Ok(()),
        _ = terminated.recv() => Ok(()),
        () = reader_leaves() => Ok(()),
    };
    let left = tokio::select! {
        left = member.leave() => left,
        // A second Ctrl-C stops waiting for an unreachable broker.
        _ = tokio::signal::ctrl_c() => Ok(()),
    };
    outcome.and(left.map_err(Into::into))
}

async fn print_all<W: Write>(
    member: &mut GroupConsumer,
    arguments: &Arguments,
    printer: &mut Printer<'_, W>,
) -> Result<()> {
    while 0 < printer.left {
        let Some(records) = in_time(arguments, member.next()).await? else { break };
        let printed = printer.print(&records);
        if let Some(unprinted) = records.get(*printed.as_ref().unwrap_or(&0)) {
            member.stop_before(unprinted);
        }
        printed?;
    }
    Ok(())
}

async fn read<W: Write>(
    (addresses, settings): (&[String], ConsumerSettings),
    arguments: &Arguments,
    printer: &mut Printer<'_, W>,
) -> Result<()> {
    let mut consumer = open(addresses, settings, arguments).await?;
    let ends = if arguments.end { Some(consumer.end_offsets().await?) } else { None };
    while 0 < printer.left && ends.as_ref().is_none_or(|ends| !consumer.has_reached(ends)) {
        let Some(records) = in_time(arguments, consumer.next()).await? else { break };
        printer.print(&records)?;
    }
    Ok(())
}

/// Returns a consumer positioned according to the options.
async fn open(addresses: &[String], settings: ConsumerSettings, arguments: &Arguments) -> Result<Consumer> {
    let (topic, edge) = (arguments.topic.name(), if arguments.new { Edge::End } else { Edge::Beginning });
    if arguments.partition.is_none() && arguments.since.is_none() {
        return Ok(Consumer::read_topic(addresses, settings, topic, edge).await?);
    }
    let mut admin = Admin::connect(addresses, settings.connection.clone()).await?;
    let partitions = topics::select(&mut admin, topic, arguments.partition.as_slice()).await?;
    let mut starts = partitions.iter().map(|name| (name.clone(), Start::Edge(edge))).collect::<BTreeMap<_, _>>();
    if let Some(time) = arguments.since {
        // Get the end offsets first, so that a record written in the meantime is not skipped.
        let mut offsets = admin.offsets(&partitions, OffsetQuery::Edge(Edge::End)).await?;
        offsets.extend(admin.offsets(&partitions, OffsetQuery::Time(time)).await?);
        starts.extend(offsets.into_iter().map(|(name, offset)| (name, Start::At(offset))));
    }
    if let Some(offset) = arguments.offset {
        let [first, end] = [Edge::Beginning, Edge::End].map(OffsetQuery::Edge);
        let (first, end) = (admin.offsets(&partitions, first).await?, admin.offsets(&partitions, end).await?);
        for (first, end) in first.values().zip(end.values()) {
            ensure!(
                (first.0..=end.0).contains(&offset),
                "--offset must be from {first} to {end} in this partition (got {offset})"
            );
        }
        starts.values_mut().for_each(|start| *start = Start::At(Offset(offset)));
    }
    Ok(Consumer::read(addresses, settings, starts).await?)
}

/// Waits for the next records. Returns `None` when `--timeout-ms` has passed.
async fn in_time(
    arguments: &Arguments,
    next: impl Future<Output = Result<Vec<Record>, ClientError>>,
) -> Result<Option<Vec<Record>>, ClientError> {
    let timeout = arguments.timeout_ms.map_or(Duration::MAX, Duration::from_millis);
    tokio::time::timeout(timeout, next).await.ok().transpose()
}

/// Waits until the reader of standard output, such as `head`, has exited. A write would detect that too, but there may
/// be nothing more to write.
async fn reader_leaves() {
    loop {
        tokio::time::sleep(Duration::from_millis(200)).await;
        let output = std::io::stdout();
        let mut one = [PollFd::new(&output, PollFlags::empty())];
        if poll(&mut one, Some(&Timespec::default())).is_ok() && one[0].revents().contains(PollFlags::ERR) {
            return;
        }
    }
}

struct Printer<'a, W> {
    output: W,
    separator: Option<&'a str>,
    fields: &'a [Field],
    is_json: bool,
    /// The number of records still to print.
    left: usize,
}

impl<W: Write> Printer<'_, W> {
    /// Prints records up to the limit, and returns how many were printed.
    fn print(&mut self, records: &[Record]) -> Result<usize> {
        let wanted = &records[..records.len().min(self.left)];
        match wanted.iter().try_for_each(|record| self.write(record)).and_then(|()| self.output.flush()) {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => {
                self.left = 0;
                Ok(0)
            }
            written => {
                self.left -= wanted.len();
                Ok(written.map(|()| wanted.len())?)
            }
        }
    }

    fn write(&mut self, record: &Record) -> std::io::Result<()> {
        if self.is_json {
            return writeln!(self.output, "{}", as_json(record));
        }
        for field in self.fields {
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
            write!(self.output, "{}\t", cell(&value))?;
        }
        if let Some(separator) = self.separator {
            self.output.write_all(record.key.as_deref().unwrap_or_default())?;
            self.output.write_all(separator.as_bytes())?;
        }
        self.output.write_all(record.value.as_deref().unwrap_or_default())?;
        self.output.write_all(b"\n")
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
        let mut printer = Printer { output: Vec::new(), separator: Some(":"), fields: &[], is_json: false, left: 3 };
        assert_eq!(printer.print(&[record("a"), record("b")]).unwrap(), 2);
        assert_eq!(printer.print(&[record("c"), record("d")]).unwrap(), 1);
        assert_eq!(printer.left, 0);
        assert_eq!(printer.output, b":a\n:b\n:c\n");
    }
}
