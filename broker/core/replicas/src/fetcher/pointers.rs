//! Turns the pointers of a response into records, in the lane of diskless topics.

use std::collections::BTreeMap;

use ottla_parcels::{ParcelId, Pointer, unpack};
use ottla_vocabulary::{Duration, PartitionIndex, TopicId};
use ottla_wire::FetchResponse;
use ottla_wire::fetch_response::ParcelPointer;

use super::lanes::Traffic;
use super::{Fetcher, Key};

/// How long a lane asks for bytes after a failed download. One response may not hold all records of that parcel, and a
/// second attempt at it would delay their producers by another timeout.
const BYTES_AFTER_FAILURE: Duration = Duration::from_secs(1);

impl Fetcher {
    /// Returns whether the next fetch accepts pointers.
    pub(super) fn accepts_pointers(&self) -> bool {
        self.lane.traffic == Traffic::Diskless
            && self.bytes_until <= self.now()
            && self.replicas.courier.as_ref().is_some_and(|courier| courier.admits())
    }

    /// Notes whether the leader owes this lane an answer.
    pub(super) fn set_unanswered(&self, is_unanswered: bool) {
        if let Some(courier) = self.replicas.courier.as_ref().filter(|_| self.lane.traffic == Traffic::Diskless) {
            courier.set_unanswered(self.lane.leader, is_unanswered);
        }
    }

    /// Returns the records that a response points to. The leader offers the missing ones again.
    pub(super) async fn download(&mut self, response: &FetchResponse<'_>) -> BTreeMap<Key, Vec<u8>> {
        let courier = self.replicas.courier.as_ref().filter(|_| !response.pointers.is_empty());
        let Some(courier) = courier else { return BTreeMap::new() };
        let (mut pointers, mut indexes) = (Vec::new(), BTreeMap::<Key, Vec<usize>>::new());
        for one in &response.pointers {
            indexes.entry((TopicId(one.topic_id), PartitionIndex(one.partition))).or_default().push(pointers.len());
            let ParcelPointer { parcel_hour: hour, parcel_id: id, position, length, checksum, header, .. } = one;
            let header = header.first_chunk().copied();
            pointers.push(Pointer { parcel: ParcelId { hour, id }, position, length, checksum, header });
        }
        let runs = courier.obtain(&pointers).await;
        if runs.contains(&None) {
            self.bytes_until = self.now() + BYTES_AFTER_FAILURE;
        }
        let records = |(key, indexes): (Key, Vec<usize>)| {
            let (_, asked) = self.wanted.get(&key)?;
            let runs = indexes.into_iter().map(|index| (runs[index].as_deref(), pointers[index].header));
            Some((key, unpack(runs, asked.offset)))
        };
        indexes.into_iter().filter_map(records).collect()
    }
}
