//! The ways in which a store can accept a parcel and then return something else.

use ottla_records::batches;

use crate::random::Random;

/// The last bytes of a batch's base offset and leader epoch. Its own CRC covers neither.
const BASE_OFFSET_END: usize = 7;
const LEADER_EPOCH_END: usize = 15;

/// What happens to a parcel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    /// It is not there.
    Vanished,
    /// Its end is missing.
    Truncated,
    /// Any one bit is flipped.
    Flipped,
    /// A batch has another base offset.
    BaseOffset,
    /// A batch has another leader epoch.
    LeaderEpoch,
    /// It has the content of the previous parcel.
    Swapped,
}

impl Damage {
    /// All kinds.
    pub const ALL: [Damage; 6] = [
        Damage::Vanished,
        Damage::Truncated,
        Damage::Flipped,
        Damage::BaseOffset,
        Damage::LeaderEpoch,
        Damage::Swapped,
    ];

    /// Returns what the store keeps of a parcel.
    pub(super) fn apply(self, mut bytes: Vec<u8>, previous: Vec<u8>, random: &mut Random) -> Option<Vec<u8>> {
        let position = random.index(bytes.len());
        let flipped = match self {
            Damage::Vanished => return None,
            Damage::Truncated => return Some(bytes[..position].to_vec()),
            Damage::Swapped => return Some(previous),
            Damage::Flipped => position,
            Damage::BaseOffset => start_of_batch(&bytes, position) + BASE_OFFSET_END,
            Damage::LeaderEpoch => start_of_batch(&bytes, position) + LEADER_EPOCH_END,
        };
        *bytes.get_mut(flipped)? ^= 1 << random.below(8);
        Some(bytes)
    }
}

/// Returns where the batch around a position begins, or 0 for a probe, which has no batches.
fn start_of_batch(parcel: &[u8], position: usize) -> usize {
    let lengths = batches(parcel).map_while(Result::ok).map(|batch| batch.bytes().len());
    let ends = lengths.scan(0, |end, length| {
        *end += length;
        Some(*end)
    });
    ends.take_while(|end| *end <= position).last().unwrap_or(0)
}
