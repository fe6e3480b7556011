//! Batches transaction requests to other brokers. A request is sent immediately if a connection is free; requests that
//! arrive meanwhile share the next message.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Debug;
use std::sync::Arc;

use futures_channel::oneshot;
use ottla_peers::network::Address;
use ottla_peers::{IDLE_MAX, PeerAnswer, PeerError, Peers};
use ottla_vocabulary::{Duration, PartitionIndex, TopicName, TopicPartition};
use ottla_waiting::{Disks, Lock, ranks};
use ottla_wire::{ErrorCode, Message};

use super::COMMIT_TIMEOUT;

/// The number of partitions at which a batch is closed. Its receiver then rarely needs to reserve memory for it.
const BATCH_PARTITIONS_MAX: usize = 1000;

/// How long a batch waits for its response: longer than its receiver waits for a commit.
const RESPONSE_TIMEOUT: Duration = COMMIT_TIMEOUT.saturating_mul(2);

/// The error code of each partition in a response.
pub(super) struct Codes<Key>(BTreeMap<(Key, TopicPartition), ErrorCode>);

impl<Key: Ord + Clone> Codes<Key> {
    pub(super) fn insert(&mut self, key: &Key, topic: &str, codes: impl Iterator<Item = (i32, i16)>) {
        let Ok(topic) = TopicName::new(topic) else { return };
        for (index, code) in codes {
            let partition = TopicPartition::new(topic.clone(), PartitionIndex(index));
            self.0.insert((key.clone(), partition), ErrorCode::from_code(code));
        }
    }
}

/// A request about the partitions of one transaction, which can share a message with others.
pub(super) trait Batched: Debug + Send + Sized + 'static {
    /// Identifies the transaction in a response. A batch contains each key at most once.
    type Key: Ord + Clone + Send;
    /// The message.
    type Request: Message<'static> + Send + Sync;

    fn key(&self) -> Self::Key;

    fn partitions(&self) -> &[TopicPartition];

    fn request<'a>(batch: impl Iterator<Item = &'a Self>) -> Self::Request;

    fn read(answer: &PeerAnswer, codes: &mut Codes<Self::Key>) -> Result<(), PeerError>;
}

/// Sends requests of one kind.
#[derive(Debug)]
pub(super) struct Batcher<T> {
    peers: Peers,
    disks: Disks,
    queues: Lock<BTreeMap<Address, Queue<T>>>,
}

/// The requests for one broker. Each belongs to a client's request or to a prepared transaction, which bounds their number.
#[derive(Debug)]
struct Queue<T> {
    waiting: VecDeque<Queued<T>>,
    /// The number of tasks that send from this queue.
    senders: usize,
}

type Queued<T> = (T, oneshot::Sender<Vec<ErrorCode>>);

impl<T: Batched> Batcher<T> {
    pub(super) fn new(peers: Peers, disks: Disks) -> Arc<Batcher<T>> {
        Arc::new(Batcher { peers, disks, queues: Lock::new(ranks::TABLE, BTreeMap::new()) })
    }

    /// Sends a request, and returns a code for each of its partitions. NETWORK_EXCEPTION means that the result is unknown.
    pub(super) async fn send(self: &Arc<Self>, to: Address, request: T) -> Vec<ErrorCode> {
        let ((reply, replied), count) = (oneshot::channel(), request.partitions().len());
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
        replied.await.unwrap_or_else(|oneshot::Canceled| vec![ErrorCode::NetworkException; count])
    }

    async fn drain(self: Arc<Self>, to: Address) {
        while let Some(batch) = self.next_batch(&to) {
            let request = T::request(batch.iter().map(|(one, _)| one));
            let mut codes = Codes(BTreeMap::new());
            let answer = self.peers.send(&to, &request, RESPONSE_TIMEOUT).await;
            let otherwise = match answer.and_then(|answer| T::read(&answer, &mut codes)) {
                Ok(()) => ErrorCode::NetworkException,
                Err(error) => {
                    tracing::debug!(broker = %to, "send {}: {error}", T::Request::NAME);
                    if let PeerError::Refused(code) = error { code } else { ErrorCode::NetworkException }
                }
            };
            for (one, reply) in batch {
                let code =
                    |partition: &TopicPartition| *codes.0.get(&(one.key(), partition.clone())).unwrap_or(&otherwise);
                let _nobody_waits = reply.send(one.partitions().iter().map(code).collect());
            }
        }
    }

    /// Takes the next batch from a queue. Returns `None` if there is none, and the calling task no longer counts as a sender.
    fn next_batch(&self, to: &Address) -> Option<Vec<Queued<T>>> {
        self.queues.with(|queues| {
            let queue = queues.get_mut(to)?;
            let batch = take_batch(&mut queue.waiting);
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

/// Takes the oldest request of each key. Later ones keep their positions, and do not block the requests behind them.
fn take_batch<T: Batched>(waiting: &mut VecDeque<Queued<T>>) -> Vec<Queued<T>> {
    let (mut batch, mut passed, mut keys, mut partitions) = (Vec::new(), Vec::new(), BTreeSet::new(), 0);
    while partitions < BATCH_PARTITIONS_MAX
        && let Some((one, reply)) = waiting.pop_front()
    {
        if reply.is_canceled() {
            continue;
        }
        if keys.insert(one.key()) {
            partitions += one.partitions().len();
            batch.push((one, reply));
        } else {
            passed.push((one, reply));
        }
    }
    passed.into_iter().rev().for_each(|queued| waiting.push_front(queued));
    batch
}

#[cfg(test)]
mod tests {
    use ottla_transactions::{Producer, TransactionalId};

    use super::*;
    use crate::transactions::Enlistment;

    #[test]
    fn requests_of_one_transaction_do_not_hold_up_those_of_others() {
        let queue = |(number, id)| {
            let (id, producer) = (TransactionalId::new(id), Producer::new(number, 0));
            let (reply, replied) = oneshot::channel();
            ((Enlistment { id, producer, partitions: Vec::new(), adds: None }, reply), replied)
        };
        let (mut waiting, _replied): (VecDeque<_>, Vec<_>) = (0..).zip(["a", "a", "a", "b"]).map(queue).unzip();
        for expected in [vec![0, 3], vec![1], vec![2], vec![]] {
            let numbers: Vec<i64> = take_batch(&mut waiting).iter().map(|(one, _)| one.producer.id.0).collect();
            assert_eq!(numbers, expected);
        }
    }
}
