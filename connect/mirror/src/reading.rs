//! Reads a range or the ends of a log, apart from the fetches that copy it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_client::relay::{FetchLimits, Found, Position, Relay, Route};
use ottla_client::{ClientError, Isolation};
use ottla_mirroring::PartitionName;
use ottla_records::{BatchError, BatchView, Decompressor};
use ottla_vocabulary::{LeaderEpoch, Offset};

use crate::report::Failure;

/// The number of empty fetches after which a log is assumed to end. A quota empties only every other fetch.
const EMPTY_FETCHES_MAX: usize = 5;

/// The result of [`Relay::edges`].
pub(crate) type Edges = BTreeMap<PartitionName, Result<Offset, ClientError>>;

/// Passes the visible batches of a range to `visit`, until it returns `false`. Returns whether it never did.
pub(crate) async fn read(
    relay: &mut Relay,
    (route, isolation): (&Route, Isolation),
    (mut offset, end): (Offset, Offset),
    mut visit: impl FnMut(&BatchView<'_>, &mut Decompressor) -> Result<bool, BatchError>,
) -> Result<bool, ClientError> {
    const BYTES_MAX: usize = 1024 * 1024;
    let limits = FetchLimits { isolation, wait: Duration::ZERO, bytes_max: BYTES_MAX, partition_bytes_max: BYTES_MAX };
    let mut decompressor = Decompressor::new();
    let mut empty_fetches = 0;
    while offset < end && empty_fetches < EMPTY_FETCHES_MAX {
        let mut link = relay.lend(route.leader);
        let found = link.fetch(&[(route.clone(), Position { offset, last_epoch: LeaderEpoch::NONE })], limits).await;
        relay.take_back(link);
        let Found::Batches(fetched) = found?.remove(0)? else { break };
        let visible = fetched.visible(&mut decompressor)?;
        for batch in &visible.batches {
            if !visit(batch, &mut decompressor)? {
                return Ok(false);
            }
        }
        match visible.next.filter(|next| offset < next.offset) {
            Some(next) => (offset, empty_fetches) = (next.offset, 0),
            None => empty_fetches += 1,
        }
    }
    Ok(true)
}

pub(crate) fn topics<'a>(partitions: &[&'a PartitionName]) -> Vec<&'a str> {
    Vec::from_iter(partitions.iter().map(|(topic, _)| topic.as_str()).collect::<BTreeSet<_>>())
}

/// Returns a partition's entry, or else the error that stands for all partitions of a broker.
pub(crate) fn edge(edges: &Edges, partition: &PartitionName, attempt: &str) -> Result<Offset, Failure> {
    match edges.get(partition).or_else(|| edges.values().find(|edge| edge.is_err())) {
        Some(Ok(offset)) if Offset::ZERO <= *offset => Ok(*offset),
        Some(Err(error)) => Err(Failure::of(attempt, error)),
        _ => Err(Failure::transient(format!("cannot {attempt}: its leader reports no offset"))),
    }
}
