//! `kafka-console-consumer`: runs `ottla consume` with Kafka's defaults, and prints records as Kafka's formatter does.

mod resets;

use std::io::Write;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use clap::FromArgMatches;
use ottla_client::{ConsumerSettings, Edge, GroupSettings, OffsetQuery, Offsets, Record};
use ottla_config::Properties;

use super::properties::{flag, has_any, note_unused, of_client, of_lines, take};
use super::session::{Cluster, PAUSE};
use super::{Next, inspect};
use crate::consume::Sources;
use crate::print::print_error;
use crate::{clusters, values};
pub(crate) use resets::Resets;

/// The properties of a consumer that `-X` does not take.
const KEYS: &str = "group.id group.protocol isolation.level auto.offset.reset enable.auto.commit max.poll.records \
                    max.poll.interval.ms fetch.min.bytes fetch.max.bytes fetch.max.wait.ms max.partition.fetch.bytes \
                    session.timeout.ms heartbeat.interval.ms request.timeout.ms auto.commit.interval.ms";

/// The defaults of this process, if it runs as the script.
static DEFAULTS: OnceLock<Defaults> = OnceLock::new();

struct Defaults {
    /// The start of a group without valid offsets.
    reset: Option<Edge>,
    /// The age of the record at which such a group starts instead, with `by_duration` (KIP-1106).
    reset_age: Option<Duration>,
    commits: bool,
    /// The starts in the topics that existed at first, if others may follow. Later topics are read from their beginning.
    starts: Option<Offsets>,
    formatter: Option<Formatter>,
}

/// The layout of Kafka's `DefaultMessageFormatter`.
pub(crate) struct Formatter {
    fields: Vec<Field>,
    key_separator: String,
    line_separator: String,
    headers_separator: String,
    null: String,
}

#[derive(Clone, Copy)]
enum Field {
    Timestamp,
    Partition,
    Offset,
    Delivery,
    Epoch,
    Headers(Encoding),
    Key(Encoding),
    Value(Encoding),
}

#[derive(Clone, Copy)]
enum Encoding {
    Bytes,
    Integer,
    Long,
}

/// Returns the settings of a group's member, with Kafka's properties if this process runs as the script.
pub(crate) fn with_properties(mut settings: GroupSettings) -> GroupSettings {
    if let Some(defaults) = DEFAULTS.get() {
        // Without a policy, the client leaves the choice to `Resets`.
        settings.consumer.reset = defaults.reset.filter(|_| defaults.starts.is_none());
    }
    settings
}

/// Returns `enable.auto.commit`, if this process runs as the script.
pub(crate) fn commits() -> Option<bool> {
    Some(DEFAULTS.get()?.commits)
}

/// Returns the resets for a member that was started [`with_properties`].
pub(crate) fn resets(addresses: &[String], settings: &ConsumerSettings) -> Resets {
    Resets::new(addresses, settings, starts().cloned(), DEFAULTS.get().and_then(|defaults| defaults.reset_age))
}

fn starts() -> Option<&'static Offsets> {
    DEFAULTS.get()?.starts.as_ref()
}

/// Returns the offsets at which to begin, without the records that preceded the script's wait for other topics.
pub(crate) fn with_starts(mut offsets: Offsets) -> Offsets {
    for (name, start) in starts().into_iter().flatten() {
        offsets.entry(name.clone()).and_modify(|offset| *offset = *start);
    }
    offsets
}

/// Returns Kafka's formatter, if this process runs as the script and no option of `ottla` chooses a layout.
pub(crate) fn formatter() -> Option<&'static Formatter> {
    DEFAULTS.get()?.formatter.as_ref()
}

/// Prints the last line of Kafka's script, if this process runs as the script.
pub(crate) fn report(records: u64) {
    if DEFAULTS.get().is_some() {
        print_error(&format!("Processed a total of {records} messages"));
    }
}

/// Waits for a broker and the topics, and returns the line for `ottla consume`.
pub(super) fn prepare(mut words: Vec<String>) -> Result<Next> {
    let layout = layout(&mut words)?;
    let mut client = of_client(&mut words, KEYS)?;
    for option in ["--max-messages", "--timeout-ms"] {
        // Kafka takes -1 as no limit.
        let limit = take(&mut words, &[option])?.pop().filter(|limit| limit != "-1");
        words.splice(0..0, limit.map(|limit| format!("{option}={limit}")));
    }
    words.insert(0, "consume".to_owned());
    let (cluster, options) = inspect(&words)?;
    let has = |ids: &[&str]| has_any(&options, ids);
    // A file may be an application's, whose offsets must not move, so the group counts only on the command line.
    let group = client.remove("group.id").filter(|id| options.get_one::<String>("group") != Some(id));
    let mut property =
        |key: &str| client.remove(key).as_deref().or(cluster.properties.get(key)).map(|value| value.trim().to_owned());
    let commits = property("enable.auto.commit").is_none_or(|value| value.eq_ignore_ascii_case("true"));
    let has_start = has(&["new", "since", "until", "offset", "last"]);
    let has_group = group.is_some() || has(&["group"]);
    let protocol = property("group.protocol").filter(|_| has_group && !has(&["group_protocol"]));
    // Kafka's default differs from that of `ottla consume`.
    let isolation = property("isolation.level").unwrap_or_else(|| "read_uncommitted".to_owned());
    words.splice(1..1, group.as_ref().map(|id| format!("--group={id}")));
    words.splice(1..1, protocol.map(|name| format!("--group-protocol={}", name.to_lowercase())));
    if !has(&["isolation_level", "read_committed"]) {
        words.insert(1, format!("--isolation-level={isolation}"));
    }
    if !has_group && cluster.properties.contains("group.id") {
        print_error("note: group.id in a file has no effect; add --group to join the group and move its offsets");
    }
    let policy = property("auto.offset.reset").filter(|_| !has(&["from_beginning"]));
    let (reset, reset_age) = reset_policy(policy.as_deref(), has(&["from_beginning", "end"]))?;
    if let Some(age) = reset_age.filter(|_| !has_group && !has_start) {
        words.insert(1, format!("--offset=s@{}", values::ago(age).0.max(0)));
    }
    note_unused(&client, "it tunes only Java's consumer");
    let has_layout =
        has(&["key_separator", "print", "layout", "format", "delimiter", "null_marker", "marks_null", "kcat_json"]);
    ensure!(!has_layout || layout.is_empty(), "--property cannot be combined with --output, --format, --print or -K");
    let formatter = if has_layout { None } else { Some(Formatter::new(layout)?) };
    let wait_max = options.get_one::<u64>("timeout_ms").copied().map_or(Duration::MAX, Duration::from_millis);
    let topics = Sources::from_arg_matches(&options)?;
    let awaited = (!has(&["end", "until"])).then_some(&topics);
    let found = clusters::runtime()?.block_on(Box::pin(await_topics(&cluster, awaited, has_group, wait_max)))?;
    let starts_at_end = !has_start && reset_age.is_none() && reset.map_or(!has_group, |edge| edge == Edge::End);
    let starts = match &found {
        Found::Later(ends) if starts_at_end => Some(ends.clone()),
        _ => None,
    };
    if !has_group && starts_at_end && starts.is_none() {
        words.insert(1, "--new".to_owned());
    }
    DEFAULTS.get_or_init(|| Defaults { reset, reset_age, commits, starts, formatter });
    if found == Found::Never {
        report(0);
        return Ok(Next::Exit);
    }
    Ok(Next::Run(words))
}

/// Returns the start that `auto.offset.reset` stands for: an end of the partition, the age of a record, or neither.
fn reset_policy(policy: Option<&str>, reads_all: bool) -> Result<(Option<Edge>, Option<Duration>)> {
    if let Some(age) = policy.and_then(|policy| policy.strip_prefix("by_duration:")) {
        let parsed = values::duration(age).with_context(|| format!("auto.offset.reset (got by_duration:{age})"))?;
        return Ok((None, Some(parsed)));
    }
    let edge = match policy {
        _ if reads_all => Some(Edge::Beginning),
        Some("earliest") => Some(Edge::Beginning),
        Some("latest") | None => Some(Edge::End),
        Some("none") => None,
        Some(other) => {
            bail!("auto.offset.reset must be earliest, latest, none or by_duration:DURATION (got {other:?})")
        }
    };
    Ok((edge, None))
}

/// Removes the options of the formatter, and returns its properties.
fn layout(words: &mut Vec<String>) -> Result<Properties> {
    let mut properties = of_lines(words, "formatter")?;
    for (option, key) in [("--key-deserializer", "key.deserializer"), ("--value-deserializer", "value.deserializer")] {
        if let Some(class) = take(words, &[option])?.pop() {
            properties.set(key, class);
        }
    }
    for class in take(words, &["--formatter"])? {
        ensure!(
            class.ends_with(".DefaultMessageFormatter"),
            "--formatter must be Kafka's DefaultMessageFormatter, because there is no JVM (got {class})"
        );
    }
    Ok(properties)
}

/// The result of waiting for the topics.
#[derive(PartialEq, Eq)]
enum Found {
    AtOnce,
    /// Some were missing, or may still match a group's pattern. The others had these ends before the wait.
    Later(Offsets),
    Never,
}

async fn await_topics(
    cluster: &Cluster,
    topics: Option<&Sources>,
    has_group: bool,
    wait_max: Duration,
) -> Result<Found> {
    if !cluster.may_probe {
        return Ok(Found::AtOnce);
    }
    let start = Instant::now();
    let mut admin = cluster.open(wait_max).await?.admin;
    let Some(topics) = topics else { return Ok(Found::AtOnce) };
    let mut present = topics.resolve(&mut admin).await?;
    let mut missing = Vec::new();
    for topic in topics.named() {
        // The command itself reports any error.
        if matches!(admin.topic(topic).await, Ok(None)) && present.remove(topic) {
            missing.push(topic);
        }
    }
    let follows_pattern = has_group && topics.has_patterns();
    if missing.is_empty() && !follows_pattern {
        return Ok(Found::AtOnce);
    }
    let mut ends = Offsets::new();
    for topic in &present {
        let partitions = crate::topics::select(&mut admin, topic, &[]).await?;
        ends.extend(admin.offsets(&partitions, OffsetQuery::Edge(Edge::End)).await?);
    }
    // A member reads the present topics while it waits for the others.
    if has_group && !present.is_empty() {
        return Ok(Found::Later(ends));
    }
    for topic in missing {
        print_error(&format!("there is no topic {topic} yet; waiting for it"));
        while matches!(admin.topic(topic).await, Ok(None)) {
            if wait_max <= start.elapsed() {
                return Ok(Found::Never);
            }
            tokio::time::sleep(PAUSE).await;
        }
    }
    Ok(Found::Later(ends))
}

impl Formatter {
    fn new(mut properties: Properties) -> Result<Formatter> {
        let all = [
            ("print.timestamp", Field::Timestamp),
            ("print.partition", Field::Partition),
            ("print.offset", Field::Offset),
            ("print.delivery", Field::Delivery),
            ("print.epoch", Field::Epoch),
            ("print.headers", Field::Headers(encoding(&mut properties, "headers.deserializer")?)),
            ("print.key", Field::Key(encoding(&mut properties, "key.deserializer")?)),
            ("print.value", Field::Value(encoding(&mut properties, "value.deserializer")?)),
        ];
        let printed = all.into_iter().filter(|(key, _)| flag(&mut properties, key).unwrap_or(*key == "print.value"));
        let fields = printed.map(|(_, field)| field).collect();
        let mut text = |key: &str, default: &str| properties.remove(key).unwrap_or_else(|| default.to_owned());
        let formatter = Formatter {
            fields,
            key_separator: text("key.separator", "\t"),
            line_separator: text("line.separator", "\n"),
            headers_separator: text("headers.separator", ","),
            null: text("null.literal", "null"),
        };
        note_unused(&properties, "the formatter does not know it");
        Ok(formatter)
    }

    pub(crate) fn prints_timestamps(&self) -> bool {
        self.fields.iter().any(|field| matches!(field, Field::Timestamp))
    }

    /// Writes a record.
    pub(crate) fn write(&self, record: &Record, has_append_time: bool, output: &mut impl Write) -> std::io::Result<()> {
        for (index, field) in self.fields.iter().enumerate() {
            match *field {
                Field::Timestamp if has_append_time => write!(output, "LogAppendTime:{}", record.timestamp.0)?,
                Field::Timestamp => write!(output, "CreateTime:{}", record.timestamp.0)?,
                Field::Partition => write!(output, "Partition:{}", record.partition)?,
                Field::Offset => write!(output, "Offset:{}", record.offset.0)?,
                // Kafka's console consumer passes neither of these to its formatter.
                Field::Delivery => output.write_all(b"Delivery:NOT_PRESENT")?,
                Field::Epoch => output.write_all(b"Epoch:NOT_PRESENT")?,
                Field::Headers(_) if record.headers.is_empty() => output.write_all(b"NO_HEADERS")?,
                Field::Headers(encoding) => {
                    for (index, header) in record.headers.iter().enumerate() {
                        let separator = if index == 0 { "" } else { self.headers_separator.as_str() };
                        write!(output, "{separator}{}:", String::from_utf8_lossy(&header.name))?;
                        self.write_bytes(header.value.as_deref(), encoding, output)?;
                    }
                }
                Field::Key(encoding) => self.write_bytes(record.key.as_deref(), encoding, output)?,
                Field::Value(encoding) => self.write_bytes(record.value.as_deref(), encoding, output)?,
            }
            let separator = if index + 1 < self.fields.len() { &self.key_separator } else { &self.line_separator };
            output.write_all(separator.as_bytes())?;
        }
        Ok(())
    }

    fn write_bytes(&self, bytes: Option<&[u8]>, encoding: Encoding, output: &mut impl Write) -> std::io::Result<()> {
        let Some(bytes) = bytes else { return output.write_all(self.null.as_bytes()) };
        let number = match encoding {
            Encoding::Bytes => return output.write_all(bytes),
            Encoding::Integer => <[u8; 4]>::try_from(bytes).ok().map(i32::from_be_bytes).map(i64::from),
            Encoding::Long => <[u8; 8]>::try_from(bytes).ok().map(i64::from_be_bytes),
        };
        let misfit = || std::io::Error::other(format!("an Integer has 4 bytes, and a Long 8 (got {})", bytes.len()));
        write!(output, "{}", number.ok_or_else(misfit)?)
    }
}

fn encoding(properties: &mut Properties, key: &str) -> Result<Encoding> {
    let Some(class) = properties.remove(key) else { return Ok(Encoding::Bytes) };
    match class.trim().strip_prefix("org.apache.kafka.common.serialization.") {
        Some("StringDeserializer" | "ByteArrayDeserializer") => Ok(Encoding::Bytes),
        Some("IntegerDeserializer") => Ok(Encoding::Integer),
        Some("LongDeserializer") => Ok(Encoding::Long),
        _ => bail!("{key} must be Kafka's deserializer for String, ByteArray, Integer or Long (got {class})"),
    }
}
