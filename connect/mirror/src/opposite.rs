//! Reads the runs topic of the opposite mirror, which is in the source, and checks its runs against the two logs.
//!
//! A `Follower` may lag, and takes a forbidden topic for an empty one. Here either would send copies back to their origin.

use std::collections::BTreeMap;

use ottla_client::relay::{Relay, Route};
use ottla_client::{ClientError, Edge, ErrorCode, Isolation};
use ottla_mirroring::PartitionName;
use ottla_mirroring::batches::records;
use ottla_mirroring::client::Role;
use ottla_mirroring::failback::{Copies, Refusal};
use ottla_mirroring::identical::Excerpt;
use ottla_mirroring::runs::{Run, TopicIds};
use ottla_mirroring::translation::Pages;
use ottla_vocabulary::Offset;
use tokio::sync::{MappedMutexGuard, Mutex, MutexGuard};
use tokio::time::Instant;

use crate::reading::{edge, read};
use crate::report::Failure;
use crate::{Context, SettingError};

/// How many offsets at the end of the last run are compared. Some may be markers, or compacted.
const COMPARED_OFFSETS: i64 = 100;

/// The runs topic of the opposite mirror. The requests of a task share it.
pub(crate) struct Opposite {
    context: Context,
    reader: Mutex<Reader>,
}

/// A partition on the source and on the target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Twins {
    pub(crate) source: Route,
    pub(crate) target: Route,
}

struct Reader {
    topic: String,
    relay: Relay,
    /// The route of the last reading.
    route: Option<Route>,
    /// When the last reading began, if it has succeeded.
    read_at: Option<Instant>,
    next: Offset,
    pages: Pages,
}

impl Twins {
    pub(crate) fn ids(&self) -> TopicIds {
        TopicIds { source: self.source.topic_id, target: self.target.topic_id }
    }
}

impl Opposite {
    /// Returns `None` unless the mirror takes part in a failback.
    pub(crate) fn new(context: &Context) -> Result<Option<Opposite>, SettingError> {
        if !context.settings.policy.fails_back() {
            return Ok(None);
        }
        let (topic, source) = (context.settings.policy.opposite_runs_topic(), context.endpoint(Role::SourceConsumer)?);
        let relay = Relay::new(&source.bootstrap, source.settings);
        let reader = Reader { topic, relay, route: None, read_at: None, next: Offset::ZERO, pages: Pages::default() };
        Ok(Some(Opposite { context: context.clone(), reader: Mutex::new(reader) }))
    }

    /// Returns everything that the opposite mirror had saved at this time.
    pub(crate) async fn pages(&self, time: Instant) -> Result<MappedMutexGuard<'_, Pages>, Failure> {
        let mut reader = self.reader.lock().await;
        if reader.read_at.is_none_or(|read_at| read_at <= time) {
            let attempt = format!("read topic {} in {}", reader.topic, self.context.source());
            Box::pin(reader.catch_up(&attempt)).await?;
        }
        Ok(MutexGuard::map(reader, |reader| &mut reader.pages))
    }

    /// Checks that both logs still have the last records that the opposite mirror has copied. Otherwise its runs would pair
    /// unrelated records. Returns the failures by source partition. The relays must know the topics.
    pub(crate) async fn verify(
        &self,
        (source, target): (&mut Relay, &mut Relay),
        all: &[Twins],
    ) -> Result<BTreeMap<PartitionName, Failure>, Failure> {
        // The runs are read before the ends, so that they cannot be ahead of them.
        let runs: Vec<_> = {
            let pages = self.pages(Instant::now()).await?;
            let last = |twins: &Twins| Some(Copies::find(&pages, &twins.source.partition, twins.ids())?.last);
            all.iter().filter_map(|twins| Some((twins, last(twins)?))).collect()
        };
        let (sources, targets): (Vec<_>, Vec<_>) =
            runs.iter().map(|(twins, _)| (&twins.source.partition, &twins.target.partition)).unzip();
        let source_ends = source.edges(sources, Edge::End, Isolation::ReadUncommitted).await;
        let target_ends = target.edges(targets, Edge::End, Isolation::ReadUncommitted).await;
        let mut failures = BTreeMap::new();
        for (twins, run) in runs {
            let attempt = self.attempt(&twins.target.partition);
            let verified = async {
                let is_intact = run.target_end() <= edge(&source_ends, &twins.source.partition, &attempt)?
                    && run.source_end() <= edge(&target_ends, &twins.target.partition, &attempt)?
                    && ends_alike((source, target), twins, run).await.map_err(|error| Failure::of(&attempt, &error))?;
                if is_intact { Ok(()) } else { Err(self.refuse(&twins.target.partition, Refusal::Lost)) }
            };
            failures.extend(verified.await.err().map(|failure| (twins.source.partition.clone(), failure)));
        }
        Ok(failures)
    }

    /// Describes a refusal to mirror into a target partition.
    pub(crate) fn refuse(&self, target: &PartitionName, refusal: Refusal) -> Failure {
        Failure::lasting(format!("cannot {}: {refusal}", self.attempt(target)))
    }

    /// Returns the attempt that the failures of a target partition are reported as.
    pub(crate) fn attempt(&self, (topic, number): &PartitionName) -> String {
        format!("mirror into partition {number} of topic {topic} in {}", self.context.target())
    }
}

impl Reader {
    async fn catch_up(&mut self, attempt: &str) -> Result<(), Failure> {
        let (began, failure) = (Instant::now(), |error| Failure::of(attempt, &error));
        let route = match self.read_at.take().and(self.route.clone()) {
            Some(route) => route,
            None => self.look_up().await.map_err(failure)?,
        };
        let ends = self.relay.edges([&route.partition], Edge::End, Isolation::ReadUncommitted).await;
        let end = edge(&ends, &route.partition, attempt)?;
        let is_recreated = self.route.replace(route.clone()).is_some_and(|known| known.topic_id != route.topic_id);
        if is_recreated || end < self.next {
            (self.next, self.pages) = (Offset::ZERO, Pages::default());
        }
        if self.next == Offset::ZERO && Offset::ZERO < end {
            let starts = self.relay.edges([&route.partition], Edge::Beginning, Isolation::ReadUncommitted).await;
            self.next = edge(&starts, &route.partition, attempt)?;
        }
        read(&mut self.relay, (&route, Isolation::ReadUncommitted), (self.next, end), |batch, decompressor| {
            for record in records(batch, decompressor)? {
                let record = record?;
                self.pages.replay(record.key.unwrap_or_default(), record.value.unwrap_or_default());
            }
            self.next = batch.header().next_offset();
            Ok(true)
        })
        .await
        .map_err(failure)?;
        if self.next < end {
            return Err(Failure::transient(format!("cannot {attempt}: its leader sends no records; check the quotas")));
        }
        self.read_at = Some(began);
        Ok(())
    }

    /// Finds the topic's leader. A missing topic is an error, because the broker that says so may lag. The source connector
    /// creates it.
    async fn look_up(&mut self) -> Result<Route, ClientError> {
        self.relay.refresh(&[&self.topic]).await?;
        self.relay.route(&(self.topic.clone(), 0))
    }
}

/// Returns whether the last records of an opposite run are equal, as far as both logs retain them.
async fn ends_alike((source, target): (&mut Relay, &mut Relay), twins: &Twins, run: Run) -> Result<bool, ClientError> {
    let count = run.count.min(COMPARED_OFFSETS);
    let copies = last_records(source, &twins.source, run.target_end(), count).await?;
    let originals = last_records(target, &twins.target, run.source_end(), count).await?;
    Ok(originals.first_difference(&copies).is_none())
}

async fn last_records(relay: &mut Relay, route: &Route, end: Offset, count: i64) -> Result<Excerpt, ClientError> {
    let start = Offset(end.0 - count);
    let (mut excerpt, log) = (Excerpt::new(start..end), (route, Isolation::ReadUncommitted));
    match read(relay, log, (start, end), |batch, decompressor| excerpt.add(batch, decompressor)).await {
        Err(error) if error.code() != Some(ErrorCode::OffsetOutOfRange) => Err(error),
        _ => Ok(excerpt),
    }
}
