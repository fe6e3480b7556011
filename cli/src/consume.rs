//! `ottla consume`: prints the records of topics, one per line.

mod content;
mod end;
mod format;
mod group;
mod printer;
mod sources;
mod span;
mod start;
mod timestamps;

use std::io::{BufWriter, IsTerminal, Write};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::{Args, ValueEnum};
use indicatif::ProgressBar;
use ottla_client::{Admin, Consumer, ConsumerSettings, Edge, Isolation, Record, Start};
use ottla_vocabulary::Timestamp;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, fstat};

use crate::clusters::{self, Target};
use crate::delimiter::Delimiter;
use crate::help::Examples;
use crate::output::{Output, Unit, count, progress};
use crate::print::print_error;
use crate::scripts::consumer::{self as script, Formatter};
use crate::services::RegistryOptions;
use crate::values;
use content::{Content, ContentOptions};
use format::Format;
use printer::{Field, Layout, Printer};
pub(crate) use sources::Sources;
pub(crate) use span::Span;
use span::Stop;
use start::Position;
use timestamps::TimestampTypes;

pub(crate) const EXAMPLES: Examples = &[
    ("Print everything that is there, and end", "ottla consume orders --end"),
    ("Print the last five records", "ottla consume orders --end --last 5"),
    ("Print the offsets 2, 3 and 4 of a partition", "ottla consume orders --partition 0 --offset 2:5"),
    ("Find a key in two topics", "ottla consume orders copy --end --key alice --print topic"),
    ("Print Avro and Protobuf as JSON", "ottla consume orders --end --decode"),
    ("Lay out each record as with kcat", r"ottla consume orders --end -f '%p:%o %k=%s\n'"),
    ("Print the last ten minutes with details", "ottla consume orders --end --since 10m --print timestamp,key,headers"),
    ("Include aborted and open transactions", "ottla consume orders --end --isolation-level read_uncommitted"),
    (
        "Read as a member of a group, which remembers how far it got",
        "ottla consume orders --group billing --max-messages 2",
    ),
    ("The same with the newer group protocol", "ottla consume orders --group audit --group-protocol consumer -n 2"),
];

/// Options of `ottla consume`.
#[derive(Debug, Args)]
#[command(mut_arg("registry", |option| option.short('r')))]
pub(crate) struct Arguments {
    #[command(flatten)]
    topics: Sources,
    #[command(flatten)]
    target: Target,
    /// Exit at the current end of the topic instead of waiting for more records. A group commits first.
    #[arg(long, short = 'e', alias = "exit", conflicts_with = "new")]
    end: bool,
    /// Begin with the oldest record (the default, unlike in Kafka's script).
    #[arg(long, group = "start")]
    from_beginning: bool,
    /// Only records that are written from now on.
    #[arg(long, group = "start", conflicts_with = "group")]
    new: bool,
    /// Begin at a time, such as 2026-03-01T14:30:00 (UTC), or a duration ago, such as 10m.
    #[arg(long, group = "start", conflicts_with = "group", value_name = "TIME", value_parser = values::time_or_ago)]
    #[arg(alias = "from-timestamp")]
    since: Option<Timestamp>,
    /// Stop before the first record of this time in each partition, or at its current end.
    #[arg(long, alias = "to-timestamp", conflicts_with_all = ["group", "new", "last"], value_name = "TIME")]
    #[arg(value_parser = values::time_or_ago)]
    until: Option<Timestamp>,
    /// Begin at this offset in each partition: a number, -COUNT before the end, `beginning` or `end`. A range such as 2:5
    /// stops before its second offset.
    #[arg(long, group = "start", conflicts_with = "group", allow_hyphen_values = true, value_parser = Span::parse)]
    offset: Vec<Span>,
    /// Begin with the last COUNT records of the topic. Timestamps decide between partitions.
    #[arg(long, alias = "tail", group = "start", conflicts_with = "group", value_name = "COUNT")]
    last: Option<usize>,
    /// Only these partitions of each topic.
    #[arg(long, short, alias = "partitions", value_name = "NUMBER,…", value_delimiter = ',', conflicts_with = "group")]
    partition: Vec<i32>,
    /// Consume as a member of this group, starting at its committed offsets.
    #[arg(long, short, short_alias = 'G', value_name = "NAME")]
    group: Option<String>,
    /// The protocol of the group.
    #[arg(long, value_enum, value_name = "PROTOCOL", default_value = "classic", requires = "group")]
    group_protocol: Protocol,
    /// Leave the group's offsets as they are. `enable.auto.commit=false` in --command-config does the same.
    #[arg(long, requires = "group")]
    no_commit: bool,
    /// Go on despite these kinds of loss, separated by commas: let a group commit the records that a filter leaves out, or
    /// end at an open transaction, without the records behind it.
    #[arg(long, value_enum, value_name = "KIND", value_delimiter = ',')]
    accept_loss: Vec<Loss>,
    /// Whether records of open and aborted transactions are read.
    #[arg(long, short, value_enum, value_name = "LEVEL", default_value = "read_committed")]
    #[arg(default_value_if("is_kcat", "true", None::<&str>))]
    isolation_level: Option<IsolationLevel>,
    /// Where a group begins without valid offsets; it stands for `-X auto.offset.reset`.
    #[arg(long, hide = true, value_name = "POLICY")]
    auto_offset_reset: Option<String>,
    #[arg(long, hide = true, conflicts_with = "isolation_level")]
    read_committed: bool,
    /// Exit after printing this many records.
    #[arg(long, short = 'n', short_alias = 'c', visible_alias = "max-messages", alias = "num", value_name = "COUNT")]
    count: Option<usize>,
    /// Exit when no record has arrived for this long.
    #[arg(long, value_name = "MILLISECONDS")]
    timeout_ms: Option<u64>,
    /// Print the key of a record before its value, separated by this text.
    #[arg(long, short = 'K', value_name = "TEXT", value_parser = clusters::separator)]
    key_separator: Option<String>,
    /// End each record with this text instead of a line break, such as `;` or `\0`.
    #[arg(long, short = 'D', value_name = "TEXT", allow_hyphen_values = true, value_parser = Delimiter::parse)]
    delimiter: Option<Delimiter>,
    /// Print this text for a key or value that is null.
    #[arg(long, value_name = "TEXT")]
    null_marker: Option<String>,
    #[arg(short = 'Z', hide = true, conflicts_with = "null_marker")]
    marks_null: bool,
    #[arg(short = 'J', hide = true, conflicts_with_all = ["layout", "print", "delimiter", "null_marker"])]
    kcat_json: bool,
    #[arg(long, hide = true, requires = "print", value_name = "TEXT", value_parser = clusters::separator)]
    separator: Option<String>,
    /// Print these before the value, separated by tabs.
    #[arg(long, value_enum, value_name = "FIELD,…", value_delimiter = ',')]
    print: Vec<Field>,
    /// Print records in this format: %s value, %k key, %t topic, %p partition, %o offset, %T timestamp, %h headers, \n.
    #[arg(id = "layout", long = "format", short = 'f', value_name = "FORMAT", value_parser = Format::parse)]
    #[arg(conflicts_with_all = ["key_separator", "print", "delimiter"])]
    format: Option<Format>,
    /// Show no notes and no progress on a terminal.
    #[arg(long, short)]
    quiet: bool,
    #[command(flatten)]
    output: Output,
    #[command(flatten)]
    content: ContentOptions,
    #[command(flatten)]
    registry: RegistryOptions,
}

/// Kafka's `isolation.level`.
#[derive(Clone, Copy, Debug, ValueEnum)]
#[value(rename_all = "snake_case")]
pub(crate) enum IsolationLevel {
    #[value(alias = "read-uncommitted", alias = "ReadUncommitted")]
    ReadUncommitted,
    #[value(alias = "read-committed", alias = "ReadCommitted")]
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

/// A loss that needs consent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Loss {
    FilteredRecords,
    BlockedRecords,
}

/// Kafka's `group.protocol`.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum Protocol {
    Classic,
    Consumer,
}

/// Prints records until the limit is reached or the output is closed.
///
/// # Errors
/// If the records cannot be fetched.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    let span = arguments.span()?;
    let topic = arguments.topics.named().next().unwrap_or_default();
    let (addresses, connection) = arguments.target.connection(state, topic)?;
    let (isolation, reset) = arguments.policies()?;
    let settings = ConsumerSettings { connection, isolation, reset, ..Default::default() };
    if arguments.count == Some(0) {
        print_error("note: a count of 0 reads nothing; leave it out to read all records");
    }
    arguments.content.note_detached_part(&arguments.topics);
    let is_file = fstat(std::io::stdout()).is_ok_and(|stat| FileType::from_raw_mode(stat.st_mode).is_file());
    // Elsewhere a counter would mix with the records, or with what the reader of the pipe prints.
    let is_counted = is_file && arguments.is_watched();
    let names_timestamps = script::formatter().is_some_and(Formatter::prints_timestamps);
    let mut printer = Printer {
        output: BufWriter::new(std::io::stdout().lock()),
        layout: arguments.layout()?,
        is_terminal: std::io::stdout().is_terminal(),
        left: arguments.count.unwrap_or(usize::MAX),
        printed: if is_counted { progress(None, Unit::Items("records")) } else { ProgressBar::hidden() },
        content: Content::new(&arguments.content, || arguments.registry.client(state, &arguments.target))?,
        pending: Vec::new(),
        timestamp_types: names_timestamps.then(|| TimestampTypes::new(&addresses, &settings.connection)),
    };
    clusters::runtime()?.block_on(async {
        match &arguments.group {
            Some(group) => Box::pin(group::share((&addresses, settings), group, arguments, &mut printer)).await,
            None => tokio::select! {
                done = Box::pin(read((&addresses, settings), span, arguments, &mut printer)) => done,
                () = reader_leaves() => Ok(()),
            },
        }
    })?;
    script::report(printer.printed.position());
    printer.printed.finish_and_clear();
    if let Some(content) = &printer.content {
        content.finish();
    }
    if is_counted {
        print_error(&format!(
            "read {} from {}",
            count(printer.printed.position() as usize, "record"),
            arguments.topics
        ));
    }
    Ok(())
}

impl Arguments {
    fn layout(&self) -> Result<Layout<'_>> {
        if let Some(formatter) = script::formatter() {
            return Ok(Layout::Script { formatter, has_append_time: false });
        }
        ensure!(self.format.is_none() || !self.output.is_json(), "--format cannot be combined with --output json");
        let shapes_lines = self.delimiter.is_some() || self.null_marker.is_some();
        ensure!(
            !shapes_lines || !self.output.is_json(),
            "--delimiter and --null-marker cannot be combined with --output json"
        );
        let null = self.null_marker.as_deref().unwrap_or(if self.marks_null { "NULL" } else { "" }).as_bytes();
        Ok(match &self.format {
            Some(format) => Layout::Format { format, null },
            None if self.kcat_json => Layout::KcatJson,
            None if self.output.is_json() => Layout::Json,
            None => Layout::Line {
                fields: &self.print,
                field_end: self.separator.as_deref().unwrap_or("\t"),
                separator: self.key_separator.as_deref(),
                null,
                delimiter: self.delimiter.as_ref().map_or(b"\n".as_slice(), |delimiter| delimiter.0.as_slice()),
            },
        })
    }

    /// Returns the start and the stop that the options give together.
    fn span(&self) -> Result<Span> {
        let new = self.new.then_some(Position::Edge(Edge::End));
        let start = self.since.map(Position::Time).or(self.last.map(Position::Last)).or(new);
        let mut starts = self.offset.iter().filter_map(|span| span.start).chain(start);
        let mut stops = self.offset.iter().filter_map(|span| span.stop).chain(self.until.map(Stop::Time));
        let span = Span { start: starts.next(), stop: stops.next() };
        ensure!(
            starts.next().is_none() && stops.next().is_none(),
            "--offset and --until may give one start and one stop"
        );
        ensure!(!span.is_reversed(), "the range of --offset, --since and --until must not end before it begins");
        Ok(span)
    }

    /// Returns the isolation level, and where reading continues without a valid offset. Only a line in kcat's syntax takes
    /// them from a file, because an application's `read_uncommitted` must not get aborted records into a copy.
    fn policies(&self) -> Result<(Isolation, Option<Edge>)> {
        let (properties, _) = self.target.properties()?;
        let stored = |key: &str| properties.get(key).map(str::trim).filter(|_| self.target.is_kcat);
        let level = match (self.isolation_level, stored("isolation.level").filter(|_| !self.read_committed)) {
            (None, Some(name)) => IsolationLevel::from_str(name, true)
                .map_err(|_| anyhow!("isolation.level must be read_committed or read_uncommitted (got {name:?})"))?,
            (given, _) => given.unwrap_or(IsolationLevel::ReadCommitted),
        };
        let reset = match self.auto_offset_reset.as_deref().or(stored("auto.offset.reset")) {
            _ if self.from_beginning => Some(Edge::Beginning),
            Some("earliest" | "smallest" | "beginning") => Some(Edge::Beginning),
            Some("latest" | "largest" | "end") => Some(Edge::End),
            Some("none" | "error") => None,
            Some(other) => bail!("auto.offset.reset must be earliest, latest or error (got {other:?})"),
            None if self.target.is_kcat && self.group.is_some() => Some(Edge::End),
            None => Some(Edge::Beginning),
        };
        Ok((level.into(), reset))
    }

    /// Returns how long to wait for open transactions, if they would make the command end early.
    fn transaction_wait(&self, isolation: Isolation) -> Option<Duration> {
        let is_committed = isolation == Isolation::ReadCommitted;
        let waits = is_committed && self.stops_at_end() && !self.accept_loss.contains(&Loss::BlockedRecords);
        waits.then(|| self.timeout_ms.map_or(end::WAIT_MAX, Duration::from_millis))
    }

    fn stops_at_end(&self) -> bool {
        self.end || self.until.is_some() || self.offset.iter().any(|span| span.stop.is_some())
    }

    /// Returns whether a person sees standard error, and wants notes there.
    fn is_watched(&self) -> bool {
        !self.quiet && std::io::stderr().is_terminal()
    }
}

async fn read<W: Write>(
    (addresses, settings): (&[String], ConsumerSettings),
    span: Span,
    arguments: &Arguments,
    printer: &mut Printer<'_, W>,
) -> Result<()> {
    let position = span.start.unwrap_or(Position::Edge(Edge::Beginning));
    let mut consumer = Box::pin(open(addresses, settings.clone(), position, arguments)).await?;
    if let Some(wait_max) = arguments.transaction_wait(settings.isolation) {
        let mut admin = Admin::connect(addresses, settings.connection.clone()).await?;
        let partitions = consumer.assignment().into_keys().collect();
        let stop = span.stop.unwrap_or(Stop::End);
        // A start such as `--last` counts from the end, which has moved.
        if Box::pin(end::await_transactions(&mut admin, &partitions, stop, wait_max)).await? {
            consumer = Box::pin(open(addresses, settings.clone(), position, arguments)).await?;
        }
    }
    let is_end_needed = arguments.stops_at_end() || arguments.is_watched();
    let mut ends = if is_end_needed { Some(consumer.end_offsets().await?) } else { None };
    if let (Some(ends), Some(stop)) = (&mut ends, span.stop) {
        let mut admin = Admin::connect(addresses, settings.connection.clone()).await?;
        Box::pin(end::limit(&mut admin, ends, stop)).await?;
    }
    let mut surplus_bytes = 0;
    while 0 < printer.left {
        if ends.take_if(|ends| consumer.has_reached(ends)).is_some() {
            if arguments.stops_at_end() {
                break;
            }
            let note = format!("at the end of {}; waiting for new records until Ctrl-C", arguments.topics);
            printer.printed.suspend(|| print_error(&note));
        }
        // Dropping the finished partitions discards what was fetched ahead, so it waits until they have cost as much.
        if settings.fetch_bytes_max <= surplus_bytes
            && let Some(ends) = &mut ends
        {
            ends.retain(|name, end| consumer.positions().get(name).is_none_or(|position| *position < *end));
            let mut starts = consumer.assignment();
            starts.retain(|name, _| ends.contains_key(name));
            consumer = Consumer::start(addresses, &settings, starts);
            surplus_bytes = 0;
        }
        let Some(mut records) = in_time(arguments, async { Ok(consumer.next().await?) }).await? else { break };
        if let Some(ends) = ends.as_ref().filter(|_| arguments.stops_at_end()) {
            let end = records.first().and_then(|first| ends.get(&(first.topic.to_string(), first.partition)).copied());
            let wanted = records.partition_point(|record| end.is_none_or(|end| record.offset < end));
            surplus_bytes += records.drain(wanted..).map(|record| rough_size(&record)).sum::<usize>();
        }
        printer.print(records).await?;
    }
    Ok(())
}

fn rough_size(record: &Record) -> usize {
    size_of::<Record>() + record.key.as_deref().map_or(0, <[u8]>::len) + record.value.as_deref().map_or(0, <[u8]>::len)
}

/// Returns a consumer positioned according to the options.
async fn open(
    addresses: &[String],
    settings: ConsumerSettings,
    position: Position,
    arguments: &Arguments,
) -> Result<Consumer> {
    if let (Position::Edge(edge), Some(topic), []) =
        (position, arguments.topics.single(), arguments.partition.as_slice())
    {
        return Ok(Consumer::read_topic(addresses, settings, topic, edge).await?);
    }
    let mut admin = Admin::connect(addresses, settings.connection.clone()).await?;
    let partitions = Box::pin(arguments.topics.partitions(&mut admin, &arguments.partition)).await?;
    let offsets = Box::pin(start::find(&mut admin, (addresses, &settings), &partitions, position)).await?;
    let offsets = script::with_starts(offsets);
    let starts = offsets.into_iter().map(|(name, offset)| (name, Start::At(offset))).collect();
    Ok(Consumer::read(addresses, settings, starts).await?)
}

/// Waits for the next records. Returns `None` when `--timeout-ms` has passed, which is an error before a requested end.
async fn in_time<T>(arguments: &Arguments, next: impl Future<Output = Result<T>>) -> Result<Option<T>> {
    let timeout = arguments.timeout_ms.map_or(Duration::MAX, Duration::from_millis);
    match tokio::time::timeout(timeout, next).await {
        Err(_) if !arguments.stops_at_end() => Ok(None),
        next => next.ok().context("--timeout-ms has passed before the end of the topic was reached")?.map(Some),
    }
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
