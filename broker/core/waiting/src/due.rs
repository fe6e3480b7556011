//! A resettable timer for the next deadline of a component.

use ottla_vocabulary::{Instant, Offset};

use crate::{Disks, Watched, Woken, before, ranks};

/// A deadline that any caller can set and one task waits for.
#[derive(Debug)]
pub struct Due(Watched<Option<Instant>>);

impl Due {
    /// Creates a timer with an initial deadline.
    pub const fn new(at: Option<Instant>) -> Due {
        Due(Watched::new(ranks::PUBLISHED_STATE, at, Offset::ZERO))
    }

    /// Sets or clears the deadline. The waiting task is woken when the result is dropped.
    pub fn set(&self, at: Option<Instant>) -> Woken {
        if self.0.read(|known| *known == at) { Woken::default() } else { self.0.update_and_wake(|known| *known = at).1 }
    }

    /// Waits until the deadline passes or is changed. Returns whether it has passed.
    pub async fn has_come(&self, disks: &Disks) -> bool {
        let due = self.0.read(|due| *due);
        let changed = self.0.until(Offset::ZERO, |now, _| (*now != due).then_some(()));
        match due {
            Some(due) => before(disks.runtime().sleep_until(due), changed).await.is_none(),
            None => {
                changed.await;
                false
            }
        }
    }
}
