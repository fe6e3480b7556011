//! Transaction requests to other brokers. A message has at most one request of each transaction.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ottla_peers::network::Address;
use ottla_peers::{PeerAnswer, PeerError};
use ottla_vocabulary::{PartitionIndex, TopicName, TopicPartition};
use ottla_wire::{ErrorCode, Message};

use crate::batcher::{Batcher, Call, Queued};

/// The number of partitions at which a batch is closed. Its receiver then rarely needs to reserve memory for it.
const BATCH_PARTITIONS_MAX: usize = 1000;

/// The error code of each partition in a response.
pub(crate) struct Codes<Key>(BTreeMap<(Key, TopicPartition), ErrorCode>);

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
pub(crate) trait Batched: Send + Sized + 'static {
    /// Identifies the transaction in a response. A batch contains each key at most once.
    type Key: Ord + Clone + Send;
    /// The message.
    type Request: Message<'static> + Send + Sync;

    fn key(&self) -> Self::Key;

    fn partitions(&self) -> &[TopicPartition];

    fn request<'a>(batch: impl Iterator<Item = &'a Self>) -> Self::Request;

    fn read(answer: &PeerAnswer, codes: &mut Codes<Self::Key>) -> Result<(), PeerError>;
}

impl<T: Batched> Call for T {
    /// A code for each partition. NETWORK_EXCEPTION means that the result is unknown.
    type Reply = Vec<ErrorCode>;

    /// Takes the oldest request of each key. Later ones keep their positions, and do not block the requests behind them.
    fn take_batch(waiting: &mut VecDeque<Queued<T>>) -> Vec<Queued<T>> {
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

    async fn exchange(batcher: &Batcher<T>, to: &Address, batch: Vec<Queued<T>>) {
        let request = T::request(batch.iter().map(|(one, _)| one));
        let mut codes = Codes(BTreeMap::new());
        let answer = batcher.peers.send(to, &request, batcher.timeout).await;
        let otherwise = match answer.and_then(|answer| T::read(&answer, &mut codes)) {
            Ok(()) => ErrorCode::NetworkException,
            Err(error) => {
                tracing::debug!(broker = %to, "send {}: {error}", T::Request::NAME);
                if let PeerError::Refused(code) = error { code } else { ErrorCode::NetworkException }
            }
        };
        for (one, reply) in batch {
            let code = |partition: &TopicPartition| *codes.0.get(&(one.key(), partition.clone())).unwrap_or(&otherwise);
            let _nobody_waits = reply.send(one.partitions().iter().map(code).collect());
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_channel::oneshot;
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
            let numbers: Vec<i64> =
                Enlistment::take_batch(&mut waiting).iter().map(|(one, _)| one.producer.id.0).collect();
            assert_eq!(numbers, expected);
        }
    }
}
