//! Finds the type of a topic's timestamps for Kafka's formatter. The client's records do not carry it.

use std::collections::BTreeMap;

use anyhow::Result;
use ottla_client::{Admin, Settings};

use crate::print::{one_line, print_error};

/// The `message.timestamp.type` of the topics that have been read so far.
pub(super) struct TimestampTypes {
    addresses: Vec<String>,
    settings: Settings,
    known: BTreeMap<String, bool>,
}

impl TimestampTypes {
    pub(super) fn new(addresses: &[String], settings: &Settings) -> TimestampTypes {
        TimestampTypes { addresses: addresses.to_vec(), settings: settings.clone(), known: BTreeMap::new() }
    }

    /// Returns whether the brokers set the timestamps. A reader may lack the right to ask, so a failure only gets a note.
    pub(super) async fn has_append_time(&mut self, topic: &str) -> bool {
        if let Some(known) = self.known.get(topic) {
            return *known;
        }
        let found = Box::pin(self.ask(topic)).await.unwrap_or_else(|error| {
            print_error(&one_line(&format!("note: assuming CreateTime for topic {topic}: {error}")));
            false
        });
        self.known.insert(topic.to_owned(), found);
        found
    }

    async fn ask(&self, topic: &str) -> Result<bool> {
        let mut admin = Admin::connect(&self.addresses, self.settings.clone()).await?;
        let config = admin.topic_config(topic).await?;
        Ok(config.get("message.timestamp.type").and_then(|entry| entry.value.as_deref()) == Some("LogAppendTime"))
    }
}
