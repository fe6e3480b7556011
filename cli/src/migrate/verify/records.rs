//! Compares the two leaders of each partition with the scan of `ottla compare-replicas`, up to the cut-over.

use anyhow::{Context, Result};
use ottla_agreement::Difference;
use ottla_agreement::scan::{Copies, Divergence, Fetched, scan};
use ottla_client::admin::members::PartitionName;
use ottla_client::{NodeId, Offset, OffsetQuery, Timestamp};
use ottla_config::catalogue::IMPORT_KEY;
use ottla_mirroring::migration::{Stage, Status};

use super::{Comparison, Pair};
use crate::compare_replicas::brokers::Brokers;
use crate::output::{Unit, count, progress};
use crate::values;

/// The most keys in memory, at about 32 bytes each. A compacted partition that needs more is read several times.
const KEYS_MAX: usize = 8_000_000;
/// The most comparisons of a partition whose leaders keep changing.
const ATTEMPTS_MAX: usize = 3;
const SIDES: [&str; 2] = ["the old cluster", "the new cluster"];

/// One partition on both clusters, the old one first.
struct Leaders<'a> {
    name: PartitionName,
    clusters: [&'a mut Brokers; 2],
    ids: [NodeId; 2],
    /// The highest last stable offsets so far.
    ends: [Offset; 2],
}

#[derive(Default)]
struct Outcome {
    /// The kind and the detail of each difference.
    differences: Vec<(&'static str, String)>,
    lag: i64,
    /// The offsets before the copy's start that the old cluster has, and that retention may have deleted at any time.
    missing: i64,
}

/// Compares the records of all partitions, and notes each topic's lag.
pub(super) async fn compare(comparison: &mut Comparison, pairs: &[Pair], status: &Status) {
    let Comparison { old, new, findings, .. } = comparison;
    let bar = progress(Some(pairs.iter().map(|pair| pair.numbers().len() as u64).sum()), Unit::Items("partitions"));
    for pair in pairs {
        let topic = &pair.old.name;
        if status.topics.get(topic).is_some_and(|topic| topic.stage == Stage::Conflict) {
            findings.differs("topic", topic, "the new cluster's topic of this name is not a copy");
            continue;
        }
        let mut lag = 0;
        let mut missing = 0;
        for number in pair.numbers() {
            let mut leaders = Leaders {
                name: (topic.clone(), number),
                clusters: [&mut *old, &mut *new],
                ids: [&pair.old, &pair.new].map(|topic| topic.partitions[number as usize].leader),
                ends: [Offset::ZERO; 2],
            };
            let result = Box::pin(leaders.compare_steadily(pair, pair.cut_over(status, number))).await;
            let name = format!("{topic}-{number}");
            let outcome = findings.checked("record", &name, result).unwrap_or_default();
            for (kind, detail) in outcome.differences {
                findings.differs(kind, &name, detail);
            }
            lag += outcome.lag;
            missing += outcome.missing;
            bar.inc(1);
        }
        if 0 < lag {
            findings.note("lag", topic, format!("the copy is {} behind", count(lag as usize, "offset")));
        }
        if 0 < missing {
            let offsets = count(missing as usize, "offset");
            findings.note("topic", topic, format!("the copy starts {offsets} later, which its retention may explain"));
        }
    }
}

impl Leaders<'_> {
    /// Compares the partition, and does so again if a new leader may have caused the findings.
    async fn compare_steadily(&mut self, pair: &Pair, cut_over: Option<Offset>) -> Result<Outcome> {
        for _ in 1..ATTEMPTS_MAX {
            let result = Box::pin(self.compare(pair, cut_over)).await;
            if result.as_ref().is_ok_and(|outcome| outcome.differences.is_empty()) {
                return result;
            }
            let before = self.ids;
            for (cluster, id) in self.clusters.iter_mut().zip(&mut self.ids) {
                let topic = cluster.admin.topic(&self.name.0).await?;
                let leader = topic.and_then(|topic| Some(topic.partitions.get(self.name.1 as usize)?.leader));
                *id = leader.context("the topic was deleted")?;
            }
            if before == self.ids {
                return result;
            }
        }
        Box::pin(self.compare(pair, cut_over)).await
    }

    async fn compare(&mut self, pair: &Pair, cut_over: Option<Offset>) -> Result<Outcome> {
        // In this order, a growing copy never seems to be ahead.
        let new = self.clusters[1].edges(self.ids[1], &self.name, Offset::ZERO).await.context(SIDES[1])?;
        let old = self.clusters[0].edges(self.ids[0], &self.name, Offset::ZERO).await.context(SIDES[0])?;
        self.ends = [old.last_stable, new.last_stable];
        let copied = cut_over.unwrap_or(new.high_watermark);
        let mut outcome = Outcome::default();
        if pair.is_importing {
            outcome.lag = (old.high_watermark.0 - copied.max(old.start).0).max(0);
        } else if copied < old.high_watermark {
            let last = old.high_watermark.0 - 1;
            outcome
                .differences
                .push(("late", format!("the old cluster has offsets {copied} to {last} beyond the cut-over")));
        }
        if new.high_watermark < copied {
            let detail = format!("the copy ends at offset {}, before its cut-over at {copied}", new.high_watermark);
            outcome.differences.push(("topic", detail));
        }
        if pair.is_importing && old.high_watermark < copied && self.is_importing().await? {
            let detail =
                format!("the copy ends at offset {copied}, beyond the old cluster's end at {}", old.high_watermark);
            outcome.differences.push(("topic", detail));
        }
        // Kafka Streams deletes the records of these topics once it has read them.
        let is_purged = !pair.is_importing && self.name.0.ends_with("-repartition");
        if let Some(age) = pair.cleanup.kept_for.filter(|_| old.start < new.start && !is_purged) {
            let query = OffsetQuery::Time(values::ago(age).max(Timestamp(0)));
            let kept = self.clusters[0].admin.offsets([&self.name], query).await?.remove(&self.name);
            if let Some(kept) = kept.filter(|kept| *kept < new.start) {
                let detail =
                    format!("the copy starts only at offset {}, although retention keeps offset {kept}", new.start);
                outcome.differences.push(("topic", detail));
            }
        }
        if pair.cleanup.kept_for.is_none() && !is_purged {
            outcome.missing = (new.start.min(old.high_watermark).0 - old.start.0).max(0);
        }
        let range = old.start.max(new.start)..copied.min(old.last_stable).min(new.last_stable);
        let scanned = Box::pin(scan(self, range, pair.cleanup.law, KEYS_MAX)).await;
        outcome.differences.extend(scanned.map_err(|(copy, error)| error.context(SIDES[copy]))?.map(describe));
        Ok(outcome)
    }

    /// Returns whether the copy still imports. It may have been cut over since the command began.
    async fn is_importing(&mut self) -> Result<bool> {
        let config = self.clusters[1].admin.topic_config(&self.name.0).await?;
        Ok(config.get(IMPORT_KEY).is_some_and(|entry| entry.value.as_deref() == Some("true")))
    }
}

impl Copies for Leaders<'_> {
    type Error = anyhow::Error;

    fn count(&self) -> usize {
        self.clusters.len()
    }

    fn end(&self, copy: usize) -> Option<Offset> {
        Some(self.ends[copy])
    }

    async fn fetch(&mut self, copy: usize, offset: Offset) -> Result<Fetched> {
        let fetched = self.clusters[copy].read(self.ids[copy], &self.name, offset).await?;
        self.ends[copy] = self.ends[copy].max(fetched.range.end);
        Ok(fetched)
    }
}

fn describe(divergence: Divergence) -> (&'static str, String) {
    match divergence {
        Divergence::Record { offset, contents } => match contents.iter().position(Option::is_none) {
            Some(copy) => {
                let hint = "if the topic was ever compacted, add --once-compacted";
                ("record", format!("{} has no record at offset {offset}; {hint}", SIDES[copy]))
            }
            None => ("record", Difference::Changed(offset).to_string()),
        },
        Divergence::Key { key, values } => {
            ("key", Difference::Key { key, expected: values[0], found: values[1] }.to_string())
        }
    }
}
