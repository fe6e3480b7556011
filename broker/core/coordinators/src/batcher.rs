//! Batches requests to other brokers. A request is sent immediately if a connection is free; requests that arrive
//! meanwhile share the next message.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use futures_channel::oneshot;
use ottla_peers::network::Address;
use ottla_peers::{IDLE_MAX, Peers};
use ottla_vocabulary::Duration;
use ottla_waiting::{Disks, Lock, ranks};

/// A request that can share a message with others.
pub(crate) trait Call: Send + Sized + 'static {
    type Reply: std::fmt::Debug + Send;

    /// Takes the requests of the next message. Takes none only if no caller waits any more.
    fn take_batch(waiting: &mut VecDeque<Queued<Self>>) -> Vec<Queued<Self>>;

    /// Sends a message, and passes on the replies.
    fn exchange(batcher: &Batcher<Self>, to: &Address, batch: Vec<Queued<Self>>) -> impl Future<Output = ()> + Send;
}

pub(crate) type Queued<T> = (T, oneshot::Sender<<T as Call>::Reply>);

/// A pool of connections, and the requests that wait for them.
#[derive(Debug)]
pub(crate) struct Batcher<T: Call> {
    pub(crate) peers: Peers,
    /// How long a message waits for its response: longer than its receiver waits for a commit.
    pub(crate) timeout: Duration,
    disks: Disks,
    queues: Lock<BTreeMap<Address, Queue<Queued<T>>>>,
}

/// The requests for one broker. Each has a waiting caller, which bounds their number.
#[derive(Debug)]
struct Queue<T> {
    waiting: VecDeque<T>,
    /// The number of tasks that send from this queue.
    senders: usize,
}

impl<T: Call> Batcher<T> {
    pub(crate) fn new(peers: Peers, disks: Disks, commit_timeout: Duration) -> Arc<Batcher<T>> {
        let queues = Lock::new(ranks::TABLE, BTreeMap::new());
        Arc::new(Batcher { peers, timeout: commit_timeout.saturating_mul(2), disks, queues })
    }

    /// Sends a request. Returns `None` if its result is unknown.
    pub(crate) async fn send(self: &Arc<Self>, to: Address, request: T) -> Option<T::Reply> {
        let (reply, replied) = oneshot::channel();
        let needs_sender = self.queues.with(|queues| {
            let queue = queues.entry(to.clone()).or_insert_with(|| Queue { waiting: VecDeque::new(), senders: 0 });
            queue.waiting.push_back((request, reply));
            let needs_sender = queue.senders < IDLE_MAX;
            queue.senders += usize::from(needs_sender);
            needs_sender
        });
        if needs_sender {
            self.disks.runtime().spawn(Box::pin(Arc::clone(self).drain(to)));
        }
        replied.await.ok()
    }

    async fn drain(self: Arc<Self>, to: Address) {
        while let Some(batch) = self.next_batch(&to) {
            T::exchange(&self, &to, batch).await;
        }
    }

    /// Takes the next batch from a queue. Returns `None` if there is none, and the calling task no longer counts as a sender.
    fn next_batch(&self, to: &Address) -> Option<Vec<Queued<T>>> {
        self.queues.with(|queues| {
            let queue = queues.get_mut(to)?;
            let batch = T::take_batch(&mut queue.waiting);
            if !batch.is_empty() {
                return Some(batch);
            }
            queue.senders -= 1;
            if queue.senders == 0 {
                queues.remove(to);
            }
            None
        })
    }
}
