//! Answers a follower of a diskless topic with pointers, or holds its records back until their parcel is stored.

use std::sync::Arc;

use ottla_config::memory::Part;
use ottla_parcels::{Pointer, Route};
use ottla_waiting::Inbox;
use ottla_wire::fetch_response::ParcelPointer;

use super::{Limits, PartitionAnswer, Position, Progress, Session};
use crate::partition::{Isolation, Partition, TopicKey};
use crate::replicas::Replicas;

/// The bytes after which a response gets no further pointer. The follower holds them in memory. Its own limits do not
/// apply, because they suit a round trip of milliseconds and not that of a store.
const POINTED_BYTES_MAX: u64 = 32 << 20;

impl Session {
    /// Adds the pointers of partitions that were held back, and whose wake-up has not arrived yet. The partitions of a
    /// parcel are woken one by one, and each further response with pointers into it would cost another download.
    pub(super) fn read_held(&mut self, replicas: &Replicas, limits: Limits, progress: &mut Progress) {
        let of_committed = if limits.reports_committed { &self.inbox } else { &self.quiet };
        for (key, position) in self.positions.iter_mut().filter(|(_, one)| one.is_held && !one.is_queued) {
            let Some(Ok(partition)) = position.partition.clone() else { continue };
            let notify = (&self.inbox, of_committed, *key);
            let Some(stays) = position.read_pointers(replicas, &partition, limits, progress, notify) else { continue };
            self.was_read.insert(*key);
            position.is_queued = stays;
            self.to_read.extend(stays.then_some(*key));
        }
    }
}

impl Position {
    /// Like [`Position::read`]. Returns `None` if the records must be read and sent.
    pub(super) fn read_pointers(
        &mut self,
        replicas: &Replicas,
        partition: &Arc<Partition>,
        limits: Limits,
        progress: &mut Progress,
        (inbox, of_committed, key): (&Arc<Inbox>, &Arc<Inbox>, u32),
    ) -> Option<bool> {
        self.is_held = false;
        let follower = limits.follower.filter(|_| limits.accepts_pointers && self.reading.is_none())?;
        let (route, mut read, seen) = partition.route(replicas, &self.asked)?;
        self.is_held = route == Route::Later;
        let (mut pointers, offered_end) = match route {
            Route::Bytes => return None,
            Route::Later => (Vec::new(), self.asked.offset),
            Route::Parcels(pointers, end) => (pointers, end),
        };
        if self.watch.is_none() {
            self.watch = Some(partition.watch(Isolation::Replicate, seen, inbox, key));
        }
        // A follower does not lag by the records that its leader holds back.
        let committed = Some((of_committed, key));
        let is_new = self.on_follower(&replicas.env.disks, partition, (follower, offered_end), &mut read, committed);
        let has_records = !pointers.is_empty();
        progress.is_urgent |= has_records || (limits.reports_committed && is_new);
        // The follower is assumed to have this broker's limit. It holds a response of each leader, and copies its records.
        let brokers = replicas.env.view.image().cluster.brokers.len().max(1) as u64;
        let bytes_max = POINTED_BYTES_MAX.min(replicas.env.view.config().memory_budget(Part::Store) / 2 / brokers);
        pointers.retain(|pointer| {
            let fits = progress.pointed_bytes < bytes_max;
            progress.pointed_bytes += if fits { u64::from(pointer.length) } else { 0 };
            fits
        });
        read.pointers = pointers;
        self.found = Some(Box::new((read, None)));
        Some(has_records)
    }
}

impl PartitionAnswer {
    /// Returns its pointers as a response lists them.
    pub fn pointers(&self) -> impl Iterator<Item = ParcelPointer<'static>> {
        self.read.pointers.iter().filter_map(|&Pointer { parcel, position, length, checksum, header }| {
            let TopicKey::Id(topic_id) = self.place.topic else { return None };
            let (partition, parcel_hour, parcel_id) = (self.place.partition.0, parcel.hour, parcel.id);
            let header = header.map(Vec::from).unwrap_or_default().into();
            Some(ParcelPointer { topic_id, partition, parcel_hour, parcel_id, position, length, checksum, header })
        })
    }
}
