//! Finds out which records a new retention or a DeleteRecords would delete. It changes nothing.
//!
//! Brokers delete whole segments, and no request of Kafka tells their bounds. Ottla's leaders answer with their own retention
//! code. For Apache Kafka, and for records in tiered storage, the result is an upper bound.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_vocabulary::{NodeId, Offset, Timestamp};
use ottla_wire::ListOffsetsResponse;
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};

use super::Admin;
use super::configs::{Config, Origin, ResourceType};
use super::members::PartitionName;
use crate::connection::Answer;
use crate::consumer::{Edge, OffsetQuery};
use crate::error::ClientError;
use crate::metadata::Missing;

/// How far [`Cut::soon`] looks ahead. By default, brokers check retention this often.
pub const SOON: Duration = Duration::from_secs(300);

/// The keys that decide which records a topic keeps, each with the key of its default for all brokers.
pub const KEYS: [(&str, &str); 3] = [
    ("cleanup.policy", "log.cleanup.policy"),
    ("retention.ms", "log.retention.ms"),
    ("retention.bytes", "log.retention.bytes"),
];

/// The brokers' keys behind `retention.ms` in order of precedence, with their milliseconds.
const UNITS: [(&str, i64); 3] =
    [("log.retention.ms", 1), ("log.retention.minutes", 60_000), ("log.retention.hours", 3_600_000)];

/// The limits of a retention.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Limits {
    /// `retention.ms`.
    pub time: Option<Duration>,
    /// `retention.bytes`.
    pub bytes: Option<u64>,
    /// True if the topic uses tiered storage, whose size the brokers do not report.
    pub is_tiered: bool,
}

/// The records that a DeleteRecords names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Before {
    /// All records.
    End,
    /// Those before the first record of this time or later.
    Time(Timestamp),
    /// Those before this offset.
    Offset(Offset),
}

/// The log of a partition, and the parts of it that a change deletes. The offsets ascend from `start` to `end`, unless a
/// [`Before::Offset`] is beyond the end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Cut {
    /// The log start offset.
    pub start: i64,
    /// The first offset that stays now.
    pub kept: i64,
    /// The first offset that stays for [`SOON`], if writes continue at their recent pace.
    pub soon: i64,
    /// The end of the offsets that are older than the limit, but stay until their segment expires.
    pub overdue: i64,
    /// The high watermark.
    pub end: i64,
    /// The approximate size of the records that go now.
    pub bytes: Option<u64>,
    /// True if `kept` is only an upper bound.
    pub is_bound: bool,
}

/// The cuts of a topic by partition. Partitions without a leader are left out.
pub type Cuts = BTreeMap<i32, Cut>;

/// A leader's answer: the log start after a retention check, the bytes that it removes, and the size of the log.
type Told = BTreeMap<i32, (i64, u64, u64)>;

impl Before {
    /// Returns the time, if the records are named by one.
    pub fn time(self) -> Option<Timestamp> {
        if let Before::Time(time) = self { Some(time) } else { None }
    }
}

impl Cut {
    /// Returns the number of offsets that go now.
    pub fn offsets(&self) -> u64 {
        self.kept.saturating_sub(self.start).try_into().unwrap_or(0)
    }

    /// Returns true if all present records may go soon, and so may those that arrive until then.
    pub fn is_open(&self) -> bool {
        self.start < self.end && self.end <= self.soon
    }

    /// Returns the cut as numbers, for a caller that has to keep it.
    pub fn to_numbers(self) -> [i64; 7] {
        let bytes = self.bytes.and_then(|bytes| bytes.try_into().ok()).unwrap_or(-1);
        [self.start, self.kept, self.soon, self.overdue, self.end, bytes, self.is_bound.into()]
    }

    /// Reverses [`Cut::to_numbers`].
    pub fn from_numbers([start, kept, soon, overdue, end, bytes, is_bound]: [i64; 7]) -> Cut {
        Cut { start, kept, soon, overdue, end, bytes: bytes.try_into().ok(), is_bound: is_bound != 0 }
    }

    /// Estimates the size of the offsets from `start` to `kept` by their share of the log.
    fn share_of(&self, log_bytes: u64) -> u64 {
        (log_bytes as f64 * self.offsets() as f64 / (self.end - self.start).max(1) as f64) as u64
    }
}

/// Returns true if the cuts of an earlier preview of a retention still describe it: no record goes now that they did not
/// announce, and the losses now and within [`SOON`] have at most doubled. The second matters because the brokers' next check
/// may be that far away. Demanding equal cuts would make a busy topic impossible to change.
pub fn still_describe(earlier: &Cuts, present: &Cuts) -> bool {
    let is_similar = |first_kept: fn(&Cut) -> i64| {
        let total = |cuts: &Cuts| cuts.values().map(|cut| i128::from(first_kept(cut)) - i128::from(cut.start)).sum();
        let (was, is): (i128, i128) = (total(earlier), total(present));
        is <= 2 * was
    };
    let is_announced = |(was, is): (&Cut, &Cut)| is.offsets() == 0 || is.kept <= was.soon || was.is_open();
    earlier.keys().eq(present.keys())
        && earlier.values().zip(present.values()).all(is_announced)
        && is_similar(|cut| cut.kept)
        && is_similar(|cut| cut.soon)
}

/// Returns the values of a configuration.
pub fn values_of(configs: &BTreeMap<String, Config>) -> BTreeMap<String, String> {
    configs.iter().filter_map(|(key, config)| Some((key.clone(), config.value.clone()?))).collect()
}

impl Admin {
    /// Returns the values of a topic's configuration after a change, or `None` if it would inherit one of the [`KEYS`] that
    /// cannot be read. The changes have the topic's keys, and `None` removes a value. They are made at `level`: on the topic,
    /// on a broker, or as [`Origin::ClusterDefault`].
    pub async fn values_after(
        &mut self,
        configs: &BTreeMap<String, Config>,
        changes: &BTreeMap<String, Option<String>>,
        level: Origin,
    ) -> Option<BTreeMap<String, String>> {
        let mut values = values_of(configs);
        for (key, change) in changes {
            let Some(config) = configs.get(key).filter(|config| rank(level) <= rank(config.origin)) else { continue };
            let mut inherited = config.synonyms.iter().filter(|(.., origin)| rank(level) < rank(*origin));
            let value = match change {
                Some(value) => Some(value.clone()),
                None if key == "retention.ms" => self.inherited_ms(config, level).await,
                None => inherited.find_map(|(_, value, _)| value.clone()),
            };
            match value {
                Some(value) => values.insert(key.clone(), value),
                None if KEYS.iter().any(|(decisive, _)| decisive == key) => return None,
                None => values.remove(key),
            };
        }
        Some(values)
    }

    /// Returns the records that a DeleteRecords would delete from some partitions of a topic.
    ///
    /// # Errors
    /// See [`Admin::offsets`].
    pub async fn deletion_cuts(&mut self, topic: &str, numbers: &[i32], before: Before) -> Result<Cuts, ClientError> {
        let mut cuts = self.uncut(topic, numbers).await?;
        let first = match before {
            Before::Time(time) => self.first_since(topic, &cuts, time).await?,
            Before::Offset(offset) => cuts.keys().map(|number| (*number, offset.0)).collect(),
            Before::End => cuts.iter().map(|(number, cut)| (*number, cut.end)).collect(),
        };
        let told = self.ask_leaders(topic, &cuts, Limits::default()).await;
        let sizes = self.sizes(topic, &cuts, &told).await;
        for (number, cut) in &mut cuts {
            let kept = first[number].max(cut.start);
            *cut = Cut { kept, soon: kept, overdue: kept, ..*cut };
            cut.bytes = sizes.get(number).map(|size| cut.share_of(*size));
        }
        Ok(cuts)
    }

    /// Returns the records that a retention would delete from some partitions of a topic.
    ///
    /// # Errors
    /// See [`Admin::offsets`].
    pub async fn retention_cuts(
        &mut self,
        topic: &str,
        numbers: &[i32],
        limits: Limits,
        now: Timestamp,
    ) -> Result<Cuts, ClientError> {
        let ago = |age: Duration| Timestamp(now.0.saturating_sub(signed(age.as_millis())).max(0));
        let logs = self.uncut(topic, numbers).await?;
        let told = self.ask_leaders(topic, &logs, limits).await;
        let mut sizes = self.sizes(topic, &logs, &told).await;
        sizes.retain(|number, _| told.contains_key(number) || !limits.is_tiered);
        // A log that grows loses the same records as one whose limit shrinks by that much.
        let recent = self.first_since(topic, &logs, ago(SOON)).await?;
        let growth = sizes
            .iter()
            .map(|(number, size)| size.saturating_sub(Cut { kept: recent[number], ..logs[number] }.share_of(*size)));
        let bytes = limits.bytes.map(|bytes| bytes.saturating_sub(growth.max().unwrap_or(0)));
        let ahead = Limits { time: limits.time.map(|time| time.saturating_sub(SOON)), bytes, ..limits };
        let told_ahead = self.ask_leaders(topic, &logs, ahead).await;
        let (mut young, mut young_ahead) = Default::default();
        if let Some((time, sooner)) = limits.time.zip(ahead.time) {
            young = self.first_since(topic, &logs, ago(time)).await?;
            young_ahead = self.first_since(topic, &logs, ago(sooner)).await?;
        }
        let cut = |(number, log): (&i32, &Cut)| {
            let size = sizes.get(number).copied();
            let first = |young: &BTreeMap<i32, i64>| young.get(number).copied().unwrap_or(log.start);
            // Without a leader's answer, any segment may go that has only old records, and any of a log that is too large.
            let is_large = |limits: Limits| limits.bytes.is_some_and(|bytes| size.is_none_or(|size| bytes < size));
            let start_under = |limits, told: &Told, young| match told.get(number) {
                Some((start, ..)) => *start,
                None if is_large(limits) => log.end,
                None => first(young),
            };
            let kept = start_under(limits, &told, &young).max(log.start);
            let soon = start_under(ahead, &told_ahead, &young_ahead).max(kept);
            let cut = Cut { kept, soon, overdue: first(&young).max(soon), end: log.end.max(soon), ..*log };
            let estimate = size.filter(|_| !is_large(limits)).map(|size| cut.share_of(size));
            let removed = told.get(number).map(|(_, removed, _)| *removed);
            (*number, Cut { bytes: removed.or(estimate), is_bound: removed.is_none(), ..cut })
        };
        Ok(logs.iter().map(cut).collect())
    }

    /// Returns the logs of those of these partitions that have a leader, with nothing cut.
    ///
    /// # Errors
    /// See [`Admin::offsets`].
    pub async fn uncut(&mut self, topic: &str, numbers: &[i32]) -> Result<Cuts, ClientError> {
        self.leaders.refresh(&[topic], Missing::StaysMissing).await?;
        let mut led = names(topic, numbers);
        led.retain(|name| self.leaders.leader(name).is_ok());
        let starts = self.offsets(&led, OffsetQuery::Edge(Edge::Beginning)).await?;
        let ends = self.offsets(&led, OffsetQuery::Edge(Edge::End)).await?;
        let log = |(name, Offset(start)): (PartitionName, Offset)| {
            let end = ends.get(&name)?.0.max(start);
            Some((name.1, Cut { start, kept: start, soon: start, overdue: start, end, ..Cut::default() }))
        };
        Ok(starts.into_iter().filter_map(log).collect())
    }

    /// Returns the `retention.ms` below a level. The key's synonyms leave out the brokers' limits in minutes and hours.
    async fn inherited_ms(&mut self, config: &Config, level: Origin) -> Option<String> {
        self.leaders.refresh(&[], Missing::StaysMissing).await.ok()?;
        let broker = self.leaders.brokers().keys().next()?.to_string();
        let mut known = config.synonyms.clone();
        for (key, config) in self.config(ResourceType::Broker, &broker).await.unwrap_or_default() {
            known.push((key, config.value, config.origin));
            known.extend(config.synonyms);
        }
        milliseconds(&known, level).map(|millis| millis.to_string())
    }

    /// Returns the offset of the first record since a time in each log, or the log's end.
    async fn first_since(
        &mut self,
        topic: &str,
        logs: &Cuts,
        time: Timestamp,
    ) -> Result<BTreeMap<i32, i64>, ClientError> {
        let found = self.offsets(&names(topic, logs.keys()), OffsetQuery::Time(time)).await?;
        let first = |number, log: &Cut| found.get(&(topic.to_owned(), number)).map_or(log.end, |at| at.0.min(log.end));
        Ok(logs.iter().map(|(number, log)| (*number, first(*number, log))).collect())
    }

    /// Asks each leader once what these limits would remove. Partitions without an answer are left out.
    async fn ask_leaders(&mut self, topic: &str, logs: &Cuts, limits: Limits) -> Told {
        let query = |partition_index| ListOffsetsPartition { partition_index, timestamp: -1, ..Default::default() };
        let requests = self.led(topic, logs.keys()).into_iter().map(|(leader, numbers)| {
            let topic = ListOffsetsTopic { name: topic.into(), partitions: numbers.into_iter().map(query).collect() };
            let request = ListOffsetsRequest {
                replica_id: NodeId::NONE.0,
                topics: vec![topic].into(),
                previews_retention: true,
                retention_ms: limits.time.map_or(-1, |time| signed(time.as_millis())),
                retention_bytes: limits.bytes.map_or(-1, |bytes| signed(bytes.into())),
                ..Default::default()
            };
            (leader, request)
        });
        self.call_brokers(requests.collect(), read_told).await.into_values().flatten().flatten().collect()
    }

    /// Returns the local sizes of logs. Where the leader has not told one, it takes the right to describe the cluster.
    async fn sizes(&mut self, topic: &str, logs: &Cuts, told: &Told) -> BTreeMap<i32, u64> {
        let mut sizes: BTreeMap<i32, u64> = told.iter().map(|(number, (.., size))| (*number, *size)).collect();
        let untold = self.led(topic, logs.keys().filter(|number| !told.contains_key(number)));
        for (leader, directories) in self.log_directories_of(&untold.keys().copied().collect()).await {
            let replicas = directories.into_iter().flatten().flat_map(|directory| directory.replicas);
            let led = replicas.filter(|((name, number), _)| name == topic && untold[&leader].contains(number));
            sizes.extend(led.map(|((_, number), size)| (number, size)));
        }
        sizes
    }

    /// Groups partitions by their leaders as of the last lookup.
    fn led<'a>(&self, topic: &str, numbers: impl IntoIterator<Item = &'a i32>) -> BTreeMap<NodeId, BTreeSet<i32>> {
        let mut led: BTreeMap<NodeId, BTreeSet<i32>> = BTreeMap::new();
        for name in names(topic, numbers) {
            if let Ok(leader) = self.leaders.leader(&name) {
                led.entry(leader.node).or_default().insert(name.1);
            }
        }
        led
    }
}

/// Returns the place of an origin in the order of precedence.
fn rank(origin: Origin) -> u8 {
    match origin {
        Origin::Dynamic(ResourceType::Topic) => 0,
        Origin::Dynamic(_) => 1,
        Origin::ClusterDefault => 2,
        Origin::Static | Origin::Default | Origin::Unknown => 3,
    }
}

/// Returns the limit that the brokers' values below a level amount to.
pub(crate) fn milliseconds(known: &[(String, Option<String>, Origin)], level: Origin) -> Option<i64> {
    UNITS.iter().find_map(|(wanted, unit)| {
        let mut below = known.iter().filter(|(key, _, origin)| key == wanted && rank(level) < rank(*origin));
        Some(below.find_map(|(_, value, _)| value.as_ref())?.parse::<i64>().ok()?.saturating_mul(*unit))
    })
}

fn names<'a>(topic: &str, numbers: impl IntoIterator<Item = &'a i32>) -> BTreeSet<PartitionName> {
    numbers.into_iter().map(|number| (topic.to_owned(), *number)).collect()
}

fn signed(number: u128) -> i64 {
    number.try_into().unwrap_or(i64::MAX)
}

fn read_told(answer: &Answer<'_>) -> Result<Told, ClientError> {
    let response: ListOffsetsResponse<'_> = answer.read()?;
    let partitions = response.topics.iter().flat_map(|topic| Vec::from_iter(&topic.partitions));
    let told = partitions.filter(|one| one.error_code == 0).filter_map(|one| {
        Some((one.partition_index, (one.offset, one.removed_bytes.try_into().ok()?, one.log_bytes.try_into().ok()?)))
    });
    Ok(told.collect())
}
