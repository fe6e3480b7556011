//! Gathers the facts from which `ottla_mirroring::recovery` decides where partitions continue.
//!
//! It has connections of its own, so the other partitions of the task keep moving meanwhile.

mod failback;
mod repeats;
mod restored;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use ottla_client::relay::{Relay, Route};
use ottla_client::{Answers, ClientError, ConfigEntry, Edge, ErrorCode, Isolation, Offsets};
use ottla_mirroring::PartitionName;
use ottla_mirroring::client::Role;
use ottla_mirroring::copier::UNSAVED_RECORDS_MAX;
use ottla_mirroring::failback::{Copies, first_due};
use ottla_mirroring::identical::{Excerpt, Obstacle, Standing, decide_start};
use ottla_mirroring::offsets::Stored;
use ottla_mirroring::progress::{Cursor, Progress};
use ottla_mirroring::recovery::{
    Logs, Recovery, TARGET_LOSS, Tail, abandon_tail, after_restore, decide_recovery, refill,
};
use ottla_mirroring::runs::TopicIds;
use ottla_mirroring::translation::Pages;
use ottla_vocabulary::{Offset, ProducerId, TopicId};
use tokio::time::Instant;

use super::isolation;
use crate::connector::cut_over::imports;
use crate::endpoint::LazyAdmin;
use crate::internal::Follower;
use crate::opposite::Opposite;
use crate::reading::{Edges, edge, read, topics};
use crate::report::Failure;
use crate::{Context, Endpoint, SettingError};
use failback::AllCopies;
use restored::restoring_topics;

/// The number of records at which a tail is given up. A task pauses far earlier, but finishes its burst first.
const TAIL_RECORDS_MAX: usize = 4 * UNSAVED_RECORDS_MAX as usize;
/// How much of the target is searched for the tail. More can only be there if other producers write to the topic.
const TAIL_SEARCH_BYTES_MAX: usize = 4 << 30;
/// With identical offsets, how many of a killed task's last offsets are compared. Some may be markers, or compacted.
const COMPARED_OFFSETS: i64 = 100;

/// Why a partition is recovered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reason {
    /// The target may have records after the cursor.
    Uncertain,
    /// The target no longer accepts the producer id.
    ProducerRejected,
    /// The source does not have the position.
    OutOfRange,
    /// The source has lost its records from this offset on.
    Truncated(Offset),
}

/// A partition to recover.
#[derive(Clone)]
pub(super) struct Request {
    pub(super) source: PartitionName,
    pub(super) target: PartitionName,
    pub(super) stored: Stored,
    /// The source topic whose first record a task has waited for.
    pub(super) awaited: Option<TopicId>,
    pub(super) reason: Reason,
}

/// The connections for recovery.
pub(super) struct Recoverer {
    context: Context,
    source: Relay,
    target: Relay,
    /// For cleanup policies, and for the offsets of the group that new partitions start from.
    admin: LazyAdmin,
    target_admin: LazyAdmin,
    /// Only read after the target has lost records, or the source topic was replaced.
    pages: Follower<Pages>,
    opposite: Option<Arc<Opposite>>,
}

/// What the clusters have said about all requested partitions.
pub(super) struct Facts {
    source_routes: Routes,
    target_routes: Routes,
    source_starts: Edges,
    source_ends: Edges,
    target_ends: Edges,
    group_offsets: Offsets,
    /// The source topics from which compaction may remove records.
    compacted: BTreeSet<String>,
    /// The source topics that a restore is filling.
    restoring: BTreeSet<String>,
    restoring_targets: BTreeSet<String>,
    /// This mirror's runs, if a source topic was replaced.
    history: Pages,
    /// For identical offsets, whether each target topic accepts imports.
    importing: Answers<bool>,
    /// Whether each source topic does.
    importing_sources: Answers<bool>,
    copies: AllCopies,
    /// A time just before the copies were found.
    gathered_at: Instant,
    producer: ProducerId,
}

/// The facts about one partition.
struct Located<'a> {
    routes: (&'a Route, &'a Route),
    logs: Logs,
    source_end: Offset,
    /// The attempts that failures on the source and on the target are reported as.
    reading: String,
    writing: String,
}

type Routes = BTreeMap<PartitionName, Result<Route, ClientError>>;

impl Facts {
    /// Returns whether the target has records after a partition's cursor.
    pub(super) fn has_tail(&self, request: &Request) -> bool {
        let end = self.target_ends.get(&request.target);
        matches!((request.stored, end), (Stored::Cursor(cursor), Some(Ok(end))) if cursor.target_end < *end)
    }
}

impl Recoverer {
    pub(super) fn new(
        context: &Context,
        source: &Endpoint,
        target: &Endpoint,
        opposite: Option<Arc<Opposite>>,
    ) -> Result<Recoverer, SettingError> {
        Ok(Recoverer {
            context: context.clone(),
            source: Relay::new(&source.bootstrap, source.settings.clone()),
            target: Relay::new(&target.bootstrap, target.settings.clone()),
            admin: LazyAdmin::new(context.endpoint(Role::SourceAdmin)?),
            target_admin: LazyAdmin::new(context.endpoint(Role::TargetAdmin)?),
            pages: Follower::new(
                context.settings.policy.runs_topic(),
                context.endpoint(Role::TargetConsumer)?,
                Pages::replay,
            ),
            opposite,
        })
    }

    /// Looks up the brokers' addresses, which is all that [`Recoverer::recover_one`] needs besides the facts.
    pub(super) async fn find_brokers(&mut self) -> Result<(), Failure> {
        let context = &self.context;
        let failure = |attempt: &str, cluster: String, error| Failure::of(format_args!("{attempt} {cluster}"), &error);
        self.source.refresh(&[]).await.map_err(|error| failure("read from", context.source(), error))?;
        self.target.refresh(&[]).await.map_err(|error| failure("write to", context.target(), error))
    }

    /// Asks the clusters about all requested partitions at once.
    pub(super) async fn gather(&mut self, requests: &[(usize, Request)]) -> Result<Facts, Failure> {
        let context = &self.context;
        let on_source = |error| Failure::of(format_args!("read from {}", context.source()), &error);
        let on_target = |error| Failure::of(format_args!("write to {}", context.target()), &error);
        let sources: Vec<&PartitionName> = requests.iter().map(|(_, request)| &request.source).collect();
        let targets: Vec<&PartitionName> = requests.iter().map(|(_, request)| &request.target).collect();
        self.source.refresh(&topics(&sources)).await.map_err(on_source)?;
        self.target.refresh(&topics(&targets)).await.map_err(on_target)?;
        // The settings are read before the ends, which are only final once a restore has finished.
        let mut restoring_targets = BTreeSet::new();
        let unfamiliar = self.unfamiliar_targets(requests);
        if !unfamiliar.is_empty() {
            let admin = self.target_admin.get().await.map_err(on_target)?;
            restoring_targets = restoring_topics(&admin.topic_configs(&unfamiliar).await.map_err(on_target)?);
        }
        let mut group_offsets = Offsets::new();
        if let Some(group) = &context.settings.start_group
            && requests.iter().any(|(_, request)| request.stored == Stored::Nothing)
        {
            match self.admin.get().await.map_err(on_source)?.group_offsets(group).await {
                Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => {}
                offsets => group_offsets = offsets.map_err(on_source)?,
            }
        }
        let names = topics(&sources);
        let policies = self.admin.get().await.map_err(on_source)?.topic_configs(&names).await.map_err(on_source)?;
        // A topic that cannot be described may be compacted too.
        let is_compacted = |topic: &&str| {
            let policy =
                policies.get(*topic).and_then(|config| config.as_ref().ok()?.get("cleanup.policy")?.value.as_ref());
            policy.is_none_or(|policy| policy.contains("compact"))
        };
        // A copy that an earlier task still extends must not appear to be ahead of the source, so it is read first.
        let target_ends = self.target.edges(targets.clone(), Edge::End, Isolation::ReadUncommitted).await;
        let mut importing = Answers::new();
        if context.settings.keeps_offsets {
            let admin = self.target_admin.get().await.map_err(on_target)?;
            let configs = admin.topic_configs(&topics(&targets)).await.map_err(on_target)?;
            importing = importing_topics(configs);
        }
        let (source_routes, target_routes) = (routes(&self.source, &sources), routes(&self.target, &targets));
        let mut facts = Facts {
            source_routes,
            target_routes,
            compacted: names.into_iter().filter(is_compacted).map(str::to_owned).collect(),
            source_starts: self.source.edges(sources.clone(), Edge::Beginning, isolation(context)).await,
            source_ends: self.source.edges(sources, Edge::End, isolation(context)).await,
            target_ends,
            importing,
            restoring: restoring_topics(&policies),
            restoring_targets,
            history: Pages::default(),
            importing_sources: importing_topics(policies),
            group_offsets,
            producer: self.target.new_producer_id().await.map_err(on_target)?,
            gathered_at: Instant::now(),
            copies: Box::pin(self.find_copies(requests)).await?,
        };
        facts.history = Box::pin(self.read_history(requests, &facts)).await?;
        Ok(facts)
    }

    /// Makes one attempt to recover a partition.
    pub(super) async fn recover_one(&mut self, request: &Request, facts: &Facts) -> Result<Progress, Failure> {
        let (topic, partition) = (request.source.0.as_str(), request.source.1);
        let reading = format!("read partition {partition} of topic {topic} in {}", self.context.source());
        let writing =
            format!("write to partition {partition} of topic {} in {}", request.target.0, self.context.target());
        let source = facts.source_routes[&request.source].as_ref().map_err(|error| Failure::of(&reading, error))?;
        let target = facts.target_routes[&request.target].as_ref().map_err(|error| Failure::of(&writing, error))?;
        let source_start = edge(&facts.source_starts, &request.source, &reading)?;
        let source_end = edge(&facts.source_ends, &request.source, &reading)?;
        let target_end = edge(&facts.target_ends, &request.target, &writing)?;
        let ids = TopicIds { source: source.topic_id, target: target.topic_id };
        let logs = Logs { ids, source_start, initial: None, target_end };
        let located = Located { routes: (source, target), logs, source_end, reading, writing };
        self.check_filled(request, &located, facts)?;
        let mut progress = match self.opposite.clone() {
            Some(opposite) => Box::pin(self.resume_beside(&opposite, request, (&located, facts))).await?,
            None => self.resume(request, &located, facts).await?,
        };
        // With identical offsets, the end of a target that has records already shows what is missing.
        let has_own_check = self.context.settings.keeps_offsets && Offset::ZERO < target_end;
        let copies = facts.copies.get(&request.source).and_then(|copies| copies.as_ref().ok());
        if request.stored == Stored::Nothing
            && !has_own_check
            && let Some(first) = first_due(request.awaited, ids, copies)
        {
            progress.miss(first..source_start);
        }
        Ok(progress)
    }

    /// Finds where a partition continues after this mirror's own records.
    async fn resume(&mut self, request: &Request, located: &Located<'_>, facts: &Facts) -> Result<Progress, Failure> {
        let (topic, partition) = (request.source.0.as_str(), request.source.1);
        let Located { routes: (source, target), logs, source_end, ref reading, ref writing } = *located;
        let Logs { ids, source_start, target_end, .. } = logs;
        let reset = self.context.settings.starts_at_end.then_some(source_end);
        let committed = facts.group_offsets.get(&request.source).filter(|_| request.stored == Stored::Nothing);
        let logs = Logs { initial: committed.copied().or(reset), ..logs };
        if self.context.settings.keeps_offsets {
            let imports = facts.importing.get(&request.target.0).map_or(Ok(&false), Result::as_ref);
            let standing = Standing {
                imports: *imports.map_err(|error| Failure::of(writing, error))?,
                is_cut_over: self.context.settings.migrates || self.context.settings.is_cut_over(topic),
                source_end,
                truncated: if let Reason::Truncated(end) = request.reason { Some(end) } else { None },
            };
            let start = self.start_identical(request.stored, (source, target), (logs, standing), facts.producer).await;
            let start = start.map_err(|error| Failure::of(format_args!("{reading}, or its copy"), &error))?;
            return start.map_err(|obstacle| Failure::lasting(format!("cannot {writing}: {obstacle}")));
        }
        // A group's offset continues an earlier mirror, so the target's records are copies and not foreign.
        let stored = committed.copied().map_or(request.stored, Stored::Position);
        let witness = Box::pin(self.find_witness(request, located, facts)).await?;
        let recovery = if let Some(record) = witness {
            tracing::info!(topic, partition, "a topic has a new id and the same records; continuing after them");
            Recovery::Ready(after_restore(stored, record, logs, facts.producer), None)
        } else {
            decide_recovery(stored, logs, facts.producer)
        };
        let mut progress = match recovery {
            Recovery::Ready(progress, None) => progress,
            Recovery::Ready(progress, Some(warning)) => {
                Box::pin(self.check_repeats(request, (located, facts), progress.cursor(), witness)).await?;
                tracing::warn!(topic, partition, "{warning}");
                return Ok(progress);
            }
            Recovery::Refill(cursor) => {
                let pages = self.pages.read_once().await.map_err(|error| Failure::of(writing, &error))?;
                tracing::warn!(topic, partition, "{TARGET_LOSS}");
                return Ok(refill(
                    cursor,
                    pages.mirrored_before(&request.target, ids, target_end),
                    logs,
                    facts.producer,
                ));
            }
            Recovery::Compare(cursor) => {
                let tail = self.read_tail(target, cursor, target_end).await;
                match tail.map_err(|error| Failure::of(writing, &error))? {
                    Some(tail) => self
                        .compare(source, (tail, cursor), source_end, facts)
                        .await
                        .map_err(|error| Failure::of(reading, &error))?,
                    None => abandon_tail(cursor, target_end, facts.producer),
                }
            }
        };
        Box::pin(self.check_repeats(request, (located, facts), progress.cursor(), witness)).await?;
        adjust(&mut progress, request, facts, (source_start..=source_end, reset));
        Ok(progress)
    }

    /// Finds where a partition with identical offsets continues.
    async fn start_identical(
        &mut self,
        stored: Stored,
        routes: (&Route, &Route),
        (logs, standing): (Logs, Standing),
        producer: ProducerId,
    ) -> Result<Result<Progress, Obstacle>, ClientError> {
        let start = decide_start(stored, logs, standing, producer);
        if let (Stored::Cursor(_), Err(Obstacle::LeftBehind(saved))) = (stored, &start) {
            let copied = self.equal_until(routes, *saved, standing.source_end.min(logs.target_end)).await?;
            return Ok(decide_start(Stored::Position(copied), logs, standing, producer));
        }
        let from = logs.target_end;
        // The cursor's epoch says nothing about the records that a killed task has copied after it.
        if let (Stored::Cursor(cursor), Ok(_)) = (stored, &start)
            && cursor.target_end < from
            && standing.imports
        {
            let first = Offset((from.0 - COMPARED_OFFSETS).max(cursor.target_end.0 - 1).max(logs.source_start.0));
            let excerpts = self.excerpts(routes, first, from).await?;
            if let Some(offset) = excerpts.and_then(|[original, copy]| original.first_difference(&copy)) {
                return Ok(Err(Obstacle::Diverged(offset)));
            }
        }
        Ok(start)
    }

    /// Returns how far both clusters are known to have the same records in a range.
    async fn equal_until(
        &mut self,
        routes: (&Route, &Route),
        mut from: Offset,
        end: Offset,
    ) -> Result<Offset, ClientError> {
        while from < end {
            match self.excerpts(routes, from, end).await?.map(|[original, copy]| original.equal_until(&copy)) {
                Some(next) if from < next => from = next,
                _ => break,
            }
        }
        Ok(from)
    }

    /// Reads the first records of a range on the source and on the target. Returns `None` if either refuses for good.
    async fn excerpts(
        &mut self,
        (source, target): (&Route, &Route),
        from: Offset,
        end: Offset,
    ) -> Result<Option<[Excerpt; 2]>, ClientError> {
        let (mut original, mut copy) = (Excerpt::new(from..end), Excerpt::new(from..end));
        // In a failback, the target has aborted transactions of its own.
        let on_target = if self.opposite.is_some() { isolation(&self.context) } else { Isolation::ReadUncommitted };
        let sides = [
            (&mut self.source, (source, isolation(&self.context)), &mut original),
            (&mut self.target, (target, on_target), &mut copy),
        ];
        for (relay, log, excerpt) in sides {
            match read(relay, log, (from, end), |batch, decompressor| excerpt.add(batch, decompressor)).await {
                Ok(_) => {}
                Err(error) if error.is_retriable() => return Err(error),
                Err(_) => return Ok(None),
            }
        }
        Ok(Some([original, copy]))
    }

    /// Reads the target from the cursor to `end`. Returns `None` if that is too much, or not allowed.
    async fn read_tail(&mut self, target: &Route, cursor: Cursor, end: Offset) -> Result<Option<Tail>, ClientError> {
        let (mut tail, mut bytes) = (Tail::new(cursor), 0);
        let range = (cursor.target_end, end);
        let is_complete = read(&mut self.target, (target, Isolation::ReadUncommitted), range, |batch, decompressor| {
            tail.add_target(batch, decompressor)?;
            bytes += batch.bytes().len();
            Ok(tail.count() < TAIL_RECORDS_MAX && bytes < TAIL_SEARCH_BYTES_MAX)
        });
        let error = match is_complete.await {
            Ok(true) => return Ok(Some(tail)),
            Ok(false) => "there are too many".to_owned(),
            Err(error) if error.is_retriable() => return Err(error),
            Err(error) => error.to_string(),
        };
        let (topic, partition) = &target.partition;
        tracing::warn!(topic, partition, error, "cannot read the target's last records, which may be repeated");
        Ok(None)
    }

    /// Compares a tail with the source's records from the cursor to `end`.
    async fn compare(
        &mut self,
        source: &Route,
        (mut tail, cursor): (Tail, Cursor),
        end: Offset,
        facts: &Facts,
    ) -> Result<Progress, ClientError> {
        let copies: Option<&Copies> = facts.copies.get(&source.partition).and_then(|copies| copies.as_ref().ok());
        if tail.needs_source() {
            let isolation = isolation(&self.context);
            let compared =
                read(&mut self.source, (source, isolation), (cursor.position, end), |batch, decompressor| {
                    if !copies.is_some_and(|copies| copies.contains(batch)) {
                        tail.add_source(batch, decompressor)?;
                    }
                    Ok(tail.needs_source())
                });
            match compared.await {
                // The task's own fetch will meet these errors again and handle them.
                Err(ClientError::Batch(_) | ClientError::Refused { code: ErrorCode::OffsetOutOfRange, .. }) | Ok(_) => {
                }
                Err(error) => return Err(error),
            }
        }
        let (topic, partition, count) = (&source.partition.0, source.partition.1, tail.count());
        let (mut progress, doubtful) = tail.conclude();
        if 0 < doubtful {
            progress.fence(facts.producer);
            tracing::warn!(
                topic,
                partition,
                doubtful,
                "the source lacks records of the target's tail; some may be repeated"
            );
        } else if 0 < count {
            tracing::info!(topic, partition, count, "found records that were mirrored after the last save");
        }
        Ok(progress)
    }
}

/// Deals with the reason for a recovery, given the source's offsets and where a position outside them is reset to.
fn adjust(
    progress: &mut Progress,
    request: &Request,
    facts: &Facts,
    (offsets, reset): (RangeInclusive<Offset>, Option<Offset>),
) {
    let (topic, partition, from) = (&request.source.0, request.source.1, progress.cursor().position);
    match request.reason {
        Reason::ProducerRejected => return progress.replace_producer(facts.producer),
        Reason::OutOfRange if !offsets.contains(&from) => {
            let to = reset.unwrap_or(*offsets.start());
            tracing::warn!(topic, partition, %from, %to, "the source no longer has the position; resetting it");
            progress.miss(from..to);
            progress.seek(to);
        }
        Reason::Truncated(to) if to < from => {
            tracing::warn!(topic, partition, %from, %to, "the source has lost mirrored records");
            progress.seek(to);
        }
        Reason::Uncertain if !facts.compacted.contains(topic) => return,
        _ => {}
    }
    if progress.cursor().producer != facts.producer {
        progress.fence(facts.producer);
    }
}

fn importing_topics(configs: Answers<BTreeMap<String, ConfigEntry>>) -> Answers<bool> {
    configs.into_iter().map(|(topic, config)| (topic, config.map(|config| imports(&config)))).collect()
}

fn routes(relay: &Relay, partitions: &[&PartitionName]) -> Routes {
    partitions.iter().map(|name| ((*name).clone(), relay.route(name))).collect()
}
