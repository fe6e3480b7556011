//! Bounds the memory that unauthenticated connections can fill with unfinished TLS handshakes and login requests.
//!
//! Every byte received before authentication is charged to the listener's budget. When the budget is exceeded, the connections
//! that were charged first are closed. Waiting for memory instead would let a few stalled peers block every large login.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::oneshot;

/// The largest budget of one listener. An attacker has to send this much during an honest login to interrupt it.
const BUDGET_BYTES: usize = 16 << 20;
/// Bytes of each connection that are not charged. They fit the buffers that it has anyway, and cover a login with a password.
const FREE_BYTES: usize = 4 << 10;

/// The budget of one listener.
#[derive(Clone, Debug, Default)]
pub(crate) struct LoginMemory(Arc<Mutex<Ledger>>);

#[derive(Debug, Default)]
struct Ledger {
    /// Charged bytes of each connection, oldest first. The sender revokes the claim.
    charges: BTreeMap<u64, (usize, oneshot::Sender<()>)>,
    charged_bytes: usize,
    last_number: u64,
}

/// One connection's part of the budget, released on drop.
#[derive(Debug)]
pub(crate) struct Claim {
    memory: LoginMemory,
    budget_bytes: usize,
    free_bytes: usize,
    /// Moves into the ledger with the first charge, in exchange for a number.
    revoke: Option<oneshot::Sender<()>>,
    number: Option<u64>,
}

impl LoginMemory {
    /// Returns an empty claim for a new connection, and the signal that the claim is revoked and the connection has to close.
    pub(crate) fn claim(&self, budget_bytes: usize) -> (Claim, oneshot::Receiver<()>) {
        let (revoke, revoked) = oneshot::channel();
        (
            Claim { memory: self.clone(), budget_bytes, free_bytes: FREE_BYTES, revoke: Some(revoke), number: None },
            revoked,
        )
    }
}

impl Claim {
    /// Charges received bytes, and revokes the oldest claims until the rest fit the budget.
    pub(crate) fn charge(&mut self, received_bytes: usize) {
        let bytes = received_bytes.saturating_sub(self.free_bytes);
        self.free_bytes -= received_bytes - bytes;
        if bytes == 0 {
            return;
        }
        let ledger = &mut *self.memory.0.lock();
        if let Some(revoke) = self.revoke.take() {
            ledger.last_number += 1;
            ledger.charges.insert(ledger.last_number, (0, revoke));
            self.number = Some(ledger.last_number);
        }
        let Some((charged, _)) = self.number.and_then(|number| ledger.charges.get_mut(&number)) else { return };
        *charged += bytes;
        ledger.charged_bytes += bytes;
        while BUDGET_BYTES.min(self.budget_bytes) < ledger.charged_bytes
            && let Some((_, (released, revoke))) = ledger.charges.pop_first()
        {
            // The connection may be closing already.
            let _ = revoke.send(());
            ledger.charged_bytes -= released;
        }
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        let Some(number) = self.number else { return };
        let mut ledger = self.memory.0.lock();
        if let Some((released, _)) = ledger.charges.remove(&number) {
            ledger.charged_bytes -= released;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_large_login_makes_room_and_small_ones_are_never_revoked() {
        let memory = LoginMemory::default();
        let mut claims = [0, BUDGET_BYTES / 2, BUDGET_BYTES / 2, 1].map(|bytes| {
            let (mut claim, revoked) = memory.claim(usize::MAX);
            claim.charge(FREE_BYTES + bytes);
            (claim, revoked)
        });
        assert_eq!(claims.each_mut().map(|(_, revoked)| revoked.try_recv().is_ok()), [false, true, false, false]);
        drop(claims);
        assert_eq!(memory.0.lock().charged_bytes, 0);
    }
}
