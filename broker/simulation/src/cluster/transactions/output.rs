//! A consumer of the copiers' output with `read_committed`.

use std::collections::BTreeSet;

use ottla_records::{Decompressor, batches};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::{FetchRequest, FetchResponse, Records};

use super::OUTPUT;
use super::call::ask;
use crate::broken;
use crate::cluster::{Client, Cluster};
use crate::model::{Kept, Violation};

/// The committed records of a partition from an offset on.
#[derive(Debug)]
pub(super) struct Fetched {
    /// The input and the transaction of each.
    pub(super) copies: Vec<(i64, i64)>,
    /// The offset of the next fetch.
    pub(super) next: i64,
    /// Whether nothing follows, not even an open transaction.
    pub(super) is_all: bool,
}

/// Fetches from any replica and skips aborted transactions, as a consumer does. Returns `None` if the broker does not
/// serve the partition.
pub(super) fn fetch(
    cluster: &mut Cluster,
    routed: Option<&Client>,
    broker: usize,
    partition: i64,
    from: i64,
    bytes_max: i32,
) -> Kept<Option<Fetched>> {
    let data = FetchPartition {
        partition: partition as i32,
        fetch_offset: from,
        partition_max_bytes: bytes_max,
        ..Default::default()
    };
    let topics = vec![FetchTopic { topic: OUTPUT.into(), partitions: vec![data].into(), ..Default::default() }].into();
    let request = FetchRequest { isolation_level: 1, topics, ..Default::default() };
    let Some(bytes) = ask(cluster, routed, broker, &request, 12)? else { return Ok(None) };
    let response: FetchResponse<'_> = cluster.read(&bytes, 12)?;
    let reported = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
    let Some(reported) = reported.filter(|reported| reported.error_code == 0) else { return Ok(None) };
    let Some(Records::Bytes(records)) = reported.records else { return Ok(None) };
    let mut aborted: Vec<_> = reported.aborted_transactions.iter().flatten().collect();
    let (mut copies, mut next, mut skipped) = (Vec::new(), from, BTreeSet::new());
    for batch in batches(records) {
        let batch = batch.map_err(|error| Violation(format!("a consumer gets no batch: {error}")))?;
        let header = batch.header();
        next = header.next_offset().0;
        skipped.extend(aborted.extract_if(.., |one| one.first_offset < next).map(|one| one.producer_id));
        if header.attributes.is_control() {
            skipped.remove(&header.producer_id.0);
        } else if !skipped.contains(&header.producer_id.0) {
            for record in batch.records(&mut Decompressor::new(), 1 << 20).into_iter().flatten().flatten() {
                let number = |bytes: Option<&[u8]>| Some(i64::from_be_bytes(bytes?.try_into().ok()?));
                let Some(copy) = number(record.value).zip(number(record.key)) else {
                    broken!("{OUTPUT}-{partition}@{} holds a record that was never written", header.base_offset);
                };
                copies.push(copy);
            }
        }
    }
    Ok(Some(Fetched { copies, next, is_all: next == reported.high_watermark }))
}
