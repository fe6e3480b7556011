//! The keys of parcels, and how long they are kept.
//!
//! ```text
//! <key prefix><cluster id>/parcels/<hours since 1970>/<random id>
//! ```
//!
//! Nothing counts references. A parcel that is deleted too early only makes a follower ask for the bytes.

use ottla_vocabulary::{Duration, Timestamp, Uuid};

/// The name of the folder in the cluster's folder.
pub const FOLDER: &str = ottla_store::PARCELS;

/// The time from the end of an upload until the writer deletes the parcel. It exceeds the life of a pointer by more than
/// the longest timeout of a download.
pub const PARCEL_LIFE: Duration = Duration::from_secs(30);

const HOUR_MS: i64 = 3_600_000;

/// The name of a parcel. It is never used twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ParcelId {
    /// The hour in which it was packed, counted from 1970.
    pub hour: i32,
    /// A random id.
    pub id: Uuid,
}

impl ParcelId {
    /// Names a new parcel.
    pub fn new(now: Timestamp, id: Uuid) -> ParcelId {
        ParcelId { hour: hour_of(now), id }
    }

    /// Returns its key below the cluster's folder `root`.
    pub fn key(&self, root: &str) -> String {
        format!("{root}/{FOLDER}/{}/{}", self.hour, self.id)
    }
}

/// Returns whether an entry of [`FOLDER`] is an hour that ended over an hour ago. Its parcels were left by a broker that
/// stopped, or by an upload that took effect late.
pub fn is_abandoned(name: &str, now: Timestamp) -> bool {
    name.parse::<i32>().is_ok_and(|hour| hour.saturating_add(2) <= hour_of(now))
}

fn hour_of(time: Timestamp) -> i32 {
    i32::try_from(time.0 / HOUR_MS).unwrap_or(i32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_is_abandoned_one_to_two_hours_after_its_parcels_were_written() {
        let parcel = ParcelId::new(Timestamp(8 * HOUR_MS - 1), Uuid::ONE);
        assert_eq!(parcel.key("logs/cluster"), format!("logs/cluster/parcels/7/{}", Uuid::ONE));
        assert!(!is_abandoned("7", Timestamp(9 * HOUR_MS - 1)));
        assert!(is_abandoned("7", Timestamp(9 * HOUR_MS)));
        assert!(!is_abandoned("notes", Timestamp(9 * HOUR_MS)));
    }
}
