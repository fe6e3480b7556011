//! Collects the records of `ottla produce` and sends them. It names the lines that failed, and reports what the brokers
//! do without saying so: creating the topic, and replacing timestamps. It refuses records that have already expired.
//!
//! A user who may write to a topic may not be allowed to describe it, so no such question can fail the command. An unknown
//! retention counts as the default, and an unknown cleanup policy as compaction.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use ottla_backup::expiry::{Retention, broker_config};
use ottla_client::{Admin, ErrorCode, NewRecord, Timestamp};

use super::tombstones::{Holders, is_tombstone};
use crate::print::print_error;
use crate::sender::Sender;
use crate::values;

/// The size up to which a record is sent without asking for the topic's limit. Java's batches are as large by default.
const SMALL_BYTES_MAX: usize = 16 << 10;
/// The size up to which a record fits a topic with the default limit.
const USUAL_BYTES_MAX: usize = 1_000_000;
/// More than a batch adds to the data of its only record, unless that has very many headers.
const OVERHEAD_BYTES: usize = 1024;

/// The search for the partitions of deleted keys.
pub(super) struct Search {
    pub(super) holders: Holders,
    /// False if a file or another tool's syntax implies a partitioner, which then serves a user who may not read.
    pub(super) is_required: bool,
}

/// The records that have been read but not sent.
pub(super) struct Batch<'a> {
    sender: &'a mut Sender,
    admin: Option<Admin>,
    search: Option<Search>,
    records: Vec<NewRecord>,
    /// The line numbers of the first and the last of the records.
    lines: (usize, usize),
    /// True if the topic did not exist at the start, until its creation is reported.
    is_new: bool,
    accepts_expired: bool,
    /// The retention that applies to the records' own timestamps, once a record has had one.
    retention: Option<Retention>,
    /// The topic's settings, once they have been asked for. They are empty if there was no answer.
    config: Option<BTreeMap<String, String>>,
}

impl<'a> Batch<'a> {
    pub(super) async fn new(
        sender: &'a mut Sender,
        mut admin: Option<Admin>,
        search: Option<Search>,
        accepts_expired: bool,
    ) -> Batch<'a> {
        let is_new = exists(&mut admin, &sender.topic).await == Some(false);
        Batch {
            sender,
            admin,
            search,
            records: Vec::new(),
            lines: (0, 0),
            is_new,
            accepts_expired,
            retention: None,
            config: None,
        }
    }

    /// Adds the record of a line. One that may be too large is sent alone, so that no later line passes it.
    pub(super) async fn push(&mut self, record: NewRecord, line: usize) -> Result<()> {
        if let Some(time) = record.timestamp {
            self.check_age(time, line).await?;
        }
        let size = size(&record);
        let is_alone = SMALL_BYTES_MAX < size && self.may_be_too_large(size, line).await?;
        if is_alone {
            self.send().await?;
        }
        self.lines = (if self.records.is_empty() { line } else { self.lines.0 }, line);
        self.records.push(record);
        if is_alone { self.send().await } else { Ok(()) }
    }

    /// Sends the records, if there are any.
    pub(super) async fn send(&mut self) -> Result<()> {
        if self.records.is_empty() {
            return Ok(());
        }
        if self.search.is_some() && !self.is_new && self.records.iter().any(is_tombstone) {
            Box::pin(self.direct_tombstones()).await?;
        }
        let sent = self.sender.send(&std::mem::take(&mut self.records)).await;
        let topic = &self.sender.topic;
        if std::mem::take(&mut self.is_new) && (sent.is_ok() || exists(&mut self.admin, topic).await == Some(true)) {
            print_error(&format!("created topic {topic}"));
        }
        sent.with_context(|| match self.lines {
            (first, last) if first == last => format!("line {first}"),
            (first, last) => format!("lines {first} to {last}, some of which may have been written"),
        })
    }

    /// Returns the number of records that the brokers have acknowledged.
    pub(super) fn acknowledged(&self) -> usize {
        self.sender.acknowledged()
    }

    /// Gives each tombstone for a compacted topic the partitions that hold its key.
    async fn direct_tombstones(&mut self) -> Result<()> {
        let is_compacted = self.config().await.get("cleanup.policy").is_none_or(|policy| policy.contains("compact"));
        let (Some(search), true) = (&mut self.search, is_compacted) else { return Ok(()) };
        let topic = &self.sender.topic;
        let attempt = || format!("read topic {topic} to find the partitions of the deleted keys");
        let described = self.admin.as_mut().context("no broker has answered").with_context(attempt)?.topic(topic).await;
        let count = described.with_context(attempt)?.map_or(0, |topic| topic.partitions.len());
        if count <= 1 {
            return Ok(());
        }
        match search.holders.read(topic, count, &self.records).await {
            Ok(()) => self.records = search.holders.direct(count, std::mem::take(&mut self.records)),
            Err(error) if error.code() == Some(ErrorCode::TopicAuthorizationFailed) => {
                ensure!(
                    !search.is_required,
                    "you may not {}\nhint: name the client that wrote them with `--partitioner java`, `librdkafka` or \
                     `sarama`, or give --partition",
                    attempt()
                );
                print_error(&format!("note: you may not {}, so the partitioner chooses them", attempt()));
                self.search = None;
            }
            Err(error) => return Err(error).with_context(attempt),
        }
        Ok(())
    }

    /// Fails if the topic is known to refuse a record of this size.
    async fn may_be_too_large(&mut self, size: usize, line: usize) -> Result<bool> {
        let limit = self.config().await.get("max.message.bytes").and_then(|limit| limit.parse().ok());
        let (limit, topic) = (limit.unwrap_or(usize::MAX), &self.sender.topic);
        ensure!(
            size <= limit || self.sender.compresses,
            "line {line} has {size} bytes, and max.message.bytes of topic {topic} is {limit}\nhint: compress it with \
             `-z zstd`, or raise the limit: `ottla configs alter --topic {topic} --add-config max.message.bytes=…`"
        );
        Ok(limit.min(USUAL_BYTES_MAX) < size + OVERHEAD_BYTES)
    }

    /// Fails if the topic would delete a record with this timestamp at once.
    async fn check_age(&mut self, time: Timestamp, line: usize) -> Result<()> {
        let retention = match self.retention {
            Some(known) => known,
            None => Box::pin(self.read_retention()).await,
        };
        self.retention = Some(retention);
        if self.accepts_expired || !retention.has_expired(time.0, values::ago(Duration::ZERO).0) {
            return Ok(());
        }
        let is_default = self.config().await.is_empty();
        let (topic, limit) = (&self.sender.topic, retention.ms.unwrap_or_default());
        let finding = match (self.is_new, is_default) {
            (true, _) => format!("the new topic {topic} would get retention.ms={limit}"),
            (false, true) => format!("topic {topic} hides its settings, and may have retention.ms={limit}"),
            (false, false) => format!("topic {topic} has retention.ms={limit}"),
        };
        let action = if self.is_new { "create" } else { "alter" };
        bail!(
            "line {line} has the timestamp {}, and {finding}, so brokers may delete the record at once\nhint: keep it with \
             `ottla topics {action} {topic} --config retention.ms=-1` or `--timestamp now`, or add `--accept-loss \
             expired-records`",
            crate::output::cell(&values::shown(time))
        )
    }

    /// Returns the topic's retention, or no limit if the topic replaces timestamps.
    async fn read_retention(&mut self) -> Retention {
        let config = self.config().await.clone();
        let broker = match &mut self.admin {
            Some(admin) if config.is_empty() => broker_config(admin).await.unwrap_or_default(),
            _ => BTreeMap::new(),
        };
        let timestamp_type = config.get("message.timestamp.type").or(broker.get("log.message.timestamp.type"));
        if timestamp_type.is_some_and(|name| name == "LogAppendTime") {
            let topic = &self.sender.topic;
            print_error(&format!("topic {topic} replaces the timestamps: its message.timestamp.type is LogAppendTime"));
            return Retention::default();
        }
        Retention::new(&config, &broker)
    }

    /// Returns the topic's settings, if it exists and the brokers show them.
    async fn config(&mut self) -> &BTreeMap<String, String> {
        static UNKNOWN: BTreeMap<String, String> = BTreeMap::new();
        if self.config.is_none()
            && !self.is_new
            && let Some(admin) = &mut self.admin
        {
            let entries = admin.topic_config(&self.sender.topic).await.unwrap_or_default();
            self.config = Some(entries.into_iter().filter_map(|(key, entry)| Some((key, entry.value?))).collect());
        }
        self.config.as_ref().unwrap_or(&UNKNOWN)
    }
}

async fn exists(admin: &mut Option<Admin>, topic: &str) -> Option<bool> {
    Some(admin.as_mut()?.topic(topic).await.ok()?.is_some())
}

fn size(record: &NewRecord) -> usize {
    let length = |bytes: &Option<Vec<u8>>| bytes.as_ref().map_or(0, Vec::len);
    let headers: usize = record.headers.iter().map(|header| header.name.len() + length(&header.value)).sum();
    length(&record.key) + length(&record.value) + headers
}
