//! State that is derived from the records of a log.

use ottla_vocabulary::Offset;

/// State built by replaying a log from its beginning (or from a snapshot, which is itself a list of records).
///
/// The owner reads it freely, and changes it only through [`Machine::replay`].
pub trait Machine {
    /// One record. It may borrow from the bytes that it was read from; decisions produce `Record<'static>`.
    type Record<'a>;
    /// Why a record cannot be applied. This code cannot have written such a log and cannot read it, so the owner stops
    /// instead of continuing with a wrong state.
    type Refusal: core::error::Error;

    /// Applies the record at this offset.
    ///
    /// # Errors
    /// Fails if the record contradicts the state. The state must not be used afterwards.
    fn replay(&mut self, offset: Offset, record: &Self::Record<'_>) -> Result<(), Self::Refusal>;
}
