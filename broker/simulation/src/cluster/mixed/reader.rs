//! Reads a replica as a `read_committed` consumer does, and compares it with the model. Offloaded records come from
//! the store, so this checks the tiered log too.

use std::collections::{BTreeMap, BTreeSet};

use ottla_agreement::{Difference, Law, View};
use ottla_records::batches;
use ottla_vocabulary::{Offset, ProducerId};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::{ErrorCode, FetchRequest, FetchResponse, Records};

use super::{DELETE_RETENTION_MS, Feature, Mixed, TOPICS, Witness};
use crate::broken;
use crate::cluster::{Cluster, copy};
use crate::model::{Kept, Violation};

const VERSION: i16 = 12;

/// A replica from its log start to its last stable offset.
pub(super) struct Reading {
    pub(super) view: View,
    pub(super) markers: BTreeSet<Offset>,
}

/// A reading, or the reason why a replica did not serve all its records.
pub(super) type Served = Result<Reading, String>;

impl Mixed {
    /// Reads a broker's replica, and checks it if it is served to its end.
    pub(super) fn compare(&mut self, cluster: &mut Cluster, topic: usize, place: usize) -> Kept<Served> {
        let began = cluster.now().instant;
        let local_start = local_start(cluster, topic, place);
        let served = read(cluster, topic, place, [300, 1 << 20, 1 << 20][self.random.index(3)])?;
        let Ok(reading) = &served else { return Ok(served) };
        let is_slow = DELETE_RETENTION_MS <= cluster.now().instant.since(began).as_millis();
        let witness = &mut cluster.agreement.witnesses[topic];
        let range = &reading.view.range;
        match check(witness, place, reading) {
            Ok(()) => self.tally.compared += 1,
            Err(Difference::Key { expected: None, .. }) if is_slow => {
                return Ok(Err("is read so slowly that a tombstone may have expired meanwhile".to_owned()));
            }
            Err(difference) => {
                broken!("{}: node {} differs from the model in {range:?}: {difference}", TOPICS[topic], place + 1)
            }
        }
        if reading.view.records.range(..local_start).next().is_some() {
            witness.chronicle.features.insert(Feature::Tiering);
        }
        Ok(served)
    }
}

/// Returns the base offset of the first segment on a broker's disk.
pub(super) fn local_start(cluster: &Cluster, topic: usize, place: usize) -> Offset {
    cluster.disk(place).inspect(|image| {
        let folder = copy::folder(image, &format!("{}-0", TOPICS[topic]));
        Offset(copy::segments(image, &folder).next().map_or(0, |(base, _)| base))
    })
}

fn read(cluster: &mut Cluster, topic: usize, place: usize, partition_max_bytes: i32) -> Kept<Served> {
    let name = TOPICS[topic];
    let replica = cluster.agreement.witnesses[topic].replicas.get(&place).filter(|_| !cluster.members[place].is_frozen);
    let Some(mut next) = replica.map(|replica| replica.start) else { return Ok(Err("is not open".to_owned())) };
    let mut reading = Reading { view: View::new(next..next), markers: BTreeSet::new() };
    loop {
        let asked = FetchPartition { fetch_offset: next.0, partition_max_bytes, ..FetchPartition::default() };
        let topics = vec![FetchTopic { topic: name.into(), partitions: vec![asked].into(), ..FetchTopic::default() }];
        let request = FetchRequest { isolation_level: 1, topics: topics.into(), ..FetchRequest::default() };
        let Some(bytes) = cluster.ask(place, &request, VERSION, 1500)? else {
            return Ok(Err(format!("does not answer a fetch at {next}")));
        };
        let response: FetchResponse<'_> = cluster.read(&bytes, VERSION)?;
        let reported = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
        let Some(reported) = reported else { broken!("a Fetch response has no partition") };
        let code = ErrorCode::from_code(reported.error_code);
        let records = if let Some(Records::Bytes(records)) = reported.records { records } else { &[] };
        let aborted = reported.aborted_transactions.iter().flatten();
        let aborted: Vec<_> = aborted.map(|one| (ProducerId(one.producer_id), Offset(one.first_offset))).collect();
        tracing::info!(name, node = place + 1, offset = next.0, ?code, reported.last_stable_offset, ?aborted, "read");
        let fetched = reading.view.on_fetched(records, aborted);
        let fetched = fetched
            .map_err(|error| Violation(format!("{name}: node {} serves a corrupt batch: {error}", place + 1)))?;
        let headers = batches(records).map_while(Result::ok).map(|batch| *batch.header());
        reading.markers.extend(
            headers.filter(|one| one.attributes.is_control() && 0 < one.records_count).map(|one| one.base_offset),
        );
        let after = fetched.unwrap_or(next);
        if code == ErrorCode::None && reported.last_stable_offset <= after.0 {
            reading.view.range.end = after;
            return Ok(Ok(reading));
        }
        if after <= next {
            return Ok(Err(format!("answers a fetch at {next} with {} and no new records", code.name())));
        }
        next = after;
    }
}

/// Checks the last values, and every record that was never under compaction. Notes what the cleaner has removed.
pub(super) fn check(witness: &mut Witness, place: usize, reading: &Reading) -> Result<(), Difference> {
    let range = reading.view.range.clone();
    let mut model = View { range: range.clone(), ..witness.model_for(place).view(range.start) };
    // A replica that lags can lack a value that its leader has replaced by a later one.
    model.records.extend(witness.shown_early(range.end));
    let chronicle = &mut witness.chronicle;
    let copy = View { range: range.start..chronicle.end(), records: reading.view.records.clone() };
    model.range.start = witness.policies.end_of(|policy| policy.compacts).clamp(range.start, range.end);
    model.check(&copy, Law::Records)?;
    model.range.start = range.start;
    model.check(&copy, Law::LastValues)?;

    let last: BTreeMap<_, _> = model.records.iter().map(|(offset, record)| (&record.key, offset)).collect();
    for (offset, record) in model.records.range(range.clone()).filter(|(offset, _)| !copy.records.contains_key(offset))
    {
        chronicle.features.insert(if last[&record.key] == offset {
            Feature::TombstoneExpiry
        } else {
            Feature::Compaction
        });
        chronicle.features.extend(witness.policies.is_compacted_by_default(*offset).then_some(Feature::Defaults));
    }
    let mut markers =
        chronicle.entries.iter().map(|entry| entry.header).filter(|header| header.attributes.is_control());
    if markers.any(|marker| range.contains(&marker.base_offset) && !reading.markers.contains(&marker.base_offset)) {
        chronicle.features.insert(Feature::MarkerExpiry);
    }
    Ok(())
}
