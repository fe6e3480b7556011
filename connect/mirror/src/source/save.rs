//! Saves the progress of a source task: pages to the runs topic, and then cursors to Connect's offset topic.
//!
//! MirrorMaker's offset syncs are written on the side. They are usually on the source, and a failed source must not keep
//! the last runs from being saved.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_mirroring::PartitionName;
use ottla_mirroring::client::Role;
use ottla_mirroring::copier::Snapshot;
use ottla_mirroring::failback::Claim;
use ottla_mirroring::formats::{KeyValue, OffsetSync};
use ottla_mirroring::offsets::{awaiting_offset, source_offset, source_partition};
use ottla_vocabulary::TopicId;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::gaps::Gaps;
use crate::internal::{InternalTopic, RETRY_PAUSE, Writer};
use crate::report::{Failure, Report};
use crate::{Commit, Context, SettingError};

/// How long no runs are written after the target has refused them for a reason that needs a user.
const REFUSED_PAUSE: Duration = Duration::from_secs(10);
/// How long a stopping task waits for its last offset syncs.
const LAST_SYNCS_WAIT: Duration = Duration::from_secs(1);

/// A snapshot of one partition.
pub(super) struct Unsaved {
    /// The partition's index in its task.
    pub(super) index: usize,
    /// Identifies the copier that the snapshot is from.
    pub(super) session: u64,
    pub(super) source: PartitionName,
    pub(super) target: PartitionName,
    pub(super) snapshot: Snapshot,
    /// The source topic whose first record is awaited, unless a cursor has been saved.
    pub(super) awaited: Option<TopicId>,
}

/// Writes snapshots.
pub(super) struct Saver {
    context: Context,
    /// `None` if offsets are not translated.
    runs: Option<Writer>,
    gaps: Gaps,
    refused_until: Instant,
    /// The last page of each partition since the target has refused runs. An idle partition would not write it again.
    postponed: BTreeMap<PartitionName, KeyValue>,
    /// The last claim that was written for each target partition.
    claims: BTreeMap<PartitionName, Claim>,
    commits: mpsc::Sender<Commit>,
}

/// The offset syncs of a task, by partition and by whether they are for the latest record.
type Syncs = BTreeMap<(PartitionName, bool), OffsetSync>;

/// Writes offset syncs in the background.
pub(super) struct SyncWriter {
    wanted: watch::Sender<Syncs>,
    task: JoinSet<()>,
}

impl Saver {
    pub(super) fn new(context: &Context, commits: mpsc::Sender<Commit>) -> Result<Saver, SettingError> {
        let runs = Writer::new(InternalTopic::runs(context)?, context.endpoint(Role::Writer)?);
        let runs = context.settings.emits_syncs.then_some(runs);
        Ok(Saver {
            context: context.clone(),
            runs,
            gaps: Gaps::new(context)?,
            refused_until: Instant::now(),
            postponed: BTreeMap::new(),
            claims: BTreeMap::new(),
            commits,
        })
    }

    /// Returns whether a save is due even without snapshots.
    pub(super) fn has_pages_due(&self) -> bool {
        !self.postponed.is_empty() && self.refused_until <= Instant::now()
    }

    /// Tries until the snapshots are saved. The task sends only a bounded number of records meanwhile.
    pub(super) async fn save(&mut self, unsaved: &[Unsaved]) {
        let report = self.context.report.clone();
        // A topic that keeps the source's offsets rejects other writers.
        if self.runs.is_some() && !self.context.settings.keeps_offsets {
            let gaps = unsaved.iter().filter_map(|one| Some((&one.target, one.snapshot.gap.as_ref()?))).collect();
            Box::pin(self.gaps.inspect(gaps)).await;
        }
        while report.outcome("save runs", self.write_pages(unsaved).await).is_none() {
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        while report.outcome("save offsets", self.commit(unsaved).await).is_none() {
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    async fn write_pages(&mut self, unsaved: &[Unsaved]) -> Result<(), Failure> {
        let claims = self.new_claims(unsaved);
        let Some(runs) = self.runs.as_mut() else { return Ok(()) };
        let mut pages = Vec::new();
        for one in unsaved {
            pages.extend(one.snapshot.pages.iter().map(|page| (&one.target, page.encode(&one.target))));
        }
        if self.refused_until <= Instant::now() {
            let mut records: Vec<_> = self.gaps.unwritten().collect();
            records.extend(claims.iter().map(|(partition, claim)| claim.encode(partition)));
            records.extend(self.postponed.values().chain(pages.iter().map(|(_, page)| page)).cloned());
            let Err(error) = runs.write(records).await else {
                self.gaps.on_written();
                self.postponed.clear();
                self.claims.extend(claims);
                return Ok(());
            };
            let failure =
                Failure::of(format_args!("write to topic {} in {}", runs.topic.name, self.context.target()), &error);
            // The opposite mirror would return any copy that has no claim.
            if (error.is_retriable() && !error.is_unknown_topic()) || self.context.settings.policy.fails_back() {
                return Err(failure);
            }
            // A user that was set up for MirrorMaker may have no rights to this topic. Its records must flow regardless.
            let skips = |topic| format!(", and may skip those of another writer in topic {topic}");
            let skips = self.gaps.unwritten_topic().map(skips).unwrap_or_default();
            tracing::warn!("{}; until then, translated offsets may repeat records{skips}", failure.text);
            self.refused_until = Instant::now() + REFUSED_PAUSE;
        }
        self.postponed.extend(pages.into_iter().map(|(partition, page)| (partition.clone(), page)));
        Ok(())
    }

    /// Returns the claims that the runs topic lacks. Every mirror writes them, because a failback may not be planned.
    fn new_claims(&self, unsaved: &[Unsaved]) -> BTreeMap<PartitionName, Claim> {
        let (is_import, fails_back) = (self.context.settings.keeps_offsets, self.context.settings.policy.fails_back());
        let claims = unsaved.iter().filter_map(|one| {
            let cursor = one.snapshot.cursor?;
            let claim = Claim { ids: cursor.ids, producer: cursor.producer, is_import, fails_back };
            (self.claims.get(&one.target) != Some(&claim)).then(|| (one.target.clone(), claim))
        });
        claims.collect()
    }

    async fn commit(&self, unsaved: &[Unsaved]) -> Result<(), Failure> {
        let alias = &self.context.settings.policy.source;
        let awaiting = unsaved.iter().filter_map(|one| Some((&one.source, awaiting_offset(one.awaited?))));
        let cursors = unsaved.iter().filter_map(|one| Some((&one.source, source_offset(&one.snapshot.cursor?))));
        let mut latest = BTreeMap::new();
        latest.extend(awaiting.chain(cursors));
        let offsets: Vec<_> =
            latest.into_iter().map(|(name, offset)| (source_partition(alias, name), offset)).collect();
        if offsets.is_empty() {
            return Ok(());
        }
        let (done, result) = oneshot::channel();
        // If the worker has gone, the sender is dropped with the request, which the next line notices.
        let _ = self.commits.send(Commit { offsets, done }).await;
        let result = result.await.unwrap_or_else(|_| Err("the worker has stopped".to_owned()));
        result.map_err(|why| Failure::transient(format!("cannot store source offsets: {why}; check the offset topic")))
    }
}

impl SyncWriter {
    pub(super) fn start(context: &Context) -> Result<SyncWriter, SettingError> {
        let endpoint = context.syncs_endpoint(Role::SourceProducer, Role::TargetProducer)?;
        let writer = Writer::new(InternalTopic::syncs(context)?, endpoint);
        let (wanted, receiver) = watch::channel(Syncs::new());
        let mut task = JoinSet::new();
        task.spawn(write_syncs(writer, receiver, context.report.clone()));
        Ok(SyncWriter { wanted, task })
    }

    /// Replaces syncs that have not been written yet with newer ones.
    pub(super) fn update(&self, syncs: impl Iterator<Item = (bool, OffsetSync)>) {
        let syncs: Syncs = syncs.map(|(is_latest, sync)| ((sync.partition.clone(), is_latest), sync)).collect();
        if !syncs.is_empty() {
            self.wanted.send_modify(|wanted| wanted.extend(syncs));
        }
    }

    /// Waits briefly for the remaining syncs.
    pub(super) async fn finish(mut self) {
        drop(self.wanted);
        let _ = tokio::time::timeout(LAST_SYNCS_WAIT, self.task.join_next()).await;
    }
}

async fn write_syncs(mut writer: Writer, mut wanted: watch::Receiver<Syncs>, report: Report) {
    let mut written = Syncs::new();
    while wanted.changed().await.is_ok() {
        let current = wanted.borrow_and_update().clone();
        let changed = current.iter().filter(|(key, sync)| written.get(*key) != Some(*sync));
        let records: Vec<_> = changed.map(|(_, sync)| sync.encode()).collect();
        let result = writer.write(records).await;
        let failure = |error| Failure::of(format_args!("write to topic {}", writer.topic.name), &error).logged();
        if report.outcome("offset syncs", result.map_err(failure)).is_some() {
            written = current;
        } else {
            tokio::time::sleep(RETRY_PAUSE).await;
            wanted.mark_changed();
        }
    }
}
