//! Recreates the replica of a failed directory on its own broker. Kafka has no request for that, so one reassignment
//! drops the replica, and a second adds it again.
//!
//! The partition is a replica short in between. The second reassignment therefore follows even if the job is stopping.

use ottla_vocabulary::NodeId;

use super::{CHASE_FACTOR, End, Watched};
use crate::execute::progress::Flight;
use crate::execute::{Step, millis};
use crate::{Destination, Move, Reason};

impl Watched<'_> {
    /// Returns whether a move is a recreation whose second reassignment is neither in progress nor finished.
    pub(super) fn is_preparing_recreation(&self, flight: &Flight) -> bool {
        let Some(recreation) = &flight.recreation else { return false };
        let mut added = self.partition.target().filter(|replica| !flight.from.contains(&replica.broker.0));
        let is_copying = recreation.dropped_ms.is_some() && self.is_reassigning();
        !(is_copying || (self.has_target && added.all(|replica| replica.is_in_sync)))
    }

    /// Waits until the replica is dropped, and then asks for the new one. Returns how the move ended, if it has.
    pub(super) fn prepare_recreation(&self, flight: &mut Flight, step: &mut Step) -> Option<End> {
        let patience_ms = millis(self.limits.stuck_after);
        let is_overdue = patience_ms <= (self.now_ms - *flight.unseen_ms.get_or_insert(self.now_ms)).abs();
        let present = self.present();
        if !present.iter().map(|id| id.0).eq(flight.from.iter().copied()) {
            // The metadata may lag. If the move ended before its drop showed, nothing would add the replica again.
            return is_overdue.then_some(End::Vanished);
        }
        // A drop waits for the other replicas to be in sync. If they are not, the second reassignment undoes it.
        if self.partition.is_reassigning() && !is_overdue {
            return None;
        }
        let recreation = flight.recreation.as_mut()?;
        // Only time in which the job kept asking counts as rejection. The shell may have been away for longer.
        // The job's own wait between two requests is no such pause.
        let pause_ms = Some(self.now_ms - flight.copied_ms).filter(|pause_ms| 2 * patience_ms < *pause_ms).unwrap_or(0);
        let dropped_ms = recreation.dropped_ms.map_or(self.now_ms, |dropped_ms| dropped_ms + pause_ms);
        recreation.dropped_ms = Some(dropped_ms);
        if patience_ms.saturating_mul(CHASE_FACTOR) <= self.now_ms - dropped_ms {
            return Some(End::LeftShort);
        }
        let to: Vec<NodeId> = flight.to.iter().copied().map(NodeId).collect();
        let broker = to.iter().copied().find(|id| !present.contains(id))?;
        let destination = |(id, path): &(i32, String)| Destination { broker: NodeId(*id), path: path.clone() };
        step.start.push(Move {
            directories: recreation.directories.iter().map(destination).collect(),
            bytes: flight.bytes,
            ..Move::reassignment(self.partition.name.clone(), present, to, Reason::DirectoryLost(broker))
        });
        (flight.unseen_ms, flight.copied_ms, flight.backlog_ms) = (Some(self.now_ms), self.now_ms, self.now_ms);
        None
    }
}
