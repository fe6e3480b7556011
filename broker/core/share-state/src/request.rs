//! The requests about one share partition, independent of the wire format.

use ottla_vocabulary::{LeaderEpoch, Offset};
use ottla_wire::ErrorCode;

use crate::state::ShareState;

/// A request to the share coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Creates or resets the state.
    Initialize {
        /// The group epoch.
        state_epoch: i32,
        /// The start offset, or [`Offset::NONE`] to let the partition's leader choose it.
        start_offset: Offset,
    },
    /// Returns the state to the leader of this epoch, and fences its predecessors.
    Read(LeaderEpoch),
    /// Merges a change into the state.
    Write(ShareState),
    /// Replaces a state of an earlier log epoch, whose last records the partition has lost.
    Rewind(ShareState),
    /// Deletes the state.
    Delete,
    /// Returns the state without its batches.
    Summarize,
}

/// The requested state. Requests that do not ask for one get [`ShareState::UNSET`].
pub type Reply = Result<ShareState, Refusal>;

/// An error with Kafka's code and message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The code.
    pub code: ErrorCode,
    /// The message.
    pub message: &'static str,
}

impl From<ErrorCode> for Refusal {
    fn from(code: ErrorCode) -> Refusal {
        Refusal { code, message: code.message() }
    }
}
