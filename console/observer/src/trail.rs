//! Reads the audit trail from its topic, for `ottla audit` and the console. `ottla-advice` words its events.

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_advice::PartitionName;
use ottla_audit::{Action, Event, TOPIC};
use ottla_client::{Admin, ClientError, Consumer, ConsumerSettings, Edge, OffsetQuery, Settings, Start};
use ottla_vocabulary::{Offset, Timestamp};

/// The size of a fetch, and the limit of a batch. Several visitors of the console may read at the same time.
const FETCH_BYTES_MAX: usize = 512 << 10;
const BATCH_BYTES_MAX: usize = 8 << 20;

/// A reader of the trail.
#[derive(Debug)]
pub struct Trail {
    consumer: Consumer,
    position: Offset,
    missed: u64,
}

/// An event with its record.
#[derive(Debug)]
pub struct Stored {
    /// The record's offset.
    pub offset: Offset,
    /// The event.
    pub event: Event,
    /// The record's value, which also has the fields of later releases.
    pub json: Vec<u8>,
}

/// Returns the offsets of all records, or of those that were written since a time. An event is written after it
/// happens, so the range may hold earlier events too. Returns `None` if the cluster keeps no trail.
///
/// # Errors
/// If the topic may not be described, or its leader does not answer.
pub async fn offsets(admin: &mut Admin, since: Option<Timestamp>) -> Result<Option<Range<Offset>>, ClientError> {
    if admin.topic(TOPIC).await?.is_none() {
        return Ok(None);
    }
    let name = partition();
    let ends = admin.offsets([&name], OffsetQuery::Edge(Edge::End)).await?;
    let starts = admin.offsets([&name], since.map_or(OffsetQuery::Edge(Edge::Beginning), OffsetQuery::Time)).await?;
    Ok(ends.get(&name).map(|end| *starts.get(&name).unwrap_or(end)..*end))
}

impl Trail {
    /// Starts reading at an offset.
    pub fn start(bootstrap: &[String], connection: Settings, position: Offset) -> Trail {
        let settings = ConsumerSettings {
            connection,
            fetch_bytes_max: FETCH_BYTES_MAX,
            batch_bytes_max: BATCH_BYTES_MAX,
            ..ConsumerSettings::default()
        };
        let starts = BTreeMap::from([(partition(), Start::At(position))]);
        Trail { consumer: Consumer::start(bootstrap, &settings, starts), position, missed: 0 }
    }

    /// Returns the offset at which [`Trail::read`] continues.
    pub fn position(&self) -> Offset {
        self.position
    }

    /// Waits for the next records, and returns their events without the brokers' checkpoints. It is cancel-safe.
    ///
    /// # Errors
    /// If the topic cannot be read. A later call tries again.
    pub async fn read(&mut self) -> Result<Vec<Stored>, ClientError> {
        let mut events = Vec::new();
        for record in self.consumer.next().await? {
            self.missed += u64::try_from(record.offset.0.saturating_sub(self.position.0)).unwrap_or(0);
            self.position = Offset(record.offset.0.saturating_add(1));
            let json = record.value.unwrap_or_default();
            match Event::from_json(&json) {
                Some(event) if event.action == Action::Checkpoint => {}
                Some(event) => events.push(Stored { offset: record.offset, event, json }),
                None => self.missed += 1,
            }
        }
        self.position = self.consumer.positions().get(&partition()).copied().unwrap_or(self.position);
        Ok(events)
    }

    /// Returns the number of records since the last call that were no events, or expired before they were read.
    pub fn take_missed(&mut self) -> u64 {
        std::mem::take(&mut self.missed)
    }
}

fn partition() -> PartitionName {
    (TOPIC.to_owned(), 0)
}
