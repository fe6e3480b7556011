//! Reads the first unread record of each partition: how long it has waited, and how large the records near it are.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_advice::group::{Position, Unread};
use ottla_advice::{Gap, PartitionName, Seen};
use ottla_client::Isolation;
use ottla_client::relay::{self, FetchLimits, Found, Route};
use ottla_records::{BatchError, Decompressor};
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset};

use crate::{Observer, gap, seen};

/// What is fetched of each partition. A broker exceeds it only for the first batch of a response.
const PARTITION_BYTES: usize = 32 << 10;

/// The partitions in one fetch.
const PARTITIONS_MAX: usize = 128;

/// The fetches from one leader. Partitions with large batches need one each, so this bounds the traffic.
const FETCHES_MAX: usize = 64;

/// The most that one batch may expand to. Its records are only skimmed, so this bounds the time and not the memory.
const BATCH_BYTES_MAX: u64 = 100 << 20;

const LIMITS: FetchLimits = FetchLimits {
    isolation: Isolation::ReadUncommitted,
    wait: Duration::ZERO,
    bytes_max: PARTITION_BYTES * PARTITIONS_MAX,
    partition_bytes_max: PARTITION_BYTES,
};

/// A partition whose first unread record is not known yet.
struct Wanted {
    route: Route,
    from: Offset,
    end: Offset,
}

impl Observer {
    /// Returns the first unread record of these partitions, or `None` where only transaction markers are left.
    pub(crate) async fn first_unread(
        &mut self,
        lagging: &BTreeMap<&PartitionName, &Position>,
        gaps: &mut Vec<Gap>,
    ) -> BTreeMap<PartitionName, Seen<Option<Unread>>> {
        let mut by_leader: BTreeMap<NodeId, Vec<Wanted>> = BTreeMap::new();
        for (name, position) in lagging {
            let Ok(route) = self.relay.route(name) else { continue };
            let wanted = Wanted { route, from: position.next(), end: position.end };
            by_leader.entry(wanted.route.leader).or_default().push(wanted);
        }
        let (mut found, mut failure) = (BTreeMap::new(), None);
        for (leader, mut wanted) in by_leader {
            // The largest lag comes first, in case the fetches do not suffice.
            wanted.sort_by_key(|one| one.from.0 - one.end.0);
            let mut link = self.relay.lend(leader);
            for _ in 0..FETCHES_MAX {
                let mut some: Vec<Wanted> = wanted.drain(..wanted.len().min(PARTITIONS_MAX)).collect();
                if some.is_empty() {
                    break;
                }
                let at = |one: &Wanted| {
                    (one.route.clone(), relay::Position { offset: one.from, last_epoch: LeaderEpoch::NONE })
                };
                let answers = link.fetch(&some.iter().map(at).collect::<Vec<_>>(), LIMITS).await;
                let Ok(answers) = answers.map_err(|error| failure = Some(error.to_string())) else { break };
                let (mut answers, before) = (answers.into_iter(), some.iter().map(|one| one.from).collect::<Vec<_>>());
                some.retain_mut(|one| {
                    let answer = answers
                        .next()
                        .map(|answer| answer.map_err(|error| error.to_string()).and_then(|found| one.read(&found)));
                    match answer {
                        Some(Ok(None)) => return true,
                        Some(Ok(Some(unread))) => drop(found.insert(one.route.partition.clone(), seen(unread))),
                        Some(Err(error)) => failure = Some(error),
                        None => {}
                    }
                    false
                });
                // An empty response means that a quota throttles us.
                if some.iter().map(|one| one.from).eq(before) {
                    break;
                }
                wanted.extend(some);
            }
            self.relay.take_back(link);
        }
        if found.len() < lagging.len() {
            let what = format!(
                "the age of the unread records in {} of {} partitions",
                lagging.len() - found.len(),
                lagging.len()
            );
            gaps.push(gap(&what, failure.unwrap_or_else(|| "they were not fetched, to limit the traffic".to_owned())));
        }
        found
    }
}

impl Wanted {
    /// Returns what a fetch shows, or `None` if another fetch is needed.
    fn read(&mut self, found: &Found) -> Result<Option<Option<Unread>>, String> {
        let Found::Batches(fetched) = found else { return Err("the log was truncated".to_owned()) };
        let mut decompressor = Decompressor::new();
        let visible = match fetched.visible(&mut decompressor) {
            Ok(visible) => visible,
            Err(BatchError::Partial { .. }) => return Ok(None),
            Err(error) => return Err(error.to_string()),
        };
        let mut records = visible.batches.iter().filter_map(|batch| {
            batch.find_record(&mut decompressor, i32::MAX, BATCH_BYTES_MAX, |offset, _| self.from <= offset).transpose()
        });
        let first = records.next().transpose().map_err(|error| error.to_string())?;
        let Some((offset, written)) = first.filter(|(offset, _)| *offset < self.end) else {
            self.from = visible.next.map_or(self.from, |next| next.offset);
            return Ok((self.end <= self.from).then_some(None));
        };
        let headers = visible.batches.iter().map(|batch| batch.header()).filter(|header| 0 < header.records_count);
        let (bytes, offsets) = headers.fold((0.0, 0.0), |(bytes, offsets), header| {
            (bytes + header.batch_bytes() as f64, offsets + f64::from(header.last_offset_delta) + 1.0)
        });
        Ok(Some(Some(Unread {
            offset,
            written: (0 <= written.0).then_some(written),
            bytes_per_record: bytes / offsets,
        })))
    }
}
