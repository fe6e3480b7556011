//! Finds the offsets at which `ottla consume` begins without a group.

use std::collections::{BTreeMap, BTreeSet, BinaryHeap, VecDeque};

use anyhow::{Result, ensure};
use ottla_client::admin::members::PartitionName;
use ottla_client::{Admin, Consumer, ConsumerSettings, Edge, OffsetQuery, Offsets, Start};
use ottla_vocabulary::{Offset, Timestamp};

use crate::values;

/// Where reading begins in each partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Position {
    /// At one of its ends.
    Edge(Edge),
    /// At this offset.
    At(i64),
    /// At this offset, or at the nearer end of a partition that does not have it.
    Nearest(i64),
    /// This many offsets after the beginning.
    AfterBeginning(i64),
    /// This many offsets before the end.
    BeforeEnd(i64),
    /// At the first record of this time or later.
    Time(Timestamp),
    /// At the first of its records that are among this many newest ones of all partitions.
    Last(usize),
}

/// The newest records of a partition, oldest first.
type Tail = VecDeque<(Timestamp, Offset)>;

impl Position {
    /// Parses an offset as kcat, rpk and Kafka's script write it.
    pub(super) fn parse(text: &str) -> Option<Position> {
        let number = |digits: &str| digits.parse::<i64>().ok().filter(|number| 0 <= *number);
        let time = |time: &str| match number(time) {
            // rpk takes ten digits as seconds.
            Some(seconds) if text.starts_with('@') && time.len() == 10 => Some(Timestamp(seconds * 1000)),
            Some(millis) => Some(Timestamp(millis)),
            None => {
                time.strip_prefix('-').map_or(values::time(time), |ago| values::duration(ago).map(values::ago)).ok()
            }
        };
        match (text, text.split_at_checked(1)) {
            ("beginning" | "start" | "earliest" | "oldest", _) => Some(Position::Edge(Edge::Beginning)),
            ("end" | "latest" | "newest", _) => Some(Position::Edge(Edge::End)),
            (_, Some(("-", count))) => number(count).map(Position::BeforeEnd),
            (_, Some(("+", count))) => number(count).map(Position::AfterBeginning),
            (_, Some(("@", rest))) => time(rest).map(Position::Time),
            _ => text.strip_prefix("s@").map_or(number(text).map(Position::At), |rest| time(rest).map(Position::Time)),
        }
    }
}

/// Returns the offset of a position in each of these partitions.
pub(super) async fn find(
    admin: &mut Admin,
    (addresses, settings): (&[String], &ConsumerSettings),
    partitions: &BTreeSet<PartitionName>,
    position: Position,
) -> Result<Offsets> {
    let firsts = admin.offsets(partitions, OffsetQuery::Edge(Edge::Beginning)).await?;
    let ends = admin.visible_offsets(partitions, OffsetQuery::Edge(Edge::End), settings.isolation).await?;
    let each = |choose: &dyn Fn(i64, i64) -> i64| -> Offsets {
        let bounds = firsts.iter().zip(ends.values());
        bounds
            .map(|((name, first), end)| (name.clone(), Offset(choose(first.0, end.0).min(end.0).max(first.0))))
            .collect()
    };
    ensure!(
        firsts.len() == partitions.len() && ends.len() == partitions.len(),
        "a partition has no offsets yet; try again"
    );
    Ok(match position {
        Position::Edge(Edge::Beginning) => firsts,
        Position::Edge(Edge::End) => ends,
        Position::AfterBeginning(count) => each(&|first, _| first.saturating_add(count)),
        Position::Nearest(offset) => each(&|_, _| offset),
        Position::BeforeEnd(count) => each(&|_, end| end - count),
        Position::Time(time) => admin.offsets_from(partitions, time).await?,
        Position::At(offset) => {
            // An offset within an open transaction is valid too.
            let ends = admin.offsets(partitions, OffsetQuery::Edge(Edge::End)).await?;
            for (((topic, number), first), end) in firsts.iter().zip(ends.values()) {
                ensure!(
                    (first.0..=end.0).contains(&offset),
                    "--offset must be from {first} to {end} in partition {number} of {topic} (got {offset}); --partition reads only one"
                );
            }
            partitions.iter().map(|name| (name.clone(), Offset(offset))).collect()
        }
        Position::Last(count) => newest(tails(addresses, settings, (&firsts, &ends), count).await?, ends, count),
    })
}

/// Returns the last `count` records of each partition. Compaction and transactions leave offsets without a record, so the
/// range that is read grows until it has enough.
async fn tails(
    addresses: &[String],
    settings: &ConsumerSettings,
    (firsts, ends): (&Offsets, &Offsets),
    count: usize,
) -> Result<BTreeMap<PartitionName, Tail>> {
    let mut tails: BTreeMap<PartitionName, Tail> = BTreeMap::new();
    let mut lacking: Offsets = ends.clone();
    lacking.retain(|name, end| firsts[name] < *end && 0 < count);
    let mut width = i64::try_from(count).unwrap_or(i64::MAX);
    while !lacking.is_empty() {
        let from = |name: &PartitionName| Offset((ends[name].0 - width).max(firsts[name].0));
        let starts = lacking.keys().map(|name| (name.clone(), Start::At(from(name)))).collect();
        let mut consumer = Consumer::read(addresses, settings.clone(), starts).await?;
        tails.extend(lacking.keys().map(|name| (name.clone(), Tail::new())));
        while !consumer.has_reached(&lacking) {
            let records = consumer.next().await?;
            let Some(name) = records.first().map(|record| (record.topic.to_string(), record.partition)) else {
                continue;
            };
            let end = ends[&name];
            let tail = tails.entry(name).or_default();
            tail.extend(
                records.iter().filter(|record| record.offset < end).map(|record| (record.timestamp, record.offset)),
            );
            tail.drain(..tail.len().saturating_sub(count));
        }
        lacking.retain(|name, _| tails[name].len() < count && firsts[name] < from(name));
        width = width.saturating_mul(4);
    }
    Ok(tails)
}

/// Moves the starts back from the ends by `count` records, each time in the partition whose previous record is the newest.
fn newest(mut tails: BTreeMap<PartitionName, Tail>, mut starts: Offsets, count: usize) -> Offsets {
    let mut candidates: BinaryHeap<_> =
        tails.iter_mut().filter_map(|(name, tail)| Some((tail.pop_back()?, name, tail))).collect();
    for _ in 0..count {
        let Some(((_, offset), name, tail)) = candidates.pop() else { break };
        starts.insert(name.clone(), offset);
        candidates.extend(tail.pop_back().map(|previous| (previous, name, tail)));
    }
    starts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offsets_are_read_as_other_tools_write_them() {
        for (text, expected) in [
            ("7", Position::At(7)),
            ("-7", Position::BeforeEnd(7)),
            ("+7", Position::AfterBeginning(7)),
            ("s@1700000000", Position::Time(Timestamp(1_700_000_000))),
            ("@1700000000", Position::Time(Timestamp(1_700_000_000_000))),
            ("@1970-01-02", Position::Time(Timestamp(86_400_000))),
        ] {
            assert_eq!(Position::parse(text).unwrap(), expected);
        }
        for text in ["", "--7", "é", "e@5", "1:5", "@-1h:end", "json"] {
            assert!(Position::parse(text).is_none(), "{text}");
        }
    }
}
