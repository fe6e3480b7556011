//! The ways in which a lock ends: an acknowledgement, a timeout, or the end of the member's session.

use std::ops::Range;

use ottla_config::broker::delivery::DeliveryRules;
use ottla_vocabulary::Instant;
use ottla_wire::ErrorCode;

use crate::window::{Cause, Delivery, State, Window, length};

/// A member's verdict on a record. The discriminants are the protocol's acknowledge types.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The offset has no record.
    Gap,
    /// The record was processed.
    Accept,
    /// The record should be delivered again.
    Release,
    /// The record cannot be processed.
    Reject,
    /// The member needs more time (KIP-1222).
    Renew,
}

impl Outcome {
    /// All outcomes, by their acknowledge types.
    pub const ALL: [Outcome; 5] = [Outcome::Gap, Outcome::Accept, Outcome::Release, Outcome::Reject, Outcome::Renew];
}

/// Why none of a request's acknowledgements for a partition were applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AcknowledgeError {
    /// The offsets of a batch are invalid.
    #[error("Acknowledgement batches must ascend without overlapping; got offsets {0} to {1}.")]
    Disordered(i64, i64),
    /// The number of types does not match the offsets.
    #[error("An acknowledgement batch needs one type, or one for each of its {0} offsets; got {1}.")]
    Miscounted(i64, usize),
    /// A type is invalid.
    #[error("Acknowledge types must be 0 to 3, or 4 if IsRenewAck is set; got {0}.")]
    UnknownType(i8),
    /// The offset lies after the records in flight.
    #[error("Offset {0} has not been delivered.")]
    Undelivered(i64),
    /// The member has no lock on the offset.
    #[error("This member has no lock on offset {0}. The lock may have expired; see share.record.lock.duration.ms.")]
    NotLocked(i64),
    /// The group does not allow [`Outcome::Renew`].
    #[error("Locks cannot be renewed, because share.renew.acknowledge.enable is false for this group.")]
    RenewalDisabled,
}

impl AcknowledgeError {
    /// Returns Kafka's error code.
    pub fn code(self) -> ErrorCode {
        match self {
            AcknowledgeError::NotLocked(_) | AcknowledgeError::RenewalDisabled => ErrorCode::InvalidRecordState,
            _ => ErrorCode::InvalidRequest,
        }
    }
}

/// The acknowledgements of one request for one partition, in ascending order.
#[derive(Clone, Debug, Default)]
pub struct Acknowledgements(Vec<(Range<i64>, Outcome)>);

impl Acknowledgements {
    /// Adds a batch of a request, which has one type for all of its offsets or one for each.
    ///
    /// # Errors
    /// When the batch is malformed.
    pub fn push(&mut self, first: i64, last: i64, types: &[i8], may_renew: bool) -> Result<(), AcknowledgeError> {
        if first < self.0.last().map_or(0, |(offsets, _)| offsets.end) || last < first || last == i64::MAX {
            return Err(AcknowledgeError::Disordered(first, last));
        }
        if types.len() != 1 && types.len() as i64 != last - first + 1 {
            return Err(AcknowledgeError::Miscounted(last - first + 1, types.len()));
        }
        let mut start = first;
        for equal in types.chunk_by(i8::eq) {
            let outcome = usize::try_from(equal[0]).ok().and_then(|index| Outcome::ALL.get(index));
            let outcome = outcome.filter(|outcome| may_renew || **outcome != Outcome::Renew);
            let end = if types.len() == 1 { last + 1 } else { start + equal.len() as i64 };
            self.0.push((start..end, *outcome.ok_or(AcknowledgeError::UnknownType(equal[0]))?));
            start = end;
        }
        Ok(())
    }

    /// Returns whether there are none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Window {
    /// Applies all acknowledgements or none. Those before the start are ignored, as in Kafka. Returns the number of
    /// offsets for each of [`Outcome::ALL`].
    ///
    /// # Errors
    /// When the member has no lock on one of the offsets, or may not renew it.
    pub fn acknowledge(
        &mut self,
        member: &str,
        acknowledgements: &Acknowledgements,
        rules: &DeliveryRules,
        now: Instant,
    ) -> Result<[u64; 5], AcknowledgeError> {
        let mut counts = [0; 5];
        for (offsets, outcome) in &acknowledgements.0 {
            if self.start() < self.end() && self.end().0 < offsets.end {
                return Err(AcknowledgeError::Undelivered(offsets.end - 1));
            }
            for (part, delivery) in self.within(offsets.clone()) {
                if !delivery.is_locked_by(member) {
                    return Err(AcknowledgeError::NotLocked(part.start));
                }
                if *outcome == Outcome::Renew && !rules.may_renew {
                    return Err(AcknowledgeError::RenewalDisabled);
                }
                counts[*outcome as usize] += length(&part) as u64;
            }
        }
        self.change(&acknowledgements.0, |delivery, outcome| match outcome {
            Outcome::Gap => delivery.state = State::Archived,
            Outcome::Accept => delivery.state = State::Acknowledged,
            Outcome::Release => delivery.release(rules),
            Outcome::Reject => delivery.fail(Cause::Rejected, rules),
            Outcome::Renew => {
                if let State::Acquired { until, .. } = &mut delivery.state {
                    *until = now + rules.lock_duration;
                }
            }
        });
        Ok(counts)
    }

    /// Releases all locks of a member.
    pub fn release(&mut self, member: &str, rules: &DeliveryRules) {
        self.change_all(|delivery| {
            if delivery.is_locked_by(member) {
                delivery.release(rules);
            }
        });
    }

    /// Returns when the next lock expires.
    pub fn next_expiry(&self) -> Option<Instant> {
        self.runs.iter().filter_map(|run| run.delivery.expiry()).min()
    }

    /// Releases the locks that have expired, and returns their number.
    pub fn expire(&mut self, rules: &DeliveryRules, now: Instant) -> u64 {
        if self.next_expiry().is_none_or(|expiry| now < expiry) {
            return 0;
        }
        let before = self.locks();
        self.change_all(|delivery| {
            if delivery.expiry().is_some_and(|expiry| expiry <= now) {
                delivery.release(rules);
            }
        });
        (before - self.locks()) as u64
    }
}

impl Delivery {
    fn is_locked_by(&self, holder: &str) -> bool {
        matches!(&self.state, State::Acquired { member, .. } if **member == *holder)
    }

    fn expiry(&self) -> Option<Instant> {
        if let State::Acquired { until, .. } = self.state { Some(until) } else { None }
    }

    fn release(&mut self, rules: &DeliveryRules) {
        if self.count < rules.deliveries_max {
            self.state = State::Available;
        } else {
            self.fail(Cause::Exhausted, rules);
        }
    }

    fn fail(&mut self, cause: Cause, rules: &DeliveryRules) {
        self.state = if rules.dead_letter_topic.is_some() { State::Archiving(cause) } else { State::Archived };
    }
}
