//! One partition of a source task: its requests on both clusters, and how it reacts to their results.
//!
//! A retriable error repeats the request after the leaders have been looked up. Anything else discards the queue and
//! sends the partition through recovery, so that a problem in one partition holds no memory that the others need.

mod saving;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ottla_client::relay::{Burst, Found, Position, Relay, Route};
use ottla_client::{ClientError, ErrorCode};
use ottla_mirroring::PartitionName;
use ottla_mirroring::batches::CopyError;
use ottla_mirroring::copier::{Copier, Snapshot};
use ottla_mirroring::failback::{Copies, Lookout};
use ottla_mirroring::missed::Missed;
use ottla_mirroring::offsets::{self, Stored};
use ottla_mirroring::progress::{Cursor, Progress};
use ottla_mirroring::runs::TopicIds;
use ottla_records::{BatchError, Codec, Decompressor};
use ottla_vocabulary::{LeaderEpoch, Offset, TopicId};
use serde_json::Value;
use tokio::time::Instant;

use super::audit::{Audit, Schedule, reach};
use super::meters::Meters;
use super::recover::{Reason, Request};
use super::screen::Fetching;
use super::side::Side;
use super::survey::Subject;
use crate::Context;
use crate::report::{Failure, now};

/// The pause before a partition with a lasting problem tries again.
const PROBLEM_PAUSE: Duration = Duration::from_secs(5);
/// The pause before a recovery grows by this much with each one that has not led to a write, up to [`PROBLEM_PAUSE`].
const RECOVERY_PAUSE_STEP: Duration = Duration::from_millis(100);
/// The number of rejected sequence numbers in a row after which the producer id is given up. Until then, the cause is
/// assumed to be a batch of an earlier task that is not yet visible; the pauses add up to 45 seconds.
const CONFLICTS_MAX: u32 = 30;

/// One partition and its copy.
pub(super) struct Partition {
    pub(super) source: Side,
    pub(super) target: Side,
    /// The missed records as of the last recovery.
    pub(super) missed: Option<Missed>,
    state: State,
    /// The number of copiers so far.
    session: u64,
    /// The cursor in Connect's offset topic.
    saved: Option<Cursor>,
    /// The source topic whose first record this task or an earlier one has waited for, without a stored position.
    awaited: Option<TopicId>,
    /// Snapshots of earlier copiers, with their sessions.
    unsaved: Vec<(u64, Snapshot)>,
    /// The leader epoch of the last batch that was fetched.
    last_epoch: LeaderEpoch,
    /// The number of recoveries since the last write or empty fetch.
    recoveries: u32,
    /// The number of rejected sequence numbers since the last write.
    conflicts: u32,
    /// The first and the last record that were written since offset syncs were last taken.
    syncs: [Option<(Offset, Offset)>; 2],
    has_written: bool,
    lookout: Lookout,
    schedule: Schedule,
    meters: Meters,
}

enum State {
    /// Recovery begins at this time.
    Waiting(Stored, Reason, Instant),
    Recovering(Stored, Reason),
    Copying(Box<Copier>),
}

impl Partition {
    /// Starts from the partition's entry in Connect's offset topic, if it has one.
    pub(super) fn new(context: &Context, name: PartitionName, offset: Option<&Value>) -> Partition {
        let stored = offset.map_or(Stored::Nothing, offsets::stored);
        let target = (context.settings.policy.remote_topic(&name.0), name.1);
        let meters = Meters::new(context, &name, &target.0);
        Partition {
            source: Side::new(name, "read", &context.source()),
            target: Side::new(target, "write to", &context.target()),
            missed: None,
            state: State::Waiting(stored, Reason::Uncertain, Instant::now()),
            session: 0,
            saved: if let Stored::Cursor(cursor) = stored { Some(cursor) } else { None },
            awaited: offset.and_then(offsets::awaited_topic),
            unsaved: Vec::new(),
            last_epoch: LeaderEpoch::NONE,
            recoveries: 0,
            conflicts: 0,
            syncs: [None; 2],
            has_written: false,
            lookout: Lookout::default(),
            schedule: Schedule::default(),
            meters,
        }
    }

    fn copier(&self) -> Option<&Copier> {
        if let State::Copying(copier) = &self.state { Some(copier) } else { None }
    }

    pub(super) fn queued_bytes(&self) -> usize {
        self.copier().map_or(0, Copier::queued_bytes)
    }

    pub(super) fn has_sendable(&self) -> bool {
        self.copier().is_some_and(|copier| copier.sendable().next().is_some())
    }

    /// Discards the queue if the target has not taken it for a while, because other partitions need the memory.
    pub(super) fn release_if_stuck(&mut self) {
        if 0 < self.queued_bytes()
            && self.target.failing_since.is_some_and(|since| PROBLEM_PAUSE < since.elapsed())
            && self.target.has_failed
        {
            self.recover(Reason::Uncertain, PROBLEM_PAUSE);
        }
    }

    pub(super) fn follow_source(&mut self, context: &Context, relay: &Relay) {
        let followed = self.source.follow(relay);
        if let (Err(error), State::Copying(_)) = (followed, &self.state) {
            self.source.report_error(context, &error);
        }
        self.check_ids();
    }

    pub(super) fn follow_target(&mut self, context: &Context, relay: &Relay) {
        match (self.target.follow(relay), self.copier().map(Copier::queued_bytes)) {
            (Err(error), Some(_)) => self.target.report_error(context, &error),
            // With nothing to write, no acknowledgement would end the failure.
            (Ok(()), Some(0)) if self.recoveries == 0 => self.target.resolve(context),
            _ => {}
        }
        self.check_ids();
    }

    /// Recovers if a topic is not the one that the copier works on. Either may be out of date.
    fn check_ids(&mut self) {
        let id = |side: &Side| side.route.as_ref().map(|route| route.topic_id).unwrap_or_default();
        let ids = TopicIds { source: id(&self.source), target: id(&self.target) };
        if self.copier().is_some_and(|copier| !copier.cursor().ids.agree(ids)) {
            (self.source.has_failed, self.target.has_failed) = (true, true);
            self.recover(Reason::Uncertain, Duration::ZERO);
        }
    }

    /// Returns whether the partition should be in the next fetch.
    pub(super) fn wants_records(&self, queued_bytes_max: usize) -> bool {
        self.source.is_ready()
            && !self.target.has_failed
            && self.copier().is_some_and(|one| one.has_room(queued_bytes_max))
    }

    /// Returns whether the partition is expected to want records within moments.
    pub(super) fn will_want_records(&self) -> bool {
        let is_healthy = self.source.failing_since.is_none() && self.target.failing_since.is_none();
        is_healthy && !matches!(self.state, State::Waiting(..))
    }

    pub(super) fn begin_fetch(&mut self) -> (Route, Position) {
        let offset = self.copier().expect("only a partition that is copied wants records").fetch_offset();
        self.source.fetch_offset = offset;
        (self.source.begin_request(), Position { offset, last_epoch: self.last_epoch })
    }

    /// Describes a partition that wants records, for the screening of its fetch.
    pub(super) fn fetching(&self) -> Fetching {
        let (copier, target) = self.copier().zip(self.target.route.clone()).expect("the partition wants records");
        Fetching { source: self.source.name.clone(), target, cursor: copier.cursor() }
    }

    pub(super) fn on_found(
        &mut self,
        context: &Context,
        (found, copies): (Found, Option<&Copies>),
        bytes_max: usize,
        decompressor: &mut Decompressor,
    ) {
        let State::Copying(copier) = &mut self.state else { return };
        let fetched = match found {
            Found::Batches(fetched) => fetched,
            Found::Truncated(end) => return self.recover(Reason::Truncated(end.offset), Duration::ZERO),
        };
        let visible = fetched.visible(decompressor);
        let has_records = visible.as_ref().is_ok_and(|visible| !visible.batches.is_empty());
        let is_new = self.saved.is_none() && copier.cursor().position == Offset::ZERO && copier.first().is_none();
        if context.settings.policy.fails_back() && has_records && self.lookout.on_records(copies, is_new) {
            self.recover(Reason::Uncertain, Duration::ZERO);
            if is_new {
                self.wait(Stored::Nothing, Reason::Uncertain, Duration::ZERO);
            }
            return;
        }
        self.schedule.on_fetched(copier, &fetched);
        let accepted = visible.map_err(Into::into).and_then(|mut visible| {
            let Some(next) = visible.next else { return Ok(false) };
            visible.batches.retain(|batch| !copies.is_some_and(|copies| copies.contains(batch)));
            copier.accept((&visible.batches, next.offset), bytes_max, decompressor)?;
            // The epoch belongs to the end of the fetch, which the copier may not have reached.
            self.last_epoch = if copier.fetch_offset() == next.offset { next.last_epoch } else { LeaderEpoch::NONE };
            if self.last_epoch != LeaderEpoch::NONE {
                copier.note_epoch(Offset(next.offset.0 - 1)..next.offset, self.last_epoch);
            }
            if copies.is_some() {
                copier.pass_copies();
            }
            if let Some(batch) = visible.batches.first() {
                context.report.measure(self.meters.age, now().0.saturating_sub(batch.header().max_timestamp.0) as f64);
            }
            Ok(true)
        });
        self.meters.queued.store(copier.queued_records(), Ordering::Relaxed);
        if let Some(end) = fetched.end {
            self.meters.on_fetched(context, copier.fetch_offset(), end);
        }
        match accepted {
            // A batch that exceeds the limit is sent whole when this partition is the first of a fetch.
            Ok(true) | Err(CopyError::Read(BatchError::Partial { .. })) => self.source.resolve(context),
            Ok(false) => {
                if copier.first().is_none() {
                    self.recoveries = 0;
                }
                self.source.resolve(context);
            }
            Err(error) => {
                context.report.on_record_failure();
                let (attempt, offset) = (&self.source.attempt, copier.fetch_offset());
                let remedy = match error {
                    CopyError::Read(BatchError::Legacy { .. }) => {
                        "it cannot be converted; use the Java runtime, or alter the connector's offsets to skip it"
                    }
                    _ => "to skip the batch, stop the connector and alter its offsets",
                };
                let text = format!("cannot {attempt} at offset {offset}: {error}; {remedy}");
                self.source.fail(context, Failure::lasting(text));
            }
        }
    }

    pub(super) fn on_fetch_error(&mut self, context: &Context, error: &ClientError) {
        // The queue may hold the only remaining copy of records that the source has just deleted.
        if error.code() != Some(ErrorCode::OffsetOutOfRange) {
            self.source.report_error(context, error);
        } else if self.queued_bytes() == 0 {
            self.recover(Reason::OutOfRange, Duration::ZERO);
        } else {
            self.source.has_failed = true;
        }
    }

    /// Returns the batches to send, if there are any and none are in flight.
    pub(super) fn begin_produce(&mut self) -> Option<(Route, Burst)> {
        let copier = self.copier().filter(|_| self.target.is_ready())?;
        let burst: Burst = copier.sendable().map(|batch| Arc::clone(&batch.bytes)).collect();
        (!burst.is_empty()).then(|| (self.target.begin_request(), burst))
    }

    /// Handles the results of a burst. Those after the first error say nothing, because they were out of sequence.
    pub(super) fn on_produced(
        &mut self,
        context: &Context,
        results: &[Result<Offset, ClientError>],
        decompressor: &mut Decompressor,
    ) {
        for result in results {
            let State::Copying(copier) = &mut self.state else { return };
            match result {
                // The target has lost records, or an old broker does not remember the offset of a duplicate.
                Ok(offset) if *offset < copier.cursor().target_end => return self.on_conflict(context),
                Ok(offset) => self.acknowledge(context, *offset),
                Err(error)
                    if matches!(error.code(), Some(ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge)) =>
                {
                    if copier.split_first(decompressor) != Ok(true) {
                        self.on_too_large(context);
                    }
                    return;
                }
                Err(error) => return self.on_produce_error(context, error),
            }
        }
    }

    fn acknowledge(&mut self, context: &Context, offset: Offset) {
        let State::Copying(copier) = &mut self.state else { return };
        let batch = copier.acknowledge(offset);
        self.meters.queued.fetch_sub(batch.count as u64, Ordering::Relaxed);
        let run = copier.cursor().run;
        if !std::mem::replace(&mut self.has_written, true) {
            self.syncs[0] = Some((batch.sources[0].0, offset));
        }
        self.syncs[1] = Some((Offset(run.source_end().0 - 1), Offset(run.target_end().0 - 1)));
        (self.recoveries, self.conflicts) = (0, 0);
        self.target.resolve(context);
        let report = &context.report;
        report.wrote(&self.target.name.0, batch.count as u64);
        report.measure(self.meters.records, batch.count.into());
        report.measure(self.meters.bytes, batch.bytes.len() as f64);
        if 0 < batch.count {
            report.measure(self.meters.latency, now().0.saturating_sub(batch.max_timestamp.0) as f64);
        }
    }

    pub(super) fn on_produce_error(&mut self, context: &Context, error: &ClientError) {
        use ErrorCode::{DuplicateSequenceNumber, InvalidProducerEpoch, OutOfOrderSequenceNumber, UnknownProducerId};
        match error.code() {
            Some(OutOfOrderSequenceNumber | DuplicateSequenceNumber) => self.on_conflict(context),
            // The topic no longer imports. The recovery reports why that is a problem.
            Some(ErrorCode::PolicyViolation) if context.settings.keeps_offsets => {
                self.recover(Reason::Uncertain, Duration::ZERO);
            }
            Some(UnknownProducerId) => self.recover(Reason::ProducerRejected, Duration::ZERO),
            // A successor has fenced this task, whose worker should notice and drop it during the pause.
            Some(InvalidProducerEpoch) => self.recover(Reason::ProducerRejected, PROBLEM_PAUSE),
            _ => {
                self.target.report_error(context, error);
                if !error.is_retriable() {
                    self.recover(Reason::Uncertain, PROBLEM_PAUSE);
                } else if let State::Copying(copier) = &mut self.state {
                    copier.on_failed();
                }
            }
        }
    }

    /// Handles a sign that the target's records of this producer are not those that the copier knows.
    fn on_conflict(&mut self, context: &Context) {
        let text =
            format!("cannot {}: it rejects the sequence number; stop any other task for it", self.target.attempt);
        self.target.report(context, Failure::transient(text));
        self.conflicts += 1;
        let reason = if self.conflicts < CONFLICTS_MAX { Reason::Uncertain } else { Reason::ProducerRejected };
        self.recover(reason, Duration::ZERO);
    }

    fn on_too_large(&mut self, context: &Context) {
        let Some(batch) = self.copier().and_then(Copier::first) else { return };
        let (attempt, offset, bytes) = (&self.target.attempt, batch.sources[0].0, batch.bytes.len());
        let text = format!(
            "cannot {attempt}: the record at source offset {offset} is too large; raise max.message.bytes to at least \
             {bytes} on source topic {}, whose configuration is mirrored, or in the target's brokers",
            self.source.name.0
        );
        context.report.on_record_failure();
        self.refuse(context, Failure::lasting(text));
    }

    /// Reports why the next records cannot be written, and tries again after a pause.
    pub(super) fn refuse(&mut self, context: &Context, failure: Failure) {
        self.target.report(context, failure);
        self.recover(Reason::Uncertain, PROBLEM_PAUSE);
    }

    /// Discards the copier and its requests, and schedules a recovery from its cursor.
    fn recover(&mut self, reason: Reason, pause_min: Duration) {
        let State::Copying(copier) = &mut self.state else { return };
        let mut cursor = copier.cursor();
        if matches!(reason, Reason::OutOfRange | Reason::Truncated(_)) {
            // The source would reject it again.
            cursor.source_epoch = LeaderEpoch::NONE;
        }
        self.unsaved.extend(copier.snapshot().map(|snapshot| (self.session, snapshot)));
        (self.source.asked, self.target.asked) = (None, None);
        self.wait(Stored::Cursor(cursor), reason, pause_min);
    }

    fn wait(&mut self, stored: Stored, reason: Reason, pause_min: Duration) {
        self.meters.queued.store(0, Ordering::Relaxed);
        let pause = RECOVERY_PAUSE_STEP.saturating_mul(self.recoveries).clamp(pause_min, PROBLEM_PAUSE);
        self.recoveries = self.recoveries.saturating_add(1);
        self.state = State::Waiting(stored, reason, Instant::now() + pause);
    }

    /// Returns when the partition's recovery should begin, if it needs one.
    pub(super) fn recovery_time(&self) -> Option<Instant> {
        if let State::Waiting(_, _, time) = self.state { Some(time) } else { None }
    }

    pub(super) fn begin_recovery(&mut self) -> Request {
        let State::Waiting(stored, reason, _) = self.state else { unreachable!("the partition has a recovery time") };
        self.state = State::Recovering(stored, reason);
        Request {
            source: self.source.name.clone(),
            target: self.target.name.clone(),
            stored,
            awaited: self.awaited,
            reason,
        }
    }

    pub(super) fn on_recovered(&mut self, context: &Context, result: Result<Progress, Failure>, codec: Option<Codec>) {
        let State::Recovering(stored, reason) = self.state else { unreachable!("the partition is being recovered") };
        match result {
            Ok(mut progress) => {
                progress.settle_missed(stored, |missed| context.settings.accepts(&self.source.name, missed));
                self.missed = progress.cursor().missed;
                if stored == Stored::Nothing && progress.cursor().position == Offset::ZERO {
                    self.awaited = Some(progress.cursor().ids.source);
                }
                self.source.resolve(context);
                self.session += 1;
                let start = if context.settings.keeps_offsets { Copier::identical } else { Copier::new };
                self.last_epoch = progress.cursor().source_epoch;
                // A stored cursor may have no claim, so in a failback it is saved again before anything is written.
                let saved = self.saved.filter(|_| !context.settings.policy.fails_back());
                let mut copier = Box::new(start(progress, saved, codec));
                // A failback decides where it starts only when the first records arrive.
                if context.settings.starts_at_end || !context.settings.policy.fails_back() {
                    copier.save_start();
                }
                self.schedule.on_recovered(&mut copier, stored);
                self.state = State::Copying(copier);
                self.check_ids();
            }
            Err(failure) => {
                // A wait for records may never end, so it must not prolong the problem of the missing topic.
                for side in [&mut self.source, &mut self.target] {
                    if failure.grace == Duration::MAX && context.report.is_problem(&side.attempt) {
                        side.resolve(context);
                    }
                }
                self.source.report(context, failure);
                self.wait(stored, reason, RECOVERY_PAUSE_STEP);
            }
        }
    }

    /// Describes the partition for a survey. `index` identifies it in its task.
    pub(super) fn subject(&self, index: usize) -> Subject {
        let (source, target) = (self.source.name.clone(), self.target.name.clone());
        Subject {
            index,
            source,
            target,
            needs_end: self.meters.is_lag_stale(),
            cursor: self.copier().map(Copier::cursor),
        }
    }

    /// Takes the end of the source that a survey has found, if it has found one.
    pub(super) fn on_surveyed(&self, context: &Context, end: Option<Offset>) {
        let position = match &self.state {
            State::Copying(copier) => Some(copier.fetch_offset()),
            State::Waiting(stored, ..) | State::Recovering(stored, _) => stored.position(),
        };
        if self.meters.is_lag_stale() {
            self.meters.set_lag(context, position.zip(end));
        }
    }

    pub(super) fn due_audit(&self) -> Option<Audit> {
        self.copier().filter(|copier| self.schedule.is_due(copier)).map(|copier| Audit {
            source: self.source.name.clone(),
            target: self.target.name.clone(),
            cursor: copier.cursor(),
            reach: reach(copier),
            schedule: self.schedule,
            began: Instant::now(),
        })
    }

    pub(super) fn on_audited(&mut self, audit: &Audit, has_passed: bool) {
        if self.schedule.on_audited(audit)
            && has_passed
            && let State::Copying(copier) = &mut self.state
        {
            copier.on_audited();
        }
    }
}
