//! Collects the records of `ottla produce` and sends them. It names the lines that failed, and reports what the brokers
//! do without saying so: creating the topic, and replacing timestamps.
//!
//! A user who may write to a topic may not be allowed to describe it, so no such question can fail the command.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use ottla_client::{Admin, ConfigEntry, NewRecord};

use crate::print::print_error;
use crate::sender::Sender;

/// The size up to which a record is sent without asking for the topic's limit. Java's batches are as large by default.
const SMALL_BYTES_MAX: usize = 16 << 10;
/// The size up to which a record fits a topic with the default limit.
const USUAL_BYTES_MAX: usize = 1_000_000;
/// More than a batch adds to the data of its only record, unless that has very many headers.
const OVERHEAD_BYTES: usize = 1024;

/// The records that have been read but not sent.
pub(super) struct Batch<'a> {
    sender: &'a mut Sender,
    admin: Option<Admin>,
    records: Vec<NewRecord>,
    /// The line numbers of the first and the last of the records.
    lines: (usize, usize),
    /// True if the topic did not exist at the start, until its creation is reported.
    is_new: bool,
    has_timestamps: bool,
    /// The topic's settings, once they have been asked for. They are empty if there was no answer.
    config: Option<BTreeMap<String, ConfigEntry>>,
}

impl<'a> Batch<'a> {
    pub(super) async fn new(sender: &'a mut Sender, mut admin: Option<Admin>) -> Batch<'a> {
        let is_new = exists(&mut admin, &sender.topic).await == Some(false);
        Batch { sender, admin, records: Vec::new(), lines: (0, 0), is_new, has_timestamps: false, config: None }
    }

    /// Adds the record of a line. One that may be too large is sent alone, so that no later line passes it.
    pub(super) async fn push(&mut self, record: NewRecord, line: usize) -> Result<()> {
        if record.timestamp.is_some() && !std::mem::replace(&mut self.has_timestamps, true) {
            self.note_replaced_timestamps().await;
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

    /// Fails if the topic is known to refuse a record of this size.
    async fn may_be_too_large(&mut self, size: usize, line: usize) -> Result<bool> {
        let limit = self.setting("max.message.bytes").await.and_then(|limit| limit.parse().ok());
        let (limit, topic) = (limit.unwrap_or(usize::MAX), &self.sender.topic);
        ensure!(
            size <= limit || self.sender.compresses,
            "line {line} has {size} bytes, and max.message.bytes of topic {topic} is {limit}\nhint: compress it with \
             `-z zstd`, or raise the limit: `ottla configs alter --topic {topic} --add-config max.message.bytes=…`"
        );
        Ok(limit.min(USUAL_BYTES_MAX) < size + OVERHEAD_BYTES)
    }

    async fn note_replaced_timestamps(&mut self) {
        if self.setting("message.timestamp.type").await.as_deref() == Some("LogAppendTime") {
            let topic = &self.sender.topic;
            print_error(&format!("topic {topic} replaces the timestamps: its message.timestamp.type is LogAppendTime"));
        }
    }

    /// Returns a setting of the topic, if that exists and the brokers show it.
    async fn setting(&mut self, key: &str) -> Option<String> {
        if self.config.is_none() && !self.is_new {
            self.config = Some(self.admin.as_mut()?.topic_config(&self.sender.topic).await.unwrap_or_default());
        }
        self.config.as_ref()?.get(key)?.value.clone()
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
