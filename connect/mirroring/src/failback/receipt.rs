//! The header of a checkpoint that says how far its group has followed it. MirrorMaker's readers ignore it.

use ottla_vocabulary::{Offset, TopicId, Uuid};

use crate::formats::{Checkpoint, Fields};

/// The state of a group's offset on the target, at the time of a checkpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Receipt {
    /// An offset that the group has reached, or [`Offset::NONE`]. A group before it was reset.
    pub reached: Offset,
    /// The id of the target topic.
    pub topic: TopicId,
    /// If a reset on the source was repeated, the offset of the opposite checkpoint's record that has revealed it.
    pub followed: Option<Offset>,
}

impl Receipt {
    /// The name of the header.
    pub const HEADER: &[u8] = b"ottla.receipt";

    /// Encodes the header's value.
    pub fn encode(&self) -> Vec<u8> {
        let followed = self.followed.unwrap_or(Offset::NONE);
        [&self.reached.0.to_be_bytes()[..], &self.topic.0.0, &followed.0.to_be_bytes()].concat()
    }

    /// Decodes the header's value. A checkpoint without one counts as reached, which can repeat records but skips none.
    pub fn decode(value: Option<&[u8]>, checkpoint: &Checkpoint) -> Receipt {
        let decoded = value.map(Fields).and_then(|mut fields| {
            Some(Receipt {
                reached: fields.offset()?,
                topic: TopicId(Uuid(fields.array()?)),
                followed: fields.offset().filter(|offset| *offset != Offset::NONE),
            })
        });
        decoded.unwrap_or(Receipt { reached: checkpoint.target, topic: TopicId::default(), followed: None })
    }
}
