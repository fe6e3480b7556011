//! The metadata log as a source of audit events: names the authors of decisions, and reads committed changes.

use std::ops::Range;
use std::sync::Arc;

use ottla_audit::{Action, Author, Event, Kind, TOPIC};
use ottla_metadata::Metadata;
use ottla_metadata::audit::describe_batch;
use ottla_metadata::log::{LogError, replay_batch};
use ottla_metadata::snapshot::read_snapshot;
use ottla_peers::Trail;
use ottla_quorum::Voters;
use ottla_records::{BatchView, Decompressor, batches};
use ottla_vocabulary::{Now, Offset};

use crate::{Controller, ControllerThread, METADATA_TOPIC, MetadataLogError};

/// The number of snapshots that are kept, with the log between them.
const SNAPSHOTS: usize = 2;
/// The same in a cluster with an audit topic. With hourly snapshots, it can be unavailable for eleven hours without a gap.
const SNAPSHOTS_FOR_AUDIT: usize = 12;
/// The bytes of events after which a read ends. One batch of metadata can stand for many megabytes.
const EVENT_BYTES_MAX: usize = 256 << 10;

/// The events of a range of the metadata log.
#[derive(Debug)]
pub struct Changes {
    /// Each event as JSON, with the offset after its own.
    pub events: Vec<(Offset, String)>,
    /// The offset at which the next read continues.
    pub end: Offset,
}

impl Controller {
    /// Calls `decide`, and names the author in each batch that it appends.
    pub fn with_author<T>(&mut self, author: Option<Author>, decide: impl FnOnce(&mut Controller) -> T) -> T {
        self.author = author;
        let decided = decide(self);
        self.author = None;
        decided
    }

    pub(crate) fn snapshots_retained(&self) -> usize {
        if self.view.image().topics.by_text(TOPIC).is_some() { SNAPSHOTS_FOR_AUDIT } else { SNAPSHOTS }
    }

    /// Records a requested change of the voters. Their control batch has no place for an author.
    pub(crate) fn audit_voters(&self, voters: &Voters, now: Now) {
        if self.author.is_none() {
            return;
        }
        let list = |voters: &Voters| Vec::from_iter(voters.iter().map(|voter| voter.key.id.to_string())).join(",");
        let known = self.voters.latest();
        let event = Event { author: self.author.clone(), ..Event::new(now.wall.0, Action::Alter, Kind::Cluster, "") };
        let event = match known.kraft_version {
            0 => event.with("kraft.version", Some("0"), Some("1")),
            _ => event.with("voters", Some(&list(&known.voters)), Some(&list(voters))),
        };
        self.view.audit.record(event, now.instant);
    }
}

impl ControllerThread {
    /// Loads the state from which the log leads to `position`. If that part is deleted, the state is the oldest one
    /// after it. Blocks on the disk.
    ///
    /// # Errors
    /// When the snapshot cannot be read.
    pub fn state_before(self: &Arc<Self>, position: Offset) -> Result<Metadata, MetadataLogError> {
        let found = self.act(|controller, _, _| {
            controller.log.snapshot_before(position).map(|id| (id, controller.log.read_snapshot(id)))
        });
        let Some((id, bytes)) = found.ok_or_else(unreadable)? else { return Ok(Metadata::default()) };
        let read = read_snapshot(id, &bytes?.ok_or_else(unreadable)?);
        Ok(read.map_err(|error| MetadataLogError::Damaged(id.file_name().into(), error.to_string()))?.0)
    }

    /// Replays one read of committed records, and returns their events that lie in `range` and are from `since_ms` or
    /// later. `metadata` stays before a batch whose events are not all returned. Blocks on the disk.
    ///
    /// # Errors
    /// When the log cannot be read at the end of `metadata`.
    pub fn read_changes(
        self: &Arc<Self>,
        metadata: &mut Metadata,
        range: &Range<Offset>,
        since_ms: i64,
    ) -> Result<Changes, MetadataLogError> {
        let span = self.read_metadata(metadata.image().end).flatten().ok_or_else(unreadable)?;
        let bytes = span.read()?;
        let mut events = Vec::new();
        let mut event_bytes = 0;
        for batch in batches(&bytes) {
            let mut omitted = None;
            let after = replay_described(metadata, &batch.map_err(|error| damaged(&error))?, &mut |event| {
                let offset = Offset(event.metadata_offset.unwrap_or_default());
                if EVENT_BYTES_MAX <= event_bytes {
                    omitted = omitted.or(Some(offset));
                } else if range.start <= offset && since_ms <= event.time_ms {
                    let json = event.to_json();
                    event_bytes += json.len();
                    events.push((offset.next(), json));
                }
            });
            let after = after.map_err(|error| damaged(&error))?;
            if let Some(end) = omitted {
                return Ok(Changes { events, end });
            }
            *metadata = after;
            if range.end <= metadata.image().end {
                break;
            }
        }
        Ok(Changes { events, end: range.start.max(metadata.image().end) })
    }
}

/// Replays committed batches, and logs their events.
pub(crate) fn replay_logged(metadata: &mut Metadata, bytes: &[u8]) -> Result<(), MetadataLogError> {
    for batch in batches(bytes) {
        let batch = batch.map_err(|error| damaged(&error))?;
        let after = replay_described(metadata, &batch, &mut |event| Trail::log(&event, None));
        *metadata = after.map_err(|error| damaged(&error))?;
    }
    Ok(())
}

fn replay_described(
    before: &Metadata,
    batch: &BatchView<'_>,
    emit: &mut dyn FnMut(Event),
) -> Result<Metadata, LogError> {
    let mut after = before.clone();
    replay_batch(&mut after, batch, &mut Decompressor::new(), &mut |_, _| {})?;
    describe_batch(before.image(), batch, after.image(), emit)?;
    Ok(after)
}

fn damaged(error: &dyn std::error::Error) -> MetadataLogError {
    MetadataLogError::Damaged(METADATA_TOPIC.into(), error.to_string())
}

fn unreadable() -> MetadataLogError {
    MetadataLogError::Unreadable(METADATA_TOPIC.into())
}
