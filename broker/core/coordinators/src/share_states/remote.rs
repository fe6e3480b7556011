//! Batches requests to the share coordinators of other brokers. A request is sent immediately if a connection is free.
//! Requests that arrive meanwhile share a message if they have the same group and kind.

use std::collections::{BTreeMap, VecDeque};
use std::mem::discriminant;
use std::sync::Arc;

use futures_channel::oneshot;
use ottla_peers::network::Address;
use ottla_peers::{IDLE_MAX, Peers};
use ottla_share_state::{Request, ShareKey, ShareState};
use ottla_vocabulary::Duration;
use ottla_waiting::{Disks, Lock, ranks};
use ottla_wire::ErrorCode;

use super::messages::exchange;

/// The number of partitions in a message. The receiver works on as many at once, so it waits for only one commit.
const BATCH_PARTITIONS_MAX: usize = 100;

/// A pool of connections, and the requests that wait for them.
#[derive(Debug)]
pub(super) struct Lane {
    peers: Peers,
    disks: Disks,
    response_timeout: Duration,
    queues: Lock<BTreeMap<Address, Queue>>,
}

/// The requests for one broker. Each has a waiting caller, which bounds their number.
#[derive(Debug, Default)]
struct Queue {
    waiting: VecDeque<(ShareKey, Queued)>,
    /// The number of tasks that send from this queue.
    senders: usize,
}

type Queued = (Request, oneshot::Sender<Result<ShareState, ErrorCode>>);

impl Lane {
    pub(super) fn new(peers: Peers, disks: Disks, commit_timeout: Duration) -> Arc<Lane> {
        let queues = Lock::new(ranks::TABLE, BTreeMap::new());
        Arc::new(Lane { peers, disks, response_timeout: commit_timeout.saturating_mul(2), queues })
    }

    /// Sends a request. NETWORK_EXCEPTION means that the result is unknown.
    pub(super) async fn send(
        self: &Arc<Self>,
        to: Address,
        key: ShareKey,
        request: Request,
    ) -> Result<ShareState, ErrorCode> {
        let (reply, replied) = oneshot::channel();
        let needs_sender = self.queues.with(|queues| {
            let queue = queues.entry(to.clone()).or_default();
            queue.waiting.push_back((key, (request, reply)));
            let needs_sender = queue.senders < IDLE_MAX;
            queue.senders += usize::from(needs_sender);
            needs_sender
        });
        if needs_sender {
            self.disks.runtime().spawn(Box::pin(Arc::clone(self).drain(to)));
        }
        replied.await.unwrap_or(Err(ErrorCode::NetworkException))
    }

    async fn drain(self: Arc<Self>, to: Address) {
        while let Some(mut batch) = self.next_batch(&to) {
            let requests: Vec<_> = batch.iter().map(|(key, (request, _))| (key, request)).collect();
            let results = exchange(&self.peers, &to, &requests, self.response_timeout).await;
            let results =
                results.inspect_err(|error| tracing::debug!(broker = %to, "call the share coordinator: {error}"));
            for (key, result) in results.unwrap_or_default() {
                if let Some((_, reply)) = batch.remove(&key) {
                    let _nobody_waits = reply.send(result);
                }
            }
        }
    }

    /// Takes the oldest request, and those that can share its message. Returns `None` if there is none, and the calling
    /// task no longer counts as a sender.
    fn next_batch(&self, to: &Address) -> Option<BTreeMap<ShareKey, Queued>> {
        self.queues.with(|queues| {
            let queue = queues.get_mut(to)?;
            queue.waiting.retain(|(_, (_, reply))| !reply.is_canceled());
            let Some((oldest, (request, _))) = queue.waiting.front() else {
                queue.senders -= 1;
                if queue.senders == 0 {
                    queues.remove(to);
                }
                return None;
            };
            let (group, kind, mut batch) = (oldest.group.clone(), discriminant(request), BTreeMap::new());
            for (key, queued) in std::mem::take(&mut queue.waiting) {
                let has_room = batch.len() < BATCH_PARTITIONS_MAX && !batch.contains_key(&key);
                if has_room && key.group == group && discriminant(&queued.0) == kind {
                    batch.insert(key, queued);
                } else {
                    queue.waiting.push_back((key, queued));
                }
            }
            Some(batch)
        })
    }
}
