//! The source task: one loop that moves the batches of all its partitions.
//!
//! The loop never waits for one broker. It starts requests, at most one to each broker on either side, and handles
//! whichever ends first. A partition that starts, or has lost track of its writes, goes through `recover` first, on one
//! of the `lanes`. `save` stores the progress, `gaps` finds the records of other writers, `survey` watches the ends of the
//! source's logs, and `partition` holds the reactions to a single partition's results. In a failback, each fetch also passes
//! the `screen`. An `audit` follows if compaction has overtaken the task. All tasks share the `memory` for batches.

mod audit;
mod failures;
mod gaps;
mod lanes;
pub mod memory;
mod meters;
mod partition;
mod recover;
mod save;
mod screen;
pub mod side;
mod survey;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use ottla_cgroup::budget;
use ottla_client::relay::{FetchLimits, Found, Link, Position, Relay, Route};
use ottla_client::{ClientError, Isolation};
use ottla_mirroring::client::{self, Role};
use ottla_mirroring::kind::assigned_partitions;
use ottla_mirroring::offsets;
use ottla_mirroring::settings::{ACCEPT_MISSED, codec};
use ottla_records::{Codec, Decompressor};
use ottla_vocabulary::{NodeId, Offset};
use serde_json::Value;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::opposite::Opposite;
use crate::report::Failure;
use crate::{Commit, Context, SettingError};
use audit::{Audit, Auditor};
use lanes::{Lanes, Recovered};
use memory::Room;
use partition::Partition;
use save::{Saver, SyncWriter, Unsaved};
use screen::{Screen, Verdict};
use survey::{Ends, Surveyor};

/// The bytes of queued batches that the tasks of a connector share. Responses and requests in flight add to them.
const QUEUED_BYTES_MAX: usize = 8 * 1024 * 1024;
/// The least that a task may queue, however many tasks there are.
const TASK_QUEUED_BYTES_MIN: usize = 2 * 1024 * 1024;
/// The same if the memory limit does not allow that much for every task.
const LIMITED_QUEUED_BYTES_MIN: usize = 512 * 1024;
/// How long a broker waits for new records, as for Java's consumer.
const FETCH_WAIT: Duration = Duration::from_millis(500);
/// The same while some of its partitions are left out of the fetch, and will soon want to be in the next.
const BUSY_FETCH_WAIT: Duration = Duration::from_millis(10);
/// How often progress is saved. Offsets are translated only up to saved progress.
const SAVE_INTERVAL: Duration = Duration::from_secs(1);
/// The delay after which a save is overdue. A change of leader takes less.
const SAVE_DELAY_MAX: Duration = Duration::from_secs(15);
/// How long a stopping task waits for acknowledgements, and for its last save. A worker waits five seconds by default.
const DRAIN_MAX: Duration = Duration::from_secs(2);
const STOP_MAX: Duration = Duration::from_secs(4);

/// The result of a request, with the connection that was lent to it and the indexes of its partitions.
type Done<T> = (Link, Vec<usize>, Result<Vec<T>, ClientError>);
/// The result of a fetch, with a verdict for each partition if there is a [`Screen`].
type Screened = (Done<Result<Found, ClientError>>, Vec<Verdict>, Room);

/// The state of the task.
struct Mirror<'a> {
    context: &'a Context,
    partitions: Vec<Partition>,
    source: Relay,
    target: Relay,
    /// The `client.rack` of the source's consumer. It may be empty.
    rack: String,
    codec: Option<Codec>,
    queued_bytes_max: usize,
    /// The room of the queued batches.
    room: Room,
    decompressor: Decompressor,
    /// The number of requests so far. It rotates the partitions, so that none is always last.
    turn: usize,
    fetches: JoinSet<Screened>,
    /// `None` unless the opposite mirror's copies are left out. With identical offsets, all of them precede the position.
    screen: Option<Arc<Screen>>,
    produces: JoinSet<Done<Vec<Result<Offset, ClientError>>>>,
    /// `None` while a recovery runs.
    recoverer: Option<Lanes>,
    recoveries: JoinSet<Lanes>,
    recovered: mpsc::UnboundedReceiver<Recovered>,
    /// `None` while a survey runs.
    surveyor: Option<Surveyor>,
    surveys: JoinSet<(Surveyor, Ends)>,
    next_survey: Instant,
    /// `None` while an audit runs.
    auditor: Option<Auditor>,
    /// An audit ends with the index of its partition, and whether it has passed.
    audits: JoinSet<(Auditor, Audit, usize, bool)>,
    /// `None` while a save runs.
    saver: Option<Saver>,
    saves: JoinSet<(Saver, Vec<Unsaved>)>,
    next_save: Instant,
    syncs: Option<SyncWriter>,
}

/// Mirrors the task's partitions until `stopped` completes.
pub(crate) async fn run(
    context: &Context,
    stored: &[(Value, Value)],
    commits: mpsc::Sender<Commit>,
    stopped: impl Future<Output = ()>,
) -> Result<(), SettingError> {
    let mut mirror = Mirror::new(context, stored, commits)?;
    let sides = mirror.partitions.iter().flat_map(|partition| [&partition.source, &partition.target]);
    let topics = sides.map(|side| (side.attempt.clone(), side.name.0.clone())).collect();
    tokio::select! {
        () = mirror.mirror() => {}
        ended = Box::pin(failures::publish(context, topics)) => return ended.map(drop),
        () = stopped => {}
    }
    if tokio::time::timeout(STOP_MAX, mirror.finish()).await.is_err() {
        tracing::warn!("stopped without saving all progress; the next task will recover it");
    }
    Ok(())
}

impl<'a> Mirror<'a> {
    fn new(
        context: &'a Context,
        stored: &[(Value, Value)],
        commits: mpsc::Sender<Commit>,
    ) -> Result<Self, SettingError> {
        let alias = &context.settings.policy.source;
        let stored: BTreeMap<_, _> = stored
            .iter()
            .filter_map(|(partition, offset)| Some((offsets::partition_name(alias, partition)?, offset)))
            .collect();
        let partitions = assigned_partitions(&context.config)?.into_iter().map(|name| {
            let offset = stored.get(&name).copied();
            Partition::new(context, name, offset)
        });
        let (source, target) = (context.endpoint(Role::SourceConsumer)?, context.endpoint(Role::Writer)?);
        let (results, recovered) = mpsc::unbounded_channel();
        let opposite = Opposite::new(context)?.map(Arc::new);
        let screened = opposite.clone().filter(|_| !context.settings.keeps_offsets);
        let affordable = (budget::share(memory::PERCENT) / context.settings.tasks_max).max(LIMITED_QUEUED_BYTES_MIN);
        let rack = client::config(Role::SourceConsumer, &context.config, &context.worker).remove("client.rack");
        Ok(Mirror {
            context,
            partitions: partitions.collect(),
            source: Relay::new(&source.bootstrap, source.settings.clone()),
            target: Relay::new(&target.bootstrap, target.settings.clone()),
            rack: rack.unwrap_or_default().trim().to_owned(),
            codec: codec(&client::config(Role::Writer, &context.config, &context.worker))?,
            queued_bytes_max: (QUEUED_BYTES_MAX / context.settings.tasks_max)
                .max(TASK_QUEUED_BYTES_MIN)
                .min(affordable),
            room: memory::POOL.empty_room(),
            decompressor: Decompressor::new(),
            turn: 0,
            fetches: JoinSet::new(),
            produces: JoinSet::new(),
            recoverer: Some(Lanes::new(context, (&source, &target), opposite.as_ref(), results)?),
            screen: screened.map(|opposite| Screen::new(context, opposite)).transpose()?.map(Arc::new),
            recoveries: JoinSet::new(),
            recovered,
            surveyor: Some(Surveyor::new(context, &source)?),
            surveys: JoinSet::new(),
            next_survey: Instant::now() + survey::INTERVAL,
            auditor: Some(Auditor::new(context, opposite)?),
            audits: JoinSet::new(),
            saver: Some(Saver::new(context, commits)?),
            saves: JoinSet::new(),
            next_save: Instant::now(),
            syncs: context.settings.emits_syncs.then(|| SyncWriter::start(context)).transpose()?,
        })
    }

    /// Runs the loop. It is cancel-safe, and never returns.
    async fn mirror(&mut self) {
        let source_topics: BTreeSet<String> = self.partitions.iter().map(|one| one.source.name.0.clone()).collect();
        let target_topics: BTreeSet<String> = self.partitions.iter().map(|one| one.target.name.0.clone()).collect();
        let source_topics: Vec<&str> = source_topics.iter().map(String::as_str).collect();
        let target_topics: Vec<&str> = target_topics.iter().map(String::as_str).collect();
        loop {
            self.start_produces();
            self.start_fetches();
            self.start_recovery();
            self.start_survey();
            self.start_audit();
            if self.next_save <= Instant::now() || self.partitions.iter().any(Partition::needs_save) {
                self.start_save();
            }
            let recovery = self.partitions.iter().filter_map(Partition::recovery_time).min();
            let times = [recovery.filter(|_| self.recoverer.is_some()), self.saver.as_ref().map(|_| self.next_save)];
            let wake = times.into_iter().flatten().min().unwrap_or_else(|| Instant::now() + SAVE_INTERVAL);
            let has_source_failed = self.partitions.iter().any(|partition| partition.source.has_failed());
            let has_target_failed = self.partitions.iter().any(|partition| partition.target.has_failed());
            tokio::select! {
                Some(done) = self.fetches.join_next() => self.on_fetched(joined(done).await),
                Some(done) = self.produces.join_next() => self.on_produced(joined(done).await),
                Some(done) = self.recoveries.join_next() => self.recoverer = Some(joined(done).await),
                Some(first) = self.recovered.recv() => self.on_recovered(first),
                Some(done) = self.surveys.join_next() => self.on_surveyed(joined(done).await),
                Some(done) = self.audits.join_next() => self.on_audited(joined(done).await),
                Some(done) = self.saves.join_next() => self.on_saved(joined(done).await),
                () = self.source.look_up(&source_topics, has_source_failed) => {
                    self.partitions.iter_mut().for_each(|partition| partition.follow_source(self.context, &self.source));
                }
                () = self.target.look_up(&target_topics, has_target_failed) => {
                    self.partitions.iter_mut().for_each(|partition| partition.follow_target(self.context, &self.target));
                }
                () = tokio::time::sleep_until(wake) => {}
            }
        }
    }

    /// Waits for the batches in flight and saves the progress, so that even Java continues without repeating a record.
    async fn finish(&mut self) {
        let deadline = Instant::now() + DRAIN_MAX;
        while let Ok(Some(done)) = tokio::time::timeout_at(deadline, self.produces.join_next()).await {
            self.on_produced(joined(done).await);
        }
        if let Some(done) = self.saves.join_next().await {
            self.on_saved(joined(done).await);
        }
        self.start_save();
        self.saves.join_next().await;
        if let Some(syncs) = self.syncs.take() {
            syncs.finish().await;
        }
    }

    /// Returns the indexes of all partitions, starting at another one each time.
    fn rotation(&self) -> impl Iterator<Item = usize> + use<> {
        // A large odd step, so that the start is not tied to the number of requests that one round makes.
        let (count, start) = (self.partitions.len(), self.turn.wrapping_mul(2_654_435_761) >> 7);
        (0..count).map(move |index| (index + start % count) % count)
    }

    fn start_fetches(&mut self) {
        let bytes_max = self.queued_bytes_max / 4;
        let queued_bytes: usize = self.partitions.iter().map(Partition::queued_bytes).sum();
        self.room.shrink_to(queued_bytes - self.stalled_bytes());
        let is_full = self.queued_bytes_max <= queued_bytes;
        if is_full || memory::POOL.is_exhausted() {
            self.partitions.iter_mut().for_each(Partition::release_if_stuck);
        }
        if is_full {
            return;
        }
        let mut requests: BTreeMap<NodeId, (Vec<usize>, bool)> = BTreeMap::new();
        for index in self.rotation() {
            let partition = &self.partitions[index];
            let Some(broker) = partition.source.broker().filter(|broker| !self.source.is_lent(*broker)) else {
                continue;
            };
            let (ready, is_busy) = requests.entry(broker).or_default();
            if partition.wants_records(bytes_max) {
                ready.push(index);
            } else {
                *is_busy |= partition.will_want_records();
            }
        }
        let requests = Vec::from_iter(requests.into_iter().filter(|(_, (ready, _))| !ready.is_empty()));
        // A fetch in flight may return its limit at any time. With many brokers, each gets a smaller part.
        let brokers = requests.len() + self.fetches.len();
        for (broker, (indexes, is_busy)) in requests {
            let bytes_max = bytes_max.min(self.queued_bytes_max / brokers);
            let limits = FetchLimits {
                isolation: isolation(self.context),
                wait: if is_busy { BUSY_FETCH_WAIT } else { FETCH_WAIT },
                bytes_max,
                partition_bytes_max: bytes_max / indexes.len().clamp(2, 8),
            };
            let wanted: Vec<(Route, Position)> =
                indexes.iter().map(|index| self.partitions[*index].begin_fetch()).collect();
            let names_rack = indexes.iter().all(|index| self.partitions[*index].source.accepts_follower());
            let rack = if names_rack { self.rack.clone() } else { String::new() };
            let mut link = self.source.lend(broker);
            self.turn += 1;
            let all = indexes.iter().map(|index| self.partitions[*index].fetching());
            let screen = self.screen.clone().map(|screen| (screen, all.collect::<Vec<_>>()));
            self.fetches.spawn(async move {
                let mut room = memory::POOL.empty_room();
                let result = room.fetch(&mut link, &wanted, limits, &rack, queued_bytes).await;
                let verdicts = match (screen, &result) {
                    (Some((screen, all)), Ok(found)) => Box::pin(screen.examine(&all, found)).await,
                    _ => Vec::new(),
                };
                ((link, indexes, result), verdicts, room)
            });
        }
    }

    /// Returns the queued bytes that wait for an overdue save. They give up their room, or a connector that may not
    /// write its topic of runs would stop all others.
    fn stalled_bytes(&self) -> usize {
        if self.saver.is_some() || self.next_save.elapsed() < SAVE_DELAY_MAX {
            return 0;
        }
        self.partitions.iter().filter(|partition| !partition.has_sendable()).map(Partition::queued_bytes).sum()
    }

    fn on_fetched(&mut self, ((link, indexes, result), verdicts, room): Screened) {
        self.room.merge(room);
        let broker = link.broker();
        self.source.take_back(link);
        let mut results = result.map(Vec::into_iter);
        for (place, index) in indexes.into_iter().enumerate() {
            let found = results.as_mut().map(|results| results.next().expect("each partition has a result"));
            let partition = &mut self.partitions[index];
            let answer = found.as_ref().ok().and_then(|found| found.as_ref().ok());
            if partition.source.end_request(broker) && partition.source.choose_replica(answer) {
                match (found, verdicts.get(place).unwrap_or(&Verdict::Queue(None))) {
                    (Ok(Ok(found)), Verdict::Queue(copies)) => {
                        let found = (found, copies.as_ref());
                        partition.on_found(self.context, found, self.queued_bytes_max / 2, &mut self.decompressor);
                    }
                    (Ok(Ok(_)), Verdict::Retry(failure)) => partition.source.fail(self.context, failure.clone()),
                    (Ok(Ok(_)), Verdict::Refuse(failure)) => partition.refuse(self.context, failure.clone()),
                    (Ok(Err(error)), _) => partition.on_fetch_error(self.context, &error),
                    (Err(error), _) => partition.on_fetch_error(self.context, error),
                }
            }
        }
        if self.queued_bytes_max / 2 < self.decompressor.kept_bytes() {
            self.decompressor = Decompressor::new();
        }
    }

    fn start_produces(&mut self) {
        let mut requests: BTreeMap<NodeId, (Vec<usize>, Vec<_>)> = BTreeMap::new();
        for (index, partition) in self.partitions.iter_mut().enumerate() {
            let Some(leader) = partition.target.leader().filter(|leader| !self.target.is_lent(*leader)) else {
                continue;
            };
            if let Some(burst) = partition.begin_produce() {
                let (indexes, bursts) = requests.entry(leader).or_default();
                indexes.push(index);
                bursts.push(burst);
            }
        }
        for (leader, (indexes, bursts)) in requests {
            let mut link = self.target.lend(leader);
            self.produces.spawn(async move {
                let result = link.produce(&bursts).await;
                (link, indexes, result)
            });
        }
    }

    fn on_produced(&mut self, (link, indexes, result): Done<Vec<Result<Offset, ClientError>>>) {
        let leader = link.broker();
        self.target.take_back(link);
        for (place, index) in indexes.into_iter().enumerate() {
            let partition = &mut self.partitions[index];
            if partition.target.end_request(leader) {
                match &result {
                    Ok(results) => partition.on_produced(self.context, &results[place], &mut self.decompressor),
                    Err(error) => partition.on_produce_error(self.context, error),
                }
            }
        }
    }

    fn start_recovery(&mut self) {
        let now = Instant::now();
        let is_due = |partition: &Partition| partition.recovery_time().is_some_and(|time| time <= now);
        if !self.partitions.iter().any(is_due) {
            return;
        }
        let Some(mut recoverer) = self.recoverer.take() else { return };
        let due = self.partitions.iter_mut().enumerate().filter(|(_, partition)| is_due(partition));
        let requests: Vec<_> = due.map(|(index, partition)| (index, partition.begin_recovery())).collect();
        self.recoveries.spawn(async move {
            recoverer.recover(requests).await;
            recoverer
        });
    }

    fn on_recovered(&mut self, first: Recovered) {
        for (index, result) in std::iter::successors(Some(first), |_| self.recovered.try_recv().ok()) {
            self.partitions[index].on_recovered(self.context, result, self.codec);
        }
        self.context.report.outcome("missed records", self.check_missed());
    }

    /// Fails while any partition has missed records that the user has not accepted.
    fn check_missed(&self) -> Result<(), Failure> {
        /// Keeps the task's status small. Further partitions are named once these are accepted.
        const ENTRIES_MAX: usize = 100;
        let entries = self.partitions.iter().filter_map(|one| Some(one.missed?.entry(&one.source.name)));
        let entries = Vec::from_iter(entries.take(ENTRIES_MAX)).join(",");
        if entries.is_empty() {
            return Ok(());
        }
        Err(Failure::lasting(format!(
            "{} has deleted records before they were copied, and the mirror continues after them; to accept the loss of \
             these offsets, add this to {ACCEPT_MISSED}: {entries}",
            self.context.source()
        )))
    }

    fn start_survey(&mut self) {
        let Some(mut surveyor) = self.surveyor.take_if(|_| self.next_survey <= Instant::now()) else { return };
        let subjects = self.partitions.iter().enumerate().map(|(index, partition)| partition.subject(index)).collect();
        self.surveys.spawn(async move {
            let ends = Box::pin(surveyor.survey(subjects)).await;
            (surveyor, ends)
        });
    }

    fn on_surveyed(&mut self, (surveyor, ends): (Surveyor, Ends)) {
        (self.surveyor, self.next_survey) = (Some(surveyor), Instant::now() + survey::INTERVAL);
        for (index, end) in ends {
            self.partitions[index].on_surveyed(self.context, end);
        }
    }

    fn start_audit(&mut self) {
        let due = self.rotation().find_map(|index| Some((index, self.partitions[index].due_audit()?)));
        let Some((index, audit)) = due else { return };
        let Some(mut auditor) = self.auditor.take() else { return };
        self.audits.spawn(async move {
            let has_passed = Box::pin(auditor.audit(&audit)).await;
            (auditor, audit, index, has_passed)
        });
    }

    fn on_audited(&mut self, (auditor, audit, index, has_passed): (Auditor, Audit, usize, bool)) {
        self.auditor = Some(auditor);
        self.partitions[index].on_audited(&audit, has_passed);
    }

    fn start_save(&mut self) {
        let Some(mut saver) = self.saver.take() else { return };
        self.next_save = Instant::now() + SAVE_INTERVAL;
        if let Some(syncs) = &self.syncs {
            syncs.update(self.partitions.iter_mut().flat_map(Partition::take_syncs));
        }
        let partitions = self.partitions.iter_mut().enumerate();
        let unsaved: Vec<Unsaved> = partitions.flat_map(|(index, partition)| partition.take_unsaved(index)).collect();
        if unsaved.is_empty() && !saver.has_pages_due() {
            self.saver = Some(saver);
            return;
        }
        self.saves.spawn(async move {
            saver.save(&unsaved).await;
            (saver, unsaved)
        });
    }

    fn on_saved(&mut self, (saver, saved): (Saver, Vec<Unsaved>)) {
        self.saver = Some(saver);
        for one in &saved {
            self.partitions[one.index].on_saved(one);
        }
    }
}

fn isolation(context: &Context) -> Isolation {
    if context.settings.reads_committed { Isolation::ReadCommitted } else { Isolation::ReadUncommitted }
}

/// Returns the output of a request. Only a runtime that shuts down cancels one, and it is about to drop the caller too.
async fn joined<T>(result: Result<T, tokio::task::JoinError>) -> T {
    match result {
        Err(error) if error.is_cancelled() => std::future::pending().await,
        result => result.expect("a request does not panic"),
    }
}
