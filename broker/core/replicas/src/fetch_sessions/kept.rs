//! Keeps the state of a fetch without a session for the next one on its connection. librdkafka and sarama use no sessions,
//! and would otherwise have every partition looked up, read and watched for each request.
//!
//! Clients cannot tell. The state takes only spare memory, and yields it to real sessions.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use ottla_vocabulary::Offset;
use ottla_waiting::{Charge, Usage};
use parking_lot::Mutex;

use super::{BorrowedSession, FetchSessions, PLACE_BYTES, places_for};
use crate::fetch_session::Session;
use crate::partition::{PartitionRequest, Scope};

/// A smaller session is quickly built.
const PLACES_MIN: usize = 8;

/// The state of a connection's last fetch without a session.
#[derive(Debug, Default)]
pub struct LastFetch {
    kept: Mutex<Option<Box<(Session, Charge)>>>,
    is_listed: AtomicBool,
}

/// The connections that may have such state.
#[derive(Debug)]
pub(super) struct LastFetches {
    usage: Arc<Usage>,
    all: Mutex<Vec<Weak<LastFetch>>>,
}

impl FetchSessions {
    /// Begins a consumer's fetch without a session. The connection's last one is reused only if `may_read` confirms
    /// the rights to the topics.
    pub fn begin_after(
        self: &Arc<Self>,
        last: &Arc<LastFetch>,
        metadata_end: Offset,
        scope: Scope,
        asked: Vec<PartitionRequest>,
        may_read: impl FnOnce(&[PartitionRequest]) -> bool,
    ) -> BorrowedSession {
        let kept = last.kept.lock().take();
        let session = match kept.map(|kept| kept.0).filter(|kept| kept.suits(metadata_end, scope) && may_read(&asked)) {
            Some(mut session) => {
                session.renew(asked);
                session
            }
            None => Session::new(asked),
        };
        let keeper = (PLACES_MIN <= session.weight()).then(|| Arc::clone(last));
        BorrowedSession { sessions: Arc::clone(self), id: 0, is_incremental: false, waiting: None, session, keeper }
    }
}

impl LastFetches {
    pub(super) fn new(usage: &Arc<Usage>) -> LastFetches {
        LastFetches { usage: Arc::clone(usage), all: Mutex::default() }
    }

    /// Leaves a session with its connection, if there is room.
    pub(super) fn keep(&self, last: &Arc<LastFetch>, mut session: Session) {
        let bytes = places_for(session.weight()) as u64 * PLACE_BYTES;
        if !self.usage.can_spare(bytes) {
            return;
        }
        session.rest();
        let _former = last.kept.lock().replace(Box::new((session, self.usage.charge(bytes))));
        if !last.is_listed.swap(true, Ordering::AcqRel) {
            let mut all = self.all.lock();
            if all.len() == all.capacity() {
                all.retain(|one| 0 < one.strong_count());
                let count = all.len();
                all.reserve(count); // so that the cost of the scan is amortized
            }
            all.push(Arc::downgrade(last));
        }
    }

    /// Drops kept sessions for as long as the budget is used up.
    pub(super) fn give_way(&self) {
        while self.usage.free_bytes() == 0 {
            let Some(last) = self.all.lock().pop() else { return };
            let Some(last) = last.upgrade() else { continue };
            last.is_listed.store(false, Ordering::Release);
            let _dropped = last.kept.lock().take();
        }
    }
}
