//! Compares the replicas of one partition: where they end, where they start, and the records in between.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Result, ensure};
use ottla_agreement::Law;
use ottla_agreement::scan::{Copies, Divergence, Fetched, scan};
use ottla_client::admin::members::PartitionName;
use ottla_client::{OffsetQuery, Partition};
use ottla_vocabulary::{NodeId, Offset, Timestamp};

use super::Arguments;
use super::brokers::{Brokers, Edges};
use crate::{hints, values};

/// How much earlier than by this machine's clock a broker may let records expire.
const CLOCK_SKEW_MAX: Duration = Duration::from_secs(3600);

/// The records that a topic's settings let a replica remove.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Cleanup {
    pub(crate) law: Law,
    /// The age below which retention certainly keeps a record; `None` if there is no such age.
    pub(crate) kept_for: Option<Duration>,
}

/// Replicas that differ from the others, or that were not compared.
#[derive(Debug)]
pub(super) struct Finding {
    pub(super) differs: bool,
    pub(super) brokers: Vec<NodeId>,
    pub(super) offset: Option<Offset>,
    pub(super) key: Option<Vec<u8>>,
    pub(super) detail: String,
}

/// The comparison of one partition.
struct Comparison<'a> {
    brokers: &'a mut Brokers,
    name: &'a PartitionName,
    /// The replicas that have no finding so far.
    replicas: Vec<(NodeId, Edges)>,
    findings: Vec<Finding>,
}

impl Cleanup {
    /// The settings that decide it.
    pub(super) const KEYS: [&str; 3] = ["cleanup.policy", "retention.ms", "retention.bytes"];

    /// Reads the settings of a topic.
    pub(crate) fn of(settings: &BTreeMap<String, String>, was_compacted: bool) -> Cleanup {
        let [policy, millis, bytes] = Cleanup::KEYS.map(|key| settings.get(key).map_or("", |value| value.trim()));
        let limit = |value: &str| value.parse::<u64>().ok().filter(|_| policy.contains("delete"));
        let age = limit(millis).map_or(Duration::MAX, Duration::from_millis);
        Cleanup {
            law: if was_compacted || policy.contains("compact") { Law::LastValues } else { Law::Records },
            kept_for: age.checked_sub(CLOCK_SKEW_MAX).filter(|_| limit(bytes).is_none()),
        }
    }
}

impl Finding {
    /// Returns the finding that these replicas were not compared; all of them if none is named.
    pub(super) fn not_compared(brokers: Vec<NodeId>, detail: String) -> Finding {
        Finding { differs: false, brokers, offset: None, key: None, detail }
    }

    fn at(offset: Offset, brokers: Vec<NodeId>, detail: String) -> Finding {
        Finding { differs: true, brokers, offset: Some(offset), key: None, detail }
    }
}

/// Compares the replicas that can be read, and returns no findings if all replicas agree.
pub(super) async fn compare(
    brokers: &mut Brokers,
    name: &PartitionName,
    partition: &Partition,
    cleanup: Cleanup,
    arguments: &Arguments,
) -> Result<Vec<Finding>> {
    ensure!(partition.leader != NodeId::NONE, "the partition has no leader");
    let mut comparison = Comparison { brokers, name, replicas: Vec::new(), findings: Vec::new() };
    for &broker in BTreeSet::from_iter(&partition.replicas) {
        if !partition.in_sync.contains(&broker) {
            comparison.findings.push(Finding::not_compared(vec![broker], "the replica is down or not in sync".into()));
            continue;
        }
        match comparison.brokers.edges(broker, name, Offset::ZERO).await {
            Ok(edges) => comparison.replicas.push((broker, edges)),
            Err(error) => comparison.on_unreadable(broker, &error),
        }
    }
    let end = comparison.compare_ends().await;
    if let Some(age) = cleanup.kept_for {
        comparison.compare_starts(age).await?;
    }
    let since = match arguments.since.filter(|_| cleanup.law == Law::Records) {
        Some(time) => comparison.first_since(time).await?.unwrap_or(end),
        None => Offset::ZERO,
    };
    while 1 < comparison.replicas.len() {
        let start = comparison.replicas.iter().fold(since, |start, (_, edges)| start.max(edges.start));
        match scan(&mut comparison, start..end, cleanup.law, arguments.max_keys as usize).await {
            Ok(None) => break,
            Ok(Some(divergence)) => comparison.on_divergence(divergence),
            Err((copy, error)) => {
                let (broker, _) = comparison.replicas.remove(copy);
                comparison.on_unreadable(broker, &error);
            }
        }
    }
    Ok(comparison.findings)
}

impl Comparison<'_> {
    /// Returns the highest last stable offset, and reports the replicas that do not reach it.
    async fn compare_ends(&mut self) -> Offset {
        let furthest = self.replicas.iter().copied().max_by_key(|(_, edges)| edges.last_stable);
        let Some((other, Edges { last_stable: end, high_watermark, .. })) = furthest else { return Offset::ZERO };
        for (broker, edges) in std::mem::take(&mut self.replicas) {
            let edges =
                if end <= edges.last_stable { Ok(edges) } else { self.brokers.edges(broker, self.name, end).await };
            match edges {
                Ok(edges) if end <= edges.last_stable => self.replicas.push((broker, edges)),
                // The same records below the high watermark would give the same last stable offset.
                Ok(edges) if high_watermark <= edges.high_watermark => {
                    let detail = format!("has an open transaction here, which broker {other} does not have");
                    self.findings.push(Finding::at(edges.last_stable, vec![broker], detail));
                }
                Ok(edges) => {
                    let detail = format!("its high watermark stays at {}, behind broker {other}", edges.high_watermark);
                    self.findings.push(Finding::not_compared(vec![broker], detail));
                }
                Err(error) => self.on_unreadable(broker, &error),
            }
        }
        end
    }

    /// Reports the replicas that start after a record that is too young for retention.
    async fn compare_starts(&mut self, kept_for: Duration) -> Result<()> {
        if self.replicas.windows(2).all(|pair| pair[0].1.start == pair[1].1.start) {
            return Ok(());
        }
        let Some(kept) = self.first_since(values::ago(kept_for)).await? else { return Ok(()) };
        for (broker, edges) in self.replicas.extract_if(.., |(_, edges)| kept < edges.start) {
            let detail = format!("starts only at offset {}, although retention keeps this record", edges.start);
            self.findings.push(Finding::at(kept, vec![broker], detail));
        }
        Ok(())
    }

    /// Returns the offset of the leader's first record at or after a time.
    async fn first_since(&mut self, time: Timestamp) -> Result<Option<Offset>> {
        let query = OffsetQuery::Time(time.max(Timestamp(0)));
        Ok(self.brokers.admin.offsets([self.name], query).await?.remove(self.name))
    }

    fn on_unreadable(&mut self, broker: NodeId, error: &anyhow::Error) {
        self.findings.push(Finding::not_compared(vec![broker], hints::message(error)));
    }

    /// Reports each group of replicas that show the same at the place of a divergence.
    fn on_divergence(&mut self, divergence: Divergence) {
        match divergence {
            Divergence::Record { offset, contents } => {
                for (content, brokers) in self.take_grouped(contents) {
                    let absent = "shows no record here; if the topic was ever compacted, add --once-compacted";
                    let detail =
                        content.map_or(absent.into(), |hash| format!("shows a record with the hash {hash:016x}"));
                    self.findings.push(Finding::at(offset, brokers, detail));
                }
            }
            Divergence::Key { key, values } => {
                for (offset, brokers) in self.take_grouped(values) {
                    let detail =
                        if offset.is_some() { "has the key's last value here" } else { "has no value for the key" };
                    self.findings.push(Finding {
                        differs: true,
                        brokers,
                        offset,
                        key: Some(key.clone()),
                        detail: detail.into(),
                    });
                }
            }
        }
    }

    /// Takes all replicas out of the comparison, grouped by their states.
    fn take_grouped<State: Ord>(&mut self, states: Vec<State>) -> BTreeMap<State, Vec<NodeId>> {
        let mut groups: BTreeMap<State, Vec<NodeId>> = BTreeMap::new();
        for (state, (broker, _)) in states.into_iter().zip(self.replicas.drain(..)) {
            groups.entry(state).or_default().push(broker);
        }
        groups
    }
}

impl Copies for Comparison<'_> {
    type Error = anyhow::Error;

    fn count(&self) -> usize {
        self.replicas.len()
    }

    async fn fetch(&mut self, copy: usize, offset: Offset) -> Result<Fetched> {
        self.brokers.read(self.replicas[copy].0, self.name, offset).await
    }
}
