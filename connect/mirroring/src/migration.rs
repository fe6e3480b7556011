//! The decisions of a migration: when a topic is cut over, and when and where a group continues on the target.
//!
//! Copies and groups carry a mark on the target, a [`Hold`], which makes their clients wait. The marks are the truth, so
//! every step can be repeated. The [`Status`] adds what a deleted mark cannot tell. Settings and rights are in [`crate::arrival`].

pub mod failures;
pub mod fencing;
pub mod grants;
pub mod groups;
mod status;
pub mod topics;

use std::time::Duration;

pub use fencing::{can_fence, fence, fences, without_fences};
pub use status::{GroupStatus, Stage, Status, Summary, TopicStatus, Workers, alias_of, status_topic};

/// The subject of the problem that the target may allow what the source denies. Nothing moves while it lasts.
pub const RIGHTS: &str = "rights";
/// How long a broker may go on reporting a mark as it was before a change.
pub const METADATA_DELAY_MAX: Duration = Duration::from_secs(5);

/// The mark of a topic or group whose clients must wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hold {
    /// The owner has not asked for the move.
    Wait,
    /// The owner asks to fence the source, and then to move.
    Fence,
    /// The owner confirms that the source's clients have stopped.
    Confirm,
}

impl Hold {
    /// Returns the value of the configuration key.
    pub const fn name(self) -> &'static str {
        match self {
            Hold::Wait => "wait",
            Hold::Fence => "fence",
            Hold::Confirm => "confirm",
        }
    }

    /// Parses the value of the configuration key.
    pub fn parse(text: &str) -> Option<Hold> {
        [Hold::Wait, Hold::Fence, Hold::Confirm].into_iter().find(|hold| hold.name() == text.trim())
    }
}
