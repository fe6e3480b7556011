//! Fences brokers whose sessions have expired.

use ottla_vocabulary::{Instant, NodeId};

use super::heartbeat::fenced;
use super::{Context, Decision};
use crate::sessions::Sessions;

/// Fences one broker whose session has expired, and names it in the reply. If its registration is outdated or already
/// fenced, there are no records. The caller passes the broker to [`Sessions::forget`] and repeats until the reply is
/// `None`.
pub fn decide_fence_stale(context: Context<'_>, sessions: &Sessions, now: Instant) -> Decision<Option<NodeId>> {
    let Some((id, epoch)) = sessions.expired(now) else { return Decision::reply(None) };
    match context.image.cluster.broker(id) {
        Some(broker) if broker.epoch == epoch && !broker.fenced => Decision::new(fenced(context, broker), Some(id)),
        _ => Decision::reply(Some(id)),
    }
}
